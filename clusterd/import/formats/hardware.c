/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See hardware.h. */
#include "clusterd/import/formats/hardware.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "clusterd/core/vm/policy.h"

/* words are joined by '|'. */
static bool is_one_of(const char *text, const char *words)
{
	for (size_t len; *words; words += len + (words[len] != '\0')) {
		len = strcspn(words, "|");
		if (strlen(text) == len && !strncasecmp(text, words, len))
			return true;
	}
	return false;
}

static bool contains_one_of(const char *text, const char *words)
{
	char word[32];

	for (size_t len; *words; words += len + (words[len] != '\0')) {
		len = strcspn(words, "|");
		(void)snprintf(word, sizeof(word), "%.*s", (int)len, words);
		if (strcasestr(text, word))
			return true;
	}
	return false;
}

bool foreign_true(const char *text)
{
	return is_one_of(text, "true|1|yes|on");
}

bool foreign_false(const char *text)
{
	return is_one_of(text, "false|0|no|off");
}

uint64_t foreign_count(const char *text)
{
	uint64_t value = 0;

	return cl_quantity_parse(text, "", &value) < 0 || value > INT64_MAX ? 0 : value;
}

bool foreign_loss(struct foreign_vm *vm, const struct foreign_loss *table, const char *key,
		  const char *value)
{
	const struct foreign_loss *row = table;

	while (row->key && strcasecmp(row->key, key) != 0)
		row++;
	if (row->what && value[0] &&
	    !(row->neutral ? is_one_of(value, row->neutral) : foreign_false(value)))
		foreign_left(vm, "%s (%s = %.200s)%s%s", row->what, row->key, value,
			     row->option ? ": see " : "", row->option ? row->option : "");
	return row->key;
}

int foreign_guest_os(struct foreign_vm *vm, const char *name)
{
	static const char distributions[] =
		"linux|rhel|redhat|red hat|centos|fedora|rocky|alma|oracle|debian|ubuntu|suse|sles|"
		"photon|coreos|flatcar|gentoo|alpine|mandr|asianux|nixos";

	if (!strncasecmp(name, "arm", 3) || contains_one_of(name, "arm64|aarch64"))
		return foreign_fail(vm, -ENOTSUP, "the guest is for ARM (%.60s); allowed: x86",
				    name);
	if (!strncasecmp(name, "win", 3) || contains_one_of(name, "windows|microsoft.com/win") ||
	    is_one_of(name, "wxp|w2k|w2k3|w2k8|wvista|longhorn|longhorn-64"))
		vm->os = "windows";
	else if (vm->os)
		return 0;
	else if (contains_one_of(name, "bsd|pfsense|opnsense"))
		vm->os = "bsd";
	else if (contains_one_of(name, "solaris"))
		vm->os = "other";
	else if (contains_one_of(name, distributions) || is_one_of(name, "l24|l26"))
		vm->os = "linux";
	return 0;
}

int foreign_firmware(struct foreign_vm *vm, const char *value)
{
	const bool uefi = is_one_of(value, "efi|uefi|ovmf");

	if (value[0] && !uefi && !is_one_of(value, "bios|seabios"))
		return foreign_fail(vm, -EINVAL,
				    "firmware '%.40s': expected bios, seabios, efi or ovmf", value);
	vm->firmware = uefi ? FOREIGN_UEFI : FOREIGN_BIOS;
	return 0;
}

void foreign_tpm(struct foreign_vm *vm)
{
	foreign_platform(vm, "tpm", "on");
	foreign_left(vm, "the TPM's contents: have BitLocker's recovery key at hand");
}

void foreign_platform_number(struct foreign_vm *vm, const char *key, uint64_t value,
			     const char *unit)
{
	char text[32];

	(void)snprintf(text, sizeof(text), "%llu%.4s", (unsigned long long)value, unit);
	if (value)
		foreign_platform(vm, key, text);
}

void foreign_cores(struct foreign_vm *vm, const char *per_socket)
{
	const uint64_t cores = foreign_count(per_socket);

	if (cores)
		foreign_platform_number(vm, "sockets", vm->cpus / cores, "");
}

/* A description does not state the speed of its host. */
#define ASSUMED_MHZ	  2500u
#define SHARES_PER_WEIGHT 10u /* "normal" is 1000 shares for each vCPU */
#define HYPERV_WHOLE	  100000u

