/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Policies as values: defaults, what a command may change, their bytes, and the command `vm-set`.
 * Acts on nothing itself: a new policy counts from the next decision on, and no VM that runs is
 * moved or stopped because of it.
 */
#include "clusterd/core/coder.h"
#include "clusterd/core/internal.h"
#include "clusterd/core/vm/place.h"

#include <errno.h>
#include <string.h>

void core_policy_default(struct core_vm_policy *policy)
{
	memset(policy, 0, sizeof(*policy));
	policy->priority = CORE_PRIORITY_MEDIUM;
	policy->failback = CORE_FAILBACK_NEVER;
	policy->drain = CORE_RUNG_QUICK;
	policy->failover_limit = CORE_LIMIT_AUTO;
	policy->failover_period_s = CORE_PERIOD_S;
	policy->restart_wait_s = CORE_RESTART_WAIT_S;
	policy->max_pause_ms = CORE_MAX_PAUSE_MS;
	policy->isolation_s = CORE_ISOLATION_S;
	policy->agent = false;
	policy->memory_buffer = CORE_MEMORY_BUFFER;
	policy->memory_weight = CORE_MEMORY_WEIGHT;
}

uint32_t core_policy_fields(uint32_t level)
{
	uint32_t fields = CORE_SET_VM_ALL;

	if (level < CORE_LEVEL_ASK)
		fields &= ~CORE_SET_ISOLATION;
	if (level < CORE_LEVEL_MANAGER)
		fields &= ~(CORE_SET_MANAGER | CORE_SET_TOGETHER);
	if (level < CORE_LEVEL_GUEST)
		fields &= ~(CORE_SET_AGENT | CORE_SET_PANIC | CORE_SET_HEARTBEAT);
	if (level < CORE_LEVEL_PROCESSORS)
		fields &= ~(CORE_SET_CPU | CORE_SET_NUMA | CORE_SET_HYPERV);
	if (level < CORE_LEVEL_MEMORY)
		fields &= ~CORE_SET_MEMORY_ALL;
	if (level < CORE_LEVEL_MACHINE)
		fields &= ~CORE_SET_TEMPLATE;
	if (level < CORE_LEVEL_NETBOOT)
		fields &= ~CORE_SET_NETBOOT;
	if (level < CORE_LEVEL_CHECK)
		fields &= ~CORE_SET_CHECK;
	if (level < CORE_LEVEL_SCSI)
		fields &= ~CORE_SET_SCSI;
	return fields;
}

static void policy_merge(struct core_vm_policy *to, const struct core_vm_policy *from, uint32_t set)
{
	if (set & CORE_SET_PRIORITY)
		to->priority = from->priority;
	if (set & CORE_SET_FAILBACK) {
		to->failback = from->failback;
		to->failback_from = from->failback_from;
		to->failback_to = from->failback_to;
	}
	if (set & CORE_SET_DRAIN)
		to->drain = from->drain;
	if (set & CORE_SET_LIMIT) {
		to->failover_limit = from->failover_limit;
		to->failover_period_s = from->failover_period_s;
	}
	if (set & CORE_SET_APART) {
		core_str_copy(to->apart, sizeof(to->apart), from->apart);
		to->apart_hard = from->apart_hard && from->apart[0];
	}
	if (set & CORE_SET_POSSIBLE)
		to->possible = from->possible;
	if (set & CORE_SET_PREFERRED)
		memcpy(to->preferred, from->preferred, sizeof(to->preferred));
	if (set & CORE_SET_RESTART_WAIT)
		to->restart_wait_s = from->restart_wait_s;
	if (set & CORE_SET_MAX_PAUSE)
		to->max_pause_ms = from->max_pause_ms;
	if (set & CORE_SET_ISOLATION)
		to->isolation_s = from->isolation_s;
	if (set & CORE_SET_MANAGER)
		to->manager = from->manager;
	if (set & CORE_SET_TOGETHER)
		core_str_copy(to->together, sizeof(to->together), from->together);
	if (set & CORE_SET_AGENT)
		to->agent = from->agent;
	if (set & CORE_SET_CPU)
		to->cpu = from->cpu;
	if (set & CORE_SET_MEMORY_MIN)
		to->memory_min_mib = from->memory_min_mib;
	if (set & CORE_SET_MEMORY_MAX)
		to->memory_max_mib = from->memory_max_mib;
	if (set & CORE_SET_MEMORY_BUFFER)
		to->memory_buffer = from->memory_buffer;
	if (set & CORE_SET_MEMORY_WEIGHT)
		to->memory_weight = from->memory_weight;
	if (set & CORE_SET_PANIC)
		to->on_panic = from->on_panic;
	if (set & CORE_SET_HEARTBEAT)
		to->heartbeat_s = from->heartbeat_s;
	if (set & CORE_SET_NUMA)
		to->numa = from->numa;
	if (set & CORE_SET_HYPERV)
		to->hyperv = from->hyperv;
	if (set & CORE_SET_TEMPLATE)
		to->template = from->template;
	if (set & CORE_SET_NETBOOT)
		to->netboot = from->netboot;
	if (set & CORE_SET_CHECK)
		core_str_copy(to->check, sizeof(to->check), from->check);
	if (set & CORE_SET_SCSI)
		to->scsi = from->scsi;
}

