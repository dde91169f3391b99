/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes of a session, through buffers between GnuTLS and the socket.
 *
 * GnuTLS updates a direction's key after 2^24 records.  The update replaces the state of both directions, so it must not meet the
 * other direction's thread inside GnuTLS.  Each call into GnuTLS therefore holds the session's lock, and sees only the buffers; the
 * socket is used outside the lock.  The receiver of an update gets GNUTLS_E_AGAIN: only the socket can report a timeout.
 *
 * Larger buffers serve cl_tls_bulk().  Without them each record of 16 KiB takes one system call to send and two to receive, and TCP
 * builds packets no larger than that.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "common/cl_tls_gnutls.h"

#define BULK_BYTES  (160u << 10)
#define SPARE_BYTES (32u << 10) /* for one record, and a key update before it */

/* The writer uses out, the reader in and wanted_bytes. */
struct cl_tls_buffers {
	size_t cap_bytes; /* of each buffer */
	size_t out_bytes, in_at, in_bytes;
	size_t wanted_bytes; /* what GnuTLS asked for when in was empty */
	uint8_t *out, *in;
	uint8_t data[];
};

static ssize_t push(gnutls_transport_ptr_t arg, const void *data, size_t len_bytes)
{
	struct cl_tls_buffers *b = arg;

	if (len_bytes > b->cap_bytes - b->out_bytes) {
		errno = ENOBUFS;
		return -1;
	}
	memcpy(b->out + b->out_bytes, data, len_bytes);
	b->out_bytes += len_bytes;
	return (ssize_t)len_bytes;
}

static ssize_t pull(gnutls_transport_ptr_t arg, void *data, size_t cap_bytes)
{
	struct cl_tls_buffers *b = arg;

	if (b->in_at == b->in_bytes) {
		b->wanted_bytes = cap_bytes;
		errno = EAGAIN;
		return -1;
	}
	if (cap_bytes > b->in_bytes - b->in_at)
		cap_bytes = b->in_bytes - b->in_at;
	memcpy(data, b->in + b->in_at, cap_bytes);
	b->in_at += cap_bytes;
	return (ssize_t)cap_bytes;
}

/* The old buffers are empty: without bulk, no call reads ahead or holds anything back. */
static int buffers_set(struct cl_tls *tls, size_t cap_bytes)
{
	struct cl_tls_buffers *b = malloc(sizeof(*b) + 2 * cap_bytes);

	if (!b)
		return -ENOMEM;
	*b = (struct cl_tls_buffers){ .cap_bytes = cap_bytes, .out = b->data, .in = b->data + cap_bytes };
	free(tls->buffers);
	tls->buffers = b;
	gnutls_transport_set_ptr(tls->session, b);
	gnutls_transport_set_push_function(tls->session, push);
	gnutls_transport_set_pull_function(tls->session, pull);
	return 0;
}

int cl_tls_buffers_new(struct cl_tls *tls)
{
	return buffers_set(tls, SPARE_BYTES);
}

int cl_tls_bulk(struct cl_tls *tls)
{
	return buffers_set(tls, BULK_BYTES);
}

int cl_tls_write(struct cl_tls *tls, const void *buf, size_t len_bytes)
{
	struct cl_tls_buffers *b = tls->buffers;
	const char *p = buf;

	while (len_bytes) {
		ssize_t n;
		int r;

		pthread_mutex_lock(&tls->lock);
		n = gnutls_record_send(tls->session, p, len_bytes);
		pthread_mutex_unlock(&tls->lock);
		if (n < 0)
			return -EPROTO;
		p += n;
		len_bytes -= (size_t)n;
		if (len_bytes && b->out_bytes < b->cap_bytes - SPARE_BYTES)
			continue;
		r = cl_socket_send(tls->fd, b->out, b->out_bytes);
		b->out_bytes = 0;
		if (r)
			return r == -EAGAIN ? -ETIMEDOUT : -EPIPE;
	}
	return 0;
}

/* Without bulk, takes only what GnuTLS asked for, so that poll() on the socket stays meaningful. */
static int refill(struct cl_tls *tls)
{
	struct cl_tls_buffers *b = tls->buffers;
	const bool ahead = b->cap_bytes == BULK_BYTES || b->wanted_bytes > b->cap_bytes;
	ssize_t n;

	do
		n = recv(tls->fd, b->in, ahead ? b->cap_bytes : b->wanted_bytes, 0);
	while (n < 0 && errno == EINTR);
	if (n <= 0)
		return n < 0 && errno == EAGAIN ? -ETIMEDOUT : -EPIPE;
	b->in_at = 0;
	b->in_bytes = (size_t)n;
	return 0;
}

ssize_t cl_tls_read_some(struct cl_tls *tls, void *buf, size_t cap_bytes)
{
	for (;;) {
		ssize_t n;

		tls->buffers->wanted_bytes = 0;
		pthread_mutex_lock(&tls->lock);
		n = gnutls_record_recv(tls->session, buf, cap_bytes);
		pthread_mutex_unlock(&tls->lock);
		if (n != GNUTLS_E_AGAIN)
			return n > 0 ? n : n == 0 ? -EPIPE : -EPROTO;
		n = tls->buffers->wanted_bytes ? refill(tls) : 0;
		if (n < 0)
			return n;
	}
}

int cl_tls_read(struct cl_tls *tls, void *buf, size_t len_bytes)
{
	char *p = buf;

	while (len_bytes) {
		ssize_t n = cl_tls_read_some(tls, p, len_bytes);

		if (n < 0)
			return (int)n;
		p += n;
		len_bytes -= (size_t)n;
	}
	return 0;
}
