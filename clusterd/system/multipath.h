/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What multipathd of this node is told of the cluster's LUNs: a drop-in that names each one, so that multipathd leaves them
 * to Holdfast (docs/design/volumes.md#paths says why).  Blocking.
 */
#ifndef CD_MULTIPATH_H
#define CD_MULTIPATH_H

#include <stdbool.h>
#include <stddef.h>

enum cd_multipath {
	CD_MULTIPATH_NONE,    /* there is no multipath here */
	CD_MULTIPATH_RIGHT,
	CD_MULTIPATH_MISSING, /* the file */
	CD_MULTIPATH_OTHER,   /* it names others */
	CD_MULTIPATH_PARTIAL, /* as right as it can be: some id has no certain name in multipathd */
};

#define CD_MULTIPATH_FILE "holdfast-luns.conf"

/* At most CORE_VOLUMES_MAX ids, as `clusterctl lun list` has them. */
enum cd_multipath cd_multipath_look(const char *const ids[], unsigned n);
/* True if the drop-in names this LUN. */
bool cd_multipath_lists(const char *id);
/* Writes it, and has multipathd read it.  0 or -errno. */
int cd_multipath_write(const char *const ids[], unsigned n);
const char *cd_multipath_name(enum cd_multipath state);

#endif
