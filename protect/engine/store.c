/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opens a store after any crash, and takes the sender's records. See store.h. */
#include "protect/engine/store.h"

#define JOURNAL "journal"
#ifdef HF_MUTANTS
#define SEGMENT_BYTES 100000u
#else
#define SEGMENT_BYTES ((1u << PR_SEGMENT_SHIFT) - 2 * CL_RECORD_MAX)
#endif
#define MANIFEST_BYTES_MAX (128u << 10)
#define SPACE_CHECK_BYTES  (8u << 20)
#define POINT_FREED_MS	   300u
#define COPY_FREED_MS	   30000u
#define IDLE_MS		   10000u /* cuts without a write are stored only this often */

static uint64_t address(const struct pr_log *log)
{
	return log->number << PR_SEGMENT_SHIFT | log->at;
}

static int journal_cut(struct pr_store *s, uint64_t end)
{
	char name[PR_LOG_NAME];

	for (uint64_t number = (end >> PR_SEGMENT_SHIFT) + 1;
	     pr_file_remove(s->dir, pr_log_name(JOURNAL, number, name));)
		number++;
	s->synced = end;
	return pr_log_resume(&s->journal, s->dir, JOURNAL, end >> PR_SEGMENT_SHIFT,
			     PR_SEGMENT_OFFSET(end));
}

/* The journal now ends with this record. */
static void record_note(struct pr_store *s, const struct cl_record *record)
{
	if (record->kind == CL_RECORD_WRITE)
		pr_ranges_add(&s->open, record->disk, record->offset, record->len);
	if (record->kind != CL_RECORD_POSITION && record->kind != CL_RECORD_COMMIT)
		return;
	s->position = pr_position_decode(record);
	s->synced = address(&s->journal);
	if (record->kind != CL_RECORD_COMMIT)
		return;
	s->committed = s->synced;
	s->time_ms = record->len;
	pr_ranges_move(&s->pending, &s->open);
}

static void state_take(struct pr_store *s)
{
	s->position = pr_position_read(pr_get(s->state, "position"));
	s->time_ms = pr_number(s->state, "time_ms");
	s->synced = s->committed = pr_number(s->state, "applied");
	s->redone = MIN(pr_number(s->state, "needed"), s->synced + PR_LOG_BUFFER);
}

static int journal_scan(struct pr_store *s)
{
	struct cl_record record;
	int rc;

	state_take(s);
	pr_log_open(&s->journal, s->dir, JOURNAL, s->synced >> PR_SEGMENT_SHIFT,
		    PR_SEGMENT_OFFSET(s->synced));
	while ((rc = pr_log_next(&s->journal, &record)) > 0)
		if (record.kind == CL_RECORD_NEXT)
			pr_log_open(&s->journal, s->dir, JOURNAL, s->journal.number + 1, 0);
		else
			record_note(s, &record);
	return rc;
}

static int rewound_write(void *arg, const struct cl_record *record)
{
	return pr_store_write(arg, record);
}

/* The journal has lost a part of a half-applied cut. The newest point takes its place. */
static int damage_repair(struct pr_store *s)
{
	const size_t count = json_array_size(s->points);
	json_auto_t *point = count ? NULL : json_pack("{s:i s:[]}", "time_ms", 0, "position");
	int rc = count ? pr_point_read(s, count - 1, &point) : 0;

	s->damaged = true;
	rc = rc < 0 || !count ? rc : pr_point_rewind(s, count - 1, rewound_write, s);
	rc = rc < 0 ? rc : pr_store_flush(s);
	rc = rc < 0 ? rc : journal_cut(s, pr_number(s->state, "applied"));
	if (rc < 0)
		return rc;
	json_object_update(s->state, point);
	pr_set(s->state, "needed", 0);
	state_take(s);
	return pr_store_save(s);
}

static bool is_first_copy(const struct pr_store *s)
{
	return !pr_number(s->state, "time_ms") && !pr_number(s->state, "last_point");
}

/* 1: another replica's first copy was deleted. A first copy takes no space from others. */
static int space_reclaim(struct pr_store *s)
{
	const int rc = is_first_copy(s) || CL_MUTANT(676) ? 0 : pr_dir_reclaim(s->dir);

	if (rc > 0 && !CL_MUTANT(681))
		pr_dir_space_await(s->dir, COPY_FREED_MS);
	return rc;
}

int pr_store_open(struct pr_store *s, json_t *first)
{
	int rc = pr_store_state_read(s->dir, &s->state);

	if (rc == 0 && !s->state) {
		s->state = json_pack("{s:[] s:[]}", "disks", "points");
		json_object_update(s->state, first);
		rc = first ? pr_store_save(s) : 0;
	}
	s->points = pr_get(s->state, "points");
	/* A sender reconnects every few seconds, and must not write a little each time. */
	s->unchecked_bytes = is_first_copy(s) && !CL_MUTANT(675) ? SPACE_CHECK_BYTES : 0;
	rc = rc < 0 ? rc : pr_points_open(s);
	rc = rc < 0 ? rc : journal_scan(s);
	if (rc == 0 && s->committed < pr_number(s->state, "needed") && !CL_MUTANT(656))
		return damage_repair(s);
	rc = rc < 0 ? rc : journal_cut(s, s->synced);
	return rc < 0 ? rc
		      : pr_log_sync(
				&s->journal); /* a killed process may have left a cut unsynced */
}

