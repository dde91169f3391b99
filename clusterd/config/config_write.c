/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writing a configuration: what operators decided, nothing of what runs where. */
#include "clusterd/config/config_json.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/config/field_json.h"
#include "clusterd/config/netdef_json.h"
#include "clusterd/config/policy_json.h"
#include "clusterd/config/protect_json.h"
#include "clusterd/config/resource_json.h"
#include "clusterd/config/settings_json.h"
#include "clusterd/core/vm/checkpoint_description.h"
#include "clusterd/system/node_file.h"

static json_t *uuid_json(const uint8_t *uuid)
{
	char text[CD_UUID_TEXT];

	cd_uuid_text(uuid, text);
	return json_string(text);
}

/* The settings of a VM, a disk or a NIC.  Those that the first release lacks are left out at their defaults. */
static json_t *settings_add(enum core_scope scope, const void *device, json_t *json)
{
	for (const struct core_field *f = core_fields(scope); f->tag; f++)
		if (f->key && (!f->level || !core_field_is_default(f, device)))
			json_object_set_new(json, f->key, cd_setting_json(NULL, f, device));
	return json;
}

static json_t *disks_json(const struct core_state *st, const struct core_vm_config *c)
{
	json_t *list = json_array();

	for (const struct core_disk *d = c->disks; d < c->disks + c->disk_count; d++) {
		json_t *disk = json_pack("{s:s s:o* s:o* s:o* s:o* s:o*}", "volume", d->volume < st->volume_count ? st->volumes[d->volume].name : "",
					 "nvram", d->role == CORE_DISK_NVRAM ? json_true() : NULL, "cdrom",
					 core_disk_cdrom(d->role) ? json_true() : NULL, "first", d->role == CORE_DISK_CDROM_FIRST ? json_true() : NULL,
					 "id", d->id ? json_integer(d->id) : NULL, "created",
					 d->created && !d->size_bytes && st->level >= CORE_LEVEL_R3 ? json_true() : NULL);

		json_array_append_new(list, settings_add(CORE_SCOPE_DISK, d, disk));
	}
	return list;
}

json_t *cd_config_nets(const struct core_vm_config *config)
{
	json_t *list = json_array();

	for (uint8_t i = 0; i < config->net_count; i++)
		json_array_append_new(list, settings_add(CORE_SCOPE_NIC, &config->nets[i], json_object()));
	return list;
}

/* Checkpoints: without them a VM that is restored would begin with its disks as they were at the first one. */
static json_t *layers_json(const struct core_layers *l)
{
	json_t *list = l->count ? json_array() : NULL;

	for (uint8_t i = 0; i < l->count; i++)
		json_array_append_new(list, json_pack("{s:I s:o* s:i s:o* s:I s:o* s:s*}", "file", (json_int_t)core_layer_number(l->list[i].file),
						      "qcow2", l->list[i].file & CORE_LAYER_QCOW2 ? json_true() : NULL, "below", (int)l->list[i].below,
						      "checkpoint", l->list[i].name[0] ? json_string(l->list[i].name) : NULL, "ts_ms",
						      (json_int_t)l->list[i].wall_ms, "current", i == l->current ? json_true() : NULL, "description",
						      l->list[i].name[0] && l->list[i].description_bytes ? core_description_of(l, i) : NULL));
	return list;
}

static json_t *vm_json(const struct core_state *st, const struct core_vm *vm)
{
	const struct core_vm_config *c = &vm->config;
	json_t *json = settings_add(CORE_SCOPE_VM, c, json_pack("{s:s s:o}", "name", c->name, "uuid", uuid_json(c->uuid)));

	json_object_update_new(json, json_pack("{s:o s:o s:o s:o*}", "disks", disks_json(st, c), "nets", cd_config_nets(c), "policy",
					       cd_policy_json(st, &vm->policy), "layers", layers_json(&vm->layers)));
	return json;
}

