/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See vm_positional.h. */
#include "clusterd/core/compat/vm_positional.h"

#include "clusterd/core/internal.h"

/* Flags above the largest size; zero below CORE_LEVEL_R2. */
#define DISK_READONLY (1ull << 63)
#define DISK_LIMITED  (1ull << 62) /* its limits follow */
#define DISK_ROLE     60
#define DISK_HAS_ID   (1ull << 59) /* its id follows; nobody sets it before CORE_LEVEL_R3 */
#define DISK_BITS     (15ull << DISK_ROLE | DISK_HAS_ID)

static void disk_size_code(struct coder *c, struct core_disk *disk)
{
	bool limited = disk->iops || disk->mbps;
	uint64_t v = disk->size_bytes | (disk->readonly ? DISK_READONLY : 0) |
		     (limited ? DISK_LIMITED : 0) | (uint64_t)disk->role << DISK_ROLE;

	v |= disk->id ? DISK_HAS_ID : 0;
	code_u64(c, &v);
	if (v & DISK_HAS_ID)
		code_u32(c, &disk->id);
	else
		disk->id = 0;
	if (c->r && v & DISK_HAS_ID && !disk->id)
		c->r->bad = true;
	disk->readonly = (v & DISK_READONLY) != 0;
	disk->role = (uint8_t)(v >> DISK_ROLE & 3);
	disk->size_bytes = v & ~DISK_BITS;
	if (c->r && disk->role >= CORE_DISK_ROLES)
		c->r->bad = true;
	if (!(v & DISK_LIMITED)) {
		disk->iops = disk->mbps = 0;
		return;
	}
	code_u32(c, &disk->iops);
	code_u32(c, &disk->mbps);
	if (c->r && ((!disk->iops && !disk->mbps) || disk->iops > CORE_IOPS_MAX ||
		     disk->mbps > CORE_MBPS_MAX))
		c->r->bad = true;
}

/* Flags above the largest size; zero below CORE_LEVEL_R2. */
#define OPTIONS_SHIFT 28

static void memory_code(struct coder *c, struct core_vm_config *v)
{
	uint32_t n = v->memory_mib | (uint32_t)v->options << OPTIONS_SHIFT;

	code_u32(c, &n);
	v->options = (uint8_t)(n >> OPTIONS_SHIFT);
	v->memory_mib = n & ((1u << OPTIONS_SHIFT) - 1);
	if (c->r && v->options > CORE_VM_OPTIONS)
		c->r->bad = true;
}

static void hardware_code(struct coder *c, struct core_vm_config *v)
{
	CODE_STR(c, v->name);
	code_bytes(c, v->uuid, sizeof(v->uuid));
	memory_code(c, v);
	code_u16(c, &v->cpus);
	CODE_STR(c, v->kernel);
	CODE_STR(c, v->initrd);
	CODE_STR(c, v->append);
	code_device_counts(c, v, CORE_DISKS_R2, CORE_NETS_R2);
}

void core_positional_command_code(struct coder *c, struct core_command *cmd)
{
	struct core_vm_config *v = core_spec(&cmd->vm);
	uint8_t i;

	hardware_code(c, v);
	if (c->r && v->memory_mib > 1u << 24)
		c->r->bad = true;
	for (i = 0; i < v->disk_count; i++) {
		CODE_STR(c, cmd->volume_names[i]);
		CODE_STR(c, v->disks[i].path);
		disk_size_code(c, &v->disks[i]);
		if (c->r)
			v->disks[i].volume = CORE_NONE;
	}
	for (i = 0; i < v->net_count; i++) {
		CODE_STR(c, v->nets[i].network);
		code_bytes(c, v->nets[i].mac, sizeof(v->nets[i].mac));
	}
}

void core_positional_grow_code(struct coder *c, struct core_grow *g)
{
	code_u64(c, &g->size_bytes);
	if (!g->size_bytes)
		return;
	code_limit8(c, &g->disk, CORE_DISKS_MAX - 1);
	code_bool(c, &g->there);
	code_u64(c, &g->job);
	code_u64(c, &g->retry_ms);
	code_u64(c, &g->wrong_ms);
}

void core_positional_limits_code(struct coder *c, struct core_limits *l)
{
	code_u64(c, &l->seq);
	if (!l->seq)
		return;
	code_u64(c, &l->retry_ms);
	code_u64(c, &l->wrong_ms);
}

static void code_disk(struct coder *c, struct core_disk *disk)
{
	code_limit16(c, &disk->volume, CORE_VOLUMES_MAX - 1);
	CODE_STR(c, disk->path);
	disk_size_code(c, disk);
	code_bool(c, &disk->created);
}

static void code_net(struct coder *c, struct core_net *net, uint32_t level)
{
	CODE_STR(c, net->network);
	code_bytes(c, net->mac, sizeof(net->mac));
	if (level < CORE_LEVEL_R2)
		return;
	code_limit16(c, &net->mtu, CL_MTU_MAX);
	code_limit8(c, &net->queues, CL_NET_QUEUES_MAX);
}

void core_positional_op_code(struct coder *c, struct core_vm *vm)
{
	struct core_vm_op *a = &vm->op;

	code_limit8(c, &a->step, CORE_STEP_REMAKE);
	if (!a->step)
		return;
	if (a->step >= CORE_STEP_RENAME || a->step == CORE_STEP_UNPLUG) {
		code_limit8(c, &a->disk, CORE_DISKS_MAX);
		code_bool(c, &a->keep);
		code_limit8(c, &a->files.layer, CORE_LAYERS_MAX);
		code_bool(c, &a->files.live);
		code_u64(c, &a->generation);
		CODE_STR(c, a->files.name);
	} else if (a->step == CORE_STEP_NETS) {
		code_limit8(c, &a->nics.net_count, CORE_NETS_MAX);
		for (uint8_t i = 0; i < a->nics.net_count; i++) {
			code_net(c, &a->nics.nets[i], CORE_LEVEL_R2);
			code_bool(c, &a->nics.nets[i].bay);
		}
	} else {
		code_disk(c, &vm->config.disks[vm->config.disk_count]);
		code_limit8(c, &vm->config.disks[vm->config.disk_count].bay, CORE_BAYS);
		code_limit8(c, &a->disk, CORE_DISKS_MAX - 1);
		code_bool(c, &a->keep);
		code_bool(c, &a->move.cancel);
		code_bool(c, &a->move.moved);
		code_limit8(c, &a->move.stage, CORE_MOVE_TELL);
		code_limit8(c, &a->move.node, CL_NODES_MAX);
		code_u64(c, &a->generation);
		code_u32(c, &a->move.mbps);
	}
	code_bool(c, &a->again);
	code_u64(c, &a->job);
	code_u64(c, &a->retry_ms);
	code_u64(c, &a->wrong_ms);
}

void core_positional_settings_code(struct coder *c, struct core_vm *vm, uint32_t level)
{
	struct core_vm_config *v = &vm->config;
	uint8_t i;

	if (c->r)
		core_policy_default(&vm->policy);
	core_policy_code(c, &vm->policy, core_policy_fields(level));
	hardware_code(c, v);
	for (i = 0; i < v->disk_count; i++)
		code_disk(c, &v->disks[i]);
	for (i = 0; i < v->net_count; i++)
		code_net(c, &v->nets[i], level);
}
