/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The configuration of a VM in Proxmox VE (qm.conf(5)): /etc/pve/qemu-server/VMID.conf. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/import/file_name.h"
#include "clusterd/import/formats/hardware.h"
#include "clusterd/import/formats/settings.h"

#define MEMORY_DEFAULT_MIB 512

/* In the order in which Proxmox looks for a boot disk. */
static const char *const buses[] = { "ide", "scsi", "virtio", "sata" };

/* A value is "[MAIN,]KEY=VALUE,...".  Returns the value of key, or MAIN if is_main; or "". */
static char *option_get(const char *value, const char *key, bool is_main, char out[PATH_MAX])
{
	size_t key_len = strlen(key);

	out[0] = '\0';
	while (*value) {
		size_t len = strcspn(value, ","), skip = key_len + 1;
		bool named =
			len > key_len && !strncmp(value, key, key_len) && value[key_len] == '=';

		if (!named)
			skip = 0;
		if (named || (is_main && !memchr(value, '=', len)))
			(void)snprintf(out, PATH_MAX, "%.*s", (int)(len - skip), value + skip);
		value += len + (value[len] != '\0');
	}
	return foreign_trim(out);
}

/* "boot: order=scsi0;ide2", or the older "bootdisk: scsi0". */
static unsigned boot_order(const struct settings *s, const char *drive)
{
	char list[PATH_MAX], *rest = list;
	const char *device;
	unsigned order = 0;

	if (!option_get(settings_get(s, "boot", ""), "order", false, list)[0])
		return !strcmp(settings_get(s, "bootdisk", ""), drive);
	while ((device = strsep(&rest, ";"))) {
		order++;
		if (!strcmp(device, drive))
			return order;
	}
	return 0;
}

static bool option_true(const char *value, const char *key)
{
	char text[PATH_MAX];

	return foreign_true(option_get(value, key, false, text));
}

/* Proxmox's MB/s are 2^20 bytes a second, and may have a fraction.  Rounds up to `unit_bytes`. */
static uint64_t rate_get(const char *value, const char *key, uint64_t unit_bytes)
{
	char text[PATH_MAX];
	uint64_t bytes;

	if (cl_size_parse(option_get(value, key, false, text), 1u << 20, &bytes) < 0)
		return 0;
	return bytes / unit_bytes + (bytes % unit_bytes != 0);
}

static void drive_options_read(const struct setting *drive, struct foreign_disk *disk,
			       struct foreign_vm *vm)
{
	static const char *const unread[] = {
		"iops_rd", "iops_wr",  "iops_max",    "iops_rd_max", "iops_wr_max", "mbps_rd",
		"mbps_wr", "mbps_max", "mbps_rd_max", "mbps_wr_max", "bps",	    "bps_rd",
		"bps_wr",  "serial",   "wwn",	      "model",	     "vendor",	    "product"
	};
	char text[PATH_MAX];

	(void)cl_size_parse(option_get(drive->value, "size", false, text), 1, &disk->size_bytes);
	disk->readonly = option_true(drive->value, "ro");
	disk->iops = foreign_count(option_get(drive->value, "iops", false, text));
	disk->mbps = rate_get(drive->value, "mbps", 1000000);
	if (option_true(drive->value, "snapshot"))
		foreign_disk_transient(vm, drive->key, "snapshot=1");
	/* This says that every node sees the volume, and not that other VMs write it. */
	if (option_true(drive->value, "shared"))
		foreign_left(
			vm,
			"the sharing of %s between nodes (shared=1): the VM gets a private copy",
			drive->key);
	if (foreign_false(option_get(drive->value, "backup", false, text)))
		foreign_left(vm, "the exclusion of %s from backups (backup=0)", drive->key);
	for (size_t i = 0; i < CL_ARRAY_LEN(unread); i++)
		if (option_get(drive->value, unread[i], false, text)[0])
			foreign_left(vm, "a setting of %s (%s = %.60s)%s", drive->key, unread[i],
				     text, strstr(unread[i], "ps") ? ": see `vm disk limit`" : "");
}

