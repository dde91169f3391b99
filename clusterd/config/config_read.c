/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reading a configuration.  See config_json.h.  Goes on after a mistake, so that all are reported. */
#include "clusterd/config/config_json.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/config/field_json.h"
#include "clusterd/config/netdef_json.h"
#include "clusterd/config/policy_json.h"
#include "clusterd/config/protect_json.h"
#include "clusterd/config/quantity_json.h"
#include "clusterd/config/resource_json.h"
#include "clusterd/config/settings_json.h"
#include "clusterd/core/vm/checkpoint_description.h"
#include "clusterd/core/vm/machine_type.h"
#include "clusterd/system/check.h"
#include "clusterd/system/field.h"
#include "clusterd/system/node_file.h"
#include "clusterd/core/vm/settings/device_count.h"

struct reading {
	struct cd_config *config;
	const struct core_state *cluster;
	bool volumes; /* the document has this list */
};

void cd_config_problem(struct cd_config *config, int code, const char *path, const char *format, ...)
{
	struct cd_config_problem *problem;
	va_list ap;

	if (config->problem_count == CD_CONFIG_PROBLEMS_MAX)
		return;
	problem = &config->problems[config->problem_count++];
	problem->code = code;
	snprintf(problem->path, sizeof(problem->path), "%s", path);
	va_start(ap, format);
	vsnprintf(problem->text, sizeof(problem->text), format, ap);
	va_end(ap);
}

/* "vms[3]" and "name" give "vms[3].name". */
static void join(char out[128], const char *base, const char *key)
{
	snprintf(out, 128, "%.90s%s%.36s", base, base[0] ? "." : "", key);
}

static void seen(const json_t *value, char out[64])
{
	char *text = value ? json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT) : NULL;

	snprintf(out, 64, "%.56s%s", text ? text : "nothing", text && strlen(text) > 56 ? "..." : "");
	free(text);
}

static void wrong_as(struct reading *r, int code, const char *base, const char *key, const json_t *value,
		     const char *allowed)
{
	char path[128], text[64];

	join(path, base, key);
	seen(value, text);
	cd_config_problem(r->config, code, value ? path : base, "%s: %s: allowed %s", key, text, allowed);
}

#define wrong(r, ...) wrong_as(r, EINVAL, __VA_ARGS__)
/* For a member that needs a functional level. */
#define wrong_from(r, needed, ...) \
	wrong_as(r, (r)->cluster && (r)->cluster->level < (needed) ? CL_REASON_LEVEL_TOO_LOW : EINVAL, __VA_ARGS__)

/* A problem of one member. */
#define MEMBER_PROBLEM(r, base, key, ...) \
	do { \
		char path_[128]; \
		join(path_, base, key); \
		cd_config_problem((r)->config, EINVAL, path_, __VA_ARGS__); \
	} while (0)

/* Reads a part of an object.  0, or below 0 with a message. */
typedef int (*part_reader)(struct reading *r, const json_t *owner, json_t *part, char *error, size_t cap_bytes);

/*
 * The readers of requests stop at the first mistake, and do not say where it is.  Here each gets one member at a time,
 * so that every mistake is reported at its own place.  False if there was one.
 */
static bool members_try(struct reading *r, const json_t *owner, const json_t *object, const char *base, part_reader reader)
{
	const char *key;
	bool good = true;
	json_t *value;

	json_object_foreach((json_t *)object, key, value) {
		json_auto_t *part = json_pack("{s:O}", key, value);
		char error[400] = "", path[128];
		int rc = reader(r, owner, part, error, sizeof(error));

		if (rc == 0)
			continue;
		join(path, base, key);
		cd_config_problem(r->config, -rc, path, "%s", error);
		good = false;
	}
	return good;
}

/* Every member is one of those named (a list with spaces around each name). */
static bool members_known(struct reading *r, const json_t *object, const char *base,
			  const char *names)
{
	const json_t *value;
	const char *key;
	bool good = true;

	if (!json_is_object(object)) {
		char text[64];

		seen(object, text);
		cd_config_problem(r->config, EINVAL, base, "%s: an object is expected", text);
		return false;
	}
	json_object_foreach((json_t *)object, key, value) {
		char word[48], path[128];
		bool plain = strlen(key) < 40;

		for (const char *p = key; *p; p++)
			plain &= isalnum((unsigned char)*p) || *p == '_' || *p == '-';
		snprintf(word, sizeof(word), " %.40s ", key);
		if (plain && strstr(names, word))
			continue;
		join(path, base, key);
		cd_config_problem(r->config, EINVAL, plain ? path : base, "'%.40s' is not known here: allowed%s",
				  key, names);
		good = false;
	}
	return good;
}

