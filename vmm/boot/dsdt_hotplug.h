/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The ACPI objects for devices/hotplug.h: slots, vCPUs and DIMMs. */
#ifndef VMM_BOOT_DSDT_HOTPLUG_H
#define VMM_BOOT_DSDT_HOTPLUG_H

#include "vmm/boot/acpi.h"
#include "vmm/boot/aml.h"

/* Without firmware: the method in the root scope that the generic event device calls. */
#define DSDT_HOTPLUG_METHOD "HRUN"

/* At the top level, after PCI0 and the processors. */
void dsdt_hotplug(struct aml *a, const struct vmm_acpi_machine *m);

#endif
