/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The inside of struct csv_owner, for csv/owner/owner*.c only.  Calls go down this list:
 *
 *   ownerops.c                                serves one operation
 *   ownerremount.c, ownergrow.c               recovers from a shutdown of XFS; resizes disks
 *   ownerwindow.c                             reserved blocks and their commit
 *   ownerlocks.c, ownerxattr.c, ownerrange.c  file locks; extended attributes; seek and copy
 *   ownerlayout.c, ownerdata.c, ownergrants.c layouts and exclusive opens; data; whom the log names
 *   ownernames.c                              names and opens
 *   ownerguard.c                              keeps the names of VMs' disks
 *   ownerleases.c                             which leases an operation ends and grants
 *   owner.c                                   start, grace, sessions, release
 *   ownerrecall.c                             open files, recalls
 *
 * Locks, in the order in which a thread may take them: ns_lock, a file's io, lock.  lun_lock and a
 * session's send_lock are taken alone.  None is held while the return of a layout is awaited; the
 * wait for a lease, which expires, may hold ns_lock.
 */
#ifndef CSV_OWNER_PRIV_H
#define CSV_OWNER_PRIV_H

#include "common/cl_time.h"
#include "csv/locks/table.h"
#include "csv/owner/fs.h"
#include "csv/owner/grants.h"
#include "csv/owner/layout.h"
#include "csv/owner/leases.h"
#include "csv/owner/offload.h"
#include "csv/owner/owner.h"
#include "csv/owner/replay.h"

#include <pthread.h>

#define OWNER_FILES_MIN 1024u /* half of it holds the entries of all operations in progress */
#define OWNER_FILES_MAX (1u << 20)
#define OWNER_RECALL_MS 60000 /* a client that does not return by then: the operation fails */
#define OWNER_BUCKETS	1024u
#define OWNER_CLAIMS	64u

/* A file that the owner has open: as long as an operation uses it or a node has it open. */
struct csv_ofile {
	struct csv_ofile *next;
	struct csv_fh fh;
	struct csv_fs_file *file;
	unsigned refs;	     /* under owner->lock */
	uint32_t warned_percent; /* under io: of the limit on extents */
	pthread_rwlock_t io; /* write: size, map, or part of a block changes */
	struct csv_wire_extent spare;  /* under io: a window that was allocated for its ticket */
	_Atomic uint64_t spare_ticket; /* 0: none */
};

struct csv_osession {
	uint64_t instance;
	uint64_t key;		     /* the client's; 0 before its first session */
	uint64_t number;	     /* the highest session that this instance has named */
	bool gone;		     /* fenced while it had that key */
	struct csv_recall_sink sink; /* under send_lock; send NULL: not connected */
	pthread_mutex_t send_lock;
	bool up;	 /* this and below under owner->lock: the session has begun */
	unsigned inside; /* its operations that are being served */
	bool reclaimed;	 /* it has said RECLAIM_DONE */
	/* Calls of csv_owner_member_gone().  No session begins across one, which would sweep it or clear its bit in the record. */
	unsigned evictions_begun, evictions_ended;
	_Atomic uint64_t interrupted[CSV_RPC_SLOTS]; /* by a shutdown of XFS: the operation with this number may be done */
};

enum csv_owner_mode {
	OWNER_GRACE,
	OWNER_ACTIVE,
	OWNER_CLOSING, /* released or abandoned: everything is answered MOVED */
};

enum csv_owner_remount { OWNER_REMOUNT_NONE, OWNER_REMOUNT_RUNNING, OWNER_REMOUNT_FAILED };

struct csv_owner {
	struct csv_owner_config config;
	struct csv_fs *fs;
	struct csv_offload *offload; /* or NULL */
	struct csv_lun *lun;
	pthread_mutex_t lun_lock; /* lun, record */
	struct csv_term record;

	pthread_mutex_t ns_lock; /* one change of the name space at a time */
	pthread_mutex_t lock;	 /* all below */
	pthread_cond_t cond;
	enum csv_owner_mode mode;
	_Atomic enum csv_owner_remount remount;
	bool abandoned;
	bool unmounting;  /* nothing may enter */
	unsigned inside;  /* operations being served */
	uint32_t awaited; /* grace: nodes that have not reclaimed */
	struct csv_layouts layouts;
	struct csv_lfile *files;
	struct csv_locks locks;
	struct csv_leases leases;
	struct csv_fh root, orphans; /* directories; constant once the owner is active */
	_Atomic uint64_t commits;
	struct csv_replay_cache replay;
	struct csv_osession sessions[CL_NODES_MAX];
	struct csv_ofile *buckets[OWNER_BUCKETS];
	struct csv_grants *grants; /* a copy; NULL: clusterd has sent no table */
	uint64_t grants_said_ms;
	uint64_t claims;		/* calls of csv_owner_disk_claimed() */
	uint64_t claimed[OWNER_CLAIMS]; /* a ring of their inodes */
};

