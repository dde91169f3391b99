/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A checkpoint or a part of it, until the primary has sent it or the standby applies it. */
#ifndef VMM_TOLERANCE_BUFFER_H
#define VMM_TOLERANCE_BUFFER_H

#include "vmm/migration/link.h"

#define VMM_CHECKPOINT_MAX_BYTES (512u << 20)

struct vmm_buffer {
	struct vmm_link link; /* first; write() appends, and read() consumes */
	uint8_t *bytes;	      /* malloc'ed */
	size_t len_bytes, cap_bytes, read_bytes;
};

void vmm_buffer_init(struct vmm_buffer *b);
/* Appends bytes for the caller to fill.  NULL: beyond the maximum, or out of memory. */
uint8_t *vmm_buffer_extend(struct vmm_buffer *b, size_t len_bytes);
void vmm_buffer_clear(struct vmm_buffer *b);

#endif
