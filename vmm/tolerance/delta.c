/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See delta.h. */
#include "vmm/tolerance/delta.h"

#include <string.h>

#define LINE_BYTES ((size_t)VMM_STREAM_PAGE_BYTES / 64)

static uint64_t lines_changed(const uint8_t *page, const uint8_t *copy)
{
	uint64_t mask = 0;

	if (!memcmp(page, copy, VMM_STREAM_PAGE_BYTES))
		return 0;
	for (size_t i = 0; i < 64; i++)
		if (memcmp(page + i * LINE_BYTES, copy + i * LINE_BYTES, LINE_BYTES) != 0)
			mask |= 1ull << i;
	return mask;
}

/* Takes the lowest run of set bits from a mask that is not 0.  Returns its offset in the page. */
static size_t run_take(uint64_t *mask, size_t *ret_len_bytes)
{
	const unsigned first = (unsigned)__builtin_ctzll(*mask);
	const uint64_t carried = *mask + (1ull << first);

	*ret_len_bytes = ((carried ? (unsigned)__builtin_ctzll(carried) : 64) - first) * LINE_BYTES;
	*mask &= carried;
	return first * LINE_BYTES;
}

void vmm_delta_encode(struct cl_writer *w, uint64_t gpa, const uint8_t *page, uint8_t *copy,
		      bool known)
{
	uint64_t mask = known ? lines_changed(page, copy) : UINT64_MAX;
	size_t len_bytes;

	if (!mask)
		return;
	cl_write_u64(w, gpa);
	cl_write_u64(w, mask);
	while (mask) {
		const size_t at = run_take(&mask, &len_bytes);

		cl_write_bytes(w, page + at, len_bytes);
		memcpy(copy + at, page + at, len_bytes);
	}
}

bool vmm_delta_decode(struct cl_reader *r, const struct vmm_mig_machine *m, struct vmm_delta *ret)
{
	ret->gpa = cl_read_u64(r);
	ret->mask = cl_read_u64(r);
	ret->lines = cl_read_ref(r, (size_t)__builtin_popcountll(ret->mask) * LINE_BYTES);
	return !r->bad && ret->gpa % VMM_STREAM_PAGE_BYTES == 0 &&
	       vmm_mig_page_of(m, ret->gpa, 1) != UINT64_MAX;
}

void vmm_delta_apply(const struct vmm_mig_machine *m, const struct vmm_delta *delta)
{
	const struct vmm_mig_region *region =
		vmm_mig_region_of(m, vmm_mig_page_of(m, delta->gpa, 1));
	uint8_t *page = region->host + (delta->gpa - region->gpa);
	const uint8_t *from = delta->lines;
	size_t len_bytes;

	for (uint64_t mask = delta->mask; mask; from += len_bytes) {
		const size_t at = run_take(&mask, &len_bytes);

		memcpy(page + at, from, len_bytes);
	}
}
