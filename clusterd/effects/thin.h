/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file size at which a thin disk or a checkpoint overlay starts. Its vmm extends the file. */
#ifndef CLUSTERD_EFFECTS_THIN_H
#define CLUSTERD_EFFECTS_THIN_H

#include <stdint.h>

#define CD_THIN_TABLES_BYTES (8ull << 20) /* of a small VHDX, with its last block rounded up */
#define CD_THIN_FIRST_BYTES  (64ull << 20)

static inline uint64_t cd_thin_first_bytes(uint64_t disk_bytes)
{
	uint64_t full = (disk_bytes >> 20 << 20) + CD_THIN_TABLES_BYTES;

	return full < CD_THIN_FIRST_BYTES ? full : CD_THIN_FIRST_BYTES;
}

#endif
