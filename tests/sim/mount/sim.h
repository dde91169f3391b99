/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Two worlds around the mount's shipped rules. A run returns its first violation, or NULL. */
#ifndef TESTS_SIM_MOUNT_SIM_H
#define TESTS_SIM_MOUNT_SIM_H

#include <stdint.h>

struct mount_counts {
	unsigned long long hits, changes, ignored, commits, reads, crashes;
};

static inline unsigned random_below(uint64_t *rng, unsigned n)
{
	*rng = *rng * 6364136223846793005ull + 1442695040888963407ull;
	return (unsigned)(*rng >> 33) % n;
}

const char *names_run(uint64_t seed, struct mount_counts *counts);
const char *windows_run(uint64_t seed, struct mount_counts *counts);

#endif
