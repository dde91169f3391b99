/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The replicated state as JSON (docs/formats/ipc.md).  Only reads.  Numbers
 * that may not fit into a double, such as keys, are hex strings.
 */
#include "clusterd/requests/view.h"
#include "clusterd/requests/vm_condition.h"

#include <stdio.h>
#include <string.h>

#include "clusterd/admission/admission.h"
#include "clusterd/balance/balance.h"
#include "clusterd/balance/progress.h"
#include "clusterd/config/export_json.h"
#include "clusterd/config/protect_json.h"
#include "clusterd/drill/drill.h"
#include "clusterd/core/tolerance/tolerance.h"
#include "clusterd/core/vm/sharing/sharing.h"
#include "clusterd/vms/moves.h"
#include "clusterd/config/config_json.h"
#include "clusterd/config/field_json.h"
#include "clusterd/config/resource_json.h"
#include "clusterd/config/guest_os.h"
#include "clusterd/config/policy_json.h"
#include "clusterd/config/settings_json.h"
#include "clusterd/core/explain/reason_code.h"
#include "clusterd/core/vm/machine_type.h"
#include "clusterd/core/vm/settings/pending.h"
#include "clusterd/core/vm/place.h"
#include "clusterd/core/vm/settings/media.h"
#include "clusterd/daemon.h"
#include "clusterd/health/keeper.h"
#include "clusterd/host/host.h"
#include "clusterd/requests/access/access_requests.h"
#include "clusterd/requests/failover_view.h"
#include "clusterd/requests/request.h"
#include "clusterd/system/node_file.h"
#include "clusterd/volumes/csvd.h"
#include "clusterd/volumes/leases.h"
#include "clusterd/core/volume/space.h"
#include "clusterd/core/vm/disk_size.h"
#include "clusterd/core/explain/text.h"
#include "clusterd/core/vm/checkpoint_description.h"
#include "clusterd/requests/tolerance_view.h"

/* "" -> null */
static json_t *text_or_null(const char *text)
{
	return text && text[0] ? json_string(text) : json_null();
}

static const char *node_name(const struct core_state *st, uint8_t id)
{
	return id >= 1 && id <= CL_NODES_MAX ? st->nodes[id].name : "";
}

static json_t *cause_text(const struct core_state *st, const struct core_cause *cause)
{
	char text[2 * CORE_TEXT_MAX];

	core_cause_render(st, cause, text, sizeof(text));
	return json_string(text);
}

static json_t *hex64(uint64_t value)
{
	char text[20];

	snprintf(text, sizeof(text), "%016llx", (unsigned long long)value);
	return json_string(text);
}

/* corosync's links to that node, as this one has them; connected null: not known. */
static json_t *node_links(const struct cd *cd, uint8_t id)
{
	const struct core_node *n = &cd_state(cd)->nodes[id];
	json_t *list = json_array();

	for (unsigned i = 0; i < CORE_LINKS_MAX && core_node_link(n, i)[0]; i++) {
		struct cd_knet_link link = cd_host_link(cd, id, i);

		json_array_append_new(list, json_pack("{s:s s:o s:b s:I}", "address", core_node_link(n, i), "connected",
						      link.known ? json_boolean(link.connected) : json_null(), "used",
						      i < core_links_used(cd_state(cd)), "latency_us",
						      (json_int_t)link.latency_us));
	}
	return list;
}

static json_t *node_certs(const struct core_certs *certs)
{
	return !certs->end_s ? json_null() :
			       json_pack("{s:I s:I s:b s:b}", "end_s", (json_int_t)certs->end_s, "ca_end_s",
					 (json_int_t)certs->ca_end_s, "ca_key", certs->ca_key, "soon", certs->soon);
}

/* The level that a set of features is of, as "AMD x86-64-v3"; null: it is not known. */
static json_t *view_processor(const struct cl_cpu *cpu)
{
	const char *level = cl_cpu_is(cpu, CL_CPU_V3) ? "x86-64-v3" : cl_cpu_is(cpu, CL_CPU_V2) ? "x86-64-v2" : "x86-64-v1";

	return cpu->vendor ? json_sprintf("%s %s", cl_cpu_vendor_name(cpu->vendor), level) : json_null();
}

