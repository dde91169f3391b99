/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "csv/client/slot.h"

#include "common/cl_cleanup.h"
#include "common/cl_time.h"
#include "common/cl_tls.h"
#include "csv/client/cache.h"
#include "csv/client/carry.h"
#include "csv/owner/owner.h"
#include "csv/rpc/buf.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define CONNECT_MS   5000
#define HANDSHAKE_MS 20000

/* Before the socket is closed or handed on. */
static void dial_end(struct csv_vol *v, struct csv_slot *s)
{
	pthread_mutex_lock(&v->lock);
	s->dialing = false;
	pthread_mutex_unlock(&v->lock);
}

/*
 * A socket, or -errno. Until dial_end(), the end of the link can shut the socket down: the timeouts
 * for a dead owner are longer than a failover, and the next owner's grace period waits for this
 * node.
 */
static int dial(struct csv_vol *v, struct csv_slot *s, const struct csv_target *t,
		const char *address)
{
	CL_CLEANUP_CLOSE int fd = cl_tcp_connect_begin(address, CSV_RPC_PORT);
	int rc;

	if (fd < 0)
		return fd;
	pthread_mutex_lock(&v->lock);
	s->dial_fd = fd;
	s->dialing = true;
	rc = v->link == t->link ? 0 : -ECONNRESET;
	pthread_mutex_unlock(&v->lock);
	if (!rc)
		rc = cl_tcp_connect_wait(fd, CONNECT_MS);
	if (rc)
		dial_end(v, s);
	return rc ? rc : cl_steal_fd(&fd);
}

static int hello(struct csv_vol *v, struct cl_tls *tls, const struct csv_target *t, uint32_t node,
		 uint32_t *flags, const char **ret_why)
{
	struct csv_rpc_hdr h = {
		.kind = CSV_RPC_REQUEST, .op = CSV_OP_HELLO, .key = v->prkey, .term = t->term
	};
	struct csv_rpc_msg *m = calloc(1, sizeof(*m));
	int rc;

	if (!m)
		return -ENOMEM;
	m->node = node;
	snprintf(m->text, sizeof(m->text), "%s", v->name);
	m->flags = *flags | CSV_HELLO_XWRITE;
	m->generation = v->d->instance;
	cl_tls_timeout_set(tls, HANDSHAKE_MS);
	rc = csv_rpc_send(tls, &h, m);
	if (!rc)
		rc = csv_rpc_recv(tls, &h, m);
	if (!rc && (h.kind != CSV_RPC_REPLY || h.op != CSV_OP_HELLO))
		rc = -EPROTO;
	if (!rc && h.status) {
		*ret_why = h.status == -EACCES ? "the owner refuses this node"
					       : "the new owner has not mounted the volume yet";
		rc = -EAGAIN;
	}
	*flags = m->flags;
	free(m);
	return rc;
}

int csv_slot_connect(struct csv_vol *v, struct csv_slot *s, const struct csv_target *t,
		     uint32_t flags, struct cl_tls **ret_tls, uint32_t *ret_knows,
		     const char **ret_why)
{
	struct cl_tls *tls = NULL;
	struct csvd_member owner;
	uint32_t node;
	int fd, rc;

	*ret_why = "the owner cannot be reached";
	pthread_mutex_lock(&v->d->lock);
	owner = v->d->members[t->owner - 1];
	node = v->d->node;
	pthread_mutex_unlock(&v->d->lock);
	fd = owner.via[0] ? dial(v, s, t, owner.via) : -1;
	if (fd == -ECONNREFUSED) { /* the owner learns of the network at the same moment */
		usleep(500000);
		fd = dial(v, s, t, owner.via);
	}
	if (fd < 0)
		fd = dial(v, s, t, t->address);
	if (fd < 0)
		return fd;
	csv_rpc_keepalive(fd);
	rc = cl_tls_connect(v->d->creds, fd, HANDSHAKE_MS, &tls);
	if (rc) {
		dial_end(v, s);
		close(fd);
		*ret_why = cl_tls_refusal();
		return rc;
	}
	if (cl_tls_peer_is(tls, owner.name, owner.admission)) {
		rc = hello(v, tls, t, node, &flags, ret_why);
	} else {
		*ret_why = cl_tls_refusal();
		rc = -EACCES;
	}
	dial_end(v, s);
	if (rc) {
		cl_tls_free(tls);
		return rc;
	}
	cl_tls_timeout_set(tls, 0);
	(void)cl_tls_bulk(tls);
	*ret_knows = flags;
	*ret_tls = tls;
	return 0;
}

