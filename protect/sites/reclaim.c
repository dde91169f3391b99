/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * On a full volume, an incomplete first copy is deleted before any recovery point. Its sender can
 * make it again, whereas a point is the only record of its moment.
 */
#include <glob.h>

#include "protect/sites/sites.h"

#define LOCK_MS 10000u /* a paused first copy holds its lock only for a moment */

/* Nothing can fail over from such a state, so no VM has these disks. */
static int first_copy_delete(struct pr_dir *other)
{
	json_auto_t *before = NULL, *state = NULL;
	CL_CLEANUP_CLOSE int lock = -1;

	if (pr_store_state_read(other, &before) < 0 || !pr_state_is_disposable(before))
		return 0;
	lock = pr_lock(other->path, LOCK_EX, LOCK_MS);
	if (lock < 0)
		return lock == -EBUSY ? pr_fail(-EAGAIN, "the volume is full: %s", pr_error) : lock;
	if (pr_store_state_read(other, &state) < 0 || !pr_state_is_disposable(state))
		return 0;
	/* The state goes first: its position must not outlast the data. */
	if (!pr_file_remove(other, "state.json"))
		return pr_errno(other->path);
	for (size_t i = 0; pr_disk_at(state, i); i++)
		pr_disk_remove(pr_disk_at(state, i));
	return 1;
}

int pr_dir_reclaim(struct pr_dir *dir)
{
	const int above = (int)(basename(dir->path) - dir->path);
	static struct pr_dir other;
	glob_t found;
	int rc = glob(pr_format("%.*s*/state.json", above, dir->path), 0, NULL, &found);

	if (rc)
		return rc == GLOB_NOMATCH ? 0 : pr_fail(-EIO, "%s cannot be listed", dir->volume);
	for (size_t i = 0; rc == 0 && i < found.gl_pathc; i++) {
		const char *path = found.gl_pathv[i];

		pr_print(other.path, "%.*s", (int)(basename(path) - path - 1), path);
		rc = strcmp(other.path, dir->path) ? first_copy_delete(&other) : 0;
	}
	globfree(&found);
	return rc;
}
