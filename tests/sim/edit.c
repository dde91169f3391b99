/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Operators change VMs' machines and disks while everything else goes on.  In one world of sixteen; in no other, so that those
 * stay as they were.
 *
 *   I27  a guest goes on only in the machine that it was started in, and with its disks, wherever it moves
 *   I28  a file is a disk of one VM only
 *   I29  a VM's disks are copied only while it does not run, or from a temporary checkpoint (checkpoint.c)
 *   I30  the file that the configuration names as a VM's disk is there, and is that VM's
 *   I31  ... and has all that its guest was told is written
 *   I32  the process that runs a VM goes by the limits of its disks, unless somebody is about to tell it
 *   I27  ... and UEFI variables are never attached to a running guest
 *   I36  the process that runs a VM has the generation that the log names
 */
#include "tests/sim/sim.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>

#define EVERY_MS 500u
#define FROM_MS	 5000u
#define UNTOLD	 UINT32_MAX /* a process that cannot be told */

#define NET_BIT 0x80u /* of a machine */
#define FILES	 6u /* "x0" to "x5" on each volume: VMs' further disks, and where they can go */

#define ZEROS	 UINT64_MAX
#define WRITES	 4096u

static struct {
	uint64_t next_at;
	uint32_t machine[SIM_VMS][SIM_NODES + 1]; /* of the process there: its memory, and bit N for file xN */
	uint32_t image[SIM_VMS];		  /* ... of the saved guest */
	uint32_t iops[SIM_VMS][SIM_NODES + 1];	  /* by which that process goes, for its first disk */
	bool stuck;				  /* calm.c: what stays wrong was asked for */
	uint64_t file[SIM_VOLUMES * FILES];		  /* what is in it: a number that no other has, and whose disk it was made as; 0: no file */
	uint64_t files;
	uint64_t stamp[SIM_VOLUMES * FILES]; /* of the operation that created the file (effects/new_file.h) */
	uint64_t wrote[SIM_VOLUMES * FILES]; /* the last write that it has; ZEROS: nothing was ever written */
	uint64_t told[WRITES];		     /* by g.file: the last write that a guest was told is done */
	unsigned uses[SIM_VMS][SIM_NODES + 1][CORE_DISKS_MAX]; /* the files + 1 that the process there has open */
	bool waits[SIM_VMS][SIM_NODES + 1];  /* its guest's I/O, for the log's word */
} g;

void sim_edit_reset(void)
{
	memset(&g, 0, sizeof(g));
}

static bool here(void)
{
	return (sim.plan.plays & PLAN_PLAYS_EDITS) || sim.opt.calm.kinds[0] == CORE_FX_DISK_LIMIT;
}

static unsigned file_of(const struct core_state *st, const struct core_disk *disk)
{
	return ((unsigned)disk->path[1] - '0' + FILES * (unsigned)sim_volume_named(st->volumes[disk->volume].name)) % (SIM_VOLUMES * FILES);
}

/* Some files are wanted by all VMs; the first disk stays, for it is what the simulated volumes go by. */
static void disk_edit(const struct core_vm *vm, struct core_command *cmd)
{
	char name[] = { 'x', (char)('0' + sim_below_now(FILES)), 0 };

	if (vm->config.disk_count > 1 && sim_below_now(17) < 8) {
		cmd->kind = CORE_CMD_DISK_MOVE;
		core_str_copy(cmd->name, sizeof(cmd->name), vm->config.name);
		core_str_copy(cmd->disk, sizeof(cmd->disk), vm->config.disks[1].path);
		core_str_copy(cmd->volume_names[0], CL_NAME_MAX, sim.volume_count > 1 && sim_below_now(3) ? "d1" : "d0");
		core_str_copy(cmd->vm.disks[0].path, sizeof(cmd->vm.disks[0].path), name);
		cmd->keep = sim_below_now(7) == 0;
		return;
	}
	if (sim_below_now(5) < 3) {
		cmd->kind = CORE_CMD_DISK_ADD;
		core_str_copy(cmd->vm.name, sizeof(cmd->vm.name), vm->config.name);
		cmd->vm.disk_count = 1;
		core_str_copy(cmd->volume_names[0], CL_NAME_MAX, "d0");
		core_str_copy(cmd->vm.disks[0].path, sizeof(cmd->vm.disks[0].path), name);
		cmd->vm.disks[0].size_bytes = 1 << 20;
		return;
	}
	cmd->kind = CORE_CMD_DISK_REMOVE;
	core_str_copy(cmd->name, sizeof(cmd->name), vm->config.name);
	core_str_copy(cmd->disk, sizeof(cmd->disk), name);
	cmd->keep = sim_below_now(7) == 0;
}

