/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The socket of a session with corosync-qnetd; see qnetd.h.  Never blocks, and never connects a second time. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "quorum/qnetd.h"

union place {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

/* A socket of the address's family, or -errno. */
static int socket_for(const char *address, bool with_port, union place *ret)
{
	char text[INET6_ADDRSTRLEN + 8], *host = text, *colon, *end;
	unsigned long port = QRM_QNETD_PORT;
	int fd;

	if (snprintf(text, sizeof(text), "%s", address) >= (int)sizeof(text))
		return -EINVAL;
	colon = strrchr(text, ':');
	if (colon && text[0] == '[' && colon[-1] == ']') {
		host++;
		colon[-1] = '\0';
	} else if (colon != strchr(text, ':')) {
		colon = NULL;
	}
	if (colon) {
		*colon = '\0';
		port = strtoul(colon + 1, &end, 10);
		if (*end || !port || port > UINT16_MAX)
			return -EINVAL;
	}
	memset(ret, 0, sizeof(*ret));
	if (inet_pton(AF_INET, host, &ret->v4.sin_addr) == 1)
		ret->any.sa_family = AF_INET;
	else if (inet_pton(AF_INET6, host, &ret->v6.sin6_addr) == 1)
		ret->any.sa_family = AF_INET6;
	else
		return -EINVAL;
	ret->v4.sin_port = with_port ? htons((uint16_t)port) : 0; /* at the same place in both */
	fd = socket(ret->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	return fd < 0 ? -errno : fd;
}

int qrm_qnetd_connect(const char *address)
{
	union place place;
	int fd = socket_for(address, true, &place), rc;

	if (fd < 0)
		return fd;
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
	if (connect(fd, &place.any, sizeof(place)) == 0 || errno == EINPROGRESS)
		return fd;
	rc = -errno;
	close(fd);
	return rc;
}

bool qrm_qnetd_is_local(const char *address)
{
	union place place;
	int fd = socket_for(address, false, &place);
	bool local = fd >= 0 && bind(fd, &place.any, sizeof(place)) == 0;

	if (fd >= 0)
		close(fd);
	return local;
}

void qrm_qnetd_serve(struct qrm_qnetd *q, int fd, uint64_t now_ms)
{
	ssize_t n = recv(fd, q->in + q->in_bytes, sizeof(q->in) - q->in_bytes, 0);

	if (n > 0)
		q->in_bytes += (size_t)n;
	else if (n == 0 || errno != EAGAIN)
		qrm_qnetd_end(q, n ? strerrordesc_np(errno) : "qnetd has closed the connection");
	qrm_qnetd_step(q, now_ms);
	if (!q->out_bytes)
		return;
	n = send(fd, q->out, q->out_bytes, MSG_NOSIGNAL);
	if (n >= 0) {
		q->out_bytes -= (size_t)n;
		memmove(q->out, q->out + n, q->out_bytes);
	} else if (errno != EAGAIN) {
		qrm_qnetd_end(q, strerrordesc_np(errno));
	}
}
