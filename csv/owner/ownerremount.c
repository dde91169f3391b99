/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * XFS shuts down when the LUN refuses a write to its journal, as a full thin LUN can.  The owner
 * then mounts it again as soon as the LUN allows, and clients repeat their operations meanwhile.
 *
 * The term, the sessions, the locks and the layouts stay.  As after an owner change, every answered
 * operation and every granted map is in the journal, so the replay takes nothing back.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "csv/owner/owner_priv.h"

#define RETRY_MS 2000u

/* False: the role is ending. */
static bool operations_drain(struct csv_owner *o)
{
	bool drained;

	pthread_mutex_lock(&o->lock);
	while (o->inside > 1 && o->mode != OWNER_CLOSING)
		pthread_cond_wait(&o->cond, &o->lock);
	drained = o->mode != OWNER_CLOSING;
	if (drained)
		csv_owner_files_forget(o);
	pthread_mutex_unlock(&o->lock);
	return drained;
}

static int retry_wait(struct csv_owner *o)
{
	const struct timespec until = cl_now_after_ms(RETRY_MS);
	int rc = 0;

	pthread_mutex_lock(&o->lock);
	while (!rc)
		rc = csv_owner_wait(o, &until);
	pthread_mutex_unlock(&o->lock);
	return rc == -ETIMEDOUT ? 0 : rc;
}

/* The paths of a table that arrived meanwhile could not be resolved. */
static int grants_resolve(struct csv_owner *o)
{
	struct csv_grants *copy = NULL;
	size_t bytes;
	int rc;

	pthread_mutex_lock(&o->lock);
	bytes = o->grants ? csv_grants_bytes(o->grants->count) : 0;
	copy = bytes ? malloc(bytes) : NULL;
	if (copy)
		memcpy(copy, o->grants, bytes);
	pthread_mutex_unlock(&o->lock);
	if (!copy)
		return bytes ? -ENOMEM : 0;
	rc = csv_owner_grants_set(o, copy);
	free(copy);
	return rc;
}

static void *remount_main(void *arg)
{
	struct csv_owner *o = arg;
	char error[CSV_FS_TEXT];
	int rc = -EAGAIN;

	o->config.warn(o->config.arg, "remounting",
		       "the file system has shut down, probably because the LUN refused a write; "
		       "operations wait for a remount. Check the array's free space");
	while (rc && rc != -EUCLEAN && operations_drain(o)) {
		rc = csv_fs_remount(o->fs, error);
		rc = rc ? rc : grants_resolve(o);
		if (retry_wait(o)) /* also after a success: the next shutdown may follow at once */
			break;
	}
	if (!rc)
		o->config.warn(o->config.arg, "remounted", "the file system is mounted again");
	if (rc == -EUCLEAN)
		o->config.warn(o->config.arg, "damaged",
			       "the file system cannot be mounted; repair it in maintenance mode");
	o->remount = rc == -EUCLEAN ? OWNER_REMOUNT_FAILED : OWNER_REMOUNT_NONE;
	csv_owner_leave(o);
	return NULL;
}

bool csv_owner_remounts(struct csv_owner *o, int32_t status)
{
	pthread_t thread;

	/* An operation that meets damage would shut the file system down again. */
	if (status >= 0 || status == -EUCLEAN || !csv_owner_at_r4(o) || !csv_fs_is_shut_down(o->fs))
		return false;
	pthread_mutex_lock(&o->lock);
	if (!o->remount && o->mode != OWNER_CLOSING &&
	    pthread_create(&thread, NULL, remount_main, o) == 0) {
		pthread_detach(thread);
		o->remount = OWNER_REMOUNT_RUNNING;
		o->inside++;
	}
	pthread_mutex_unlock(&o->lock);
	return o->remount == OWNER_REMOUNT_RUNNING;
}
