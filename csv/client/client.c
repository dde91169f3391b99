/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The client side of a volume: finds the owner, keeps a connection, sends operations, answers
 * recalls.  An owner on this node is called directly, through the same entry and under the same
 * rules.
 *
 * An operation waits while there is no owner, and is sent again when its reply was lost.  The owner
 * knows it by slot and number and does it once.  No operation fails because an owner died.
 */
#include "csv/client/client.h"

#include "common/cl_cleanup.h"
#include "common/cl_time.h"
#include "common/cl_tls.h"
#include "csv/client/cache.h"
#include "csv/client/slot.h"
#include "csv/owner/owner.h"
#include "csv/rpc/rpc.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define RETRY_MS     200
#define WAIT_MS	     200 /* from one look at the interrupt to the next */
#define GRACE_NAP_US 20000
#define LINK_SLOT    0u

static __thread bool (*interrupt_fn)(void *arg);
static __thread void *interrupt_arg;
static __thread bool is_link_thread;

void csv_call_interrupt_set(bool (*fn)(void *arg), void *arg)
{
	interrupt_fn = fn;
	interrupt_arg = arg;
}

/* Under vol->lock: wakes whoever waits on the old connection, or for a new one to the old owner. */
static void link_cut(struct csv_vol *v)
{
	v->link++;
	csv_cache_free(v->cache);
	v->cache = NULL;
	for (unsigned i = 0; i < CSV_RPC_SLOTS; i++) {
		if (v->slots[i].tls)
			cl_tls_shutdown(v->slots[i].tls);
		if (v->slots[i].dialing)
			(void)shutdown(v->slots[i].dial_fd, SHUT_RDWR);
	}
	if (v->recall_tls)
		cl_tls_shutdown(v->recall_tls);
}

/* Under vol->lock. True: the state changed; tell() after unlocking. */
static bool input_locked(struct csv_vol *v, enum csv_input in, uint64_t n, uint64_t term,
			 const char *text)
{
	const uint32_t owner_before = v->state.owner;
	const uint64_t term_before = v->state.term;
	bool was = v->state.connected, changed;

	changed = csv_state_input(&v->state, in, n, term, text, cl_now_ms());
	if ((was && !v->state.connected) || v->state.owner != owner_before ||
	    v->state.term != term_before)
		link_cut(v);
	pthread_cond_broadcast(&v->cond);
	return changed;
}

static void tell(struct csv_vol *v)
{
	struct csv_volume_state s;

	pthread_mutex_lock(&v->lock);
	s = v->state;
	pthread_mutex_unlock(&v->lock);
	v->ops->changed(v, &s);
}

void csv_vol_input(struct csv_vol *v, enum csv_input in, uint64_t n, uint64_t term,
		   const char *text)
{
	bool changed;

	pthread_mutex_lock(&v->lock);
	changed = input_locked(v, in, n, term, text);
	pthread_mutex_unlock(&v->lock);
	if (changed)
		tell(v);
}

void csv_vol_owner_set(struct csv_vol *v, uint32_t owner, uint64_t term, const char *address)
{
	bool changed;

	pthread_mutex_lock(&v->lock);
	changed = input_locked(v, CSV_IN_OWNER, owner, term, NULL);
	if (v->state.owner == owner && v->state.term == term)
		snprintf(v->owner_address, sizeof(v->owner_address), "%s", address);
	pthread_mutex_unlock(&v->lock);
	if (changed)
		tell(v);
}

static void link_fail(struct csv_vol *v, uint64_t link, const char *why)
{
	bool changed = false;

	pthread_mutex_lock(&v->lock);
	if (v->link == link && v->state.connected)
		changed = input_locked(v, CSV_IN_DISCONNECTED, 0, 0, why);
	pthread_mutex_unlock(&v->lock);
	if (changed)
		tell(v);
}

void csv_link_renew(struct csv_vol *v, const char *why)
{
	uint64_t link;

	pthread_mutex_lock(&v->lock);
	link = v->link;
	pthread_mutex_unlock(&v->lock);
	link_fail(v, link, why);
}

static void target_get(struct csv_vol *v, struct csv_target *t)
{
	t->owner = v->state.owner;
	t->term = v->state.term;
	t->link = v->link;
	t->posix = v->posix;
	t->leasing = v->leasing;
	memcpy(t->address, v->owner_address, sizeof(t->address));
}

/* ---- operations ---- */

/*
 * One nap under vol->lock, until something changes.  -EIO, -ENODEV, -EAGAIN or -EINTR: the caller
 * has no reason to wait any longer.
 */
