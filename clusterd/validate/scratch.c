/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A round on a spare LUN; see scratch.h. */
#include "clusterd/validate/scratch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "clusterd/system/check.h"
#include "clusterd/system/multipath_release.h"
#include "clusterd/system/path_setup.h"
#include "csv/lun/lun.h"

#define COMMAND_MS 10000u

/* ---- is it free? ---------------------------------------------------------------------------- */

static int content_check(const char *device, bool mapped, char *error, size_t cap_bytes)
{
	struct csv_lun_probe *probe = calloc(1, sizeof(*probe));
	char text[CSV_LUN_TEXT_MAX] = "";
	struct csv_lun *open;
	int rc;

	if (!probe)
		abort();
	rc = csv_lun_open(device, &open, text);
	if (rc == 0) {
		rc = csv_lun_probe(open, probe, text);
		csv_lun_close(open);
	}
	if (rc < 0) /* which says nothing of the target's reservations */
		rc = cd_check_fail(error, cap_bytes, -ENXIO, "the LUN cannot be checked: %s", text);
	else if (probe->in_use && !mapped)
		rc = cd_check_fail(error, cap_bytes, -EBUSY, "the LUN is in use on this node: %s", probe->found);
	else if (probe->has_data || probe->is_ours)
		rc = cd_check_fail(error, cap_bytes, -EEXIST, "the LUN contains data: %s", probe->found);
	free(probe);
	return rc;
}

/* Nobody has a key there but `beside`; with ALL_TG_PT it is listed once for each target port. */
static int keys_check(struct scsi3pr_dev *dev, uint64_t beside, char *error, size_t cap_bytes)
{
	struct scsi3pr_keys *keys = calloc(1, sizeof(*keys));
	struct scsi3pr_reservation held;
	int rc;

	if (!keys)
		abort();
	rc = scsi3pr_keys_read(dev, keys);
	if (rc == 0)
		rc = scsi3pr_reservation_read(dev, &held);
	if (rc < 0)
		rc = cd_check_fail(error, cap_bytes, rc, "%s", scsi3pr_error(dev));
	else if (held.held)
		rc = cd_check_fail(error, cap_bytes, -EBUSY, "the LUN is reserved, type %s", scsi3pr_type_name(held.type));
	else if (keys->n != scsi3pr_keys_count(keys, beside) || (beside && !keys->n))
		rc = cd_check_fail(error, cap_bytes, -EBUSY,
			 "the LUN is in use: %u registration(s), the first with key 0x%016llx",
			 keys->n, (unsigned long long)(keys->n ? keys->key[0] : 0));
	free(keys);
	return rc;
}

static int path_open(const char *id, unsigned path, struct scsi3pr_dev **ret_dev, char *device, char *error,
		     size_t cap_bytes)
{
	struct scsi3pr_lun *lun = calloc(1, sizeof(*lun));
	char text[SCSI3PR_TEXT_MAX];
	int rc;

	if (!lun)
		abort();
	rc = scsi3pr_lun_find(id, lun);
	if (rc == 0 && path >= lun->n_paths)
		rc = -ENODEV;
	if (rc < 0) {
		cd_check_fail(error, cap_bytes, rc, rc == -ENODEV ? "this node has no such LUN or path" : "%s", strerror(-rc));
	} else {
		cd_lun_prefer_active(lun);
		memcpy(device, lun->path[path], SCSI3PR_PATH_MAX);
		rc = scsi3pr_open(device, COMMAND_MS, ret_dev, text);
		if (rc < 0)
			rc = cd_check_fail(error, cap_bytes, -ENXIO, "%s", text);
	}
	free(lun);
	return rc;
}

/* 1: multipathd has a map of the LUN that nothing uses. */
static int map_check(const char *id, char *error, size_t cap_bytes)
{
	struct scsi3pr_lun lun;
	int rc = scsi3pr_lun_find(id, &lun);

	return rc < 0 ? cd_check_fail(error, cap_bytes, -ENXIO, "%s", strerror(-rc)) : cd_multipath_map_check(&lun, error, cap_bytes);
}

int cd_scratch_open(const struct cd_facts *self, const char *lun, unsigned path, uint64_t beside,
		    struct scsi3pr_dev **ret_dev, char *error, size_t cap_bytes)
{
	char device[SCSI3PR_PATH_MAX];
	int rc;