static bool node_exists(const struct core_state *st, unsigned id)
{
	return id >= 1 && id <= CL_NODES_MAX && st->nodes[id].state != CORE_NODE_UNUSED;
}

/* 0: as the machine has it. */
static bool memory_wrong(uint32_t mib)
{
	return mib && (mib < CORE_MEMORY_MIB_MIN || mib > CORE_MEMORY_MIB_MAX);
}

/* NULL, or what is wrong. */
static const char *policy_wrong(const struct core_state *st, const struct core_vm_policy *p)
{
	core_nodes seen = 0;
	unsigned i;

	for (i = 0; i < CL_NODES_MAX; i++)
		if ((p->possible & CORE_NODE_BIT(i + 1)) && !node_exists(st, i + 1))
			return ": possible owners: there is no node of one of these ids";
	for (i = 0; i < CL_NODES_MAX && p->preferred[i]; i++) {
		if (!node_exists(st, p->preferred[i]))
			return ": preferred owners: there is no node of one of these ids";
		if (seen & CORE_NODE_BIT(p->preferred[i]))
			return ": preferred owners: a node is named twice";
		seen |= CORE_NODE_BIT(p->preferred[i]);
	}
	if (p->possible && (seen & ~p->possible))
		return ": a preferred owner is not among the possible owners";
	if (p->apart[0] && !cl_name_valid(p->apart))
		return ": anti-affinity: that is no name: 1 to 63 of A-Z a-z 0-9 . _ -";
	if (p->together[0] && !cl_name_valid(p->together))
		return ": affinity: that is no name: 1 to 63 of A-Z a-z 0-9 . _ -";
	if (p->failover_limit != CORE_LIMIT_AUTO && p->failover_limit > CORE_LIMIT_MAX)
		return ": failover limit: allowed 0 to 100 failures";
	if (!p->failover_period_s || p->failover_period_s > CORE_PERIOD_MAX_S)
		return ": failover period: allowed 1 second to 30 days";
	if (p->failback == CORE_FAILBACK_WINDOW &&
	    (p->failback_from > 23 || p->failback_to > 23 || p->failback_from == p->failback_to))
		return ": failback window: two different hours from 00 to 23 are needed";
	if (p->restart_wait_s > CORE_RESTART_WAIT_MAX_S)
		return ": restart wait: allowed 0 to 3600 seconds";
	if (p->max_pause_ms > CORE_MAX_PAUSE_MAX_MS)
		return ": longest pause: allowed 0 to 600000 ms";
	if (p->isolation_s > CORE_ISOLATION_MAX_S)
		return ": isolation: allowed 0 to 3600 seconds";
	if (memory_wrong(p->memory_min_mib) || memory_wrong(p->memory_max_mib))
		return ": least and most memory: allowed 64 MiB to 1 TiB";
	if (p->memory_min_mib && p->memory_max_mib && p->memory_min_mib > p->memory_max_mib)
		return ": its least memory is more than its most";
	if (p->memory_buffer > CORE_MEMORY_BUFFER_MAX || p->memory_weight > CORE_MEMORY_WEIGHT_MAX)
		return ": memory: allowed are a buffer of 0 to 2000 per cent and a weight of 0 to 100";
	if (p->heartbeat_s && (p->heartbeat_s < CORE_HEARTBEAT_MIN_S || p->heartbeat_s > CORE_HEARTBEAT_MAX_S))
		return ": heartbeat: allowed 30 to 3600 seconds, or off";
	if (p->check[0] && !cl_unit_valid(p->check))
		return ": service check: that is no unit's name";
	if (p->check[0] && !p->agent)
		return ": a service check needs the guest agent: --guest-agent on, or --service-check none";
	return NULL;
}

