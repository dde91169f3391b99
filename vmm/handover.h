/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a vmm hands to its successor on the same host, as descriptors: the guest's memory and its taps
 * (docs/design/migration.md#update).  The successor trusts none of them.
 */
#ifndef VMM_HANDOVER_H
#define VMM_HANDOVER_H

#include <stdint.h>

#include "vmm/devices/net.h"
#include "vmm/layout.h"

struct vmm;

/* The machine takes each descriptor when it needs it; vmm_inherited_close() closes the others. */
struct vmm_inherited {
	int fds[1 + VMM_NETS_MAX * VMM_NET_PAIRS_MAX]; /* memory, then each queue of each tap */
	unsigned count, taken;
};

/* On a Unix stream.  0 or -errno.  Blocking. */
int vmm_handover_send(const struct vmm *vm, int stream_fd);
/* 0, or -errno with a malloc'ed ret_error.  Blocking. */
int vmm_handover_receive(int stream_fd, struct vmm_inherited *ret, char **ret_error);
/* The next descriptor, if it is shared memory of that size, or a queue of that tap; else -errno with a malloc'ed ret_error. */
int vmm_inherited_memory(struct vmm_inherited *in, uint64_t size_bytes, char **ret_error);
int vmm_inherited_tap(struct vmm_inherited *in, const char *name, char **ret_error);
void vmm_inherited_close(struct vmm_inherited *in);

#endif
