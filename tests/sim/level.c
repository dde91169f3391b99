/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See level.h. */
#include "tests/sim/level.h"

#include <stdlib.h>
#include <string.h>

#include "tests/sim/sim.h"

#define RETRY_MS 1000u
/* In each period, one seed for each released level, from this one on. */
#define SEED_PERIOD 23u
#define SEED_FIRST  5u

static const uint8_t released[] = { CORE_LEVEL_R1, CORE_LEVEL_R2, CORE_LEVEL_R3, CORE_LEVEL_R4 };
_Static_assert(CORE_LEVEL_RELEASED == CORE_LEVEL_R4, "add the new release's level");

static uint64_t raise_at;

bool sim_level_is_released(long level)
{
	for (size_t i = 0; i < CL_ARRAY_LEN(released); i++)
		if (released[i] == level)
			return true;
	return false;
}

uint8_t sim_level_of_seed(uint64_t seed)
{
	const uint64_t i = seed % SEED_PERIOD - SEED_FIRST; /* wraps below SEED_FIRST */

	return i < CL_ARRAY_LEN(released) ? released[i] : 0;
}

bool sim_level_is_first_release(void)
{
	return sim.plan.level == 2;
}

uint8_t sim_level_first(void)
{
	raise_at = sim.plan.raise_ms;
	if (sim_level_is_first_release())
		return 0; /* the first release wrote no level */
	return sim.plan.level ? sim.plan.level : CORE_LEVEL;
}

void sim_level_operate(uint8_t node)
{
	static const struct core_command raise = { .kind = CORE_CMD_CLUSTER_LEVEL };

	if (sim.nodes[node].r->st.level == CORE_LEVEL || sim.now < raise_at)
		return;
	raise_at = sim.now + RETRY_MS;
	sim_command(node, PLAN_ACT_NONE, 0, false, &raise);
}

void sim_level_snapshot_check(const struct core_state *st, const void *snapshot, size_t len_bytes)
{
	static uint8_t kept[LOG_SNAPSHOT_R2], restored[LOG_SNAPSHOT_R2];
	static struct core_state
		*copy; /* another static state would take the program beyond 2 GiB */
	long len;

	if (!copy)
		copy = calloc(1, sizeof(*copy));
	if (!copy)
		abort();
	core_state_copy(copy, st);
	copy->level = CORE_LEVEL;
	len = core_snapshot_encode(copy, kept, sizeof(kept));
	if (len < 0 || core_snapshot_decode(copy, snapshot, len_bytes)) {
		sim_fail("I3: the snapshot of level %u cannot be read", st->level);
		return;
	}
	copy->level = CORE_LEVEL;
	if (core_snapshot_encode(copy, restored, sizeof(restored)) != len ||
	    memcmp(kept, restored, (size_t)len) != 0)
		sim_fail("I2: entry %llu: the snapshot of level %u lacks a part of the state",
			 (unsigned long long)st->applied_seq, st->level);
}
