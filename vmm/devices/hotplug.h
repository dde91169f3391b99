/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The PCI bridges with the hot-plug slots, and the registers through which the ACPI methods of
 * boot/dsdt_hotplug.c learn of devices, vCPUs and memory.  Pure; the caller holds vmm.dev_lock.
 */
#ifndef VMM_DEVICES_HOTPLUG_H
#define VMM_DEVICES_HOTPLUG_H

#include "common/cl_types.h"
#include "vmm/devices/bays.h"
#include "vmm/devices/pci.h"
#include "vmm/devices/pm.h"

#define VMM_HOTPLUG_GPE 3u
#define VMM_DIMMS_MAX	64u

/* An event concerns an object: a slot, a vCPU or a DIMM. */
#define VMM_HOTPLUG_CPU	    VMM_SLOTS
#define VMM_HOTPLUG_DIMM    (VMM_HOTPLUG_CPU + CL_VM_CPUS_MAX)
#define VMM_HOTPLUG_OBJECTS (VMM_HOTPLUG_DIMM + VMM_DIMMS_MAX)

enum vmm_hotplug_event { VMM_HOTPLUG_CHECK = 1, VMM_HOTPLUG_EJECT = 3 }; /* ACPI 6.4, 5.6.6 */

/* 32 bits each, from VMM_PORT_HOTPLUG. */
enum vmm_hotplug_register {
	VMM_HOTPLUG_NEXT,    /* takes an event: event << 8 | object; 0: none */
	VMM_HOTPLUG_EJECTED, /* the guest writes a slot's number */
	VMM_HOTPLUG_CPUS,
	VMM_HOTPLUG_SELECT, /* the DIMM of the next two */
	VMM_HOTPLUG_OFFSET_MIB,
	VMM_HOTPLUG_SIZE_MIB,
};

struct vmm_hotplug {
	struct vmm_dev dev;
	struct vmm_pci_bus *bus;
	struct vmm_bays *gpe; /* announces events; NULL without firmware */
	struct vmm_pm *ged;   /* announces them instead */
	struct vmm_pci_func bridges[VMM_PCI_BRIDGES];
	unsigned leaving; /* the only slot that the guest can eject; VMM_SLOTS: none */
	struct {
		uint32_t cpus, selected;
		uint32_t dimm_mib[VMM_DIMMS_MAX];
		uint8_t events[VMM_HOTPLUG_OBJECTS];
	} s;
};

void vmm_hotplug_init(struct vmm_hotplug *h, struct vmm_pci_bus *bus, struct vmm_bays *gpe);
/*
 * Does a firmware's work: numbers the buses, opens the bridges' windows, and places the BARs of the
 * devices that are plugged in.  Call before the guest runs.
 */
void vmm_hotplug_enumerate(struct vmm_hotplug *h);
void vmm_hotplug_access(struct vmm_hotplug *h, unsigned reg, void *data, bool write);
void vmm_hotplug_notify(struct vmm_hotplug *h, unsigned object, enum vmm_hotplug_event event);
/* The size of the first n DIMMs. */
uint64_t vmm_hotplug_mib(const struct vmm_hotplug *h, unsigned n);

#endif
