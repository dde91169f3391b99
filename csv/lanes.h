/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The lanes of a volume's LUN, each a map with one path (csv/lun/map.h). */
#ifndef CSV_LANES_H
#define CSV_LANES_H

#include <jansson.h>

#include "csv/vol.h"

struct csv_lanes {
	struct csv_pathmap lane[CSV_LANES_MAX];
	bool failed, held; /* any lane */
	bool all_held;
};

/* Adds lanes to a new volume's first. Without them the volume still works, on one path at a time.
 */
void csv_lanes_create(const struct csv_vol *v, unsigned count);
/* Sets v->lanes and v->spread from the devices that exist. */
int csv_lanes_open(struct csv_vol *v);
/* Removes all but the first lane. */
void csv_lanes_remove(const struct csv_vol *v, bool force);
int csv_lanes_look(const struct csv_vol *v, struct csv_lanes *ret_lanes);
/* Reads the volume's superblock, which also shows that the path is registered. */
bool csv_path_has_volume(const struct csv_vol *v, const char *device);
/*
 * Spreads the lanes over a list of working paths, without a fence.
 * -EAGAIN: a lane has failed or is held.
 */
int csv_lanes_spread(struct csv_vol *v, const json_t *devices, char *error);

#endif