/* Below CORE_LEVEL_R5 the log has only the highest level that a node knows, which names its release. */
static json_t *node_version(const struct cd *cd, const struct core_node *n)
{
	if (n->id == cd->self->id)
		return json_string(cd->version);
	if (n->version[0])
		return json_string(n->version);
	return n->level ? json_sprintf("0.%u", n->level) : NULL;
}

json_t *cd_view_node(struct cd *cd, uint8_t id)
{
	const struct core_state *st = cd_state(cd);
	const struct core_node *n = &st->nodes[id];
	const char *warning = id == cd->self->id ? cd_health_warning() : st->alive & CORE_NODE_BIT(id) ? n->warning : "";

	return json_pack("{s:i s:s s:s s:s s:b s:b s:I s:o s:s s:I s:I s:i s:o s:I s:b s:b s:b s:i s:i s:o s:I s:o s:o s:o s:b s:b s:s s:o s:s? s:o?}",
			 "id", id, "name", n->name, "address", n->address, "state",
			 core_node_state_name(n->state), "self", id == cd->self->id, "voter",
			 n->voter, "incarnation", (json_int_t)n->incarnation, "pr_key",
			 hex64(n->pr_key), "proof", core_proof_name(n->proof), "memory_mib",
			 (json_int_t)n->memory_mib, "used_mib",
			 (json_int_t)core_node_used_mib(st, id), "cpus", n->cpus, "reason",
			 cause_text(st, &n->cause), "since_ms",
			 (json_int_t)cd_host_node_age_ms(cd, id), "pause", n->pause, "drain", n->drain, "corosync",
			 (st->alive & CORE_NODE_BIT(id)) != 0, "level", (int)n->level, "losses",
			 (int)n->losses, "space", n->space.reason ? cause_text(st, &n->space) : json_null(),
			 "admission", (json_int_t)n->admission, "links", node_links(cd, id),
			 "certificates", node_certs(&n->certs), "processor", view_processor(&n->cpu),
			 "shutdown", n->shutdown != CORE_SHUTDOWN_NONE, "keep_out", n->keep_out, "reason_code", core_reason_code(&n->cause),
			 "fast_failover", cd_failover_node_json(st, id), "warning", warning[0] ? warning : NULL,
			 "version", node_version(cd, n));
}

static json_t *volume_local(const struct cd *cd, const char *name)
{
	const json_t *here = cd_csvd_volume(cd, name);

	return here ? cd_csvd_volume_view(cd, here) : json_null();
}

/* Bytes of a volume's file system, or null: this node does not know. */
static json_t *space_of(const struct cd *cd, const char *name, bool used)
{
	const json_t *space = cd_csvd_space(cd, name);
	json_int_t total = json_integer_value(json_object_get(space, "total"));
	json_int_t room = json_integer_value(json_object_get(space, "free"));

	if (!space)
		return json_null();
	return json_integer(used ? total - room : room);
}

/* [{node, since_s}]: the nodes that cannot reach the LUN; since_s is Unix time, or null where unknown. */
static json_t *volume_unreachable(const struct core_state *st, const struct core_volume *v)
{
	json_t *list = json_array();

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		json_int_t since_s = (json_int_t)(v->outage.since_wall_ms[id] / 1000);

		if (v->mute & CORE_NODE_BIT(id))
			json_array_append_new(list, json_pack("{s:s s:b s:o}", "node", st->nodes[id].name, "redirected", core_redirect_active(v, id), "since_s",
							      since_s ? json_integer(since_s) : json_null()));
	}
	return list;
}

