/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The Secure Boot keys, the TPM state and the kept firmware in the UEFI variables file
 * (docs/formats/machines.md).  Each is a record in two copies.  The copy that was not read is
 * written first, so a power failure leaves either the old record or the new one.
 */
#ifndef VMM_SECURITY_RECORD_H
#define VMM_SECURITY_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "common/uefi/nvram.h"

#define VMM_RECORD_HEAD	   24u
#define VMM_KEYS_AT	   (528u << 10)
#define VMM_KEYS_BYTES	   (56u << 10)
#define VMM_TPM_AT	   (640u << 10)
#define VMM_TPM_BYTES	   (192u << 10)
#define VMM_FIRMWARE_AT	   CL_NVRAM_BYTES
#define VMM_FIRMWARE_BYTES ((CL_NVRAM_FIRMWARE_BYTES - CL_NVRAM_BYTES) / 2)

struct vmm_record {
	uint8_t *buffer; /* of twice copy_bytes */
	uint32_t offset_bytes, copy_bytes;
	uint32_t len_bytes; /* of the data; 0: no record was ever written */
	uint64_t id;
	unsigned write_first; /* 0 or 1 */
};

static inline uint8_t *vmm_record_data(const struct vmm_record *r)
{
	return r->buffer + VMM_RECORD_HEAD;
}

/* The buffer has both copies.  False: both are damaged. */
bool vmm_record_parse(struct vmm_record *r);
/* Completes the header.  Returns the bytes to write for each copy. */
uint32_t vmm_record_seal(struct vmm_record *r);

#endif
