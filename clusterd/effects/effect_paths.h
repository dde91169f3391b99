/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The paths of one LUN, as effects use them.  Blocking: for workers.  0 or -errno, with one line in error. */
#ifndef CD_EFFECT_PATHS_H
#define CD_EFFECT_PATHS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "scsi3pr/scsi3pr.h"

/* All paths of one LUN, open: path[i] is that of dev[i]. */
struct cd_paths {
	struct scsi3pr_lun lun;
	struct scsi3pr_dev *dev[SCSI3PR_LUN_PATHS];
	unsigned n;
};

/* any: skips paths that do not open; otherwise every path must. */
int cd_paths_open(const char *id, bool any, struct cd_paths *paths, char *error, size_t cap_bytes);
void cd_paths_close(struct cd_paths *paths);
void cd_path_drop(struct cd_paths *paths, unsigned i);
/* Returns rc, after it said what failed. */
int cd_path_say(char *error, size_t cap_bytes, int rc, struct scsi3pr_dev *dev, const char *what);
/* The disk's size as the kernel has it, after a rescan if the target reports another one. */
int cd_path_size(struct scsi3pr_dev *dev, const char *path, uint64_t *ret_bytes, char *error, size_t cap_bytes);
/* Asks the target: the kernel keeps the id that a path had when it was found.  -ENXIO: it is another LUN. */
int cd_path_identity(struct scsi3pr_dev *dev, const char *id, char *error, size_t cap_bytes);
/* 0 if a path of the LUN answers.  Needs no key, and changes nothing. */
int cd_paths_probe(const char *id, char *error, size_t cap_bytes);
/* READ KEYS on the first path that answers. */
int cd_paths_keys_read(struct cd_paths *paths, struct scsi3pr_keys *ret_keys, char *error, size_t cap_bytes);

/*
 * Removes a key of an incarnation that is over, by any path that answers and is registered with key; a path that
 * came back after the admission is not.  The removal resets the LUN; with reset, so does an absent key.
 */
int cd_paths_key_remove(struct cd_paths *paths, uint64_t key, uint64_t old, bool reset, char *error, size_t cap_bytes);

/* A key begins with cluster and node, whatever the incarnation: so many bits come after that part. */
enum cd_keys_of { CD_KEYS_OF_NODE = 32, CD_KEYS_OF_CLUSTER = 40 };
/*
 * Removes all keys of the node or of the cluster that stays belongs to, but not stays itself, nor the second key of that
 * incarnation: a fence that follows removes both, and if it found neither it would have no proof.
 */
int cd_paths_keys_remove(struct cd_paths *paths, uint64_t key, uint64_t stays, enum cd_keys_of of, char *error,
			 size_t cap_bytes);

#endif
