/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A LUN that gains room, and a volume that takes it, while everything else goes on.  The storage shows the new size to one
 * node later than to another.  In one world of eight, on the volume with the VMs; in no other, so that those stay as they were.
 *
 *   I22  the size on a LUN is one that every node which was asked about it has seen
 */
#include "tests/sim/sim.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>

#define GROWS	 0u /* number of the volume, and of its LUN */
#define FIRST	 (1ull << 30) /* what VOL_FORMAT says */
#define EVERY_MS 6000u
#define LATE_MS	 9000u

static uint32_t below(uint32_t n)
{
	uint64_t z = (sim.plan.world_seed ^ sim.now) * 0xd6e8feb86659fd93ull;

	return (uint32_t)(z >> 33) % n;
}

/* What the storage shows the node now. */
static uint64_t shown(uint8_t node)
{
	return FIRST + sim.gained_bytes - (sim.now < sim.shown_at[node] ? sim.gained_last : 0);
}

void sim_lungrow_operate(uint8_t node)
{
	static struct core_command cmd;

	if (sim.plan.world_seed % 8 != 6 || sim.healed || sim.now < EVERY_MS || sim.now < sim.lungrow_at)
		return;
	sim.lungrow_at = sim.now + EVERY_MS / 2 + below(EVERY_MS);
	if (below(2)) {
		sim.gained_last = 1ull << (20 + below(12));
		sim.gained_bytes += sim.gained_last;
		for (uint8_t id = 1; id <= sim.count; id++)
			sim.shown_at[id] = sim.now + (below(id + 2u) ? 0 : below(LATE_MS));
	}
	memset(&cmd, 0, offsetof(struct core_command, report));
	cmd.kind = CORE_CMD_VOLUME_GROW;
	memcpy(cmd.name, "d0", 3);
	cmd.look = below(5) == 0;
	sim_command(node, PLAN_ACT_NONE, 0, false, &cmd);
}

uint16_t sim_lungrow_join(uint8_t node, uint16_t volume)
{
	uint16_t index;
	const struct core_volume *v = core_volume_find(&sim.nodes[node].r->st, "d0", &index);

	if (volume != GROWS)
		return 0;
	/* A node that attaches while the sizes are collected must be asked too. */
	sim.seen_bytes[node] = v && v->grow == CORE_GROW_LOOK ? shown(node) : UINT64_MAX;
	return shown(node) < sim.super_bytes ? EBADMSG : 0;
}

uint16_t sim_lungrow_do(uint8_t node, struct sim_run *run)
{
	const struct core_effect *fx = &run->fx;
	uint16_t index; /* not fx->volume, which is the world's number */
	const struct core_volume *v = core_volume_find(&sim.nodes[node].r->st, "d0", &index);

	if (sim_mute(node, fx->volume))
		return EIO;
	sim.seen_bytes[node] = shown(node);
	run->says_bytes = sim.seen_bytes[node];
	if (fx->flags == CORE_GROW_LOOK)
		return 0;
	if (fx->flags == CORE_GROW_OTHERS)
		return sim.seen_bytes[node] < sim.super_bytes ? EAGAIN : 0;
	if (!sim.nodes[node].mounted[fx->volume] || sim.nodes[node].mount_term[fx->volume] != fx->term)
		return ENOENT;
	if (sim.seen_bytes[node] < fx->generation)
		return EINVAL;
	sim.super_bytes = fx->generation;
	for (uint8_t id = 1; id <= sim.count; id++)
		if (v && (v->attached & CORE_NODE_BIT(id)) && sim.nodes[id].attached[fx->volume] && sim.seen_bytes[id] < sim.super_bytes)
			sim_fail("I22: node %u has the volume, and sees less of its LUN than the volume is to have", id);
	return 0;
}
