// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * stampcheck IMAGE [--acks FILE]... [--reboot BOOT]... [--skip KIND]... [--json]
 *
 * Reads a test guest's disk (an image, a file under /clusterstorage, a device)
 * and the acknowledgements that clients outside heard, and says in one line
 * whether two ever wrote and whether anything acknowledged is lost.
 *
 * Exit: 0 good, 1 bad, 2 it could not judge.  The image may be in use: slots that were
 * empty or torn at the first look are read again.  Never writes.
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "drill/stamps/disk.h"

struct acks {
	struct check_ack *list;
	size_t count, cap, unreadable;
};

static int acks_load(struct acks *acks, const char *path)
{
	FILE *f = fopen(path, "re");
	size_t cap = 0;
	char *line = NULL, *at;
	ssize_t len;

	if (!f)
		return -errno;
	while ((len = getline(&line, &cap, f)) > 0) {
		at = strstr(line, "ack ");
		if (!at || line[len - 1] != '\n')
			continue; /* other text, or a last line that is still being written */
		if (acks->count == acks->cap) {
			size_t bigger = acks->cap ? acks->cap * 2 : 4096;
			void *p = reallocarray(acks->list, bigger, sizeof(*acks->list));

			if (!p)
				break;
			acks->list = p;
			acks->cap = bigger;
		}
		if (stamp_ack_parse(at, &acks->list[acks->count], &(uint64_t){ 0 }))
			acks->count++;
		else
			acks->unreadable++;
	}
	free(line);
	fclose(f);
	return 0;
}

static void line_make(const struct check_result *r, bool good, char *out, size_t cap_bytes)
{
	size_t used;

	if (good)
		snprintf(out, cap_bytes,
			 "GOOD: %" PRIu64 " stamps in one chain (%" PRIu64 "..%" PRIu64
			 "), %zu boots, %zu generations, %" PRIu64 " acknowledged ones all there",
			 r->last_seq ? r->last_seq - r->first_seq + 1 : 0, r->first_seq,
			 r->last_seq, r->boots, r->segments_count, r->acks_checked);
	if (good)
		return;
	used = snprintf(out, cap_bytes, "BAD");
	for (unsigned k = 0; k < CHECK_KINDS && used < cap_bytes; k++)
		if (r->counts[k])
			used += (size_t)snprintf(out + used, cap_bytes - used,
						 "%s %s (%" PRIu64 " times, first at stamp %" PRIu64
						 ")", used > 3 ? ";" : ":", check_kind_text(k),
						 r->counts[k], r->first[k].seq);
}

static void json_print(const struct check_result *r, bool good, const char *line,
		       const struct acks *acks, const struct stamp_disk *im)
{
	size_t n = r->segments_count < CHECK_SEGMENTS ? r->segments_count : CHECK_SEGMENTS;

	printf("{\"good\": %s, \"line\": \"%s\", \"slots\": %" PRIu64 ", \"first_seq\": %" PRIu64
	       ", \"last_seq\": %" PRIu64 ", \"boots\": %zu, \"acks_checked\": %" PRIu64
	       ", \"acks_outside\": %" PRIu64 ", \"acks_unreadable\": %zu, \"counts\": {",
	       good ? "true" : "false", line, im->super.slots, r->first_seq, r->last_seq, r->boots,
	       r->acks_checked, r->acks_outside, acks->unreadable);
	for (unsigned k = 0; k < CHECK_KINDS; k++)
		printf("%s\"%s\": %" PRIu64, k ? ", " : "", check_kind_name(k), r->counts[k]);
	printf("}, \"segments\": [");
	for (size_t i = 0; i < n; i++) {
		const struct check_segment *g = &r->segments[i];
		char boot[33];

		stamp_id_text(g->boot_id, boot);
		printf("%s{\"boot\": \"%s\", \"generation\": %" PRIu64 ", \"first_seq\": %" PRIu64
		       ", \"last_seq\": %" PRIu64 ", \"first_wall_ns\": %" PRIu64
		       ", \"last_wall_ns\": %" PRIu64 ", \"largest_gap_ns\": %" PRIu64 "}",
		       i ? ", " : "", boot, g->generation, g->first_seq, g->last_seq,
		       g->first_wall_ns, g->last_wall_ns, g->largest_gap_ns);
	}
	printf("]}\n");
}

static bool kind_from_name(const char *name, unsigned *ret_kind)
{
	for (unsigned k = 0; k < CHECK_KINDS; k++)
		if (!strcmp(name, check_kind_name(k))) {
			*ret_kind = k;
			return true;
		}
	return false;
}

int main(int argc, char **argv)
{
	static const struct option longs[] = { { "acks", required_argument, NULL, 'a' },
					       { "reboot", required_argument, NULL, 'r' },
					       { "skip", required_argument, NULL, 's' },
					       { "json", no_argument, NULL, 'j' },
					       { NULL, 0, NULL, 0 } };
	static struct check_result result;
	struct acks acks = { 0 };
	struct stamp_disk im;
	bool json = false, wrong = false, good;
	unsigned skip = 0, kind;
	const char *reboots[CHECK_SEGMENTS];
	size_t reboots_count = 0;
	char line[1536];
	int c, rc;

	while ((c = getopt_long(argc, argv, "", longs, NULL)) != -1) {
		if (c == 'a' && (rc = acks_load(&acks, optarg)) < 0) {
			fprintf(stderr, "stampcheck: %s: %s\n", optarg, strerror(-rc));
			return 2;
		}
		if (c == 's' && kind_from_name(optarg, &kind))
			skip |= 1u << kind;
		else if (c == 'r' && reboots_count < CHECK_SEGMENTS)
			reboots[reboots_count++] = optarg;
		else if (c == 's' || c == 'r' || c == '?')
			wrong = true;
		json |= c == 'j';
	}
	if (wrong || optind != argc - 1) {
		fprintf(stderr, "usage: stampcheck IMAGE [--acks FILE]... [--reboot BOOT]... [--skip KIND]... [--json]\n");
		return 2;
	}
	rc = stamp_disk_read(argv[optind], 0, 0, &im);
	if (rc < 0) {
		fprintf(stderr, "stampcheck: %s: %s\n", argv[optind],
			rc == -EBADMSG	? "no superblock of stamps" :
			rc == -ENODATA ? "nothing was ever written" :
					  strerror(-rc));
		return 2;
	}
	good = check_run(&(struct check_input){ .slots = im.slots, .slots_count = im.super.slots,
						.disk_id = im.super.disk_id, .acks = acks.list,
						.reboots = reboots, .reboots_count = reboots_count,
						.acks_count = acks.count, .skip = skip },
			 &result);
	line_make(&result, good, line, sizeof(line));
	if (json)
		json_print(&result, good, line, &acks, &im);
	else
		printf("stampcheck: %s\n", line);
	free(im.slots);
	free(acks.list);
	return good ? 0 : 1;
}
