/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Client half of ipc_qb.h. */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/system/ipc_qb.h"
#include "clusterd/system/ipc_redirect.h"
#include "common/cl_cleanup.h"
#include "common/cl_time.h"

#define SLICE_MS 500
/* Two parts must fit into the ring: clusterd acknowledges a part before libqb releases its space. */
#define PART_BYTES (CD_IPC_MSG_MAX / 4)

struct cd_ipc_client {
	qb_ipcc_connection_t *conn;
	char *buf;
};

static cd_ipc_transport redirected;

void cd_ipc_client_redirect(cd_ipc_transport transport)
{
	redirected = transport;
}

int cd_ipc_client_connect(const char *service, int timeout_ms, struct cd_ipc_client **ret_client)
{
	struct cd_ipc_client *client = calloc(1, sizeof(*client));
	struct pollfd p = { .fd = -1, .events = POLLIN };
	int rc;

	if (!client)
		return -ENOMEM;
	if (redirected) {
		*ret_client = client;
		return 0;
	}
	client->buf = malloc(CD_IPC_MSG_MAX);
	if (!client->buf) {
		free(client);
		return -ENOMEM;
	}
	errno = 0;
	/* A clusterd that hangs, or has no descriptor left, still listens but never answers. */
	client->conn = qb_ipcc_connect_async(service ? service : CD_IPC_SERVICE, CD_IPC_MSG_MAX, &p.fd);
	if (client->conn) {
		rc = poll(&p, 1, timeout_ms) > 0 ? qb_ipcc_connect_continue(client->conn) : -ETIMEDOUT;
		if (rc == -ETIMEDOUT)
			qb_ipcc_disconnect(client->conn);
		if (rc) /* connect_continue() has freed it */
			client->conn = NULL;
	} else {
		rc = errno == EACCES || errno == EPERM ? -EACCES : -ENOENT;
	}
	if (rc) {
		cd_ipc_client_free(client);
		return rc == -ETIMEDOUT || rc == -EACCES ? rc : rc == -EPERM ? -EACCES : -ENOENT;
	}
	*ret_client = client;
	return 0;
}

void cd_ipc_client_free(struct cd_ipc_client *client)
{
	if (!client)
		return;
	if (client->conn)
		qb_ipcc_disconnect(client->conn);
	free(client->buf);
	free(client);
}

bool cd_ipc_client_is_connected(struct cd_ipc_client *client)
{
	struct pollfd p = { .events = POLLRDHUP };

	return qb_ipcc_fd_get(client->conn, &p.fd) == 0 && poll(&p, 1, 0) == 0;
}

static int reply_wait(struct cd_ipc_client *client, int timeout_ms, ssize_t *ret_len)
{
	long end = (long)cl_now_ms() + timeout_ms;

	for (;;) {
		long left = timeout_ms < 0 ? SLICE_MS : end - (long)cl_now_ms();
		ssize_t n;

		if (left <= 0)
			return -ETIMEDOUT;
		n = qb_ipcc_recv(client->conn, client->buf, CD_IPC_MSG_MAX,
				 left < SLICE_MS ? (int)left : SLICE_MS);
		if (n >= 0) {
			*ret_len = n;
			return 0;
		}
		if (n != -EAGAIN && n != -ETIMEDOUT && n != -EINTR)
			return -EPIPE;
		if (!qb_ipcc_is_connected(client->conn))
			return -EPIPE;
	}
}

/* One message each way.  The length of the reply's text, which follows its header in client->buf, or -errno. */
static ssize_t exchange(struct cd_ipc_client *client, int32_t id, char *text, size_t len, int timeout_ms)
{
	const struct qb_ipc_response_header *reply = (const struct qb_ipc_response_header *)client->buf;
	struct cd_ipc_head head = { .qb = { .id = id, .size = (int32_t)(sizeof(head) + len) } };
	struct iovec iov[2] = { { &head, sizeof(head) }, { text, len } };
	ssize_t n = qb_ipcc_sendv(client->conn, iov, 2);
	int rc;

	if (n < 0)
		return n == -EAGAIN ? -EAGAIN : -EPIPE;
	rc = reply_wait(client, timeout_ms, &n);
	if (rc < 0)
		return rc;
	if (n < (ssize_t)sizeof(struct cd_ipc_reply_head) || reply->size > n ||
	    reply->size < (int32_t)sizeof(struct cd_ipc_reply_head))
		return -EBADMSG;
	return reply->size - (ssize_t)sizeof(struct cd_ipc_reply_head);
}

static int long_reply_fetch(struct cd_ipc_client *client, size_t len, int timeout_ms, json_t **ret_reply)
{
	CL_CLEANUP_FREE char *text = calloc(1, len);

	if (!text)
		return -ENOMEM;
	for (size_t at = 0; at < len;) {
		ssize_t n = exchange(client, CD_IPC_ID_FETCH, text, 0, timeout_ms);

		if (n <= 0 || (size_t)n > len - at)
			return n < 0 ? (int)n : -EBADMSG;
		memcpy(text + at, client->buf + sizeof(struct cd_ipc_reply_head), (size_t)n);
		at += (size_t)n;
	}
	*ret_reply = json_loadb(text, len, 0, NULL);
	return json_is_object(*ret_reply) ? 0 : -EBADMSG;
}

int cd_ipc_client_call(struct cd_ipc_client *client, const json_t *request, int timeout_ms,
		       json_t **ret_reply)
{
	CL_CLEANUP_FREE char *text = json_dumps(request, JSON_COMPACT);
	size_t len = text ? strlen(text) : 0, at = 0;
	json_auto_t *reply = NULL;

	if (redirected)
		return redirected(request, timeout_ms, ret_reply);
	if (!text)
		return -ENOMEM;
	if (len > CD_IPC_TEXT_MAX)
		return -EMSGSIZE;
	do {
		size_t part = len <= CD_IPC_REQUEST_MAX || len - at < PART_BYTES ? len - at : PART_BYTES;
		ssize_t n = exchange(client, at + part < len ? CD_IPC_ID_PART : CD_IPC_ID, text + at, part, timeout_ms);

		if (n < 0)
			return (int)n;
		at += part;
		json_decref(reply);
		reply = json_loadb(client->buf + sizeof(struct cd_ipc_reply_head), (size_t)n, 0, NULL);
	} while (at < len && json_is_true(json_object_get(reply, "ok")));
	len = (size_t)json_integer_value(json_object_get(reply, "reply_bytes"));
	if (len)
		return long_reply_fetch(client, len, timeout_ms, ret_reply);
	*ret_reply = json_incref(reply);
	return json_is_object(reply) ? 0 : -EBADMSG;
}