json_t *cd_view_volume(struct cd *cd, uint16_t index)
{
	const struct core_state *st = cd_state(cd);
	const struct core_volume *v = &st->volumes[index];
	char uuid[CD_UUID_TEXT];

	cd_uuid_text(v->uuid, uuid);
	return json_pack(
		"{s:s s:s s:s s:I s:o s:o s:s s:o s:I s:o s:o s:o s:o s:I s:o s:b s:o s:b s:b s:s s:s s:I}", "name", v->name,
		"uuid", uuid, "lun", v->lun, "size", (json_int_t)v->size_bytes, "used",
		space_of(cd, v->name, true), "free", space_of(cd, v->name, false), "state",
		core_volume_state_name(v->state), "owner", text_or_null(node_name(st, v->owner)),
		"term", (json_int_t)v->term, "attached", cd_view_node_names(st, v->attached), "registered",
		cd_view_node_names(st, v->registered), "mute", cd_view_node_names(st, v->mute), "reason", cause_text(st, &v->cause), "since_ms",
		(json_int_t)cd_host_volume_age_ms(cd, index), "local", volume_local(cd, v->name), "pass_through", v->raw,
		"unreachable", volume_unreachable(st, v), "outage", v->outage.total,
		"reconnecting", st->level >= CORE_LEVEL_R3 && core_outage_waits(st, v), "reason_code", core_reason_code(&v->cause),
		"mode", core_mode_name(v->access.mode), "provisioned", (json_int_t)core_volume_provisioned(st, index));
}

static json_t *reservation_json(const struct core_state *st, const struct core_disk *d)
{
	static const char *const names[] = { "none", "read", "write" };
	struct core_sharers sharers;

	core_sharers_find(st, d, &sharers);
	return json_pack("{s:o s:i s:s s:s}", "key", json_sprintf("%#.0llx", (unsigned long long)d->share.initiator.key), "type", d->share.initiator.type,
			 "access", names[d->share.granted], "waits_for", sharers.due ? st->nodes[__builtin_ctz(sharers.due) + 1].name : "");
}

static json_t *vm_disks(const struct core_state *st, const struct core_vm *vm)
{
	const struct core_vm_config *config = &vm->config;
	json_t *list = json_array();

	for (uint8_t i = 0; i < config->disk_count; i++) {
		const struct core_disk *d = &config->disks[i];
		char serial[CORE_DISK_SERIAL_BYTES];

		json_array_append_new(list,
				      json_pack("{s:o s:b s:b s:b}", "volume",
						d->volume < CORE_VOLUMES_MAX
							? json_string(st->volumes[d->volume].name)
							: json_null(),
						"nvram", d->role == CORE_DISK_NVRAM, "cdrom",
						core_disk_cdrom(d->role), "first", d->role == CORE_DISK_CDROM_FIRST));
		for (const struct core_field *f = core_fields(CORE_SCOPE_DISK); f->tag; f++)
			if (f->key)
				json_object_set_new(json_array_get(list, i), f->key, cd_setting_json(st, f, d));
		if (d->virtual_bytes)
			json_object_set_new(json_array_get(list, i), "virtual_size", json_integer((json_int_t)d->virtual_bytes));
		if (d->shared)
			json_object_set_new(json_array_get(list, i), "reservation", reservation_json(st, d));
		core_disk_serial(config, i, serial);
		if (vm->machine_version && !d->role)
			json_object_set_new(json_array_get(list, i), "serial", json_string(serial));
	}
	if (vm->grow.size_bytes)
		json_object_set_new(json_array_get(list, vm->grow.disk), "grows_to", json_integer((json_int_t)vm->grow.size_bytes));
	if (vm->op.step == CORE_STEP_MOVE && !vm->op.move.moved)
		json_object_set_new(json_array_get(list, vm->op.disk), "moves_to",
				    json_pack("{s:s s:s}", "volume", st->volumes[config->disks[config->disk_count].volume].name, "path",
					      config->disks[config->disk_count].path));
	return list;
}

/* The checkpoint that a layer stands on, in the end: one that was deleted, and is not merged yet, has no name. */
static const char *checkpoint_below(const struct core_layers *l, uint8_t at)
{
	for (at = core_layer_below(l, at); at < l->count; at = core_layer_below(l, at))
		if (l->list[at].name[0])
			return l->list[at].name;
	return "";
}

