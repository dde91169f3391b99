/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See level.h. */
#include "tests/sim/level.h"

#include "tests/sim/sim.h"

#define EVERY_SEEDS 23u
#define RETRY_MS    1000u

static uint64_t raise_at;

bool sim_level_is_first_release(void)
{
	return sim.seed % EVERY_SEEDS == 5;
}

uint8_t sim_level_first(void)
{
	raise_at = 2000 + sim.seed % 19 * 1000;
	if (sim_level_is_first_release())
		return 0; /* the first release wrote no level */
	return sim.seed % EVERY_SEEDS == 6 ? CORE_LEVEL_R2 : CORE_LEVEL;
}

void sim_level_operate(uint8_t node)
{
	static const struct core_command raise = { .kind = CORE_CMD_CLUSTER_LEVEL };

	if (sim.nodes[node].r->st.level == CORE_LEVEL || sim.now < raise_at)
		return;
	raise_at = sim.now + RETRY_MS;
	sim_command(node, PLAN_ACT_NONE, 0, false, &raise);
}
