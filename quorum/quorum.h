/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A witness: a file on a share, or a small LUN, that all nodes reach, in which each has a slot of its own
 * (docs/formats/witness.md).  What the slots mean is the log's affair (clusterd/log/witness.c); here they are written and
 * read.
 */
#ifndef QUORUM_QUORUM_H
#define QUORUM_QUORUM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/cl_types.h"

#define QRM_BLOCK	4096u
#define QRM_COPIES	2u /* of each slot, written in turns: a torn write leaves the other */
#define QRM_IMAGE_BYTES (QRM_BLOCK * (1u + CL_NODES_MAX * QRM_COPIES))
#define QRM_PATH_MAX	256u

/* Whose witness it is. */
struct qrm_name {
	uint8_t cluster[CL_UUID_BYTES];
	uint64_t id;
};

/* A node's slot; the fields are those of the log's struct log_slot. */
struct qrm_slot {
	uint64_t counter; /* 0: never written */
	uint64_t promised;
	bool held;
	uint64_t epoch, seq, hash;
};

/*
 * A LUN that is large enough has room for what a node leaves there of the log (clusterd/log/copy.c): two places behind the slots,
 * written in turns.
 */
#define QRM_COPY_AT	(1u << 20)
#define QRM_COPY_BYTES	(8u << 20)
#define QRM_COPY_PLACES 2u

struct qrm_copy {
	uint64_t number; /* of all that were written; 0: there is none */
	uint32_t len_bytes, crc;
};

/* ---- record.c: pure ---- */
void qrm_copy_write(const struct qrm_name *name, const struct qrm_copy *copy, uint8_t block[QRM_BLOCK]);
/* number 0 if it is none of this witness. */
void qrm_copy_read(const struct qrm_name *name, const uint8_t block[QRM_BLOCK], struct qrm_copy *ret_copy);
void qrm_header_write(const struct qrm_name *name, uint8_t block[QRM_BLOCK]);
/* 0; -ESTALE: another cluster's, or another witness of this one; -EBADMSG: it is none. */
int qrm_header_check(const struct qrm_name *name, const uint8_t block[QRM_BLOCK]);
void qrm_slot_write(const struct qrm_name *name, uint8_t node, const struct qrm_slot *slot, uint8_t block[QRM_BLOCK]);
/* The node's reservation key on the witness's LUN. */
uint64_t qrm_disk_key(const struct qrm_name *name, uint8_t node);
/* Where the slot's next copy belongs. */
size_t qrm_slot_offset(uint8_t node, uint64_t counter);
/*
 * True if write number counter would replace the only copy of the node's newest slot.  image holds at least the blocks up to
 * the end of that slot.
 */
bool qrm_slot_replaces_newest(const struct qrm_name *name, uint8_t node, uint64_t counter, const void *image);
/* The newest whole copy of each slot.  As qrm_header_check(), and -EBADMSG: both copies of a slot are damaged. */
int qrm_image_read(const struct qrm_name *name, const void *image, size_t len_bytes,
		   struct qrm_slot ret_slots[CL_NODES_MAX + 1]);

/* ---- file.c: may block for as long as the share or the LUN does not answer.  0 or -errno, and one line in error ---- */
/* The file of a witness in that folder. */
void qrm_share_path(const struct qrm_name *name, const char *folder, char ret_path[QRM_PATH_MAX]);
/* Makes it; it must not be there.  -EXDEV: the folder is this node's alone.  local_too: it may be (tests). */
int qrm_share_make(const struct qrm_name *name, const char *folder, bool local_too, char *error, size_t cap_bytes);
void qrm_share_remove(const struct qrm_name *name, const char *folder);
/* Overwrites the beginning of the LUN behind the device, unless that is a witness already. */
int qrm_disk_make(const struct qrm_name *name, const char *device, char *error, size_t cap_bytes);
/* The LUN is nobody's again.  -ESTALE, -EBADMSG: it is not this witness, or no longer. */
int qrm_disk_remove(const struct qrm_name *name, const char *device);
/* -EFBIG: there is no room for it. */
int qrm_disk_copy_put(const struct qrm_name *name, const char *device, const void *bytes, size_t len_bytes);
/* The newest one that is whole, or with older the one before it.  -ENODATA: there is none. *ret_bytes is malloc'ed. */
int qrm_disk_copy_get(const struct qrm_name *name, const char *device, bool older, void **ret_bytes, size_t *ret_len);
/*
 * Writes mine (NULL: nothing) as the node's slot, durably, if path is this witness; then reads all slots, past the caches.
 */
int qrm_exchange(const struct qrm_name *name, const char *path, uint8_t node, const struct qrm_slot *mine,
		 struct qrm_slot ret_slots[CL_NODES_MAX + 1], char *error, size_t cap_bytes);

/* ---- mount.c: may block, too ---- */
#define QRM_MOUNTS "/proc/self/mounts"
/* *ret_problem: static advice if the options of the directory's mount in table can delay a failover, else NULL.  0 or -errno. */
int qrm_mount_check(const char *table, const char *directory, const char **ret_problem);

#endif