void pr_store_close(struct pr_store *s)
{
	(void)pr_store_images_close(s);
	pr_log_close(&s->journal);
	pr_log_close(&s->undo);
	pr_log_close(&s->merged);
	pr_ranges_clear(&s->open);
	pr_ranges_clear(&s->pending);
	pr_ranges_clear(&s->saved);
	pr_ranges_clear(&s->covered);
	json_decref(s->manifest);
	json_decref(s->state);
	*s = (struct pr_store){
		.dir = s->dir, .now_ms = s->now_ms, .history_ms = s->history_ms, .frozen = s->frozen
	};
}

/* The state in memory may be ahead of the disks, so it is read again. */
void pr_store_shed(struct pr_store *s)
{
	const uint64_t committed = CL_MUTANT(655) ? pr_number(s->state, "applied") : s->committed;

	if (s->journal.buffer)
		(void)journal_cut(s, committed);
	pr_store_close(s);
	if (pr_store_state_read(s->dir, &s->state) == 0 &&
	    (s->points = pr_get(s->state, "points")) && space_reclaim(s) == 0)
		(void)pr_points_drop(s, SIZE_MAX);
}

static int journal_append(struct pr_store *s, const struct cl_record *record, bool sync)
{
	int rc = 0;

	if (s->journal.at >= SEGMENT_BYTES) {
		char next[PR_LOG_NAME];

		/* The next segment must not have old records once this one leads there. */
		rc = pr_file_truncate(s->dir, pr_log_name(JOURNAL, s->journal.number + 1, next), 0);
		rc = rc < 0 ? rc
			    : pr_log_append(&s->journal,
					    &(struct cl_record){ .kind = CL_RECORD_NEXT });
		rc = rc < 0 ? rc : pr_log_sync(&s->journal);
		pr_log_open(&s->journal, s->dir, JOURNAL, s->journal.number + 1, 0);
	}
	rc = rc < 0 ? rc : pr_log_append(&s->journal, record);
	rc = rc < 0 || !sync ? rc : pr_log_sync(&s->journal);
	if (rc == 0)
		record_note(s, record);
	return rc;
}

static int disk_provide(struct pr_store *s, const json_t *want)
{
	json_t *have = pr_disk_keyed(s->state, pr_number(want, "key"));
	json_auto_t *disk = json_pack("{s:O s:O s:O s:O s:b}", "key", pr_get(want, "key"), "role",
				      pr_get(want, "role"), "size", pr_get(want, "size"), "sector",
				      pr_get(want, "sector"), "own", 1);
	int rc;

	if (pr_number(want, "size") < pr_number(have, pr_get(have, "least") ? "least" : "size") &&
	    pr_is(have, "role", pr_text(want, "role"))) {
		pr_set(have, "least", pr_number(want, "size"));
		return pr_store_save(s);
	}
	if (have)
		return pr_is(have, "role", pr_text(want, "role"))
			       ? 0
			       : pr_fail(-EINVAL, "the replica's disks do not match the VM's; "
						  "delete the replica");
	if (pr_disk_at(s->state, PR_STORE_DISKS - 1))
		return pr_fail(-EMFILE, "the replica has %u disks, counting those of old points",
			       PR_STORE_DISKS);
	rc = pr_dir_disk_create(s->dir, disk);
	if (rc == 0)
		json_array_append(pr_get(s->state, "disks"), disk);
	return rc < 0 ? rc : pr_store_save(s);
}

static int manifest_take(struct pr_store *s, const struct cl_record *record)
{
	int rc;

	json_decref(s->manifest);
	s->manifest = record->payload_bytes <= MANIFEST_BYTES_MAX
			      ? json_loadb(record->payload, record->payload_bytes, 0, NULL)
			      : NULL;
	rc = pr_manifest_check(s->manifest);
	for (size_t i = 0; rc == 0 && pr_disk_at(s->manifest, i); i++)
		rc = disk_provide(s, pr_disk_at(s->manifest, i));
	return rc < 0	    ? rc
	       : s->time_ms ? journal_append(s, record, false)
			    : pr_store_resize(s, s->manifest);
}

/* Blocks that wait in the journal have no known hash, so the sender sends them. */
static int hashes_give(struct pr_store *s, const struct cl_record *request,
		       struct cl_record *ret_answer)
{
	static uint8_t data[CL_RECORD_MAX], hashes[PR_HASHES_BYTES];
	struct pr_image *image;
	int rc = pr_store_image(s, request->disk, &image);
	const bool hole = rc == 0 && pr_image_is_hole(image, request->offset, request->len);

