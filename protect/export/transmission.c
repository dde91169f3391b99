/* SPDX-License-Identifier: GPL-2.0-or-later */
/* NBD's requests and replies. See server.h. */
#include <sys/param.h>
#include <sys/socket.h>

#include "common/cl_cleanup.h"
#include "common/cl_tcp.h"
#include "protect/export/protocol.h"

#define REQUEST_MAGIC 0x25609513u
#define SIMPLE_MAGIC  0x67446698u
#define CHUNK_MAGIC   0x668e33efu
#define EXTENTS_MAX   4096u /* in one reply; the client asks again for the rest */

enum { CMD_READ = 0, CMD_WRITE = 1, CMD_DISC = 2, CMD_BLOCK_STATUS = 7 };
enum { CHUNK_DATA = 1, CHUNK_STATUS = 5, CHUNK_ERROR = 0x8001 };
enum { REQ_ONE = 8, STATE_DIRTY = 1, STATE_HOLE_AND_ZERO = 3 };

struct request {
	uint64_t cookie, offset;
	uint32_t len_bytes;
	uint16_t flags;
};

int pr_nbd_receive(struct pr_nbd_connection *c, void *data, size_t len_bytes)
{
	if (c->encrypted)
		return c->tls->receive(c, data, len_bytes);
	for (size_t at = 0; at < len_bytes;) {
		const ssize_t count = recv(c->fd, (char *)data + at, len_bytes - at, MSG_WAITALL);

		if (count == 0 || (count < 0 && errno != EINTR))
			return -EPIPE;
		at += (size_t)MAX(count, 0);
	}
	return 0;
}

int pr_nbd_send(struct pr_nbd_connection *c, const void *data, size_t len_bytes)
{
	if (!len_bytes)
		return 0;
	return c->encrypted ? c->tls->send(c, data, len_bytes)
			    : cl_socket_send(c->fd, data, len_bytes);
}

/* The errors that this server sends have Linux's numbers in the protocol too. */
static int simple_send(struct pr_nbd_connection *c, const struct request *r, uint32_t error)
{
	const struct {
		uint32_t magic_be, error_be;
		uint64_t cookie;
	} head = { htobe32(SIMPLE_MAGIC), htobe32(error), r->cookie };

	return pr_nbd_send(c, &head, sizeof(head));
}

static int chunk_begin(struct pr_nbd_connection *c, const struct request *r, uint16_t type,
		       bool last, size_t len_bytes)
{
	const struct __attribute__((packed)) {
		uint32_t magic_be;
		uint16_t flags_be, type_be;
		uint64_t cookie;
		uint32_t len_be;
	} head = { htobe32(CHUNK_MAGIC), htobe16(last), htobe16(type), r->cookie,
		   htobe32((uint32_t)len_bytes) };

	return pr_nbd_send(c, &head, sizeof(head));
}

static int error_send(struct pr_nbd_connection *c, const struct request *r, uint8_t error)
{
	const uint8_t payload[] = { 0, 0, 0, error, 0, 0 }; /* without a message */
	int rc;

	if (!c->structured)
		return simple_send(c, r, error);
	rc = chunk_begin(c, r, CHUNK_ERROR, true, sizeof(payload));
	return rc < 0 ? rc : pr_nbd_send(c, payload, sizeof(payload));
}

static int read_answer(struct pr_nbd_connection *c, const struct request *r)
{
	CL_CLEANUP_FREE void *data = malloc(r->len_bytes);
	const uint64_t offset_be = htobe64(r->offset);
	int rc;

	if (!data || c->disk->read(c->disk->arg, r->offset, data, r->len_bytes) < 0)
		return error_send(c, r, data ? EIO : ENOMEM);
	if (c->structured) {
		rc = chunk_begin(c, r, CHUNK_DATA, true, sizeof(offset_be) + r->len_bytes);
		rc = rc < 0 ? rc : pr_nbd_send(c, &offset_be, sizeof(offset_be));
	} else {
		rc = simple_send(c, r, 0);
	}
	return rc < 0 ? rc : pr_nbd_send(c, data, r->len_bytes);
}

