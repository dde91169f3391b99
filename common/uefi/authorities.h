/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Microsoft's Secure Boot certificates, known by their fingerprints. */
#ifndef CL_UEFI_AUTHORITIES_H
#define CL_UEFI_AUTHORITIES_H

#include "common/cl_wire.h"

#define CL_UEFI_CERTIFICATE_MAX 4096u

/* EFI_SIGNATURE_LIST: a header, then entries that begin with their owner (UEFI 2.10, 32.4.1). */
enum { CL_UEFI_LIST_HEAD = 28, CL_UEFI_OWNER = 16 };
#define CL_UEFI_LIST_MAX  (CL_UEFI_LIST_HEAD + CL_UEFI_OWNER + CL_UEFI_CERTIFICATE_MAX)
#define CL_UEFI_TYPE_X509 "\xa1\x59\xc0\xa5\xe4\x94\xa7\x4a\x87\xb5\xab\x15\x5c\x2b\xf0\x72"
#define CL_UEFI_TYPE_HASH "\x26\x16\xc4\xc1\x4c\x50\x92\x40\xac\xa9\x41\xf9\x36\x93\x43\x28"

/* Those of 2023 come first.  The ovmf package has the others. */
enum cl_uefi_authority_id {
	CL_UEFI_WINDOWS_2023,
	CL_UEFI_THIRD_PARTY_2023,
	CL_UEFI_OPTION_ROM_2023,
	CL_UEFI_KEK_2023,
	CL_UEFI_AUTHORITIES_2023,
	CL_UEFI_KEK_2011 = CL_UEFI_AUTHORITIES_2023,
	CL_UEFI_WINDOWS_2011,
	CL_UEFI_THIRD_PARTY_2011,
	CL_UEFI_AUTHORITIES,
};

struct cl_uefi_authority {
	const char *name, *database, *sha256;
};

extern const struct cl_uefi_authority cl_uefi_authorities[CL_UEFI_AUTHORITIES];
extern const char *const cl_uefi_certificates[CL_UEFI_AUTHORITIES_2023];

/* CL_UEFI_AUTHORITIES: it is none of them. */
enum cl_uefi_authority_id cl_uefi_authority_of(const void *der, size_t len_bytes);
/* Appends a certificate of 2023 as a signature list of at most CL_UEFI_LIST_MAX bytes. */
void cl_uefi_authority_write(enum cl_uefi_authority_id id, struct cl_writer *list);

#endif
