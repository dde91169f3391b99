/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The .vmx file of VMware ESXi, Workstation and Fusion. */
#include "clusterd/import/formats/vmx.h"

#include <ctype.h>
#include <errno.h>
#include <iconv.h>
#include <stdio.h>

#include "clusterd/import/file_name.h"
#include "clusterd/import/formats/hardware.h"
#include "common/cl_cleanup.h"
#include "common/cl_text.h"

/* In the order in which VMware's BIOS tries them. */
static const char *const buses[] = { "ide", "scsi", "sata", "nvme" };

/* The text in UTF-8, or NULL if the encoding is not known or does not fit. */
static char *recode(const char *text, const char *encoding)
{
	iconv_t converter = iconv_open("UTF-8", encoding[0] ? encoding : "WINDOWS-1252");
	size_t in_bytes = strlen(text), out_bytes = 4 * in_bytes;
	char *result, *in = (char *)text, *out;

	if ((intptr_t)converter == -1)
		return NULL;
	result = out = calloc(1, out_bytes + 1);
	if (result && iconv(converter, &in, &in_bytes, &out, &out_bytes) == (size_t)-1) {
		free(result);
		result = NULL;
	}
	iconv_close(converter);
	return result;
}

static void controller_name(const char *device, char out[32])
{
	(void)snprintf(out, 32, "%.*s", (int)strcspn(device, ":"), device);
}

void vmx_disk_read(const struct settings *s, const char *device, struct foreign_disk *disk,
		   struct foreign_vm *vm)
{
	const char *mode = settings_get(s, device, ".mode"), *bus;
	char controller[32], scheduled[40];

	controller_name(device, controller);
	bus = settings_get(s, controller, ".sharedBus");
	disk->shared |= strcasestr(settings_get(s, device, ".sharing"), "multi") ||
			foreign_true(settings_get(s, device, ".shared")) ||
			!strcasecmp(bus, "physical") || !strcasecmp(bus, "virtual");
	if (strcasestr(mode, "nonpersistent") || !strcasecmp(mode, "undoable"))
		foreign_disk_transient(vm, device, mode);
	else if (strcasestr(mode, "independent"))
		foreign_left(vm, "the independent mode of disk %s (%.40s): checkpoints include it",
			     device, mode);
	(void)snprintf(scheduled, sizeof(scheduled), "sched.%.31s", device);
	(void)cl_quantity_parse(settings_get(s, scheduled, ".throughputCap"), "IOPS", &disk->iops);
	if (settings_get(s, scheduled, ".bandwidthCap")[0] &&
	    !foreign_false(settings_get(s, scheduled, ".bandwidthCap")))
		foreign_left(vm, "the bandwidth limit of disk %s (%.20s): see `vm disk limit`",
			     device, settings_get(s, scheduled, ".bandwidthCap"));
}

/* "/vmfs/volumes/DATASTORE/PATH" or "[DATASTORE] PATH" */
static void datastore_read(const char *file, struct foreign_disk *disk)
{
	static const char volumes[] = "/vmfs/volumes/";
	const char *name = file + 1, *end = file[0] == '[' ? strchr(file, ']') : NULL;

	if (end) {
		FOREIGN_COPY(disk->reference, end + 1 + strspn(end + 1, " "));
	} else if (!strncmp(file, volumes, strlen(volumes))) {
		name = file + strlen(volumes);
		end = strchr(name, '/');
	}
	if (end)
		(void)snprintf(disk->storage, sizeof(disk->storage), "%.*s", (int)(end - name),
			       name);
}

static int drive_read(const struct settings *s, const char *device, unsigned bus, uint64_t address,
		      struct foreign_vm *vm)
{
	const char *file = settings_get(s, device, ".fileName"),
		   *type = settings_get(s, device, ".deviceType");
	const char *first = settings_get(s, "bios.hddOrder", "");
	size_t len = strlen(device);
	struct foreign_disk *disk;
	char controller[32];

	controller_name(device, controller);
	if (foreign_false(settings_get(s, controller, ".present"))) {
		foreign_left(vm, "drive %s (%s), whose controller is disabled", device, file);
		return 0;
	}
	if (strcasestr(type, "cdrom") || file_name_ends(file, ".iso")) {
		foreign_left(vm, "the CD drive %s", device);
		return 0;
	}
	if (strcasestr(type, "passthru") || !file[0]) {
		foreign_left(vm, "the device %s (%.40s)", device,
			     type[0] ? type : "without a file");
		return 0;
	}
	disk = foreign_disk_add(vm, file);
	if (!disk)
		return -E2BIG;
	disk->position = (uint64_t)bus << 32 | address;
	type = settings_get(s, controller, ".virtualDev");
	foreign_disk_controller(disk, type[0] && !strcmp(buses[bus], "scsi") ? type : buses[bus]);
	datastore_read(file, disk);
	vmx_disk_read(s, device, disk, vm);
	disk->boot_order = !strncasecmp(first, device, len) && (!first[len] || first[len] == ',');
	return 0;
}

