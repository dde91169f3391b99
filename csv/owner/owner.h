/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The owner role of one volume: mounts it, serves every node's operations (this node's too) by
 * one entry, csv_owner_serve(), grants and recalls layouts.
 *
 *   start: compare and write of the term record (GRACE), mount, [grace] -> ACTIVE
 *   grace: only reclaims are served, until every client of the former owner that is still a member
 *          has said what it has open; nothing that is mapped changes meanwhile
 *   release: no new operation, those inside end, sync, umount, record RELEASED.  No recall is awaited,
 *          since clients disconnect: no block can be freed before they reclaim at the next owner
 *
 * Threads: any may call serve, hello, returned and member_gone at once; start and release are
 * serialised by the caller.
 */
#ifndef CSV_OWNER_H
#define CSV_OWNER_H

#include "csv/lun/lun.h"
#include "csv/owner/grants.h"
#include "csv/rpc/buf.h"
#include "csv/rpc/proto.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define CSV_OWNER_TEXT 256u

/* A result of csv_owner_serve(): the LUN was lost during the operation.  The client must repeat it at the next owner. */
#define CSV_OWNER_NO_REPLY INT32_MAX

struct csv_owner;

struct csv_owner_config {
	char volume[CL_NAME_MAX];
	uint8_t uuid[CL_UUID_BYTES];
	char device[128];      /* the LUN */
	char data_device[128]; /* the data partition, mapped */
	uint32_t node;
	uint64_t prkey;
	uint64_t term;
	uint32_t members; /* bit n-1: node n may reclaim; other clients were fenced with proof */
	bool fresh;	  /* the record must say RELEASED */
	bool offload;	  /* the array may copy */
	/* Any thread calls these three.  Is the functional level 10 or higher?  NULL: no. */
	bool (*at_r4)(void *arg);
	/* May the array zero now?  NULL: never. */
	bool (*write_same)(void *arg);
	/* Raises an event for the administrator. */
	void (*warn)(void *arg, const char *state, const char *text);
	/*
	 * Any thread calls it.  trouble NULL: the grace is over; else: the volume can no longer be
	 * served.
	 */
	void (*changed)(void *arg, const char *trouble);
	/*
	 * Any thread calls it: an operation failed because these nodes (bit n-1: node n) did not
	 * return a layout in time.
	 */
	void (*unanswered)(void *arg, uint32_t nodes, struct csv_fh fh);
	uint32_t grants_ms; /* how long to wait for a table that names the node; 0: GRANTS_WAIT_MS */
	uint32_t recall_ms; /* how long to wait for a return; 0: OWNER_RECALL_MS */
	void *arg;
};

/*
 * 0: it serves (the grace may still run). -ESTALE: the record has this term or a higher one;
 * -EBUSY: fresh, but the record says that somebody owns the volume; -EBADE: fenced; or an error of
 * the mount.
 */
int csv_owner_start(const struct csv_owner_config *config, struct csv_owner **ret_owner,
		    char *error);
/*
 * Afterwards the volume is neither served nor mounted, whatever this returns.  0: RELEASED was
 * written.  After csv_owner_abandon() nothing is written.
 */
int csv_owner_release(struct csv_owner *owner, char *error);
/* After csv_owner_release(), when no call is inside. */
void csv_owner_free(struct csv_owner *owner);
/*
 * This node may not write any more (its maps are error tables already): everything inside fails,
 * nothing is written, the record stays.  Does not free.
 */
void csv_owner_abandon(struct csv_owner *owner);

/* A client. */
struct csv_peer {
	uint32_t node;
	uint64_t instance;
	bool xwrite; /* sends a VM's writes as XWRITE: a WRITE is never a VM's */
};

/* How a recall reaches a client.  send() must be quick. */
struct csv_recall_sink {
	int (*send)(void *arg, struct csv_fh fh, uint64_t seq, uint32_t flags);
	void *arg;
};

/*
 * A client (re)connects.  With sink this is its recall connection, which begins a session; without,
 * the session must have begun.  CSV_STATUS_MOVED: this is not the term's owner; -EACCES: the node
 * was fenced with that key (csv_owner_member_gone()).  *ret_active as CSV_OP_PING.
 */
int32_t csv_owner_hello(struct csv_owner *owner, const struct csv_peer *peer, uint64_t key,
			uint64_t term, const struct csv_recall_sink *sink, bool *ret_active);
/* The recall connection has ended; sink_arg names it. */
void csv_owner_goodbye(struct csv_owner *owner, uint32_t node, const void *sink_arg);
/* The reply to a recall.  -errno: the file's new modification time was not stored. */
int csv_owner_returned(struct csv_owner *owner, uint32_t node, struct csv_fh fh, uint64_t seq,
			uint32_t flags);
/*
 * The node was fenced, with proof.  Should its csvd still live, it is not let in again, not even to
 * write through the owner: the node comes back with the key of its next incarnation.  If it is back
 * already, with a key above last_key, its session has replaced the fenced one and stays.
 *
 * 0: none of its operations is under way any more.  -EBUSY: one still is, a command of the owner
 * itself, which no fence ends.  Then ask again, and start nothing before that relies on its end.
 */
int csv_owner_member_gone(struct csv_owner *owner, uint32_t node, uint64_t last_key);

/*
 * clusterd's newest table, which is copied; an older one than the owner has changes nothing.  Until
 * the first one comes the owner serves everybody.  0 or -ENOMEM.
 */
int csv_owner_grants_set(struct csv_owner *owner, const struct csv_grants *grants);

/*
 * Returns the status of the reply.  Blocks while layouts are recalled.  data_buf: CSV_BUF_BYTES
 * bytes, aligned to 4096; the reply's data points into it.
 */
int32_t csv_owner_serve(struct csv_owner *owner, const struct csv_peer *peer,
			const struct csv_rpc_hdr *hdr, const struct csv_rpc_msg *msg,
			struct csv_rpc_msg *ret_reply, void *data_buf);

/* The file system takes the room that its device has gained. */
int csv_owner_grow(struct csv_owner *owner);
/* As csv_fs_trim(); -EAGAIN during the grace period. */
int csv_owner_trim(struct csv_owner *owner, unsigned part);

/* The nodes that the grace period waits for: bit (id - 1). */
uint32_t csv_owner_awaited(struct csv_owner *owner);
/* {state, term, grace:[nodes awaited], files:[{ino, opens, layout, exclusive...}]} */
json_t *csv_owner_status(struct csv_owner *owner);
/* {xcopy, zeroed, copied}, or NULL without offload. */
json_t *csv_owner_offload(struct csv_owner *o);

#endif
