/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A domain of libvirt, as `virsh dumpxml` prints it. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/import/file_name.h"
#include "clusterd/import/tree_xml.h"

#define NETWORK_DISK                                                                               \
	"a disk of type '%.20s' is neither a file nor a device: copy it to a file first"

/* libvirt's KB, MB and GB are powers of 1000; its other units are powers of 1024. */
static int memory_read(const xmlNode *memory, struct foreign_vm *vm, uint64_t *ret_mib)
{
	const char *unit = xml_attribute(memory, "unit");
	uint64_t count = 0, bytes = 1024;
	char one[32];
	int r = foreign_number(vm, "memory", xml_text(memory), "", &count);

	if (r < 0 || !count)
		return r;
	snprintf(one, sizeof(one), "1%.20s", unit);
	if (unit[0] && (strlen(unit) == 2 ? cl_rate_parse(one, 1000, &bytes)
					  : cl_size_parse(one, 1, &bytes)) < 0)
		return foreign_fail(vm, -EINVAL,
				    "memory unit '%.20s': expected one such as KiB or GB", unit);
	if (__builtin_mul_overflow(count, bytes, &bytes) || !(bytes >> 20))
		return foreign_fail(vm, -EINVAL, "memory '%.40s %.20s' is out of range",
				    xml_text(memory), unit);
	*ret_mib = bytes >> 20;
	return 0;
}

static const char *source_path(const xmlNode *parent)
{
	const char *file = xml_child_attribute(parent, "source", "file");

	return file[0] ? file : xml_child_attribute(parent, "source", "dev");
}

/* libvirt sorts disks by target name within a bus, and buses by their first appearance. */
static uint64_t disk_position(const xmlNode *node)
{
	const char *target = xml_child_attribute(node, "target", "dev");
	uint64_t bus = 0, index = 0;

	XML_FOR_EACH(other, node->parent, "disk")
	{
		if (strcmp(xml_attribute(other, "device"), "cdrom") != 0 &&
		    !strncmp(xml_child_attribute(other, "target", "dev"), target, 2))
			break;
		bus++;
	}
	for (; *target; target++)
		index = index << 8 | (uint8_t)*target;
	return bus << 48 | (index & 0xffffffffffffu);
}

/* The model of the disk's SCSI controller, or else its bus. */
static const char *controller_name(const xmlNode *disk)
{
	const char *bus = xml_child_attribute(disk, "target", "bus"), *target = xml_child_attribute(disk, "target", "dev");
	const uint64_t index = foreign_count(xml_child_attribute(disk, "address", "controller"));

	if (!bus[0])
		bus = target[0] == 'v' ? "virtio" : target[0] == 's' ? "scsi" : "ide";
	XML_FOR_EACH(controller, disk->parent, "controller")
	{
		const char *model = xml_attribute(controller, "model");

		if (!strcmp(bus, "scsi") && !strcmp(xml_attribute(controller, "type"), "scsi") && model[0] &&
		    foreign_count(xml_attribute(controller, "index")) == index)
			return strstr(model, "virtio") ? "virtio-scsi" : model;
	}
	return bus;
}

static void disk_settings_read(const xmlNode *node, const char *target, struct foreign_disk *disk, struct foreign_vm *vm)
{
	static const char *const identifiers[] = { "serial", "wwn", "vendor", "product" };

	foreign_disk_controller(disk, controller_name(node));
	FOREIGN_COPY(disk->storage, xml_child_attribute(node, "source", "pool"));
	disk->readonly = xml_child(node, NULL, "readonly");
	disk->shared = xml_child(node, NULL, "shareable") && !disk->readonly;
	if (xml_child(node, NULL, "transient"))
		foreign_disk_transient(vm, target, "transient");
	XML_FOR_EACH(limit, xml_child(node, NULL, "iotune"), NULL)
	{
		if (xml_is(limit, "total_iops_sec"))
			disk->iops = foreign_count(xml_text(limit));
		else if (xml_is(limit, "total_bytes_sec"))
			disk->mbps = (foreign_count(xml_text(limit)) + 999999) / 1000000;
		else if (foreign_count(xml_text(limit)))
			foreign_left(vm, "an I/O limit of disk %.20s (%.40s = %.20s): see `vm disk limit`", target,
				     (const char *)limit->name, xml_text(limit));
	}
	for (size_t i = 0; i < CL_ARRAY_LEN(identifiers); i++)
		if (xml_child(node, NULL, identifiers[i]))
			foreign_left(vm, "the serial number or name of disk %.20s (%s = %.60s)", target, identifiers[i],
				     xml_child_text(node, identifiers[i]));
}