/* One operation being served. */
struct csv_op_ctx {
	struct csv_owner *o;
	const struct csv_peer *peer;
	const struct csv_rpc_msg *m;
	struct csv_rpc_msg *r;
	void *buf;
	bool retry;
	bool made_uncached; /* the operation has created the file, in a directory without the mark */
	uint64_t session;	 /* 0: the client wants no leases */
	uint64_t epoch, commits; /* the node's and the owner's, when the operation began */
	unsigned n_changes;
	struct csv_lease_change changes[CSV_LEASES_MAX];
	bool listed; /* a lease on this directory was granted before it was read */
	struct csv_lease directory;
};

static inline bool csv_owner_at_r4(const struct csv_owner *o)
{
	return o->config.at_r4 && o->config.at_r4(o->config.arg);
}

/* ownerremount.c.  After an operation.  True: it failed because XFS has shut down, and must be repeated. */
bool csv_owner_remounts(struct csv_owner *o, int32_t status);

/* ---- ownerrecall.c ---- */

/* Keeps the file system mounted until csv_owner_leave(). False: it is being unmounted. */
bool csv_owner_enter(struct csv_owner *o);
void csv_owner_leave(struct csv_owner *o);
int csv_owner_file_get(struct csv_owner *o, struct csv_fh fh, struct csv_ofile **ret_file);
void csv_owner_file_put(struct csv_owner *o, struct csv_ofile *f);
/* Nobody has fh open any more: forgets it, and deletes it if it is an orphan. Takes ns_lock. */
void csv_owner_file_gone(struct csv_owner *o, struct csv_fh fh, bool orphan);
/* Under owner->lock: waits for a change, until cl_now_after_ms(). 0, -ETIMEDOUT or -ESHUTDOWN. */
int csv_owner_wait(struct csv_owner *o, const struct timespec *until);
/*
 * Recalls the layouts and waits for the returns, recall_ms at most.  The recall is over when this
 * returns: 0, -ETIMEDOUT or -ESHUTDOWN.
 */
int csv_owner_recall(struct csv_owner *o, struct csv_fh fh, enum csv_recall_scope scope,
		     uint32_t except, uint32_t flags);
/* As csv_fs_writable().  edits: a writer other than the file's VM changes the data. */
int csv_owner_writable(struct csv_owner *o, struct csv_fh fh, bool edits);
/* Tells the nodes of a recall that has begun. */
void csv_owner_recall_send(struct csv_owner *o, uint32_t nodes, struct csv_fh fh, uint64_t seq,
			   uint32_t flags);
/*
 * Before a file's data, size or map changes.  After 0 nobody else holds a layout, no VM has the
 * file, and none is admitted until csv_owner_change_end().  by: see csv_layout_change_begin().
 * After an error nothing has begun: -ETXTBSY a VM has the file; -ESTALE the VM that by names does
 * not have it; -ETIMEDOUT, -ESHUTDOWN, -ENFILE.
 */
int csv_owner_change_begin(struct csv_op_ctx *c, struct csv_fh fh, const struct csv_user *by);
/* The same before blocks are added behind its end: a VM that has the file keeps it. */
int csv_owner_grow_begin(struct csv_op_ctx *c, struct csv_fh fh);
void csv_owner_change_end(struct csv_owner *o, struct csv_fh fh, bool quiet);
/* Frees the blocks of a window that has ended without a commit. */
void csv_owner_spare_free(struct csv_owner *o, struct csv_fh fh);
/*
 * Before node changes an inode: recalls all leases but those of that session, and waits for their
 * return or expiry.  0 or -ESHUTDOWN; csv_owner_lease_end() must follow both.
 */
int csv_owner_lease_recall(struct csv_owner *o, struct csv_fh fh, uint32_t node, uint64_t session,
			   struct csv_lease_change *ret_change);
void csv_owner_lease_end(struct csv_owner *o, const struct csv_lease_change *change);

/* ---- ownerleases.c ---- */

/* An operation that is not listed there counts as a change of its first file handle. */
int csv_owner_leases_before(struct csv_op_ctx *c, enum csv_rpc_op op);
/* The operation will also change this inode. */
int csv_owner_lease_break(struct csv_op_ctx *c, struct csv_fh fh);
void csv_owner_leases_after(struct csv_op_ctx *c, enum csv_rpc_op op, int32_t status);

/* ---- ownerwindow.c ---- */

