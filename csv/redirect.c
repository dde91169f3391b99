/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See redirect.h, and docs/design/volumes.md#redirection. */
#include "csv/redirect.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "csv/client/client.h"
#include "csv/client/inode.h"
#include "csv/disk/disk.h"
#include "csv/multipath.h"
#include "csv/role.h"

static void disks_switch(struct csv_vol *v)
{
	pthread_mutex_lock(&v->switching);
	csvd_disks_switch(v);
	pthread_mutex_unlock(&v->switching);
}

static void *follow_main(void *arg)
{
	struct csv_vol *v = arg;

	disks_switch(v);
	v->following = false;
	return NULL;
}

void csvd_redirect_tick(struct csv_vol *v)
{
	pthread_t thread;

	if (!csvd_disks_switch_due(v) || atomic_exchange(&v->following, true))
		return;
	if (pthread_create(&thread, NULL, follow_main, v))
		v->following = false;
	else
		pthread_detach(thread);
}

void csvd_redirect(struct csv_vol *v, bool on)
{
	csv_vol_input(v, CSV_IN_REDIRECT, on, 0, NULL);
	if (on)
		csv_inodes_layouts_drop(v, false);
	disks_switch(v);
}

/* A mount and xfs_repair both claim the device. */
static int unclaimed_check(const struct csv_vol *v, char *error)
{
	CL_CLEANUP_CLOSE int fd = csv_map_open(v->data_name, O_RDONLY | O_EXCL);

	if (fd >= 0)
		return 0;
	(void)snprintf(error, CSVD_TEXT, "/dev/mapper/%s: %s", v->data_name,
		       fd == -EBUSY ? "mounted, or in use by a program" : strerror(-fd));
	return fd;
}

static int cut(struct csv_vol *v)
{
	int rc;

	csv_vol_input(v, CSV_IN_CUT, 1, 0, NULL);
	csvd_owner_abandon(v); /* first, so that no client sees the errors that follow */
	rc = csv_paths_down(v);
	if (rc)
		return rc;
	csv_inodes_layouts_drop(v, false);
	csvd_owner_drop(v);
	return 0;
}

static int restore(struct csv_vol *v, const char *device, char *error)
{
	/* A mount that outlived the cut would write over the new owner's file system. */
	int rc = v->state.cut ? unclaimed_check(v, error) : 0;

	if (!rc)
		rc = csv_paths_revive(v, device);
	if (!rc && v->state.cut && v->spread[0])
		rc = csv_spreadmap_load(v->name, v->lanes);
	if (!rc)
		csv_vol_input(v, CSV_IN_CUT, 0, 0, NULL);
	return rc;
}

/* Takes v->access, whatever the result. */
static int order_begin(struct csv_vol *v, uint64_t *latest, uint64_t order)
{
	pthread_mutex_lock(&v->access);
	if (order < *latest)
		return -ESTALE;
	*latest = order;
	return v->state.down ? -ESHUTDOWN : 0;
}

int csvd_access(struct csv_vol *v, uint64_t order, enum csv_access_step step, const char *device,
		char *error)
{
	int rc = order_begin(v, &v->path_order, order);

	if (!rc && step == CSV_ACCESS_RESTORE)
		rc = restore(v, device, error);
	else if (!rc) /* after a failed restore, some lanes may be up */
		rc = v->state.cut ? csv_paths_down(v) : csv_paths_hold(v, error);
	if (!rc && step == CSV_ACCESS_CUT)
		rc = cut(v);
	pthread_mutex_unlock(&v->access);
	csvd_redirect_tick(v);
	return rc;
}

int csvd_mode(struct csv_vol *v, uint64_t order, struct csv_mode mode, char *error)
{
	int rc = order_begin(v, &v->mode_order, order);

	if (!rc && mode.unclaimed)
		rc = unclaimed_check(v, error);
	if (!rc) {
		csv_vol_input(v, CSV_IN_MAINTENANCE, mode.maintenance, 0, NULL);
		csv_vol_input(v, CSV_IN_REDIRECT, mode.redirected || mode.maintenance, 0, NULL);
	}
	pthread_mutex_unlock(&v->access);
	if (rc)
		return rc;
	/* The rest may wait for the LUN, and must not hold up a cut. */
	if (mode.redirected || mode.maintenance)
		csv_inodes_layouts_drop(v, false);
	/* csvd keeps the device open, so the kernel keeps what a repair tool has cached. */
	if (!v->state.cut && (mode.maintenance || mode.unclaimed) &&
	    (fsync(v->data_fd) || ioctl(v->data_fd, BLKFLSBUF)))
		return -errno;
	if (!mode.maintenance && !mode.unclaimed)
		disks_switch(v);
	return 0;
}
