/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A TCP port on all of the node's addresses. */
#include <netinet/in.h>

#include "protect/worker/worker.h"

static int family_listen(int family, unsigned port)
{
	const struct sockaddr_in6 any = {
		.sin6_family = (sa_family_t)family, .sin6_port = htons((uint16_t)port)
	}; /* begins as a sockaddr_in does */
	CL_CLEANUP_CLOSE int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0)
		return pr_errno("socket");
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
	setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){ 0 }, sizeof(int));
	if (bind(fd, (const struct sockaddr *)&any, sizeof(any)) < 0 || listen(fd, SOMAXCONN) < 0)
		return pr_errno(pr_format("TCP port %u", port));
	return cl_steal_fd(&fd);
}

int pr_listener_open(unsigned port)
{
	const int fd = family_listen(AF_INET6, port);

	return fd >= 0 ? fd : family_listen(AF_INET, port);
}
