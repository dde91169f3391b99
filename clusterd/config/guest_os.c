/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See guest_os.h.  The minimums are those of Microsoft's "Windows 11 requirements", "Minimum
 * hardware requirements" for Windows 10, and "Hardware requirements for Windows Server".
 */
#include "clusterd/config/guest_os.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/core/vm/disk_size.h"
#include "clusterd/core/vm/settings/field.h"
#include "clusterd/core/vm/settings/platform.h"

struct hardware {
	uint32_t memory_mib, cpus, disk_gib;
	bool secure; /* UEFI, a TPM and Secure Boot */
};

struct guest_os {
	const char *name, *title;
	struct hardware usual, minimum;
};

/* clang-format off */
#define USUAL { 4096, 2, 0, true }
#define SERVER(year) \
	{ "windows-server-" year, "Windows Server " year " with Desktop Experience", USUAL, \
	  { 2048, 1, 32, false } }

static const struct guest_os systems[CORE_OS_COUNT] = {
	[CORE_OS_WINDOWS] = { "windows", "a current Windows", { .memory_mib = 4096 }, { .memory_mib = 2048 } },
	[CORE_OS_BSD] = { "bsd", "BSD", .usual = { .memory_mib = 1024 } },
	[CORE_OS_WINDOWS_10] = { "windows-10", "Windows 10", USUAL, { 2048, 1, 32, false } },
	[CORE_OS_WINDOWS_11] = { "windows-11", "Windows 11", USUAL, { 4096, 2, 64, true } },
	[CORE_OS_SERVER_2016] = SERVER("2016"),
	[CORE_OS_SERVER_2019] = SERVER("2019"),
	[CORE_OS_SERVER_2022] = SERVER("2022"),
	[CORE_OS_SERVER_2025] = SERVER("2025"),
};
/* clang-format on */

static bool is_given(const struct core_command *cmd, const char *key)
{
	return cmd->machine & core_field_find(CORE_SCOPE_VM, key)->bit;
}

/* A limit of 0 is none. */
static uint32_t at_most(uint32_t value, uint32_t limit)
{
	return limit && limit < value ? limit : value;
}

static uint32_t memory_default(uint32_t usual_mib, const struct core_command *cmd)
{
	const uint32_t min_mib = cmd->policy.memory_min_mib;

	if (!usual_mib)
		return (uint32_t)core_field_find(CORE_SCOPE_VM, "memory_mib")->value;
	return at_most(
		at_most(min_mib > usual_mib ? min_mib : usual_mib, cmd->policy.memory_max_mib),
		(uint32_t)cmd->vm.memory_limit_mib);
}

void cd_os_defaults_apply(uint32_t level, bool bios, struct core_command *cmd)
{
	struct core_vm_spec *vm = &cmd->vm;
	const struct hardware *usual = &systems[level >= CORE_LEVEL_R5 ? vm->os : 0].usual;
	const bool secure = usual->secure && !bios && !vm->kernel[0];

	if (!is_given(cmd, "memory_mib"))
		vm->memory_mib = memory_default(usual->memory_mib, cmd);
	if (!is_given(cmd, "cpus"))
		vm->cpus = (uint16_t)at_most(usual->cpus ? usual->cpus : 1, vm->cpus_limit);
	if (!is_given(cmd, "tpm"))
		vm->tpm = secure;
	if (!is_given(cmd, "secure_boot"))
		vm->secure_boot = secure;
}

bool cd_os_prefers_uefi(uint8_t os)
{
	return systems[os].usual.secure;
}

json_t *cd_os_describe(uint32_t level)
{
	json_t *all = json_object();

	for (const struct guest_os *os = systems; os < systems + CORE_OS_COUNT; os++)
		if (os->name && level >= CORE_LEVEL_R5)
			json_object_set_new(all, os->name,
					    json_pack("{s:i s:i s:i s:b}", "memory_mib",
						      (int)os->usual.memory_mib, "cpus",
						      (int)os->usual.cpus, "disk_gib",
						      (int)os->minimum.disk_gib, "secure",
						      os->usual.secure));
	return all;
}