static const char *text_get(struct reading *r, const json_t *object, const char *base,
			    const char *key, bool needed, size_t cap_bytes)
{
	const json_t *value = json_object_get(object, key);
	const char *text = json_string_value(value);
	char allowed[128];

	if (!value && !needed)
		return "";
	if (text && strlen(text) < cap_bytes && (text[0] || !needed))
		return text;
	snprintf(allowed, sizeof(allowed), "text of %s%zu bytes%s", needed ? "1 to " : "up to ",
		 cap_bytes - 1, cd_type_cause(value, JSON_STRING));
	wrong(r, base, key, value, allowed);
	return "";
}

static const char *name_get(struct reading *r, const json_t *object, const char *base,
			    const char *key)
{
	const json_t *value = json_object_get(object, key);
	char allowed[128];

	if (cl_name_valid(json_string_value(value) ? json_string_value(value) : ""))
		return json_string_value(value);
	snprintf(allowed, sizeof(allowed), "1 to 63 of A-Z a-z 0-9 . _ - after a letter or digit%s", cd_type_cause(value, JSON_STRING));
	wrong(r, base, key, value, allowed);
	return "";
}

static json_int_t number_get(struct reading *r, const json_t *object, const char *base,
			     const char *key, bool needed, json_int_t min, json_int_t max)
{
	const json_t *value = json_object_get(object, key);
	json_int_t n;
	char allowed[160];

	if (!value && !needed)
		return 0;
	if (cd_quantity_read(value, cd_quantity_unit(key), &n) && n >= min && n <= max)
		return n;
	snprintf(allowed, sizeof(allowed), "%lld to %lld%s", (long long)min, (long long)max, cd_type_cause(value, JSON_INTEGER));
	wrong(r, base, key, value, allowed);
	return 0;
}

static bool uuid_get(struct reading *r, const json_t *object, const char *base, uint8_t *out)
{
	const json_t *value = json_object_get(object, "uuid");

	if (!value)
		return false;
	if (json_is_string(value) && cd_uuid_parse(json_string_value(value), out) == 0)
		return true;
	wrong(r, base, "uuid", value, "a UUID, as 123e4567-e89b-12d3-a456-426614174000");
	return false;
}

/* The list of that name, or NULL. */
static const json_t *list_get(struct reading *r, const json_t *object, const char *base,
			      const char *key, size_t max)
{
	const json_t *list = json_object_get(object, key);
	char allowed[48];

	if (!list)
		return NULL;
	if (json_is_array(list) && json_array_size(list) <= max)
		return list;
	snprintf(allowed, sizeof(allowed), "a list of up to %zu", max);
	wrong(r, base, key, list, allowed);
	return NULL;
}

/* ---- cluster, nodes, volumes ---------------------------------------------------------------- */

static int setting_try(struct reading *r, const json_t *cluster, json_t *part, char *error, size_t cap_bytes)
{
	const char *key;

	return cd_settings_read(part, r->config->settings, &key, error, cap_bytes);
}

static void cluster_read(struct reading *r, const json_t *cluster)
{
	const json_t *sets = json_object_get(cluster, "settings");
	struct cd_config *c = r->config;
	char error[400];
	int rc;

	if (!members_known(r, cluster, "cluster", " name uuid level settings "))
		return;
	if (json_object_get(cluster, "name"))
		snprintf(c->cluster, sizeof(c->cluster), "%s",
			 name_get(r, cluster, "cluster", "name"));
	c->has_uuid = uuid_get(r, cluster, "cluster", c->uuid);
	number_get(r, cluster, "cluster", "level", false, 1, CORE_LEVEL);
	if (!sets)
		return;
	if (!json_is_object(sets)) {
		wrong(r, "cluster", "settings", sets, "an object");
		return;
	}
	if (!members_try(r, cluster, sets, "cluster.settings", setting_try))
		return;
	/* Checked with the settings that the document leaves out: the cluster's, or the defaults. */
	rc = core_settings_check(r->cluster ? r->cluster : c->named, c->settings->sets,
				 c->settings->set_count, error, sizeof(error));
	if (rc < 0)
		cd_config_problem(c, -rc, "cluster.settings", "%s", error);
}