static void limit_edit(const struct core_vm *vm, struct core_command *cmd)
{
	cmd->kind = CORE_CMD_DISK_LIMIT;
	core_str_copy(cmd->name, sizeof(cmd->name), vm->config.name);
	core_str_copy(cmd->disk, sizeof(cmd->disk), vm->config.disks[0].path);
	cmd->iops = sim_below_now(1000);
	cmd->mbps = CORE_LIMIT_SAME;
}

/* One network or none, and in another switch each time. */
static void nets_edit(const struct core_vm *vm, struct core_command *cmd)
{
	cmd->kind = CORE_CMD_VM_MACHINE;
	core_str_copy(cmd->vm.name, sizeof(cmd->vm.name), vm->config.name);
	cmd->machine = CORE_SET_NETS;
	cmd->vm.net_count = sim_below_now(3) != 0;
	cmd->vm.nets[0] = (struct core_net){ .network = { 'b', (char)('0' + sim_below_now(2)) }, .mac = { 82, 84, 0, 0, 0, (uint8_t)vm->config.name[1] } };
}

/* Firmware boot first, then BIOS or UEFI, then the reset that applies the change. */
static void firmware_edit(const struct core_vm *vm, struct core_command *cmd)
{
	core_str_copy(cmd->name, sizeof(cmd->name), vm->config.name);
	core_str_copy(cmd->vm.name, sizeof(cmd->vm.name), vm->config.name);
	if (vm->pending.media) {
		cmd->kind = CORE_CMD_VM_POWER;
		cmd->vm_action = CORE_ACTION_RESET;
	} else if (vm->config.kernel[0] && !(vm->pending.set & CORE_SET_KERNEL)) {
		cmd->kind = CORE_CMD_VM_MACHINE;
		cmd->machine = CORE_SET_KERNEL;
	} else {
		cmd->kind = CORE_CMD_VM_MEDIA;
		cmd->vm.disk_count = 1;
		core_str_copy(cmd->volume_names[0], CL_NAME_MAX, "d0");
		cmd->vm.disks[0] = (struct core_disk){ .role = CORE_DISK_NVRAM, .size_bytes = 1 << 20,
						       .path = { core_vm_nvram(&vm->config) ? 0 : 'x', (char)('0' + sim_below_now(FILES)) } };
	}
}

/* A VM that is not there yet, as act.c would make it. */
bool sim_edit_clone(const struct core_state *st, const struct core_vm *vm, struct core_command *cmd)
{
	char name[] = { 'v', (char)('0' + sim_below_now(SIM_VMS)), 0 };
	uint32_t number = (uint32_t)(name[1] - '0');

	if (vm->config.disk_count != 1 || core_vm_find(st, name, NULL) ||
	    !sim_policy_alike((unsigned)sim_vm_of(vm->config.name), number))
		return false;
	cmd->kind = CORE_CMD_VM_CLONE;
	core_str_copy(cmd->name, sizeof(cmd->name), vm->config.name);
	core_spec_copy(&cmd->vm, &vm->config);
	core_str_copy(cmd->vm.name, sizeof(cmd->vm.name), name);
	memcpy(cmd->vm.uuid, &sim.now, sizeof(sim.now));
	cmd->volume_names[0][0] = 'd';
	cmd->volume_names[0][1] = (char)('0' + number % sim.volume_count);
	cmd->vm.disks[0].path[0] = 'f';
	cmd->vm.disks[0].path[1] = name[1];
	cmd->vm.nets[0].mac[5] = (uint8_t)name[1];
	return true;
}

