/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A VM's record is larger than a page, so a pass over thousands of VMs is bound by TLB misses. */
#ifndef CLUSTERD_SYSTEM_STATE_PAGES_H
#define CLUSTERD_SYSTEM_STATE_PAGES_H

#include <sys/mman.h>

#include "clusterd/core/core.h"

#define CD_SMALL_PAGE_VMS 128u /* a small cluster touches no huge page */

/* Asks for huge pages under the table of VMs. The kernel may decline. */
static inline void cd_state_pages_advise(struct core_state *st)
{
	char *first = (char *)&st->vms[CD_SMALL_PAGE_VMS], *end = (char *)&st->vms[CORE_VMS_MAX];

	first -= (uintptr_t)first % 4096;
	(void)madvise(first, (size_t)(end - first), MADV_HUGEPAGE);
}

#endif
