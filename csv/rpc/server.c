/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The port on which csvd serves the volumes that this node owns (docs/formats/csv-rpc.md).  One
 * thread per connection, one operation at a time on it.  A client opens one for each of its slots
 * and one more for recalls, which therefore never wait behind an operation (rule G3).
 *
 * Never trusts what the peer says it is: the node of a HELLO must bear the name of its certificate.
 */
#include "csv/rpc/server.h"

#include "common/cl_log.h"
#include "common/cl_tls.h"
#include "csv/owner/owner.h"
#include "csv/rpc/buf.h"
#include "csv/rpc/rpc.h"
#include "csv/vol.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define HANDSHAKES     64u /* at a time from addresses that are no member's */
#define HANDSHAKES_ONE 8u  /* of these, from one address */
/* A node that comes back opens a connection for each slot of its volumes at once. */
#define HANDSHAKES_MEMBER ((CSV_RPC_SLOTS + 1u) * 16u)

#define HANDSHAKE_MS 10000
#define HELLO_MS     10000
#define GRACE_MS     3000u /* a silent peer keeps its place that long when others wait */

struct conn {
	struct csvd *d;
	struct cl_gate *gate; /* NULL: greeted */
	int ticket;
	struct cl_tls *tls;
	struct csv_vol *vol;
	struct csv_peer peer;
	uint64_t term;
	pthread_mutex_t send_lock; /* recall connection: any thread sends */
	uint64_t last_seq;
};

/* Called with the session's send lock held. */
static int conn_recall(void *arg, struct csv_fh fh, uint64_t seq, uint32_t flags)
{
	struct conn *c = arg;
	struct csv_rpc_hdr h = {.kind = CSV_RPC_REQUEST, .op = CSV_OP_RECALL, .term = c->term};
	struct csv_rpc_msg *m = calloc(1, sizeof(*m));
	int rc;

	if (!m)
		return -ENOMEM;
	m->fh = fh;
	m->seq = seq;
	m->flags = flags;
	pthread_mutex_lock(&c->send_lock);
	h.seq = ++c->last_seq;
	rc = csv_rpc_send(c->tls, &h, m);
	pthread_mutex_unlock(&c->send_lock);
	free(m);
	return rc;
}

/* The peer has proven who it is, or is leaving: its place is free for others. */
static void gate_leave(struct conn *c)
{
	if (c->gate)
		cl_gate_leave(c->gate, c->ticket);
	c->gate = NULL;
}

static int32_t hello(struct conn *c, const struct csv_rpc_hdr *h, const struct csv_rpc_msg *m,
		     bool *ret_recall, struct csv_rpc_msg *r)
{
	struct csv_recall_sink sink = { conn_recall, c };
	int32_t status = CSV_STATUS_MOVED;
	bool known, active = false;

	*ret_recall = m->flags & CSV_HELLO_RECALL;
	pthread_mutex_lock(&c->d->lock);
	known = m->node >= 1 && m->node <= CL_NODES_MAX &&
		cl_tls_peer_is(c->tls, c->d->members[m->node - 1].name,
			       c->d->members[m->node - 1].admission);
	pthread_mutex_unlock(&c->d->lock);
	if (!known) {
		unsigned more;

		if (cl_gate_say(&c->d->rpc_others, &more))
			cl_warning("refused: a peer with the certificate of %s claims to be node "
				   "%u: %s (%u similar messages suppressed)",
				   cl_tls_peer_name(c->tls), m->node,
				   m->node >= 1 && m->node <= CL_NODES_MAX
					   ? cl_tls_refusal()
					   : "invalid node id",
				   more);
		return -EACCES;
	}
	c->vol = csvd_vol_find(c->d, m->text);
	if (!c->vol)
		return CSV_STATUS_MOVED;
	c->peer = (struct csv_peer){m->node, m->generation, m->flags & CSV_HELLO_XWRITE};
	c->term = h->term;
	pthread_rwlock_rdlock(&c->vol->owner_lock);
	if (c->vol->owner)
		status = csv_owner_hello(c->vol->owner, &c->peer, h->key, h->term,
					 *ret_recall ? &sink : NULL, &active);
	pthread_rwlock_unlock(&c->vol->owner_lock);
	r->flags = CSV_HELLO_XWRITE | CSV_HELLO_POSIX | CSV_HELLO_R4 | (active ? 1u : 0u);
	return status;
}

static int reply(struct conn *c, const struct csv_rpc_hdr *req, int32_t status,
		 const struct csv_rpc_msg *r)
{
	struct csv_rpc_hdr h = *req;
	int rc;

	h.kind = CSV_RPC_REPLY;
	h.status = status;
	h.flags &= CSV_HDR_LEASES;
	pthread_mutex_lock(&c->send_lock);
	rc = csv_rpc_send(c->tls, &h, r);
	pthread_mutex_unlock(&c->send_lock);
	return rc;
}