/* Only what is no secret: those are in files of the nodes. */
static json_t *device_json(const struct core_state *st, const struct core_device_config *d)
{
	json_t *nodes = json_array();

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (d->nodes & CORE_NODE_BIT(id))
			json_array_append_new(nodes, json_pack("{s:s s:s}", "node", st->nodes[id].name, "plug",
							       d->plugs[id - 1]));
	return json_pack("{s:s s:s s:s s:i s:I s:I s:o}", "name", d->name, "agent", d->agent, "parameters",
			 d->parameters, "level", (int)d->level, "off_ms", (json_int_t)d->timeout_ms, "delay_ms",
			 (json_int_t)d->delay_ms, "nodes", nodes);
}

static int by_name(const void *a, const void *b)
{
	json_t *const *x = a, *const *y = b;

	return strcmp(json_string_value(json_object_get(*x, "name")),
		      json_string_value(json_object_get(*y, "name")));
}

/* list (taken over) in the order of names. */
static json_t *sorted(json_t *list)
{
	size_t n = json_array_size(list), i;
	json_t **items = calloc(n + 1, sizeof(*items)), *item, *out = json_array();

	if (!items)
		abort();
	json_array_foreach(list, i, item)
		items[i] = item;
	qsort(items, n, sizeof(*items), by_name);
	for (i = 0; i < n; i++)
		json_array_append(out, items[i]);
	free(items);
	json_decref(list);
	return out;
}

json_t *cd_config_write(const struct core_state *st)
{
	json_t *nodes = json_array(), *volumes = json_array(), *vms = json_array(), *devices = json_array();
	json_t *resources = json_array(), *root;
	char digest[20];
	uint16_t i;

	for (i = 1; i <= CL_NODES_MAX; i++) {
		const struct core_node *n = &st->nodes[i];

		if (core_nodes_in(st) & CORE_NODE_BIT(i))
			json_array_append_new(nodes, json_pack("{s:s s:i s:s s:s}", "name", n->name,
							       "id", (int)n->id, "address", n->address,
							       "vm_address", n->vm_address));
	}
	for (i = 0; i < st->volume_count; i++) {
		const struct core_volume *v = &st->volumes[i];

		if (v->state != CORE_VOLUME_UNUSED)
			json_array_append_new(volumes,
					      json_pack("{s:s s:o s:s s:I s:o*}", "name", v->name, "uuid",
							uuid_json(v->uuid), "lun", v->lun, "size",
							(json_int_t)v->size_bytes, "pass_through", v->raw ? json_true() : NULL));
	}
	for (i = 0; i < st->vm_count; i++)
		if (st->vms[i].state != CORE_VM_UNUSED && st->vms[i].state != CORE_VM_DELETING && !st->vms[i].test_task)
			json_array_append_new(vms, vm_json(st, &st->vms[i]));
	for (i = 0; i < st->device_count; i++)
		if (st->devices[i].config.name[0])
			json_array_append_new(devices, device_json(st, &st->devices[i].config));
	for (i = 0; i < st->service_count; i++)
		if (st->services[i].state != CORE_SERVICE_UNUSED && !st->services[i].remove)
			json_array_append_new(resources, cd_resource_json(st, &st->services[i].config));
	snprintf(digest, sizeof(digest), "%016" PRIx64, core_config_digest(st));
	root = json_pack("{s:s s:i s:s s:{s:s s:o s:I s:o} s:o s:o s:o s:o}", "format", CD_CONFIG_FORMAT,
			 "version", CD_CONFIG_VERSION, "digest", digest, "cluster", "name", st->name, "uuid",
			 uuid_json(st->uuid), "level", (json_int_t)st->level, "settings",
			 cd_settings_json(st), "nodes", sorted(nodes), "volumes", sorted(volumes), "vms",
			 sorted(vms), "fence_devices", sorted(devices));
	/* Older releases do not know these members. */
	if (st->networks.count)
		json_object_set_new(root, "networking", cd_netdefs_json(st, ~0u));
	if (st->protect_count)
		json_object_set_new(root, "protection", cd_protects_json(st, CORE_FOR(PEER) | CORE_FOR(TARGET) | CORE_FOR(JOB), false));
	if (json_array_size(resources))
		json_object_set_new(root, "resources", sorted(resources));
	else
		json_decref(resources);
	return root;
}
