/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One byte with all descriptors; see handover.h. */
#include "vmm/handover.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "vmm/error.h"
#include "vmm/machine.h"
#include "vmm/net/tap.h"

union rights {
	struct cmsghdr head;
	char room[CMSG_SPACE(sizeof(((struct vmm_inherited *)0)->fds))];
};

int vmm_handover_send(const struct vmm *vm, int stream_fd)
{
	const struct vmm_machine *m = vm->machine;
	struct vmm_inherited all = { .fds = { vm->mem_fd }, .count = 1 };
	union rights rights = { 0 };
	char byte = 'H';
	struct iovec iov = { &byte, 1 };
	struct msghdr msg = { .msg_iov = &iov, .msg_iovlen = 1, .msg_control = &rights };

	for (unsigned i = 0; i < m->n_nics; i++)
		for (unsigned k = 0; k < m->nics[i]->n_pairs; k++)
			all.fds[all.count++] = m->nics[i]->pairs[k].tap_fd;
	msg.msg_controllen = CMSG_SPACE(all.count * sizeof(int));
	rights.head.cmsg_len = CMSG_LEN(all.count * sizeof(int));
	rights.head.cmsg_level = SOL_SOCKET;
	rights.head.cmsg_type = SCM_RIGHTS;
	memcpy(CMSG_DATA(&rights.head), all.fds, all.count * sizeof(int));
	return sendmsg(stream_fd, &msg, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

int vmm_handover_receive(int stream_fd, struct vmm_inherited *ret, char **ret_error)
{
	union rights rights = { 0 };
	char byte;
	struct iovec iov = { &byte, 1 };
	struct msghdr msg = { .msg_iov = &iov, .msg_iovlen = 1, .msg_control = &rights, .msg_controllen = CMSG_LEN(sizeof(ret->fds)) };
	ssize_t n = recvmsg(stream_fd, &msg, MSG_CMSG_CLOEXEC);
	struct cmsghdr *head = n > 0 ? CMSG_FIRSTHDR(&msg) : NULL;

	*ret = (struct vmm_inherited){ 0 };
	if (n < 0)
		return vmm_error(ret_error, errno, "the previous vmm: %s", strerror(errno));
	if (!head || head->cmsg_level != SOL_SOCKET || head->cmsg_type != SCM_RIGHTS)
		return vmm_error(ret_error, EPIPE, "the previous vmm handed nothing over");
	ret->count = (unsigned)((head->cmsg_len - CMSG_LEN(0)) / sizeof(int));
	memcpy(ret->fds, CMSG_DATA(head), ret->count * sizeof(int));
	return 0;
}

static int next(struct vmm_inherited *in)
{
	return in->taken < in->count ? in->fds[in->taken++] : -1;
}

int vmm_inherited_memory(struct vmm_inherited *in, uint64_t size_bytes, char **ret_error)
{
	CL_CLEANUP_CLOSE int fd = next(in);
	struct stat st;

	if (fd < 0 || fcntl(fd, F_GET_SEALS) < 0 || fstat(fd, &st) < 0)
		return vmm_error(ret_error, EINVAL, "the previous vmm did not hand over the guest memory");
	if ((uint64_t)st.st_size != size_bytes)
		return vmm_error(ret_error, EINVAL, "the guest has %llu KiB of memory and firmware, but %llu are configured",
				 (unsigned long long)st.st_size >> 10, (unsigned long long)size_bytes >> 10);
	return cl_steal_fd(&fd);
}

int vmm_inherited_tap(struct vmm_inherited *in, const char *name, char **ret_error)
{
	CL_CLEANUP_CLOSE int fd = next(in);

	if (fd < 0 || !vmm_tap_is(fd, name))
		return vmm_error(ret_error, EINVAL, "tap %s: the previous vmm did not hand over all queues", name);
	return cl_steal_fd(&fd);
}

void vmm_inherited_close(struct vmm_inherited *in)
{
	while (in->taken < in->count)
		close(next(in));
}