/* Fills pairs of length and state. Returns the number of words, or 0 after a failure. */
static size_t extents_find(const struct pr_nbd_disk *disk, const struct request *r,
			   unsigned context, uint32_t words_be[2 * EXTENTS_MAX])
{
	const pr_nbd_extent_fn find = context == PR_NBD_DIRTY ? disk->changed : disk->allocated;
	const size_t cap = r->flags & REQ_ONE ? 2 : 2 * EXTENTS_MAX;
	const uint64_t end = r->offset + r->len_bytes;
	size_t count = 0;

	for (uint64_t at = r->offset; at < end && count < cap;) {
		bool set = true;
		const int64_t len = find ? find(disk->arg, at, end, &set) : (int64_t)(end - at);

		if (len <= 0)
			return 0;
		words_be[count++] = htobe32((uint32_t)MIN((uint64_t)len, end - at));
		if (context == PR_NBD_DIRTY)
			words_be[count++] = htobe32(set ? STATE_DIRTY : 0);
		else
			words_be[count++] = htobe32(set ? 0 : STATE_HOLE_AND_ZERO);
		at += (uint64_t)len;
	}
	return count;
}

static int status_answer(struct pr_nbd_connection *c, const struct request *r)
{
	uint32_t words_be[1 + 2 * EXTENTS_MAX];
	int rc = 0;

	for (unsigned id = 0; rc == 0 && id < PR_NBD_CONTEXTS; id++) {
		size_t count, len_bytes;

		if (!(c->contexts >> id & 1))
			continue;
		words_be[0] = htobe32(id);
		count = extents_find(c->disk, r, id, words_be + 1);
		if (!count)
			return error_send(c, r, EIO);
		len_bytes = (1 + count) * sizeof(*words_be);
		rc = chunk_begin(c, r, CHUNK_STATUS, c->contexts >> id == 1, len_bytes);
		rc = rc < 0 ? rc : pr_nbd_send(c, words_be, len_bytes);
	}
	return rc;
}

static int write_refuse(struct pr_nbd_connection *c, const struct request *r)
{
	uint8_t ignored[4096];
	int rc = r->len_bytes > PR_NBD_READ_MAX ? -EBADMSG : 0;

	for (size_t at = 0; rc == 0 && at < r->len_bytes; at += sizeof(ignored))
		rc = pr_nbd_receive(c, ignored, MIN(sizeof(ignored), r->len_bytes - at));
	return rc < 0 ? rc : error_send(c, r, EPERM);
}

int pr_nbd_answer(struct pr_nbd_connection *c)
{
	struct __attribute__((packed)) {
		uint32_t magic_be;
		uint16_t flags_be, type_be;
		uint64_t cookie, offset_be;
		uint32_t len_be;
	} head = { 0 };
	const int rc = pr_nbd_receive(c, &head, sizeof(head));
	const struct request r = { head.cookie, be64toh(head.offset_be), be32toh(head.len_be),
				   be16toh(head.flags_be) };
	const uint16_t type = be16toh(head.type_be);
	const bool inside = r.len_bytes && r.offset < c->disk->size_bytes &&
			    r.len_bytes <= c->disk->size_bytes - r.offset;

	if (rc < 0)
		return rc;
	if (be32toh(head.magic_be) != REQUEST_MAGIC)
		return -EBADMSG;
	if (type == CMD_DISC)
		return -EPIPE;
	if (type == CMD_WRITE)
		return write_refuse(c, &r);
	if (type == CMD_READ && inside && r.len_bytes <= PR_NBD_READ_MAX)
		return read_answer(c, &r);
	if (type == CMD_BLOCK_STATUS && inside && c->contexts)
		return status_answer(c, &r);
	return error_send(c, &r, EINVAL);
}
