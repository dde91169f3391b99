/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See changes.h. */
#include "vmm/disks/changes.h"

#include <string.h>

#define SHIFT_MIN 16u

/* A bit stands for 2 ^ this many bytes. */
static unsigned shift_of(const struct vmm_changes *c)
{
	unsigned shift = SHIFT_MIN;

	while ((c->size_bytes - 1) >> shift >= VMM_CHANGES_BITS)
		shift++;
	return shift;
}

void vmm_changes_begin(struct vmm_changes *c, uint64_t backup, uint64_t size_bytes)
{
	c->since = backup;
	c->size_bytes = size_bytes;
	memset(c->bits, 0, sizeof(c->bits));
}

void vmm_changes_mark(struct vmm_changes *c, uint64_t offset_bytes, uint64_t len_bytes)
{
	unsigned shift;

	/* Beyond its end: the disk has grown, and its next backup is a full one anyway. */
	if (!c->since || !len_bytes || offset_bytes >= c->size_bytes)
		return;
	if (len_bytes > c->size_bytes - offset_bytes)
		len_bytes = c->size_bytes - offset_bytes;
	shift = shift_of(c);
	for (uint64_t i = offset_bytes >> shift; i <= (offset_bytes + len_bytes - 1) >> shift; i++)
		c->bits[i / 8] |= (uint8_t)(1u << i % 8);
}

bool vmm_changes_known(const struct vmm_changes *c, uint64_t backup, uint64_t size_bytes)
{
	return backup && c->since == backup && c->size_bytes == size_bytes;
}

bool vmm_changes_next(const struct vmm_changes *c, uint32_t *at, uint64_t *ret_offset_bytes, uint64_t *ret_len_bytes)
{
	while (*at < VMM_CHANGES_BITS && !(c->bits[*at / 8] >> *at % 8 & 1))
		++*at;
	if (*at == VMM_CHANGES_BITS)
		return false;
	*ret_len_bytes = 1ull << shift_of(c);
	*ret_offset_bytes = (*at)++ * *ret_len_bytes;
	return true;
}

void vmm_changes_save(const struct vmm_changes *c, struct cl_writer *w)
{
	cl_write_u64(w, c->since);
	cl_write_u64(w, c->size_bytes);
	cl_write_bytes(w, c->bits, sizeof(c->bits));
}

void vmm_changes_restore(struct vmm_changes *c, struct cl_reader *r)
{
	c->since = cl_read_u64(r);
	c->size_bytes = cl_read_u64(r);
	cl_read_bytes(r, c->bits, sizeof(c->bits));
}