void sim_edit_operate(uint8_t node)
{
	const struct core_state *st = &sim.nodes[node].r->st;
	static struct core_command cmd;
	const struct core_vm *vm;

	if (!here() || sim.healed || sim.now < FROM_MS || sim.now < g.next_at || !st->vm_count)
		return;
	if (sim.opt.calm.on && (sim.now < sim.opt.calm.from_ms || g.stuck))
		return;
	g.stuck = sim.opt.calm.on;
	g.next_at = sim.now + EVERY_MS / 2 + sim_below_now(EVERY_MS);
	vm = &st->vms[sim_below_now(st->vm_count)];
	if (vm->state == CORE_VM_UNUSED)
		return;
	memset(&cmd, 0, offsetof(struct core_command, report));
	if (sim.opt.calm.on)
		limit_edit(vm, &cmd);
	else if (sim_below_now(13) < 3 && !sim_edit_clone(st, vm, &cmd))
		return;
	if (cmd.kind) {
		;
	} else if (vm->op.step == CORE_STEP_MOVE && sim_below_now(5) < 3) {
		cmd.kind = sim_below_now(5) ? CORE_CMD_VM_START : CORE_CMD_VM_CANCEL;
		core_str_copy(cmd.name, sizeof(cmd.name), vm->config.name);
	} else if (st->level >= CORE_LEVEL_R3 && sim.plan.world_seed % 5 == 0 && vm->op.step == CORE_STEP_CREATE) {
		cmd.kind = CORE_CMD_TASK;
		cmd.task.id = vm->op.job;
	} else if (st->level >= CORE_LEVEL_R3 && sim.plan.world_seed % 5 == 0 && sim_below_now(23) < 9) {
		firmware_edit(vm, &cmd);
	} else if (sim_below_now(19) < 4) {
		cmd.kind = CORE_CMD_VM_UPDATE;
		core_str_copy(cmd.name, sizeof(cmd.name), vm->config.name);
	} else if (sim_below_now(17) < 5) {
		limit_edit(vm, &cmd);
	} else if (sim_below_now(11) < 6) {
		disk_edit(vm, &cmd);
	} else if (sim_below_now(7) < 3) {
		nets_edit(vm, &cmd);
	} else {
		cmd.kind = CORE_CMD_VM_MACHINE;
		core_str_copy(cmd.vm.name, sizeof(cmd.vm.name), vm->config.name);
		cmd.machine = CORE_SET_MEMORY;
		cmd.vm.memory_mib = 256 + 64 * sim_below_now(8);
	}
	core_command_mean(st, &cmd);
	sim_command(node, PLAN_ACT_NONE, 0, false, &cmd);
}

static void limits_check(const struct core_vm *vm)
{
	int index = sim_vm_of(vm->config.name);
	const struct sim_vm *p = &sim.nodes[vm->node].vms[index];

	if (p->state == SIM_VM_RUNNING && p->generation == vm->generation && g.iops[index][vm->node] != UNTOLD &&
	    g.iops[index][vm->node] != vm->config.disks[0].iops)
		sim_fail("I32: v%d at node %u goes by %u requests a second, not by %u", index, vm->node, g.iops[index][vm->node],
			 vm->config.disks[0].iops);
}

/* A kill by the log's number would spare it. */
static void generation_check(const struct core_vm *vm)
{
	const struct sim_vm *p = &sim.nodes[vm->node].vms[sim_vm_of(vm->config.name)];

	if (p->state == SIM_VM_RUNNING && p->generation > vm->generation)
		sim_fail("I36: VM %s runs at node %u with generation %llu, and the log has %llu", vm->config.name, vm->node,
			 (unsigned long long)p->generation, (unsigned long long)vm->generation);
}

static uint64_t *told(unsigned file)
{
	return &g.told[g.file[file] / SIM_VMS % WRITES];
}

