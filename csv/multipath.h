/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A LUN that this node has several paths to.  error has CSVD_TEXT bytes. */
#ifndef CSV_MULTIPATH_H
#define CSV_MULTIPATH_H

#include "csv/vol.h"

#include <jansson.h>

/* Fills in v->via and v->paths.  A map that exists is used as it is, whatever path it has. */
int csv_paths_open(struct csv_vol *v, bool several, unsigned lanes, char *error);
/* Begins to hold the LUN's I/O back, and waits a little.  0: held; -EAGAIN: not yet, ask again. */
int csv_paths_hold(struct csv_vol *v, char *error);
/*
 * Sends what is held.  fenced names a path that was fenced, and all lanes move to device; NULL: device responds again, and the
 * lanes keep their paths.  -EBUSY: nothing is held.
 */
int csv_paths_use(struct csv_vol *v, const char *device, const char *fenced, char *error);
/* Undoes csv_paths_hold(), or csv_paths_down() with that path. */
int csv_paths_revive(struct csv_vol *v, const char *device);
/* The map, if there is one, takes the size that the path in use has now. */
int csv_paths_resize(struct csv_vol *v, char *error);
/* Everything that waits for a path fails, now and later. */
int csv_paths_down(struct csv_vol *v);
void csv_paths_remove(struct csv_vol *v, bool force);
/* Tries a path that has failed once more.  True: the path in use has not failed. */
bool csv_paths_tick(struct csv_vol *v);
/*
 * Adds "path_map" to a volume's status: {device, in_use, failed, held, before, since_ms}, the path in use and
 * the one before, or null without a map.  "paths" is the same, but null without path failover.
 */
void csv_paths_status(struct csv_vol *v, json_t *status);

#endif
