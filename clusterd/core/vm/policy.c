/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Policies as values: defaults, what a command may change, and the command `vm-set`.
 * Acts on nothing itself: a new policy counts from the next decision on, and no VM that runs is
 * moved or stopped because of it.
 */
#include "clusterd/core/internal.h"
#include "clusterd/core/tolerance/tolerance.h"
#include "clusterd/core/vm/cpu_reservation.h"
#include "clusterd/core/vm/place.h"
#include "clusterd/core/vm/settings/field.h"
#include "clusterd/core/vm/settings/pending.h"

#include <errno.h>
#include <string.h>

void core_policy_default(struct core_vm_policy *policy)
{
	memset(policy, 0, sizeof(*policy));
	core_fields_default(CORE_SCOPE_POLICY, policy);
}

uint64_t core_policy_fields(uint32_t level)
{
	return core_fields_at_level(CORE_SCOPE_POLICY, level);
}

static bool node_exists(const struct core_state *st, unsigned id)
{
	return id >= 1 && id <= CL_NODES_MAX && st->nodes[id].state != CORE_NODE_UNUSED;
}

static bool fields_valid(const struct core_vm_policy *p, const char *name, struct core_answer *ans)
{
	char allowed[128];

	for (const struct core_field *f = core_fields(CORE_SCOPE_POLICY); f->tag; f++) {
		if (core_field_valid(f, p))
			continue;
		core_answer_refuse(ans, CL_REASON_INVALID);
		core_field_allowed(f, allowed, sizeof(allowed));
		core_text_join(ans->text, sizeof(ans->text), "VM ", name, ": ", f->key, ": allowed ", allowed, NULL);
		return false;
	}
	return true;
}

/* NULL, or what is wrong. */
static const char *policy_wrong(const struct core_state *st, const struct core_vm_policy *p)
{
	core_nodes seen = 0;
	unsigned i;

	for (i = 0; i < CL_NODES_MAX; i++)
		if ((p->possible & CORE_NODE_BIT(i + 1)) && !node_exists(st, i + 1))
			return ": possible nodes: a node does not exist";
	for (i = 0; i < CL_NODES_MAX && p->preferred[i]; i++) {
		if (!node_exists(st, p->preferred[i]))
			return ": preferred nodes: a node does not exist";
		if (seen & CORE_NODE_BIT(p->preferred[i]))
			return ": preferred nodes: a node is named twice";
		seen |= CORE_NODE_BIT(p->preferred[i]);
	}
	if (p->possible && (seen & ~p->possible))
		return ": a preferred node is not among the possible nodes";
	if (p->memory_min_mib && p->memory_max_mib && p->memory_min_mib > p->memory_max_mib)
		return ": the minimum memory is larger than the maximum";
	if (p->cpu_limit && p->cpu_reservation > p->cpu_limit)
		return ": the CPU reservation is larger than the CPU limit";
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
	const struct core_vm *other, *vm = core_vm_find(st, name, NULL);
	const char *wrong;
	bool too_new;

	if (cmd->revert && vm)
		core_pending_policy_undo(vm, &merged);
	core_fields_copy(CORE_SCOPE_POLICY, &merged, &cmd->policy, cmd->set);
	merged.apart_hard &= merged.apart[0] != '\0';
	if (!fields_valid(&merged, name, ans))
		return -EINVAL;
	wrong = policy_wrong(st, &merged);
	too_new = core_fields_customized(CORE_SCOPE_POLICY, &merged) & cmd->set & ~core_policy_fields(st->level);
	if (too_new) /* a snapshot would lose it */
		wrong = ": a setting needs a higher functional level: clusterctl cluster level --raise";
	if (!wrong && (cmd->set & CORE_SET_POSSIBLE) && merged.possible && !(merged.possible & core_nodes_staying(st)))
		wrong = ": possible nodes: none of these nodes stays in the cluster";
	if (!wrong && merged.template && !policy->template && vm && vm->run)
		wrong = ": only a stopped VM can become a template";
	if (!wrong && (merged.memory_min_mib || merged.memory_max_mib) &&
	    (!vm || cmd->machine & CORE_SET_MEMORY_LIMIT ? cmd->vm.memory_limit_mib : vm->config.memory_limit_mib))
		wrong = ": dynamic memory and --memory-limit exclude each other";
	if (!wrong && (merged.memory_min_mib || merged.memory_max_mib) &&
	    (core_pci_count(core_spec(&cmd->vm), NULL) || (vm && core_pci_count(&vm->config, NULL))))
		wrong = ": dynamic memory and PCI devices exclude each other";
	other = wrong ? NULL : policy_conflict(st, &merged, name);
	if (other) {
		core_answer_refuse(ans, CL_REASON_INVALID);
		core_text_join(ans->text, sizeof(ans->text), "VM ", name, ": anti-affinity with VM ", other->config.name,
			       " (group ", merged.apart, ") conflicts with affinity to the same VM (group ", merged.together, ")", NULL);
		return -EINVAL;
	}
	/* Only where these change: what a release before has let in must not block other changes. */
	if (!wrong && st->level >= CORE_LEVEL_R2 &&
	    (merged.possible != policy->possible || !core_str_equal(merged.together, policy->together)))
		other = owners_conflict(st, &merged, name);
	if (other) {
		core_answer_refuse(ans, CL_REASON_INVALID);
		core_text_join(ans->text, sizeof(ans->text), "VM ", name, " has affinity with VM ", other->config.name,
			       " (group ", merged.together, "), but the group has no possible node in common", NULL);
		return -EINVAL;
	}
	if (wrong) {
		core_answer_refuse(ans, too_new ? CL_REASON_LEVEL_TOO_LOW | EINVAL : CL_REASON_INVALID);
		core_text_join(ans->text, sizeof(ans->text), "VM ", name, wrong, NULL);
		return -EINVAL;
	}
	core_tolerance_check(vm, &merged, cmd, ans);
	if (!ans->err && vm)
		core_cpu_reservation_check(st, vm, merged.cpu_reservation, ans);
	if (ans->err)
		return -EINVAL;
	*policy = merged;
	return 0;
}

void core_op_vm_set(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		    struct core_answer *ans)
{
	struct core_vm_policy before = vm->policy;

	if (core_policy_take(st, &vm->policy, cmd, vm->config.name, ans))
		return;
	core_pending_policy_note(st, vm, &before);
	core_vm_trace(st, vm, CORE_WHY_POLICY_SET, 0, cmd->set, 0);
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

const char *core_priority_name(uint8_t priority)
{
	static const char *const names[] = { "none", "low", "medium", "high" };

	return priority < CL_ARRAY_LEN(names) ? names[priority] : "?";
}

const char *core_rung_name(uint8_t rung)
{
	static const char *const names[] = { "live", "throttled", "longer-pause", "quick", "shutdown",
					     "none-left" };

	return rung < CL_ARRAY_LEN(names) ? names[rung] : "?";
}