static void nodes_read(struct reading *r, const json_t *nodes)
{
	struct core_state *st = r->config->named;
	const json_t *node;
	size_t i;

	json_array_foreach(nodes, i, node) {
		struct core_node *n = &st->nodes[i + 1];
		char base[128];
		const char *name;

		snprintf(base, sizeof(base), "nodes[%zu]", i);
		if (!members_known(r, node, base, " name id address vm_address "))
			continue;
		name = name_get(r, node, base, "name");
		number_get(r, node, base, "id", false, 1, CL_NODES_MAX);
		if (name[0] && core_node_find(st, name))
			MEMBER_PROBLEM(r, base, "name", "node %s is named twice", name);
		n->state = CORE_NODE_NEW;
		n->id = (uint8_t)(i + 1);
		snprintf(n->name, sizeof(n->name), "%s", name);
		snprintf(n->address, sizeof(n->address), "%s",
			 text_get(r, node, base, "address", false, sizeof(n->address)));
		text_get(r, node, base, "vm_address", false, sizeof(n->vm_address));
		if (n->address[0] && !cd_address_valid(n->address))
			wrong(r, base, "address", json_object_get(node, "address"),
			      "a numeric IP address");
		r->config->n_nodes++;
	}
}

static void volumes_read(struct reading *r, const json_t *volumes)
{
	struct core_state *st = r->config->named;
	const json_t *volume;
	uint8_t uuid[CL_UUID_BYTES];
	size_t i;

	json_array_foreach(volumes, i, volume) {
		struct core_volume *v = &st->volumes[i];
		char base[128];
		const char *name;

		snprintf(base, sizeof(base), "volumes[%zu]", i);
		memset(v, 0, sizeof(*v));
		st->volume_count = (uint16_t)(i + 1);
		if (!members_known(r, volume, base, " name uuid lun size pass_through "))
			continue;
		name = name_get(r, volume, base, "name");
		uuid_get(r, volume, base, uuid);
		number_get(r, volume, base, "size", false, 0, (json_int_t)1 << 60);
		if (name[0] && core_volume_find(st, name, NULL))
			MEMBER_PROBLEM(r, base, "name", "volume %s is named twice", name);
		v->state = CORE_VOLUME_ACTIVE;
		snprintf(v->name, sizeof(v->name), "%s", name);
		snprintf(v->lun, sizeof(v->lun), "%s",
			 text_get(r, volume, base, "lun", true, sizeof(v->lun)));
		for (size_t k = 0; k < i; k++)
			if (v->lun[0] && strcmp(st->volumes[k].lun, v->lun) == 0)
				MEMBER_PROBLEM(r, base, "lun", "LUN %s is already volume %s", v->lun,
						  st->volumes[k].name);
		r->config->n_volumes++;
	}
}

/* An import compares their names: without their secrets they cannot be added. */
static void devices_read(struct reading *r, const json_t *devices)
{
	struct core_state *st = r->config->named;
	const json_t *device;
	size_t i;

	json_array_foreach(devices, i, device) {
		struct core_device_config *d = &st->devices[i].config;
		char base[128];
		const char *name;

		snprintf(base, sizeof(base), "fence_devices[%zu]", i);
		st->device_count = (uint8_t)(i + 1);
		if (!members_known(r, device, base, " name agent parameters level off_ms delay_ms nodes "))
			continue;
		name = name_get(r, device, base, "name");
		if (name[0] && core_device_find(st, name))
			MEMBER_PROBLEM(r, base, "name", "fence device %s is named twice", name);
		snprintf(d->name, sizeof(d->name), "%s", name);
		snprintf(d->agent, sizeof(d->agent), "%s", name_get(r, device, base, "agent"));
		snprintf(d->parameters, sizeof(d->parameters), "%s",
			 text_get(r, device, base, "parameters", false, sizeof(d->parameters)));
	}
}

