/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See cl_backup.h. */
#include "common/cl_backup.h"

#include <errno.h>
#include <stdbool.h>

#include "common/cl_wire.h"

void cl_backup_encode(const struct cl_backup_record *record, uint8_t out[CL_BACKUP_HEAD_BYTES])
{
	struct cl_writer w;

	cl_writer_init(&w, out, CL_BACKUP_HEAD_BYTES);
	cl_write_u8(&w, record->kind);
	cl_write_u8(&w, record->disk);
	cl_write_u32(&w, record->len_bytes);
	cl_write_u64(&w, record->offset_bytes);
	cl_write_u64(&w, record->left_bytes);
}

static bool is_valid(const struct cl_backup_record *r, const uint64_t *sizes, unsigned n_disks)
{
	switch (r->kind) {
	case CL_BACKUP_DATA:
	case CL_BACKUP_ZEROS:
		return r->disk < n_disks && r->len_bytes && r->len_bytes <= CL_BACKUP_DATA_MAX &&
		       r->offset_bytes <= sizes[r->disk] && r->len_bytes <= sizes[r->disk] - r->offset_bytes;
	case CL_BACKUP_READY:
	case CL_BACKUP_END:
		return !r->len_bytes;
	case CL_BACKUP_ERROR:
		return r->len_bytes <= CL_BACKUP_ERROR_MAX;
	default:
		return false;
	}
}

int cl_backup_decode(const uint8_t head[CL_BACKUP_HEAD_BYTES], const uint64_t *sizes, unsigned n_disks,
		     struct cl_backup_record *ret_record)
{
	struct cl_reader r;

	cl_reader_init(&r, head, CL_BACKUP_HEAD_BYTES);
	ret_record->kind = cl_read_u8(&r);
	ret_record->disk = cl_read_u8(&r);
	ret_record->len_bytes = cl_read_u32(&r);
	ret_record->offset_bytes = cl_read_u64(&r);
	ret_record->left_bytes = cl_read_u64(&r);
	return is_valid(ret_record, sizes, n_disks) ? 0 : -EBADMSG;
}
