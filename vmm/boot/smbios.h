/* SPDX-License-Identifier: GPL-2.0-or-later */
/* SMBIOS 2.8 tables.  Pure. */
#ifndef VMM_BOOT_SMBIOS_H
#define VMM_BOOT_SMBIOS_H

#include "vmm/boot/acpi.h"
#include "vmm/devices/fwcfg.h"

#define VMM_SMBIOS_TEXT 65u

/* An empty string is left out. */
struct vmm_identity {
	uint8_t uuid[16]; /* its first three fields are little-endian */
	char manufacturer[VMM_SMBIOS_TEXT], product[VMM_SMBIOS_TEXT];
	char serial[VMM_SMBIOS_TEXT], asset_tag[VMM_SMBIOS_TEXT];
};

struct vmm_smbios {
	uint8_t entry[31];
	uint8_t tables[6144];
};

/* Without firmware: complete tables, for out at guest address gpa.  0 or -ENOSPC. */
int vmm_smbios_place(struct vmm_smbios *out, uint32_t gpa, const struct vmm_acpi_machine *m,
		     const struct vmm_identity *id);
/*
 * For a firmware, which adds its own tables, places all, and completes the entry point.
 * out is borrowed as long as the configuration device.  0 or -ENOSPC.
 */
int vmm_smbios_add(struct vmm_fwcfg *f, struct vmm_smbios *out, const struct vmm_acpi_machine *m,
		   const struct vmm_identity *id);

#endif
