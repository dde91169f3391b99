/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Memory of a saved VM that is read while the guest runs (docs/design/migration.md#lazy-restore).
 *
 * One thread reads the file's RAM sections in order; a page that somebody touches comes first (userfaultfd(2)).  Each section is
 * checked against the outline's hash before any of its pages is seen.  Without userfaultfd all is read before the guest runs.
 */
#ifndef VMM_MIGRATION_DEMAND_H
#define VMM_MIGRATION_DEMAND_H

#include <stdbool.h>
#include <stdint.h>

#include "vmm/migration/mig_machine.h"

struct vmm_demand;

/* Both are called on the reading thread. */
struct vmm_demand_hooks {
	void *arg;
	void (*whole)(void *arg);
	/* Memory cannot be completed, and the guest may have run.  Must end the process: nobody may see the missing pages. */
	void (*lost)(void *arg, const char *why);
};

/*
 * Needs root.  Takes over fd, the saved file.  Pages [first_page, end_page) lie in one mapping that nobody has touched, and nobody
 * may touch them before vmm_demand_begin(); the others are read at once.  NULL: out of memory.
 */
struct vmm_demand *vmm_demand_new(const struct vmm_mig_machine *m, int fd, uint64_t first_page, uint64_t end_page,
				  const struct vmm_demand_hooks *hooks);
/* A run of pages from the outline, within the machine's memory; a later one replaces an earlier one.  0 or -ENOMEM. */
int vmm_demand_note(struct vmm_demand *demand, const struct vmm_section *section, uint64_t page, uint32_t pages, bool data);
/* From its return on, memory reads as it was saved.  0, or -errno and a malloc'ed ret_error: then the machine must not run. */
int vmm_demand_begin(struct vmm_demand *demand, char **ret_error);

/* The rest is for any thread, and takes NULL. */
/* Bytes that are still in the file.  *ret_waits: the file cannot be read, and vmm_demand_file() is waited for. */
uint64_t vmm_demand_left(struct vmm_demand *demand, bool *ret_waits);
/* Another descriptor of the same file, which it takes over. */
void vmm_demand_file(struct vmm_demand *demand, int fd);
/* Blocks until nothing is left in the file. */
void vmm_demand_wait(struct vmm_demand *demand);
/* Waits likewise. */
void vmm_demand_free(struct vmm_demand *demand);

#endif
