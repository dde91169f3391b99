/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A VM from the values of Hyper-V's configuration (hyperv.h). */
#include "clusterd/import/formats/hyperv.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/import/file_name.h"
#include "clusterd/import/formats/hardware.h"
#include "images/bytes.h"

#define ROOT		 "/configuration"
#define MEMORY		 ROOT "/settings/memory/bank/"
#define PROCESSORS	 ROOT "/settings/processors/"
#define FIRMWARE	 ROOT "/_ac6b8dc1-3257-4a70-b1b2-a9c9215659ad_"
#define IDE		 ROOT "/_83f8638b-8dca-4152-9eda-2ca8b33039b4_"
#define UEFI_CA_TEMPLATE "272e7447-90a4-4563-a4b9-8e4ab00526ce"
#define VLAN_FEATURE	 "Connection/Feature_952C5004-4465-451C-8CB8-FA9AB382B773/"

/* The keys of one device: those that begin with the first len bytes of path. */
struct device {
	const struct foreign_list *values;
	const char *path;
	size_t len;
};

/* The value if the line's path ends with `end`; otherwise NULL. */
static const char *value_of(const char *line, const char *end)
{
	const size_t path = strcspn(line, "="), len = strlen(end);

	return line[path] && path >= len && !strncasecmp(line + path - len, end, len)
		       ? line + path + 1
		       : NULL;
}

static const char *get(const struct foreign_list *values, const char *end)
{
	for (size_t i = 0; i < values->count; i++)
		if (value_of(values->items[i], end))
			return value_of(values->items[i], end);
	return "";
}

/* The value of the device's first key that has this beginning and end, or NULL. */
static const char *device_find(const struct device *device, const char *begin, const char *end)
{
	for (size_t i = 0; i < device->values->count; i++) {
		const char *line = device->values->items[i];

		if (!strncasecmp(line, device->path, device->len) &&
		    !strncasecmp(line + device->len, begin, strlen(begin)) && value_of(line, end))
			return value_of(line, end);
	}
	return NULL;
}

static const char *device_get(const struct device *device, const char *key)
{
	const char *value = device_find(device, key, key);

	return value ? value : "";
}

/* IDE first, then by controller and drive. */
static int by_position(const void *a, const void *b)
{
	const char *x = *(char *const *)a, *y = *(char *const *)b;
	const int ide = !strncasecmp(y, IDE, strlen(IDE)) - !strncasecmp(x, IDE, strlen(IDE));

	return ide ? ide : strverscmp(x, y);
}

/* How many directories of the file in the export are also in the path on the old host. */
static unsigned directories_in_common(const char *file, const char *path)
{
	unsigned count = 0;

	for (size_t len; file[len = strcspn(file, "/")]; file += len + 1)
		for (const char *at = path; *at; at += strcspn(at, "\\"), at += *at != '\0')
			count += strcspn(at, ":\\") == len && !strncasecmp(at, file, len);
	return count;
}

/* The file of that name that no other drive has.  Directories tell files of one name apart. */
static struct foreign_disk *file_claim(const char *path, const char *name, struct foreign_vm *vm)
{
	struct foreign_disk *best = NULL;
	unsigned best_count = 0;
	char plain[PATH_MAX];
	bool tie = false;

	for (struct foreign_disk *disk = vm->disks; disk < vm->disks + vm->n_disks; disk++) {
		unsigned count;

		(void)file_name_decompressed(disk->reference, plain);
		if (disk->position || strcasecmp(file_name_base(plain), name) != 0)
			continue;
		count = directories_in_common(plain, path);
		if (!best || count > best_count) {
			best = disk;
			best_count = count;
			tie = false;
		} else if (count == best_count) {
			tie = true;
		}
	}
	if (tie)
		foreign_note(vm,
			     "several files could be %.200s; %.200s is used. To choose another, "
			     "name its directory after the drive letter",
			     path, best->reference);
	return best;
}