static int disk_read(const xmlNode *node, struct foreign_vm *vm)
{
	const char *device = xml_attribute(node, "device"), *path = source_path(node);
	const char *type = xml_child_attribute(node, "driver", "type");
	const char *target = xml_child_attribute(node, "target", "dev"),
		   *format = file_format_canonical(type);
	struct foreign_disk *disk;

	if (device[0] && strcmp(device, "disk") != 0) {
		foreign_left(vm, "drive %.20s (%.20s)%s%s", target, device, path[0] ? " with " : "",
			     path);
		return 0;
	}
	if (!path[0])
		path = xml_child_attribute(node, "source", "volume");
	if (!path[0])
		return foreign_fail(vm, -EINVAL, NETWORK_DISK, xml_attribute(node, "type"));
	if (type[0] && !format)
		return foreign_fail(vm, -ENOTSUP,
				    "disk %s has format '%.20s'; allowed: " FILE_FORMATS, path,
				    type);
	if (xml_child(node, NULL, "encryption") ||
	    xml_child(xml_child(node, NULL, "source"), NULL, "encryption"))
		return foreign_fail(
			vm, -ENOTSUP,
			"disk %s is encrypted by the host; decrypt it with qemu-img convert", path);
	if (xml_child(xml_child(node, NULL, "source"), NULL, "slices"))
		return foreign_fail(vm, -ENOTSUP,
				    "disk %s is a slice of that file; copy it to a file of its own",
				    path);
	disk = foreign_disk_add(vm, path);
	if (!disk)
		return -E2BIG;
	/* Without a driver type libvirt takes a disk for raw. */
	FOREIGN_COPY(disk->format, format ? format : file_name_format(path)[0] ? "" : "raw");
	disk->boot_order = (unsigned)foreign_count(xml_child_attribute(node, "boot", "order"));
	disk->position = disk_position(node);
	disk_settings_read(node, target, disk, vm);
	disk->sector_bytes =
		(uint32_t)foreign_count(xml_child_attribute(node, "blockio", "logical_block_size"));
	for (const xmlNode *b = xml_child(node, NULL, "backingStore"); b;
	     b = xml_child(b, NULL, "backingStore"))
		if (source_path(b)[0] == '/')
			foreign_list_add(&vm->trusted, source_path(b));
	return 0;
}

/* Several tags, or one with trunk="yes", are a trunk. */
static void vlans_read(const xmlNode *vlan, struct foreign_nic *nic)
{
	const bool trunk = foreign_true(xml_attribute(vlan, "trunk")) || xml_child(vlan, xml_child(vlan, NULL, "tag"), "tag");

	XML_FOR_EACH(tag, vlan, "tag")
	{
		unsigned id = (unsigned)foreign_count(xml_attribute(tag, "id"));
		size_t len = strlen(nic->trunk);

		if (!trunk || !strcmp(xml_attribute(tag, "nativeMode"), "untagged"))
			snprintf(nic->vlan, sizeof(nic->vlan), "%u", id);
		else
			snprintf(nic->trunk + len, sizeof(nic->trunk) - len, "%s%u", len ? "+" : "", id);
	}
}

/* Devices have an order of their own, or else <os> lists kinds of device. */
static bool boots_before_disks(const xmlNode *interface, const struct foreign_vm *vm)
{
	const uint64_t order = foreign_count(xml_child_attribute(interface, "boot", "order"));

	XML_FOR_EACH(boot, xml_child(interface->parent->parent, NULL, "os"), "boot")
	{
		if (!strcmp(xml_attribute(boot, "dev"), "hd"))
			return false;
		if (!strcmp(xml_attribute(boot, "dev"), "network"))
			return vm->n_nics == 1;
	}
	XML_FOR_EACH(disk, interface->parent, "disk")
	{
		const uint64_t other = foreign_count(xml_child_attribute(disk, "boot", "order"));

		if (other && other < order && strcmp(xml_attribute(disk, "device"), "cdrom") != 0)
			return false;
	}
	return order;
}

