/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See frame_socket.h. */
#include "clusterd/network/frame_socket.h"

#include <linux/filter.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_tcp.h"
#include "common/cl_types.h"

#define HELPER_MS 30000

static int socket_create(void)
{
	static struct sock_filter code[] = { BPF_STMT(BPF_RET, 0) };
	const struct sock_fprog filter = { CL_ARRAY_LEN(code), code };
	CL_CLEANUP_CLOSE int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_LOCK_FILTER, &(int){ 1 }, sizeof(int)) < 0)
		return -1;
	return cl_steal_fd(&fd);
}

static bool descriptor_pass(int connection, int *fd, bool sending)
{
	union {
		struct cmsghdr header;
		char bytes[CMSG_SPACE(sizeof(int))];
	} control = { .header = { CMSG_LEN(sizeof(int)), SOL_SOCKET, SCM_RIGHTS } };
	struct msghdr m = { .msg_iov = &(struct iovec){ &(char){ 0 }, 1 },
			    .msg_iovlen = 1,
			    .msg_control = &control,
			    .msg_controllen = sizeof(control) };

	memcpy(control.bytes + CMSG_LEN(0), fd, sizeof(*fd));
	if ((sending ? sendmsg(connection, &m, MSG_NOSIGNAL)
		     : recvmsg(connection, &m, MSG_CMSG_CLOEXEC)) != 1)
		return false;
	memcpy(fd, control.bytes + CMSG_LEN(0), sizeof(*fd));
	return true;
}

bool net_frame_socket_send(int connection)
{
	CL_CLEANUP_CLOSE int fd = socket_create();

	return descriptor_pass(connection, &fd, true);
}

int net_frame_socket(void)
{
	static const struct sockaddr_un helper = { AF_UNIX, "/run/holdfast-probes.sock" };
	static _Thread_local bool warned;
	CL_CLEANUP_CLOSE int connection = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	int fd = socket_create();

	cl_socket_timeout_set(connection, HELPER_MS);
	if (fd < 0 && connect(connection, (const struct sockaddr *)&helper, sizeof(helper)) == 0)
		(void)descriptor_pass(connection, &fd, false);
	if (fd < 0 && !warned)
		cl_warning("guests cannot be announced after a team's failover; see "
			   "`systemctl status holdfast-probes.socket`");
	warned = fd < 0;
	return fd;
}