static uint64_t cpu_weight(const struct foreign_cpu *cpu, uint64_t vcpus)
{
	const uint64_t number = MIN(foreign_count(cpu->weight), UINT32_MAX);

	if (cpu->units == FOREIGN_CPU_HYPERV)
		return number;
	if (!strcasecmp(cpu->weight, "low"))
		return CORE_CPU_WEIGHT / 2;
	if (!strcasecmp(cpu->weight, "high"))
		return CORE_CPU_WEIGHT * 2ull;
	return howmany(number, vcpus * SHARES_PER_WEIGHT);
}

/* Per cent of one host CPU, and no more than the vCPUs can use. */
static uint64_t cpu_percent(struct foreign_vm *vm, const struct foreign_cpu *cpu, const char *text,
			    uint64_t vcpus)
{
	const uint64_t number = MIN(foreign_count(text), UINT32_MAX);

	if (cpu->units == FOREIGN_CPU_HYPERV)
		return howmany(MIN(number, HYPERV_WHOLE) * vcpus * 100, HYPERV_WHOLE);
	if (number)
		foreign_note(vm,
			     "CPU reservations and limits in MHz are converted at %u MHz for each "
			     "host CPU; see --cpu-reservation and --cpu-limit",
			     ASSUMED_MHZ);
	return MIN(howmany(number * 100, ASSUMED_MHZ), vcpus * 100);
}

void foreign_cpu(struct foreign_vm *vm, const struct foreign_cpu *cpu)
{
	const uint64_t vcpus = MIN(MAX(vm->cpus, 1), UINT16_MAX), weight = cpu_weight(cpu, vcpus);
	const uint64_t reservation = cpu_percent(vm, cpu, cpu->reservation, vcpus);
	const uint64_t limit = cpu_percent(vm, cpu, cpu->limit, vcpus);

	if (weight != CORE_CPU_WEIGHT)
		foreign_platform_number(vm, "cpu_weight", MIN(weight, CORE_CPU_WEIGHT_MAX), "");
	foreign_platform_number(vm, "cpu_reservation", reservation, "%");
	if (limit && limit < vcpus * 100)
		foreign_platform_number(vm, "cpu_limit",
					MAX(MAX(limit, reservation), CORE_CPU_LIMIT_MIN), "%");
}

void foreign_uuid(struct foreign_vm *vm, const char *text, bool table_order)
{
	static const uint8_t places[2][16] = {
		{ 0, 2, 4, 6, 9, 11, 14, 16, 19, 21, 24, 26, 28, 30, 32, 34 },
		{ 6, 4, 2, 0, 11, 9, 16, 14, 19, 21, 24, 26, 28, 30, 32, 34 },
	};
	char uuid[] = "00000000-0000-0000-0000-000000000000";
	const char *at = text;
	unsigned digits = 0;

	for (; *at; at++) {
		if (strchr(" -{}", *at))
			continue;
		if (!isxdigit((uint8_t)*at) || digits == 32)
			break;
		uuid[places[table_order][digits / 2] + digits % 2] = (char)tolower((uint8_t)*at);
		digits++;
	}
	if (digits == 32 && !*at)
		foreign_platform(vm, "bios_uuid", uuid);
	else if (text[0])
		foreign_left(vm, "the BIOS UUID '%.60s', which is not valid", text);
}

void foreign_disk_controller(struct foreign_disk *disk, const char *name)
{
	const bool virtio = contains_one_of(name, "virtio");

	FOREIGN_COPY(disk->controller, name);
	foreign_sanitize(disk->controller);
	if (contains_one_of(name, "nvme"))
		disk->bus = "nvme";
	else if (virtio)
		disk->bus = contains_one_of(name, "scsi") ? "scsi" : "virtio";
	else
		disk->bus = contains_one_of(name, "sata|ahci") ? "sata" : NULL;
	disk->scsi = !disk->bus || !is_one_of(disk->bus, "nvme|virtio");
}

void foreign_disk_transient(struct foreign_vm *vm, const char *disk, const char *setting)
{
	foreign_left(vm,
		     "the non-persistent mode of disk %.200s (%.60s): the guest's changes are "
		     "kept; a checkpoint can undo them",
		     disk, setting);
}

void foreign_nic_model(struct foreign_nic *nic, const char *model)
{
	nic->virtio = contains_one_of(model, "virtio");
}
