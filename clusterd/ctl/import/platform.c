/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The settings that a description states, by the rows of the settings table.  An option of the
 * command line wins.  A stated value is carried over if it is valid and fits the other settings;
 * otherwise the plan lists it.  A description can set no path and no host device.
 */
#include <stdio.h>
#include <string.h>

#include "clusterd/config/guest_os.h"
#include "clusterd/core/vm/machine_type.h"
#include "clusterd/core/vm/settings/field.h"
#include "clusterd/core/vm/settings/platform.h"
#include "clusterd/ctl/import/import.h"
#include "common/cl_units.h"

#define OPTION(tag, member, ...) [tag] = &im->ctl->hardware.member,
#define GIVEN(tag, member, ...)	 [tag] = im->given.hardware.member,
#define LEVEL_TOO_LOW		 "the cluster's functional level is too low"

const char *import_stated(const json_t *description, const char *key, size_t number)
{
	const json_t *list = json_object_get(description, "platform");
	char prefix[64];
	size_t len = (size_t)snprintf(prefix, sizeof(prefix), "%s%.0zu=", key, number);

	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *item = json_string_value(json_array_get(list, i));

		if (item && !strncmp(item, prefix, len) && !(number && strchr(item, ',')))
			return item + len;
	}
	return NULL;
}

static const char **hardware_option(struct import *im, const struct core_field *f)
{
	const char **const options[] = { CORE_VM_FIELDS(OPTION, CORE_FIELD_SKIP) };

	return options[f->tag];
}

static unsigned policy_index(const char *key)
{
	const struct core_field *f = core_field_find(CORE_SCOPE_POLICY, key);
	unsigned i = 0;

	while (strcmp(ctl_policy_options[i], f->option) != 0)
		i++;
	return i;
}

const char *import_policy_given(const struct import *im, const char *key)
{
	if (json_object_get(im->given.task_policy, key))
		return ctl_text(im->given.task_policy, key);
	return im->given.policy[policy_index(key)];
}

bool import_option_given(const struct import *im, const char *option)
{
	const char *const given[] = { CORE_VM_FIELDS(GIVEN, CORE_FIELD_SKIP) };

	for (const struct core_field *f = core_fields(CORE_SCOPE_VM); f->tag; f++)
		if (f->option && !strcmp(f->option, option))
			return given[f->tag];
	for (const struct core_field *f = core_fields(CORE_SCOPE_POLICY); f->tag; f++)
		if (f->option && !strcmp(f->option, option))
			return import_policy_given(im, f->key);
	return !strcmp(option, "keep-chain") && im->given.keep_chain;
}

static void carried_over(struct import *im, const struct core_field *f, const char *text)
{
	import_line(im, "carried_over", "--%s %.100s", f->option, text);
}

static void left_out(struct import *im, const struct core_field *f, const char *text,
		     const char *why)
{
	import_line(im, "left_out", "%s %.100s: %s; see --%s", f->label, text, why, f->option);
}

/* False if the value is not valid; the field is then undefined. */
static bool value_put(const struct core_field *f, const char *text, void *object)
{
	uint64_t number = 0;
	bool valid;

	if (f->type == CORE_FIELD_NUMBER) {
		valid = cl_quantity_parse(text, f->unit ? f->unit : "", &number) == 0 &&
			number <= f->max;
		core_field_put(f, object, number);
	} else if (f->type == CORE_FIELD_BOOL) {
		valid = !strcmp(text, "on") || !strcmp(text, "off");
		core_field_put(f, object, !strcmp(text, "on"));
	} else if (f->type == CORE_FIELD_CHOICE) {
		valid = core_field_choose(f, text, object);
	} else {
		valid = snprintf(core_field_at(f, object), f->size, "%s", text) < f->size;
	}
	return valid && core_field_valid(f, object);
}

void import_policy_offer(struct import *im, const char *key, const char *text)
{
	const struct core_field *f = core_field_find(CORE_SCOPE_POLICY, key);
	struct core_vm_policy policy = { 0 };

	if (!text || import_policy_given(im, key))
		return;
	if (f->level > import_level(im)) {
		left_out(im, f, text, LEVEL_TOO_LOW);
	} else if (!value_put(f, text, &policy)) {
		left_out(im, f, text, "the value is not allowed");
	} else {
		im->ctl->policy[policy_index(key)] = text;
		carried_over(im, f, text);
	}
}