/* Receives the client's answers to recalls. */
static void recall_replies(struct conn *c, struct csv_rpc_msg *m)
{
	struct csv_rpc_hdr h;

	while (!csv_rpc_recv(c->tls, &h, m)) {
		if (h.kind != CSV_RPC_REPLY || h.op != CSV_OP_RECALL || h.status)
			return;
		pthread_rwlock_rdlock(&c->vol->owner_lock);
		if (c->vol->owner)
			csv_owner_returned(c->vol->owner, c->peer.node, m->fh, m->seq, m->flags);
		pthread_rwlock_unlock(&c->vol->owner_lock);
	}
}

static void serve(struct conn *c, struct csv_rpc_msg *m, struct csv_rpc_msg *r)
{
	bool recall = false, greeted = false;
	struct csv_rpc_hdr h;

	cl_tls_timeout_set(c->tls, HELLO_MS);
	while (!csv_rpc_recv(c->tls, &h, m)) {
		int32_t status = CSV_STATUS_MOVED;

		if (h.kind != CSV_RPC_REQUEST || greeted == (h.op == CSV_OP_HELLO))
			return;
		r->leases = (struct csv_lease_report){ 0 };
		if (!greeted) {
			status = hello(c, &h, m, &recall, r);
			greeted = true;
			if (reply(c, &h, status, r) || status)
				break;
			gate_leave(c);
			cl_tls_timeout_set(c->tls, 0);
			if (recall) {
				recall_replies(c, m);
				break;
			}
			/* Not for recalls: other threads may already be sending them. */
			(void)cl_tls_bulk(c->tls);
			continue;
		}
		pthread_rwlock_rdlock(&c->vol->owner_lock);
		if (c->vol->owner)
			status = csv_owner_serve(c->vol->owner, &c->peer, &h, m, r,
						 csv_thread_buf(CSV_BUF_DATA));
		pthread_rwlock_unlock(&c->vol->owner_lock);
		if (status == CSV_OWNER_NO_REPLY || reply(c, &h, status, r))
			return;
		/* The client sends its next request only after this reply, so TLS has not read ahead. */
		if (poll(&(struct pollfd){ .fd = cl_tls_fd(c->tls), .events = POLLIN }, 1, CSV_BUF_IDLE_MS) == 0)
			csv_thread_bufs_free();
	}
	if (recall && c->vol) {
		pthread_rwlock_rdlock(&c->vol->owner_lock);
		if (c->vol->owner)
			csv_owner_goodbye(c->vol->owner, c->peer.node, c);
		pthread_rwlock_unlock(&c->vol->owner_lock);
	}
}

struct accepted {
	struct csvd *d;
	int fd;
	struct cl_gate *gate;
	int ticket;
	char address[INET6_ADDRSTRLEN];
};

static void refused(struct cl_gate *gate, const char *address, const char *why)
{
	unsigned more;

	if (cl_gate_say(gate, &more))
		cl_warning("port %u: a connection from %s was refused: %s (%u similar messages suppressed)",
			   CSV_RPC_PORT, address, why, more);
}

static void *conn_thread(void *arg)
{
	struct accepted a = *(struct accepted *)arg;
	struct csv_rpc_msg *m = calloc(1, sizeof(*m)), *r = calloc(1, sizeof(*r));
	struct conn c = {.d = a.d, .gate = a.gate, .ticket = a.ticket};
	int rc;

	free(arg);
	pthread_mutex_init(&c.send_lock, NULL);
	rc = m && r ? cl_tls_accept(a.d->creds, a.fd, HANDSHAKE_MS, &c.tls) : -ENOMEM;
	if (rc) {
		refused(a.gate, a.address, cl_tls_refusal());
		gate_leave(&c);
		close(a.fd);
	} else {
		serve(&c, m, r);
		gate_leave(&c);
		cl_tls_free(c.tls);
	}
	pthread_mutex_destroy(&c.send_lock);
	free(m);
	free(r);
	return NULL;
}

/* Compares addresses, not texts: one IPv6 address can be written in many ways. */
static bool same_address(const char *seen, const char *configured)
{
	uint8_t a[sizeof(struct in6_addr)], b[sizeof(struct in6_addr)];

	if (strchr(seen, ':'))
		return inet_pton(AF_INET6, seen, a) == 1 && inet_pton(AF_INET6, configured, b) == 1 &&
		       !memcmp(a, b, sizeof(struct in6_addr));
	return !strcmp(seen, configured);
}

static bool is_member(struct csvd *d, const char *address)
{
	bool yes = false;

	pthread_mutex_lock(&d->lock);
	for (unsigned i = 0; i < CL_NODES_MAX; i++)
		yes |= d->members[i].name[0] && same_address(address, d->members[i].address);
	pthread_mutex_unlock(&d->lock);
	return yes;
}

/*
 * Gives the connection a place before it gets a thread.  Members have places of their own, so that
 * no stranger keeps a node out.
 */
