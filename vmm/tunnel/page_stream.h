/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Frames of guest memory on one connection (docs/formats/migration.md).
 *
 * No address comes from the network.  Each side has a frame's runs from its own vmm, and the tag
 * proves that both sides had the same runs.
 */
#ifndef VMM_TUNNEL_PAGE_STREAM_H
#define VMM_TUNNEL_PAGE_STREAM_H

#include "common/cl_tls_aead.h"
#include "vmm/migration/stream.h"
#include "vmm/tunnel/frame.h"
#include "vmm/tunnel/memory.h"

#define VMM_FRAME_PAGES (VMM_FRAME_BYTES / VMM_STREAM_PAGE_BYTES)

/* Belongs to one thread.  The caller sets the first four members and zeroes the others. */
struct vmm_page_stream {
	int socket_fd;
	struct cl_tls_aead *aead; /* NULL: unencrypted */
	bool compress;
	struct vmm_memory memory;
	struct vmm_payoff payoff;
	uint64_t plain_bytes, wire_bytes;			/* sent so far */
	uint8_t context[VMM_FRAME_HEAD_BYTES + VMM_LIST_BYTES]; /* the frame's head and runs */
	_Alignas(64) uint8_t plain[VMM_FRAME_BYTES];
	uint8_t packed[VMM_FRAME_BYTES];
	uint8_t encrypted[VMM_FRAME_BYTES + CL_TLS_TAG_BYTES];
};

/* runs has 1 to VMM_FRAME_PAGES pages.  0 or -errno.  Blocking. */
int vmm_page_stream_send(struct vmm_page_stream *s, const struct vmm_page_list *runs);
/* Likewise.  After a failure the pages of runs, and no others, may hold anything. */
int vmm_page_stream_receive(struct vmm_page_stream *s, const struct vmm_page_list *runs);

#endif
