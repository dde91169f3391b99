/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The objects that machine version 4 adds to the DSDT. */
#ifndef VMM_BOOT_DSDT_PC4_H
#define VMM_BOOT_DSDT_PC4_H

#include "vmm/boot/aml.h"

/* In the root bridge's _CRS. */
void dsdt_pc4_windows(struct aml *a);
/* In the root bridge: the LPC bridge, which the caller closes after its own devices. */
size_t dsdt_pc4_bridge_open(struct aml *a);
/* In \_SB. */
void dsdt_pc4_hpet(struct aml *a);
void dsdt_pc4_processors(struct aml *a, unsigned cpus);
/* In the root scope. */
void dsdt_pc4_events(struct aml *a);
/* The _PRT of a bus. */
void dsdt_pc4_routes(struct aml *a);
void dsdt_pc4_tpm(struct aml *a);

#endif
