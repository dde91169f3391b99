/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See ovf.h. */
#include "clusterd/ctl/ovf.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/core/vm/settings/field.h"
#include "clusterd/ctl/ctl.h"

enum { ITEM_CPU = 3, ITEM_MEMORY = 4, ITEM_SCSI = 6, ITEM_NET = 10, ITEM_DISK = 17, ITEM_DISPLAY = 24 };

static void item(FILE *f, unsigned id, unsigned type, const char *name, const char *more)
{
	fprintf(f, "   <Item><rasd:InstanceID>%u</rasd:InstanceID><rasd:ElementName>%s</rasd:ElementName>"
		   "<rasd:ResourceType>%u</rasd:ResourceType>%s</Item>\n", id, name, type, more);
}

/* Leaves out defaults.  number: of a disk or NIC, from 1; otherwise 0. */
static void setting_write(FILE *f, const char *key, size_t number, const json_t *value)
{
	const char *text = json_is_string(value) ? json_string_value(value) : json_is_true(value) ? "on" : "";

	if (!json_integer_value(value) && (!text[0] || strcmp(text, "auto") == 0))
		return;
	fprintf(f, "   <vmw:Config ovf:required=\"false\" vmw:key=\"holdfast.%s%.0zu\" vmw:value=\"%.0lld", key, number, json_integer_value(value));
	if (strstr(key, "_mib"))
		text = "M";
	for (; *text; text++)
		fprintf(f, strchr("<>&\"", *text) ? "&#%d;" : "%c", *text);
	fputs("\"/>\n", f);
}

bool ctl_vm_has_os(const json_t *vm)
{
	return ctl_text(vm, "os")[0] && strcmp(ctl_text(vm, "os"), "none") != 0;
}

bool ctl_disk_is_layered(const json_t *disk)
{
	return !json_is_true(json_object_get(disk, "readonly")) &&
	       (!json_is_true(json_object_get(disk, "nvram")) || json_is_true(json_object_get(disk, "tracked")));
}

bool ctl_ovf_includes(const json_t *vm, const json_t *disk)
{
	if (json_is_true(json_object_get(disk, "nvram")))
		return ctl_vm_has_os(vm) || json_is_true(json_object_get(disk, "tracked"));
	return !json_is_true(json_object_get(disk, "cdrom")) && !json_is_true(json_object_get(disk, "shared"));
}

const json_t *ctl_ovf_source(const json_t *vm, unsigned n)
{
	const json_t *disk;
	size_t i;

	/* The UEFI variables have slot 0, and come last. */
	for (json_int_t slot = 1; slot <= CORE_DISK_SLOTS + 1; slot++)
		json_array_foreach(json_object_get(vm, "disks"), i, disk)
			if (ctl_ovf_includes(vm, disk) && (ctl_vm_has_os(vm) ? ctl_number(disk, "slot") : 0) == slot % (CORE_DISK_SLOTS + 1) && !n--)
				return disk;
	return NULL;
}

/* What a restored guest needs to find the same machine. */
static void platform_write(FILE *f, const json_t *vm, const struct ctl_ovf_disk *disks, unsigned n_disks)
{
	static const char *const keys[] = { "bus", "slot", "nvram" };
	const json_t *policy = json_object_get(vm, "policy"), *device;
	/* Older releases know Windows, but not its versions. */
	json_auto_t *windows = strstr(ctl_text(vm, "os"), "windows-") ? json_string("windows") : NULL;
	size_t i;

	for (const struct core_field *field = core_fields(CORE_SCOPE_VM); field->tag; field++)
		if (field->bit & (CORE_SET_PLATFORM | CORE_SET_IDENTITY))
			setting_write(f, field->key, 0, windows && field->bit == CORE_SET_OS ? windows : json_object_get(vm, field->key));
	if (windows)
		setting_write(f, "os_version", 0, json_object_get(vm, "os"));
	if (ctl_vm_has_os(vm) && !ctl_text(vm, "bios_uuid")[0])
		setting_write(f, "bios_uuid", 0, json_object_get(vm, "uuid"));
	setting_write(f, "disk_bus", 0, json_object_get(policy, "disk_bus"));
	setting_write(f, "enlightenments", 0, json_object_get(policy, "enlightenments"));
	if (ctl_number(policy, "cpu_weight") != CORE_CPU_WEIGHT)
		setting_write(f, "cpu_weight", 0, json_object_get(policy, "cpu_weight"));
	setting_write(f, "cpu_reservation", 0, json_object_get(policy, "cpu_reservation"));
	setting_write(f, "cpu_limit", 0, json_object_get(policy, "cpu_limit"));
	setting_write(f, "numa_binding", 0, json_object_get(policy, "numa_binding"));
	for (i = 0; i < n_disks; i++) {
		for (size_t k = 0; k < CL_ARRAY_LEN(keys); k++)
			setting_write(f, keys[k], i + 1, json_object_get(disks[i].source, keys[k]));
		setting_write(f, "512e", i + 1, json_object_get(disks[i].source, "sectors_512"));
	}
	json_array_foreach(json_object_get(vm, "nets"), i, device) {
		setting_write(f, "model", i + 1, json_object_get(device, "model"));
		setting_write(f, "nic_slot", i + 1, json_object_get(device, "slot"));
	}
}