static int interface_read(const xmlNode *node, struct foreign_vm *vm)
{
	static const char *const names[] = { "bridge", "network", "dev" };
	const char *network = "";
	struct foreign_nic *nic;

	for (size_t i = 0; i < CL_ARRAY_LEN(names) && !network[0]; i++)
		network = xml_child_attribute(node, "source", names[i]);
	nic = foreign_nic_add(vm, xml_child_attribute(node, "mac", "address"), network);
	if (!nic)
		return -E2BIG;
	/* A running domain names its network and that network's bridge. */
	FOREIGN_COPY(nic->port_group, xml_child_attribute(node, "source", "portgroup"));
	if (!nic->port_group[0])
		FOREIGN_COPY(nic->port_group, xml_child_attribute(node, "source", "network"));
	foreign_sanitize(nic->port_group);
	foreign_nic_model(nic, xml_child_attribute(node, "model", "type"));
	nic->mtu = foreign_count(xml_child_attribute(node, "mtu", "size"));
	nic->queues = foreign_count(xml_child_attribute(node, "driver", "queues"));
	nic->link_down = !strcmp(xml_child_attribute(node, "link", "state"), "down");
	nic->boots = boots_before_disks(node, vm);
	vlans_read(xml_child(node, NULL, "vlan"), nic);
	if (xml_child(node, NULL, "filterref"))
		foreign_left(vm, "the packet filter %.60s of NIC %u: see guards= and acl= of --net",
			     xml_child_attribute(node, "filterref", "filter"), vm->n_nics);
	XML_FOR_EACH(limit, xml_child(node, NULL, "bandwidth"), NULL)
	foreign_left(vm, "the %.20s bandwidth limit of NIC %u (%.20s KiB/s): see max-mbit= of --net",
		     (const char *)limit->name, vm->n_nics, xml_attribute(limit, "average"));
	return 0;
}

static void other_device_read(const xmlNode *node, struct foreign_vm *vm)
{
	/* These have a counterpart in every VM, or need none. */
	static const char *const implied[] = { "emulator", "controller", "input", "serial",
					       "console",  "memballoon", "audio" };
	const char *type = xml_attribute(node, "type");

	for (size_t i = 0; i < CL_ARRAY_LEN(implied); i++)
		if (xml_is(node, implied[i]))
			return;
	if (xml_is(node, "graphics") || xml_is(node, "video"))
		vm->display |= strcmp(xml_child_attribute(node, "model", "type"), "none") != 0;
	else if (xml_is(node, "tpm"))
		foreign_tpm(vm);
	else if (xml_is(node, "hostdev"))
		foreign_left(vm, "a passed-through %.20s device (hostdev)", type);
	else if (xml_is(node, "channel") &&
		 strstr(xml_child_attribute(node, "target", "name"), "guest_agent"))
		foreign_platform(vm, "guest_agent", "on");
	else
		foreign_left(vm, "a device: %s", (const char *)node->name);
}

