/* SPDX-License-Identifier: GPL-2.0-or-later */
/* VirtualBox's settings: a .vbox file, or the Machine element that it adds to an OVF. */
#include <errno.h>
#include <string.h>

#include "clusterd/import/file_name.h"
#include "clusterd/import/tree_xml.h"

/* The one child that is not DisabledModes says where the NIC is attached.  NULL: nowhere. */
static const xmlNode *attachment_of(const xmlNode *adapter)
{
	XML_FOR_EACH(mode, adapter, NULL)
	{
		if (!xml_is(mode, "DisabledModes"))
			return mode;
	}
	return NULL;
}

static bool boots_from_network(const xmlNode *hardware)
{
	const xmlNode *boot = xml_child(hardware, NULL, "Boot");
	const uint64_t network = foreign_count(xml_attribute(
			       xml_find(boot, "Order", "device", "Network"), "position")),
		       disk = foreign_count(xml_attribute(
			       xml_find(boot, "Order", "device", "HardDisk"), "position"));

	return network && (!disk || network < disk);
}

static int adapter_read(const xmlNode *adapter, struct foreign_vm *vm)
{
	const xmlNode *mode = attachment_of(adapter);
	const char *name = xml_attribute(mode, "name");
	struct foreign_nic *nic =
		foreign_nic_add(vm, xml_attribute(adapter, "MACAddress"),
				name[0] || !mode ? name : (const char *)mode->name);

	if (!nic)
		return -E2BIG;
	foreign_nic_model(nic, xml_attribute(adapter, "type"));
	nic->link_down = foreign_false(xml_attribute(adapter, "cable")) ||
			 (!mode && xml_child(adapter, NULL, "DisabledModes"));
	if (xml_child(mode, NULL, "Forwarding"))
		foreign_left(vm, "the port forwarding of NIC %u", vm->n_nics);
	if (xml_attribute(adapter, "bandwidthGroup")[0])
		foreign_left(vm, "the bandwidth group %.60s of NIC %u: see max-mbit= of --net",
			     xml_attribute(adapter, "bandwidthGroup"), vm->n_nics);
	return 0;
}

static int adapters_read(const xmlNode *hardware, struct foreign_vm *vm)
{
	struct foreign_nic described[FOREIGN_NICS_MAX];
	const unsigned n_described = vm->n_nics;

	/* The OVF items of the same NICs have no MAC address, and only the kind of network. */
	memcpy(described, vm->nics, sizeof(described));
	vm->n_nics = 0;
	XML_FOR_EACH(adapter, xml_child(hardware, NULL, "Network"), "Adapter")
	{
		if (foreign_true(xml_attribute(adapter, "enabled")) &&
		    adapter_read(adapter, vm) < 0)
			return -E2BIG;
	}
	for (unsigned i = 0; i < n_described; i++) {
		struct foreign_nic *nic = &vm->nics[i];

		if (i >= vm->n_nics) {
			*nic = described[vm->n_nics++];
		} else if (described[i].network[0]) {
			FOREIGN_COPY(nic->port_group, nic->network);
			FOREIGN_COPY(nic->network, described[i].network);
		}
	}
	vm->nics[0].boots |= vm->n_nics && boots_from_network(hardware);
	return 0;
}

/* Version 7.1 moved some elements from Hardware to Platform. */
static const xmlNode *element_find(const xmlNode *machine, const char *name)
{
	const xmlNode *node = xml_child(xml_child(machine, NULL, "Hardware"), NULL, name);

	return node ? node : xml_child(xml_child(machine, NULL, "Platform"), NULL, name);
}

static void identity_read(const xmlNode *machine, struct foreign_vm *vm)
{
	static const char *const strings[][2] = {
		{ "/DmiSystemSerial", "serial_number" },
		{ "/DmiSystemVendor", "manufacturer" },
		{ "/DmiSystemProduct", "product" },
		{ "/DmiChassisAssetTag", "asset_tag" },
	};
	const char *uuid = xml_child_attribute(machine, "Hardware", "uuid");
	/* Without this setting VirtualBox writes the bytes in the order of the text. */
	const bool little_endian =
		foreign_true(xml_child_attribute(element_find(machine, "BIOS"),
						 "SmbiosUuidLittleEndian", "enabled")) ||
		foreign_true(xml_child_attribute(element_find(machine, "Firmware"),
						 "SmbiosUuidLittleEndian", "enabled"));

	XML_FOR_EACH(item, xml_child(machine, NULL, "ExtraData"), "ExtraDataItem")
	{
		const char *name = xml_attribute(item, "name"),
			   *value = xml_attribute(item, "value");

		value += strncmp(value, "string:", strlen("string:")) ? 0 : strlen("string:");
		if (file_name_ends(name, "/DmiSystemUuid"))
			uuid = value;
		for (size_t i = 0; i < CL_ARRAY_LEN(strings); i++)
			if (file_name_ends(name, strings[i][0]))
				foreign_platform(vm, strings[i][1], value);
	}
	foreign_uuid(vm, uuid[0] ? uuid : xml_attribute(machine, "uuid"), !little_endian);
	foreign_platform(vm, "description", xml_child_text(machine, "Description"));
}

