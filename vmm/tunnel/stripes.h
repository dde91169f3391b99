/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One stream over several connections, with a thread for each, so that several processors encrypt.  Frames go to the
 * connections in turn and are taken from them in the same order.
 */
#ifndef VMM_TUNNEL_STRIPES_H
#define VMM_TUNNEL_STRIPES_H

#include <stdbool.h>
#include <stdint.h>

#include "vmm/tunnel/frame.h"

struct cl_tls;

struct vmm_stripes {
	struct cl_tls *tls[VMM_STREAMS_MAX]; /* borrowed, like stream_fd */
	unsigned count;
	int stream_fd;
	int offer_fd; /* owned; goes to the vmm with the first bytes, and a vmm that cannot lend drops it unseen.  Or -1 */
	bool compress; /* where it pays */
	uint64_t plain_bytes, wire_bytes; /* carried; valid when the call has returned */
};

/* Writes to the vmm; one thread at a time.  0 or -errno.  Blocking. */
int vmm_stripes_deliver(struct vmm_stripes *s, const void *data, size_t len_bytes);
/* From the stream to the connections, until either ends; all that was read is written first.  Blocking. */
void vmm_stripes_send(struct vmm_stripes *s);
/* The other way.  0 at the end of either, -ENOMEM, or -EBADMSG for a malformed frame; all before it is delivered.  Blocking. */
int vmm_stripes_receive(struct vmm_stripes *s);

#endif
