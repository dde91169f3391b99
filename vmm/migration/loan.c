/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lends guest memory to the tunnel; see loan.h. */
#include "vmm/migration/loan.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "common/cl_tcp.h"

#define ERRNO_MAX 4095u

union rights {
	struct cmsghdr head;
	char space[CMSG_SPACE(sizeof(int))];
};

int vmm_descriptor_send(int socket_fd, const void *data, size_t len_bytes, int fd)
{
	union rights rights = { .space = { 0 } };
	struct iovec iov = { (void *)data, len_bytes };
	const struct msghdr msg = { .msg_iov = &iov,
				    .msg_iovlen = 1,
				    .msg_control = &rights,
				    .msg_controllen = sizeof(rights) };
	ssize_t n;

	rights.head.cmsg_len = CMSG_LEN(sizeof(fd));
	rights.head.cmsg_level = SOL_SOCKET;
	rights.head.cmsg_type = SCM_RIGHTS;
	memcpy(CMSG_DATA(&rights.head), &fd, sizeof(fd));
	n = TEMP_FAILURE_RETRY(sendmsg(socket_fd, &msg, MSG_NOSIGNAL));
	if (n < 0)
		return -errno;
	return cl_socket_send(socket_fd, (const char *)data + n, len_bytes - (size_t)n);
}

int vmm_descriptor_receive(int socket_fd, int flags, int *ret_fd)
{
	union rights rights = { .space = { 0 } };
	char byte;
	struct iovec iov = { &byte, 1 };
	/* Without the padding, which would admit a second descriptor. */
	struct msghdr msg = { .msg_iov = &iov,
			      .msg_iovlen = 1,
			      .msg_control = &rights,
			      .msg_controllen = CMSG_LEN(sizeof(int)) };
	const ssize_t n = TEMP_FAILURE_RETRY(recvmsg(socket_fd, &msg, flags | MSG_CMSG_CLOEXEC));

	*ret_fd = -1;
	if (n < 0)
		return errno == EAGAIN ? -ETIMEDOUT : -EPIPE;
	if (rights.head.cmsg_level == SOL_SOCKET && rights.head.cmsg_type == SCM_RIGHTS &&
	    rights.head.cmsg_len == CMSG_LEN(sizeof(int)))
		memcpy(ret_fd, CMSG_DATA(&rights.head), sizeof(int));
	return n || *ret_fd >= 0 ? 0 : -EPIPE;
}

int vmm_loan_open(struct vmm_loan *loan, int stream_fd)
{
	struct timeval timeout = { 0 };
	socklen_t len = sizeof(timeout);
	const int r = vmm_descriptor_receive(stream_fd, MSG_PEEK, &loan->channel_fd);

	(void)getsockopt(stream_fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, &len);
	loan->timeout_ms = (int)(timeout.tv_sec * 1000 + timeout.tv_usec / 1000);
	loan->stream_fd = stream_fd;
	loan->offered = loan->channel_fd >= 0;
	return r;
}

static int reply_read(struct vmm_loan *loan)
{
	struct vmm_loan_reply reply = { 0 };
	const ssize_t n = recv(loan->channel_fd, &reply, sizeof(reply), MSG_DONTWAIT | MSG_TRUNC);

	if (n <= 0)
		return -EPIPE;
	if (n != sizeof(reply))
		reply.kind = 0;
	if (reply.kind == VMM_LOAN_ACCEPTED && !loan->streams && reply.value) {
		loan->streams = reply.value;
		loan->active = true;
	} else if (reply.kind == VMM_LOAN_COPIED && reply.value <= loan->pending_pages) {
		loan->pending_pages -= reply.value;
	} else if (reply.kind == VMM_LOAN_RETURNED && loan->returning && !loan->pending_pages) {
		loan->active = false;
	} else if (reply.kind == VMM_LOAN_FAILED && reply.value && reply.value <= ERRNO_MAX) {
		loan->why = vmm_loan_failure_text((int)reply.value);
		return -(int)reply.value;
	} else {
		loan->why = "malformed reply from vmm-tunnel";
		return -EPROTO;
	}
	return 0;
}

/* Waits for a reply and applies it (0), or for one of the given poll events (1). */
static int step(struct vmm_loan *loan, short channel_events, short stream_events)
{
	struct pollfd p[] = { { .fd = loan->channel_fd,
				.events = (short)(POLLIN | channel_events) },
			      { .fd = loan->stream_fd, .events = stream_events } };
	const long n = TEMP_FAILURE_RETRY(poll(p, 2, loan->timeout_ms ? loan->timeout_ms : -1));

	if (n <= 0)
		return n ? -errno : -ETIMEDOUT;
	if (p[0].revents & ~POLLOUT)
		return reply_read(loan);
	return p[0].revents || (p[1].revents & stream_events) ? 1 : -EPIPE;
}

static int event_wait(struct vmm_loan *loan, short channel_events, short stream_events)
{
	int r = 0;

	while (!r)
		r = step(loan, channel_events, stream_events);
	return r < 0 ? r : 0;
}

void vmm_loan_begin(struct vmm_loan *loan, int memory_fd)
{
	if (loan->offered && vmm_descriptor_send(loan->channel_fd, "M", 1, memory_fd) == 0)
		(void)step(loan, 0, 0);
	if (!loan->active)
		vmm_loan_close(loan);
}

int vmm_loan_submit(struct vmm_loan *loan, const struct vmm_page_list *list)
{
	uint8_t bytes[VMM_LIST_BYTES];
	const int r = event_wait(loan, POLLOUT, 0);

	if (r)
		return r;
	loan->pending_pages += list->pages;
	if (send(loan->channel_fd, bytes, vmm_page_list_encode(list, bytes), MSG_NOSIGNAL) >= 0)
		return 0;
	/* A tunnel that has closed the channel has left its reason there. */
	return errno == EPIPE ? event_wait(loan, 0, 0) : -errno;
}

int vmm_loan_wait(struct vmm_loan *loan, uint64_t pages)
{
	int r = 0;

	while (!r && loan->pending_pages > pages)
		r = step(loan, 0, 0);
	return r;
}

int vmm_loan_wait_stream(struct vmm_loan *loan)
{
	return loan->pending_pages ? event_wait(loan, 0, POLLIN) : 0;
}

int vmm_loan_end(struct vmm_loan *loan)
{
	int r = loan->active && shutdown(loan->channel_fd, SHUT_WR) < 0 ? -errno : 0;

	loan->returning = true;
	while (!r && loan->active)
		r = step(loan, 0, 0);
	/* A tunnel that is exiting with no list left writes nothing, and the VM is complete. */
	return r == -EPIPE && !loan->pending_pages ? 0 : r;
}

void vmm_loan_close(struct vmm_loan *loan)
{
	if (loan->offered)
		close(loan->channel_fd);
	*loan = (struct vmm_loan){ 0 };
}