static bool is_in_use(const struct import *im, const char *key, const char *text)
{
	const json_t *vms = json_object_get(im->status, "vms");

	if (strcmp(key, "bios_uuid") != 0 && strcmp(key, "serial_number") != 0)
		return false;
	for (size_t i = 0; i < json_array_size(vms); i++)
		if (!strcasecmp(ctl_text(json_array_get(vms, i), key), text) ||
		    !strcasecmp(ctl_text(json_array_get(vms, i), "uuid"), text))
			return true;
	return false;
}

static bool needs_uefi(const struct core_field *f)
{
	return !strcmp(f->key, "tpm") || !strcmp(f->key, "secure_boot");
}

/* Carries the value over and returns NULL, or returns why not. */
static const char *hardware_take(struct import *im, const struct core_field *f, const char *text)
{
	struct core_vm_config next = im->config;
	struct core_answer answer = { 0 };

	if (f->level > import_level(im))
		return LEVEL_TOO_LOW;
	if (is_in_use(im, f->key, text))
		return "another VM has the same";
	if (needs_uefi(f) && !(im->ctl->firmware && !strcmp(im->ctl->firmware, "uefi")))
		return "this needs UEFI";
	if (!value_put(f, text, &next))
		return "the value is not allowed";
	if (core_field_level(f, &next) > import_level(im))
		return LEVEL_TOO_LOW;
	core_platform_check(&next, &answer);
	if (answer.err)
		return "the value does not fit the other settings";
	im->config = next;
	*hardware_option(im, f) = text;
	carried_over(im, f, text);
	return NULL;
}

void import_hardware_offer(struct import *im, const char *key, const char *text)
{
	const struct core_field *f = core_field_find(CORE_SCOPE_VM, key);
	const char *why = text && !*hardware_option(im, f) ? hardware_take(im, f, text) : NULL;

	if (why)
		left_out(im, f, text, why);
}

/* The command line's values, and clusterd's default for the machine type.  Wrong values are
 * reported when the request is built. */
static void given_take(struct import *im)
{
	im->config = (struct core_vm_config){ 0 };
	im->config.machine_type = core_machine_type_default(import_level(im));
	for (const struct core_field *f = core_fields(CORE_SCOPE_VM); f->tag; f++) {
		const char *text = f->option ? *hardware_option(im, f) : NULL;
		struct core_vm_config next = im->config;

		if (text && value_put(f, text, &next))
			im->config = next;
	}
}

/* The legacy machine type knows only Linux and Windows, and gives both the full PC platform. */
static void os_set(struct import *im)
{
	const json_t *boot_disk = json_array_get(json_object_get(im->vm, "disks"), 0);
	const bool legacy = im->config.machine_type == CORE_MACHINE_LEGACY;
	const char *os = import_stated(im->vm, "os", 0), *given = im->given.hardware.os;
	const char *version = import_stated(im->vm, "os_version", 0);

	if (!os && !import_flag(im->vm, "native"))
		os = ctl_text(im->vm, "os")[0]		    ? ctl_text(im->vm, "os")
		     : ctl_text(boot_disk, "controller")[0] ? "other"
							    : NULL;
	im->os = given && strcmp(given, "none") != 0 ? given : os ? os : "other";
	if (!strncmp(im->os, "windows-", strlen("windows-")))
		im->os = "windows";
	if (import_level(im) >= CORE_LEVEL_R5)
		import_hardware_offer(im, "os", version);
	if (os && legacy && (!strcmp(os, "bsd") || !strcmp(os, "other")))
		os = "linux";
	if (os && strcmp(os, "none") != 0)
		import_hardware_offer(im, "os", os);
	if (!legacy && !im->config.os)
		im->config.os = CORE_OS_OTHER;
	if (!given && import_flag(im->vm, "os_assumed"))
		import_line(im, "notes", "Hyper-V does not record the guest OS; without --os, %s",
			    strcmp(im->os, "windows")
				    ? "Linux is assumed"
				    : "Windows is assumed. A Linux guest needs --os linux, and the "
				      "ahci driver in its initramfs");
}

static uint64_t stated_mib(const struct import *im, const char *key)
{
	const char *text = import_stated(im->vm, key, 0);
	uint64_t mib;

	return text && cl_quantity_parse(text, "MiB", &mib) == 0 ? mib : 0;
}

