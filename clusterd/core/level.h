/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The functional levels of the first two releases. No cluster can be at a level between them. */
#ifndef CLUSTERD_CORE_LEVEL_H
#define CLUSTERD_CORE_LEVEL_H

#include <stdbool.h>
#include <stdint.h>

#define CORE_LEVEL_R1 2u
#define CORE_LEVEL_R2 8u

static inline bool core_level_unreleased(uint64_t level)
{
	return level > CORE_LEVEL_R1 && level < CORE_LEVEL_R2;
}

#endif
