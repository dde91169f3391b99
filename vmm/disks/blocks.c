/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "vmm/disks/blocks.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define COUNT_MAX (1u << 25) /* more blocks than this become larger */

int vmm_blocks_init(struct vmm_blocks *b, uint64_t size_bytes)
{
	*b = (struct vmm_blocks){ .size_bytes = size_bytes, .block_bytes = VMM_BLOCK_BYTES };
	while (size_bytes / b->block_bytes > COUNT_MAX && b->block_bytes < VMM_BLOCK_MAX_BYTES)
		b->block_bytes *= 2;
	b->count = (size_bytes + b->block_bytes - 1) / b->block_bytes;
	b->bits = calloc((size_t)(b->count / 64 + 1), sizeof(*b->bits));
	return b->bits ? 0 : -ENOMEM;
}

int vmm_blocks_grow(struct vmm_blocks *b, uint64_t size_bytes)
{
	uint64_t count = (size_bytes + b->block_bytes - 1) / b->block_bytes, *bits;
	size_t old_words = (size_t)(b->count / 64 + 1), words = (size_t)(count / 64 + 1);

	if (size_bytes <= b->size_bytes)
		return 0;
	bits = reallocarray(b->bits, words, sizeof(*bits));
	if (!bits)
		return -ENOMEM;
	memset(bits + old_words, 0, (words - old_words) * sizeof(*bits));
	b->bits = bits;
	b->size_bytes = size_bytes;
	b->count = count;
	return 0;
}

void vmm_blocks_free(struct vmm_blocks *b)
{
	free(b->bits);
	*b = (struct vmm_blocks){ 0 };
}

static bool is_marked(const struct vmm_blocks *b, uint64_t i)
{
	return b->bits[i / 64] >> i % 64 & 1;
}

void vmm_blocks_mark(struct vmm_blocks *b, uint64_t offset_bytes, uint64_t len_bytes)
{
	uint64_t end;

	if (!len_bytes || offset_bytes >= b->size_bytes)
		return;
	if (len_bytes > b->size_bytes - offset_bytes)
		len_bytes = b->size_bytes - offset_bytes;
	end = (offset_bytes + len_bytes - 1) / b->block_bytes;
	for (uint64_t i = offset_bytes / b->block_bytes; i <= end; i++) {
		b->marked += !is_marked(b, i);
		b->bits[i / 64] |= 1ull << i % 64;
	}
}

/* From b->at on, and from the beginning again; one is there. */
static uint64_t find(const struct vmm_blocks *b)
{
	uint64_t i = b->at < b->count ? b->at : 0;

	while (!is_marked(b, i)) {
		i = b->bits[i / 64] >> i % 64 ? i + 1 : (i / 64 + 1) * 64;
		if (i >= b->count)
			i = 0;
	}
	return i;
}

bool vmm_blocks_take(struct vmm_blocks *b, uint64_t max_bytes, uint64_t *ret_offset_bytes, uint64_t *ret_len_bytes)
{
	uint64_t first, n = 0;

	if (!b->marked)
		return false;
	first = find(b);
	do {
		b->bits[(first + n) / 64] &= ~(1ull << (first + n) % 64);
		n++;
	} while (first + n < b->count && (n + 1) * b->block_bytes <= max_bytes && is_marked(b, first + n));
	b->marked -= n;
	b->at = first + n;
	*ret_offset_bytes = first * b->block_bytes;
	*ret_len_bytes = n * b->block_bytes;
	if (*ret_len_bytes > b->size_bytes - *ret_offset_bytes)
		*ret_len_bytes = b->size_bytes - *ret_offset_bytes;
	return true;
}
