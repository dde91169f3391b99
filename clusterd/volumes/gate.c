/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See gate.h. */
#include "clusterd/volumes/gate.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "clusterd/system/node_file.h"
#include "common/cl_cleanup.h"
#include "common/cl_time.h"
#include "csv/lun/map.h"

static size_t prefix_make(const uint8_t vm[CL_UUID_BYTES], unsigned slot,
			  char name[CSV_MAP_NAME_MAX])
{
	char uuid[CD_UUID_TEXT];

	cd_uuid_text(vm, uuid);
	return (size_t)snprintf(name, CSV_MAP_NAME_MAX, "hf-gate-%s-%u-", uuid, slot);
}

int cd_gate_open(const uint8_t vm[CL_UUID_BYTES], unsigned slot, const char *device)
{
	/* While the device is open, no other can get its number. */
	CL_CLEANUP_CLOSE int below = csv_map_open(device, O_RDONLY), fd = -1;
	char name[CSV_MAP_NAME_MAX], path[32];
	const size_t len = prefix_make(vm, slot, name);
	struct csv_map_info info;
	int rc = below < 0 ? below : csv_map_info(device, &info);

	if (rc < 0)
		return rc;
	(void)snprintf(name + len, sizeof(name) - len, "%llx", (unsigned long long)cl_now_ns());
	(void)snprintf(path, sizeof(path), "/dev/dm-%u", minor(info.dev));
	rc = csv_map_create(
		name, name + strlen("hf-"),
		&(struct csv_map_backing){ .device = path, .size_bytes = info.size_bytes },
		&(struct csv_extent){ .len = info.size_bytes }, 1, NULL);
	if (rc < 0)
		return rc;
	fd = csv_map_open(name, O_RDWR | O_DIRECT);
	rc = csv_map_remove_deferred(name);
	return rc < 0 ? rc : cl_steal_fd(&fd);
}

int cd_gates_close(const uint8_t vm[CL_UUID_BYTES], unsigned slot)
{
	CL_CLEANUP_FREE struct csv_map_info *maps = NULL;
	char prefix[CSV_MAP_NAME_MAX];
	size_t count = 0, len = prefix_make(vm, slot, prefix);
	int rc = csv_map_list(&maps, &count);

	for (size_t i = 0; rc == 0 && i < count; i++) {
		rc = strncmp(maps[i].name, prefix, len) ? 0 : csv_map_remove(maps[i].name, true);
		if (rc < 0 && csv_map_info(maps[i].name, &(struct csv_map_info){ 0 }) == -ENXIO)
			rc = 0; /* the vmm has closed the gate meanwhile */
	}
	return rc;
}
