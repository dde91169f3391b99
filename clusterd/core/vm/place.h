/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where VMs fit.  A core_room is the use of all nodes as one pass over the VMs found it; it may be
 * changed to ask "what if".
 */
#ifndef CLUSTERD_CORE_PLACE_H
#define CLUSTERD_CORE_PLACE_H

#include "clusterd/core/core.h"

enum core_fit {
	CORE_FIT_OK = 0,
	CORE_FIT_STATE,	   /* the node takes no VMs now */
	CORE_FIT_POSSIBLE, /* not among the VM's possible owners */
	CORE_FIT_VOLUME,   /* index: a volume of the VM that is not attached there */
	CORE_FIT_MEMORY,   /* need, have: MiB */
	CORE_FIT_CPUS,	   /* need, have: vCPUs, overcommitted */
	CORE_FIT_COUNT,	   /* have: VMs that one node can report */
	CORE_FIT_APART,	   /* index: a VM of its anti-affinity group, one of the two insists */
	CORE_FIT_NETWORK,  /* index: a NIC whose network works better on another node */
	CORE_FIT_PCI,	   /* index: a pool without enough free devices there */
	CORE_FIT_PROCESSOR, /* its processors lack features that the VM needs */
	CORE_FIT_RESERVATION, /* need, have: per cent of one CPU */
};

struct core_verdict {
	uint8_t fit; /* enum core_fit */
	uint16_t index;
	uint32_t need, have;
};

#define CORE_GROUP_BUCKETS 4096u

/* Copy with core_room_copy(). */
struct core_room {
	core_nodes up; /* nodes that take VMs */
	bool boots;    /* VMs are placed to boot anew, not to go on elsewhere */
	bool unreserved; /* a CPU reservation need not fit */
	uint32_t mib[CL_NODES_MAX + 1];
	uint32_t cpus[CL_NODES_MAX + 1];
	uint32_t reserved[CL_NODES_MAX + 1]; /* per cent of one CPU */
	uint16_t vms[CL_NODES_MAX + 1];
	uint16_t buckets; /* in use, of group_first; a power of two */
	core_nodes at[CORE_VMS_MAX]; /* where each VM is, or is about to be */
	uint32_t need[CORE_VMS_MAX]; /* MiB that it counts there */
	uint16_t vcpus[CORE_VMS_MAX];
	uint16_t reservations[CORE_VMS_MAX];
	/* VMs by the hash of their anti-affinity and their affinity group, in rising order; CORE_NONE ends a list. */
	uint16_t group_first[2][CORE_GROUP_BUCKETS];
	uint16_t group_next[2][CORE_VMS_MAX];
};

/* What one reconciliation of all VMs computes only once. */
struct core_pass {
	bool starts_deferred; /* too few effects are free for a group of starts */
	bool room_filled;
	uint8_t queues_known; /* a bit for each priority */
	struct {
		uint8_t priority;
		uint64_t left_ms;
	} queues[CORE_PRIORITY_HIGH + 1];
	struct core_room room;
};

static inline void core_pass_begin(struct core_pass *pass)
{
	pass->starts_deferred = pass->room_filled = false;
	pass->queues_known = 0;
}

/* The room as it is now, when only this VM has changed since the room was last updated. */
struct core_room *core_pass_room(const struct core_state *st, struct core_pass *pass, uint16_t vm);
struct core_vm_summary core_vm_summarize(const struct core_state *st, const struct core_vm *vm);
void core_room_copy(const struct core_state *st, struct core_room *to, const struct core_room *from);
/* Reads the VM's nodes and size from the state again. */
void core_room_update(const struct core_state *st, struct core_room *room, uint16_t vm);

void core_room_fill(const struct core_state *st, struct core_room *ret_room);
/* As if the VM were at these nodes. */
void core_room_put(const struct core_state *st, struct core_room *room, uint16_t vm,
		   core_nodes nodes);
/* As if the VM needed so much for its guest; its block tables are added. */
void core_room_size(const struct core_state *st, struct core_room *room, uint16_t vm, uint32_t mib);
/* Could node take the VM?  What the VM itself uses does not count. */
bool core_room_judge(const struct core_state *st, const struct core_room *room, uint16_t vm,
		     uint8_t node, struct core_verdict *ret_verdict);
/* The best node that can, none of except; or 0. */
uint8_t core_room_place(const struct core_state *st, const struct core_room *room, uint16_t vm,
			core_nodes except);
/* The same for a VM that must run somewhere: if its CPU reservation fits nowhere, the best node regardless. */
uint8_t core_room_rescue(const struct core_state *st, struct core_room *room, uint16_t vm, core_nodes except);

/* Its policy wishes for from rather than to: of the VMs to be apart from, of those to be with, of its preferred owners. */
bool core_room_worse(const struct core_state *st, const struct core_room *room, uint16_t vm, uint8_t from, uint8_t to);

/* Node losses that the VMs which run can absorb: all would find room, with quorum left. */
struct core_spare {
	uint8_t losses;	 /* so many at once, whichever nodes they are */
	uint8_t limit;	 /* enum core_spare_limit: why not more */
	core_nodes lost; /* ROOM: nodes whose loss would be too much ... */
	uint16_t vm;	 /* ... and a VM that would fit nowhere */
};

enum core_spare_limit {
	CORE_SPARE_ASKED = 0, /* it was not looked for more */
	CORE_SPARE_QUORUM,
	CORE_SPARE_ROOM,
};

/* Up to max (at most CORE_SPARE_MAX); as if VM extra (or CORE_NONE) had been started, too. */
void core_spare(const struct core_state *st, uint16_t extra, uint8_t max,
		struct core_spare *ret_spare);
/* The same for VMs that are where room says. */
void core_room_spare(const struct core_state *st, const struct core_room *room, uint8_t max, struct core_spare *ret_spare);
/* A VM that is to run and has no node that is up finds none. */
bool core_room_waits(const struct core_state *st, const struct core_room *room);
/* With the VM at node to so many losses can be absorbed.  (balance.c) */
bool core_balance_spares(const struct core_state *st, const struct core_room *room, uint16_t vm, uint8_t to, uint8_t losses);

#endif
