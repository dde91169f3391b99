/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The ACPI namespace of a machine: the body of its DSDT.  Pure. */
#ifndef VMM_BOOT_DSDT_H
#define VMM_BOOT_DSDT_H

#include "vmm/boot/acpi.h"
#include "vmm/boot/aml.h"

void dsdt_namespace(struct aml *a, const struct vmm_acpi_machine *m);

#endif
