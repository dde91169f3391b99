/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * sanlock's leases of VMs, the fourth lock (docs/design/fencing.md#sanlock).
 *
 * A keeper for each volume that this node has attached: it joins the volume's lockspace with the node's id as host
 * id, looks after it and leaves it when the volume goes.  It never ends a VM to do so.
 *
 * A VM's lease is on the volume of its first disk, in its slot (core_lease_slot()).  The process that runs the vmm
 * holds it (clusterd/vms/vmm_lease_sanlock.c); here it is made ready for that, and changes hands in a migration.
 */
#ifndef CD_LEASES_H
#define CD_LEASES_H

#include <jansson.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "clusterd/core/core.h"

/* What `cluster set --sanlock N` says. */
enum cd_leases_use {
	CD_LEASES_OFF = 0,
	CD_LEASES_WHERE_THERE = 1, /* a node without sanlock runs VMs without leases */
	CD_LEASES_ALWAYS = 2,	   /* ... runs none */
};

/* ---- keepers: the loop's thread ---- */
struct cd_leases;
struct cd_leases_want {
	bool joined;
	bool owner; /* this node owns the volume: it lays the lockspace out where there is none */
	bool waived; /* this node is redirected: its VMs run without their leases */
	unsigned io_timeout_s;
	unsigned slots; /* that this node's VMs need */
};

/* NULL: no thread.  They stay until clusterd ends, and their lockspaces beyond. */
struct cd_leases *cd_leases_new(const char *volume, const uint8_t uuid[CL_UUID_BYTES], uint8_t node,
				const struct cd_leases_want *want);
void cd_leases_want(struct cd_leases *leases, const struct cd_leases_want *want);
bool cd_leases_is(const struct cd_leases *leases, const uint8_t uuid[CL_UUID_BYTES]);
/* This node's generation in the lockspace; 0: it has not joined, or no watchdog stands behind sanlock. */
uint64_t cd_leases_armed(const struct cd_leases *leases);
/*
 * Of this node's volumes, [{volume, state, text, watchdog}]: state "joined", "joining", "none" (sanlock does not run here, or
 * cannot) or "refused" (somebody else has this node's id: no VM starts);
 * watchdog: one resets the node if sanlock cannot end a VM whose lease is lost.
 */
json_t *cd_leases_json(void);

/* ---- leases: workers, blocking ---- */
/* True only if sanlock says DEAD of this generation of the node, in the lockspace of the volume with that uuid. */
bool cd_leases_dead(const uint8_t uuid[CL_UUID_BYTES], uint8_t node, uint64_t generation);

struct cd_lease {
	char volume[CL_NAME_MAX]; /* of the VM's first disk; "": it has no lease */
	uint16_t slot;
	_Atomic core_nodes lapsed; /* core_leases_lapsed(), as the log says now: these may be broken */
	uint8_t use;	 /* enum cd_leases_use */
	bool boots;	 /* no guest waits for the lease */
};

#define CD_LEASE_ARG_MAX 256u

/*
 * Makes the lease free to be taken by vmm-lease, now or (later) by cd_lease_take(): 1, and what vmm-lease is to be told
 * in ret_arg; 0: the VM runs without one; -EBUSY: it is held; -ENOSPC: its slot is beyond the lease area; -errno.
 * error gets one line, with 0 perhaps too.
 */
int cd_lease_ready(const struct cd_lease *lease, bool later, const atomic_bool *cancelled,
		   char ret_arg[CD_LEASE_ARG_MAX], char *error, size_t cap_bytes);
/* For the process of a vmm that runs already and does not hold it yet.  0 also where it needs none. */
int cd_lease_take(const struct cd_lease *lease, const char *vm, char *error, size_t cap_bytes);
/* The vmm stands still for good, or until cd_lease_take(). */
int cd_lease_drop(const struct cd_lease *lease, const char *vm, char *error, size_t cap_bytes);

#endif