static int drive_read(const struct settings *s, const struct setting *drive, unsigned bus,
		      unsigned index, struct foreign_vm *vm)
{
	char volume[PATH_MAX], text[PATH_MAX];
	const char *name = option_get(drive->value, "file", true, volume), *format;
	const char *model = settings_get(s, "scsihw", ""), *storage = "";
	struct foreign_disk *disk;

	if (!name[0])
		name = option_get(drive->value, "volume", false, volume);
	if (!strcmp(option_get(drive->value, "media", false, text), "cdrom") ||
	    strstr(name, "cloudinit")) {
		foreign_left(vm, "the %s drive %s", strstr(name, "cloudinit") ? "cloud-init" : "CD",
			     drive->key);
		return 0;
	}
	/* "STORAGE:VOLUME"; a linked clone's volume is "BASE/VOLUME". */
	if (name[0] != '/' && strchr(name, ':')) {
		char *colon = strchr(name, ':');

		*colon = '\0';
		storage = name;
		name = colon + 1;
	}
	if (!name[0])
		return foreign_fail(vm, -EINVAL, "%s names no volume", drive->key);
	disk = foreign_disk_add(vm, name);
	if (!disk)
		return -E2BIG;
	format = option_get(drive->value, "format", false, text);
	if (format[0] && !file_format_canonical(format))
		return foreign_fail(vm, -ENOTSUP, "%s has format '%.20s'; allowed: " FILE_FORMATS,
				    drive->key, format);
	/* Volumes of LVM, ZFS and Ceph have no extension, and are raw. */
	if (format[0] || file_name_kind(name) != FILE_DISK)
		FOREIGN_COPY(disk->format, format[0] ? file_format_canonical(format) : "raw");
	FOREIGN_COPY(disk->storage, storage);
	foreign_disk_controller(disk, strcmp(buses[bus], "scsi") ? buses[bus]
				      : model[0]		 ? model
								 : "lsi");
	disk->position = (uint64_t)bus << 32 | index;
	disk->boot_order = boot_order(s, drive->key);
	drive_options_read(drive, disk, vm);
	return 0;
}

/* The older "boot: ncd" has a letter for each kind: c is the disk, n the network. */
static bool boots_before_disks(const struct settings *s, const char *nic, struct foreign_vm *vm)
{
	const unsigned order = boot_order(s, nic);
	char text[PATH_MAX];
	const char *letters = option_get(settings_get(s, "boot", ""), "legacy", true, text);

	if (!order)
		return vm->n_nics == 1 && letters[strcspn(letters, "cn")] == 'n';
	for (unsigned i = 0; i < vm->n_disks; i++)
		if (vm->disks[i].boot_order && vm->disks[i].boot_order < order)
			return false;
	return true;
}

/* Keeps the digits and ranges of a list such as "10;20-29". */
static void vlans_copy(char *out, size_t cap_bytes, char *list)
{
	list[strspn(list, "0123456789;-")] = '\0';
	for (char *at; (at = strchr(list, ';'));)
		*at = '+';
	foreign_copy(out, cap_bytes, list);
}

/* "virtio=BC:24:11:00:00:01,bridge=vmbr0,tag=20": the model's name is the key of the MAC. */
static int nic_read(const struct settings *s, const char *key, struct foreign_vm *vm)
{
	static const char *const mac_keys[] = { "macaddr",	 "virtio",	  "e1000",
						"e1000e",	 "vmxnet3",	  "rtl8139",
						"e1000-82540em", "e1000-82544gc", "e1000-82545em",
						"i82551",	 "i82557b",	  "i82559er",
						"ne2k_isa",	 "ne2k_pci",	  "pcnet" };
	const char *value = settings_get(s, key, "");
	char mac[PATH_MAX] = "", text[PATH_MAX];
	struct foreign_nic *nic;

	for (size_t i = 0; i < CL_ARRAY_LEN(mac_keys) && !mac[0]; i++)
		(void)option_get(value, mac_keys[i], false, mac);
	nic = foreign_nic_add(vm, mac, option_get(value, "bridge", false, text));
	if (!nic)
		return -E2BIG;
	foreign_nic_model(nic, option_get(value, "model", true, text));
	nic->virtio |= option_get(value, "virtio", false, text)[0] != '\0';
	vlans_copy(nic->vlan, sizeof(nic->vlan), option_get(value, "tag", false, text));
	vlans_copy(nic->trunk, sizeof(nic->trunk), option_get(value, "trunks", false, text));
	nic->mtu = foreign_count(option_get(value, "mtu", false, text));
	nic->queues = foreign_count(option_get(value, "queues", false, text));
	nic->max_mbit = rate_get(value, "rate", 1000000 / 8);
	nic->link_down = option_true(value, "link_down");
	nic->boots = boots_before_disks(s, key, vm);
	if (option_true(value, "firewall"))
		foreign_left(vm, "the firewall of NIC %u: see acl= of --net", vm->n_nics);
	return 0;
}

