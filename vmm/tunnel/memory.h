/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One thread's access to borrowed guest memory.
 *
 * Only a small window is mapped at a time.  Unmapping all of a large guest would take seconds,
 * while the guest is paused.  Scattered pages are copied by system calls, which cost less than
 * their page faults would.  Callers have checked all runs against vmm_memory_pages().
 */
#ifndef VMM_TUNNEL_MEMORY_H
#define VMM_TUNNEL_MEMORY_H

#include "vmm/migration/page_list.h"

struct vmm_memory {
	int fd; /* borrowed */
	bool writable;
	uint8_t *window; /* or NULL */
	uint64_t window_page;
};

/* The size, or 0 unless fd is a memfd that cannot be resized and has exactly the needed access. */
uint64_t vmm_memory_pages(int fd, bool writable);
/* A run of one frame, valid until the next call; NULL if it cannot be mapped. */
uint8_t *vmm_memory_map(struct vmm_memory *memory, struct vmm_page_run run);
void vmm_memory_unmap(struct vmm_memory *memory);
/* From buffer into writable memory, or from read-only memory into buffer.  0 or -errno. */
int vmm_memory_copy(const struct vmm_memory *memory, const struct vmm_page_list *list,
		    uint8_t *buffer);
/* To a socket, without a copy.  0 or -EPIPE. */
int vmm_memory_send(const struct vmm_memory *memory, struct vmm_page_run run, int socket_fd);

#endif
