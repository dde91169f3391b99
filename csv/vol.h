/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A volume on this node.  csvd_attach() makes it.  Once attached it is never freed: a thread may
 * hold the pointer long after the detach.
 *
 * Locks, in the order in which a thread may take them:
 *
 *   csvd->configuring  held during a whole configure or keys
 *   vol->access        one order of redirect.c at a time; or vol->switching, one switch of the disks
 *   vol->admin         one own, release or detach at a time; down does not wait
 *   inode->open_lock   one OPEN or CLOSE of a file at a time; or inode->locking, one lock request
 *                      or stream.reserving, one RESERVE or any WRITEs; then inode->stamping, one change of its time
 *   vol->owner_lock    write: the owner role begins or ends; read: a call of csv_owner_*()
 *   inode->io          write: the file's layout changes; read: direct I/O is in flight
 *   disk->dm           one change of a disk's device at a time
 *   vol->map_lock      one hold, use or change of size of the LUN's map at a time (multipath.c)
 *   csvd->lock         the configuration and the list of volumes
 *   vol->lock          everything else of a volume, its inodes and its disks
 *
 * Who waits for an owner's answer may hold the first five, owner_lock for reading only.  It must
 * hold none of the last five: a recall takes them, and the owner may be waiting for that recall.
 */
#ifndef CSV_VOL_H
#define CSV_VOL_H

#include "csv/csvd.h"
#include "csv/locks/table.h"
#include "csv/lun/map.h"
#include "csv/rpc/proto.h"
#include "csv/state.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#define CSV_VOL_BUCKETS 4096u

struct csvd_disk;
struct csv_cache;
struct csv_carried;
struct csv_grants;
struct csv_inode;
struct csv_opener;
struct csv_owner;
struct csv_vol;

/* Asks the owner: csv_call(), or the link's own call while the volume is not active yet. */
typedef int (*csv_caller)(struct csv_vol *v, enum csv_rpc_op op, const struct csv_rpc_msg *msg,
			  struct csv_rpc_msg *ret_reply);

/*
 * What the link and the inodes report; vol_ops.c has the functions.  Any thread
 * calls; it holds none of the last five locks.
 */
struct csv_vol_ops {
	/*
	 * The owner recalls the layouts of a file up to seq: direct I/O in flight ends, none
	 * starts.  1: something was written directly; 0: nothing was; -errno: a device may still
	 * write, and the recall must not be answered.
	 */
	int (*recall)(struct csv_vol *v, struct csv_fh fh, uint64_t seq);
	/* The link has a new connection to an owner: tells it, by call, what is open here. */
	int (*reclaim)(struct csv_vol *v, csv_caller call);
	/* A lock that this holder waits for may be free. */
	void (*wake)(struct csv_vol *v, struct csv_fh fh, uint64_t holder);
	/* State or reason changed. */
	void (*changed)(struct csv_vol *v, const struct csv_volume_state *state);
	/* The LUN reported a reservation conflict: this node was fenced. */
	void (*fenced)(struct csv_vol *v, const char *reason);
	/* The owner refused a write of a redirected disk: another generation has the file. */
	void (*displaced)(struct csv_vol *v, const struct csv_inode *inode, const char *vm,
			  uint64_t generation);
};

/* One outstanding operation. Slot 0 is the link thread's. */
struct csv_slot {
	bool busy;
	uint64_t seq;
	struct cl_tls *tls; /* set under vol->lock, used by who has the slot */
	uint32_t knows;	    /* CSV_HELLO_* of the owner at the other end */
	uint64_t link;	    /* that tls belongs to */
	bool dialing;	    /* under vol->lock: dial_fd is a connection that is being set up */
	int dial_fd;
};

/* What a volume's file system had free when its owner was last asked. */
struct csv_space {
	uint64_t bytes, free_bytes;
	uint64_t since_ms; /* 0: never */
};

