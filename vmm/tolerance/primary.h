/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The primary of a fault-tolerant VM: a thread that serves one standby.
 *
 *   COPYING -> PROTECTED -> WAITING -> RELEASING -> NONE
 *      +-------------------------------^------------^
 *
 *   COPYING    a live migration to the standby, after which the guest continues here
 *   PROTECTED  the standby has a checkpoint, and output waits for the next one
 *   WAITING    checkpoints have ended.  The log may still choose the standby, so output stays held
 *              until vmm_primary_release().  No timeout ends this state
 *   RELEASING  the journal is written, and the held output follows its flushed writes
 *
 * A standby is named by its generation, and generations rise.
 */
#ifndef VMM_TOLERANCE_PRIMARY_H
#define VMM_TOLERANCE_PRIMARY_H

#include <pthread.h>

#include "vmm/migration/send.h"
#include "vmm/tolerance/cycle.h"

enum vmm_primary_state {
	VMM_PRIMARY_NONE,
	VMM_PRIMARY_COPYING,
	VMM_PRIMARY_PROTECTED,
	VMM_PRIMARY_WAITING,
	VMM_PRIMARY_RELEASING,
};

struct vmm_primary_status {
	enum vmm_primary_state state;
	uint64_t standby;      /* the last one; 0: there was none */
	uint64_t protected_ms; /* for how long it has protected the VM */
	uint64_t waiting_ms;   /* for how long it has been WAITING */
	bool planned;	       /* it ends for the guest's stop or for another job */
	char reason[VMM_STREAM_TEXT_MAX];
	bool has_figures; /* always while output is held after the last checkpoint */
	struct vmm_cycle_figures figures;
	struct vmm_held held; /* with the figures, but of this moment */
};

struct vmm_primary {
	struct vmm *vm;
	struct vmm_migrant *migrant;
	/* On the thread: with new figures, and each second of WAITING and RELEASING. */
	void (*notify)(void *arg);
	void *arg;

	struct vmm_picture picture; /* the thread's */
	struct vmm_send_params send;
	unsigned silence_ms;
	atomic_bool cancel;
	pthread_mutex_t lock; /* guards what follows */
	pthread_cond_t changed;
	struct vmm_primary_status status;
	int fd;		   /* unless NONE */
	uint64_t released; /* no standby up to this one can take over */
	uint64_t since_ms; /* of PROTECTED */
	bool incomplete;   /* the VM has stopped with writes in the journal */
};

void vmm_primary_init(struct vmm_primary *p, struct vmm *vm, struct vmm_migrant *migrant,
		      void (*notify)(void *arg), void *arg);
struct vmm_primary_status vmm_primary_status(struct vmm_primary *p);

/* On the worker.  Takes over fd on success.  -ESTALE: that standby was used or released. */
int vmm_primary_begin(struct vmm_primary *p, uint64_t standby, int fd,
		      const struct vmm_send_params *send, unsigned silence_ms);
/* The log has discarded all standbys up to this one. */
void vmm_primary_release(struct vmm_primary *p, uint64_t standby);
/* Ends the protection for the sake of `purpose`, and waits for NONE.  False: see `incomplete`. */
bool vmm_primary_yield(struct vmm_primary *p, const char *purpose);
/* After the VM's stop.  False: a disk blocks the thread. */
bool vmm_primary_end(struct vmm_primary *p, unsigned timeout_ms);

#endif