/* Nothing runs after itself, by way of others either: then none of them could ever be added. */
static void resources_order(struct reading *r)
{
	struct cd_config *c = r->config;
	uint16_t circle = CORE_NONE;
	char base[128];

	c->n_resources = cd_resource_order(c->named, c->resources, &circle);
	if (circle == CORE_NONE)
		return;
	snprintf(base, sizeof(base), "resources[%u].after", circle);
	cd_config_problem(c, EINVAL, base, "resource %s would run after itself: dependency cycles are not allowed",
			  c->named->services[circle].config.name);
}

static int resource_try(struct reading *r, const json_t *resource, json_t *part, char *error, size_t cap_bytes)
{
	struct core_service_config config;

	return cd_resource_read(r->config->n_nodes || !r->cluster ? r->config->named : r->cluster, part, &config, error, cap_bytes);
}

static int parameter_try(struct reading *r, const json_t *resource, json_t *part, char *error, size_t cap_bytes)
{
	json_auto_t *wrapped = json_pack("{s:O}", "parameters", part);

	return resource_try(r, resource, wrapped, error, cap_bytes);
}

static void resource_read(struct reading *r, const json_t *resource, const char *base, struct core_service *s)
{
	static const char *const times[] = { "start_ms", "stop_ms", "monitor_ms", "every_ms" };
	struct core_state *st = r->config->named;
	struct core_service_config *got = &s->config;
	unsigned before = r->config->problem_count;
	char error[300], path[128];

	if (!members_known(r, resource, base, " name agent parameters with after possible start_ms stop_ms monitor_ms every_ms "))
		return;
	name_get(r, resource, base, "name");
	text_get(r, resource, base, "agent", true, CORE_AGENT_MAX);
	text_get(r, resource, base, "with", false, CL_NAME_MAX + 8);
	list_get(r, resource, base, "after", CORE_AFTER_MAX);
	list_get(r, resource, base, "possible", CL_NODES_MAX);
	for (size_t i = 0; i < CL_ARRAY_LEN(times); i++)
		number_get(r, resource, base, times[i], false, 0, CORE_SERVICE_MS_MAX);
	join(path, base, "parameters");
	if (!members_try(r, resource, json_object_get(resource, "parameters"), path, parameter_try) ||
	    r->config->problem_count > before || !members_try(r, resource, resource, base, resource_try))
		return;
	if (cd_resource_read(r->config->n_nodes || !r->cluster ? st : r->cluster, resource, got, error, sizeof(error)) < 0)
		cd_config_problem(r->config, EINVAL, base, "%s", error);
	else if (core_service_find(st, got->name))
		MEMBER_PROBLEM(r, base, "name", "resource %s is named twice", got->name);
	else if (got->with == CORE_WITH_VOLUME && r->volumes && !core_volume_find(st, got->with_name, NULL))
		wrong(r, base, "with", json_object_get(resource, "with"), "vm:NAME, or volume: and the name of a volume");
	s->state = CORE_SERVICE_STOPPED;
}

static void resources_read(struct reading *r, const json_t *resources)
{
	struct core_state *st = r->config->named;
	const json_t *resource;
	size_t i;

	json_array_foreach(resources, i, resource) {
		char base[128];

		snprintf(base, sizeof(base), "resources[%zu]", i);
		memset(&st->services[i], 0, sizeof(st->services[i]));
		st->service_count = (uint16_t)(i + 1);
		resource_read(r, resource, base, &st->services[i]);
	}
	resources_order(r);
}

/* ---- VMs ------------------------------------------------------------------------------------ */

/* Reads the members that the table has for the scope.  others: the object's remaining members, with a space around each name. */
static bool fields_read(struct reading *r, enum core_scope scope, const json_t *json, const char *base, const char *others, void *object)
{
	const struct core_field *f;
	char names[1024], text[256];

	snprintf(names, sizeof(names), "%s", others);
	for (f = core_fields(scope); f->tag; f++)
		if (f->key)
			snprintf(names + strlen(names), sizeof(names) - strlen(names), "%s ", f->key);
	if (!members_known(r, json, base, names))
		return false;
	core_fields_default(scope, object);
	for (f = core_fields(scope); f->tag; f++) {
		const json_t *value = f->key ? json_object_get(json, f->key) : NULL;

		if (value ? cd_setting_read(r->cluster, f, value, object, text, sizeof(text)) < 0 : f->required) {
			core_field_allowed(f, text, sizeof(text));
			snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s", cd_setting_cause(f, value));
			wrong(r, base, f->key, value, text);
		} else if (r->cluster && r->cluster->level < core_field_level(f, object)) {
			snprintf(text, sizeof(text), "%s before functional level %u", r->cluster->level < f->level ? "none" : "another value",
				 core_field_level(f, object));
			wrong_from(r, core_field_level(f, object), base, f->key, value, text);
		}
	}
	return true;
}