static void platform_read(const xmlNode *machine, struct foreign_vm *vm)
{
	static const struct foreign_loss losses[] = {
		{ "executionCap", "the CPU limit in per cent", "100", "--cpu-limit" },
		{ "hotplug", "vCPU hot-add", NULL, "--cpus-limit" },
		{ "memoryBalloonSize", "the balloon in MiB", NULL, "--memory-min" },
		{ "accelerate3D", "3D graphics", NULL, NULL },
		{ NULL, NULL, NULL, NULL },
	};
	const xmlNode *cpu = element_find(machine, "CPU");
	const xmlNode *const owners[] = { cpu, cpu, element_find(machine, "Guest"),
					  element_find(machine, "Display") };
	const char *clock = xml_attribute(element_find(machine, "RTC"), "localOrUTC");

	for (size_t i = 0; i < CL_ARRAY_LEN(owners); i++)
		(void)foreign_loss(vm, losses, losses[i].key,
				   xml_attribute(owners[i], losses[i].key));
	foreign_platform(vm, "clock", strcasecmp(clock, "UTC") ? "local" : "utc");
	if (foreign_true(xml_child_attribute(cpu, "NestedHWVirt", "enabled")) ||
	    foreign_true(xml_child_attribute(
		    xml_child(xml_child(xml_child(machine, NULL, "Platform"), NULL, "x86"), NULL,
			      "CPU"),
		    "NestedHWVirt", "enabled")))
		foreign_platform(vm, "nested", "on");
	if (vm->firmware == FOREIGN_UEFI)
		foreign_note(vm,
			     "VirtualBox keeps Secure Boot in its NVRAM file, which is not read; "
			     "if the VM had it, see --secure-boot");
	identity_read(machine, vm);
}

int vbox_hardware_read(const xmlNode *machine, struct foreign_vm *vm)
{
	const xmlNode *hardware = xml_child(machine, NULL, "Hardware");
	const char *tpm = xml_child_attribute(hardware, "TrustedPlatformModule", "type");
	int r = foreign_guest_os(vm, xml_attribute(machine, "OSType"));

	if (r == 0)
		r = foreign_guest_os(vm, xml_child_attribute(machine, "Platform", "architecture"));
	if (r < 0)
		return r;
	if (!strncasecmp(xml_child_attribute(hardware, "Firmware", "type"), "EFI", 3))
		vm->firmware = FOREIGN_UEFI;
	else if (vm->firmware == FOREIGN_FIRMWARE_UNKNOWN)
		vm->firmware = FOREIGN_BIOS;
	vm->display = strcmp(xml_child_attribute(hardware, "Display", "controller"), "None") != 0;
	if (tpm[0] && strcmp(tpm, "None") != 0)
		foreign_tpm(vm);
	if (xml_child(xml_child(hardware, NULL, "SharedFolders"), NULL, "SharedFolder"))
		foreign_left(vm, "shared directories");
	platform_read(machine, vm);
	return adapters_read(hardware, vm);
}

/* Differencing images are nested in their parents. */
static const xmlNode *medium_find(const xmlNode *parent, const char *uuid)
{
	XML_FOR_EACH(medium, parent, "HardDisk")
	{
		const xmlNode *found = !strcasecmp(xml_attribute(medium, "uuid"), uuid)
					       ? medium
					       : medium_find(medium, uuid);

		if (found)
			return found;
	}
	return NULL;
}

