/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See message.h. */
#include "clusterd/pulse/message.h"

#include <errno.h>
#include <string.h>

#include "common/cl_types.h"
#include "common/cl_wire.h"

#define MAGIC 0x31504648u /* "HFP1" */

enum { ASF_CLASS = 3, ASF_TYPE = 8, ASF_TAG = 9, ASF_PONG = 0x40 };

/* RMCP 1.0 without acknowledgement, class ASF; ASF's enterprise number 4542; the type. */
static const uint8_t ping[PULSE_PING_BYTES] = { 6, 0, 0xff, 6, 0, 0, 0x11, 0xbe, 0x80 };

void pulse_message_encode(const struct pulse_message *m, uint8_t ret[PULSE_MESSAGE_BYTES])
{
	struct cl_writer w;

	cl_writer_init(&w, ret, PULSE_MESSAGE_BYTES);
	cl_write_u32(&w, MAGIC);
	cl_write_u8(&w, m->from);
	cl_write_u8(&w, m->to);
	cl_write_u8(&w, m->prompt | m->ring << 1);
	cl_write_u64(&w, m->from_key);
	cl_write_u64(&w, m->to_key);
	cl_write_u64(&w, m->sent_ms);
	cl_write_u64(&w, m->echo_ms);
	cl_write_u16(&w, m->silent);
	cl_write_u16(&w, m->suspects);
	cl_write_u32(&w, m->grace_ms);
}

static bool is_node(uint8_t id)
{
	return id >= 1 && id <= CL_NODES_MAX;
}

int pulse_message_decode(const void *data, size_t len_bytes, struct pulse_message *ret)
{
	struct cl_reader r;
	uint32_t magic;
	uint8_t flags;

	cl_reader_init(&r, data, len_bytes);
	magic = cl_read_u32(&r);
	ret->from = cl_read_u8(&r);
	ret->to = cl_read_u8(&r);
	flags = cl_read_u8(&r);
	ret->prompt = flags & 1;
	ret->ring = flags >> 1;
	ret->from_key = cl_read_u64(&r);
	ret->to_key = cl_read_u64(&r);
	ret->sent_ms = cl_read_u64(&r);
	ret->echo_ms = cl_read_u64(&r);
	ret->silent = cl_read_u16(&r);
	ret->suspects = cl_read_u16(&r);
	ret->grace_ms = cl_read_u32(&r);
	if (cl_reader_done(&r) || magic != MAGIC || ret->ring > PULSE_RING_GATHERING ||
	    !is_node(ret->from) || !is_node(ret->to) || ret->from == ret->to || !ret->from_key ||
	    !ret->to_key)
		return -EBADMSG;
	return 0;
}

void pulse_ping_encode(uint8_t node, uint8_t ret[PULSE_PING_BYTES])
{
	memcpy(ret, ping, sizeof(ping));
	ret[ASF_TAG] = node;
}

/* BMCs differ in the byte order of the enterprise number, so it is not compared. */
int pulse_pong_decode(const uint8_t *data, size_t len_bytes)
{
	if (len_bytes < PULSE_PING_BYTES || data[0] != ping[0] ||
	    data[ASF_CLASS] != ping[ASF_CLASS] || data[ASF_TYPE] != ASF_PONG ||
	    !is_node(data[ASF_TAG]))
		return -EBADMSG;
	return data[ASF_TAG];
}
