/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The paths that a volume's I/O uses at once (docs/design/volumes.md#paths). */
#ifndef CD_LANES_H
#define CD_LANES_H

#include <stdbool.h>

#include "clusterd/volumes/path_scsi3pr.h"

/* The path of a failed lane, or else of the first. False: the volume has no lanes. */
bool cd_lanes_suspect(const char *volume, char *ret_path, size_t cap_bytes);
/* True also if the lanes cannot be read. */
bool cd_lanes_use(const char *volume, const char *path);
/* Spreads the lanes over the paths of cd_paths_best(). True: text names a change. */
bool cd_lanes_spread(const char *volume, const struct scsi3pr_lun *best, char *text,
		     size_t cap_bytes);
bool cd_lanes_held(const char *volume);

/* Only while cd_csvd_is_dying(): otherwise csvd alone changes the maps. */

/* As csvd's verb `path`. device NULL: holds all lanes, and waits for the commands in flight. */
int cd_lanes_order(const char *volume, const char *device, bool fenced);
/* The path answers and has this node's key: its failed lanes send their queued I/O. */
void cd_lanes_reinstate(const char *volume, const char *path);

#endif