/* The type is that of the chain's base. */
static void type_read(const xmlNode *medium, struct foreign_disk *disk, struct foreign_vm *vm)
{
	const char *type;

	while (xml_is(medium->parent, "HardDisk"))
		medium = medium->parent;
	type = xml_attribute(medium, "type");
	disk->shared = !strcasecmp(type, "Shareable");
	disk->readonly = !strcasecmp(type, "Readonly");
	if (!strcasecmp(type, "Immutable"))
		foreign_disk_transient(vm, xml_attribute(medium, "location"), type);
	else if (!strcasecmp(type, "Writethrough"))
		foreign_left(vm, "the write-through mode of disk %.200s: checkpoints include it",
			     disk->reference);
	else if (!strcasecmp(type, "MultiAttach"))
		foreign_left(
			vm,
			"the sharing of the base image %.200s (MultiAttach): the VM gets a copy",
			xml_attribute(medium, "location"));
}

static int device_read(const xmlNode *machine, const xmlNode *device, uint64_t controller,
		       struct foreign_vm *vm)
{
	const xmlNode *media =
		xml_child(xml_child(machine, NULL, "MediaRegistry"), NULL, "HardDisks");
	const char *uuid = xml_child_attribute(device, "Image", "uuid");
	const xmlNode *medium = medium_find(media, uuid);
	const char *format = file_format_canonical(xml_attribute(medium, "format"));
	struct foreign_disk *disk;

	if (strcmp(xml_attribute(device, "type"), "HardDisk") != 0) {
		foreign_left(vm, "a %.20s drive", xml_attribute(device, "type"));
		return 0;
	}
	if (!xml_attribute(medium, "location")[0])
		return foreign_fail(vm, -EINVAL,
				    "disk %.60s is not in the media registry; export the VM as OVA",
				    uuid);
	disk = foreign_disk_add(vm, xml_attribute(medium, "location"));
	if (!disk)
		return -E2BIG;
	FOREIGN_COPY(disk->format, format ? format : "");
	foreign_disk_controller(disk, xml_attribute(device->parent, "type"));
	type_read(medium, disk, vm);
	disk->position = controller << 32 |
			 (foreign_count(xml_attribute(device, "port")) & 0xffff) << 16 |
			 (foreign_count(xml_attribute(device, "device")) & 0xffff);
	return 0;
}

static int storage_read(const xmlNode *machine, const xmlNode *controllers, struct foreign_vm *vm)
{
	uint64_t index = 0;

	XML_FOR_EACH(controller, controllers, "StorageController")
	{
		XML_FOR_EACH(device, controller, "AttachedDevice")
		{
			int r = device_read(machine, device, index, vm);

			if (r < 0)
				return r;
		}
		index++;
	}
	return 0;
}

static int machine_read(const xmlNode *machine, struct foreign_vm *vm)
{
	const xmlNode *hardware = xml_child(machine, NULL, "Hardware");
	const xmlNode *controllers = xml_child(machine, NULL, "StorageControllers");
	const xmlNode *cpu = element_find(machine, "CPU");
	int r;

	if (!hardware)
		return foreign_fail(vm, -EINVAL, "expected the settings of a VirtualBox machine");
	/* This element moved between versions of the format. */
	if (!controllers)
		controllers = xml_child(hardware, NULL, "StorageControllers");
	foreign_name(vm, xml_attribute(machine, "name"));
	if (xml_child(machine, NULL, "Snapshot"))
		foreign_left(vm, "snapshots: only the current state is imported");
	if (foreign_true(xml_child_attribute(hardware, "AudioAdapter", "enabled")))
		foreign_left(vm, "a sound card");
	if (xml_child(xml_child(xml_child(hardware, NULL, "USB"), NULL, "Controllers"), NULL, NULL))
		foreign_left(vm, "a USB controller");
	vm->cpus = 1;
	r = foreign_number(vm, "CPU count", xml_attribute(cpu, "count"), "", &vm->cpus);
	if (r == 0)
		r = foreign_number(vm, "RAMSize",
				   xml_child_attribute(hardware, "Memory", "RAMSize"), "MiB",
				   &vm->memory_mib);
	r = r < 0 ? r : vbox_hardware_read(machine, vm);
	return r < 0 ? r : storage_read(machine, controllers, vm);
}

int foreign_vbox(const char *text, struct foreign_vm *vm)
{
	xmlDocPtr doc = xml_read(text, vm);
	int r = doc ? machine_read(xml_child(xmlDocGetRootElement(doc), NULL, "Machine"), vm)
		    : -EINVAL;

	xmlFreeDoc(doc);
	return r;
}