static void reference_write(FILE *f, const char *path, const char *id, size_t number, const char *name)
{
	char file[PATH_MAX];
	struct stat st;

	snprintf(file, sizeof(file), "%.*s/%s", (int)(strrchr(path, '/') - path), path, name);
	fprintf(f, "  <File ovf:id=\"%s%.0zu\" ovf:href=\"%s\" ovf:size=\"%lld\"/>\n", id, number, name, stat(file, &st) == 0 ? (long long)st.st_size : 0ll);
}

/* An extension that other programs may ignore (DSP0243 7.3; docs/formats/vm-transfer.md). */
static void saved_write(FILE *f, const json_t *saved)
{
	const json_t *device;
	size_t i;

	fprintf(f, "  <hf:SavedStateSection xmlns:hf=\"urn:holdfast:saved-state\" ovf:required=\"false\" hf:version=\"1\"><Info>Saved state</Info>\n"
		   "   <hf:Definition>%s</hf:Definition>\n   <hf:Memory ovf:fileRef=\"memory\"/>\n", ctl_text(saved, "entry"));
	json_array_foreach(json_object_get(saved, "devices"), i, device) {
		if (ctl_text(device, "file")[0])
			fprintf(f, "   <hf:Device hf:kind=\"%s\" ovf:fileRef=\"device%zu\"/>\n", ctl_text(device, "kind"), i + 1);
		else
			fprintf(f, "   <hf:Device hf:kind=\"disk\" hf:disk=\"%lld\" hf:sectorSize=\"%lld\"/>\n", ctl_number(device, "disk"),
				ctl_number(device, "sector"));
	}
	fputs("  </hf:SavedStateSection>\n", f);
}