static uint8_t role_get(struct reading *r, const json_t *disk, const char *at, const struct core_state *st)
{
	static const char *const names[] = { [CORE_DISK_NVRAM] = "nvram", [CORE_DISK_CDROM] = "cdrom" };
	const json_t *first = json_object_get(disk, "first");
	uint8_t role = CORE_DISK_PLAIN;

	for (uint8_t i = 1; i < CL_ARRAY_LEN(names); i++) {
		const json_t *value = json_object_get(disk, names[i]);

		if (value && (!json_is_boolean(value) || role || (st && st->level < CORE_LEVEL_R2)))
			wrong_from(r, CORE_LEVEL_R2, at, names[i], value, "true for one use of a disk, from functional level 8 on");
		if (json_is_true(value))
			role = i;
	}
	if (first && (!json_is_boolean(first) || role != CORE_DISK_CDROM))
		wrong(r, at, "first", first, "true or false with cdrom");
	else if (json_is_true(first))
		role = CORE_DISK_CDROM_FIRST;
	return role;
}

static void disks_read(struct reading *r, const json_t *vm, const char *base,
		       struct cd_config_vm *out)
{
	const struct core_state *st = r->volumes ? r->config->named : r->cluster;
	const json_t *disk;
	size_t i;

	json_array_foreach(list_get(r, vm, base, "disks", CORE_DISKS_MAX), i, disk) {
		struct core_disk *d = &out->config.disks[i];
		char at[128];

		snprintf(at, sizeof(at), "%.90s.disks[%zu]", base, i);
		if (!fields_read(r, CORE_SCOPE_DISK, disk, at, " volume nvram cdrom first id created ", d))
			continue;
		snprintf(out->volume_names[i], CL_NAME_MAX, "%s", name_get(r, disk, at, "volume"));
		if (out->volume_names[i][0] && st && !core_volume_find(st, out->volume_names[i], NULL))
			wrong(r, at, "volume", json_object_get(disk, "volume"), "the name of a volume");
		if (!d->path[0] || !cd_check_path_valid(d->path))
			wrong(r, at, "path", json_object_get(disk, "path"),
			      "a path below the volume without '..', not below .holdfast");
		if (d->size_bytes % 4096)
			wrong(r, at, "size", json_object_get(disk, "size"), "multiples of 4096");
		if (d->readonly && d->size_bytes)
			wrong(r, at, "readonly", json_object_get(disk, "readonly"), "true only without a size");
		d->created = json_is_true(json_object_get(disk, "created"));
		if (json_object_get(disk, "created") && (!d->created || d->size_bytes || (r->cluster && r->cluster->level < CORE_LEVEL_R3)))
			wrong_from(r, CORE_LEVEL_R3, at, "created", json_object_get(disk, "created"), "true, only without a size, from functional level 9 on");
		d->role = role_get(r, disk, at, st);
		out->config.disk_count = (uint8_t)(i + 1);
		d->id = (uint32_t)number_get(r, disk, at, "id", false, 1, UINT32_MAX);
		if (d->id && r->cluster && r->cluster->level < CORE_LEVEL_R3)
			wrong_from(r, CORE_LEVEL_R3, at, "id", json_object_get(disk, "id"), "a disk id from functional level 9 on");
		else if (!core_disk_ids_unique(core_spec(&out->config)))
			wrong(r, at, "id", json_object_get(disk, "id"), "each disk id once in a VM; the default is the disk's position, from 1");
	}
}

static void nets_read(struct reading *r, const json_t *vm, const char *base,
		      struct cd_config_vm *out)
{
	const json_t *net;
	size_t i;

	json_array_foreach(list_get(r, vm, base, "nets", CORE_NETS_MAX), i, net) {
		char at[128];

		snprintf(at, sizeof(at), "%.90s.nets[%zu]", base, i);
		if (!fields_read(r, CORE_SCOPE_NIC, net, at, " ", &out->config.nets[i]))
			continue;
		out->has_mac[i] = cd_field_text(net, "mac")[0] != '\0';
		out->config.net_count = (uint8_t)(i + 1);
	}
}

