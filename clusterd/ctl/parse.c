/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Command line values; see parse.h. */
#include "clusterd/ctl/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/cl_units.h"

int ctl_size_parse(const char *text, uint64_t *ret_bytes)
{
	return cl_size_parse(text, 1, ret_bytes);
}

int ctl_period_parse(const char *text, uint64_t default_ms, uint64_t *ret_ms)
{
	return cl_duration_parse(text, default_ms, ret_ms);
}

int ctl_quantity_parse(const char *text, const char *unit, uint64_t min, uint64_t max, uint64_t *ret_value)
{
	uint64_t v;
	int rc = cl_quantity_parse(text, unit, &v);

	if (rc < 0)
		return rc;
	if (v < min || v > max)
		return -ERANGE;
	*ret_value = v;
	return 0;
}

int ctl_number_parse(const char *text, uint64_t min, uint64_t max, uint64_t *ret_value)
{
	return ctl_quantity_parse(text, "", min, max, ret_value);
}

/* Copies [from, to) if it fits. */
static int part(char *out, size_t cap_bytes, const char *from, const char *to)
{
	size_t n = (size_t)(to - from);

	if (n >= cap_bytes)
		return -EINVAL;
	memcpy(out, from, n);
	out[n] = '\0';
	return 0;
}

/* One of what follows a disk's path.  False: it is none; *ret_why: it is, but not right. */
static bool disk_option(const char *text, struct ctl_disk *disk, const char **ret_why)
{
	if (strncmp(text, "size=", 5) == 0) {
		if (ctl_size_parse(text + 5, &disk->size_bytes) < 0 || !disk->size_bytes)
			*ret_why = "size: expected a number with k, M, G or T, as size=1G";
		else if (disk->size_bytes % 4096)
			*ret_why = "size: expected a multiple of 4096 bytes";
	} else if (strcmp(text, "readonly") == 0) {
		disk->readonly = true;
	} else if (strcmp(text, "nvram") == 0) {
		disk->nvram = true;
	} else if (strncmp(text, "iops=", 5) == 0) {
		if (ctl_quantity_parse(text + 5, "IOPS", 1, CTL_IOPS_MAX, &disk->iops) < 0)
			*ret_why = "iops: expected requests per second, 1 to 10000000";
	} else if (strncmp(text, "mbps=", 5) == 0) {
		if (ctl_quantity_parse(text + 5, "MB/s", 1, CTL_MBPS_MAX, &disk->mbps) < 0)
			*ret_why = "mbps: expected 10^6 bytes per second, 1 to 1000000";
	} else {
		return false;
	}
	return true;
}

int ctl_disk_parse(const char *text, struct ctl_disk *ret_disk, const char **ret_why)
{
	static const char mount[] = "/clusterstorage/";
	struct ctl_disk disk = { 0 };
	char rest[CL_NAME_MAX + CTL_PATH_MAX + 96], *comma;
	const char *slash, *wrong = NULL;

	*ret_why = "expected VOLUME/PATH[,size=1G|,readonly|,nvram][,iops=N][,mbps=N]";
	if (strncmp(text, mount, sizeof(mount) - 1) == 0)
		text += sizeof(mount) - 1;
	if ((size_t)snprintf(rest, sizeof(rest), "%s", text) >= sizeof(rest)) {
		*ret_why = "the path is empty or too long (255 bytes)";
		return -EINVAL;
	}
	slash = strchr(rest, '/');
	while (slash && (comma = strrchr(rest, ',')) != NULL && comma > slash && !wrong) {
		if (!disk_option(comma + 1, &disk, &wrong))
			wrong = "after the comma: expected size=SIZE, readonly, nvram, iops=N or mbps=N";
		*comma = '\0';
	}
	if (!wrong && disk.readonly && disk.size_bytes)
		wrong = "readonly: not allowed with size, because a new disk is empty";
	if (wrong)
		*ret_why = wrong;
	if (wrong || !slash)
		return -EINVAL;
	if (part(disk.volume, sizeof(disk.volume), rest, slash) < 0 || !cl_name_valid(disk.volume)) {
		*ret_why = "invalid volume name";
		return -EINVAL;
	}
	if (part(disk.path, sizeof(disk.path), slash + 1, rest + strlen(rest)) < 0 || !disk.path[0]) {
		*ret_why = "the path is empty or too long (255 bytes)";
		return -EINVAL;
	}
	*ret_disk = disk;
	return 0;
}