static json_t *vm_checkpoints(const struct core_layers *l)
{
	json_t *list = json_array();

	for (uint8_t i = 0; i < l->count; i++)
		if (l->list[i].name[0])
			json_array_append_new(list, json_pack("{s:s s:s s:I s:b s:b s:s}", "name", l->list[i].name, "on", checkpoint_below(l, i), "ts_ms",
							      (json_int_t)l->list[i].wall_ms, "memory", l->list[i].memory != 0,
							      "settings", l->list[i].settings_bytes != 0, "description", core_description_of(l, i)));
	return list;
}

/* The numbers of each disk's files: all of them, and those that make up its current state from the base upwards. */
static json_t *vm_layers(const struct core_state *st, const struct core_vm *vm)
{
	const struct core_layers *l = &vm->layers;
	json_t *files = json_array(), *chain = json_array(), *qcow2 = json_array();

	for (uint8_t i = 0; i < l->count; i++) {
		json_array_append_new(files, json_integer(core_layer_number(l->list[i].file)));
		if (l->list[i].file & CORE_LAYER_QCOW2)
			json_array_append(qcow2, json_array_get(files, i));
	}
	for (uint8_t at = l->current; at < l->count; at = core_layer_below(l, at))
		json_array_insert_new(chain, 0, json_integer(core_layer_number(l->list[at].file)));
	return json_pack("{s:o s:o s:o s:b}", "files", files, "chain", chain, "qcow2", qcow2, "busy", vm->op.step || vm->grow.size_bytes || core_vm_held(st, vm));
}

static json_t *vm_merge(const struct core_state *st, const struct core_vm *vm)
{
	const enum core_merge_state state = core_merge_state(st, vm);
	const struct core_merge *m = &vm->merge;
	char text[CORE_TEXT_MAX + CORE_PATH_MAX];
	struct core_text t;
	json_t *json;

	if (state == CORE_MERGE_NONE)
		return json_null();
	core_text_init(&t, text, sizeof(text));
	core_merge_explain(&t, st, vm);
	json = json_pack("{s:s s:I s:s}", "state", core_merge_state_name(state), "mbps", (json_int_t)m->mbps, "text", text);
	if (core_merge_has_progress(vm))
		json_object_update_new(json, json_pack("{s:i s:I s:I s:I}", "disk", m->disk, "total", (json_int_t)m->total_bytes, "left", (json_int_t)m->left_bytes,
						       "rate", state == CORE_MERGE_RUNNING ? (json_int_t)m->rate_kib << 10 : 0));
	return json;
}

static json_t *view_migration(const struct cd *cd, uint16_t index)
{
	const struct core_state *st = cd_state(cd);
	const struct core_migration *m = &st->vms[index].migration;

	if (!m->phase && cd_moves_node(&st->vms[index]))
		return json_pack("{s:s s:b s:s s:s s:s s:o}", "phase", "disk", "quick", 0, "rung", core_rung_name(CORE_RUNG_LIVE), "source",
				 node_name(st, cd_moves_node(&st->vms[index])), "target", "", "progress", cd_progress_json(cd, index));
	if (!m->phase)
		return json_null();
	return json_pack("{s:s s:b s:s s:s s:s s:o s:o*}", "phase", core_migration_phase_name(m->phase), "quick", m->quick, "rung",
			 core_rung_name(m->rung), "source", node_name(st, m->source), "target", node_name(st, m->target), "progress",
			 cd_progress_json(cd, index), "takeover", core_vm_is_taken_over(&st->vms[index]) ? json_true() : NULL);
}

