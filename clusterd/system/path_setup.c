/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Under reservation type 8 a target refuses MODE SENSE from an unregistered node.  Linux then
 * assumes a disk without a write cache and drops all flushes, until the next rescan.
 */
#include "clusterd/system/path_setup.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/system/check.h"
#include "common/cl_log.h"
#include "scsi3pr/disk.h"

#define PROBE_MS	  5000u
#define MODES_EVERY	  60u /* checks */
#define MODES_AFTER_FENCE 10u /* checks; the reset follows the change of the keys */

static bool cache_differs(const struct scsi3pr_disk *disk, const struct scsi3pr_modes *modes)
{
	return modes->write_cache != SCSI3PR_BIT_UNKNOWN &&
	       disk->write_cache != (modes->write_cache == SCSI3PR_BIT_ON);
}

static const char *cache_name(bool write_cache)
{
	return write_cache ? "write back" : "write through";
}

static void timeout_shorten(const char *path)
{
	int was_s = scsi3pr_disk_timeout(path), rc;

	if (was_s > 0 && was_s <= CD_PATH_TAS_OFF_TIMEOUT_S)
		return;
	rc = scsi3pr_disk_timeout_set(path, CD_PATH_TAS_OFF_TIMEOUT_S);
	if (rc < 0)
		cl_warning("%s: the target has TAS off, and the command timeout cannot be set: %s",
			   path, strerror(-rc));
	else
		cl_notice("%s: the target has TAS off: command timeout changed from %d s to %d s",
			  path, was_s, CD_PATH_TAS_OFF_TIMEOUT_S);
}

static int synchronize(struct scsi3pr_dev *dev, enum cd_rescan rescan, enum scsi3pr_bit *ret_tas,
		       char *error, size_t cap_bytes)
{
	const char *path = scsi3pr_name(dev);
	struct scsi3pr_modes modes = { SCSI3PR_BIT_UNKNOWN, SCSI3PR_BIT_UNKNOWN };
	struct scsi3pr_disk disk;
	struct scsi3pr_lun lun;
	int rc = scsi3pr_identify(dev, &lun);

	if (rc == 0)
		rc = scsi3pr_modes_read(dev, &modes);
	if (rc < 0)
		return cd_check_fail(error, cap_bytes, rc, "%s", scsi3pr_error(dev));
	rc = scsi3pr_disk_read(path, &disk);
	if (rc == 0 && (rescan == CD_RESCAN_ALWAYS || cache_differs(&disk, &modes) ||
			(lun.size_bytes && disk.size_bytes != lun.size_bytes))) {
		rc = scsi3pr_disk_rescan(path);
		if (rc == 0)
			rc = scsi3pr_disk_read(path, &disk);
	}
	if (rc < 0)
		return cd_check_fail(error, cap_bytes, rc, "%s: rescan: %s", path, strerror(-rc));
	if (disk.size_bytes < lun.size_bytes)
		return cd_check_fail(
			error, cap_bytes, -EIO,
			"%s: the kernel has %llu bytes after a rescan, the target %llu", path,
			(unsigned long long)disk.size_bytes, (unsigned long long)lun.size_bytes);
	if (cache_differs(&disk, &modes))
		return cd_check_fail(error, cap_bytes, -EMEDIUMTYPE,
				     "%s: cache mode is %s in the kernel but %s on the target; "
				     "check the disk's cache_type in sysfs",
				     path, cache_name(disk.write_cache),
				     cache_name(!disk.write_cache));
	*ret_tas = modes.tas;
	return 0;
}

int cd_path_setup(struct scsi3pr_dev *dev, enum cd_rescan rescan, char *error, size_t cap_bytes)
{
	enum scsi3pr_bit tas = SCSI3PR_BIT_UNKNOWN;
	int rc = synchronize(dev, rescan, &tas, error, cap_bytes);

	if (tas == SCSI3PR_BIT_OFF)
		timeout_shorten(scsi3pr_name(dev));
	return rc;
}

unsigned cd_path_stall_s(struct scsi3pr_dev *dev)
{
	enum scsi3pr_bit tas;

	if (scsi3pr_tas_read(dev, &tas) < 0 || tas != SCSI3PR_BIT_OFF)
		return 0;
	return CD_PATH_TIMEOUTS_OF_STALL * CD_PATH_TAS_OFF_TIMEOUT_S;
}

/*
 * SCST turns the cache of a write-through LUN on at each LUN reset.  At any other time the change
 * is the administrator's, and stays.
 */
static bool cache_keep(struct cd_path_modes *kept, struct scsi3pr_dev *dev, bool after_fence,
		       char *text, size_t cap_bytes)
{
	struct scsi3pr_disk disk;

	if (scsi3pr_disk_read(scsi3pr_name(dev), &disk) == 0 && disk.write_cache)
		return false;
	if (after_fence && scsi3pr_write_cache_disable(dev) == 0) {
		kept->seen.write_cache = SCSI3PR_BIT_OFF;
		snprintf(text, cap_bytes,
			 "a LUN reset turned the array's write cache on; it is off again");
	} else {
		snprintf(text, cap_bytes,
			 "the array's write cache is now on, but this node sends no flushes; "
			 "turn the cache off, or drain and reboot the node");
	}
	return true;
}

bool cd_path_modes_keep(struct cd_path_modes *kept, struct scsi3pr_dev *dev, uint32_t generation,
			char *text, size_t cap_bytes)
{
	const struct scsi3pr_modes before = kept->seen;
	struct scsi3pr_modes now;
	bool after_fence;

	if (kept->calls && generation != kept->generation)
		kept->after_fence = MODES_AFTER_FENCE;
	kept->generation = generation;
	after_fence = kept->after_fence > 0;
	kept->after_fence -= after_fence;
	if ((kept->calls++ % MODES_EVERY && !after_fence) || scsi3pr_modes_read(dev, &now) < 0)
		return false;
	kept->seen = now;
	return before.write_cache == SCSI3PR_BIT_OFF && now.write_cache == SCSI3PR_BIT_ON &&
	       cache_keep(kept, dev, after_fence, text, cap_bytes);
}

int cd_path_verify(struct scsi3pr_dev *dev, char *error, size_t cap_bytes)
{
	enum scsi3pr_bit tas;

	return synchronize(dev, CD_RESCAN_IF_STALE, &tas, error, cap_bytes);
}

void cd_lun_prefer_active(struct scsi3pr_lun *lun)
{
	enum scsi3pr_alua best = SCSI3PR_ALUA_OFFLINE;
	char first[SCSI3PR_PATH_MAX];
	unsigned best_index = 0;

	for (unsigned i = 0; lun->n_paths > 1 && i < lun->n_paths && best > SCSI3PR_ALUA_NONE;
	     i++) {
		enum scsi3pr_alua state;
		struct scsi3pr_dev *dev;

		if (scsi3pr_open(lun->path[i], PROBE_MS, &dev, NULL) < 0)
			continue;
		if (scsi3pr_alua_read(dev, &state) == 0 && state < best) {
			best = state;
			best_index = i;
		}
		scsi3pr_close(dev);
	}
	memcpy(first, lun->path[best_index], sizeof(first));
	memmove(&lun->path[1], &lun->path[0], best_index * sizeof(lun->path[0]));
	memcpy(lun->path[0], first, sizeof(first));
}
