/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `vm show`: a VM's state and settings in groups. Defaults are left out unless asked for. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/config/field_json.h"
#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/moved.h"
#include "clusterd/ctl/table.h"
#include "clusterd/ctl/tolerance.h"

struct sheet {
	const json_t *vm;
	const char *group; /* printed before the next row */
	bool defaults;
	char text[CORE_DESCRIPTION_MAX]; /* the row's value so far */
};

static void __attribute__((format(printf, 2, 3))) add(struct sheet *s, const char *format, ...)
{
	size_t len = strlen(s->text);
	va_list ap;

	va_start(ap, format);
	vsnprintf(s->text + len, sizeof(s->text) - len, format, ap);
	va_end(ap);
}

/* Prints the collected value, if there is one. */
static void row(struct sheet *s, const char *label)
{
	char clean[sizeof(s->text)], *rest = s->text[0] ? s->text : NULL;

	for (; rest; label = "", s->group = NULL) {
		if (s->group)
			printf("%s\n", s->group);
		ctl_clean_text(clean, sizeof(clean), strsep(&rest, "\n"));
		printf("  %-20s %s\n", label, clean);
	}
	s->text[0] = '\0';
}

static void text_row(struct sheet *s, const char *label, const json_t *object, const char *key)
{
	add(s, "%s", ctl_text(object, key));
	row(s, label);
}

static void size_add(struct sheet *s, const char *before, json_int_t bytes, const char *after)
{
	char size[32];

	ctl_size_text((uint64_t)bytes, size, sizeof(size));
	add(s, "%s%s%s%s", s->text[0] ? ", " : "", before, size, after);
}

static bool is_default(const struct core_field *f, const json_t *value)
{
	json_t *usual = cd_setting_default(f);
	bool same = json_equal(usual, value);

	json_decref(usual);
	return same;
}

static void value_add(struct sheet *s, const struct core_field *f, const json_t *value)
{
	if (is_default(f, value) && (f->unset || f->nullable))
		add(s, "%s", f->unset ? f->unset : "none");
	else if (json_is_boolean(value))
		add(s, "%s", json_is_true(value) ? "on" : "off");
	else if (json_is_integer(value))
		add(s, "%lld%s%s", json_integer_value(value), f->unit ? " " : "",
		    f->unit ? f->unit : "");
	else if (json_is_string(value))
		add(s, "%s", json_string_value(value));
	for (size_t i = 0; i < json_array_size(value); i++)
		add(s, "%s%s", i ? ", " : "", json_string_value(json_array_get(value, i)));
}

/* The settings of one group that `object` has; with group NULL, all of them. */
static void settings_rows(struct sheet *s, enum core_scope scope, const json_t *object,
			  const char *group)
{
	for (const struct core_field *f = core_fields(scope); f->tag; f++) {
		const json_t *value = json_object_get(object, f->key);
		bool always = s->defaults || !group || (scope == CORE_SCOPE_VM && f->value);

		if (value && (!group || !strcmp(f->group, group)) &&
		    (always || !is_default(f, value))) {
			value_add(s, f, value);
			row(s, f->label);
		}
	}
}

static void options_add(struct sheet *s, enum core_scope scope, const json_t *device)
{
	for (const struct core_field *f = core_fields(scope); f->tag; f++) {
		const json_t *value = f->option ? json_object_get(device, f->key) : NULL;

		if (!value || is_default(f, value))
			continue;
		if (f->unit && !strcmp(f->unit, "bytes")) {
			size_add(s, "", json_integer_value(value), "");
			continue;
		}
		add(s, ", %s%s", f->label, f->type == CORE_FIELD_BOOL ? "" : " ");
		if (f->type != CORE_FIELD_BOOL)
			value_add(s, f, value);
	}
}

