/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where networks work. A VM's score on a node is the sum of its NICs' enum core_net_health. A VM is
 * placed only at the lowest score and moves only to a lower one, so steady faults cause no cycle.
 *
 * A plain bridge without an uplink may be routed or local to its node on purpose, so its state is
 * unknown: it never drives a VM away, and it is no refuge from a bridge that has an uplink.
 */
#include <string.h>

#include "clusterd/core/internal.h"

#define RECOVERIES_MAX 6u
#define FORGET_MS      600000u
#define JOIN_MS	       20000u

static const struct core_net_fault *fault_find(const struct core_state *st, const char *name,
					       uint16_t vlan)
{
	for (unsigned i = 0; i < st->networks.fault_count; i++)
		if (st->net_faults[i].vlan == vlan && !strcmp(st->net_faults[i].name, name))
			return &st->net_faults[i];
	return NULL;
}

static enum core_net_health health_at(const struct core_net_fault *f, uint8_t node)
{
	if (f && f->down & CORE_NODE_BIT(node))
		return CORE_NET_DOWN;
	return f && f->silent & CORE_NODE_BIT(node) ? CORE_NET_SILENT : CORE_NET_UP;
}

static struct core_net_fault faults_of(const struct core_state *st, const char *name, uint16_t vlan)
{
	const struct core_netdef *def = core_netdef_find(st, name);
	const struct core_net_fault *both[] = {
		fault_find(st, name, vlan),
		fault_find(st, def && def->parent[0] ? def->parent : name, CORE_ALL_VLANS)
	};
	struct core_net_fault sum = { 0 };

	for (unsigned i = 0; i < 2; i++) {
		if (!both[i])
			continue;
		sum.silent |= both[i]->silent;
		sum.down |= both[i]->down;
		sum.no_uplink |= both[i]->no_uplink;
		if (sum.settled_ms < both[i]->settled_ms)
			sum.settled_ms = both[i]->settled_ms;
	}
	return sum;
}

enum core_net_health core_net_reported(const struct core_state *st, const char *name, uint16_t vlan,
				       uint8_t node)
{
	return health_at(fault_find(st, name, vlan), node);
}

enum core_net_health core_net_health(const struct core_state *st, const char *name, uint16_t vlan,
				     uint8_t node)
{
	const struct core_net_fault sum = faults_of(st, name, vlan);

	return health_at(&sum, node);
}

static bool is_plain_bridge(const struct core_state *st, const char *name)
{
	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++)
		for (uint8_t i = 0; vm->state != CORE_VM_UNUSED && i < vm->config.net_count; i++)
			if (!strcmp(vm->config.nets[i].network, name))
				return !CORE_MUTANT(626);
	return false;
}

int core_net_report_due(const struct core_state *st, const char *name, uint16_t vlan, uint8_t node,
			int finding)
{
	const struct core_net_fault *f = fault_find(st, name, vlan);
	const core_nodes bit = CORE_NODE_BIT(node);
	const int recorded = f && f->no_uplink & bit ? CORE_NET_NO_UPLINK : (int)health_at(f, node);

	if (st->level < CORE_LEVEL_R4 && !CORE_MUTANT(629) &&
	    (finding == CORE_NET_NO_UPLINK || !core_netdef_find(st, name)))
		return -1;
	/* A missing uplink matters only when VMs need a refuge; until then the log stays idle. */
	if (finding == CORE_NET_NO_UPLINK && !(f && f->down & ~bit))
		finding = CORE_NET_UP;
	if (finding == recorded)
		return -1;
	/* A fault can always end, but a late report must not create one for a name that is gone. */
	return finding == CORE_NET_UP || core_netdef_find(st, name) ||
			       (vlan == CORE_ALL_VLANS && is_plain_bridge(st, name))
		       ? finding
		       : -1;
}

static void settle(struct core_net_fault *f, uint64_t until_ms)
{
	if (f->settled_ms < until_ms)
		f->settled_ms = until_ms;
}

void core_net_health_set(struct core_state *st, const struct core_command *cmd)
{
	const core_nodes bit = CORE_NODE_BIT(cmd->node);
	struct core_net_fault *f;

	for (f = st->net_faults + st->networks.fault_count; f > st->net_faults;)
		if (st->now_ms >= (--f)->settled_ms + FORGET_MS) {
			f->recoveries = 0;
			if (!f->silent && !f->down)
				*f = st->net_faults[--st->networks.fault_count];
		}
	f = (struct core_net_fault *)fault_find(st, cmd->name, cmd->vlan);
	if (!f) {
		if (st->networks.fault_count == CORE_NET_FAULTS_MAX)
			return;
		f = &st->net_faults[st->networks.fault_count++];
		*f = (struct core_net_fault){ .vlan = cmd->vlan };
		core_str_copy(f->name, sizeof(f->name), cmd->name);
	}
	/* The nodes of one outage report at different times; only a settled fault has moved VMs. */
	if (f->silent | f->down && st->now_ms >= f->settled_ms && f->recoveries < RECOVERIES_MAX &&
	    !CORE_MUTANT(621))
		f->recoveries++;
	f->silent = (f->silent & ~bit) | (cmd->level == CORE_NET_SILENT ? bit : 0);
	f->down = (f->down & ~bit) | (cmd->level == CORE_NET_DOWN ? bit : 0);
	f->no_uplink = (f->no_uplink & ~bit) | (cmd->level == CORE_NET_NO_UPLINK ? bit : 0);
	if (!f->down)
		f->no_uplink = 0;
	settle(f, st->now_ms + (CORE_MUTANT(620) ? 0 : CORE_NET_SETTLE_MS << f->recoveries));
}