/* Of the last layer. */
static void description_read(struct reading *r, const json_t *layer, const char *base, struct core_layers *l)
{
	const char *text = text_get(r, layer, base, "description", false, CORE_DESCRIPTION_MAX);
	const json_t *value = json_object_get(layer, "description");
	const uint8_t at = (uint8_t)(l->count - 1);

	if (!text[0])
		return;
	if (r->cluster && r->cluster->level < CORE_LEVEL_R5)
		wrong_from(r, CORE_LEVEL_R5, base, "description", value, "a description from functional level 11 on");
	else if (!l->list[at].name[0] || !core_description_valid(text))
		wrong(r, base, "description", value, "printable UTF-8 text, for a layer with a checkpoint");
	else if (!core_description_put(l, at, text))
		wrong(r, base, "description", value, "16384 bytes for all checkpoint descriptions of a VM");
}

static void layers_read(struct reading *r, const json_t *vm, const char *base, struct core_layers *l)
{
	const json_t *layer;
	size_t i;

	json_array_foreach(list_get(r, vm, base, "layers", CORE_LAYERS_MAX), i, layer) {
		const json_t *qcow2 = json_object_get(layer, "qcow2");
		char at[128];

		snprintf(at, sizeof(at), "%.90s.layers[%zu]", base, i);
		if (!members_known(r, layer, at, " file qcow2 below checkpoint description ts_ms current "))
			continue;
		l->list[i].file = (uint32_t)number_get(r, layer, at, "file", true, 0, CORE_LAYER_QCOW2 / 2);
		l->list[i].below = (uint8_t)number_get(r, layer, at, "below", true, 0, CORE_LAYERS_MAX);
		l->list[i].wall_ms = (uint64_t)number_get(r, layer, at, "ts_ms", false, 0, INT64_MAX);
		if (json_object_get(layer, "checkpoint"))
			snprintf(l->list[i].name, CL_NAME_MAX, "%s", name_get(r, layer, at, "checkpoint"));
		if (json_is_true(json_object_get(layer, "current")))
			l->current = (uint8_t)i;
		if (l->last < l->list[i].file)
			l->last = l->list[i].file;
		if (qcow2 && (!json_is_true(qcow2) || !l->list[i].file || (r->cluster && r->cluster->level < CORE_LEVEL_R4)))
			wrong_from(r, CORE_LEVEL_R4, at, "qcow2", qcow2, "true, for an overlay, from functional level 10 on");
		else if (qcow2)
			l->list[i].file |= CORE_LAYER_QCOW2;
		l->count = (uint8_t)(i + 1);
		description_read(r, layer, at, l);
	}
	if (!core_layers_sound(l))
		wrong(r, base, "layers", json_object_get(vm, "layers"), "a tree: `below` is the number of another entry, from 1, or 0");
}

static int policy_try(struct reading *r, const json_t *vm, json_t *part, char *error, size_t cap_bytes)
{
	struct core_vm_policy policy;
	uint64_t set;

	return cd_policy_read(r->cluster ? r->cluster : r->config->named, part, &policy, &set, error, cap_bytes);
}

static void vm_read(struct reading *r, const json_t *vm, const char *base, struct cd_config_vm *out)
{
	const struct core_state *st = r->cluster ? r->cluster : r->config->named;
	const json_t *policy = json_object_get(vm, "policy");
	struct core_vm_config *c = core_spec(&out->config);
	struct core_answer answer = { 0 };
	char error[400], path[128];

	if (!fields_read(r, CORE_SCOPE_VM, vm, base, " name uuid disks nets policy layers ", c))
		return;
	snprintf(c->name, sizeof(c->name), "%s", name_get(r, vm, base, "name"));
	out->has_uuid = uuid_get(r, vm, base, c->uuid);
	out->has_machine_type = json_object_get(vm, "machine_type");
	if (!c->kernel[0] && cd_boots_disk(r->cluster ? r->cluster->level : CORE_LEVEL, c->initrd, c->append,
					   json_array_size(json_object_get(vm, "disks")), error, sizeof(error)) < 0)
		MEMBER_PROBLEM(r, base, c->initrd[0] ? "initrd" : c->append[0] ? "append" : "disks", "%s", error);
	if (c->options && c->kernel[0])
		MEMBER_PROBLEM(r, base, "display", "display: not available with a direct-boot kernel");
	disks_read(r, vm, base, out);
	layers_read(r, vm, base, core_layers_of(&out->layers));
	nets_read(r, vm, base, out);
	core_device_count_check(r->cluster ? r->cluster->level : CORE_LEVEL, c, NULL, &answer);
	if (answer.err)
		cd_config_problem(r->config, core_answer_code(&answer), base, "%s", answer.text);
	join(path, base, "policy");
	if (policy && members_try(r, vm, policy, path, policy_try) &&
	    cd_policy_read(st, policy, &out->policy, &out->policy_set, error, sizeof(error)) < 0)
		cd_config_problem(r->config, EINVAL, path, "%s", error);
}