/* The largest disk that Setup could use; 0 if there is none, or if a size is not known. */
static uint64_t system_disk_bytes(const struct core_vm_config *c)
{
	uint64_t largest = 0;

	for (const struct core_disk *d = c->disks; d < c->disks + c->disk_count; d++) {
		if (d->role || d->readonly || d->shared)
			continue;
		if (!core_disk_bytes(d))
			return 0;
		largest = core_disk_bytes(d) > largest ? core_disk_bytes(d) : largest;
	}
	return largest;
}

__attribute__((format(printf, 3, 4))) static void lack_add(char *out, const struct guest_os *os,
							   const char *format, ...)
{
	size_t len = strlen(out);
	va_list args;

	if (len)
		(void)snprintf(out + len, CD_OS_WARNING_MAX - len, ", ");
	else
		(void)snprintf(out, CD_OS_WARNING_MAX, "%s needs ", os->title);
	len = strlen(out);
	va_start(args, format);
	(void)vsnprintf(out + len, CD_OS_WARNING_MAX - len, format, args);
	va_end(args);
}

const char *cd_os_warning(const struct core_vm_config *c, char out[CD_OS_WARNING_MAX])
{
	const struct guest_os *os = &systems[c->os];
	const struct hardware *minimum = &os->minimum;
	const uint64_t disk_bytes = system_disk_bytes(c);

	out[0] = '\0';
	if (c->memory_mib < minimum->memory_mib)
		lack_add(out, os, "%u MiB of memory (the VM has %u)", minimum->memory_mib,
			 (unsigned)c->memory_mib);
	if (c->cpus < minimum->cpus)
		lack_add(out, os, "%u vCPUs (the VM has %u)", minimum->cpus, c->cpus);
	if (disk_bytes && disk_bytes >> 30 < minimum->disk_gib)
		lack_add(out, os, "a disk of %u GiB (the largest has %llu MiB)", minimum->disk_gib,
			 (unsigned long long)(disk_bytes >> 20));
	if (minimum->secure && !core_vm_nvram(c))
		lack_add(out, os, "--firmware uefi");
	if (minimum->secure && !c->tpm)
		lack_add(out, os, "--tpm on");
	if (minimum->secure && !c->secure_boot)
		lack_add(out, os, "--secure-boot on");
	return out;
}

/* Skips the first of the words that the text begins with. */
static bool prefix_skip(const char **text, const char *const *words)
{
	for (; *words; words++) {
		if (!strncmp(*text, *words, strlen(*words))) {
			*text += strlen(*words);
			return true;
		}
	}
	return false;
}

const char *cd_os_name(const char *typed)
{
	char plain[32] = "", name[sizeof(plain) + sizeof("windows-server-20")];
	const char *version = plain;
	size_t len = 0;
	bool server;

	for (const char *c = typed; *c; c++) {
		if (len == sizeof(plain) - 1)
			return typed;
		if (!strchr(" -_", *c))
			plain[len++] = (char)tolower((unsigned char)*c);
	}
	(void)prefix_skip(&version, (const char *const[]){ "windows", "win", "w", NULL });
	server = prefix_skip(&version, (const char *const[]){ "server", "srv", "s", NULL });
	if (version == plain)
		return typed;
	if (prefix_skip(&version, (const char *const[]){ "20", "2k", NULL }) || server)
		(void)snprintf(name, sizeof(name), "windows-server-20%s", version);
	else
		(void)snprintf(name, sizeof(name), "windows%s%s", version[0] ? "-" : "", version);
	for (const struct guest_os *os = systems; os < systems + CORE_OS_COUNT; os++)
		if (os->name && !strcmp(os->name, name))
			return os->name;
	return typed;
}
