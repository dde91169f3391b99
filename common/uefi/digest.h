/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The SHA-256 that names a firmware or a certificate.  By Nettle: the vmm links no TLS library. */
#ifndef CL_UEFI_DIGEST_H
#define CL_UEFI_DIGEST_H

#include <stddef.h>

struct cl_uefi_digest {
	char text[65]; /* as sha256sum prints it */
};

struct cl_uefi_digest cl_uefi_digest(const void *data, size_t len_bytes);

#endif
