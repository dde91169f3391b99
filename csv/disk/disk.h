/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Disks of VMs, as csvd keeps them: disk_dm.c says what one is and how it comes and goes. */
#ifndef CSV_DISK_H
#define CSV_DISK_H

#include "csv/owner/layout.h"
#include "csv/vol.h"

#include <jansson.h>
#include <sys/types.h>

#define CSV_SECRET_MAX 33u /* hex, with NUL */

/*
 * An event (enum csv_event of libcsv.h) of an active disk, under vol->lock. fd (borrowed) goes with
 * CHANGED, else -1.
 */
typedef void (*csvd_disk_notify)(void *arg, struct csvd_disk *disk, int event, int fd, int mode);

struct csvd_disk {
	struct csvd_disk *redirect_next; /* under vol->switching: the work list of csvd_disks_switch() */
	struct csvd_disk *next; /* this and all below under vol->lock unless said otherwise */
	struct csv_vol *v;
	struct csv_inode *inode; /* open while the disk is */
	char path[CSV_RPC_TEXT_MAX];
	char vm[CL_NAME_MAX];
	char secret[CSV_SECRET_MAX];
	char map[CSV_MAP_NAME_MAX]; /* its device; "": it has none */
	struct csv_map_segment *segments; /* below the device (diskmap_dm.c) */
	size_t n_segments;
	atomic_bool pinned; /* not active, but the device may be readable (diskpin_dm.c) */
	uint64_t size;
	uint64_t generation;
	/* Why the last XOPEN was refused; generation 0: it was not, or the owner did not say. */
	struct csv_xrecord refused;
	uint64_t version;    /* of the file's map that the device has; 0: none */
	uint64_t seq;	     /* of the exclusive layout */
	uint64_t recall_seq; /* the highest recall seen */
	int mode;	     /* enum csv_disk_mode */
	bool active;	     /* admitted by the owner */
	bool held;	     /* the owner gave a layout: the device may be used */
	bool shared;	     /* read-only, with no layout that could be recalled */
	bool closing;	     /* under changing: its device is stopped for good */
	bool sparse;	     /* the file has holes, so the disk cannot become direct */
	atomic_bool fd_due;  /* a switch has failed, and the vmm may have no working descriptor */
	pthread_mutex_t changing; /* before all other locks: a switch, or a request of the vmm and its reply */
	unsigned users;	     /* threads that work on it; its close waits for them */
	uint64_t told_link;  /* the connection over which it was reclaimed */
	bool adopted;	     /* left by an earlier csvd or connection, and not claimed since */
	pthread_mutex_t dm;  /* one change of the device at a time */
	bool cut;	     /* under dm: it could not be cut off; csvd_disks_tidy() tries again */
	char journal[CSV_MAP_NAME_MAX]; /* name of its journal entry, kept for life; "": none yet */
	pid_t pid;			/* of the vmm */
	uint64_t pid_start;		/* when that process began; 0: not known */
	int pidfd;			/* of the vmm, or -1 */
	csvd_disk_notify notify;
	void *notify_arg;
};

/* The logical block size of a volume's LUN.  A file in its place (tests): 512. */
uint32_t csvd_block_bytes(const struct csv_vol *v);
/* Looks the file up and makes its device, which cannot be used yet. */
int csvd_disk_prepare(struct csv_vol *v, const char *path, const char *vm, const char *secret,
		      int timeout_ms, struct csvd_disk **ret_disk);
/* Makes a prepared disk readable.  Returns a read-only descriptor or -errno. */
int csvd_disk_pin(struct csvd_disk *disk, uint64_t generation, int timeout_ms);
/* 0: the owner would admit the generation. */
int csvd_disk_confirm(const struct csvd_disk *disk, uint64_t generation, int timeout_ms);
/* The owner admits the generation. *ret_fd is the caller's to close. */
int csvd_disk_activate(struct csvd_disk *disk, uint64_t generation, int timeout_ms, int *ret_fd);
void csvd_disk_close(struct csvd_disk *disk);
/*
 * diskgrow_dm.c: the file of an active disk may have grown; the disk takes its size while the VM runs, and keeps its device
 * and who has it open.  0: disk->size is the file's; -EAGAIN: something else is done to the disk now.
 */
int csvd_disk_grow(struct csvd_disk *disk, int timeout_ms);
/*
 * diskextend.c: extends the file of a VHDX or VHD to at least size_bytes, then continues as csvd_disk_grow().
 * -EPERM: the disk is raw; -ENOSPC: the volume is full.
 */
int csvd_disk_extend(struct csvd_disk *disk, uint64_t size_bytes, int timeout_ms);
/* Shortens the device of a direct VHDX, and then has the owner truncate the file.  Under disk->changing. */
int csvd_disk_shrink(struct csvd_disk *disk, uint64_t size_bytes, int timeout_ms);

/* ---- diskevent_dm.c: what the owner or clusterd does to them ---- */

/* As csv_vol_ops.recall; 1: a VM had the file, and its device is cut off now. */
int csvd_disks_recall(struct csv_vol *v, struct csv_fh fh, uint64_t seq);
int csvd_disks_reclaim(struct csv_vol *v, csv_caller call);
/* Another generation has the file: this redirected disk is over. */
void csvd_disks_displaced(struct csv_vol *v, const struct csv_inode *inode, const char *vm,
			  uint64_t generation);
void csvd_disks_down(struct csv_vol *v);

/* ---- diskswitch_dm.c: disks follow the volume between direct and redirected I/O ---- */

bool csvd_disks_switch_due(struct csv_vol *v);
/* Under vol->switching; waits for the owner. */
void csvd_disks_switch(struct csv_vol *v);

/* ---- diskadopt_dm.c: those that outlive a csvd or a vmm ---- */

/*
 * Takes over what a csvd that was killed left of this volume.  A device that no journal entry names
 * is put down. -errno: it is not known what is left, and the volume must not be served.
 */
int csvd_disks_adopt(struct csv_vol *v, char *error);
/* A vmm has reconnected: the disk that it had, or NULL. */
struct csvd_disk *csvd_disk_claim(struct csvd *d, const char *volume, const char *path,
				  const char *vm, const char *secret);
/* The vmm's connection has ended, but the vmm may still use the device: kept as adopted. */
void csvd_disk_unclaim(struct csvd_disk *disk);
/* True if the VM has a disk with that secret. */
bool csvd_disk_secret_known(struct csvd *d, const char *vm, const char *secret);
/* Asks the owner for the size where the journal did not have it.  0 or -errno. */
int csvd_disk_size_ask(struct csvd_disk *disk, int timeout_ms);
/* Closes adopted disks that nobody has open, and cuts off again what could not be cut off. */
void csvd_disks_tidy(struct csvd *d);
/* The VMs that have disks here, for an error message; returns the number of disks. */
unsigned csvd_disks_users(struct csv_vol *v, char *ret_text, size_t cap_bytes);
json_t *csvd_disks_status(struct csv_vol *v);
/* Of a volume that was never served: the memory alone. */
void csvd_disks_free(struct csv_vol *v);

#endif
