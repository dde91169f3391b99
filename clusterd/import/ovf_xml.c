/* SPDX-License-Identifier: GPL-2.0-or-later */
/* OVF 1.x and 2.x (DSP0243): an envelope with files, disks, and the items of a virtual system
 * (CIM_ResourceAllocationSettingData). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/import/formats/ovf_disk_xml.h"
#include "clusterd/import/formats/ovf_saved_xml.h"

enum {
	ITEM_CPU = 3,
	ITEM_MEMORY = 4,
	ITEM_IDE = 5,
	ITEM_SCSI = 6,
	ITEM_NET = 10,
	ITEM_FLOPPY = 14,
	ITEM_CD = 15,
	ITEM_DVD = 16,
	ITEM_DISK = 17,
	ITEM_OTHER_STORAGE = 20,
	ITEM_USB = 23,
	ITEM_DISPLAY = 24,
	ITEM_LOGICAL_DISK = 31,
	ITEM_SOUND = 35,
};

static bool is_item(const xmlNode *node)
{
	return xml_is(node, "Item") || xml_is(node, "StorageItem") ||
	       xml_is(node, "EthernetPortItem");
}

/* ovf:configuration is a list with spaces between. */
static bool names_configuration(const struct ovf *ovf, const xmlNode *item)
{
	const char *list = xml_attribute(item, "configuration");

	while (*list) {
		size_t len = strcspn(list, " ");

		if (len == strlen(ovf->configuration) && !strncmp(list, ovf->configuration, len))
			return true;
		list += len + (list[len] != '\0');
	}
	return false;
}

/* An item for the default deployment option replaces a general one with the same InstanceID. */
static bool item_applies(const struct ovf *ovf, const xmlNode *item)
{
	const char *bound = xml_attribute(item, "bound"), *id = xml_child_text(item, "InstanceID");

	if (!is_item(item) || (bound[0] && strcmp(bound, "normal") != 0))
		return false;
	if (xml_attribute(item, "configuration")[0])
		return names_configuration(ovf, item);
	XML_FOR_EACH(other, ovf->hardware, (const char *)item->name)
	{
		bound = xml_attribute(other, "bound");
		if (id[0] && names_configuration(ovf, other) &&
		    (!bound[0] || !strcmp(bound, "normal")) &&
		    !strcmp(xml_child_text(other, "InstanceID"), id))
			return false;
	}
	return true;
}

/* An element of an item, or of the general item that it refines. */
static const char *item_text(const struct ovf *ovf, const xmlNode *item, const char *name)
{
	const char *id = xml_child_text(item, "InstanceID");

	if (xml_child(item, NULL, name) || !id[0] || !xml_attribute(item, "configuration")[0])
		return xml_child_text(item, name);
	XML_FOR_EACH(other, ovf->hardware, (const char *)item->name)
	if (!xml_attribute(other, "configuration")[0] &&
	    !strcmp(xml_child_text(other, "InstanceID"), id))
		return xml_child_text(other, name);
	return "";
}

static void allocation_read(const struct ovf *ovf, const xmlNode *item, const char *resource)
{
	static const char *const names[] = { "Reservation", "Limit" };

	for (size_t i = 0; i < CL_ARRAY_LEN(names); i++)
		if (foreign_count(item_text(ovf, item, names[i])))
			foreign_left(ovf->vm, "the %s allocation (%s = %.20s, in %.40s)", resource,
				     names[i], item_text(ovf, item, names[i]),
				     item_text(ovf, item, "AllocationUnits"));
}

static int cpu_read(const struct ovf *ovf, const xmlNode *item)
{
	const char *units = item_text(ovf, item, "AllocationUnits");
	const bool hyperv = !strcasecmp(units, "percent / 1000");
	const int r = foreign_number(ovf->vm, "number of vCPUs", item_text(ovf, item, "VirtualQuantity"), "", &ovf->vm->cpus);

	if (hyperv || !strcasecmp(units, "hertz * 10^6") || !strcasecmp(units, "MegaHertz") || !strcasecmp(units, "MHz"))
		foreign_cpu(ovf->vm, &(struct foreign_cpu){ .weight = item_text(ovf, item, "Weight"),
							    .reservation = item_text(ovf, item, "Reservation"),
							    .limit = item_text(ovf, item, "Limit"),
							    .units = hyperv ? FOREIGN_CPU_HYPERV : FOREIGN_CPU_MHZ });
	else
		allocation_read(ovf, item, "CPU");
	return r;
}

