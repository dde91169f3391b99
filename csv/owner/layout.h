/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The owner's table of open files: who has them open, who holds a layout (the right to do file
 * I/O straight on the LUN), who is the exclusive opener, which recalls are out.
 *
 *   free ──grant──> held by a node ──recall_begin──> recalled ──returned──> free
 *                        └───────────returned (the node's own wish)──────────┘
 *
 * Rules (reference: RFC 5663 2.3.2, 2.3.6, 2.6):
 *   - one node may hold a read-write layout of a file, or several nodes read-only ones;
 *   - between recall_begin and recall_end nothing is granted for the file (RECALLCONFLICT), no
 *     exclusive opener is admitted either: what changes the file runs between the two;
 *   - while an exclusive open is under way no change begins, so that it does not wait for ever;
 *   - every grant and recall has a number of the file's one sequence, so that a grant that crosses
 * a recall on the wire is known to be stale;
 *   - a file with an exclusive opener has no layout but that opener's, of the highest generation;
 *   - generations of one VM are compared, never those of two: a file that is the disk of one VM is
 *     refused to every other by name;
 *   - once a writer has had a window, every change recalls its layout, a change by that node too:
 *     the return proves that the node will not repeat a commit at the next owner;
 *   - while VMs share a file read-only nothing changes it, so their devices are never recalled;
 *   - no block of a pinned file is freed, except by the only node that pins it.
 *
 * Pure: the caller brings the memory, the lock and the time. Node ids are 1..CL_NODES_MAX.
 */
#ifndef CSV_LAYOUT_H
#define CSV_LAYOUT_H

#include "common/cl_types.h"
#include "csv/rpc/proto.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CSV_LAYOUT_QUIET_MS 1000u /* after a conflict: no new grant to others for that long */

struct csv_lfile {
	bool used;
	bool orphan; /* unlinked while open: lives in the hidden folder */
	struct csv_fh fh;
	uint32_t opens;	    /* bit n-1: node n has it open */
	uint32_t confirmed; /* ... and said so since it reconnected */
	uint32_t readers;   /* nodes that hold a read-only layout */
	uint32_t sharers;   /* nodes whose VMs read it as a shared disk, until they close it */
	uint32_t pins;	    /* nodes that may read it ahead of their exclusive open */
	uint32_t writer;    /* node id that holds the read-write layout, or 0 */
	uint32_t recalled;  /* nodes whose return is awaited */
	uint32_t recalls;   /* recall_begin and change_begin calls without recall_end */
	bool entering;	    /* an exclusive open is under way */
	uint64_t seq;	    /* last number given */
	uint64_t hold_seq[CL_NODES_MAX];
	uint64_t quiet_until_ms;
	uint64_t version; /* one up at each change of the map */
	uint64_t growths; /* so many of the latest changes have only appended blocks */
	uint64_t shrink_ticket; /* 0: none */
	uint64_t ticket;	/* of the writer's uncommitted window, or 0 */
	uint64_t committed;	/* the ticket of the writer's last commit, or 0 */
	uint64_t overdue;	/* the ticket of a window whose recall has timed out */
	uint32_t x_node;  /* exclusive opener or 0 */
	uint64_t x_generation;
	uint64_t x_highest; /* the highest generation ever admitted */
	char x_vm[CL_NAME_MAX];
};

struct csv_layouts {
	struct csv_lfile *files; /* capacity entries, the caller's memory */
	size_t capacity;
	size_t count;
	uint64_t base; /* of versions and tickets; the caller makes it differ from every earlier owner's */
	uint64_t tickets;
	uint64_t seq; /* the highest of all removed entries: a client remembers a recall after the close */
};

static inline uint32_t csv_node_bit(uint32_t node)
{
	return 1u << (node - 1u);
}

void csv_layouts_init(struct csv_layouts *t, struct csv_lfile *files, size_t capacity);
/* Rehashes all entries into a larger array.  The caller frees the old one. */
void csv_layouts_move(struct csv_layouts *t, struct csv_lfile *files, size_t capacity);
/* NULL if it is not open anywhere. Valid until the next open or close. */
struct csv_lfile *csv_layout_find(const struct csv_layouts *t, struct csv_fh fh);

/* 0 or -ENFILE. Opening twice is opening once. */
int csv_layout_open(struct csv_layouts *t, struct csv_fh fh, uint32_t node);
/*
 * The node has closed the file and holds nothing.  True if it was the last user: the entry is gone,
 * and *ret_orphan says whether to delete the file.
 */
bool csv_layout_close(struct csv_layouts *t, struct csv_fh fh, uint32_t node, bool *ret_orphan);

enum csv_grant {
	CSV_GRANT_OK = 0,
	CSV_GRANT_RECALLING, /* a recall is in progress */
	CSV_GRANT_CONFLICT,  /* others hold it: recall them first, or go through the owner */
	CSV_GRANT_QUIET,     /* it has just been taken from someone: go through the owner */
	CSV_GRANT_EXCLUSIVE, /* a VM has it */
	CSV_GRANT_NOT_OPEN,
};

/* Gives node the layout if the rules allow it; *ret_seq is the grant's number. */
enum csv_grant csv_layout_grant(struct csv_layouts *t, struct csv_fh fh, uint32_t node, bool write,
				uint64_t now_ms, uint64_t *ret_seq);

/* A grant to write, with the ticket for one window.  The node's own window conflicts too. */
enum csv_grant csv_layout_reserve(struct csv_layouts *t, struct csv_fh fh, uint32_t node,
				  uint64_t now_ms, uint64_t *ret_seq, uint64_t *ret_ticket);
/* Not 0: completed writes may be missing from the file, so a reader must recall the writer first. */
uint64_t csv_layout_ticket(const struct csv_layouts *t, struct csv_fh fh);
/*
 * 1: the commit is to be done; 0: it was done; -ESTALE: the node has no such window.  awaited: the
 * nodes that the grace period waits for, whose windows an earlier owner may have granted.
 */
int csv_layout_commit_check(const struct csv_layouts *t, struct csv_fh fh, uint32_t node,
			    uint64_t ticket, uint32_t awaited);
void csv_layout_committed(struct csv_layouts *t, struct csv_fh fh, uint64_t ticket);

/*
 * The record in the file itself, which outlives every owner: whose disk it is, and the highest
 * generation.
 */
struct csv_xrecord {
	uint64_t generation;  /* 0: never was a disk */
	char vm[CL_NAME_MAX]; /* "": written by a release that kept the number only */
};

/*
 * Who opens or writes a file: a node and, where the file is a disk, its VM.  Each write to a
 * redirected disk names VM and generation, so that a displaced VM is refused even after its successor
 * has closed the file.
 */
struct csv_user {
	uint32_t node;	     /* its layout may stay when it writes */
	uint64_t generation; /* 0: no VM; CSV_GENERATION_UNSAID: an older csvd, which cannot say */
	const char *vm;	     /* "" without a generation */
};

#define CSV_GENERATION_UNSAID UINT64_MAX

enum csv_xopen {
	CSV_XOPEN_OK = 0,
	CSV_XOPEN_DISPLACE,  /* a lower generation holds it: recall, then ask again */
	CSV_XOPEN_RECALL,    /* ordinary layouts are out: recall, then ask again */
	CSV_XOPEN_RECALLING, /* a recall or a change is in progress: wait for its end */
	CSV_XOPEN_STALE, /* refused for ever: a higher generation was seen, or the same elsewhere */
	CSV_XOPEN_OTHER, /* refused: it is the disk of another VM */
	CSV_XOPEN_FULL,
};

/*
 * Begins an exclusive open: until its end no change of the file and no second exclusive open
 * begins.  OK, RECALLING (another one is under way: ask again) or FULL.  The asking node has the
 * file open.
 */
enum csv_xopen csv_layout_xopen_begin(struct csv_layouts *t, struct csv_fh fh);
/* Returns as csv_layout_recall_end(). */
bool csv_layout_xopen_end(struct csv_layouts *t, struct csv_fh fh);
/*
 * Admits by as the exclusive opener and grants it the layout, if no change of
 * the file is under way.  Asking again for what it has is fine.
 */
enum csv_xopen csv_layout_xopen(struct csv_layouts *t, struct csv_fh fh,
				const struct csv_user *by, const struct csv_xrecord *record,
				uint64_t *ret_seq);
/* True if the file is this VM's, and the generation is higher than every one admitted so far. */
bool csv_layout_xcheck(const struct csv_layouts *t, struct csv_fh fh, const struct csv_user *by,
		       const struct csv_xrecord *record);
/*
 * Admits a node that has the file open as a sharer: OK, RECALLING, RECALL, or OTHER if a VM has the file exclusively.
 * Node 0 only asks whether every writer has ended.
 */
enum csv_xopen csv_layout_share(struct csv_layouts *t, struct csv_fh fh, uint32_t node);
/*
 * Pins a file that this VM has open on any node, or that is shared, until the node closes the file or reclaims.
 * The exclusive opener keeps its layout.  False: refused.
 */
bool csv_layout_pin(struct csv_layouts *t, struct csv_fh fh, const struct csv_user *by);
/* Gives it back if (node, generation) still has it. Returns as csv_layout_close(). */
bool csv_layout_xclose(struct csv_layouts *t, struct csv_fh fh, uint32_t node, uint64_t generation,
		       bool *ret_orphan);
/*
 * A new owner believes a client about what it had.  -ESTALE: another client has claimed more, the
 * record has a higher generation or another VM, or something else is under way in the file.
 */
int csv_layout_xreclaim(struct csv_layouts *t, struct csv_fh fh, const struct csv_user *by,
			const struct csv_xrecord *record, bool held, uint64_t *ret_seq);

enum csv_recall_scope {
	CSV_RECALL_ALL,	   /* the map is about to change */
	CSV_RECALL_WRITERS /* someone is about to read */
};

/*
 * Begins a recall of the layouts that nodes other than `except` (0 = nobody) hold.  Returns the bit
 * mask of nodes to tell; nodes that were told before are waited for, but not told again.  *ret_seq
 * is the recall's number, and csv_layout_recall_end() must follow; 0: nobody has the file open, and
 * nothing has begun.
 */
uint32_t csv_layout_recall_begin(struct csv_layouts *t, struct csv_fh fh, enum csv_recall_scope s,
				 uint32_t except, uint64_t *ret_seq);
enum csv_change {
	CSV_CHANGE_OK = 0,
	CSV_CHANGE_EXCLUSIVE, /* a VM has it */
	CSV_CHANGE_WAIT,      /* an exclusive open is under way: ask again after its end */
	CSV_CHANGE_STALE,     /* the VM and generation that it names does not have the file */
	CSV_CHANGE_FULL,
};

/*
 * To be asked before a file's data, size or map changes.  Checks and begins the recall in one step;
 * the change may start when that recall is complete.  by: who writes; NULL: a change during which
 * nobody may hold a layout.  After OK csv_layout_recall_end() must follow.
 */
enum csv_change csv_layout_change_begin(struct csv_layouts *t, struct csv_fh fh,
					const struct csv_user *by, uint32_t *ret_tell,
					uint64_t *ret_seq);
/*
 * The same before written blocks are added behind the file's end.  No block that a layout has changes by that, so a VM that has
 * the file keeps it and its layout.  Others are recalled, as for any change.
 */
enum csv_change csv_layout_grow_begin(struct csv_layouts *t, struct csv_fh fh, uint32_t *ret_tell, uint64_t *ret_seq);
/*
 * A VM gives up the end of its file: it shortens its device, gets a ticket, and asks for the truncation.  A ticket is void once anybody
 * has been given the file's map or size, so a late or repeated request never frees blocks that a device has.
 */
uint64_t csv_layout_shrink_ticket(struct csv_layouts *t, struct csv_fh fh, const struct csv_user *by); /* 0: refused */
/* Uses the ticket up.  After csv_layout_grow_begin(); no map may be given out between this call and the truncation. */
bool csv_layout_shrink_allowed(struct csv_layouts *t, struct csv_fh fh, const struct csv_user *by, uint64_t ticket);
/* The map is about to be given out: returns its version, or 0 if the file is not open. */
uint64_t csv_layout_map_given(struct csv_layouts *t, struct csv_fh fh);
/* Bit mask of the nodes other than except whose return is awaited; 0: the recall is complete. */
uint32_t csv_layout_awaited(const struct csv_layouts *t, struct csv_fh fh, uint32_t except);
/* True if the last user went meanwhile and the file, an orphan, must be deleted now. */
bool csv_layout_recall_end(struct csv_layouts *t, struct csv_fh fh, uint64_t now_ms, bool quiet);
/*
 * The node holds nothing any more that was granted up to seq.  -ESTALE: it has a newer grant, which
 * crossed this message, and nothing changes.
 */
int csv_layout_returned(struct csv_layouts *t, struct csv_fh fh, uint32_t node, uint64_t seq);

/* The file's version goes up: older maps are no longer valid. */
void csv_layout_map_changed(struct csv_layouts *t, struct csv_fh fh);
/* The version goes up, but older maps stay valid as far as they reach. */
void csv_layout_map_grown(struct csv_layouts *t, struct csv_fh fh);
/* True if the map of that version is a prefix of the current one. */
bool csv_layout_map_extends(const struct csv_layouts *t, struct csv_fh fh, uint64_t version);

/* A client reconnects: what it has not reclaimed by session_end is dropped. */
void csv_layout_session_begin(struct csv_layouts *t, uint32_t node);
/*
 * Calls fn for each orphan that nobody has open any more, with its entry already gone.
 * Ordinary layouts of the node are gone as well: a client drops them when it loses its owner.
 */
void csv_layout_session_end(struct csv_layouts *t, uint32_t node,
			    void (*fn)(void *arg, struct csv_fh fh), void *arg);
/* The node is fenced with proof: as session_end with nothing confirmed. */
void csv_layout_node_gone(struct csv_layouts *t, uint32_t node,
			  void (*fn)(void *arg, struct csv_fh fh), void *arg);
/* Bit mask of nodes that have any file open. */
uint32_t csv_layout_users(const struct csv_layouts *t);

#endif