static int slot_call_remote(struct csv_vol *v, struct csv_slot *s, const struct csv_target *t,
			    struct csv_rpc_hdr *h, struct csv_exchange *x)
{
	struct cl_tls *old = NULL, *tls;
	uint64_t seq = h->seq;
	enum csv_rpc_op op = h->op;
	const char *why;
	int rc;

	if (!s->tls || s->link != t->link) {
		pthread_mutex_lock(&v->lock);
		old = s->tls;
		s->tls = NULL;
		pthread_mutex_unlock(&v->lock);
		cl_tls_free(old);
		rc = csv_slot_connect(v, s, t, 0, &tls, &s->knows, &why);
		if (rc)
			return rc;
		pthread_mutex_lock(&v->lock);
		s->tls = tls;
		s->link = t->link;
		if (v->link != t->link)
			cl_tls_shutdown(tls);
		pthread_mutex_unlock(&v->lock);
	}
	/*
	 * An owner of the previous release does not know XWRITE: it can tell writers apart by node
	 * only.
	 */
	if (op == CSV_OP_XWRITE && !(s->knows & CSV_HELLO_XWRITE))
		h->op = op = CSV_OP_WRITE;
	if (op >= CSV_OP_MAP && !(s->knows & CSV_HELLO_R4)) {
		x->status = -EOPNOTSUPP;
		return 0;
	}
	rc = csv_rpc_send(s->tls, h, x->msg);
	if (!rc)
		rc = csv_rpc_recv(s->tls, h, x->reply);
	if (!rc && (h->kind != CSV_RPC_REPLY || h->op != op || h->seq != seq))
		rc = -EPROTO;
	x->status = h->status;
	return rc;
}

static int slot_call_carrying(struct csv_vol *v, struct csv_slot *s, const struct csv_target *t,
			      struct csv_rpc_hdr *h, struct csv_exchange *x)
{
	struct csv_carried *carried = csv_carry_take(v, x->op);
	const struct csv_rpc_msg *plain = x->msg;
	struct csv_rpc_msg with_close;
	int rc;

	if (!carried)
		return slot_call_remote(v, s, t, h, x);
	with_close = *plain;
	with_close.closed = carried->fh;
	h->flags |= CSV_HDR_CLOSE;
	x->msg = &with_close;
	rc = slot_call_remote(v, s, t, h, x);
	x->msg = plain;
	csv_carry_end(v, carried, !rc && x->status <= 0);
	return rc;
}

static int slot_call_leasing(struct csv_vol *v, struct csv_slot *s, const struct csv_target *t,
			     struct csv_rpc_hdr *h, struct csv_exchange *x)
{
	const uint64_t sent_ms = cl_clock_ms(CLOCK_BOOTTIME);
	int rc;

	h->flags |= CSV_HDR_LEASES;
	h->key = t->link;
	rc = slot_call_carrying(v, s, t, h, x);
	if (rc || h->kind != CSV_RPC_REPLY || !x->reply->leases.count)
		return rc;
	pthread_mutex_lock(&v->lock);
	if (v->link == t->link)
		csv_cache_learn(v->cache, &(struct csv_answered){ x->op, x->msg, x->reply,
								  x->status, sent_ms });
	pthread_mutex_unlock(&v->lock);
	return 0;
}

int csv_slot_call(struct csv_vol *v, unsigned slot, const struct csv_target *t,
		  struct csv_exchange *x)
{
	struct csv_slot *s = &v->slots[slot];
	struct csv_rpc_hdr h = { .kind = CSV_RPC_REQUEST,
				 .op = x->op,
				 .term = t->term,
				 .key = v->prkey,
				 .slot = slot,
				 .flags = x->flags,
				 .seq = s->seq };
	struct csv_peer self = { v->d->node, v->d->instance, true };

	if (x->op >= CSV_OP_LOCK && !t->posix) {
		x->status = -EOPNOTSUPP;
		return 0;
	}
	v->counts.requests++;
	if (t->owner != v->d->node)
		return (t->leasing ? slot_call_leasing : slot_call_remote)(v, s, t, &h, x);
	x->status = CSV_STATUS_MOVED;
	pthread_rwlock_rdlock(&v->owner_lock);
	if (v->owner)
		x->status = csv_owner_serve(v->owner, &self, &h, x->msg, x->reply,
					    csv_thread_buf(CSV_BUF_DATA));
	pthread_rwlock_unlock(&v->owner_lock);
	return x->status == CSV_OWNER_NO_REPLY ? -ECONNRESET : 0;
}
