/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A page as its difference to the standby's copy, in lines of 64 bytes.  Between two checkpoints a
 * guest changes only a few lines of most pages that it writes.
 *
 *   record = u64 address, u64 mask, the lines whose bits are set
 *
 * Pure.
 */
#ifndef VMM_TOLERANCE_DELTA_H
#define VMM_TOLERANCE_DELTA_H

#include "vmm/migration/mig_machine.h"

#define VMM_DELTA_MAX_BYTES (2 * sizeof(uint64_t) + VMM_STREAM_PAGE_BYTES) /* of a record */

struct vmm_delta {
	uint64_t gpa, mask;
	const uint8_t *lines; /* borrowed from the payload */
};

/*
 * Appends the record of a page, unless the page equals `copy`, and updates `copy`.
 * known is false if the standby's page may differ from `copy`: then all lines are sent.
 */
void vmm_delta_encode(struct cl_writer *w, uint64_t gpa, const uint8_t *page, uint8_t *copy,
		      bool known);
/* False: the record is cut short, or is not of a page of that machine. */
bool vmm_delta_decode(struct cl_reader *r, const struct vmm_mig_machine *m, struct vmm_delta *ret);
void vmm_delta_apply(const struct vmm_mig_machine *m, const struct vmm_delta *delta);

#endif