static int memory_read(const struct ovf *ovf, const xmlNode *item)
{
	const char *units = item_text(ovf, item, "AllocationUnits");
	uint64_t bytes;
	int r;

	if (!units[0])
		units = item_text(ovf, item, "VirtualQuantityUnits");
	r = ovf_bytes(ovf, "memory", item_text(ovf, item, "VirtualQuantity"),
		      units[0] ? units : "MiB", &bytes);
	ovf->vm->memory_mib = (bytes + (1u << 20) - 1) >> 20;
	return r;
}

/* VMware has one BootOrderSection for each device, in order. */
static bool boots_before_disks(const struct ovf *ovf, const xmlNode *item)
{
	const char *id = xml_child_text(item, "InstanceID");

	XML_FOR_EACH(section, ovf->system, "BootOrderSection")
	{
		if (!strcmp(xml_attribute(section, "type"), "disk"))
			break;
		if (id[0] && !strcmp(xml_attribute(section, "instanceId"), id))
			return true;
	}
	return false;
}

static int nic_read(const struct ovf *ovf, const xmlNode *item)
{
	struct foreign_nic *nic = foreign_nic_add(ovf->vm, item_text(ovf, item, "Address"),
						  item_text(ovf, item, "Connection"));
	uint64_t vlan = foreign_count(item_text(ovf, item, "DefaultPortVID"));

	if (!nic)
		return -E2BIG;
	if (vlan)
		snprintf(nic->vlan, sizeof(nic->vlan), "%u", (unsigned)vlan);
	foreign_nic_model(nic, item_text(ovf, item, "ResourceSubType"));
	/* oVirt numbers the models, and has an element of its own for the link. */
	nic->virtio |= !strcmp(item_text(ovf, item, "ResourceSubType"), "3");
	nic->link_down = foreign_false(item_text(ovf, item, "AutomaticAllocation")) ||
			 foreign_false(item_text(ovf, item, "Linked")) ||
			 foreign_false(ovf_config(item, "connectable.startConnected"));
	nic->boots = boots_before_disks(ovf, item);
	return 0;
}

static void other_item_read(const struct ovf *ovf, const xmlNode *item, uint64_t type)
{
	const char *subtype = item_text(ovf, item, "ResourceSubType"),
		   *name = item_text(ovf, item, "ElementName");

	if (strcasestr(subtype, "tpm"))
		foreign_tpm(ovf->vm);
	else if (strcasestr(subtype, "pci"))
		foreign_left(ovf->vm, "a passed-through PCI device: %.80s",
			     name[0] ? name : subtype);
	else
		foreign_left(ovf->vm, "a device: %.80s%s%.80s (resource type %u)", name,
			     name[0] && subtype[0] ? ", " : "", subtype, (unsigned)type);
}

static int item_read(const struct ovf *ovf, const xmlNode *item)
{
	uint64_t type = xml_is(item, "EthernetPortItem")
				? ITEM_NET
				: foreign_count(item_text(ovf, item, "ResourceType"));

	switch (type) {
	case ITEM_CPU:
		return cpu_read(ovf, item);
	case ITEM_MEMORY:
		allocation_read(ovf, item, "memory");
		return memory_read(ovf, item);
	case ITEM_NET:
		return nic_read(ovf, item);
	case ITEM_DISK:
	case ITEM_LOGICAL_DISK:
		return ovf_disk_read(ovf, item);
	case ITEM_CD:
	case ITEM_DVD:
		foreign_left(ovf->vm, "a CD drive");
		break;
	case ITEM_FLOPPY:
		foreign_left(ovf->vm, "a floppy drive");
		break;
	case ITEM_USB:
		foreign_left(ovf->vm, "a USB controller");
		break;
	case ITEM_SOUND:
		foreign_left(ovf->vm, "a sound card");
		break;
	case ITEM_DISPLAY:
		ovf->vm->display = true;
		break;
	case ITEM_IDE:
	case ITEM_SCSI:
	case ITEM_OTHER_STORAGE:
		break;
	default:
		other_item_read(ovf, item, type);
	}
	return 0;
}

