/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The vmm's side of lending guest memory to its tunnel (vmm/tunnel/pages.h is the other side).
 *
 *   offer -> memfd -> ACCEPTED -> (page list -> COPIED)... -> end of file -> RETURNED
 *
 * The tunnel copies lists in any order.  A page may therefore be named, or written by the vmm, a
 * second time only after vmm_loan_wait(loan, 0).
 *
 * All calls block, and return 0 or -errno.  A wait ends with -EPIPE when the migration's stream is
 * shut down, and with -ETIMEDOUT after the stream's own timeout without progress.
 */
#ifndef VMM_MIGRATION_LOAN_H
#define VMM_MIGRATION_LOAN_H

#include "vmm/migration/page_list.h"

/* All zeros at first; ends with vmm_loan_close(). */
struct vmm_loan {
	bool offered;	/* channel_fd is open */
	bool active;	/* the tunnel has the memory */
	bool returning; /* no more lists follow */
	int channel_fd;
	int stream_fd; /* borrowed */
	int timeout_ms;
	uint32_t streams;
	uint64_t pending_pages; /* submitted and not yet copied */
	const char *why;	/* of a failure, or NULL; static text */
};

/* Waits for the stream's first byte, which stays unread.  A tunnel attaches its offer to it. */
int vmm_loan_open(struct vmm_loan *loan, int stream_fd);
/* Without an offer, or if the tunnel refuses, the loan stays inactive.  memory_fd is borrowed. */
void vmm_loan_begin(struct vmm_loan *loan, int memory_fd);
int vmm_loan_submit(struct vmm_loan *loan, const struct vmm_page_list *list);
/* Waits until at most so many pages are pending. */
int vmm_loan_wait(struct vmm_loan *loan, uint64_t pages);
/* Waits until the stream is readable, unless the tunnel fails first. */
int vmm_loan_wait_stream(struct vmm_loan *loan);
/* Waits until all pages are copied and the tunnel has unmapped the memory, or is exiting. */
int vmm_loan_end(struct vmm_loan *loan);
void vmm_loan_close(struct vmm_loan *loan);

/* Sends all the bytes on a Unix socket, and fd with the first of them. */
int vmm_descriptor_send(int socket_fd, const void *data, size_t len_bytes, int fd);
/* Receives one byte with these flags of recvmsg().  *ret_fd is -1 if no descriptor came with it. */
int vmm_descriptor_receive(int socket_fd, int flags, int *ret_fd);

#endif