static int wait_more(struct csv_vol *v, uint64_t deadline_ms)
{
	struct timespec nap;

	if (v->state.down)
		return -EIO;
	if (v->stopping || v->state.removed)
		return -ENODEV;
	if (deadline_ms && cl_now_ms() >= deadline_ms)
		return -EAGAIN;
	if (interrupt_fn && interrupt_fn(interrupt_arg))
		return -EINTR;
	nap = cl_now_after_ms(WAIT_MS);
	pthread_cond_timedwait(&v->cond, &v->lock, &nap);
	return 0;
}

/* A free slot, if possible one that is connected and needs no handshake; 0: all are busy. */
static unsigned slot_find(const struct csv_vol *v)
{
	unsigned best = 0;

	for (unsigned i = 1; i < CSV_RPC_SLOTS; i++) {
		if (v->slots[i].busy)
			continue;
		if (v->slots[i].tls && v->slots[i].link == v->link)
			return i;
		best = i;
	}
	return best;
}

/* Waits for a slot and takes it; the slot, or an error as from wait_more(). */
static int slot_take(struct csv_vol *v, uint64_t deadline_ms)
{
	unsigned slot;
	int rc = 0;

	pthread_mutex_lock(&v->lock);
	while (!(slot = slot_find(v)) && !rc)
		rc = wait_more(v, deadline_ms);
	if (slot) {
		v->slots[slot].busy = true;
		v->slots[slot].seq++;
	}
	pthread_mutex_unlock(&v->lock);
	return slot ? (int)slot : rc;
}

static void slot_put(struct csv_vol *v, int slot)
{
	pthread_mutex_lock(&v->lock);
	v->slots[slot].busy = false;
	pthread_cond_broadcast(&v->cond);
	pthread_mutex_unlock(&v->lock);
}

/* Waits until the owner can be asked. 0 with the target, or an error. */
static int active_wait(struct csv_vol *v, uint64_t deadline_ms, struct csv_target *t)
{
	int rc = 0;

	pthread_mutex_lock(&v->lock);
	while (!csv_state_active(&v->state) && !rc)
		rc = wait_more(v, deadline_ms);
	target_get(v, t);
	pthread_mutex_unlock(&v->lock);
	return rc;
}

int csv_call_timeout(struct csv_vol *v, enum csv_rpc_op op, const struct csv_rpc_msg *msg,
		     struct csv_rpc_msg *ret_reply, int timeout_ms)
{
	uint64_t deadline = timeout_ms > 0 ? cl_now_ms() + (uint64_t)timeout_ms : 0;
	struct csv_exchange x = {.op = op, .msg = msg, .reply = ret_reply};
	uint64_t first_term = 0;
	int slot = slot_take(v, deadline);
	struct csv_target t;
	int rc;

	if (slot < 0)
		return slot;
	for (;;) {
		rc = active_wait(v, deadline, &t);
		if (rc)
			break;
		/*
		 * The same owner knows a repeated operation by slot and number.  A new one must be
		 * told, and infers what was done.
		 */
		x.flags = first_term && first_term != t.term ? CSV_HDR_RETRY : 0;
		rc = csv_slot_call(v, (unsigned)slot, &t, &x);
		if (rc && !first_term) /* MOVED and GRACE say that nothing was done */
			first_term = t.term;
		if (rc == -EMSGSIZE || rc == -EINVAL)
			break; /* never left this node */
		if (rc) {
			link_fail(v, t.link, "the connection to the owner was lost");
			continue;
		}
		if (x.status == CSV_STATUS_MOVED) {
			link_fail(v, t.link, "the volume is moving to another owner");
			continue;
		}
		if (x.status == CSV_STATUS_GRACE) {
			usleep(GRACE_NAP_US);
			continue;
		}
		rc = x.status;
		break;
	}
	slot_put(v, slot);
	return rc;
}

int csv_call(struct csv_vol *v, enum csv_rpc_op op, const struct csv_rpc_msg *msg,
	     struct csv_rpc_msg *ret_reply)
{
	return csv_call_timeout(v, op, msg, ret_reply, 0);
}

/* ---- the link ---- */

int csv_link_call(struct csv_vol *v, enum csv_rpc_op op, const struct csv_rpc_msg *m,
		     struct csv_rpc_msg *r)
{
	struct csv_exchange x = {.op = op, .msg = m, .reply = r};
	struct csv_target t;
	int rc;

	pthread_mutex_lock(&v->lock);
	target_get(v, &t);
	/* The slot's connection is the link thread's.  Only the recalls of a local owner have other threads. */
	rc = v->state.connected && (is_link_thread || t.owner == v->d->node) ? 0 : -ENOTCONN;
	v->slots[LINK_SLOT].seq++;
	pthread_mutex_unlock(&v->lock);
	if (!rc)
		rc = csv_slot_call(v, LINK_SLOT, &t, &x);
	if (rc)
		return -ENOTCONN;
	return x.status > 0 ? -ENOTCONN : x.status;
}