static void configuration_choose(struct ovf *ovf)
{
	const xmlNode *section = xml_child(ovf->envelope, NULL, "DeploymentOptionSection");

	ovf->configuration = xml_child_attribute(section, "Configuration", "id");
	XML_FOR_EACH(option, section, "Configuration")
	if (foreign_true(xml_attribute(option, "default")))
		ovf->configuration = xml_attribute(option, "id");
	XML_FOR_EACH(option, section, "Configuration")
	if (strcmp(xml_attribute(option, "id"), ovf->configuration) != 0)
		foreign_left(ovf->vm, "deployment option '%.60s': the default, '%.60s', is used",
			     xml_attribute(option, "id"), ovf->configuration);
}

/* CIM_OperatingSystem.OSType */
static const char *os_by_number(uint64_t id)
{
	static const struct {
		uint8_t first, last;
		const char *os;
	} ranges[] = {
		{ 36, 36, "linux" },	 { 41, 43, "bsd" },	  { 58, 58, "windows" },
		{ 65, 65, "bsd" },	 { 67, 67, "windows" },	  { 69, 77, "windows" },
		{ 78, 78, "bsd" },	 { 79, 80, "linux" },	  { 82, 97, "linux" },
		{ 99, 101, "linux" },	 { 103, 103, "windows" }, { 105, 105, "windows" },
		{ 106, 109, "linux" },	 { 111, 116, "windows" },
	};

	for (size_t i = 0; i < CL_ARRAY_LEN(ranges); i++)
		if (id >= ranges[i].first && id <= ranges[i].last)
			return ranges[i].os;
	return NULL;
}

static int os_read(const struct ovf *ovf)
{
	const xmlNode *os = xml_child(ovf->system, NULL, "OperatingSystemSection");
	int r = foreign_guest_os(ovf->vm, xml_attribute(os, "osType"));

	r = r < 0 ? r : foreign_guest_os(ovf->vm, xml_child_text(os, "OSType"));
	r = r < 0 ? r : foreign_guest_os(ovf->vm, xml_child_text(os, "Description"));
	if (!ovf->vm->os)
		ovf->vm->os = os_by_number(foreign_count(xml_attribute(os, "id")));
	return r;
}

/* VMware's Config and ExtraConfig. */
static void settings_read(struct ovf *ovf, const xmlNode *parent)
{
	static const struct foreign_loss losses[] = {
		{ "cpuHotAddEnabled", "vCPU hot-add", NULL, "--cpus-limit" },
		{ "memoryHotAddEnabled", "memory hot-add", NULL, "--memory-limit" },
		{ "tools.syncTimeWithHost", "time synchronization with the host", NULL, NULL },
		{ "bootOptions.bootDelay", "the boot delay in ms", NULL, NULL },
		{ "flags.vvtdEnabled", "the virtual IOMMU", NULL, NULL },
		{ NULL, NULL, NULL, NULL },
	};

	XML_FOR_EACH(node, parent, NULL)
	{
		const char *key = xml_attribute(node, "key"), *value = xml_attribute(node, "value");

		if (xml_is(node, "ExtraConfig") && ovf->extra.count < SETTINGS_MAX)
			ovf->extra.items[ovf->extra.count++] = (struct setting){ key, (char *)value };
		if (foreign_loss(ovf->vm, losses, key, value))
			continue;
		if (!strcasecmp(key, "firmware"))
			ovf->vm->firmware = strcasestr(value, "efi") ? FOREIGN_UEFI : FOREIGN_BIOS;
		else if (!strncmp(key, "holdfast.", strlen("holdfast.")))
			foreign_platform(ovf->vm, strchr(key, '.') + 1, value);
		else if (!strcasecmp(key, "nestedHVEnabled") && foreign_true(value))
			foreign_platform(ovf->vm, "nested", "on");
		else if (!strcasecmp(key, "uuid"))
			vmx_uuid_read(value, ovf->vm);
		else if (!strcasecmp(key, "simultaneousThreads"))
			foreign_platform(ovf->vm, "threads", value);
		else if (xml_is(node, "AnnotationSection"))
			foreign_platform(ovf->vm, "description", xml_child_text(node, "Annotation"));
		else if (strcasestr(key, "secureboot") && foreign_true(value))
			foreign_platform(ovf->vm, "secure_boot", "on");
		else if (xml_is(node, "ProductSection") && xml_child(node, NULL, "Property"))
			foreign_left(ovf->vm, "the appliance's properties (OVF environment): "
					      "configure it in the guest");
	}
}