static int os_read(const xmlNode *root, struct foreign_vm *vm)
{
	const xmlNode *os = xml_child(root, NULL, "os"), *loader = xml_child(os, NULL, "loader");
	const xmlNode *secure =
		xml_find(xml_child(os, NULL, "firmware"), "feature", "name", "secure-boot");
	const char *arch = xml_child_attribute(os, "type", "arch");
	bool uefi = !strcmp(xml_attribute(os, "firmware"), "efi") ||
		    !strcmp(xml_attribute(loader, "type"), "pflash") ||
		    strcasestr(xml_text(loader), "ovmf");

	if (arch[0] && strcmp(arch, "x86_64") != 0 && strcmp(arch, "i686") != 0 &&
	    strcmp(arch, "i386") != 0)
		return foreign_fail(vm, -ENOTSUP,
				    "the guest's architecture is %.20s; allowed: x86_64 or i686",
				    arch);
	if (!strcmp(xml_child_text(os, "type"), "exe"))
		return foreign_fail(vm, -ENOTSUP, "the domain is a container, not a VM");
	vm->firmware = uefi ? FOREIGN_UEFI : FOREIGN_BIOS;
	/* Without keys, such a firmware starts any boot loader. */
	if ((foreign_true(xml_attribute(loader, "secure")) || foreign_true(xml_attribute(secure, "enabled"))) &&
	    strcmp(xml_attribute(xml_find(xml_child(os, NULL, "firmware"), "feature", "name", "enrolled-keys"), "enabled"), "no") != 0)
		foreign_platform(vm, "secure_boot", "on");
	if (xml_child(os, NULL, "kernel"))
		foreign_left(vm, "direct boot of the kernel %s: see `vm set --kernel`",
			     xml_child_text(os, "kernel"));
	if (xml_child(xml_child(root, NULL, "features"), NULL, "hyperv"))
		vm->os = "windows";
	return foreign_guest_os(vm, xml_child_attribute(xml_child(xml_child(root, NULL, "metadata"),
								  NULL, "libosinfo"),
							"os", "id"));
}

static void smbios_read(const xmlNode *root, struct foreign_vm *vm)
{
	static const char *const strings[][3] = {
		{ "system", "uuid", "bios_uuid" },    { "system", "serial", "serial_number" },
		{ "system", "product", "product" },   { "system", "manufacturer", "manufacturer" },
		{ "chassis", "asset", "asset_tag" },
	};

	XML_FOR_EACH(table, xml_find(root, "sysinfo", "type", "smbios"), NULL)
	XML_FOR_EACH(entry, table, "entry")
	{
		const char *name = xml_attribute(entry, "name"), *key = NULL;

		for (size_t i = 0; i < CL_ARRAY_LEN(strings); i++)
			if (xml_is(table, strings[i][0]) && !strcmp(name, strings[i][1]))
				key = strings[i][2];
		if (key)
			foreign_platform(vm, key, xml_text(entry));
		else
			foreign_left(vm, "an SMBIOS string (%.20s %.20s = %.80s)", (const char *)table->name, name, xml_text(entry));
	}
	foreign_uuid(vm, xml_child_text(root, xml_child(root, NULL, "hwuuid") ? "hwuuid" : "uuid"), false);
}

static void clock_read(const xmlNode *clock, struct foreign_vm *vm)
{
	const char *offset = xml_attribute(clock, "offset"), *adjustment = xml_attribute(clock, "adjustment");

	if (!strcmp(offset, "variable"))
		offset = xml_attribute(clock, "basis")[0] ? xml_attribute(clock, "basis") : "utc";
	foreign_platform(vm, "clock", !strcmp(offset, "localtime") || !strcmp(offset, "timezone") ? "local" : offset);
	if (!strcmp(offset, "timezone"))
		foreign_left(vm, "the clock's time zone %.60s: the node's is used", xml_attribute(clock, "timezone"));
	if (adjustment[0] && strcmp(adjustment, "0") != 0 && strcmp(adjustment, "reset") != 0)
		foreign_left(vm, "the clock's offset of %.20s seconds", adjustment);
}

