/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See array_facts.h.  What cannot be read is null, never false. */
#include "clusterd/validate/array_facts.h"

#include <stdlib.h>
#include <string.h>

#include "clusterd/system/field.h"
#include "scsi3pr/disk.h"

#define COMMAND_MS 4000u

static json_t *bit_json(enum scsi3pr_bit bit)
{
	return bit == SCSI3PR_BIT_UNKNOWN ? json_null() : json_boolean(bit == SCSI3PR_BIT_ON);
}

/* A map keeps the cache mode that its path had when the map was loaded. */
static json_t *kernel_cache_json(const char *device)
{
	struct scsi3pr_holder map;
	struct scsi3pr_disk disk;

	if (scsi3pr_disk_read(device, &disk) < 0)
		return json_null();
	if (disk.write_cache && scsi3pr_disk_holder(device, 0, &map) > 0)
		return json_boolean(map.write_cache);
	return json_boolean(disk.write_cache);
}

void cd_array_path_facts(json_t *path, struct scsi3pr_dev *dev, enum scsi3pr_alua alua)
{
	struct scsi3pr_modes modes = { SCSI3PR_BIT_UNKNOWN, SCSI3PR_BIT_UNKNOWN };
	int hole = scsi3pr_disk_hole(scsi3pr_name(dev));
	int timeout_s = scsi3pr_disk_timeout(scsi3pr_name(dev));

	json_object_set_new(path, "alua", json_string(scsi3pr_alua_name(alua)));
	if (strcmp(cd_field_text(path, "state"), "ok") != 0)
		return;
	(void)scsi3pr_modes_read(dev, &modes);
	json_object_set_new(path, "write_cache", bit_json(modes.write_cache));
	json_object_set_new(path, "kernel_write_cache", kernel_cache_json(scsi3pr_name(dev)));
	if (hole == SCSI3PR_HOLE_UNMAPS || hole == SCSI3PR_HOLE_KEEPS)
		json_object_set_new(path, "unmaps", json_boolean(hole == SCSI3PR_HOLE_UNMAPS));
	json_object_set_new(path, "tas", bit_json(modes.tas));
	json_object_set_new(path, "timeout_s",
			    timeout_s < 0 ? json_null() : json_integer(timeout_s));
}

/* 0: the path is registered; 1 and 2: it may be; 3: it is not. */
static unsigned doubt_of(const json_t *path)
{
	const char *state = cd_field_text(path, "state");

	if (strcmp(state, "ok") == 0)
		return 0;
	if (strcmp(state, "standby") == 0)
		return 1;
	return strcmp(state, "lost-nexus") == 0 || strcmp(state, "other-lun") == 0 ? 3 : 2;
}

static enum scsi3pr_failover failover_find(const json_t *paths, uint64_t key,
					   enum scsi3pr_trial trial)
{
	struct scsi3pr_full_status *status = calloc(1, sizeof(*status));
	enum scsi3pr_failover failover = SCSI3PR_FAILOVER_SHARED;
	struct scsi3pr_dev *devs[SCSI3PR_LUN_PATHS];
	unsigned n = 0, certain = 0;

	if (!status)
		return SCSI3PR_FAILOVER_UNKNOWN;
	for (unsigned doubt = 0; doubt < 3; doubt++) {
		for (size_t i = 0; i < json_array_size(paths) && n < SCSI3PR_LUN_PATHS; i++) {
			const json_t *path = json_array_get(paths, i);

			if (doubt_of(path) == doubt &&
			    scsi3pr_open(cd_field_text(path, "device"), COMMAND_MS, &devs[n],
					 NULL) == 0)
				n++;
		}
		certain = doubt == 0 ? n : certain;
	}
	if (certain == 0)
		failover = SCSI3PR_FAILOVER_UNKNOWN;
	/* Only a read shows whether a path is registered, so try without those that do not read. */
	for (unsigned count = n; count >= certain && failover == SCSI3PR_FAILOVER_SHARED; count--)
		failover = scsi3pr_failover_read(devs, count, key, trial, status);
	while (n > 0)
		scsi3pr_close(devs[--n]);
	free(status);
	return failover;
}

/* The uuids of csv_pathmap_create() and csv_pathmap_create_single(). */
static bool is_path_map(const char *uuid)
{
	return strstr(uuid, "HF-lun-") == uuid || strstr(uuid, "HF-single-") == uuid;
}

/* csvd can change paths only through a multipath map, which an early release did not always make.
 */
static json_t *enabled_json(const json_t *paths)
{
	for (size_t i = 0; i < json_array_size(paths); i++) {
		const char *device = cd_field_text(json_array_get(paths, i), "device");
		struct scsi3pr_holder map;

		if (scsi3pr_disk_holder(device, 0, &map) > 0 && strncmp(map.name, "hf-", 3) == 0)
			return json_boolean(is_path_map(map.uuid));
	}
	return json_null();
}

json_t *cd_array_failover_facts(const json_t *paths, uint64_t key, enum scsi3pr_trial trial)
{
	return json_pack("{s:s s:o}", "failover",
			 scsi3pr_failover_name(failover_find(paths, key, trial)),
			 "failover_enabled", enabled_json(paths));
}
