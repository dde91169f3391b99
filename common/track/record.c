/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See record.h. */
#include "common/track/record.h"

#include <errno.h>

#include "common/cl_wire.h"

void cl_record_encode(const struct cl_record *record, uint8_t head[CL_RECORD_HEAD])
{
	struct cl_writer w;

	cl_writer_init(&w, head, CL_RECORD_HEAD);
	cl_write_u32(&w, record->check);
	cl_write_u16(&w, record->kind);
	cl_write_u16(&w, record->flags);
	cl_write_u32(&w, record->disk);
	cl_write_u32(&w, record->payload_bytes);
	cl_write_u64(&w, record->offset);
	cl_write_u64(&w, record->len);
}

static bool is_valid(const struct cl_record *r)
{
	if (!r->kind || r->kind >= CL_RECORD_KINDS || r->payload_bytes > CL_RECORD_MAX ||
	    r->offset > CL_RECORD_OFFSET_MAX || r->len > CL_RECORD_OFFSET_MAX)
		return false;
	if (r->kind != CL_RECORD_WRITE && r->kind != CL_RECORD_READ && r->kind != CL_RECORD_HASH)
		return true;
	return r->len && r->len <= CL_RECORD_MAX && (r->offset | r->len) % 512 == 0 &&
	       (r->kind == CL_RECORD_HASH || !r->payload_bytes || r->payload_bytes == r->len);
}

long cl_record_decode(const void *data, size_t len_bytes, struct cl_record *ret)
{
	struct cl_reader r;

	cl_reader_init(&r, data, len_bytes);
	ret->check = cl_read_u32(&r);
	ret->kind = cl_read_u16(&r);
	ret->flags = cl_read_u16(&r);
	ret->disk = cl_read_u32(&r);
	ret->payload_bytes = cl_read_u32(&r);
	ret->offset = cl_read_u64(&r);
	ret->len = cl_read_u64(&r);
	if (!r.bad && !is_valid(ret))
		return -EBADMSG;
	ret->payload = ret->payload_bytes ? cl_read_ref(&r, ret->payload_bytes) : NULL;
	return r.bad ? 0 : (long)r.pos;
}