/* ESXi names a port group.  Workstation and Fusion name a VMnet, or a kind of connection. */
static const char *network_name(const struct settings *s, const char *device)
{
	static const char *const keys[] = { ".networkName", ".dvs.portgroupId", ".opaqueNetwork.id",
					    ".vnet", ".connectionType" };
	const char *name = "";

	for (size_t i = 0; i < CL_ARRAY_LEN(keys) && !name[0]; i++)
		name = settings_get(s, device, keys[i]);
	return name;
}

/* bios.bootOrder is a list such as "ethernet0,cdrom,hdd". */
static bool boots_before_disks(const struct settings *s, const char *device)
{
	const char *order = settings_get(s, "bios.bootOrder", ""), *nic = strcasestr(order, device),
		   *disk = strcasestr(order, "hdd");

	return nic && !isdigit((uint8_t)nic[strlen(device)]) && (!disk || nic < disk);
}

static int nics_read(const struct settings *s, struct foreign_vm *vm)
{
	for (unsigned i = 0; i < FOREIGN_NICS_MAX; i++) {
		const char *mac, *generated;
		struct foreign_nic *nic;
		char device[32];

		(void)snprintf(device, sizeof(device), "ethernet%u", i);
		if (!foreign_true(settings_get(s, device, ".present")))
			continue;
		mac = settings_get(s, device, ".address");
		generated = settings_get(s, device, ".generatedAddress");
		if (!mac[0] || (generated[0] &&
				strcasecmp(settings_get(s, device, ".addressType"), "static") != 0))
			mac = generated;
		nic = foreign_nic_add(vm, mac, network_name(s, device));
		if (!nic)
			return -E2BIG;
		FOREIGN_COPY(nic->port_group, settings_get(s, device, ".dvs.portgroupId"));
		foreign_sanitize(nic->port_group);
		nic->link_down = foreign_false(settings_get(s, device, ".startConnected"));
		nic->boots = boots_before_disks(s, device);
	}
	return 0;
}

static int device_read(const struct settings *s, const char *device, struct foreign_vm *vm)
{
	static const char *const implied[] = { "ethernet", "pciBridge", "svga", "hpet", "vmci" };
	unsigned controller, unit;

	for (unsigned bus = 0; bus < CL_ARRAY_LEN(buses); bus++) {
		const char *rest = settings_indexed(device, buses[bus], &controller);

		if (rest && settings_indexed(rest, ":", &unit))
			return drive_read(s, device, bus, (uint64_t)controller << 16 | unit, vm);
		if (rest)
			return 0;
	}
	for (size_t i = 0; i < CL_ARRAY_LEN(implied); i++)
		if (!strncasecmp(device, implied[i], strlen(implied[i])))
			return 0;
	if (!strcasecmp(device, "vtpm"))
		foreign_tpm(vm);
	else if (!strncasecmp(device, "pciPassthru", 11))
		foreign_left(vm, "a passed-through PCI device: %s", device);
	else
		foreign_left(vm, "a device: %s", device);
	return 0;
}

/* VMware shows the bytes in the order of the SMBIOS table, also where it writes them as a UUID. */
void vmx_uuid_read(const char *text, struct foreign_vm *vm)
{
	char serial[] = "VMware-00 00 00 00 00 00 00 00-00 00 00 00 00 00 00 00";
	unsigned digits = 0;

	foreign_uuid(vm, text, true);
	for (; *text && digits < 32; text++) {
		if (!isxdigit((uint8_t)*text))
			continue;
		serial[strlen("VMware-") + digits + digits / 2] = (char)tolower((uint8_t)*text);
		digits++;
	}
	if (digits == 32)
		foreign_platform(vm, "serial_number", serial);
}

