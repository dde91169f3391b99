/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The digest of the configuration, and who changed what; see edits.h.
 *
 * Objects are summed up, not chained: which slot one has does not matter.  What a later release adds to `config export` belongs
 * in here, behind its level.
 */
#include "clusterd/core/coder.h"
#include "clusterd/core/capacity/idle.h"
#include "clusterd/core/internal.h"
#include "clusterd/core/service/services.h"
#include "clusterd/core/vm/checkpoint_description.h"
#include "clusterd/core/vm/settings/field.h"
#include "clusterd/core/vm/settings/media.h"

#include <errno.h>
#include <string.h>

#define SHOWN 3u /* changes in a refusal */

/* ---- the digest ----------------------------------------------------------------------------- */

static uint64_t text(uint64_t hash, const char *s)
{
	return cl_hash64(hash, s, strlen(s) + 1);
}

static uint64_t number(uint64_t hash, uint64_t n)
{
	uint8_t bytes[8];

	for (unsigned i = 0; i < sizeof(bytes); i++)
		bytes[i] = (uint8_t)(n >> 8 * i);
	return cl_hash64(hash, bytes, sizeof(bytes));
}

static uint64_t node_digest(const struct core_node *n)
{
	uint64_t hash = text(number(CORE_OBJECT_NODE, n->id), n->name);

	return text(text(hash, n->address), n->vm_address);
}

static uint64_t volume_digest(const struct core_volume *v)
{
	uint64_t hash = text(text(CORE_OBJECT_VOLUME, v->name), v->lun);

	return cl_hash64(number(hash, v->size_bytes), v->uuid, sizeof(v->uuid));
}

static uint64_t policy_digest(const struct core_state *st, const struct core_vm_policy *policy)
{
	uint8_t bytes[512];
	struct cl_writer w;
	struct coder c = { .w = &w };
	long len;

	cl_writer_init(&w, bytes, sizeof(bytes));
	core_policy_code(&c, (struct core_vm_policy *)policy, core_policy_fields(st->level)); /* a writer changes nothing */
	len = cl_writer_done(&w);
	return len < 0 ? 0 : cl_hash64(0, bytes, (size_t)len);
}

static uint64_t hardware_digest(const struct core_vm_config *v, uint64_t hash)
{
	for (uint8_t i = 0; i < v->disk_count; i++) {
		struct core_disk configured = v->disks[i];

		configured.virtual_bytes = 0;
		hash = core_fields_hash(CORE_SCOPE_DISK, &configured, hash);
	}
	for (uint8_t i = 0; i < v->net_count; i++)
		hash = core_fields_hash(CORE_SCOPE_NIC, &v->nets[i], hash);
	return core_fields_hash(CORE_SCOPE_VM, v, hash);
}

uint64_t core_vm_digest(const struct core_state *st, const struct core_vm *vm)
{
	const struct core_vm_config *v = &vm->config;
	uint64_t hash = text(CORE_OBJECT_VM, v->name);

	if (vm->state == CORE_VM_UNUSED || vm->state == CORE_VM_DELETING)
		return 0;
	hash = cl_hash64(hash, v->uuid, sizeof(v->uuid));
	hash = number(number(hash, v->memory_mib), v->cpus);
	if (v->options) /* none below CORE_LEVEL_R2 */
		hash = number(hash, v->options);
	hash = text(text(text(hash, v->kernel), v->initrd), v->append);
	for (uint8_t i = 0; i < v->disk_count; i++) {
		const struct core_disk *d = &v->disks[i];

		hash = text(hash, d->volume < st->volume_count ? st->volumes[d->volume].name : "");
		hash = number(text(hash, d->path), d->size_bytes << 1 | d->readonly);
		if (d->iops || d->mbps)
			hash = number(number(hash, d->iops), d->mbps);
		if (d->role) /* none below CORE_LEVEL_R2 */
			hash = number(hash, d->role);
	}
	for (uint8_t i = 0; i < v->net_count; i++) {
		hash = cl_hash64(text(hash, v->nets[i].network), v->nets[i].mac, sizeof(v->nets[i].mac));
		if (v->nets[i].mtu || v->nets[i].queues)
			hash = number(number(hash, v->nets[i].mtu), v->nets[i].queues);
	}
	for (uint8_t i = 0; i < vm->layers.count; i++) {
		hash = number(text(hash, vm->layers.list[i].name), vm->layers.list[i].file);
		if (vm->layers.list[i].description_bytes)
			hash = text(hash, core_description_of(&vm->layers, i));
	}
	if (st->level < CORE_LEVEL_R3)
		return number(hash, policy_digest(st, &vm->policy));
	if (vm->pending.set)
		hash = hardware_digest(core_pending_hardware(&vm->pending), number(hash, vm->pending.set));
	return core_fields_hash(CORE_SCOPE_POLICY, &vm->policy, hardware_digest(v, core_media_hash(vm, hash)));
}

