/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Messages between libcsv and csvd over the local SOCK_SEQPACKET socket
 * (docs/formats/csv-local.md).  Every message has every field, in this order.  A file descriptor
 * may travel with a reply or an event.  Pure.
 */
#ifndef CSV_LOCAL_H
#define CSV_LOCAL_H

#include "common/cl_types.h"

#include <stddef.h>
#include <stdint.h>

#define CSV_LOCAL_VERSION 1u
#define CSV_LOCAL_MAX	  8192u /* bytes of a message */
#define CSV_LOCAL_PATH	  4096u
#define CSV_LOCAL_SECRET  33u
#define CSV_LOCAL_DISKS	  4672u /* open files of one VM: 64 disks with 66 files each, and some more */

enum csv_local_type {
	CSV_LOCAL_HELLO = 1, /* vm, secret ("" the first time) */
	CSV_LOCAL_PREPARE,   /* disk, volume, path, timeout_ms */
	CSV_LOCAL_ACTIVATE,  /* disk, generation, timeout_ms */
	CSV_LOCAL_CLOSE,     /* disk */
	CSV_LOCAL_RESUME,    /* disk, volume, path, generation: it had the disk from an earlier csvd */
	CSV_LOCAL_REPLY,     /* id, rc, mode, size, secret, fd */
	CSV_LOCAL_EVENT,     /* disk, event, mode, fd */
	CSV_LOCAL_ALLOW,     /* volume, path: by root, before SEAL: a disk that the session may ask for */
	CSV_LOCAL_SEAL,	     /* generation: from now on only the allowed disks, and only with this one */
	CSV_LOCAL_GROW,	     /* disk, size (0, or the minimum to extend the file to); the reply has the size that the disk has now */
	CSV_LOCAL_SHRINK,    /* disk, size */
	CSV_LOCAL_PIN,	     /* disk, timeout_ms; the reply has a read-only fd.  A CHANGED event without an fd ends the pin */
	CSV_LOCAL_CONFIRM,   /* disk, timeout_ms: would the owner admit the seal's generation? */
	CSV_LOCAL_COUNT,
};

#define CSV_LOCAL_MAY_PIN  1u /* mode of the reply to PREPARE: PIN and CONFIRM are known */
#define CSV_LOCAL_INACTIVE 1u /* mode of RESUME: the client has only pinned the disk so far */

struct csv_local_msg {
	enum csv_local_type type;
	uint32_t id;
	uint32_t disk; /* the client's number for it */
	int32_t rc;
	uint32_t event;
	uint32_t mode;
	uint32_t timeout_ms;
	uint64_t generation;
	uint64_t size;
	char vm[CL_NAME_MAX];
	char secret[CSV_LOCAL_SECRET];
	char volume[CL_NAME_MAX];
	char path[CSV_LOCAL_PATH];
};

/* Bytes or -EMSGSIZE. */
long csv_local_encode(const struct csv_local_msg *msg, void *buf, size_t cap_bytes);
/* 0 or -EBADMSG. */
int csv_local_decode(const void *buf, size_t len_bytes, struct csv_local_msg *ret_msg);

#endif
