/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Buffers between a session and its socket; see cl_tls_bulk() in cl_tls.h.  Left to itself, GnuTLS makes one system call to send a
 * record of 16 KiB and two to receive it, and TCP then builds packets no larger than that.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "common/cl_tls_gnutls.h"

#define BUFFER_BYTES (160u << 10)
#define SPARE_BYTES  (32u << 10) /* for one record, and a key update before it */

/* The writer uses out, the reader in. */
struct cl_tls_bulk {
	int fd;
	size_t out_bytes, in_at, in_bytes;
	uint8_t out[BUFFER_BYTES], in[BUFFER_BYTES];
};

static ssize_t push(gnutls_transport_ptr_t arg, const void *data, size_t len_bytes)
{
	struct cl_tls_bulk *b = arg;

	if (len_bytes > BUFFER_BYTES - b->out_bytes) {
		errno = ENOBUFS;
		return -1;
	}
	memcpy(b->out + b->out_bytes, data, len_bytes);
	b->out_bytes += len_bytes;
	return (ssize_t)len_bytes;
}

static ssize_t pull(gnutls_transport_ptr_t arg, void *data, size_t cap_bytes)
{
	struct cl_tls_bulk *b = arg;

	if (b->in_at == b->in_bytes) {
		ssize_t n = recv(b->fd, b->in, BUFFER_BYTES, 0);

		if (n <= 0)
			return n;
		b->in_at = 0;
		b->in_bytes = (size_t)n;
	}
	if (cap_bytes > b->in_bytes - b->in_at)
		cap_bytes = b->in_bytes - b->in_at;
	memcpy(data, b->in + b->in_at, cap_bytes);
	b->in_at += cap_bytes;
	return (ssize_t)cap_bytes;
}

int cl_tls_bulk_flush(struct cl_tls_bulk *b, bool last)
{
	int r;

	if (!last && b->out_bytes < BUFFER_BYTES - SPARE_BYTES)
		return 0;
	r = cl_socket_send(b->fd, b->out, b->out_bytes);
	b->out_bytes = 0;
	return r == -EAGAIN ? -ETIMEDOUT : r ? -EPIPE : 0;
}

int cl_tls_bulk(struct cl_tls *tls)
{
	tls->bulk = calloc(1, sizeof(*tls->bulk));
	if (!tls->bulk)
		return -ENOMEM;
	tls->bulk->fd = tls->fd;
	gnutls_transport_set_ptr(tls->session, tls->bulk);
	gnutls_transport_set_push_function(tls->session, push);
	gnutls_transport_set_pull_function(tls->session, pull);
	return 0;
}