void core_net_node_joined(struct core_state *st)
{
	for (unsigned i = 0; i < st->networks.fault_count && !CORE_MUTANT(623); i++)
		if (st->net_faults[i].silent | st->net_faults[i].down)
			settle(&st->net_faults[i], st->now_ms + JOIN_MS);
}

/* As seen from the node `from`. Returns the time at which all of the VM's faults are settled. */
static uint64_t scores(const struct core_state *st, const struct core_vm *vm, uint8_t from,
		       unsigned ret[CL_NODES_MAX + 1])
{
	uint64_t settled_ms = 0;

	for (uint8_t i = 0; i < vm->config.net_count && st->networks.fault_count; i++) {
		const struct core_net *nic = &vm->config.nets[i];
		struct core_net_fault f = faults_of(st, nic->network, nic->vlan);

		if (nic->unprotected || nic->link_down)
			continue;
		if ((!from || !(f.no_uplink & CORE_NODE_BIT(from)) || CORE_MUTANT(628)) &&
		    !CORE_MUTANT(627))
			f.down |= f.no_uplink;
		for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
			ret[id] += health_at(&f, id);
		settle(&f, settled_ms);
		settled_ms = f.settled_ms;
	}
	return settled_ms;
}

const struct core_net *core_net_lacking(const struct core_state *st, const struct core_vm *vm,
					uint8_t node, core_nodes others)
{
	unsigned score[CL_NODES_MAX + 1] = { 0 };

	(void)scores(st, vm, node, score);
	for (uint8_t id = 1; id <= CL_NODES_MAX && score[node]; id++) {
		if (!(others & CORE_NODE_BIT(id)) || score[id] >= score[node])
			continue;
		for (const struct core_net *nic = vm->config.nets;
		     nic < vm->config.nets + vm->config.net_count; nic++)
			if (core_net_health(st, nic->network, nic->vlan, node) >
			    core_net_health(st, nic->network, nic->vlan, id))
				return nic;
	}
	return NULL;
}

bool core_net_troubled(const struct core_state *st, const struct core_vm *vm)
{
	unsigned score[CL_NODES_MAX + 1] = { 0 };

	(void)scores(st, vm, vm->node, score);
	return score[vm->node] && vm->policy.manager != CORE_MANAGER_PACEMAKER;
}

core_nodes core_net_refuges(const struct core_state *st, const struct core_vm *vm)
{
	unsigned score[CL_NODES_MAX + 1] = { 0 };
	core_nodes better = 0;

	if (!core_net_troubled(st, vm) || st->disarmed || st->networks.round.node ||
	    st->now_ms < scores(st, vm, vm->node, score))
		return 0;
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (score[id] < score[vm->node] || CORE_MUTANT(622))
			better |= CORE_NODE_BIT(id);
	return better;
}

uint64_t core_net_due_ms(const struct core_state *st)
{
	uint64_t due_ms = st->networks.round.deadline_ms;

	for (unsigned i = 0; i < st->networks.fault_count; i++) {
		uint64_t at_ms = st->net_faults[i].settled_ms;

		at_ms += at_ms <= st->now_ms ? FORGET_MS : 0;
		if (at_ms > st->now_ms && (!due_ms || at_ms < due_ms))
			due_ms = at_ms;
	}
	return due_ms;
}

const char *core_host_address(const struct core_netdef *def, const char *node,
			      char out[CORE_WORD_MAX])
{
	out[strcspn(core_node_value(def->addresses, node, out), "/")] = '\0';
	return out;
}

bool core_role_address(const struct core_state *st, const char *role, uint8_t node, uint8_t peer,
		       char out[CORE_ADDRESS_MAX])
{
	const struct core_netdef *best = NULL;
	char address[CORE_WORD_MAX];

	for (const struct core_netdef *def = st->netdefs; def < st->netdefs + st->networks.count;
	     def++) {
		if (!core_list_has(def->roles, role) || (best && best->metric <= def->metric) ||
		    core_net_health(st, def->name, 0, node) ||
		    core_net_health(st, def->name, 0, peer) ||
		    !*core_host_address(def, st->nodes[node].name, address) ||
		    !*core_host_address(def, st->nodes[peer].name, address))
			continue;
		best = def;
		core_str_copy(out, CORE_ADDRESS_MAX, address);
	}
	return best;
}