	rc = rc < 0 || hole ? rc : pr_image_read(image, request->offset, data, request->len);
	rc = rc < 0 ? rc : pr_hashes(request, hole ? pr_zeros : data, hashes, ret_answer);
	for (uint64_t i = 0; rc == 0 && i << request->flags < request->len && !CL_MUTANT(657);
	     i++) {
		const uint64_t len = 1u << request->flags, at = request->offset + i * len;

		if (pr_ranges_meet(&s->open, request->disk, at, len) ||
		    pr_ranges_meet(&s->pending, request->disk, at, len)) {
			memset(hashes + i * PR_HASH_BYTES, 0xff, PR_HASH_BYTES);
			ret_answer->flags = 0;
		}
	}
	return rc;
}

/* A link that is slower than the guest never reaches a cut, and must not fill the volume. */
static int space_check(struct pr_store *s)
{
	uint64_t allowed = 1ull << 30;
	int rc = 0;

	s->unchecked_bytes = 0;
	for (size_t i = 0; pr_disk_at(s->manifest, i); i++)
		allowed += 2 * pr_number(pr_disk_at(s->manifest, i), "size");
	if (((address(&s->journal) - s->committed) >> PR_SEGMENT_SHIFT) * SEGMENT_BYTES > allowed) {
		(void)journal_cut(s, s->committed);
		return pr_fail(-ENOBUFS, "the guest writes faster than the link carries");
	}
	if (is_first_copy(s) && pr_dir_is_low(s->dir) && !CL_MUTANT(677))
		return pr_fail(-ENOSPC, "the replica's volume is full; the first copy is paused");
	while (rc >= 0 && pr_dir_is_full(s->dir) && (rc = space_reclaim(s)) >= 0) {
		if (rc > 0)
			continue;
		if (!json_array_size(s->points))
			return pr_fail(-ENOSPC, "the replica's volume is full");
		rc = pr_points_drop(s, 1);
		pr_dir_space_await(s->dir, POINT_FREED_MS);
	}
	return MIN(rc, 0);
}

static int write_take(struct pr_store *s, const struct cl_record *record)
{
	const json_t *disk = pr_disk_keyed(s->state, record->disk);
	int rc = 0;

	if (pr_disk_is_constant(disk) && !pr_flag(disk, "own"))
		return pr_fail(-EROFS, "the read-only disk %s differs between the sites",
			       pr_text(disk, "path"));
	s->unchecked_bytes += record->len;
	if (s->unchecked_bytes >= SPACE_CHECK_BYTES)
		rc = space_check(s);
	return rc < 0			       ? rc
	       : s->time_ms && !CL_MUTANT(651) ? journal_append(s, record, false)
					       : pr_store_write(s, record);
}

static int first_copy_mark(struct pr_store *s, const struct cl_record *record)
{
	int rc = pr_store_flush(s);

	s->position = pr_position_decode(record);
	json_object_set_new(s->state, "position", pr_position_json(&s->position));
	if (rc == 0 && record->kind == CL_RECORD_COMMIT) {
		json_object_set(s->state, "manifest", s->manifest);
		pr_store_cut_note(s, record);
		s->time_ms = record->len;
		rc = pr_point_add(s);
	}
	return rc < 0 ? rc : pr_store_save(s);
}

/* The sender states a cut's age, so the sites' clocks need not agree. */
static int mark_take(struct pr_store *s, struct cl_record record)
{
	record.len = s->now_ms - MIN(record.len, s->now_ms - 1);
	if (!s->time_ms)
		return first_copy_mark(s, &record);
	if (record.kind == CL_RECORD_COMMIT && address(&s->journal) == s->committed &&
	    !record.flags && record.len - s->time_ms < IDLE_MS)
		return 0;
	return journal_append(s, &record, !CL_MUTANT(650));
}

int pr_store_take(struct pr_store *s, const struct cl_record *record, struct cl_record *ret_answer)
{
	const bool fits = record->offset + record->len <=
			  pr_number(pr_disk_keyed(s->manifest, record->disk), "size");

	*ret_answer =
		(struct cl_record){ .kind = record->kind == CL_RECORD_COMMIT ? CL_RECORD_ACK : 0,
				    .offset = record->offset };
	if (record->kind == CL_RECORD_MANIFEST)
		return manifest_take(s, record);
	if (record->kind == CL_RECORD_WRITE && fits)
		return write_take(s, record);
	if (record->kind == CL_RECORD_HASH && fits)
		return hashes_give(s, record, ret_answer);
	if ((record->kind == CL_RECORD_COMMIT || record->kind == CL_RECORD_POSITION) &&
	    s->manifest && record->payload_bytes == PR_POSITION_BYTES)
		return mark_take(s, *record);
	return pr_fail(
		-EBADMSG,
		"the sender has sent an unexpected record of kind %u, or one outside disk %u",
		record->kind, record->disk);
}

json_t *pr_store_unknown(const struct pr_store *s)
{
	json_t *ranges = json_array(), *disk;

	json_array_extend(ranges, pr_get(s->state, "own_changes"));
	for (size_t i = 0; (disk = pr_disk_at(s->state, i)); i++)
		if (pr_get(disk, "least"))
			json_array_append_new(ranges, json_pack("[O O I]", pr_get(disk, "key"),
								pr_get(disk, "least"),
								(json_int_t)CL_RECORD_OFFSET_MAX));
	return ranges;
}
