/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A volume without VMs, which operators take out of the cluster and bring back, while everything else goes on.  In one world
 * of eight, where only one volume has VMs; in no other, so that those stay as they were.
 *
 *   I21  who lets go of a volume does not use it, and when its LUN is cleared nobody has it but nodes that are proven dead;
 *        a fenced node that has it mounted still is not let in by that
 */
#include "tests/sim/sim.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>

#define SPARE	 1u /* number of the volume, and of its LUN */
#define EVERY_MS 4000u
#define FROM_MS	 5000u

static bool is_spare(void)
{
	return sim.plan.world_seed % 8 == 6 && sim.volume_count == 1;
}

void sim_spare_operate(uint8_t node)
{
	static struct core_command cmd;
	const struct core_volume *v = core_volume_find(&sim.nodes[node].r->st, "d1", NULL);

	if (!is_spare() || sim.healed || sim.now < FROM_MS || sim.now < sim.spare_at)
		return;
	sim.spare_at = sim.now + EVERY_MS / 2 + sim_below_now(EVERY_MS);
	memset(&cmd, 0, offsetof(struct core_command, report));
	cmd.kind = v ? CORE_CMD_VOLUME_REMOVE : CORE_CMD_VOLUME_ADD;
	memcpy(cmd.name, "d1", 3);
	if (!v) {
		memcpy(cmd.lun, "l1", 3);
		cmd.adopt = sim.formatted[SPARE];
		cmd.force = sim_below_now(2) == 0;
	}
	if (v && sim_below_now(8) == 0)
		cmd.name[1] = '0'; /* refused, as long as there are VMs */
	else if (v)
		cmd.force = sim_below_now(6) == 0;
	/* Also again while it is on its way. */
	sim_command(node, PLAN_ACT_NONE, 0, false, &cmd);
}

/* A fence may end after its victim's own proof. The next incarnation registers a newer key, and is not barred. */
static bool admitted_again(uint8_t node, uint32_t volume)
{
	const struct model_lun *lun = &sim.luns[volume];
	unsigned nexus = sim_nexus(node, volume);

	return lun->registered[nexus] && (uint32_t)lun->key[nexus] > (uint32_t)sim.taken[volume][node];
}

/* The reservation ends with the last key.  A node that was taken out of the cluster is gone by the operator's word. */
static void still_barred(uint8_t node, uint32_t volume)
{
	for (uint8_t id = 1; id <= sim.count; id++)
		if (sim.barred[volume][id] && !sim.let_in[volume][id] && sim.nodes[id].power && sim.nodes[id].mounted[volume] &&
		    !sim.removed_seq[id] && sim_may_write(id, volume) && !admitted_again(id, volume))
			sim_fail("I21: node %u opens volume %u to node %u, which was fenced and has it mounted", node, volume, id);
}

void sim_spare_leaves(uint8_t node, const struct core_effect *fx)
{
	struct sim_node *n = &sim.nodes[node];
	struct model_lun *lun = &sim.luns[fx->volume];
	unsigned nexus = sim_nexus(node, fx->volume);

	if (n->mounted[fx->volume] && !(fx->flags & CORE_FLAG_FORCE))
		sim_fail("I21: node %u lets go of volume %u, which it owns", node, fx->volume);
	for (unsigned vm = 0; vm < SIM_VMS; vm++)
		if (n->vms[vm].state && sim_volume_of(vm) == fx->volume)
			sim_fail("I21: node %u lets go of volume %u, and v%u uses it", node, fx->volume, vm);
	n->attached[fx->volume] = n->layouts[fx->volume] = n->mounted[fx->volume] = false;
	sim.mount_held[fx->volume][node] = false;
	if (fx->flags & CORE_FLAG_KEEP || sim_mute(node, fx->volume) || !lun->registered[nexus] || lun->key[nexus] != fx->pr_key)
		return;
	model_lun_register(lun, nexus, fx->pr_key, 0, true, true);
	still_barred(node, fx->volume);
}

/* Somebody else's keys keep it: with force only while their node lives, as its heartbeat there shows. */
uint16_t sim_spare_kept(uint8_t node, const struct core_effect *fx)
{
	const struct model_lun *lun = &sim.luns[fx->volume];
	bool dead = (fx->flags & CORE_FLAG_ADOPT) && (fx->flags & CORE_FLAG_FORCE);

	for (uint8_t id = 1; id <= sim.count; id++)
		if (id != node && sim.nodes[id].attached[fx->volume] && sim.nodes[id].power && sim_may_write(id, fx->volume))
			dead = false;
	for (unsigned i = 0; i < MODEL_LUN_NEXUSES && !dead; i++)
		if (lun->registered[i] && lun->key[i] != fx->pr_key && lun->key[i] != fx->pr_key_old)
			return EBUSY;
	return 0;
}

void sim_spare_keys_end(uint8_t node, const struct core_effect *fx)
{
	struct model_lun *lun = &sim.luns[fx->volume];
	unsigned nexus = sim_nexus(node, fx->volume);

	/* PREEMPT AND ABORT is a fence, also where `volume add --adopt` sends it. */
	for (uint8_t id = 1; id <= sim.count; id++)
		if (id != node && lun->registered[sim_nexus(id, fx->volume)])
			sim_oracle_fenced(fx->volume, id);
	for (unsigned i = 0; i < MODEL_LUN_NEXUSES; i++)
		if (lun->registered[i] && lun->key[i] != fx->pr_key)
			model_lun_preempt(lun, nexus, fx->pr_key, lun->key[i], 8, true, NULL);
}

uint16_t sim_spare_clear(uint8_t node, const struct core_effect *fx)
{
	const struct core_state *st = &sim.nodes[node].r->st;

	if (sim_mute(node, fx->volume))
		return EIO;
	for (uint8_t id = 1; id <= sim.count; id++)
		if (sim.nodes[id].attached[fx->volume] && st->nodes[id].state != CORE_NODE_UNUSED && !st->nodes[id].over)
			sim_fail("I21: volume %u is cleared by node %u, and node %u has it", fx->volume, node, id);
	if (sim_lun_register(node, fx->volume, fx->pr_key, 0, false))
		return EIO;
	sim_spare_keys_end(node, fx);
	model_lun_register(&sim.luns[fx->volume], sim_nexus(node, fx->volume), fx->pr_key, 0, true, true);
	still_barred(node, fx->volume);
	return 0;
}
