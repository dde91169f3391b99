/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes the kernel's view of a path agree with the target (docs/design/volumes.md#arrays).
 * Blocking. Functions return 0, or -errno with one line in error.
 */
#ifndef CD_PATH_SETUP_H
#define CD_PATH_SETUP_H

#include "scsi3pr/array.h"

/* The command timeout on a target that drops aborted commands without a status (TAS off). */
#define CD_PATH_TAS_OFF_TIMEOUT_S 10

enum cd_rescan {
	/* For a path that may carry I/O: a rescan that fails would switch its flushes off. */
	CD_RESCAN_IF_STALE,
	/* For a path that was just registered: the target refused the kernel's first scan. */
	CD_RESCAN_ALWAYS,
};

/*
 * Rescans a registered path, verifies its size and cache mode, and shortens its command timeout
 * if TAS is off.  No data may use the path unless this succeeded.  -EMEDIUMTYPE: the cache mode
 * still differs from the target's.
 */
int cd_path_setup(struct scsi3pr_dev *dev, enum cd_rescan rescan, char *error, size_t cap_bytes);

/* The same with CD_RESCAN_IF_STALE, for a LUN that is not a volume: leaves the timeout alone. */
int cd_path_verify(struct scsi3pr_dev *dev, char *error, size_t cap_bytes);

/* Moves the path with the best ALUA state to lun->path[0].  Needs no registration. */
void cd_lun_prefer_active(struct scsi3pr_lun *lun);

#endif
