/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The machine of a VM that is there already: memory, CPUs, kernel, networks.
 *
 * It changes only while the VM is stopped; networks also while it runs (nets.c).  Where one runs, the next start may come at any moment, as a failover, and its
 * migration's target is made from the configuration: both must find the machine that the guest has.
 */
#include "clusterd/core/internal.h"

#include <errno.h>
#include <string.h>

#define REFUSE CORE_REFUSE

static void machine_take(struct core_vm_config *to, const struct core_vm_config *from, uint32_t set)
{
	if (set & CORE_SET_MEMORY)
		to->memory_mib = from->memory_mib;
	if (set & CORE_SET_CPUS)
		to->cpus = from->cpus;
	if (set & CORE_SET_KERNEL)
		memcpy(to->kernel, from->kernel, sizeof(to->kernel));
	if (set & CORE_SET_INITRD)
		memcpy(to->initrd, from->initrd, sizeof(to->initrd));
	if (set & CORE_SET_APPEND)
		memcpy(to->append, from->append, sizeof(to->append));
	if (set & CORE_SET_NETS) {
		to->net_count = from->net_count;
		memcpy(to->nets, from->nets, sizeof(to->nets));
	}
	if (set & CORE_SET_OPTIONS)
		to->options = from->options;
}

/* Of a VM that runs, and nothing else of it. */
static bool nets_live(const struct core_state *st, const struct core_vm *vm, uint32_t set)
{
	return set == CORE_SET_NETS && core_vm_runs(st, vm);
}

/* ans->err says why its machine cannot be that one. */
static void machine_check(const struct core_state *st, const struct core_vm_config *c, uint32_t set,
			  struct core_answer *ans)
{
	const struct core_vm *vm = core_vm_find(st, c->name, NULL);
	struct core_vm_config after;

	if (!vm)
		REFUSE(ans, ENOENT, "vm ", c->name, ": there is no such VM");
	after = vm->config;
	machine_take(&after, c, set);
	if ((vm->attach.step == CORE_ATTACH_CREATE || vm->attach.step == CORE_ATTACH_PLUG) && vm->config.disks[after.disk_count].role)
		after.disk_count++; /* UEFI is on its way */
	core_vm_sane(st, &after, ans);
	if (ans->err)
		return;
	if (nets_live(st, vm, set))
		core_nets_check(st, vm, &after, ans);
	else if (vm->state != CORE_VM_STOPPED && vm->state != CORE_VM_FAILED && !CORE_MUTANT(230))
		REFUSE(ans, EBUSY, "vm ", c->name, " is ", core_vm_state_name(vm->state),
		       ": its machine can be changed only while it is stopped");
	if (!ans->err)
		core_macs_check(st, &after, ans);
}

static void machine_change(struct core_state *st, struct core_vm *vm, const struct core_vm_config *c, uint32_t set)
{
	machine_take(&vm->config, c, set);
	core_trace_add(st, CORE_OBJECT_VM, vm->config.name, vm->state, vm->state, core_cause(CORE_WHY_VM_CHANGED, 0, 0, 0));
}

/* ---- all of it, as an import has it --------------------------------------------------------- */

void core_vm_change_check(const struct core_state *st, const struct core_command *cmd,
			  struct core_answer *ans)
{
	const struct core_vm_config *c = &cmd->vm;
	const struct core_vm *vm;

	core_vm_sane(st, c, ans);
	if (!ans->err)
		machine_check(st, c, CORE_SET_MACHINE_ALL | CORE_SET_OPTIONS, ans);
	if (ans->err)
		return;
	vm = core_vm_find(st, c->name, NULL);
	if (c->disk_count != vm->config.disk_count)
		REFUSE(ans, EINVAL, "vm ", c->name, ": its disks cannot be changed");
	for (uint16_t d = 0; d < c->disk_count; d++)
		if (core_volume_named(st, cmd->volume_names[d]) != vm->config.disks[d].volume ||
		    c->disks[d].size_bytes != vm->config.disks[d].size_bytes ||
		    c->disks[d].readonly != vm->config.disks[d].readonly || c->disks[d].role != vm->config.disks[d].role ||
		    !core_str_equal(c->disks[d].path, vm->config.disks[d].path))
			REFUSE(ans, EINVAL, "vm ", c->name, ": its disks cannot be changed");
}

void core_op_vm_change(struct core_state *st, const struct core_command *cmd,
		       struct core_answer *ans)
{
	struct core_vm *vm;

	core_vm_change_check(st, cmd, ans);
	if (ans->err)
		return;
	vm = (struct core_vm *)core_vm_find(st, cmd->vm.name, NULL);
	machine_change(st, vm, &cmd->vm, CORE_SET_MACHINE_ALL | CORE_SET_OPTIONS);
}

/* ---- field by field, together with its policy ----------------------------------------------- */

void core_vm_machine_check(const struct core_state *st, const struct core_command *cmd, struct core_answer *ans)
{
	struct core_vm_policy policy;

	if (st->level < (cmd->machine & CORE_SET_OPTIONS ? CORE_LEVEL_R3 : CORE_LEVEL_MACHINE))
		REFUSE(ans, ENOTSUP, "the cluster's functional level is too low to change a VM's machine: clusterctl cluster level --raise");
	machine_check(st, &cmd->vm, cmd->machine, ans);
	if (ans->err)
		return;
	policy = core_vm_find(st, cmd->vm.name, NULL)->policy;
	core_policy_take(st, &policy, cmd, cmd->vm.name, ans);
}

void core_op_vm_machine(struct core_state *st, const struct core_command *cmd, struct core_answer *ans)
{
	struct core_vm *vm;

	core_vm_machine_check(st, cmd, ans);
	if (ans->err)
		return;
	vm = (struct core_vm *)core_vm_find(st, cmd->vm.name, NULL);
	if (nets_live(st, vm, cmd->machine))
		core_nets_change(st, vm, &cmd->vm, ans);
	else
		machine_change(st, vm, &cmd->vm, cmd->machine);
	if (cmd->set)
		core_op_vm_set(st, vm, cmd, ans);
}