static int by_name(const void *a, const void *b)
{
	const struct cd_config_vm *x = a, *y = b;

	return strcmp(x->config.name, y->config.name);
}

/* After sorting: names and disks that occur twice. */
static void vms_compare(struct reading *r)
{
	json_auto_t *owners = json_object();
	json_auto_t *readers = json_object();
	struct cd_config *c = r->config;
	char base[128];

	for (unsigned i = 1; i < c->n_vms; i++) {
		const struct cd_config_vm *vm = &c->vms[i];

		snprintf(base, sizeof(base), "vms[%u].name", vm->index);
		if (vm->config.name[0] && strcmp(c->vms[i - 1].config.name, vm->config.name) == 0)
			cd_config_problem(c, EINVAL, base, "VM %s is named twice", vm->config.name);
	}
	for (const struct cd_config_vm *vm = c->vms; vm < c->vms + c->n_vms; vm++)
		for (unsigned d = 0; d < vm->config.disk_count; d++) {
			char disk[CL_NAME_MAX + CORE_PATH_MAX];
			bool shared = vm->config.disks[d].shared;
			bool shareable = shared || (vm->config.disks[d].readonly && !vm->config.disks[d].size_bytes && !vm->config.disks[d].created);
			const char *owner;

			snprintf(disk, sizeof(disk), "%s/%s", vm->volume_names[d], vm->config.disks[d].path);
			snprintf(base, sizeof(base), "vms[%u].disks[%u]", vm->index, d);
			owner = json_string_value(json_object_get(owners, disk));
			if (owner && !(shareable && json_object_get(readers, disk) == json_boolean(!shared)))
				cd_config_problem(c, CL_REASON_IN_USE, base, "disk %.264s also belongs to VM %s", disk, owner);
			else if (vm->config.disks[d].path[0])
				json_object_set_new(owners, disk, json_string(vm->config.name));
			if (!owner && shareable)
				json_object_set_new(readers, disk, json_boolean(!shared));
		}
}

static void vms_read(struct reading *r, const json_t *vms)
{
	struct cd_config *c = r->config;
	const json_t *vm;
	size_t i;

	c->vms = calloc(json_array_size(vms) + 1, sizeof(*c->vms));
	if (!c->vms)
		abort();
	json_array_foreach(vms, i, vm) {
		char base[128];

		snprintf(base, sizeof(base), "vms[%zu]", i);
		c->vms[i].index = (unsigned)i;
		vm_read(r, vm, base, &c->vms[i]);
		c->n_vms++;
	}
	qsort(c->vms, c->n_vms, sizeof(*c->vms), by_name);
	vms_compare(r);
}

static json_t *with_settings(const json_t *definition, json_t *settings)
{
	return json_pack("{s:s s:s s:O}", "kind", cd_field_text(definition, "kind"), "name", cd_field_text(definition, "name"), "settings", settings);
}

static int netdef_try(struct reading *r, const json_t *definition, json_t *part, char *error, size_t cap_bytes)
{
	json_auto_t *json = with_settings(definition, part);
	struct core_netdef def;

	return cd_netdef_read(json, NULL, &def, error, cap_bytes);
}

static int protect_try(struct reading *r, const json_t *definition, json_t *part, char *error, size_t cap_bytes)
{
	json_auto_t *json = with_settings(definition, part);
	struct core_protect protect;

	return cd_protect_definition_read(json, &protect, error, cap_bytes);
}