static int system_read(struct ovf *ovf)
{
	const xmlNode *vbox = xml_child(ovf->system, NULL, "Machine");
	const char *type;
	int r;

	ovf->hardware = xml_child(ovf->system, NULL, "VirtualHardwareSection");
	type = xml_child_text(xml_child(ovf->hardware, NULL, "System"), "VirtualSystemType");
	ovf->vm->url_references = true;
	/* The wording of ctl/ovf.c identifies its files. */
	ovf->vm->native =
		!strcmp(xml_child_text(xml_child(ovf->hardware, NULL, "Item"), "ElementName"),
			"processors") &&
		!strcmp(type, "vmx-10");
	if (strcasestr(type, "Hyper-V:SubType:2"))
		ovf->vm->firmware = FOREIGN_UEFI;
	else if (!strncmp(type, "vmx-", 4))
		ovf->vm->firmware = FOREIGN_BIOS;
	configuration_choose(ovf);
	settings_read(ovf, ovf->hardware);
	settings_read(ovf, ovf->system);
	r = os_read(ovf);
	XML_FOR_EACH(item, ovf->hardware, NULL)
	if (r == 0 && item_applies(ovf, item))
		r = item_read(ovf, item);
	XML_FOR_EACH(item, ovf->hardware, NULL)
	if (item_applies(ovf, item))
		foreign_cores(ovf->vm, xml_child_text(item, "CoresPerSocket"));
	vmx_platform_read(&ovf->extra, ovf->vm);
	ovf_unattached_disks(ovf);
	r = r < 0 ? r : ovf_saved_read(ovf);
	return r == 0 && vbox ? vbox_hardware_read(vbox, ovf->vm) : r;
}

struct selection {
	const char *wanted;
	const xmlNode *first, *chosen;
	unsigned count;
	char names[512];
};

static void system_name(const xmlNode *system, struct foreign_vm *vm)
{
	foreign_name(vm, xml_attribute(system, "id"));
	foreign_name(vm, xml_child_text(system, "Name"));
}

/* Collections (vApps) may be nested. */
static void systems_collect(const xmlNode *parent, struct selection *selection,
			    struct foreign_vm *vm)
{
	XML_FOR_EACH(collection, parent, "VirtualSystemCollection")
	systems_collect(collection, selection, vm);
	XML_FOR_EACH(system, parent, "VirtualSystem")
	{
		size_t len = strlen(selection->names);

		system_name(system, vm);
		snprintf(selection->names + len, sizeof(selection->names) - len, "%s%s",
			 len ? ", " : "", vm->name);
		if (!selection->count++)
			selection->first = system;
		if (selection->wanted && !strcmp(selection->wanted, vm->name) && !selection->chosen)
			selection->chosen = system;
	}
}

static int envelope_read(const xmlNode *root, const char *wanted_system, struct foreign_vm *vm)
{
	struct selection selection = { .wanted = wanted_system };
	struct ovf ovf = { .envelope = root, .vm = vm };
	int r;

	systems_collect(root, &selection, vm);
	if (!xml_is(root, "Envelope") || !selection.count)
		return foreign_fail(vm, -EINVAL, "expected an OVF Envelope with a VirtualSystem");
	ovf.system = selection.count == 1 ? selection.first : selection.chosen;
	if (!ovf.system)
		return foreign_fail(
			vm, -EINVAL,
			"the OVF describes %u virtual systems; select one VM with --name: %s",
			selection.count, selection.names);
	if (selection.count > 1)
		foreign_left(vm, "the other VMs of the OVF, which has: %s", selection.names);
	system_name(ovf.system, vm);
	ovf.extra.items = calloc(SETTINGS_MAX, sizeof(*ovf.extra.items));
	if (!ovf.extra.items)
		abort();
	r = system_read(&ovf);
	settings_clear(&ovf.extra);
	return r;
}

int foreign_ovf(const char *text, const char *wanted_system, struct foreign_vm *vm)
{
	xmlDocPtr doc = xml_read(text, vm);
	int r = doc ? envelope_read(xmlDocGetRootElement(doc), wanted_system, vm) : -EINVAL;

	xmlFreeDoc(doc);
	return r;
}
