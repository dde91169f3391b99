/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A volume whose LUN has gained room.  From below upwards: the map over the LUN's paths, the size that the LUN's own
 * records name, the device of the data partition, the owner's file system.  Each step that is done already is left out,
 * so it may be asked again at any point.
 */
#include "csv/grow.h"

#include "common/cl_log.h"
#include "csv/lun/lun.h"
#include "csv/multipath.h"
#include "csv/owner/owner.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static int records_take(struct csv_vol *v, uint64_t size_bytes, struct csv_super *ret_super, char *error)
{
	struct csv_lun *lun;
	int rc = csv_lun_open(v->via, &lun, error);

	if (rc)
		return rc;
	rc = csv_lun_super_read(lun, ret_super);
	if (rc)
		snprintf(error, CSVD_TEXT, "%s: cannot read the superblock: %s", v->device, strerror(-rc));
	else if (size_bytes)
		rc = csv_lun_grow(lun, size_bytes, ret_super, error);
	csv_lun_close(lun);
	return rc;
}

static int data_take(struct csv_vol *v, uint64_t bytes, char *error)
{
	struct csv_map_backing backing = v->backing;
	const struct csv_extent whole = { .len = bytes };
	int rc;

	if (bytes <= backing.size_bytes)
		return 0;
	backing.size_bytes = bytes;
	rc = csv_map_replace(v->data_name, &backing, &whole, 1);
	if (rc)
		snprintf(error, CSVD_TEXT, "device-mapper device %s: %s", v->data_name, strerror(-rc));
	else /* who still reads the old size sends what lies beyond it to the owner */
		__atomic_store_n(&v->backing.size_bytes, bytes, __ATOMIC_RELAXED);
	return rc;
}

int csvd_grow(struct csv_vol *v, uint64_t term, uint64_t size_bytes, char *error)
{
	struct csv_super super;
	int rc;

	pthread_mutex_lock(&v->admin);
	if (v->state.down) {
		snprintf(error, CSVD_TEXT, "volume %s is down on this node: %s", v->name, v->state.reason);
		rc = -ESHUTDOWN;
	} else if (size_bytes && (!v->owner || v->state.term != term)) {
		snprintf(error, CSVD_TEXT, "volume %s is not owned by this node in term %llu", v->name,
			 (unsigned long long)term);
		rc = -ENOENT;
	} else {
		rc = csv_paths_resize(v, error);
	}
	if (!rc)
		rc = records_take(v, size_bytes, &super, error);
	if (!rc)
		rc = data_take(v, super.data_bytes, error);
	if (!rc && size_bytes) {
		rc = csv_owner_grow(v->owner);
		if (rc)
			snprintf(error, CSVD_TEXT, "volume %s: cannot grow the XFS file system: %s", v->name, strerror(-rc));
	}
	pthread_mutex_unlock(&v->admin);
	if (!rc)
		cl_notice("volume %s: size is now %llu MiB", v->name, (unsigned long long)(super.data_bytes >> 20));
	return rc;
}