/* Names are of letters that XML leaves alone (cl_name_valid()). */
static void envelope_write(FILE *f, const char *path, const json_t *vm, const struct ctl_ovf_disk *disks, unsigned n_disks, const json_t *saved)
{
	const json_t *nets = json_object_get(vm, "nets"), *net, *device;
	const char *name = ctl_text(vm, "name");
	unsigned id = 4;
	char text[400];
	size_t i;

	fputs("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
	      "<Envelope xmlns=\"http://schemas.dmtf.org/ovf/envelope/1\" xmlns:ovf=\"http://schemas.dmtf.org/ovf/envelope/1\"\n"
	      " xmlns:rasd=\"http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2/CIM_ResourceAllocationSettingData\"\n"
	      " xmlns:vmw=\"http://www.vmware.com/schema/ovf\"\n"
	      " xmlns:vssd=\"http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2/CIM_VirtualSystemSettingData\">\n <References>\n", f);
	for (i = 0; i < n_disks; i++)
		reference_write(f, path, "file", i + 1, disks[i].file);
	json_array_foreach(json_object_get(saved, "devices"), i, device)
		if (ctl_text(device, "file")[0])
			reference_write(f, path, "device", i + 1, ctl_text(device, "file"));
	if (saved)
		reference_write(f, path, "memory", 0, ctl_text(saved, "memory"));
	fputs(" </References>\n <DiskSection><Info>Its disks</Info>\n", f);
	for (i = 0; i < n_disks; i++)
		fprintf(f, "  <Disk ovf:diskId=\"disk%zu\" ovf:fileRef=\"file%zu\" ovf:capacity=\"%llu\" ovf:format=\"%s\"/>\n", i + 1, i + 1,
			(unsigned long long)disks[i].size_bytes, disks[i].format);
	fputs(" </DiskSection>\n <NetworkSection><Info>Its networks</Info>\n", f);
	json_array_foreach(nets, i, net)
		fprintf(f, "  <Network ovf:name=\"%s\"><Description>%s</Description></Network>\n", ctl_text(net, "switch"), ctl_text(net, "switch"));
	fprintf(f, " </NetworkSection>\n <VirtualSystem ovf:id=\"%s\"><Info>A virtual machine</Info><Name>%s</Name>\n"
		   "  <OperatingSystemSection ovf:id=\"101\"><Info>Its system</Info></OperatingSystemSection>\n"
		   "  <VirtualHardwareSection><Info>Its hardware</Info>\n   <System><vssd:ElementName>Virtual Hardware Family</vssd:ElementName>"
		   "<vssd:InstanceID>0</vssd:InstanceID><vssd:VirtualSystemType>vmx-10</vssd:VirtualSystemType></System>\n", name, name);
	snprintf(text, sizeof(text), "<rasd:VirtualQuantity>%lld</rasd:VirtualQuantity>", (long long)ctl_number(vm, "cpus"));
	/* `vm import` knows these files by the names of this item and of the controller. */
	item(f, 1, ITEM_CPU, "processors", text);
	snprintf(text, sizeof(text), "<rasd:AllocationUnits>byte * 2^20</rasd:AllocationUnits><rasd:VirtualQuantity>%lld</rasd:VirtualQuantity>",
		 (long long)ctl_number(vm, "memory_mib"));
	item(f, 2, ITEM_MEMORY, "memory", text);
	item(f, 3, ITEM_SCSI, strcmp(ctl_text(json_object_get(vm, "policy"), "disk_bus"), "scsi") ? "SCSI controller" : "virtio-scsi controller",
	     "<rasd:Address>0</rasd:Address><rasd:ResourceSubType>lsilogic</rasd:ResourceSubType>");
	for (i = 0; i < n_disks; i++) {
		snprintf(text, sizeof(text), "<rasd:AddressOnParent>%zu</rasd:AddressOnParent><rasd:HostResource>ovf:/disk/disk%zu</rasd:HostResource>"
			 "<rasd:Parent>3</rasd:Parent>", i, i + 1);
		item(f, id++, ITEM_DISK, "disk", text);
	}
	json_array_foreach(nets, i, net) {
		snprintf(text, sizeof(text), "<rasd:Address>%.17s</rasd:Address><rasd:AutomaticAllocation>true</rasd:AutomaticAllocation>"
			 "<rasd:Connection>%.64s</rasd:Connection><rasd:ResourceSubType>E1000</rasd:ResourceSubType>", ctl_text(net, "mac"), ctl_text(net, "switch"));
		item(f, id++, ITEM_NET, "network adapter", text);
	}
	if (json_is_true(json_object_get(vm, "display")))
		item(f, id, ITEM_DISPLAY, "video card", "");
	if (strcmp(ctl_text(vm, "firmware"), "uefi") == 0)
		fputs("   <vmw:Config ovf:required=\"false\" vmw:key=\"firmware\" vmw:value=\"efi\"/>\n", f);
	platform_write(f, vm, disks, n_disks);
	fputs("  </VirtualHardwareSection>\n", f);
	if (saved)
		saved_write(f, saved);
	fputs(" </VirtualSystem>\n</Envelope>\n", f);
}

int ctl_ovf_write(const char *path, const json_t *vm, const struct ctl_ovf_disk *disks, unsigned n_disks, const json_t *saved)
{
	FILE *f = fopen(path, "wxe");
	int rc = 0;

	if (!f)
		return -errno;
	envelope_write(f, path, vm, disks, n_disks, saved);
	if (ferror(f) || fflush(f) || fsync(fileno(f)) < 0) {
		rc = errno ? -errno : -EIO;
		(void)unlink(path);
	}
	(void)fclose(f);
	return rc;
}

void ctl_ovf_left_out(const json_t *vm)
{
	const json_t *disk;
	size_t i;

	if (ctl_text(vm, "kernel")[0])
		printf("left out: the direct-boot kernel; the exported VM boots from its first disk\n");
	json_array_foreach(json_object_get(vm, "disks"), i, disk) {
		if (json_is_true(json_object_get(disk, "nvram")) && !ctl_ovf_includes(vm, disk))
			printf("left out: the UEFI variables; the exported VM boots \\EFI\\BOOT\\BOOTX64.EFI\n");
		else if (json_is_true(json_object_get(disk, "cdrom")))
			printf("left out: the CD\n");
		else if (json_is_true(json_object_get(disk, "shared")))
			printf("left out: shared disk %s; back it up from within the guest cluster\n", ctl_text(disk, "path"));
		else if (json_is_true(json_object_get(disk, "readonly")))
			printf("left out: the read-only flag of disk %s\n", ctl_text(disk, "path"));
	}
}