static struct accepted *admit(struct csvd *d, int fd)
{
	struct accepted *a = calloc(1, sizeof(*a));
	uint64_t who;

	if (!a)
		return NULL;
	who = cl_gate_address(fd, a->address, sizeof(a->address));
	a->d = d;
	a->fd = fd;
	a->gate = is_member(d, a->address) ? &d->rpc_members : &d->rpc_others;
	a->ticket = cl_gate_enter(a->gate, who, fd);
	if (a->ticket >= 0)
		return a;
	refused(a->gate, a->address, "too many unauthenticated connections");
	free(a);
	return NULL;
}

struct listener {
	struct csvd *d;
	int fd;
};

static void *accept_thread(void *arg)
{
	const struct listener *l = arg;
	struct csvd *d = l->d;

	for (;;) {
		int fd = accept4(l->fd, NULL, NULL, SOCK_CLOEXEC);
		struct accepted *a;
		pthread_t t;

		if (fd < 0) {
			if (errno != EINTR && errno != ECONNABORTED)
				usleep(100000);
			continue;
		}
		csv_rpc_keepalive(fd);
		a = admit(d, fd);
		if (!a || pthread_create(&t, NULL, conn_thread, a)) {
			if (a)
				cl_gate_leave(a->gate, a->ticket);
			free(a);
			close(fd);
			continue;
		}
		pthread_detach(t);
	}
	return NULL;
}

int csv_server_creds_reload(struct csvd *d, bool cut, unsigned *ret_cut, char *error)
{
	char dir[CSVD_PATH + 8], *why = NULL;
	int rc;

	snprintf(dir, sizeof(dir), "%s/tls", d->state_dir);
	rc = cl_tls_creds_reload(d->creds, dir, &why);
	if (rc)
		snprintf(error, CSVD_TEXT, "%s", why ? why : strerror(-rc));
	free(why);
	if (!rc && cut)
		*ret_cut = cl_tls_creds_cut(d->creds);
	return rc;
}

int csv_server_creds_load(struct csvd *d, char *error)
{
	char dir[CSVD_PATH + 8];
	char *why = NULL;
	int rc;

	if (d->creds)
		return 0;
	snprintf(dir, sizeof(dir), "%s/tls", d->state_dir);
	rc = cl_tls_creds_load(dir, CL_TLS_ROLE_CSVD, &d->creds, &why);
	if (rc)
		snprintf(error, CSVD_TEXT, "%s", why ? why : strerror(-rc));
	free(why);
	return rc;
}

int csv_server_move(struct csvd *d, char *error)
{
	int fd = cl_tcp_listen(d->address, CSV_RPC_PORT), old;

	if (fd == -EADDRINUSE && d->rpc_several)
		return 0;
	if (fd < 0) {
		snprintf(error, CSVD_TEXT, "port %u of %s: %s", CSV_RPC_PORT, d->address, strerror(-fd));
		return fd;
	}
	/* Who accepts is woken, and finds the new socket under the same number. */
	old = dup(d->rpc_fd);
	if (old < 0 || dup3(fd, d->rpc_fd, O_CLOEXEC) < 0) {
		int rc = -errno;

		close(fd);
		if (old >= 0)
			close(old);
		return rc;
	}
	close(fd);
	shutdown(old, SHUT_RDWR);
	close(old);
	return 0;
}

static int listener_start(struct csvd *d, int fd)
{
	struct listener *l = malloc(sizeof(*l));
	pthread_t t;
	int rc;

	if (!l)
		return -ENOMEM;
	*l = (struct listener){ d, fd };
	rc = pthread_create(&t, NULL, accept_thread, l);
	if (rc)
		free(l);
	return rc ? -rc : -pthread_detach(t);
}

void csv_server_listen_also(struct csvd *d, const char *address)
{
	const int fd = cl_tcp_listen(address, CSV_RPC_PORT);

	if (fd >= 0 && listener_start(d, fd) < 0)
		close(fd);
	else if (fd >= 0)
		d->rpc_several = true;
}

int csv_server_start(struct csvd *d, char *error)
{
	int rc;

	rc = d->rpc_others.places ? 0 :
				    cl_gate_init(&d->rpc_others, HANDSHAKES, HANDSHAKES_ONE,
						 GRACE_MS);
	if (!rc && !d->rpc_members.places)
		rc = cl_gate_init(&d->rpc_members, HANDSHAKES_MEMBER * 4u,
				  HANDSHAKES_MEMBER, GRACE_MS);
	if (rc)
		return rc;
	d->rpc_fd = cl_tcp_listen(d->address, CSV_RPC_PORT);
	if (d->rpc_fd < 0) {
		snprintf(error, CSVD_TEXT, "port %u of %s: %s", CSV_RPC_PORT, d->address,
			 strerror(-d->rpc_fd));
		return d->rpc_fd;
	}
	return listener_start(d, d->rpc_fd);
}