	*ret_dev = NULL;
	for (unsigned i = 0; i < self->n_luns; i++)
		if (strcasecmp(self->luns[i].id, lun) == 0)
			return cd_check_fail(error, cap_bytes, -EBUSY, "the LUN is a volume of this cluster");
	rc = path_open(lun, path, ret_dev, device, error, cap_bytes);
	if (rc < 0)
		return rc;
	rc = keys_check(*ret_dev, beside, error, cap_bytes);
	if (rc == 0)
		rc = map_check(lun, error, cap_bytes);
	if (rc >= 0)
		rc = content_check(device, rc > 0, error, cap_bytes);
	if (rc < 0) {
		scsi3pr_close(*ret_dev);
		*ret_dev = NULL;
	}
	return rc;
}

/* ---- the victim ----------------------------------------------------------------------------- */

int cd_scratch_enter(const struct cd_facts *self, const char *lun, uint64_t key, char *error, size_t cap_bytes)
{
	struct scsi3pr_dev *dev;
	int rc = cd_scratch_open(self, lun, 0, 0, &dev, error, cap_bytes);

	if (rc < 0)
		return rc;
	rc = scsi3pr_register(dev, key, true);
	if (rc < 0)
		cd_check_fail(error, cap_bytes, rc, "%s", scsi3pr_error(dev));
	scsi3pr_close(dev);
	return rc;
}

/* Asked for the fencer's key, the LUN has it, and must refuse this nexus all the same. */
int cd_scratch_left(struct scsi3pr_dev *dev, uint64_t key, uint64_t with, char *error, size_t cap_bytes)
{
	struct scsi3pr_keys *keys = calloc(1, sizeof(*keys));
	struct scsi3pr_check check;
	int rc;

	if (!keys)
		abort();
	scsi3pr_check(dev, with, &check);
	if (check.health == SCSI3PR_LOST_NEXUS)
		rc = 0;
	else if (check.health == SCSI3PR_HEALTHY)
		rc = cd_check_fail(error, cap_bytes, -EBADE, "the LUN still answers a node that was fenced");
	else
		rc = cd_check_fail(error, cap_bytes, -ETIMEDOUT, "%s", check.text);
	if (scsi3pr_keys_read(dev, keys) == 0 && scsi3pr_keys_have(keys, key))
		(void)scsi3pr_unregister(dev, key);
	free(keys);
	return rc;
}

int cd_scratch_leave(const char *lun, uint64_t key, uint64_t with, char *error, size_t cap_bytes)
{
	char device[SCSI3PR_PATH_MAX];
	struct scsi3pr_dev *dev;
	int rc = path_open(lun, 0, &dev, device, error, cap_bytes);

	if (rc < 0)
		return rc;
	rc = cd_scratch_left(dev, key, with, error, cap_bytes);
	scsi3pr_close(dev);
	return rc;
}

/* ---- the fencer ----------------------------------------------------------------------------- */

int cd_scratch_fence(struct scsi3pr_dev *dev, uint64_t key, uint64_t victim, char *text, size_t cap_bytes)
{
	struct scsi3pr_fence fence;
	int rc = scsi3pr_register(dev, key, true);

	if (rc == 0)
		rc = scsi3pr_reserve(dev, key, SCSI3PR_EXCLUSIVE_ACCESS_AR, NULL);
	if (rc < 0)
		return cd_check_fail(text, cap_bytes, rc, "%s", scsi3pr_error(dev));
	scsi3pr_fence(dev, key, victim, &fence);
	return cd_check_fail(text, cap_bytes,
		   fence.proof == SCSI3PR_FENCED  ? 0 :
		   fence.proof == SCSI3PR_UNKNOWN ? -ETIMEDOUT :
						    -EBADE,
		   "%s", fence.text);
}

int cd_scratch_end(struct scsi3pr_dev *dev, uint64_t key, char *error, size_t cap_bytes)
{
	int rc;

	/* The release may have been done by the last unregistration of an earlier try. */
	(void)scsi3pr_release(dev, key, SCSI3PR_EXCLUSIVE_ACCESS_AR);
	rc = scsi3pr_unregister(dev, key);
	if (rc < 0)
		return cd_check_fail(error, cap_bytes, rc, "%s", scsi3pr_error(dev));
	return keys_check(dev, 0, error, cap_bytes);
}
