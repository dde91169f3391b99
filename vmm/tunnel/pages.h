/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The tunnel's side of a loan of guest memory (vmm/migration/loan.h is the vmm's side).
 *
 * Both vmms submit the same page lists in the same order, and list n uses connection n modulo
 * count.  The vmm is not trusted: a bad descriptor or list ends the loan with VMM_LOAN_FAILED.
 */
#ifndef VMM_TUNNEL_PAGES_H
#define VMM_TUNNEL_PAGES_H

#include "vmm/tunnel/frame.h"

struct cl_tls;

struct vmm_pages {
	struct cl_tls
		*tls[VMM_STREAMS_MAX]; /* borrowed, like channel_fd; only for keys and sockets */
	unsigned count;
	int channel_fd; /* to the vmm */
	bool receives, clear, compress;
	uint64_t plain_bytes, wire_bytes; /* sent; valid when vmm_pages_serve() has returned */
};

/*
 * Serves one loan.  Call it once, or nonces would repeat.  0, -EPIPE if the vmm lends nothing or
 * either side goes away, or another -errno.  Blocking.
 */
int vmm_pages_serve(struct vmm_pages *pages);
/* Makes vmm_pages_serve() return; any thread. */
void vmm_pages_stop(const struct vmm_pages *pages);

#endif
