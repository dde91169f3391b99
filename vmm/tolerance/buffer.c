/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See buffer.h. */
#include "vmm/tolerance/buffer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define KEPT_BYTES (128u << 20)

uint8_t *vmm_buffer_extend(struct vmm_buffer *b, size_t len_bytes)
{
	if (len_bytes > VMM_CHECKPOINT_MAX_BYTES - b->len_bytes)
		return NULL;
	if (b->len_bytes + len_bytes > b->cap_bytes) {
		const size_t cap = MIN(2 * (b->len_bytes + len_bytes), VMM_CHECKPOINT_MAX_BYTES);
		uint8_t *bytes = realloc(b->bytes, cap);

		if (!bytes)
			return NULL;
		b->bytes = bytes;
		b->cap_bytes = cap;
	}
	b->len_bytes += len_bytes;
	return b->bytes + b->len_bytes - len_bytes;
}

static int link_write(struct vmm_link *link, const void *buf, size_t len_bytes)
{
	uint8_t *to = vmm_buffer_extend((struct vmm_buffer *)link, len_bytes);

	if (!to)
		return -EMSGSIZE;
	memcpy(to, buf, len_bytes);
	return 0;
}

static int link_read(struct vmm_link *link, void *buf, size_t len_bytes)
{
	struct vmm_buffer *b = (struct vmm_buffer *)link;

	if (len_bytes > b->len_bytes - b->read_bytes)
		return -ENODATA;
	memcpy(buf, b->bytes + b->read_bytes, len_bytes);
	b->read_bytes += len_bytes;
	return 0;
}

void vmm_buffer_init(struct vmm_buffer *b)
{
	*b = (struct vmm_buffer){ .link = { .write = link_write, .read = link_read, .fd = -1 } };
}

/* The memory of a burst is returned after the first small checkpoint. */
void vmm_buffer_clear(struct vmm_buffer *b)
{
	if (b->cap_bytes > KEPT_BYTES && b->len_bytes < b->cap_bytes / 16) {
		free(b->bytes);
		vmm_buffer_init(b);
	}
	b->len_bytes = b->read_bytes = 0;
}
