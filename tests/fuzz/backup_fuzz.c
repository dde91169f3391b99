/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a vmm sends during a transfer.  A record that is taken lies within its disk and its buffer, and is coded as it came.
 *
 * fuzz-sources: common/cl_backup.c common/cl_wire.c
 */
#include "common/cl_backup.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint64_t sizes[] = { 512, 1u << 20, 64ull << 40 };
	uint8_t again[CL_BACKUP_HEAD_BYTES];
	struct cl_backup_record r;

	if (size < CL_BACKUP_HEAD_BYTES || cl_backup_decode(data, sizes, 3, &r) < 0)
		return 0;
	cl_backup_encode(&r, again);
	if (r.len_bytes > CL_BACKUP_DATA_MAX || memcmp(again, data, sizeof(again)) != 0)
		abort();
	if (r.kind <= CL_BACKUP_ZEROS && (r.disk > 2 || (__uint128_t)r.offset_bytes + r.len_bytes > sizes[r.disk]))
		abort();
	return 0;
}
