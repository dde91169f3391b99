/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The kernel's side of a path, and the names that administrators have for a LUN.  path is
 * "/dev/sdX".  Functions return -errno if they cannot find out.
 */
#ifndef SCSI3PR_DISK_H
#define SCSI3PR_DISK_H

#include "scsi3pr/scsi3pr.h"

#define SCSI3PR_MAP_NAME_MAX 128u

/* ---- disk_sysfs.c ---- */

/* What the kernel learned at its last scan of the path.  All I/O follows these values. */
struct scsi3pr_disk {
	uint64_t size_bytes;
	bool write_cache; /* false: the block layer drops flushes and FUA */
};

int scsi3pr_disk_read(const char *path, struct scsi3pr_disk *ret_disk);
/* Blocks for minutes on a path that does not answer.  Success does not mean that it answered. */
int scsi3pr_disk_rescan(const char *path);
/* The command timeout in seconds. */
int scsi3pr_disk_timeout(const char *path);
int scsi3pr_disk_timeout_set(const char *path, unsigned timeout_s);
/* The number of the SCSI host: an HBA port, or a software iSCSI session. */
int scsi3pr_disk_initiator(const char *path);

/* What a hole that is punched into the device does; a guest's discard arrives as one. */
enum scsi3pr_hole {
	SCSI3PR_HOLE_THICK,  /* the LUN is not thin-provisioned */
	SCSI3PR_HOLE_UNMAPS, /* WRITE SAME with the UNMAP bit */
	SCSI3PR_HOLE_KEEPS,  /* the LUN is thin-provisioned, but keeps the blocks */
};

/* An enum scsi3pr_hole. */
int scsi3pr_disk_hole(const char *path);

/* A device-mapper device directly on top of another block device. */
struct scsi3pr_holder {
	char device[32]; /* "/dev/dm-3" */
	char name[SCSI3PR_MAP_NAME_MAX];
	char uuid[SCSI3PR_MAP_NAME_MAX + 8]; /* multipathd's begin with "mpath-" */
	bool write_cache;
};

/* The nth holder of a path or a "/dev/dm-N": 1, or 0 if there are fewer. */
int scsi3pr_disk_holder(const char *path, unsigned nth, struct scsi3pr_holder *ret_holder);

/* ---- lun_name.c (pure) ---- */

/*
 * The LUN id in a name that spells it: the id itself, multipath's WWID ("36001405..."), a WWN
 * ("0x6001405...", with or without colons), or udev's names for these.  0 or -EINVAL.
 */
int scsi3pr_name_to_id(const char *name, char ret_id[SCSI3PR_LUN_ID_MAX]);

/* ---- lun_resolve.c ---- */

/*
 * Finds a LUN of this node by any name: those above, a disk or a multipath map by any path under
 * /dev, or their base names ("sdb", "mpatha").  error (SCSI3PR_TEXT_MAX bytes) gets one line.
 * -ENODEV: no such LUN; -EINVAL: the name is that of something else.
 */
int scsi3pr_lun_resolve(const char *name, struct scsi3pr_lun *ret_lun, char *error);

#endif
