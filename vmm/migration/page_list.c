/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Encodes and validates page lists; see page_list.h. */
#include "vmm/migration/page_list.h"

#include <errno.h>

#include "common/cl_wire.h"

void vmm_page_list_add(struct vmm_page_list *list, uint64_t first, uint32_t pages)
{
	struct vmm_page_run *last = list->count ? &list->runs[list->count - 1] : NULL;

	if (last && last->first + last->pages == first)
		last->pages += pages;
	else
		list->runs[list->count++] = (struct vmm_page_run){ first, pages };
	list->pages += pages;
}

size_t vmm_page_list_encode(const struct vmm_page_list *list, uint8_t *out)
{
	struct cl_writer w;

	cl_writer_init(&w, out, VMM_LIST_BYTES);
	for (uint32_t i = 0; i < list->count; i++) {
		cl_write_u64(&w, list->runs[i].first);
		cl_write_u32(&w, list->runs[i].pages);
	}
	return (size_t)list->count * VMM_LIST_RUN_BYTES;
}

int vmm_page_list_decode(struct vmm_page_list *ret, const void *in, size_t len_bytes,
			 uint64_t memory_pages)
{
	struct cl_reader r;
	uint64_t end = 0;

	ret->count = ret->pages = 0;
	if (!len_bytes || len_bytes > VMM_LIST_BYTES || len_bytes % VMM_LIST_RUN_BYTES)
		return -EBADMSG;
	cl_reader_init(&r, in, len_bytes);
	while (cl_reader_left(&r)) {
		const uint64_t first = cl_read_u64(&r);
		const uint32_t pages = cl_read_u32(&r);

		if (!pages || pages > VMM_LIST_PAGES - ret->pages || first < end)
			return -EBADMSG;
		if (first >= memory_pages || pages > memory_pages - first)
			return -ERANGE;
		vmm_page_list_add(ret, first, pages);
		end = first + pages;
	}
	return 0;
}

const char *vmm_loan_failure_text(int err)
{
	switch (err) {
	case EKEYREJECTED:
		return "a frame of guest memory has a wrong authentication tag";
	case EBADMSG:
		return "a page list or a frame of guest memory is malformed";
	case ERANGE:
		return "a page list names pages outside the VM's memory";
	case EBADF:
		return "guest memory must be a memfd with a sealed size, read-only at the source";
	default:
		return NULL;
	}
}
