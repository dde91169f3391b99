/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes the kernel's view of a path agree with the target (docs/design/volumes.md#arrays).
 * Blocking. Functions return 0, or -errno with one line in error.
 */
#ifndef CD_PATH_SETUP_H
#define CD_PATH_SETUP_H

#include "scsi3pr/array.h"

/*
 * On a target with TAS off, a command that another node's reset has dropped ends only by its
 * timeout, which Linux's iSCSI initiator extends twice.  With a shorter one the kernel's error
 * recovery would begin before iSCSI's pings have found a dead path, and delay the path failover.
 */
#define CD_PATH_TAS_OFF_TIMEOUT_S 10
#define CD_PATH_TIMEOUTS_OF_STALL 3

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

/* How long an unannounced reset by another node can stall a path that was set up; 0 unless TAS is
 * off. */
unsigned cd_path_stall_s(struct scsi3pr_dev *dev);

/* What cd_path_modes_keep() remembers of a LUN.  Starts zeroed. */
struct cd_path_modes {
	uint32_t generation;
	unsigned calls;
	unsigned after_fence; /* so many more calls read the modes */
	struct scsi3pr_modes seen;
};

/*
 * For each successful check of a LUN in use, with its PR generation.  Keeps kept->seen current, and
 * turns a write cache off again that a LUN reset has turned on and that the kernel does not flush.
 * True: text has a message for the administrator.
 */
bool cd_path_modes_keep(struct cd_path_modes *kept, struct scsi3pr_dev *dev, uint32_t generation,
			char *text, size_t cap_bytes);

/* Moves the path with the best ALUA state to lun->path[0].  Needs no registration. */
void cd_lun_prefer_active(struct scsi3pr_lun *lun);

#endif