int csv_owner_op_reserve(struct csv_op_ctx *c);
int csv_owner_op_commit(struct csv_op_ctx *c);
/* Both have the window committed whose writes the operation would otherwise miss. */
int csv_owner_windows_before(struct csv_op_ctx *c, enum csv_rpc_op op);
int csv_owner_windows_after(struct csv_op_ctx *c, enum csv_rpc_op op);

/* ---- owner.c ---- */

/* Closes the owner's descriptors of all files.  No operation is in progress. */
void csv_owner_files_forget(struct csv_owner *o);
/* A client has reclaimed everything. */
void csv_owner_reclaim_done(struct csv_owner *o, uint32_t node);

/* ---- ownergrants.c ---- */

/*
 * 0 if the log lets the peer do this. Waits for clusterd's next table where this one may be too
 * old.
 */
int32_t csv_owner_granted(struct csv_op_ctx *c, enum csv_rpc_op op);

/* ---- ownerguard.c ---- */

/* The file has become a VM's disk, or a sealed file has got a name.  Before the request is answered. */
void csv_owner_disk_claimed(struct csv_owner *o, struct csv_fh fh);
/*
 * -ETXTBSY if a VM has the file open, -EBUSY if it is sealed or recorded as the disk of one.  Such a
 * file keeps its name: the VM's configuration has it, and under a second name the file could be
 * given to a second VM.  what and name are for the log.
 */
int csv_owner_disk_guard(struct csv_op_ctx *c, struct csv_fh fh, const char *what, const char *name);
/*
 * The same for both names of a rename, and all files below them.  Under ns_lock, which it releases
 * while it searches a directory.  *ret_same: both are names of one file, and nothing is to be done.
 */
int csv_owner_rename_guard(struct csv_op_ctx *c, bool *ret_same);

/* ---- ownernames.c ---- */

int csv_owner_op_getattr(struct csv_op_ctx *c);
int csv_owner_op_make(struct csv_op_ctx *c, bool directory);
int csv_owner_op_symlink(struct csv_op_ctx *c);
int csv_owner_op_link(struct csv_op_ctx *c);
int csv_owner_op_unlink(struct csv_op_ctx *c, bool directory);
int csv_owner_op_rename(struct csv_op_ctx *c);
int csv_owner_op_create(struct csv_op_ctx *c);
int csv_owner_op_open(struct csv_op_ctx *c);

/* ---- ownerdata.c ---- */

int csv_owner_op_setattr(struct csv_op_ctx *c);
void csv_owner_close(struct csv_op_ctx *c, struct csv_fh fh);
int csv_owner_op_close(struct csv_op_ctx *c);
int csv_owner_op_read(struct csv_op_ctx *c);
/* x: it is an XWRITE, of a VM's redirected disk. */
int csv_owner_op_write(struct csv_op_ctx *c, bool x);
int csv_owner_op_fsync(struct csv_op_ctx *c);
/* zero: it is a ZEROFILL. */
int csv_owner_op_fallocate(struct csv_op_ctx *c, bool zero);
int csv_owner_op_grow(struct csv_op_ctx *c);
int csv_owner_op_shrink(struct csv_op_ctx *c);

/* ---- ownerlocks.c, ownerxattr.c, ownerrange.c ---- */

int csv_owner_op_lock(struct csv_op_ctx *c, bool reclaim);
int csv_owner_op_getxattr(struct csv_op_ctx *c);
int csv_owner_op_listxattr(struct csv_op_ctx *c);
int csv_owner_op_setxattr(struct csv_op_ctx *c, bool remove);
int csv_owner_op_seek(struct csv_op_ctx *c);
int csv_owner_op_copy(struct csv_op_ctx *c);

/* ---- ownerlayout.c ---- */

/* Recalls what conflicts, and sets the reply's seq.  With ret_ticket, also for a window. */
int csv_owner_layout_grant(struct csv_op_ctx *c, bool rw, uint64_t *ret_ticket);
int csv_owner_op_layoutget(struct csv_op_ctx *c);
int csv_owner_op_layoutreturn(struct csv_op_ctx *c);
int csv_owner_op_prepare(struct csv_op_ctx *c);
int csv_owner_op_map(struct csv_op_ctx *c);
int csv_owner_op_xcheck(struct csv_op_ctx *c);
int csv_owner_op_pin(struct csv_op_ctx *c);
int csv_owner_op_xopen(struct csv_op_ctx *c);
int csv_owner_op_xclose(struct csv_op_ctx *c);
int csv_owner_op_xwhose(struct csv_op_ctx *c);
/* seal: it is a SEAL. */
int csv_owner_op_xdisown(struct csv_op_ctx *c, bool seal);
int csv_owner_op_reclaim(struct csv_op_ctx *c);

/* Under lock, before a file is opened: doubles the table of layouts when it is half full. */
void csv_owner_files_reserve(struct csv_owner *o);

#endif
