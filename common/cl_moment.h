/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A lease by several clocks.  In a virtual machine CLOCK_BOOTTIME may stop while the hypervisor
 * pauses, moves or restores it; other clocks may keep running.  None of them is reliable everywhere
 * (docs/design/fencing.md#lease), so a lease holds only while *every* clock says so.
 *
 *   moment  what all clocks showed at one time.  BOOTTIME is read last: a pause in between makes
 *           the others older, never younger
 *   lease   starts at the moment of its proof and lasts equally long on each clock
 *
 * Decides whether a lease holds.  Reads no clock (cl_clocks.c does).
 */
#ifndef CL_MOMENT_H
#define CL_MOMENT_H

#include <stdbool.h>
#include <stdint.h>

struct cl_moment {
	uint64_t boot_ms; /* CLOCK_BOOTTIME */
	uint64_t rtc_s;	  /* the machine's real-time clock; 0: not read */
	uint64_t tsc;	  /* cycles of the processor; 0: not read */
};

#define CL_LEASE_MAGIC 0x31455341454c4648ull /* "HFLEASE1" */
/* How far the RTC may seem to go back: the kernel corrects it, and it counts whole seconds. */
#define CL_RTC_BACK_S 1u

/* The first bytes of the lease page (docs/formats/lease.md): each is written as one word. */
struct cl_lease {
	uint64_t magic;
	uint64_t until_ms;   /* 0: ended */
	uint64_t proof_ms;   /* when a majority last surely heard the node; for people */
	uint64_t rtc_from_s; /* not before */
	uint64_t rtc_until_s; /* 0: ignore this clock */
	uint64_t tsc_from;
	uint64_t tsc_until; /* 0: ignore this clock */
};

/*
 * Time left by the clock that leaves least; 0: the lease is over, or a clock that it needs was not
 * read.  The TSC only says whether it is over.
 */
uint64_t cl_lease_left_ms(const struct cl_lease *lease, const struct cl_moment *now);
bool cl_lease_wants_rtc(const struct cl_lease *lease);
bool cl_lease_wants_tsc(const struct cl_lease *lease);

/* In the same page. VMs obey both leases; resources and the watchdog only the first. */
struct cl_short_lease {
	uint64_t enforced;     /* clusterd writes this word */
	struct cl_lease lease; /* pulsed writes this one; its magic is unused */
};

/* As cl_lease_left_ms(); UINT64_MAX while the lease is not enforced. */
uint64_t cl_short_lease_left_ms(const struct cl_short_lease *page, const struct cl_moment *now);
void cl_short_lease_enforce(struct cl_short_lease *page, bool enforced);

/* Past moments: they translate the start of a lease from BOOTTIME to the other clocks. */
#define CL_MOMENTS   256u
#define CL_MOMENT_MS 200u /* least distance of two that are kept */

struct cl_moments {
	struct cl_moment at[CL_MOMENTS]; /* a ring; BOOTTIME always rises */
	unsigned next, count;
	struct cl_moment base; /* the rate of the TSC is measured from here */
	uint64_t tsc_khz;      /* the lowest seen, as pauses make it look higher; 0: not known */
};

void cl_moments_add(struct cl_moments *past, const struct cl_moment *now);
/* The last moment before boot_ms.  False: none is known. */
bool cl_moments_find(const struct cl_moments *past, uint64_t boot_ms, struct cl_moment *ret);
/*
 * Makes lease end at until_ms (0: now), for a proof that began at proof_ms.  The other clocks get the
 * same duration, counted from the last moment before proof_ms.  False: no such moment is known, and
 * nothing changed.  A reader meanwhile sees the earlier of the old and the new end.
 */
bool cl_lease_give(struct cl_lease *lease, const struct cl_moments *past, uint64_t until_ms,
		   uint64_t proof_ms);

#endif
