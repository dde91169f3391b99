/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Numbers in SCSI commands and their answers: big-endian, 1 to 8 bytes, at any address. */
#ifndef VMM_DEVICES_SCSI_BYTES_H
#define VMM_DEVICES_SCSI_BYTES_H

#include <stdint.h>

static inline uint64_t vmm_be_get(const uint8_t *p, unsigned len_bytes)
{
	uint64_t v = 0;

	while (len_bytes--)
		v = v << 8 | *p++;
	return v;
}

static inline void vmm_be_put(uint8_t *p, uint64_t v, unsigned len_bytes)
{
	for (; len_bytes--; v >>= 8)
		p[len_bytes] = (uint8_t)v;
}

#endif