/*
 * The VM is built with its maximum, and the balloon holds the excess.  A guest without the balloon
 * driver would take all of it, although only its startup memory was reserved.
 */
static void dynamic_memory_set(struct import *im)
{
	const uint64_t min_mib = stated_mib(im, "memory_min_mib"),
		       max_mib = stated_mib(im, "memory_max_mib");
	const char *why = NULL;

	if ((!min_mib && !max_mib) || import_policy_given(im, "memory_min_mib") ||
	    import_policy_given(im, "memory_max_mib"))
		return;
	if (im->config.memory_limit_mib || im->config.pci[0])
		why = "--memory-limit and --pci exclude it";
	else if (min_mib > im->config.memory_mib || (max_mib && max_mib < im->config.memory_mib))
		why = "--memory is outside this range";
	else if (max_mib >= CORE_MEMORY_MIB_MAX)
		why = "the source sets no real maximum";
	else if (max_mib && !strcmp(im->os, "windows"))
		why = "Windows needs the balloon driver of virtio-win first";
	if (why) {
		import_line(
			im, "left_out",
			"dynamic memory of %llu to %llu MiB: %s. The VM has a fixed %u MiB; see "
			"--memory, --memory-min and --memory-max",
			(unsigned long long)min_mib,
			(unsigned long long)(max_mib ? max_mib
						     : (uint64_t)ctl_number(im->vm, "memory_mib")),
			why, (unsigned)im->config.memory_mib);
		return;
	}
	import_policy_offer(im, "memory_min_mib", import_stated(im->vm, "memory_min_mib", 0));
	import_policy_offer(im, "memory_max_mib", import_stated(im->vm, "memory_max_mib", 0));
	import_policy_offer(im, "memory_buffer", import_stated(im->vm, "memory_buffer", 0));
}

/* The guest is installed, so a version of Windows must not select other firmware than it has. */
static void firmware_keep(struct import *im)
{
	struct ctl *ctl = im->ctl;

	if (!cd_os_prefers_uefi(im->config.os) || im->config.kernel[0])
		return;
	if (!ctl->firmware)
		ctl->firmware = "bios";
	if (!ctl->hardware.tpm)
		ctl->hardware.tpm = "off";
	if (!ctl->hardware.secure_boot)
		ctl->hardware.secure_boot = "off";
}

void import_platform_set(struct import *im)
{
	static const char *const policy_keys[] = {
		"guest_agent", "template",	  "description", "tags",	"display_name",
		"cpu_weight",  "cpu_reservation", "cpu_limit",	 "numa_binding"
	};
	const char *enlightenments = import_stated(im->vm, "enlightenments", 0);
	const char *type = import_stated(im->vm, "machine_type", 0);

	given_take(im);
	/* Without --firmware, clusterd would choose UEFI for these, and the guest would not boot.
	 */
	if (!im->ctl->firmware && (im->config.tpm || im->config.secure_boot) &&
	    !strcmp(ctl_text(im->vm, "firmware"), "bios"))
		im->ctl->firmware = "bios";
	/* An export or backup without a type is of a legacy VM. */
	if (!type && import_flag(im->vm, "native") && im->config.machine_type)
		type = "legacy";
	import_hardware_offer(im, "machine_type", type);
	os_set(im);
	/* The topology covers the vCPUs that can be added, so these come first. */
	import_hardware_offer(im, "cpus_limit", import_stated(im->vm, "cpus_limit", 0));
	for (const struct core_field *f = core_fields(CORE_SCOPE_VM); f->tag; f++)
		if (f->bit & (CORE_SET_PLATFORM | CORE_SET_IDENTITY) && f->option &&
		    strcmp(f->key, "os") != 0)
			import_hardware_offer(im, f->key, import_stated(im->vm, f->key, 0));
	firmware_keep(im);
	/* With --os windows, clusterd adds the enlightenments. */
	if (!enlightenments && !strcmp(im->os, "windows") && !core_runs_windows(&im->config))
		enlightenments = "hyperv";
	import_policy_offer(im, "enlightenments", enlightenments);
	for (size_t i = 0; i < CL_ARRAY_LEN(policy_keys); i++)
		import_policy_offer(im, policy_keys[i], import_stated(im->vm, policy_keys[i], 0));
	dynamic_memory_set(im);
}