/* Lists every key that has no reader, so that a key of a later Proxmox is not lost silently. */
static void other_read(const struct setting *item, struct foreign_vm *vm)
{
	static const char known[] =
		" agent arch balloon bios boot bootdisk cores description digest efidisk0 "
		"localtime "
		"machine memory meta name onboot ostype parent scsihw smbios1 sockets tablet tags "
		"template tpmstate0 vcpus vga vmgenid ";
	static const char cloud_init[] =
		" cicustom cipassword citype ciupgrade ciuser nameserver searchdomain sshkeys ";
	static const struct foreign_loss losses[] = {
		{ "args", "additional QEMU arguments", NULL, NULL },
		{ "cpu", "the CPU model", "kvm64|qemu64", "--cpu" },
		{ "cpulimit", "the CPU limit", NULL, "--cpu-limit" },
		{ "cpuunits", "the CPU weight", "100|1024", "--cpu-weight" },
		{ "affinity", "CPU pinning", "", NULL },
		{ "numa", "NUMA nodes", NULL, "--numa" },
		{ "shares", "the memory weight", "1000", "--memory-weight" },
		{ "hotplug", "hot-plug settings", "0|1|network,disk,usb|disk,network,usb",
		  "--cpus-limit and --memory-limit" },
		{ "startup", "the start order", NULL, "--priority" },
		{ "vmstate", "the memory of the suspended VM", NULL, NULL },
		{ "protection", "the protection against removal", NULL, NULL },
		{ "acpi", "disabled ACPI", "1", NULL },
		{ "kvm", "software emulation", "1", NULL },
		{ NULL, NULL, NULL, NULL },
	};
	char word[64];
	unsigned index;

	(void)snprintf(word, sizeof(word), " %.60s ", item->key);
	if (strcasestr(known, word) || settings_indexed(item->key, "net", &index) ||
	    (settings_indexed(item->key, "serial", &index) && !strcmp(item->value, "socket")))
		return;
	/* Without their values, which include a password. */
	if (strcasestr(cloud_init, word) || settings_indexed(item->key, "ipconfig", &index))
		foreign_left(vm, "the cloud-init settings: see --cloud-init and --network-config");
	else if (!foreign_loss(vm, losses, item->key, item->value))
		foreign_left(vm, "a setting (%.40s = %.200s)", item->key, item->value);
}

static int device_read(const struct settings *s, const struct setting *item, struct foreign_vm *vm)
{
	static const char *const unsupported[][2] = {
		{ "hostpci", "a passed-through PCI device" },
		{ "usb", "a passed-through USB device" },
		{ "unused", "an unused disk" },
		{ "audio", "a sound card" },
		{ "parallel", "a parallel port" },
		{ "rng", "a random number generator" },
		{ "virtiofs", "a shared directory" },
	};
	unsigned index;

	for (unsigned bus = 0; bus < CL_ARRAY_LEN(buses); bus++) {
		const char *rest = settings_indexed(item->key, buses[bus], &index);

		if (rest && !rest[0])
			return drive_read(s, item, bus, index, vm);
	}
	for (size_t i = 0; i < CL_ARRAY_LEN(unsupported); i++) {
		if (settings_indexed(item->key, unsupported[i][0], &index)) {
			foreign_left(vm, "%s (%.20s: %.100s)", unsupported[i][1], item->key,
				     item->value);
			return 0;
		}
	}
	other_read(item, vm);
	return 0;
}

/* With base64=1, each string but the UUID is encoded. */
static void smbios_read(const char *value, struct foreign_vm *vm)
{
	static const char *const strings[][2] = {
		{ "serial", "serial_number" },
		{ "manufacturer", "manufacturer" },
		{ "product", "product" },
		{ "version", NULL },
		{ "sku", NULL },
		{ "family", NULL },
	};
	char text[PATH_MAX], decoded[256];

	foreign_uuid(vm, option_get(value, "uuid", false, text), false);
	for (size_t i = 0; i < CL_ARRAY_LEN(strings); i++) {
		const char *string = option_get(value, strings[i][0], false, text);
		const size_t len = option_true(value, "base64")
					   ? foreign_base64(string, decoded, sizeof(decoded) - 1)
					   : 0;

		decoded[len] = '\0';
		if (len)
			string = decoded;
		if (strings[i][1])
			foreign_platform(vm, strings[i][1], string);
		else if (string[0])
			foreign_left(vm, "an SMBIOS string (%s = %.80s)", strings[i][0], string);
	}
}