/* 0 and the reply's flags; -errno: a device may still write, and the owner must get no answer. */
static int recall_handle(struct csv_vol *v, struct csv_fh fh, uint64_t seq, uint32_t *ret_flags)
{
	int rc = v->ops->recall(v, fh, seq);

	*ret_flags = rc > 0 ? CSV_IO_WROTE : 0;
	return rc < 0 ? rc : 0;
}

/*
 * The owner sends a recall once per connection.  So this one ends: after the next reclaim the
 * recall comes again.
 */
static void recall_unanswered(struct csv_vol *v)
{
	csv_link_renew(v, "a device could not be suspended for a layout recall");
}

struct local_recall {
	struct csv_vol *v;
	struct csv_fh fh;
	uint64_t seq;
};

static void *local_recall_thread(void *arg)
{
	struct local_recall *l = arg;
	uint32_t flags;

	if (recall_handle(l->v, l->fh, l->seq, &flags) < 0) {
		recall_unanswered(l->v);
		free(l);
		return NULL;
	}
	pthread_rwlock_rdlock(&l->v->owner_lock);
	if (l->v->owner)
		csv_owner_returned(l->v->owner, l->v->d->node, l->fh, l->seq, flags);
	pthread_rwlock_unlock(&l->v->owner_lock);
	free(l);
	return NULL;
}

static int local_recall(void *arg, struct csv_fh fh, uint64_t seq, uint32_t flags)
{
	struct csv_vol *v = arg;
	struct local_recall *l;
	pthread_t t;

	if (flags & CSV_RECALL_WAKE) {
		v->ops->wake(v, fh, seq);
		return 0;
	}
	l = malloc(sizeof(*l));
	if (l) {
		*l = (struct local_recall){arg, fh, seq};
		if (!pthread_create(&t, NULL, local_recall_thread, l)) {
			pthread_detach(t);
			return 0;
		}
		free(l);
	}
	/* It comes again with the next connection. */
	recall_unanswered(arg);
	return -ENOMEM;
}

/* Sets t->posix to what the owner knows. */
static int link_connect(struct csv_vol *v, struct csv_target *t, const char **ret_why)
{
	const struct csv_peer self = {v->d->node, v->d->instance, true};
	struct csv_recall_sink sink = {local_recall, v};
	int32_t status = CSV_STATUS_MOVED;
	struct cl_tls *tls, *old;
	uint32_t knows;
	bool active;
	int rc;

	if (t->owner == v->d->node) {
		t->posix = t->leasing = true;
		*ret_why = "this node has not mounted the volume yet";
		pthread_rwlock_rdlock(&v->owner_lock);
		if (v->owner)
			status = csv_owner_hello(v->owner, &self, v->prkey, t->term, &sink,
						 &active);
		pthread_rwlock_unlock(&v->owner_lock);
		return status ? -EAGAIN : 0;
	}
	rc = csv_slot_connect(v, &v->slots[LINK_SLOT], t, CSV_HELLO_RECALL, &tls, &knows, ret_why);
	if (rc)
		return rc;
	t->posix = knows & CSV_HELLO_POSIX;
	t->leasing = knows & CSV_HELLO_R4;
	pthread_mutex_lock(&v->lock);
	old = v->recall_tls;
	v->recall_tls = tls;
	pthread_mutex_unlock(&v->lock);
	cl_tls_free(old);
	return 0;
}

static int link_reclaim(struct csv_vol *v)
{
	CL_CLEANUP_FREE struct csv_rpc_msg *m = calloc(1, sizeof(*m));
	CL_CLEANUP_FREE struct csv_rpc_msg *r = calloc(1, sizeof(*r));
	int rc;

	if (!m || !r)
		return -ENOMEM;
	rc = v->ops->reclaim(v, csv_link_call);
	if (!rc)
		rc = csv_link_call(v, CSV_OP_RECLAIM_DONE, m, r);
	while (!rc && !r->flags) {
		usleep(GRACE_NAP_US);
		rc = csv_link_call(v, CSV_OP_PING, m, r);
	}
	return rc;
}

static void lease_return(struct csv_vol *v, const struct csv_rpc_msg *m)
{
	pthread_mutex_lock(&v->lock);
	csv_cache_recall(v->cache, m->fh, m->seq);
	pthread_mutex_unlock(&v->lock);
	v->counts.lease_recalls++;
}

