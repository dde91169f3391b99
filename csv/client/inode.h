/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The files and folders that this node knows: those that the kernel has looked up, that are open,
 * or that are the disk of a VM.  File data goes straight to the LUN where a layout allows it, and
 * through the owner otherwise.
 */
#ifndef CSV_INODE_H
#define CSV_INODE_H

#include "csv/vol.h"

#include <sys/types.h>

/*
 * A node id is the inode number and part of the generation, so an NFS file handle is valid on every
 * node. Where that does not fit or is taken, the id is local: the inode's address.
 */
#define CSV_ID_INODE_BITS 40
#define CSV_ID_INODE_MASK ((1ull << CSV_ID_INODE_BITS) - 1)
#define CSV_ID_LOCAL	  (1ull << 63)

static inline uint64_t csv_id_of(struct csv_fh fh)
{
	return ((uint64_t)fh.gen << CSV_ID_INODE_BITS | fh.ino) & ~CSV_ID_LOCAL;
}

#define CSV_LAYOUT_RETRY_MS 1000u /* between two requests for a layout */

/* See stream.h. */
struct csv_stream {
	pthread_rwlock_t reserving; /* shared by the writes through the owner */
	struct csv_batch *batch; /* under inode->io; with a read lock, its contents under vol->lock */
	bool sealed;
	_Atomic uint64_t since_ms; /* 0: no batch */
	atomic_int error;	   /* a commit has failed: so does all I/O, until the last close */
	/* Under vol->lock: the end of the last write; bytes without a window, and how many are due. */
	uint64_t next_off, credit_bytes, backoff_bytes;
	/* Also: the last window's start, whether a late write came, and small batches excused for that. */
	uint64_t window_off;
	bool overtaken;
	unsigned pardons;
	bool awaited; /* writers wait for `reserving`, the lowest with this offset */
	uint64_t awaited_off;
};

struct csv_inode {
	struct csv_inode *next;
	struct csv_fh fh;
	uint64_t id; /* FUSE's node id */
	uint64_t lookups; /* under vol->lock, as are opens */
	unsigned opens;
	pthread_mutex_t open_lock; /* one OPEN or CLOSE at a time */
	bool opened;		   /* the owner knows; under open_lock */
	atomic_bool cached;	   /* as the owner said at the open */
	atomic_bool lock_lost;	   /* a reclaim was refused: I/O fails until the last close */
	pthread_mutex_t locking;   /* one lock request at a time; holders */
	struct csv_lock_holder *holders;
	struct csv_stream stream;
	_Atomic uint64_t size_hint; /* below it, a write tries a layout before a window */
	pthread_mutex_t stamping;
	_Atomic uint64_t stamped_ms; /* 0: the next overwrite needs a new time first (stamp.h) */
	atomic_bool unstamped;	     /* written since */
	uint64_t stamped_generation; /* of a VM's disk; under vol->lock */
	pthread_rwlock_t io;	   /* all below; read: direct I/O in flight */
	bool has_layout;
	bool rw;
	bool wrote;   /* directly, since the owner was last told */
	uint64_t seq; /* of the layout */
	uint64_t recall_seq, recall_link;
	uint64_t next_try_ms; /* no layout is asked for before */
	struct csv_wire_extent *extents;
	size_t n_extents;
};

/* The VM whose redirected disk an open file is. */
struct csv_opener {
	struct csv_opener *next; /* while it is being opened, under vol->lock */
	pid_t tid;
	char vm[CL_NAME_MAX];
	uint64_t generation;
};

/* Finds or makes it, with n more lookups. NULL: no memory. */
struct csv_inode *csv_inode_get(struct csv_vol *v, struct csv_fh fh, uint64_t n);
/* For an id that the kernel holds a reference to. */
struct csv_inode *csv_inode_by_id(struct csv_vol *v, uint64_t id);
void csv_inode_forget(struct csv_vol *v, struct csv_inode *inode, uint64_t n);
/* The first open tells the owner; opened: it knows already (CREATE, PREPARE). */
int csv_inode_open(struct csv_vol *v, struct csv_inode *inode, bool opened);
void csv_inode_close(struct csv_vol *v, struct csv_inode *inode);
/* The same where no process waits: the next request may carry the close (carry.h). */
void csv_inode_release(struct csv_vol *v, struct csv_inode *inode);

/* Bytes or -errno. *ret_data is valid until this thread's next call. */
ssize_t csv_inode_read(struct csv_vol *v, struct csv_inode *inode, uint64_t off, size_t len,
		       const void **ret_data);

struct csv_write {
	uint64_t off;
	const void *data;
	size_t len;
	bool append, sync;
	/* A VM's write to its redirected disk, always through the owner; NULL: any other. */
	const struct csv_opener *by;
};

/* Bytes or -errno; -ESTALE: another generation has the VM's disk. */
ssize_t csv_inode_write(struct csv_vol *v, struct csv_inode *inode, const struct csv_write *w);
int csv_inode_fsync(struct csv_vol *v, struct csv_inode *inode);

/*
 * Waits for the file's direct I/O, drops its layout and commits its batch.  1: it wrote since the
 * owner was told; 0; -errno: the commit got no answer, so the recall must get none.
 */
int csv_inode_recall(struct csv_vol *v, struct csv_fh fh, uint64_t seq);
/*
 * Of every file. renumber: before a reclaim, since a new owner counts its recalls from the start.
 */
void csv_inodes_layouts_drop(struct csv_vol *v, bool renumber);
/* Tells the owner, by call, of every open file. */
int csv_inodes_reclaim(struct csv_vol *v, csv_caller call);
/* Of a volume that was never served. */
void csv_inodes_free(struct csv_vol *v);

#endif
