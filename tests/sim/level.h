/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Some seeds create the cluster at the functional level of a release and raise it on the way. */
#ifndef SIM_LEVEL_H
#define SIM_LEVEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct core_state;

bool sim_level_is_released(long level);
/* The released level at which this seed's cluster is created; 0: this build's level. */
uint8_t sim_level_of_seed(uint64_t seed);
/* True if this seed's cluster is created at level 2. */
bool sim_level_is_first_release(void);
/* For the cluster's first entry. */
uint8_t sim_level_first(void);
void sim_level_operate(uint8_t node);
/* A node that restarts from this snapshot must have the same state as st once the level is raised.
 */
void sim_level_snapshot_check(const struct core_state *st, const void *snapshot, size_t len_bytes);

#endif