static void reservation_add(struct sheet *s, const json_t *r)
{
	if (r)
		add(s, ", access: %s", ctl_text(r, "access"));
	if (ctl_text(r, "key")[0])
		add(s, ", key %s", ctl_text(r, "key"));
	if (ctl_number(r, "type"))
		add(s, ", reservation type %d", (int)ctl_number(r, "type"));
	if (ctl_text(r, "waits_for")[0])
		add(s, ", waiting for node %s", ctl_text(r, "waits_for"));
}

static void nic_rows(struct sheet *s, const json_t *nics)
{
	for (size_t i = 0; i < json_array_size(nics); i++) {
		add(s, "%s", ctl_text(json_array_get(nics, i), "switch"));
		options_add(s, CORE_SCOPE_NIC, json_array_get(nics, i));
		row(s, "NIC");
	}
}

static void state_rows(struct sheet *s)
{
	static const char *const uses[][2] = { { "resident", " in use" },
					       { "returned", " returned" },
					       { "untouched", " untouched" },
					       { "needed", " guest demand" } };
	const json_t *migration = json_object_get(s->vm, "migration"),
		     *use = json_object_get(s->vm, "memory_use");
	json_int_t granted_mib = ctl_number(s->vm, "granted_mib");

	add(s, "%s%s%s", ctl_vm_state_text(s->vm), ctl_vm_condition_text(s->vm),
	    ctl_flag(s->vm, "saved") ? ", saved" : "");
	row(s, "State");
	text_row(s, "Reason", s->vm, "reason");
	text_row(s, "Node", s->vm, "node");
	text_row(s, "Failback node", s->vm, "home");
	add(s, "%s", ctl_tolerance_text(s->vm, (char[CTL_TOLERANCE_TEXT_MAX]){ 0 }));
	row(s, "Standby");
	text_row(s, "Warning", s->vm, "os_warning");
	text_row(s, "Guest CPU", s->vm, "processor");
	if (granted_mib && granted_mib != ctl_number(s->vm, "memory_mib"))
		size_add(s, "", granted_mib << 20, " assigned");
	for (size_t i = 0; i < CL_ARRAY_LEN(uses); i++)
		if (json_is_integer(json_object_get(use, uses[i][0])))
			size_add(s, "", ctl_number(use, uses[i][0]), uses[i][1]);
	if (ctl_number(s->vm, "tables_mib"))
		size_add(s, "up to ", ctl_number(s->vm, "tables_mib") << 20, " for block tables");
	row(s, "Memory use");
	if (!json_is_object(migration))
		return;
	add(s, "%s %s%s%s", ctl_text(migration, "phase"), ctl_text(migration, "source"),
	    ctl_text(migration, "target")[0] ? " to " : "", ctl_text(migration, "target"));
	row(s, "Migration");
	ctl_moved_text(migration, s->text, sizeof(s->text));
	row(s, "Progress");
}

static void cpu_rows(struct sheet *s)
{
	const json_t *use = json_object_get(s->vm, "cpu_use"),
		     *throttled = json_object_get(use, "throttled_us"),
		     *policy = json_object_get(s->vm, "policy");
	const json_int_t weight = ctl_number(policy, "cpu_weight");

	if (json_is_null(throttled) &&
	    (ctl_number(policy, "cpu_limit") || ctl_number(policy, "cpu_reservation") ||
	     (weight && weight != CORE_CPU_WEIGHT)))
		add(s, "the VM's node has no cgroup v2 cpu controller for the VM");
	row(s, "Not applied");
	if (json_integer_value(throttled))
		add(s, "%.1f s", json_number_value(throttled) / 1e6);
	row(s, "Throttled");
	text_row(s, "Host NUMA nodes", json_object_get(use, "numa"), "text");
}