void sim_edit_commit(uint8_t node)
{
	const struct core_state *st = &sim.nodes[node].r->st;
	const struct core_vm *of[SIM_VOLUMES * FILES] = { NULL };

	for (uint16_t i = 0; here() && i < st->vm_count; i++) {
		const struct core_vm *vm = &st->vms[i];

		for (uint8_t d = 1; vm->state != CORE_VM_UNUSED && d < core_disks_held(vm); d++) {
			unsigned file = file_of(st, &vm->config.disks[d]);

			if (vm->config.disks[d].volume == CORE_NONE)
				continue; /* deleted: it is on no volume any more */
			if (of[file])
				sim_fail("I28: node %u: x%u is a disk of VM %s and of VM %s", node, file, of[file]->config.name,
					 vm->config.name);
			of[file] = vm;
			if (st->applied_seq < sim.commit_max || d >= vm->config.disk_count || vm->state == CORE_VM_CREATING ||
			    vm->state == CORE_VM_DELETING)
				continue;
			if (!g.file[file] || (int)(g.file[file] % SIM_VMS) != sim_vm_of(vm->config.name))
				sim_fail("I30: node %u: disk x%u of VM %s is %s", node, file, vm->config.name,
					 g.file[file] ? "another VM's" : "not there");
			else if (g.wrote[file] != *told(file))
				sim_fail("I31: node %u: disk x%u of VM %s is older than what its guest was told", node, file,
					 vm->config.name);
		}
		if (vm->state == CORE_VM_RUNNING && st->applied_seq == sim.commit_max)
			generation_check(vm);
		if (vm->state == CORE_VM_RUNNING && !vm->limits.seq && st->applied_seq == sim.commit_max)
			limits_check(vm);
	}
}

static uint32_t file_bit(const struct core_disk *disk)
{
	return disk->path[0] == 'x' ? 1u << (disk->path[1] - '0') : 0;
}

static void file_new(unsigned file, const char *vm, uint64_t wrote)
{
	g.file[file] = ++g.files * SIM_VMS + (uint64_t)sim_vm_of(vm);
	*told(file) = 0;
	g.wrote[file] = wrote;
}

static uint16_t copy(uint8_t node, const struct sim_run *run, unsigned from, unsigned to)
{
	const struct core_effect *fx = &run->fx;
	bool zeros = fx->flags & CORE_FLAG_FRESH, ours;

	/* What is there can be told only by what is in it. */
	ours = fx->flags & CORE_FLAG_AGAIN && g.file[to] &&
	       (zeros ? g.wrote[to] == ZEROS : g.file[to] == g.file[from] && g.wrote[to] == g.wrote[from]);
	if (fx->flags & CORE_FLAG_FORCE) {
		if (ours)
			g.file[to] = 0;
		return ECANCELED;
	}
	if (g.file[to])
		return ours ? 0 : EEXIST;
	if (zeros) {
		file_new(to, run->name, ZEROS);
	} else {
		g.file[to] = g.file[from];
		g.wrote[to] = g.wrote[from];
	}
	return 0;
}

uint16_t sim_file_do(uint8_t node, const struct sim_run *run)
{
	const struct core_effect *fx = &run->fx;
	const struct core_state *st = &sim.nodes[node].r->st;
	const struct core_vm *vm = &st->vms[fx->vm];
	unsigned file = file_of(st, &vm->config.disks[fx->disk]);

	if (!here() || run->stage == 3)
		return 0;
	switch (fx->kind) {
	case CORE_FX_DISK_CREATE:
		if (g.file[file])
			return fx->flags & CORE_FLAG_AGAIN && g.stamp[file] == core_op_file_tag(&vm->op) ? 0 : EEXIST;
		file_new(file, run->name, 0);
		g.stamp[file] = core_op_file_tag(&vm->op);
		return 0;
	case CORE_FX_DISK_COPY:
		return copy(node, run, file_of(st, &vm->config.disks[vm->op.disk]), file);
	case CORE_FX_DISK_DELETE: /* somebody clears away what was kept */
		g.file[file] = g.stamp[file] = 0;
		return 0;
	}
	return 0;
}

static void files_open(uint8_t node, uint32_t vm, const struct core_state *st, const struct core_vm_config *c)
{
	g.waits[vm][node] = false;
	for (uint8_t d = 0; d < CORE_DISKS_MAX; d++)
		g.uses[vm][node][d] = d && d < c->disk_count ? file_of(st, &c->disks[d]) + 1 : 0;
}

void sim_file_written(uint8_t node, uint32_t vm)
{
	for (uint8_t d = 1; here() && d < CORE_DISKS_MAX && !g.waits[vm][node]; d++) {
		unsigned file = g.uses[vm][node][d] - 1;

		if (!g.uses[vm][node][d])
			continue;
		if (!g.file[file] || (g.file[file] % SIM_VMS) != vm)
			sim_fail("I30: the guest of v%u at node %u writes to x%u, which is deleted", vm, node, file);
		g.wrote[file] = ++*told(file);
	}
}

