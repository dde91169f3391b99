/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Disks that a backup lacks. The manifest's "machine" still describes them, and "excluded" has
 * each one's "index" among the machine's disks, "key", "role" and "name".
 */
#ifndef PROTECT_EXCLUDED_H
#define PROTECT_EXCLUDED_H

#include "protect/worker/worker.h"

/* settings: of a job. vm: of a view. */
bool pr_job_excludes(const json_t *settings, const json_t *vm, size_t index);
/* Whether any job excludes that disk of the view's VM. */
bool pr_disk_is_excluded(const json_t *view, size_t index);
/* Sets the manifest's "excluded" from the disks of a source's VM that are "omitted". */
void pr_excluded_record(json_t *manifest, const json_t *vm);
/*
 * For a position's `resyncs`. The change map also advances for an excluded disk, so a position must
 * not outlast a change of the exclusions: a disk that is included again is copied whole.
 */
uint64_t pr_excluded_digest(const json_t *manifest);
/*
 * A new array for `protect-place`: `disks`, which are those of the point, and in the place of each
 * excluded one the disk that `vm` has now, or {"omit": true}. vm may be NULL.
 */
json_t *pr_excluded_merge(const json_t *point, const json_t *disks, const json_t *vm);
/* The point's disk that had this number in the VM, counted from 1. */
int pr_disk_numbered(const json_t *point, uint64_t number, const json_t **ret_disk);
/* For a restore's result: what the backup lacks, or "". Valid until the next call. */
const char *pr_excluded_note(const json_t *point, const json_t *vm);

#endif
