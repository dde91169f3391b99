/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The memory of one checkpoint after another:
 *
 *   collect... -> take -> send
 *
 * Only `take` needs a stopped guest, and it only copies.  Nothing here scans a bitmap of all
 * memory. Functions return 0 or -errno; after a failure the standby's memory is unknown.
 */
#ifndef VMM_TOLERANCE_CHANGES_H
#define VMM_TOLERANCE_CHANGES_H

#include "vmm/migration/send_pages.h"
#include "vmm/tolerance/buffer.h"

#define VMM_CHANGES_CACHE_PAGES 8192u

struct vmm_change {
	uint64_t page, gpa;
	bool zero; /* otherwise the page's data follows those of the earlier changes */
};

struct vmm_changes {
	struct sender *sender;	/* borrowed; its bitmap has the collected pages */
	uint64_t *summary;	/* one bit for each word of that bitmap that is not 0 */
	uint64_t pending_bytes; /* collected, without the pages that the guest has given back */

	struct vmm_buffer taken, data; /* struct vmm_change, and their pages */

	/* The standby's copies of recently sent pages.  A page has one possible place. */
	size_t cache_pages;
	uint64_t *cached; /* the page's number plus 1; 0: none */
	uint8_t *cache;
	uint8_t *section;
};

int vmm_changes_init(struct vmm_changes *c, struct sender *sender, size_t cache_pages);
void vmm_changes_fini(struct vmm_changes *c);

/* Reads the dirty log, and updates pending_bytes.  May be called between any two other calls. */
int vmm_changes_collect(struct vmm_changes *c);
/* Collects once more, and copies the changed pages. */
int vmm_changes_take(struct vmm_changes *c);
/* Writes what was taken to the sender's link, whose write() may collect. */
int vmm_changes_send(struct vmm_changes *c);

/* Calls fn for each page that was taken, with NULL for zeros, until fn returns other than 0. */
typedef int vmm_change_fn(void *arg, const struct vmm_change *change, const uint8_t *data);
int vmm_changes_each(const struct vmm_changes *c, vmm_change_fn *fn, void *arg);

#endif