/* A vmm can open only what its node has attached. */
static bool reaches(uint8_t node, const struct core_state *st, const struct core_disk *disk)
{
	return sim.nodes[node].attached[sim_volume_named(st->volumes[disk->volume].name)];
}

uint16_t sim_file_move(uint8_t node, const struct sim_run *run)
{
	const struct core_state *st = &sim.nodes[node].r->st;
	const struct core_vm_config *c = &st->vms[run->fx.vm].config;
	uint32_t vm = (uint32_t)sim_vm_of(run->name);
	const struct sim_vm *p = &sim.nodes[node].vms[vm];
	unsigned from, to;

	if (run->stage == 3)
		return 0;
	if (p->state != SIM_VM_RUNNING || p->generation != run->fx.generation)
		return ESRCH;
	if (run->fx.kind == CORE_FX_DISK_SETTLE) {
		files_open(node, vm, st, c);
		g.machine[vm][node] &= ~file_bit(&c->disks[c->disk_count]);
		g.machine[vm][node] |= file_bit(&c->disks[run->fx.disk]);
		return 0;
	}
	g.waits[vm][node] = !(run->fx.flags & CORE_FLAG_FORCE) && reaches(node, st, &c->disks[c->disk_count]);
	if (!g.waits[vm][node])
		return ECANCELED;
	from = file_of(st, &c->disks[run->fx.disk]);
	to = file_of(st, &c->disks[c->disk_count]);
	g.file[to] = g.file[from];
	g.wrote[to] = g.wrote[from];
	return 0;
}

void sim_file_stays(uint8_t node, const struct sim_run *run)
{
	g.waits[sim_vm_of(run->name)][node] = false;
}

void sim_machine_made(uint8_t node, uint32_t vm)
{
	const struct core_state *st = &sim.nodes[node].r->st;

	for (uint16_t i = 0; here() && i < st->vm_count; i++) {
		const struct core_vm_config *c = &st->vms[i].config;

		if (st->vms[i].state == CORE_VM_UNUSED || sim_vm_of(c->name) != (int)vm)
			continue;
		g.machine[vm][node] = c->memory_mib << 8 | (c->net_count ? NET_BIT : 0);
		for (uint8_t d = 0; d < c->disk_count; d++)
			g.machine[vm][node] |= file_bit(&c->disks[d]);
		g.iops[vm][node] = c->disks[0].iops;
		files_open(node, vm, st, c);
	}
}

uint16_t sim_machine_limit(uint8_t node, const struct sim_run *run, bool told)
{
	const struct core_state *st = &sim.nodes[node].r->st;
	int vm = sim_vm_of(run->name);
	const struct sim_vm *p = &sim.nodes[node].vms[vm];

	if (!p->state || p->generation != run->fx.generation || run->fx.vm >= st->vm_count)
		return ESRCH;
	g.iops[vm][node] = told ? st->vms[run->fx.vm].config.disks[0].iops : UNTOLD;
	return 0;
}

static void file_plug(unsigned (*uses)[CORE_DISKS_MAX], unsigned file, bool comes)
{
	for (uint8_t d = 1; d < CORE_DISKS_MAX; d++)
		if ((*uses)[d] == file)
			(*uses)[d] = 0;
	for (uint8_t d = 1; d < CORE_DISKS_MAX && comes; d++)
		if (!(*uses)[d]) {
			(*uses)[d] = file;
			return;
		}
}

bool sim_disk_plugged(uint8_t node, const struct sim_run *run)
{
	const struct core_state *st = &sim.nodes[node].r->st;
	const struct core_effect *fx = &run->fx;

	return fx->kind == CORE_FX_DISK_PLUG && fx->vm < st->vm_count &&
	       g.machine[sim_vm_of(run->name)][node] & file_bit(&st->vms[fx->vm].config.disks[fx->disk]);
}