void vmx_platform_read(const struct settings *s, struct foreign_vm *vm)
{
	static const struct foreign_loss losses[] = {
		{ "vcpu.hotadd", "vCPU hot-add", NULL, "--cpus-limit" },
		{ "mem.hotadd", "memory hot-add", NULL, "--memory-limit" },
		{ "sched.cpu.affinity", "CPU pinning", "all", NULL },
		{ "sched.cpu.latencySensitivity", "the latency sensitivity", "normal", NULL },
		{ "sched.mem.min", "the memory reservation in MiB", NULL, "--memory-min" },
		{ "sched.mem.max", "the memory limit in MiB", "unlimited|-1", "--memory" },
		{ "sched.mem.shares", "the memory shares", "normal", "--memory-weight" },
		{ "sched.mem.maxmemctl", "the balloon's limit in MiB", "0|-1", "--memory-min" },
		{ "numa.vcpu.maxPerVirtualNode", "the NUMA topology", NULL, "--numa" },
		{ "disk.EnableUUID", "the disks' serial numbers", NULL, NULL },
		{ "disk.locking", "the sharing of unlocked disks with other VMs", "true", NULL },
		{ "smbios.reflectHost", "the host's SMBIOS data", NULL, "--manufacturer" },
		{ "rtc.diffFromUTC", "the clock's offset in seconds", NULL, "--clock" },
		{ "tools.syncTime", "time synchronization with the host", NULL, NULL },
		{ "bios.bootDelay", "the boot delay in ms", NULL, NULL },
		{ "mks.enable3d", "3D graphics", NULL, NULL },
		{ "vvtd.enable", "the virtual IOMMU", NULL, NULL },
		{ NULL, NULL, NULL, NULL },
	};

	for (const struct foreign_loss *row = losses; row->key; row++)
		(void)foreign_loss(vm, losses, row->key, settings_get(s, row->key, ""));
	if (foreign_true(settings_get(s, "uefi.secureBoot.enabled", "")))
		foreign_platform(vm, "secure_boot", "on");
	if (foreign_true(settings_get(s, "vhv.enable", "")))
		foreign_platform(vm, "nested", "on");
	if (!strcmp(settings_get(s, "rtc.diffFromUTC", ""), "0"))
		foreign_platform(vm, "clock", "utc");
	foreign_cpu(vm, &(struct foreign_cpu){ .weight = settings_get(s, "sched.cpu.shares", ""),
					       .reservation = settings_get(s, "sched.cpu.min", ""),
					       .limit = settings_get(s, "sched.cpu.max", "") });
	foreign_cores(vm, settings_get(s, "cpuid.coresPerSocket", ""));
	foreign_platform(vm, "threads", settings_get(s, "cpuid.numSMT", ""));
	foreign_platform(vm, "serial_number", settings_get(s, "serialNumber", ""));
	foreign_platform(vm, "asset_tag", settings_get(s, "smbios.assetTag", ""));
	foreign_platform(vm, "description", settings_get(s, "annotation", ""));
	vmx_uuid_read(settings_get(s, "uuid.bios", ""), vm);
}

static int machine_read(const struct settings *s, struct foreign_vm *vm)
{
	int r = foreign_guest_os(vm, settings_get(s, "guestOS", ""));
	char name[sizeof(vm->title)];

	if (settings_get(s, "encryption.data", "")[0] && !settings_get(s, "memsize", "")[0])
		return foreign_fail(vm, -ENOTSUP,
				    "the VM is encrypted; remove the encryption in VMware");
	FOREIGN_COPY(name, settings_get(s, "displayName", ""));
	foreign_unescape(name, '%'); /* vSphere writes a slash as %2f */
	foreign_name(vm, name);
	vm->cpus = 1;
	r = r < 0 ? r : foreign_firmware(vm, settings_get(s, "firmware", ""));
	vm->display = strcasecmp(settings_get(s, "svga.present", ""), "false") != 0;
	if (settings_get(s, "checkpoint.vmState", "")[0])
		foreign_left(vm,
			     "the memory of the suspended VM: it boots as after a power failure");
	r = r < 0 ? r
		  : foreign_number(vm, "memsize", settings_get(s, "memsize", ""), "MiB",
				   &vm->memory_mib);
	r = r < 0 ? r
		  : foreign_number(vm, "numvcpus", settings_get(s, "numvcpus", ""), "", &vm->cpus);
	vmx_platform_read(s, vm);
	for (size_t i = 0; r == 0 && i < s->count; i++) {
		const char *key = s->items[i].key;
		char device[32];

		/* Of a key that is repeated, the last value counts. */
		if (!file_name_ends(key, ".present") ||
		    settings_get(s, key, "") != s->items[i].value ||
		    !foreign_true(s->items[i].value))
			continue;
		(void)snprintf(device, sizeof(device), "%.*s",
			       (int)(strlen(key) - strlen(".present")), key);
		r = device_read(s, device, vm);
	}
	return r < 0 ? r : nics_read(s, vm);
}

int foreign_vmx(const char *text, struct foreign_vm *vm)
{
	CL_CLEANUP_FREE char *recoded = NULL;
	struct settings s;
	int r = settings_parse(text, '=', &s, vm);

	if (r == 0 && !cl_utf8_valid(text))
		recoded = recode(text, settings_get(&s, ".encoding", ""));
	if (recoded) {
		settings_clear(&s);
		r = settings_parse(recoded, '=', &s, vm);
	}
	for (size_t i = 0; i < s.count; i++)
		foreign_unescape(s.items[i].value, '|');
	if (r == 0)
		r = machine_read(&s, vm);
	settings_clear(&s);
	return r;
}
