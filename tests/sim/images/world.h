/* SPDX-License-Identifier: GPL-2.0-or-later */
#ifndef TESTS_SIM_IMAGES_WORLD_H
#define TESTS_SIM_IMAGES_WORLD_H

#include "images/image.h"

struct image_sim_counts {
	unsigned long long writes, drops, commits, moves, truncations, opens, crashes;
};

/* One run on a qcow2 overlay or a dynamic VHDX. Returns the first violation, or NULL. */
const char *image_sim_run(enum img_format format, uint64_t seed, struct image_sim_counts *counts);
/* incomplete.c */
const char *incomplete_sim_run(unsigned long seed, struct image_sim_counts *counts);

#endif