/* One option of a network, from text to end. */
static int net_option(const char *text, const char *end, struct ctl_net *net, const char **ret_why)
{
	uint8_t mac[CL_MAC_BYTES];
	char value[32];

	if (!strncmp(text, "mac=", 4) && !net->mac[0]) {
		*ret_why = "mac: expected six hex bytes as 52:54:00:12:34:56, not a group address";
		if (part(value, sizeof(value), text + 4, end) < 0 || cl_mac_parse(value, mac) < 0 || mac[0] & 1)
			return -EINVAL;
		cl_mac_format(mac, net->mac);
		return 0;
	}
	if (!strncmp(text, "mtu=", 4) && !net->mtu) {
		*ret_why = "mtu: allowed 1280 to 65521";
		return part(value, sizeof(value), text + 4, end) < 0 ||
				       ctl_number_parse(value, CL_MTU_MIN, CL_MTU_MAX, &net->mtu) < 0
			       ? -EINVAL
			       : 0;
	}
	if (!strncmp(text, "queues=", 7) && !net->queues) {
		*ret_why = "queues: allowed 1 to 4";
		return part(value, sizeof(value), text + 7, end) < 0 ||
				       ctl_number_parse(value, 1, CL_NET_QUEUES_MAX, &net->queues) < 0
			       ? -EINVAL
			       : 0;
	}
	return -EINVAL;
}

int ctl_net_parse(const char *text, struct ctl_net *ret_net, const char **ret_why)
{
	const char *end = text + strcspn(text, ",");
	struct ctl_net net = { 0 };

	if (part(net.name, sizeof(net.name), text, end) < 0 || !cl_name_valid(net.name)) {
		*ret_why = "invalid bridge name";
		return -EINVAL;
	}
	while (*end) {
		const char *option = end + 1;

		end = option + strcspn(option, ",");
		*ret_why = "expected BRIDGE[,mac=52:54:00:12:34:56][,mtu=9000][,queues=2]";
		if (net_option(option, end, &net, ret_why) < 0)
			return -EINVAL;
	}
	*ret_net = net;
	return 0;
}

unsigned ctl_distance(const char *a, const char *b)
{
	unsigned rows[3][CTL_WORD_MAX + 1]; /* of the last three letters of a */
	size_t n = strlen(a), m = strlen(b);

	if (n > CTL_WORD_MAX || m > CTL_WORD_MAX)
		return CTL_WORD_MAX + 1;
	for (size_t j = 0; j <= m; j++)
		rows[0][j] = (unsigned)j;
	for (size_t i = 1; i <= n; i++) {
		unsigned *now = rows[i % 3], *last = rows[(i + 2) % 3], *before = rows[(i + 1) % 3];

		now[0] = (unsigned)i;
		for (size_t j = 1; j <= m; j++) {
			unsigned d = last[j - 1] + (a[i - 1] != b[j - 1]);

			d = last[j] + 1 < d ? last[j] + 1 : d;
			d = now[j - 1] + 1 < d ? now[j - 1] + 1 : d;
			if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] &&
			    before[j - 2] + 1 < d)
				d = before[j - 2] + 1;
			now[j] = d;
		}
	}
	return rows[n % 3][m];
}

bool ctl_near(const char *word, const char *other)
{
	size_t len = strlen(word);

	return len > 1 && ctl_distance(word, other) <= (len < 4 ? 1u : len < 8 ? 2u : 3u);
}

#define WORD_LETTERS "abcdefghijklmnopqrstuvwxyz-"

/* Takes a word of letters from *text, if one stands there. */
static void word_take(const char **text, char out[CTL_WORD_MAX])
{
	size_t len = strspn(*text, WORD_LETTERS);

	out[0] = '\0';
	if (((*text)[len] && (*text)[len] != ' ') || **text == '-' || len >= CTL_WORD_MAX)
		return;
	memcpy(out, *text, len);
	out[len] = '\0';
	*text += len + ((*text)[len] == ' ');
}

void ctl_usage_parse(const char *usage, struct ctl_words *ret_words)
{
	word_take(&usage, ret_words->noun);
	word_take(&usage, ret_words->verb);
	ret_words->more[0] = '\0';
	if (ret_words->verb[0])
		word_take(&usage, ret_words->more);
	ret_words->count = 1 + (ret_words->verb[0] != '\0') + (ret_words->more[0] != '\0');
	/* Arguments come first: what follows an option is its value. */
	for (ret_words->args = 0; *usage && *usage != '[' && *usage != '-'; ret_words->args++) {
		usage += strcspn(usage, " ");
		usage += *usage == ' ';
	}
	ret_words->more_args = usage[0] == '[' && usage[1] >= 'A' && usage[1] <= 'Z';
}

bool ctl_usage_names(const char *usage, const char *option)
{
	size_t len = strlen(option);

	for (const char *at = strstr(usage, "--"); at; at = strstr(at + 2, "--"))
		if (strncmp(at + 2, option, len) == 0 && strspn(at + 2 + len, WORD_LETTERS) == 0)
			return true;
	return false;
}

void ctl_size_text(uint64_t bytes, char *out, size_t cap_bytes)
{
	static const char *const units[] = { "B", "KiB", "MiB", "GiB", "TiB", "PiB" };
	uint64_t rest = 0;
	unsigned i = 0;

	while (bytes >= 1024 && i + 1 < CL_ARRAY_LEN(units)) {
		rest = bytes % 1024;
		bytes /= 1024;
		i++;
	}
	if (rest)
		snprintf(out, cap_bytes, "%llu.%llu %s", (unsigned long long)bytes,
			 (unsigned long long)(rest * 10 / 1024), units[i]);
	else
		snprintf(out, cap_bytes, "%llu %s", (unsigned long long)bytes, units[i]);
}