/* A VM that is to be apart from this one, and together with it. */
static const struct core_vm *policy_conflict(const struct core_state *st, const struct core_vm_policy *p, const char *name)
{
	uint16_t i;

	for (i = 0; i < st->vm_count && p->apart[0] && p->together[0]; i++) {
		const struct core_vm *vm = &st->vms[i];

		if (vm->state != CORE_VM_UNUSED && !core_str_equal(vm->config.name, name) &&
		    core_str_equal(vm->policy.apart, p->apart) && core_str_equal(vm->policy.together, p->together))
			return vm;
	}
	return NULL;
}

/* A VM of its affinity group with which, and those before it, it has no possible owner in common. */
static const struct core_vm *owners_conflict(const struct core_state *st, const struct core_vm_policy *p, const char *name)
{
	core_nodes common = p->possible ? p->possible : UINT16_MAX;

	for (uint16_t i = 0; i < st->vm_count && p->together[0]; i++) {
		const struct core_vm *vm = &st->vms[i];

		if (vm->state == CORE_VM_UNUSED || !vm->policy.possible || core_str_equal(vm->config.name, name) ||
		    !core_str_equal(vm->policy.together, p->together))
			continue;
		common &= vm->policy.possible;
		if (!common)
			return vm;
	}
	return NULL;
}

int core_policy_take(const struct core_state *st, struct core_vm_policy *policy,
		     const struct core_command *cmd, const char *name, struct core_answer *ans)
{
	struct core_vm_policy merged = *policy;
	const struct core_vm *other, *vm;
	const char *wrong;

	policy_merge(&merged, &cmd->policy, cmd->set);
	wrong = policy_wrong(st, &merged);
	if (!wrong && (cmd->set & CORE_SET_POSSIBLE) && merged.possible && !(merged.possible & core_nodes_staying(st)))
		wrong = ": possible owners: none of these nodes stays in the cluster";
	vm = core_vm_find(st, name, NULL);
	if (!wrong && merged.template && !policy->template && vm && vm->run)
		wrong = ": it runs, or is to: only a VM that is stopped becomes a template";
	other = wrong ? NULL : policy_conflict(st, &merged, name);
	if (other) {
		ans->err = -EINVAL;
		core_text_join(ans->text, sizeof(ans->text), "vm ", name, ": it is to be apart from VM ", other->config.name,
			       " (group ", merged.apart, ") and together with it (group ", merged.together, ")", NULL);
		return -EINVAL;
	}
	/* Only where these change: what a release before has let in must not block other changes. */
	if (!wrong && st->level >= CORE_LEVEL_TOGETHER &&
	    (merged.possible != policy->possible || !core_str_equal(merged.together, policy->together)))
		other = owners_conflict(st, &merged, name);
	if (other) {
		ans->err = -EINVAL;
		core_text_join(ans->text, sizeof(ans->text), "vm ", name, ": it is to be together with VM ", other->config.name,
			       " (group ", merged.together, "), but no node is a possible owner of the whole group", NULL);
		return -EINVAL;
	}
	if (wrong) {
		ans->err = -EINVAL;
		core_text_join(ans->text, sizeof(ans->text), "vm ", name, wrong, NULL);
		return -EINVAL;
	}
	*policy = merged;
	return 0;
}

void core_op_vm_set(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		    struct core_answer *ans)
{
	if (core_policy_take(st, &vm->policy, cmd, vm->config.name, ans))
		return;
	core_trace_add(st, CORE_OBJECT_VM, vm->config.name, vm->state, vm->state,
		       core_cause(CORE_WHY_POLICY_SET, 0, cmd->set, 0));
	if (cmd->set & CORE_SET_LIMIT)
		vm->failures = 0;
	if (((cmd->set & CORE_SET_FAILBACK) && vm->policy.failback == CORE_FAILBACK_NEVER) ||
	    vm->policy.manager == CORE_MANAGER_PACEMAKER)
		vm->home = 0;
	if (cmd->set & (CORE_SET_DRAIN | CORE_SET_MAX_PAUSE) && vm->state == CORE_VM_RUNNING) {
		/* A drain that was stuck tries what it may do now. */
		vm->migration.rung = CORE_RUNG_LIVE;
		vm->retry_ms = 0;
	}
}

