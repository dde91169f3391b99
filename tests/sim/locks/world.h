/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The shipped lock table between modelled clients, with late messages, fences and owner changes. */
#ifndef TESTS_SIM_LOCKS_WORLD_H
#define TESTS_SIM_LOCKS_WORLD_H

#include <stdint.h>

struct lock_sim_counts {
	unsigned long long grants, conflicts, reclaims, late, fences, owners;
};

/* The first violation, or NULL. Adds to the counts. */
const char *lock_sim_run(uint64_t seed, struct lock_sim_counts *counts);

#endif
