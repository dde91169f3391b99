/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The cluster's shares in the mount table (conf/share-mount).  Never contacts a server. */
#ifndef CD_SHARE_TABLE_H
#define CD_SHARE_TABLE_H

#include <jansson.h>
#include <stdbool.h>

/* The source of the mount that stands in for an absent share. */
#define CD_SHARE_PLACEHOLDER "holdfast-share"
#define CD_SHARE_ABSENT                                                                            \
	"is on a share that is not mounted on this node; see `clusterctl share list`"

/* By the name of each share that has its directory: whether it is mounted.  NULL: not known. */
json_t *cd_share_table_read(void);
/* Whether the path is, or is within, the directory of a share that is not mounted. */
bool cd_share_is_absent(const char *path);

#endif