/* An object with a kind, a name and settings. */
static bool definition_check(struct reading *r, const json_t *definition, const char *base, part_reader reader)
{
	const json_t *settings = json_object_get(definition, "settings"), *kind = json_object_get(definition, "kind");
	json_auto_t *none = json_object();
	char error[400], path[128];

	if (!members_known(r, definition, base, " kind name settings ") || !name_get(r, definition, base, "name")[0])
		return false;
	if (kind && !json_is_string(kind)) {
		wrong(r, base, "kind", kind, "a string in quotes");
		return false;
	}
	if (reader(r, definition, none, error, sizeof(error)) < 0) {
		MEMBER_PROBLEM(r, base, "kind", "kind '%.40s': %s", cd_field_text(definition, "kind"), error);
		return false;
	}
	if (settings && !json_is_object(settings)) {
		wrong(r, base, "settings", settings, "an object");
		return false;
	}
	join(path, base, "settings");
	return members_try(r, definition, settings, path, reader);
}

/* In the document's order. */
static void netdefs_read(struct reading *r, const json_t *list)
{
	struct core_state *named = r->config->named;
	char base[48], error[400];

	for (size_t i = 0; i < json_array_size(list); i++) {
		snprintf(base, sizeof(base), "networking[%zu]", i);
		if (definition_check(r, json_array_get(list, i), base, netdef_try) &&
		    cd_netdef_read(json_array_get(list, i), NULL, &named->netdefs[i], error, sizeof(error)) < 0)
			cd_config_problem(r->config, EINVAL, base, "%s", error);
		r->config->n_netdefs++;
	}
}

static void protection_read(struct reading *r, const json_t *list)
{
	char base[48], error[400];

	for (size_t i = 0; i < json_array_size(list); i++) {
		snprintf(base, sizeof(base), "protection[%zu]", i);
		if (definition_check(r, json_array_get(list, i), base, protect_try) &&
		    cd_protect_definition_read(json_array_get(list, i), &r->config->named->protects[i], error, sizeof(error)) < 0)
			cd_config_problem(r->config, EINVAL, base, "%s", error);
		r->config->n_protects++;
	}
}

struct cd_config *cd_config_read(const json_t *root, const struct core_state *cluster)
{
	struct cd_config *c = calloc(1, sizeof(*c));
	struct reading r = { .config = c, .cluster = cluster };
	const json_t *list;

	if (!c || !(c->named = calloc(1, sizeof(*c->named))) ||
	    !(c->settings = calloc(1, sizeof(*c->settings))))
		abort();
	core_state_init(c->named);
	core_settings_init(c->named);
	c->settings->kind = CORE_CMD_CLUSTER_SET;
	if (!members_known(&r, root, "", " format version digest cluster nodes volumes vms fence_devices resources networking protection "))
		return c;
	if (strcmp(cd_field_text(root, "format"), CD_CONFIG_FORMAT) != 0)
		wrong(&r, "", "format", json_object_get(root, "format"), "\"" CD_CONFIG_FORMAT "\"");
	number_get(&r, root, "", "version", true, CD_CONFIG_VERSION, CD_CONFIG_VERSION);
	list = list_get(&r, root, "", "nodes", CL_NODES_MAX);
	nodes_read(&r, list);
	list = list_get(&r, root, "", "volumes", CORE_VOLUMES_MAX);
	r.volumes = list != NULL;
	volumes_read(&r, list);
	if (json_object_get(root, "cluster"))
		cluster_read(&r, json_object_get(root, "cluster"));
	list = list_get(&r, root, "", "fence_devices", CORE_DEVICES_MAX);
	devices_read(&r, list);
	list = list_get(&r, root, "", "resources", CORE_SERVICES_MAX);
	resources_read(&r, list);
	netdefs_read(&r, list_get(&r, root, "", "networking", CORE_NETDEFS_MAX));
	protection_read(&r, list_get(&r, root, "", "protection", CORE_PROTECTS_MAX));
	list = list_get(&r, root, "", "vms", CORE_VMS_MAX);
	vms_read(&r, list);
	return c;
}

void cd_config_free(struct cd_config *config)
{
	if (!config)
		return;
	free(config->vms);
	free(config->named);
	free(config->settings);
	free(config);
}
