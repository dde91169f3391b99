/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * "hf-VOLUME-mount": the data partition as the owner's XFS sees it.  The kernel
 * removes the map at its last close, so no table outlives csvd.
 */
#ifndef CSV_LUN_MOUNTMAP_H
#define CSV_LUN_MOUNTMAP_H

#include "csv/lun/map.h"

#define CSV_MOUNTMAP_EXTENTS 128u

struct csv_mountmap {
	char name[CSV_MAP_NAME_MAX];
	char device[32];
	int fd, data_fd; /* this map; the device below */
};

int csv_mountmap_open(const char *volume, const char *data_device, struct csv_mountmap *ret);
/*
 * Maps the whole device below, except that writes to these extents are dropped.  They are sorted by
 * dev_off and disjoint; n may be 0.
 */
int csv_mountmap_load(const struct csv_mountmap *map, const struct csv_extent *dropped, size_t n);
void csv_mountmap_close(struct csv_mountmap *map);

#endif