/* ---- bytes ---------------------------------------------------------------------------------- */

static void code_max(struct coder *c, uint8_t *v, uint8_t max)
{
	code_u8(c, v);
	if (c->r && *v > max) {
		c->r->bad = true;
		*v = 0;
	}
}

void core_policy_code(struct coder *c, struct core_vm_policy *p, uint32_t set)
{
	unsigned i;

	if (set & CORE_SET_PRIORITY)
		code_max(c, &p->priority, CORE_PRIORITY_HIGH);
	if (set & CORE_SET_FAILBACK) {
		code_max(c, &p->failback, CORE_FAILBACK_WINDOW);
		code_max(c, &p->failback_from, 23);
		code_max(c, &p->failback_to, 23);
	}
	if (set & CORE_SET_DRAIN) {
		code_max(c, &p->drain, CORE_RUNG_SHUTDOWN);
		if (c->r && (p->drain == CORE_RUNG_THROTTLED || p->drain == CORE_RUNG_PAUSE))
			c->r->bad = true;
	}
	if (set & CORE_SET_LIMIT) {
		code_u8(c, &p->failover_limit);
		code_u32(c, &p->failover_period_s);
	}
	if (set & CORE_SET_APART) {
		CODE_STR(c, p->apart);
		code_bool(c, &p->apart_hard);
	}
	if (set & CORE_SET_POSSIBLE)
		code_u16(c, &p->possible);
	for (i = 0; (set & CORE_SET_PREFERRED) && i < CL_NODES_MAX; i++)
		code_max(c, &p->preferred[i], CL_NODES_MAX);
	if (set & CORE_SET_RESTART_WAIT)
		code_u16(c, &p->restart_wait_s);
	if (set & CORE_SET_MAX_PAUSE)
		code_u32(c, &p->max_pause_ms);
	if (set & CORE_SET_ISOLATION)
		code_u32(c, &p->isolation_s);
	if (set & CORE_SET_MANAGER)
		code_max(c, &p->manager, CORE_MANAGER_PACEMAKER);
	if (set & CORE_SET_TOGETHER)
		CODE_STR(c, p->together);
	if (set & CORE_SET_AGENT)
		code_bool(c, &p->agent);
	if (set & CORE_SET_CPU)
		code_max(c, &p->cpu, CL_CPU_LEVELS - 1);
	if (set & CORE_SET_MEMORY_MIN)
		code_u32(c, &p->memory_min_mib);
	if (set & CORE_SET_MEMORY_MAX)
		code_u32(c, &p->memory_max_mib);
	if (set & CORE_SET_MEMORY_BUFFER)
		code_u16(c, &p->memory_buffer);
	if (set & CORE_SET_MEMORY_WEIGHT)
		code_u8(c, &p->memory_weight);
	if (set & CORE_SET_PANIC)
		code_max(c, &p->on_panic, CORE_PANIC_PAUSE);
	if (set & CORE_SET_HEARTBEAT)
		code_u32(c, &p->heartbeat_s);
	if (set & CORE_SET_NUMA)
		code_max(c, &p->numa, CORE_NUMA_MAX);
	if (set & CORE_SET_HYPERV)
		code_bool(c, &p->hyperv);
	if (set & CORE_SET_TEMPLATE)
		code_bool(c, &p->template);
	if (set & CORE_SET_NETBOOT)
		code_bool(c, &p->netboot);
	if (set & CORE_SET_CHECK)
		CODE_STR(c, p->check);
	if (set & CORE_SET_SCSI)
		code_bool(c, &p->scsi);
}

const char *core_priority_name(uint8_t priority)
{
	static const char *const names[] = { "none", "low", "medium", "high" };

	return priority < CL_ARRAY_LEN(names) ? names[priority] : "?";
}

const char *core_manager_name(uint8_t manager)
{
	return manager == CORE_MANAGER_PACEMAKER ? "pacemaker" : "cluster";
}

const char *core_panic_name(uint8_t panic)
{
	static const char *const names[] = { "restart", "stop", "pause" };

	return panic < CL_ARRAY_LEN(names) ? names[panic] : "?";
}

const char *core_rung_name(uint8_t rung)
{
	static const char *const names[] = { "live", "throttled", "longer-pause", "quick", "shutdown",
					     "none-left" };

	return rung < CL_ARRAY_LEN(names) ? names[rung] : "?";
}
