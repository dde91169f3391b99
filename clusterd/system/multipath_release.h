/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Takes a LUN over from multipathd (docs/design/volumes.md#arrays).  Blocking. */
#ifndef CD_MULTIPATH_RELEASE_H
#define CD_MULTIPATH_RELEASE_H

#include "scsi3pr/scsi3pr.h"

/*
 * Changes nothing.  1: multipathd maps the LUN, and nothing uses the map; 0: there is no map;
 * -EBUSY or another -errno, with one line in error.
 */
int cd_multipath_map_check(const struct scsi3pr_lun *lun, char *error, size_t cap_bytes);

/*
 * Removes multipathd's map of a volume's LUN, if there is one and nothing uses it.  0, or -errno
 * with one line in error.
 */
int cd_multipath_release(const struct scsi3pr_lun *lun, char *error, size_t cap_bytes);

#endif
