/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The messages between a vmm and the tunnel that borrows its memory (docs/formats/migration.md).
 * A page list also travels in the stream, from one vmm to the other.
 *
 * Pure.  Input is hostile: -EBADMSG.
 */
#ifndef VMM_MIGRATION_PAGE_LIST_H
#define VMM_MIGRATION_PAGE_LIST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define VMM_LIST_RUNS	   256u
#define VMM_LIST_PAGES	   2048u
#define VMM_LIST_RUN_BYTES 12u
#define VMM_LIST_BYTES	   ((size_t)VMM_LIST_RUNS * VMM_LIST_RUN_BYTES)

struct vmm_page_run {
	uint64_t first; /* page number in the memfd */
	uint32_t pages;
};

/* The runs ascend and do not overlap. */
struct vmm_page_list {
	uint32_t count;
	uint32_t pages; /* of all runs */
	struct vmm_page_run runs[VMM_LIST_RUNS];
};

/* The caller keeps to VMM_LIST_RUNS and VMM_LIST_PAGES. */
void vmm_page_list_add(struct vmm_page_list *list, uint64_t first, uint32_t pages);
/* out has space for VMM_LIST_BYTES.  Returns the length. */
size_t vmm_page_list_encode(const struct vmm_page_list *list, uint8_t *out);
/* -ERANGE if a run ends beyond memory_pages. */
int vmm_page_list_decode(struct vmm_page_list *ret, const void *in, size_t len_bytes,
			 uint64_t memory_pages);

enum vmm_loan_reply_kind {
	VMM_LOAN_ACCEPTED = 1, /* value: the number of streams */
	VMM_LOAN_COPIED,       /* value: pages since the last such reply */
	VMM_LOAN_RETURNED,     /* the memory is unmapped and its descriptor closed */
	VMM_LOAN_FAILED,       /* value: an errno */
};

/* From the tunnel, in the host's byte order. */
struct vmm_loan_reply {
	uint32_t kind, value;
};

/* The meaning of the errno in VMM_LOAN_FAILED, or NULL if strerror() says it best. */
const char *vmm_loan_failure_text(int err);

#endif