json_t *cd_view_vms_of(const struct cd *cd, uint8_t node, bool away)
{
	const struct core_state *st = cd_state(cd);
	json_t *list = json_array();

	for (uint16_t i = 0; i < st->vm_count; i++) {
		const struct core_vm *vm = &st->vms[i];

		if (vm->state != CORE_VM_UNUSED && (away ? vm->home == node && vm->node != node && vm->run : vm->copies && vm->node == node))
			json_array_append_new(list, json_pack("{s:s s:o s:o}", "name", vm->config.name, "migration", view_migration(cd, i),
							      "reason", cause_text(st, &vm->cause)));
	}
	return list;
}

static bool start_pending(const struct core_vm *vm)
{
	return vm->run && (vm->state == CORE_VM_WAITING || vm->state == CORE_VM_STOPPING || vm->state == CORE_VM_UNKNOWN);
}

static json_t *vm_pending(const struct core_state *st, const struct core_vm *vm)
{
	const struct core_pending *pending = &vm->pending;
	json_t *json = cd_fields_json(st, CORE_SCOPE_VM, core_pending_hardware(pending), pending->set);
	const struct core_medium *iso = core_media_pending(vm, CORE_MEDIA_CD), *nvram = core_media_pending(vm, CORE_MEDIA_FIRMWARE);
	const struct core_medium *seed = core_media_pending(vm, CORE_MEDIA_SEED);

	if (seed)
		json_object_set_new(json, "seed", json_sprintf("%s/%s", seed->volume, seed->disk.path));
	if (iso)
		json_object_set_new(json, "cdrom", iso->disk.path[0] ? json_sprintf("%s/%s", iso->volume, iso->disk.path) : json_string("none"));
	if (nvram)
		json_object_set_new(json, "firmware", json_string(nvram->disk.path[0] ? "uefi" : "bios"));
	if (pending->policy_set)
		json_object_update_new(json, cd_fields_json(st, CORE_SCOPE_POLICY, &vm->policy, pending->policy_set));
	if (pending->set & CORE_SET_NETS)
		json_object_set_new(json, "nets", cd_config_nets(core_pending_hardware(pending)));
	return json;
}

bool cd_view_vm_paused(const struct core_vm *vm)
{
	return core_vm_paused(vm) || vm->power.suspend.step == CORE_SUSPEND_PAUSED ||
	       vm->cause.reason == CORE_WHY_VM_NO_SPACE || vm->cause.reason == CORE_WHY_VM_WAITS;
}

/* About the settings of the next cold start. */
static void os_warning_add(const struct core_vm *vm, json_t *json)
{
	char text[CD_OS_WARNING_MAX];
	struct core_vm_spec next;

	if (cd_os_warning(vm->pending.set ? core_pending_config(vm, &next) : &vm->config, text)[0])
		json_object_set_new(json, "os_warning", json_string(text));
}

json_t *cd_view_vm(struct cd *cd, uint16_t index)
{
	const struct core_state *st = cd_state(cd);
	const struct core_vm *vm = &st->vms[index];
	const struct core_vm_config *c = &vm->config;
	char uuid[CD_UUID_TEXT];
	json_t *migration = view_migration(cd, index), *json;

	cd_uuid_text(c->uuid, uuid);
	json = json_pack("{s:s s:s s:s s:b s:b s:b s:o s:o s:o s:I s:o s:o s:o s:b s:o "
			 "s:I s:i s:o s:o s:I s:s s:o s:s s:o s:o s:s}",
			 "name", c->name, "uuid", uuid, "state", core_vm_state_name(vm->state),
			 "run", vm->run, "paused_by_operator", vm->power.suspend.step == CORE_SUSPEND_PAUSED, "paused",
			 cd_view_vm_paused(vm),
			 "node",
			 text_or_null(node_name(st, vm->node)), "start_on",
			 text_or_null(node_name(st, start_pending(vm) ? vm->prefer : 0)), "home",
			 text_or_null(node_name(st, vm->home)), "generation",
			 (json_int_t)vm->generation, "disks", vm_disks(st, vm), "nets", cd_config_nets(c), "reason",
			 cause_text(st, &vm->cause), "saved", vm->saved, "migration", migration,
			 "since_ms", (json_int_t)cd_host_vm_age_ms(cd, index), "failures",
			 (int)vm->failures, "policy", cd_policy_json(st, &vm->policy), "processor",
			 view_processor(&vm->cpu), "granted_mib", (json_int_t)core_memory_mib(vm), "firmware",
			 c->kernel[0] ? "" : core_vm_nvram(c) ? "uefi" : "bios", "checkpoints", vm_checkpoints(&vm->layers), "checkpoint",
			 vm->layers.count ? checkpoint_below(&vm->layers, vm->layers.current) : "", "layers", vm_layers(st, vm),
			 "pending", vm_pending(st, vm), "reason_code", core_reason_code(&vm->cause));
	json_object_set_new(json, "merge", vm_merge(st, vm));
	json_object_set_new(json, "tolerance", cd_tolerance_json(st, vm, cd_progress_tolerance(cd, index)));
	json_object_set_new(json, "tolerance_warning", json_string(cd_tolerance_warning(st, vm)));
	os_warning_add(vm, json);
	json_object_set_new(json, "tables_mib", json_integer(core_tables_placed_mib(st, vm)));
	json_object_update_new(json, cd_fields_json(st, CORE_SCOPE_VM, c, UINT64_MAX));
	return cd_vm_condition_add(cd, vm, json);
}