/* 1: a disk of the export; -1: a disk that is missing; 0: no disk. */
static int drive_read(const struct device *drive, const char *path, uint64_t position,
		      struct foreign_vm *vm)
{
	const char *name = strrchr(path, '\\') ? strrchr(path, '\\') + 1 : path;
	struct foreign_disk *disk;

	if (file_name_ends(name, ".vhds")) {
		foreign_left(vm, "the shared VHD Set %.200s: convert it with Convert-VHD", name);
		return 0;
	}
	if (!strcasestr(name, ".vhd") && !strcasestr(name, ".avhd")) {
		foreign_left(vm, "the drive with %.200s", name);
		return 0;
	}
	disk = file_claim(path, name, vm);
	if (!disk) {
		foreign_left(vm, "the disk %.200s, which is not in the export", path);
		return -1;
	}
	disk->position = position;
	disk->shared = foreign_true(device_get(drive, "persistent_reservations_supported"));
	disk->iops = foreign_count(device_get(drive, "iops_limit"));
	if (foreign_count(device_get(drive, "iops_reservation")))
		foreign_left(vm, "the minimum of %.20s IOPS of disk %.200s",
			     device_get(drive, "iops_reservation"), name);
	foreign_disk_controller(disk, strncasecmp(drive->path, IDE, strlen(IDE)) ? "Hyper-V SCSI"
										 : "Hyper-V IDE");
	return 1;
}

/*
 * A port feature's data has the properties of its WMI class in the order of their WmiDataId.  Those
 * of Msvm_EthernetSwitchPortVlanSettingData begin with OperationMode (32 bits), AccessVlanId and
 * NativeVlanId (16 bits each).  The layout of the lists that follow is not known.
 */
static void vlan_read(const struct device *device, struct foreign_nic *nic, struct foreign_vm *vm)
{
	enum { UNTAGGED, ACCESS, TRUNK, PRIVATE, UNREADABLE };
	const char *hex = device_find(device, VLAN_FEATURE, "/Data");
	uint8_t data[8] = { UNREADABLE };
	unsigned mode, access;

	if (!device_find(device, VLAN_FEATURE, ""))
		return;
	for (size_t i = 0; hex && strlen(hex) >= 2 * sizeof(data) && i < sizeof(data); i++)
		data[i] = (uint8_t)strtoul((char[]){ hex[2 * i], hex[2 * i + 1], '\0' }, NULL, 16);
	mode = (unsigned)img_le(data, 4);
	access = (unsigned)img_le(data + 4, 2);
	if (mode == ACCESS && access && access < 4095)
		(void)snprintf(nic->vlan, sizeof(nic->vlan), "%u", access);
	else if (mode == TRUNK)
		foreign_left(vm,
			     "the VLAN trunk of NIC %u, with native VLAN %u: see "
			     "Get-VMNetworkAdapterVlan, and trunk= of --net",
			     vm->n_nics, (unsigned)img_le(data + 6, 2));
	else if (mode != UNTAGGED)
		foreign_left(vm, "the %sVLAN settings of NIC %u: see Get-VMNetworkAdapterVlan",
			     mode == PRIVATE ? "private " : "", vm->n_nics);
}

static int nic_read(const struct device *device, const char *mac, struct foreign_vm *vm)
{
	static const char *const features[][3] = {
		{ "Connection/Feature_24AD3CE1", "bandwidth limits", "max-mbit=" },
		{ "Connection/Feature_776E0BA7", "guards and mirroring", "guards= and mirror=" },
		{ "Connection/Feature_998BEF4A", "ACLs", "acl=" },
		{ "Connection/Feature_CD168FF0", "ACLs", "acl=" },
	};
	const char *name = device_get(device, "Connection/AltSwitchName");
	/* A dynamic address is all zeros until the VM's first start. */
	struct foreign_nic *nic =
		foreign_nic_add(vm, mac[strspn(mac, "0-")] ? mac : "",
				name[0] ? name : device_get(device, "SwitchName"));

	if (!nic)
		return -E2BIG;
	nic->link_down = foreign_false(device_get(device, "IsConnected"));
	nic->unprotected = foreign_false(device_get(device, "ClusterMonitored"));
	vlan_read(device, nic, vm);
	for (size_t i = 0; i < CL_ARRAY_LEN(features); i++)
		if (device_find(device, features[i][0], ""))
			foreign_left(vm, "the %s of NIC %u: see %s of --net", features[i][1],
				     vm->n_nics, features[i][2]);
	return 0;
}

