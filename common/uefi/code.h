/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a build of OVMF can do, read from its code.  The code is untrusted: it may be a backup's. */
#ifndef CL_UEFI_CODE_H
#define CL_UEFI_CODE_H

#include <stddef.h>
#include <stdint.h>

enum cl_uefi_secure_boot {
	CL_UEFI_UNRECOGNIZED, /* could not be checked */
	CL_UEFI_ENFORCES,
	CL_UEFI_LACKS,
	CL_UEFI_NEEDS_SMM,
};

/* Unpacks about 16 MiB. */
enum cl_uefi_secure_boot cl_uefi_secure_boot(const uint8_t *code, size_t len_bytes);
/* Completes "the firmware ...". */
const char *cl_uefi_secure_boot_text(enum cl_uefi_secure_boot support);

#endif