/* How many node losses the cluster can absorb, and what prevents more. */
static json_t *view_spare(const struct core_state *st)
{
	static const char *const limits[] = { "not-asked", "quorum", "room" };
	/* One more than wanted, two at least: three take a while with 16 nodes and 1,000 VMs. */
	uint32_t max = st->settings.spare + 1 > 2 ? st->settings.spare + 1 : 2;
	struct core_spare spare;

	core_spare(st, CORE_NONE, (uint8_t)max, &spare);
	return json_pack("{s:i s:I s:s s:o s:o}", "losses", (int)spare.losses, "wanted",
			 (json_int_t)st->settings.spare, "limit", limits[spare.limit], "lost",
			 cd_view_node_names(st, spare.lost), "vm",
			 spare.vm == CORE_NONE ? json_null() :
						 json_string(st->vms[spare.vm].config.name));
}

/* A change of keys that is under way, or null. */
json_t *cd_view_rekey(const struct cd *cd)
{
	static const char *const steps[] = { "", "trust", "show", "only", "ring" };
	const struct core_state *st = cd_state(cd);

	if (!st->keys.step)
		return json_null();
	return json_pack("{s:s s:o s:o}", "state", steps[st->keys.step], "awaited",
			 cd_view_node_names(st, core_keys_awaited(st)), "reason", cause_text(st, &st->keys.cause));
}

/* The witness as this node sees it, or null. */
static json_t *view_witness(const struct core_state *st, const struct cd_host_status *here)
{
	static const char *const kinds[] = { "disk", "share", "qnetd" };
	const struct core_witness *w = &st->witness;

	if (!w->id)
		return json_null();
	return json_pack("{s:s s:s s:s s:b s:b s:b s:s s:b s:o s:s?}", "kind", kinds[core_witness_kind(w)], "place", core_witness_place(w), "vote",
			 w->leaving ? "leaving" : here->witness_votes ? "yes" : "no", "here", here->witness_here, "copied",
			 here->witness_copied, "reserved", here->witness_guarded, "trouble", here->witness_error,
			 "lost", here->witness_error && here->witness_error[0], "unreachable_from",
			 cd_view_node_names(st, w->unreachable & st->members), "mount_problem", here->witness_mount);
}