/* The manifest names every device.  The keys of these are not known. */
static void manifest_read(const char *name, struct foreign_vm *vm)
{
	static const char *const unread[] = {
		"Emulated Ethernet", "Legacy Network", "Fibre", "Virtual Pci", "GPU", "3D"
	};

	for (size_t i = 0; i < CL_ARRAY_LEN(unread); i++)
		if (strcasestr(name, unread[i]))
			foreign_left(vm, "a device: %.100s", name);
}

static void unused_drop(struct foreign_vm *vm)
{
	unsigned kept = 0;

	for (unsigned i = 0; i < vm->n_disks; i++)
		if (vm->disks[i].position)
			memmove(&vm->disks[kept++], &vm->disks[i], sizeof(vm->disks[0]));
	vm->n_disks = kept;
	vm->unordered = false;
}

static int devices_read(struct foreign_list *values, struct foreign_vm *vm)
{
	unsigned found = 0, missing = 0;

	qsort(values->items, values->count, sizeof(*values->items), by_position);
	for (size_t i = 0; i < values->count; i++) {
		const char *line = values->items[i], *mac = value_of(line, "_/MacAddress"),
			   *path = value_of(line, "/pathname"), *name = value_of(line, "/name"),
			   *port = value_of(line, "/connection");
		const char *slash = memrchr(line, '/', strcspn(line, "="));
		const struct device device = { values, line,
					       slash ? (size_t)(slash - line) + 1 : 0 };
		const int drive = path && path[0] && strcasestr(line, "/drive")
					  ? drive_read(&device, path, i + 1, vm)
					  : 0;

		if (mac && nic_read(&device, mac, vm) < 0)
			return -E2BIG;
		if (name && strcasestr(line, ROOT "/manifest/"))
			manifest_read(name, vm);
		if (port && port[0] && strcasestr(line, "_/port"))
			foreign_left(vm, "the serial port's pipe %.100s: see `vm console`", port);
		found += drive > 0;
		missing += drive < 0;
	}
	/* Otherwise files were renamed or merged, and all of them are imported. */
	if (found && !missing)
		unused_drop(vm);
	return 0;
}

/* Generation 2 keeps its boot order with the UEFI variables. */
static void boot_order_read(const struct foreign_list *values, struct foreign_vm *vm)
{
	char key[sizeof(FIRMWARE) + 24];

	for (unsigned i = 0; i < 4 && vm->firmware != FOREIGN_UEFI; i++) {
		(void)snprintf(key, sizeof(key), FIRMWARE "/boot/device%u", i);
		if (!strcasecmp(get(values, key), "HardDrive"))
			return;
		vm->nics[0].boots |= vm->n_nics && !strcasecmp(get(values, key), "Network");
	}
}

static void resources_read(const struct foreign_list *values, struct foreign_vm *vm)
{
	static const struct foreign_loss losses[] = {
		{ "processors/features/limit", "processor compatibility", NULL, "--cpu" },
		{ "memory/bank/priority", "the memory weight", "5000", "--memory-weight" },
		{ "snapshots/list/size", "checkpoints", NULL, "--keep-chain" },
		{ NULL, NULL, NULL, NULL },
	};

	for (const struct foreign_loss *row = losses; row->key; row++)
		(void)foreign_loss(vm, losses, row->key, get(values, row->key));
	/* 0 stands for the host's number. */
	foreign_platform_number(vm, "threads", foreign_count(get(values, PROCESSORS "hwthreads")),
				"");
	if (foreign_true(get(values, PROCESSORS "nested_virtualization/enabled")))
		foreign_platform(vm, "nested", "on");
	if (!foreign_true(get(values, MEMORY "dynamic_memory_enabled")))
		return;
	foreign_platform_number(vm, "memory_min_mib",
				foreign_count(get(values, MEMORY "reservation")), "M");
	foreign_platform_number(vm, "memory_max_mib", foreign_count(get(values, MEMORY "limit")),
				"M");
	foreign_platform_number(vm, "memory_buffer",
				foreign_count(get(values, MEMORY "target_memory_buffer")), "%");
}

