/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The sizes of a VM's UEFI variables file (docs/formats/machines.md). */
#ifndef CL_UEFI_NVRAM_H
#define CL_UEFI_NVRAM_H

#define CL_NVRAM_BYTES		(1u << 20) /* variables, Secure Boot keys and TPM state */
#define CL_NVRAM_FIRMWARE_BYTES (8u << 20) /* the same, and the firmware of a VM with a TPM */

#endif