static uint64_t device_digest(const struct core_device_config *d)
{
	uint64_t hash = text(text(text(CORE_EDITS_MAX, d->name), d->agent), d->parameters);

	hash = number(number(number(hash, d->level), d->timeout_ms), d->delay_ms);
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (d->nodes & CORE_NODE_BIT(id))
			hash = text(number(hash, id), d->plugs[id - 1]);
	return hash;
}

static uint64_t service_digest(const struct core_service_config *config)
{
	uint8_t bytes[sizeof(*config) + 64]; /* room for the lengths of its strings */
	struct cl_writer w;
	struct coder c = { .w = &w };
	long len;

	cl_writer_init(&w, bytes, sizeof(bytes));
	core_service_code(&c, (struct core_service_config *)config); /* a writer changes nothing */
	len = cl_writer_done(&w);
	return len < 0 ? 0 : cl_hash64(CORE_OBJECT_SERVICE, bytes, (size_t)len);
}

uint64_t core_config_digest(const struct core_state *st)
{
	uint64_t sum = cl_hash64(text(number(0, st->level), st->name), st->uuid, sizeof(st->uuid));

	for (unsigned i = 0; i < core_setting_count_at(st->level); i++)
		sum = number(sum, core_setting_get(st, i));
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (core_nodes_in(st) & CORE_NODE_BIT(id))
			sum += node_digest(&st->nodes[id]);
	for (uint16_t i = 0; i < st->volume_count; i++)
		if (st->volumes[i].state != CORE_VOLUME_UNUSED)
			sum += volume_digest(&st->volumes[i]);
	for (uint16_t i = 0; i < st->vm_count; i++)
		sum += core_vm_is_idle(st, i) && st->summaries[i].digest ? st->summaries[i].digest : core_vm_digest(st, &st->vms[i]);
	for (uint8_t i = 0; i < st->device_count; i++)
		if (st->devices[i].config.name[0])
			sum += device_digest(&st->devices[i].config);
	for (uint16_t i = 0; i < st->service_count; i++)
		if (st->services[i].state != CORE_SERVICE_UNUSED && !st->services[i].remove)
			sum += service_digest(&st->services[i].config);
	for (uint16_t i = 0; i < st->networks.count; i++)
		sum += core_fields_hash(CORE_SCOPE_NETDEF, &st->netdefs[i], text(0, st->netdefs[i].name));
	for (const struct core_protect *p = st->protects; p < st->protects + st->protect_count; p++)
		sum += p->kind < CORE_PROTECT_OUTGOING ? core_protect_digest(p) : 0;
	return sum ? sum : 1;
}

/* ---- who changed what ----------------------------------------------------------------------- */

static const struct core_edit *edit_before(const struct core_edits *e, uint32_t back)
{
	return &e->last[(e->next + CORE_EDITS_MAX - back) % CORE_EDITS_MAX];
}