static void platform_read(const struct foreign_list *values, bool xml, struct foreign_vm *vm)
{
	const char *generation = get(values, ROOT "/properties/subtype");

	/* Generations came with Windows Server 2012 R2. */
	if (generation[0] || xml)
		vm->firmware = generation[0] == '1' ? FOREIGN_UEFI : FOREIGN_BIOS;
	vm->os = strcasestr(get(values, "/secure_boot_template_id"), UEFI_CA_TEMPLATE) ? "linux"
										       : "windows";
	vm->os_assumed = true;
	foreign_uuid(vm, get(values, FIRMWARE "/bios_guid"), false);
	foreign_platform(vm, "serial_number", get(values, FIRMWARE "/bios_serial_number"));
	foreign_platform(vm, "asset_tag", get(values, FIRMWARE "/chassis/asset_tag"));
	foreign_platform(vm, "description", get(values, ROOT "/properties/notes"));
	if (vm->firmware != FOREIGN_UEFI)
		return;
	if (foreign_true(get(values, FIRMWARE "/secure_boot_enabled")))
		foreign_platform(vm, "secure_boot", "on");
	if (foreign_true(get(values, "/tpm_enabled")))
		foreign_tpm(vm);
	else if (!get(values, "/tpm_enabled")[0] && !xml) /* the XML is older than virtual TPMs */
		foreign_note(vm, "no TPM setting was found; if the VM had one, see --tpm");
}

/* Clears values.  wrong: why they could not be read, or NULL. */
static int values_read(struct foreign_list *values, const char *wrong, bool xml,
		       struct foreign_vm *vm)
{
	const char *memory = get(values, MEMORY "size");
	int r = 0;

	if (wrong || !memory[0]) {
		foreign_left(
			vm,
			"memory, vCPUs, NICs and their MAC addresses, TPM and Secure Boot: "
			"Hyper-V's configuration is not read (%s); see --memory, --cpus and --net",
			wrong ? wrong : "the file describes no VM");
	} else {
		platform_read(values, xml, vm);
		resources_read(values, vm);
		r = foreign_number(vm, "memory size", memory, "MiB", &vm->memory_mib);
		r = r < 0 ? r
			  : foreign_number(vm, "processor count", get(values, PROCESSORS "count"),
					   "", &vm->cpus);
		foreign_cpu(vm, &(struct foreign_cpu){
					.weight = get(values, PROCESSORS "weight"),
					.reservation = get(values, PROCESSORS "reservation"),
					.limit = get(values, PROCESSORS "limit"),
					.units = FOREIGN_CPU_HYPERV });
		r = r < 0 ? r : devices_read(values, vm);
		boot_order_read(values, vm);
	}
	foreign_list_clear(values);
	return r;
}

int foreign_hyperv(const uint8_t *data, size_t len_bytes, struct foreign_vm *vm)
{
	struct foreign_list values = { 0 };
	const char *wrong = len_bytes ? vmcx_values(data, len_bytes, &values)
				      : "no .vmcx or XML file is readable";

	return values_read(&values, wrong, false, vm);
}

int foreign_hyperv_xml(const char *text, struct foreign_vm *vm)
{
	struct foreign_list values = { 0 };
	const char *wrong = hyperv_xml_values(text, &values, vm);

	return values_read(&values, wrong, true, vm);
}