uint16_t sim_machine_plug(uint8_t node, const struct sim_run *run)
{
	const struct core_state *st = &sim.nodes[node].r->st;
	const struct core_effect *fx = &run->fx;
	int vm = sim_vm_of(run->name);
	const struct sim_vm *p = &sim.nodes[node].vms[vm];
	uint32_t bit = fx->vm >= st->vm_count ? 0 : fx->kind == CORE_FX_VM_NETS ? NET_BIT : file_bit(&st->vms[fx->vm].config.disks[fx->disk]);

	if (p->state != SIM_VM_RUNNING || p->generation != fx->generation || !bit)
		return ESRCH;
	if (fx->kind == CORE_FX_DISK_PLUG && !(g.machine[vm][node] & bit) && !reaches(node, st, &st->vms[fx->vm].config.disks[fx->disk]))
		return ENODEV;
	if (fx->kind == CORE_FX_DISK_PLUG && st->vms[fx->vm].config.disks[fx->disk].role)
		sim_fail("I27: the running guest of v%d gets UEFI variables", vm);
	if (fx->kind != CORE_FX_VM_NETS)
		file_plug(&g.uses[vm][node], file_of(st, &st->vms[fx->vm].config.disks[fx->disk]) + 1, fx->kind == CORE_FX_DISK_PLUG);
	if (fx->kind == CORE_FX_DISK_PLUG || (fx->kind == CORE_FX_VM_NETS && st->vms[fx->vm].op.nics.net_count))
		g.machine[vm][node] |= bit;
	else
		g.machine[vm][node] &= ~bit;
	return 0;
}

static void same(uint32_t vm, uint32_t from, uint32_t to, uint8_t node)
{
	if (here() && from != to)
		sim_fail("I27: the guest of v%u goes on at node %u in another machine (%x, %x)", vm, node, from, to);
}

/* One worker does all of them, and ends a successor before it says FAILED: nothing of it is left to happen later. */
uint16_t sim_machine_update(uint8_t node, const struct sim_run *run)
{
	const struct core_effect *fx = &run->fx;
	uint32_t vm = (uint32_t)sim_vm_of(run->name), machine = g.machine[vm][node];
	const struct sim_node *n = &sim.nodes[node];
	const struct sim_vm *p = &n->vms[vm];

	if (run->stage == 3 || (p->state && p->generation == fx->generation))
		return 0;
	if (p->state != SIM_VM_RUNNING || p->generation != fx->term || n->killed || fx->generation <= n->killed_up_to[vm])
		return ESRCH;
	/* clusterd copies the configuration when the effect begins.  After a fence, the state may have the next start's. */
	if (!n->r->st.nodes[node].over)
		sim_machine_made(node, vm);
	same(vm, machine, g.machine[vm][node], node);
	sim_writes_end(node, vm, false);
	sim_process_set(node, vm, SIM_VM_RUNNING, fx->generation);
	sim.held_generation[vm][node] = fx->generation;
	if (fx->generation > sim.top_generation[vm])
		sim.top_generation[vm] = fx->generation;
	return 0;
}

void sim_machine_read(uint8_t node, uint16_t vm)
{
	const struct core_state *st = &sim.nodes[node].r->st;
	uint16_t from = vm < st->vm_count && st->vms[vm].state == CORE_VM_CREATING ? st->vms[vm].from : 0;
	int of = from && !st->vms[vm].from_running ? sim_vm_of(st->vms[from - 1].config.name) : -1;

	if (vm < st->vm_count && st->vms[vm].op.step == CORE_STEP_MOVE && !st->vms[vm].op.move.stage)
		of = sim_vm_of(st->vms[vm].config.name);
	for (uint8_t id = 1; id <= sim.count && of >= 0; id++)
		if (sim.nodes[id].vms[of].state == SIM_VM_RUNNING && sim_lease_holds(id))
			sim_fail("I29: node %u copies the disk of v%d, which runs at node %u", node, of, id);
}

void sim_machine_sent(uint32_t vm, uint8_t from, uint8_t to)
{
	same(vm, g.machine[vm][from], g.machine[vm][to], to);
}

void sim_machine_saved(uint32_t vm, uint8_t node)
{
	g.image[vm] = g.machine[vm][node];
}

void sim_machine_restored(uint32_t vm, uint8_t node)
{
	same(vm, g.image[vm], g.machine[vm][node], node);
}