/* What runs where is no configuration, and the digest of a thousand VMs takes a while. */
static bool is_edit(uint8_t kind)
{
	return kind != CORE_CMD_BATCH_PART && kind != CORE_CMD_VM_START && kind != CORE_CMD_VM_STOP && kind != CORE_CMD_VM_POWER &&
	       kind != CORE_CMD_VM_STOP_TIMED &&
	       kind != CORE_CMD_VM_MIGRATE && kind != CORE_CMD_VM_MEMORY;
}

static const char *added_name(const struct core_command *cmd)
{
	if (cmd->vm.name[0])
		return cmd->vm.name;
	if (cmd->service.name[0])
		return cmd->service.name;
	return cmd->device.name[0] ? cmd->device.name : cmd->name;
}

void core_edit_add(struct core_state *st, uint8_t kind, const char *name)
{
	struct core_edits *e = &st->edits;
	struct core_edit *edit = &e->last[e->next];
	uint64_t digest;

	if (st->level < CORE_LEVEL_R2)
		return;
	for (uint16_t i = 0; i < st->vm_count; i++)
		if (core_vm_is_idle(st, i) && st->summaries[i].used && !st->summaries[i].digest)
			st->summaries[i].digest = core_vm_digest(st, &st->vms[i]);
	digest = core_config_digest(st);
	if (digest == edit_before(e, 1)->digest)
		return;
	e->next = (e->next + 1) % CORE_EDITS_MAX;
	memset(edit, 0, sizeof(*edit));
	edit->seq = st->applied_seq;
	edit->wall_ms = st->wall_ms;
	edit->digest = digest;
	edit->kind = kind;
	core_str_copy(edit->name, sizeof(edit->name), name);
}

void core_edit_note(struct core_state *st, const struct core_command *cmd)
{
	if (is_edit(cmd->kind))
		core_edit_add(st, cmd->kind, added_name(cmd));
}

/* "vm-set web 3 min ago, cluster-set 1 min ago": what came after the configuration had that digest, the last of it. */
static void since_add(struct core_text *t, const struct core_state *st, uint64_t digest)
{
	uint32_t count = 0;

	while (count < CORE_EDITS_MAX && edit_before(&st->edits, count + 1)->seq &&
	       edit_before(&st->edits, count + 1)->digest != digest)
		count++;
	if (count)
		core_text_add(t, ": ");
	for (uint32_t i = count < SHOWN ? count : SHOWN; i; i--) {
		const struct core_edit *edit = edit_before(&st->edits, i);

		core_text_add(t, core_command_name(edit->kind));
		core_text_add(t, edit->name[0] ? " " : "");
		core_text_add(t, edit->name);
		core_text_add(t, " ");
		core_text_u64(t, (st->wall_ms - edit->wall_ms) / 60000);
		core_text_add(t, i > 1 ? " min ago, " : " min ago");
	}
}

void core_unchanged_check(const struct core_state *st, uint64_t digest, struct core_answer *ans)
{
	struct core_text t;

	if (!digest || digest == core_config_digest(st))
		return;
	core_answer_refuse(ans, CL_REASON_STALE);
	core_text_init(&t, ans->text, sizeof(ans->text));
	core_text_add(&t, "nothing was changed: the configuration was modified in the meantime");
	since_add(&t, st, digest);
}

void core_edits_code(struct coder *c, struct core_edits *e)
{
	code_u32(c, &e->next);
	if (c->r && e->next >= CORE_EDITS_MAX) {
		c->r->bad = true;
		e->next = 0;
	}
	for (unsigned i = 0; i < CORE_EDITS_MAX; i++) {
		struct core_edit *edit = &e->last[i];

		code_u64(c, &edit->seq);
		code_u64(c, &edit->wall_ms);
		code_u64(c, &edit->digest);
		code_u8(c, &edit->kind);
		CODE_STR(c, edit->name);
	}
}
