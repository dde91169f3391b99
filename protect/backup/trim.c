/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Frees space on a full target without needing any. An expired point's file is read only through
 * the next kept point, so the clusters that the files above it have are never read again.
 */
#include "protect/backup/backup.h"
#include "protect/engine/ranges.h"
#include "clusterd/system/exec.h"

#define CLUSTER_BYTES (64ul << 10)
#define INFO_BYTES    (8u << 20)
#define INFO_MS	      600000

/*
 * How many files of the chain of `top` lie above `file`; 0: the chain lacks that file. The files
 * are asked, because a manifest is behind them after an interrupted merge.
 */
static uint32_t files_above(const char *top, const char *file)
{
	const char *const argv[] = { "qemu-img",      "info", "-fqcow2", "--backing-chain",
				     "--output=json", top,    NULL };
	CL_CLEANUP_FREE char *text = pr_alloc(INFO_BYTES);
	json_auto_t *chain = cd_exec_run(argv, INFO_MS, text, INFO_BYTES) == 0
				     ? json_loads(text, 0, NULL)
				     : NULL;

	for (uint32_t i = 0; i < json_array_size(chain); i++)
		if (!strcmp(basename(pr_text(json_array_get(chain, i), "filename")),
			    basename(file)))
			return i;
	return 0;
}

/* Adds the whole clusters that the top `depth` files of the chain have. */
static int clusters_list(const char *top, uint32_t depth, uint64_t size, struct pr_ranges *ranges)
{
	PR_EXPORT_AUTO *export = NULL;
	const int rc = pr_export_open(top, false, size, &export);

	for (uint64_t at = 0; rc == 0 && at < size && pr_export_knows_depth(export);) {
		bool inside;
		const int64_t len = pr_export_extent(export, at, size, depth, &inside);
		const uint64_t first = roundup(at, CLUSTER_BYTES);

		if (len < 0)
			return (int)len;
		at += (uint64_t)len;
		if (inside && first + CLUSTER_BYTES <= at)
			pr_ranges_add(ranges, 0, first, at / CLUSTER_BYTES * CLUSTER_BYTES - first);
	}
	return rc;
}

/* Trimming a cluster that the file lacks could allocate a table. */
static int clusters_trim(const char *file, struct pr_ranges *replaced, const struct pr_ranges *own)
{
	PR_EXPORT_AUTO *export = NULL;
	int rc = pr_export_open_trimming(file, &export);
	struct cl_record range;

	while (rc == 0 && pr_ranges_take(replaced, &range))
		if (pr_ranges_meet(own, 0, range.offset, range.len))
			rc = pr_export_trim(export, range.offset, range.len);
	return rc < 0 ? rc : pr_export_flush(export);
}

static int disk_trim(const json_t *point, const json_t *disk, const json_t *reader)
{
	const char *file = pr_format("%s", pr_backup_file(point, disk)),
		   *top = pr_format("%s", pr_backup_file(reader, disk));
	const uint32_t depth = files_above(top, file);
	struct pr_ranges replaced = { 0 }, own = { 0 };
	int rc;

	if (!depth)
		return 0;
	rc = clusters_list(top, depth, pr_number(disk, "size"), &replaced);
	rc = rc < 0 ? rc : clusters_list(file, 1, pr_number(disk, "size"), &own);
	rc = rc < 0 ? rc : clusters_trim(file, &replaced, &own);
	pr_ranges_clear(&replaced);
	pr_ranges_clear(&own);
	return rc;
}

int pr_backup_trim(const json_t *point, const json_t *reader)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && pr_disk_at(point, i); i++)
		rc = disk_trim(point, pr_disk_at(point, i), reader);
	return rc;
}
