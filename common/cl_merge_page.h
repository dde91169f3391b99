/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Memory that clusterd shares with whatever runs a merge: a thread that polls a vmm, or
 * `hfimg layer-merge --steered`, which maps its standard input. Each word has one writer.
 */
#ifndef CL_MERGE_PAGE_H
#define CL_MERGE_PAGE_H

#include <stdint.h>

struct cl_merge_page {
	_Atomic uint64_t mbps;			   /* from clusterd; 0: no limit */
	_Atomic uint64_t copied_bytes, left_bytes; /* to clusterd, which only displays them */
};

#endif