static void platform_read(const xmlNode *root, struct foreign_vm *vm)
{
	/* Elements whose presence alone matters. */
	static const char *const unread[][2] = {
		{ "cputune", "CPU pinning and shares" }, { "numatune", "NUMA tuning" },
		{ "memtune", "memory limits" },		 { "memoryBacking", "huge pages or locked memory" },
		{ "blkiotune", "I/O weights" },		 { "launchSecurity", "memory encryption" },
		{ "commandline", "additional QEMU arguments" },
	};
	static const struct foreign_loss losses[] = {
		{ "cpu mode", "the CPU model", "host-model|custom", "--cpu" },
		{ "cpu model", "the CPU model", "qemu64|kvm64", "--cpu" },
		{ NULL, NULL, NULL, NULL },
	};
	const xmlNode *cpu = xml_child(root, NULL, "cpu");
	uint64_t cells = 0;

	smbios_read(root, vm);
	clock_read(xml_child(root, NULL, "clock"), vm);
	foreign_platform(vm, "sockets", xml_child_attribute(cpu, "topology", "sockets"));
	foreign_platform(vm, "threads", xml_child_attribute(cpu, "topology", "threads"));
	foreign_platform(vm, "display_name", xml_child_text(root, "title"));
	foreign_platform(vm, "description", xml_child_text(root, "description"));
	(void)foreign_loss(vm, losses, "cpu mode", xml_attribute(cpu, "mode"));
	(void)foreign_loss(vm, losses, "cpu model", xml_child_text(cpu, "model"));
	XML_FOR_EACH(feature, cpu, "feature")
	if ((!strcmp(xml_attribute(feature, "name"), "vmx") || !strcmp(xml_attribute(feature, "name"), "svm")) &&
	    strcmp(xml_attribute(feature, "policy"), "disable") != 0 && strcmp(xml_attribute(feature, "policy"), "forbid") != 0)
		foreign_platform(vm, "nested", "on");
	XML_FOR_EACH(cell, xml_child(cpu, NULL, "numa"), "cell")
	cells++;
	if (cells > 1)
		foreign_left(vm, "%llu NUMA nodes: see --numa", (unsigned long long)cells);
	for (size_t i = 0; i < CL_ARRAY_LEN(unread); i++)
		if (xml_child(root, NULL, unread[i][0]))
			foreign_left(vm, "%s (%s)", unread[i][1], unread[i][0]);
}

static int size_read(const xmlNode *root, struct foreign_vm *vm)
{
	const xmlNode *vcpu = xml_child(root, NULL, "vcpu");
	uint64_t current_mib = 0, limit_mib = 0;
	int r = memory_read(xml_child(root, NULL, "memory"), vm, &vm->memory_mib);

	r = r < 0 ? r : memory_read(xml_child(root, NULL, "currentMemory"), vm, &current_mib);
	r = r < 0 ? r : memory_read(xml_child(root, NULL, "maxMemory"), vm, &limit_mib);
	r = r < 0 ? r : foreign_number(vm, "vcpu", xml_text(vcpu), "", &vm->cpus);
	r = r < 0 ? r
		  : foreign_number(vm, "vcpu current", xml_attribute(vcpu, "current"), "",
				   &vm->cpus);
	platform_read(root, vm);
	if (vm->cpus < foreign_count(xml_text(vcpu)))
		foreign_platform(vm, "cpus_limit", xml_text(vcpu));
	if (limit_mib)
		foreign_left(vm, "memory hot-add up to %llu MiB: see --memory-limit", (unsigned long long)limit_mib);
	if (current_mib < vm->memory_mib)
		foreign_platform_number(vm, "memory_min_mib", current_mib, "M");
	if (!vm->memory_mib)
		vm->memory_mib = current_mib;
	return r;
}

static int domain_read(const xmlNode *root, struct foreign_vm *vm)
{
	int r;

	if (!xml_is(root, "domain"))
		return foreign_fail(
			vm, -EINVAL,
			"the root element is <%.40s>; expected a libvirt domain (virsh dumpxml)%s",
			(const char *)root->name,
			xml_is(root, "configuration") ? "; for Hyper-V, import the export directory"
						      : "");
	vm->host_paths = true;
	foreign_name(vm, xml_child_text(root, "name"));
	r = size_read(root, vm);
	r = r < 0 ? r : os_read(root, vm);
	XML_FOR_EACH(node, xml_child(root, NULL, "devices"), NULL)
	{
		if (r < 0)
			break;
		if (xml_is(node, "disk"))
			r = disk_read(node, vm);
		else if (xml_is(node, "interface"))
			r = interface_read(node, vm);
		else
			other_device_read(node, vm);
	}
	return r;
}

int foreign_domain(const char *text, struct foreign_vm *vm)
{
	xmlDocPtr doc = xml_read(text, vm);
	int r = doc ? domain_read(xmlDocGetRootElement(doc), vm) : -EINVAL;

	xmlFreeDoc(doc);
	return r;
}
