/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The second vmm that a VM has for a moment, during `vm update`.  Its run folder is RUN/vm-next/NAME.  Workers only; blocking. */
#ifndef CD_SUCCESSOR_H
#define CD_SUCCESSOR_H

#include <stdatomic.h>
#include <stddef.h>

/*
 * Waits until one of the two vmms has ended, and gives RUN/vm/NAME to the other.  If the successor has ended, words gets the
 * first error of its log.  0, also where there is no successor; or -errno: both may be there still.
 */
int cd_successor_settle(const char *name, const atomic_bool *cancelled, char *words, size_t cap_bytes);

#endif