static void recalls_serve(struct csv_vol *v)
{
	CL_CLEANUP_FREE struct csv_rpc_msg *m = calloc(1, sizeof(*m));
	struct csv_rpc_hdr h;

	while (m && !csv_rpc_recv(v->recall_tls, &h, m)) {
		if (h.kind != CSV_RPC_REQUEST || h.op != CSV_OP_RECALL)
			return;
		if (m->flags & CSV_RECALL_WAKE) {
			v->ops->wake(v, m->fh, m->seq);
			continue;
		}
		if (m->flags & CSV_RECALL_LEASE)
			lease_return(v, m);
		else if (recall_handle(v, m->fh, m->seq, &m->flags) < 0)
			return; /* ends the connection: on the next one the owner asks again */
		h.kind = CSV_RPC_REPLY;
		if (csv_rpc_send(v->recall_tls, &h, m))
			return;
	}
}

/*
 * Recalls are answered only after the reclaim.  That is soon enough: as long as others have yet to
 * reclaim, the owner sends none.
 */
static void link_up(struct csv_vol *v, const struct csv_target *t)
{
	uint64_t link;
	int rc;

	pthread_mutex_lock(&v->lock);
	if (v->state.owner != t->owner || v->state.term != t->term) {
		pthread_mutex_unlock(&v->lock);
		return;
	}
	link = ++v->link;
	v->posix = t->posix && v->d->posix;
	v->leasing = t->leasing && v->posix && v->d->level >= CSVD_LEVEL_R4;
	csv_cache_free(v->cache);
	v->cache = v->leasing && t->owner != v->d->node ? csv_cache_new() : NULL;
	(void)input_locked(v, CSV_IN_CONNECTED, 0, 0, NULL);
	pthread_mutex_unlock(&v->lock);
	tell(v);
	rc = link_reclaim(v);
	if (rc) {
		link_fail(v, link,
			  rc == -ENOTCONN ? "the connection to the owner was lost" : "the owner rejected the reclaim of this node's open files");
		return;
	}
	pthread_mutex_lock(&v->lock);
	if (v->link == link)
		(void)input_locked(v, CSV_IN_RECLAIMED, 0, 0, NULL);
	pthread_mutex_unlock(&v->lock);
	tell(v);
	if (t->owner != v->d->node) {
		recalls_serve(v);
		link_fail(v, link, "the connection to the owner was lost");
		return;
	}
	pthread_mutex_lock(&v->lock);
	while (v->link == link && !v->stopping)
		pthread_cond_wait(&v->cond, &v->lock);
	pthread_mutex_unlock(&v->lock);
}

static void *link_main(void *arg)
{
	struct csv_vol *v = arg;

	is_link_thread = true;
	for (;;) {
		const char *why;
		struct csv_target t;
		int rc;

		pthread_mutex_lock(&v->lock);
		while (!v->stopping && (!v->state.owner || v->state.down || v->state.connected))
			pthread_cond_wait(&v->cond, &v->lock);
		target_get(v, &t);
		pthread_mutex_unlock(&v->lock);
		if (v->stopping)
			return NULL;
		rc = link_connect(v, &t, &why);
		if (!rc) {
			link_up(v, &t);
			continue;
		}
		pthread_mutex_lock(&v->lock);
		if (v->state.owner == t.owner && v->state.term == t.term) {
			struct timespec nap;
			bool changed = input_locked(v, CSV_IN_DISCONNECTED, 0, 0, why);

			pthread_mutex_unlock(&v->lock);
			if (changed)
				tell(v);
			pthread_mutex_lock(&v->lock);
			nap = cl_now_after_ms(RETRY_MS);
			if (!v->stopping && v->state.term == t.term)
				pthread_cond_timedwait(&v->cond, &v->lock, &nap);
		}
		pthread_mutex_unlock(&v->lock);
	}
}

int csv_link_start(struct csv_vol *v)
{
	/* The owner may remember the numbers of this csvd's previous attach. */
	v->link = cl_now_ns();
	for (unsigned i = 0; i < CSV_RPC_SLOTS; i++)
		v->slots[i].seq = v->link;
	return -pthread_create(&v->link_thread, NULL, link_main, v);
}

void csv_link_stop(struct csv_vol *v)
{
	pthread_mutex_lock(&v->lock);
	v->stopping = true;
	link_cut(v);
	pthread_cond_broadcast(&v->cond);
	while (v->writing_back)
		pthread_cond_wait(&v->cond, &v->lock);
	pthread_mutex_unlock(&v->lock);
	pthread_join(v->link_thread, NULL);
	cl_tls_free(v->recall_tls);
	v->recall_tls = NULL;
	for (unsigned i = 0; i < CSV_RPC_SLOTS; i++) {
		cl_tls_free(v->slots[i].tls);
		v->slots[i].tls = NULL;
	}
}
