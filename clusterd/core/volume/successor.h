/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which node becomes a volume's owner. */
#ifndef CLUSTERD_CORE_VOLUME_SUCCESSOR_H
#define CLUSTERD_CORE_VOLUME_SUCCESSOR_H

#include "clusterd/core/core.h"

/* The wanted node, else of those that are up (or else paused) the one that owns least, in turn. */
uint8_t core_owner_choose(const struct core_state *st, const struct core_volume *v);
/*
 * Sets the wanted node of all volumes of a lost node at once. Their fences end in any order, and
 * that order must not decide who gets which: `node fail --plan` names the new owners.
 */
void core_successors_choose(struct core_state *st, uint8_t lost);

#endif