static json_t *view_device(const struct core_state *st, const struct core_device *d)
{
	json_t *nodes = json_array();

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (d->config.nodes & CORE_NODE_BIT(id))
			json_array_append_new(nodes, json_pack("{s:s s:s s:b}", "node", st->nodes[id].name, "plug",
							       d->config.plugs[id - 1], "seen_on",
							       (d->seen_on & CORE_NODE_BIT(id)) != 0));
	return json_pack("{s:s s:s s:s s:b s:i s:I s:I s:o s:o s:o s:b}", "name", d->config.name, "agent",
			 d->config.agent, "parameters", d->config.parameters, "secrets", d->config.secrets != 0,
			 "level", (int)d->config.level, "off_ms", (json_int_t)d->config.timeout_ms, "delay_ms",
			 (json_int_t)d->config.delay_ms, "nodes", nodes, "able", cd_view_node_names(st, d->able), "reason",
			 cause_text(st, &d->cause), "failing",
			 d->cause.reason == CORE_WHY_DEVICE_FAILED || d->cause.reason == CORE_WHY_DEVICE_OFF);
}

json_t *cd_view_fence_devices(const struct core_state *st)
{
	json_t *list = json_array();

	for (uint8_t i = 0; i < st->device_count; i++)
		if (st->devices[i].config.name[0])
			json_array_append_new(list, view_device(st, &st->devices[i]));
	return list;
}

static json_t *view_resources(const struct core_state *st)
{
	json_t *list = json_array();

	for (uint16_t i = 0; i < st->service_count; i++) {
		const struct core_service *s = &st->services[i];
		json_t *json;

		if (s->state == CORE_SERVICE_UNUSED)
			continue;
		json = cd_resource_json(st, &s->config);
		json_object_set_new(json, "state", json_string(core_service_state_name(s->state)));
		json_object_set_new(json, "run", json_boolean(s->run));
		json_object_set_new(json, "node", json_string(s->at && !s->held ? st->nodes[s->at].name : ""));
		json_object_set_new(json, "reason", cause_text(st, &s->cause));
		json_object_set_new(json, "reason_code", json_string(core_reason_code(&s->cause)));
		json_array_append_new(list, json);
	}
	return list;
}