static void device_rows(struct sheet *s)
{
	const json_t *disks = json_object_get(s->vm, "disks");

	text_row(s, "Firmware", s->vm, "firmware");
	for (size_t i = 0; i < json_array_size(disks); i++) {
		const json_t *disk = json_array_get(disks, i),
			     *to = json_object_get(disk, "moves_to");

		add(s, "%s/%s", ctl_text(disk, "volume"), ctl_text(disk, "path"));
		options_add(s, CORE_SCOPE_DISK, disk);
		reservation_add(s, json_object_get(disk, "reservation"));
		if (ctl_number(disk, "virtual_size"))
			size_add(s, "virtual size ", ctl_number(disk, "virtual_size"), "");
		if (ctl_number(disk, "grows_to"))
			size_add(s, "growing to ", ctl_number(disk, "grows_to"), "");
		if (to)
			add(s, ", moving to %s/%s", ctl_text(to, "volume"), ctl_text(to, "path"));
		row(s, ctl_flag(disk, "cdrom")	 ? "CD"
		       : ctl_flag(disk, "nvram") ? "UEFI variables"
						 : "Disk");
	}
	nic_rows(s, json_object_get(s->vm, "nets"));
}

static void pending_rows(struct sheet *s)
{
	const json_t *pending = json_object_get(s->vm, "pending"),
		     *nics = json_object_get(pending, "nets");

	settings_rows(s, CORE_SCOPE_VM, pending, NULL);
	settings_rows(s, CORE_SCOPE_POLICY, pending, NULL);
	text_row(s, "Firmware", pending, "firmware");
	text_row(s, "CD", pending, "cdrom");
	text_row(s, "cloud-init seed", pending, "seed");
	nic_rows(s, nics);
	if (nics && !json_array_size(nics))
		add(s, "none");
	row(s, "NIC");
}

static void checkpoint_rows(struct sheet *s)
{
	const json_t *list = json_object_get(s->vm, "checkpoints");

	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *name = ctl_text(json_array_get(list, i), "name");

		add(s, "%s%s", name,
		    strcmp(name, ctl_text(s->vm, "checkpoint")) ? ""
								: " (parent of the current state)");
		row(s, "Checkpoint");
		text_row(s, "  Description", json_array_get(list, i), "description");
	}
	text_row(s, "Merge", json_object_get(s->vm, "merge"), "text");
}

static void guest_rows(struct sheet *s)
{
	const json_t *guest = json_object_get(s->vm, "guest"),
		     *nics = json_object_get(guest, "interfaces");

	text_row(s, "Host name", guest, "host_name");
	text_row(s, "Operating system", guest, "os");
	text_row(s, "Kernel version", guest, "kernel");
	for (size_t i = 0; i < json_array_size(nics); i++) {
		const json_t *nic = json_array_get(nics, i),
			     *addresses = json_object_get(nic, "addresses");

		for (size_t k = 0; k < json_array_size(addresses); k++) {
			if (json_is_string(json_array_get(addresses, k)))
				add(s, "%s on %s", json_string_value(json_array_get(addresses, k)),
				    ctl_text(nic, "name"));
			row(s, "IP address");
		}
	}
}

void ctl_vm_print(const json_t *vm, bool defaults)
{
	static const struct {
		const char *name;
		void (*more)(struct sheet *s);
	} groups[] = {
		{ "General", NULL },
		{ "Status", state_rows },
		{ "Hardware", device_rows },
		{ "Pending until the next cold start", pending_rows },
		{ "CPU resources", cpu_rows },
		{ "Dynamic memory", NULL },
		{ "Boot", NULL },
		{ "Checkpoints", checkpoint_rows },
		{ "Guest", guest_rows },
		{ "Availability", NULL },
		{ "Placement", NULL },
		{ "Migration", NULL },
	};
	struct sheet s = { .vm = vm, .defaults = defaults };

	for (size_t i = 0; i < CL_ARRAY_LEN(groups); i++) {
		s.group = groups[i].name;
		if (!i) {
			text_row(&s, "Name", vm, "name");
			text_row(&s, "UUID", vm, "uuid");
		}
		settings_rows(&s, CORE_SCOPE_VM, vm, groups[i].name);
		settings_rows(&s, CORE_SCOPE_POLICY, json_object_get(vm, "policy"), groups[i].name);
		if (groups[i].more)
			groups[i].more(&s);
	}
}