static void platform_read(const struct settings *s, struct foreign_vm *vm)
{
	const char *local = settings_get(s, "localtime", "");
	char text[PATH_MAX];

	smbios_read(settings_get(s, "smbios1", ""), vm);
	if (settings_get(s, "tpmstate0", "")[0])
		foreign_tpm(vm);
	if (option_true(settings_get(s, "efidisk0", ""), "pre-enrolled-keys"))
		foreign_platform(vm, "secure_boot", "on");
	if (local[0])
		foreign_platform(vm, "clock", foreign_true(local) ? "local" : "utc");
	if (foreign_true(option_get(settings_get(s, "agent", ""), "enabled", true, text)))
		foreign_platform(vm, "guest_agent", "on");
	if (foreign_true(settings_get(s, "template", "")))
		foreign_platform(vm, "template", "on");
	FOREIGN_COPY(text, settings_get(s, "tags", ""));
	for (char *at; (at = strpbrk(text, "; "));)
		*at = ',';
	foreign_platform(vm, "tags", text);
	foreign_platform(vm, "description", settings_get(s, "description", ""));
}

/* The comments at the top of the file are the VM's notes, percent-encoded. */
static void notes_read(const char *text, struct foreign_vm *vm)
{
	char notes[PATH_MAX] = "";

	for (size_t len; text[0] == '#'; text += len + (text[len] != '\0')) {
		const size_t used = strlen(notes);

		len = strcspn(text, "\n");
		(void)snprintf(notes + used, sizeof(notes) - used, "%.*s\n", (int)len - 1,
			       text + 1);
	}
	foreign_unescape(notes, '%');
	foreign_platform(vm, "description", foreign_trim(notes));
}

static int size_read(const struct settings *s, struct foreign_vm *vm)
{
	const uint64_t balloon_mib = foreign_count(settings_get(s, "balloon", ""));
	uint64_t cores = 1, sockets = 1;
	char text[PATH_MAX];
	int r;

	vm->memory_mib = MEMORY_DEFAULT_MIB;
	r = foreign_number(vm, "memory",
			   option_get(settings_get(s, "memory", ""), "current", true, text), "MiB",
			   &vm->memory_mib);
	r = r < 0 ? r : foreign_number(vm, "cores", settings_get(s, "cores", ""), "", &cores);
	r = r < 0 ? r : foreign_number(vm, "sockets", settings_get(s, "sockets", ""), "", &sockets);
	if (r == 0 && (cores > UINT16_MAX || sockets > UINT16_MAX))
		return foreign_fail(vm, -ERANGE, "cores or sockets: allowed are up to %u",
				    UINT16_MAX);
	vm->cpus = r < 0 ? 0 : cores * sockets;
	r = r < 0 ? r : foreign_number(vm, "vcpus", settings_get(s, "vcpus", ""), "", &vm->cpus);
	if (r < 0)
		return r;
	foreign_platform(vm, "sockets", settings_get(s, "sockets", ""));
	if (vm->cpus < cores * sockets)
		foreign_platform_number(vm, "cpus_limit", cores * sockets, "");
	if (balloon_mib < vm->memory_mib)
		foreign_platform_number(vm, "memory_min_mib", balloon_mib, "M");
	return 0;
}

static int machine_read(const struct settings *s, struct foreign_vm *vm)
{
	char text[PATH_MAX];
	const char *vga;
	int r = foreign_guest_os(vm, settings_get(s, "arch", ""));

	if (settings_get(s, "rootfs", "")[0])
		return foreign_fail(vm, -ENOTSUP,
				    "this configures a Proxmox container (LXC), not a VM");
	foreign_name(vm, settings_get(s, "name", ""));
	vm->host_paths = true;
	r = r < 0 ? r : foreign_guest_os(vm, settings_get(s, "ostype", ""));
	r = r < 0 ? r : foreign_firmware(vm, settings_get(s, "bios", ""));
	vga = option_get(settings_get(s, "vga", ""), "type", true, text);
	vm->display = strcmp(vga, "none") != 0 && strncmp(vga, "serial", 6) != 0;
	platform_read(s, vm);
	if (s->has_sections)
		foreign_left(vm,
			     "snapshots and pending changes: only the current state is imported");
	r = r < 0 ? r : size_read(s, vm);
	for (size_t i = 0; r == 0 && i < s->count; i++)
		if (settings_get(s, s->items[i].key, "") == s->items[i].value)
			r = device_read(s, &s->items[i], vm);
	for (unsigned i = 0; r == 0 && i < FOREIGN_NICS_MAX; i++) {
		(void)snprintf(text, sizeof(text), "net%u", i);
		if (settings_get(s, text, "")[0])
			r = nic_read(s, text, vm);
	}
	return r;
}

int foreign_proxmox(const char *text, struct foreign_vm *vm)
{
	struct settings s;
	int r = settings_parse(text, ':', &s, vm);

	if (r < 0)
		foreign_fail(vm, r, "not a Proxmox VM configuration: %s", vm->error);
	else
		r = machine_read(&s, vm);
	notes_read(text, vm);
	settings_clear(&s);
	return r;
}