static json_t *view_cluster(struct cd *cd, bool spare)
{
	struct cd_host_status here = cd_host_status(cd);
	const struct core_state *st = cd_state(cd);
	const char *outside;
	char missing[1024] = "";
	bool sure;
	json_t *nodes = json_array(), *volumes = json_array(), *vms = json_array();
	json_t *jobs = json_array();
	char uuid[CD_UUID_TEXT];
	json_t *status;

	if (here.no_room)
		return json_pack("{s:b s:s s:s s:s s:s s:b s:o s:o s:o s:o}", "ok", 1, "state", "no-room",
				 "cluster", cd->self->cluster, "node", cd->self->name, "trouble", here.trouble,
				 "quorate", 0, "nodes", nodes, "volumes", volumes, "vms", vms, "jobs", jobs);
	if (!st)
		return json_pack("{s:b s:s s:o s:o s:o s:o}", "ok", 1, "state", "not-in-cluster",
				 "nodes", nodes, "volumes", volumes, "vms", vms, "jobs", jobs);
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (st->nodes[id].state != CORE_NODE_UNUSED)
			json_array_append_new(nodes, cd_view_node(cd, id));
	for (uint16_t i = 0; i < st->volume_count; i++)
		if (st->volumes[i].state != CORE_VOLUME_UNUSED)
			json_array_append_new(volumes, cd_view_volume(cd, i));
	for (unsigned i = 0; i < core_task_slots(st); i++)
		if (st->jobs[i].state == CORE_JOB_RUNNING)
			json_array_append_new(jobs, cd_view_job(cd, &st->jobs[i]));
	cd_uuid_text(cd->self->uuid, uuid);
	status = json_pack("{s:b s:s s:s s:s s:i s:s s:b s:{s:i s:i s:i} s:{s:I s:I s:I s:I} "
			 "s:{s:I s:I} s:b s:s s:o s:o s:o s:o}",
			 "ok", 1, "cluster", cd->self->cluster, "uuid", uuid, "node", cd->self->name,
			 "node_id", (int)cd->self->id, "state",
			 log_state_name(here.log_state), "quorate", here.votes.quorate,
			 "votes", "expected", (int)here.votes.expected, "total",
			 (int)here.votes.total, "needed", (int)here.votes.needed, "log", "epoch",
			 (json_int_t)here.epoch, "seq",
			 (json_int_t)here.last_seq, "commit",
			 (json_int_t)here.commit_seq, "refused",
			 (json_int_t)here.malformed, "store", "commits",
			 (json_int_t)here.stored.commits, "entries", (json_int_t)here.stored.entries,
			 "frozen", here.frozen,
			 "trouble", here.trouble, "nodes", nodes, "volumes", volumes, "vms", vms,
			 "jobs", jobs);
	json_object_set_new(status, "level", json_integer(st->level));
	json_object_set_new(status, "exports", cd_exports_json(st));
	json_object_set_new(status, "restores", cd_protects_json(st, CORE_FOR(RESTORE), true));
	json_object_set_new(status, "replicas", cd_protects_json(st, CORE_FOR(OUTGOING) | CORE_FOR(INCOMING), true));
	json_object_set_new(status, "backups", cd_protects_json(st, CORE_FOR(BACKUP), true));
	json_object_set_new(status, "backup_targets", cd_protects_json(st, CORE_FOR(TARGET), true));
	json_object_set_new(status, "unprotected", cd_unprotected_json(st));
	cd_job_results_add(st, status);
	json_object_set_new(status, "members_stale", json_boolean(here.members_stale));
	json_object_set_new(status, "level_here", json_integer(CORE_LEVEL));
	json_object_set_new(status, "disarmed",
			    st->disarmed ? json_pack("{s:s s:I}", "by", st->disarmed_by, "ts_ms",
						     (json_int_t)st->disarmed_wall_ms) :
					   json_null());
	json_object_set_new(status, "certificate", cd_view_certificate(st));
	json_object_set_new(status, "rekey", cd_view_rekey(cd));
	json_object_set_new(status, "tasks_failed", cd_view_tasks_failed(cd));
	json_object_set_new(status, "pulses", cd_failover_pulses_json(st));
	json_object_set_new(status, "witness", view_witness(st, &here));
	json_object_set_new(status, "tie_breaker", json_string(st->nodes[core_tie_breaker(st)].name));
	json_object_set_new(status, "frozen_reason", text_or_null(here.frozen_why));
	json_object_set_new(status, "by_keys", json_boolean(here.by_keys));
	if (!here.votes.quorate || !here.open || here.halted)
		cd_request_quorum_text(cd, "", missing, sizeof(missing));
	json_object_set_new(status, "missing", json_string(missing));
	json_object_set_new(status, "voters", cd_view_node_names(st, here.voters));
	json_object_set_new(status, "present", cd_view_node_names(st, here.ring_nodes));
	outside = cd_outside_text(cd, &sure);
	json_object_set_new(status, "outside",
			    outside[0] ? json_pack("{s:s s:b}", "text", outside, "sure",
							    sure) :
						  json_null());
	json_object_set_new(status, "fence_devices", cd_view_fence_devices(st));
	json_object_set_new(status, "resources", view_resources(st));
	json_object_set_new(status, "settings", cd_settings_json(st));
	if (spare)
		json_object_set_new(status, "spare", view_spare(st));
	json_object_set_new(status, "balance", cd_balance_json(cd));
	json_object_set_new(status, "drill", cd_drill_summary(st));
	json_object_set_new(status, "leases", cd_leases_json());
	return status;
}

json_t *cd_view_cluster(struct cd *cd)
{
	return view_cluster(cd, true);
}

json_t *cd_view_status(struct cd *cd, const char *vm)
{
	const struct core_state *st = cd_host_status(cd).no_room ? NULL : cd_state(cd);
	json_t *status = view_cluster(cd, !vm[0]), *vms = json_object_get(status, "vms");

	for (uint16_t i = 0; st && i < st->vm_count; i++)
		if (st->vms[i].state != CORE_VM_UNUSED && (!vm[0] || strcmp(st->vms[i].config.name, vm) == 0))
			json_array_append_new(vms, cd_view_vm(cd, i));
	return status;
}
