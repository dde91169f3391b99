/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The lease page (docs/formats/lease.md): clusterd writes until when this node's VMs may run, and each vmm reads it.
 * The page outlives clusterd: after a restart it uses the same one.  Each word is written atomically: nobody needs a
 * lock, and a writer that is stopped half way blocks nobody.
 *
 * Times are milliseconds of CLOCK_BOOTTIME, which counts suspended time and is the same for every
 * process of a node.  Where that clock may stop, the page has times of other clocks as well
 * (cl_moment.h).  It lies in a folder that a reboot empties.
 */
#ifndef CL_LEASE_H
#define CL_LEASE_H

#include <stdint.h>

#include "common/cl_moment.h"

/* For clusterd: creates the page, or opens the one that exists and keeps its contents.  0 or -errno. */
int cl_lease_create(const char *path, struct cl_lease **ret_lease);
/* For a vmm, read-only.  0, -errno, -EBADMSG if it is not a lease page. */
int cl_lease_open(const char *path, const struct cl_lease **ret_lease);
/* NULL is fine. */
void cl_lease_close(const struct cl_lease *lease);

/* Of a mapped page; writable if the page is. */
struct cl_short_lease *cl_lease_short(const struct cl_lease *page);
uint64_t cl_lease_until_ms(const struct cl_lease *lease);
uint64_t cl_lease_proof_ms(const struct cl_lease *lease);

/* The clocks of this machine (cl_clocks.c). */
struct cl_clocks {
	int rtc_fd;    /* -1: none */
	bool tsc;      /* usable: it runs at a constant rate */
	bool may_stop; /* CLOCK_BOOTTIME may: a virtual machine, or a clock source other than the
			  TSC */
};

/* Never fails: a missing clock is not read.  Needs /sys and /proc; cl_clocks_read() needs pread()
 * only. */
void cl_clocks_open(struct cl_clocks *clocks);
void cl_clocks_close(struct cl_clocks *clocks);
/*
 * Reads BOOTTIME, and of the others those that are asked for and exist; 0 for the rest.  False: a
 * clock that exists could not be read now.
 */
bool cl_clocks_read(const struct cl_clocks *clocks, bool rtc, bool tsc, struct cl_moment *ret_now);

#endif