/* Since the attach. */
struct csv_counts {
	_Atomic uint64_t requests, direct_bytes, redirected_bytes, commits, cache_hits, lease_recalls;
};

struct csv_vol {
	struct csv_vol *next; /* under csvd->lock */
	/* Set by the attach. */
	struct csvd *d;
	const struct csv_vol_ops *ops;
	char name[CL_NAME_MAX];
	uint8_t uuid[CL_UUID_BYTES];
	uint64_t prkey;
	char device[128]; /* the path to the LUN that clusterd named */
	char via[128];	  /* how csvd reaches the LUN: device, or the map over its paths */
	bool paths;	  /* via is a map (multipath.c) */
	unsigned lanes;	  /* via and the other maps like it (lanes.h) */
	char spread[32];  /* the device over all lanes, or "" */
	char path[CSVD_PATH + CL_NAME_MAX]; /* of the FUSE mount */
	char data_name[CSV_MAP_NAME_MAX];
	struct csv_map_backing backing;
	dev_t data_dev;
	int data_fd; /* the data partition, O_DIRECT */

	atomic_bool offload; /* for the next ownership */
	pthread_mutex_t admin;
	/* The default kind: csvd_down() read-locks it again inside a call of the owner. */
	pthread_rwlock_t owner_lock;
	struct csv_owner *owner; /* under owner_lock; NULL: this node does not own the volume */

	pthread_mutex_t lock; /* all below, but for the threads and the FUSE session */
	pthread_cond_t cond;  /* anything changed */
	struct csv_volume_state state;
	bool stopping;	     /* detaching */
	bool downed;	     /* csvd_down() has begun */
	bool data_cut_again; /* the data device could not be put down; csvd_tick() tries again */
	struct csv_grants *grants; /* clusterd's newest table, or NULL */
	struct csv_space space;

	/* The link to the owner (client/client.c). */
	char owner_address[CSVD_ADDRESS];
	uint64_t link; /* number of the connection: one up at each change */
	bool posix;    /* this connection may use the operations from CSV_OP_LOCK on */
	bool leasing;  /* this connection may use leases and windows */
	struct csv_cache *cache; /* of this connection, or NULL */
	struct csv_carried *carried; /* a close that waits for a request, or NULL */
	struct cl_tls *recall_tls;
	struct csv_slot slots[CSV_RPC_SLOTS];
	pthread_t link_thread;

	/* Files (client/inode.c) and disks of VMs (disk/). */
	struct csv_inode *buckets[CSV_VOL_BUCKETS];
	struct csv_inode *root;
	unsigned n_opens, n_layouts;
	struct csvd_disk *disks;
	struct csv_opener *opening;
	struct csv_counts counts;
	atomic_bool writes_seen; /* an inode may have work for writeback.c */
	bool writing_back;	 /* its thread runs */

	/* This node's file locks (client/locks.c). Without posix this table alone decides. */
	struct csv_locks locks;
	struct csv_lock_call *lock_calls; /* those that wait */
	atomic_uint lock_threads;	  /* each has a FUSE request to answer */

	/* Several paths to the LUN (multipath.c). */
	pthread_mutex_t map_lock;
	bool holding;	      /* a thread waits until nothing is under way */
	bool retrying;	      /* a thread asks the path whether it answers again */
	char path_before[64]; /* given up for the one in use; "": none was */
	uint64_t path_ms;     /* when */

	/* Redirection (redirect.c). */
	pthread_mutex_t access, switching;
	uint64_t path_order, mode_order; /* under access: the number of clusterd's latest order */
	atomic_bool following;		 /* a thread switches the disks */

	struct fuse_session *fuse;
	pthread_t fuse_thread;
	bool mounted;
};

/* NULL: not attached. */
struct csv_vol *csvd_vol_find(struct csvd *d, const char *name);
/* The first (v NULL) or the next one.  v may have been detached meanwhile. */
struct csv_vol *csvd_vol_next(struct csvd *d, const struct csv_vol *v);

#endif
