/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Greetings and frames between tunnels; see frame.h. */
#include "vmm/tunnel/frame.h"

#include <errno.h>
#include <lz4.h>

#include "common/cl_wire.h"

#define MAGIC	    0x4e544648u /* "HFTN" */
#define VERSION	    1u
#define PROBE_EVERY 32u	  /* frames */
#define SAMPLE_BYTES 16384u /* shorter frames say little about speed */

unsigned vmm_greeting_connections(struct vmm_greeting g)
{
	return g.mode == VMM_PAGES_IN_STREAM ? g.count : 2u * g.count;
}

void vmm_greeting_encode(struct vmm_greeting g, uint8_t out[VMM_GREETING_BYTES])
{
	struct cl_writer w;

	cl_writer_init(&w, out, VMM_GREETING_BYTES);
	cl_write_u32(&w, MAGIC);
	cl_write_u8(&w, VERSION);
	cl_write_u8(&w, g.mode);
	cl_write_u8(&w, g.index);
	cl_write_u8(&w, g.count);
}

int vmm_greeting_decode(struct vmm_greeting *ret, const uint8_t in[VMM_GREETING_BYTES])
{
	struct cl_reader r;

	cl_reader_init(&r, in, VMM_GREETING_BYTES);
	if (cl_read_u32(&r) != MAGIC || cl_read_u8(&r) != VERSION)
		return -EBADMSG;
	ret->mode = cl_read_u8(&r);
	ret->index = cl_read_u8(&r);
	ret->count = cl_read_u8(&r);
	return ret->count <= VMM_STREAMS_MAX && ret->mode <= VMM_PAGES_CLEAR && ret->index < vmm_greeting_connections(*ret) ? 0 : -EBADMSG;
}

void vmm_frame_encode(struct vmm_frame f, uint8_t out[VMM_FRAME_HEAD_BYTES])
{
	struct cl_writer w;

	cl_writer_init(&w, out, VMM_FRAME_HEAD_BYTES);
	cl_write_u32(&w, f.plain_bytes);
	cl_write_u32(&w, f.wire_bytes);
}

int vmm_frame_decode(struct vmm_frame *ret, const uint8_t in[VMM_FRAME_HEAD_BYTES])
{
	struct cl_reader r;

	cl_reader_init(&r, in, VMM_FRAME_HEAD_BYTES);
	ret->plain_bytes = cl_read_u32(&r);
	ret->wire_bytes = cl_read_u32(&r);
	return ret->wire_bytes && ret->wire_bytes <= ret->plain_bytes && ret->plain_bytes <= VMM_FRAME_BYTES ? 0 : -EBADMSG;
}

uint32_t vmm_frame_compress(const uint8_t *plain, uint32_t plain_bytes, uint8_t *out)
{
	int n = LZ4_compress_default((const char *)plain, (char *)out, (int)plain_bytes, (int)plain_bytes - 1);

	return n > 0 ? (uint32_t)n : plain_bytes;
}

int vmm_frame_expand(struct vmm_frame f, const uint8_t *wire, uint8_t *out)
{
	int n = LZ4_decompress_safe((const char *)wire, (char *)out, (int)f.wire_bytes, (int)f.plain_bytes);

	return n == (int)f.plain_bytes ? 0 : -EBADMSG;
}

/* ---- whether it pays ------------------------------------------------------------------------ */

static uint64_t mean(uint64_t before, uint64_t sample)
{
	return (before * 7 + sample) / 8;
}

bool vmm_payoff_compress(struct vmm_payoff *p)
{
	if (p->known && p->compress_ns * 1024 >= p->send_ns * p->saved && ++p->skipped < PROBE_EVERY)
		return false;
	p->skipped = 0;
	return true;
}

void vmm_payoff_compressed(struct vmm_payoff *p, struct vmm_frame f, uint64_t took_ns)
{
	uint64_t ns = took_ns * 1024 / f.plain_bytes, saved = (uint64_t)(f.plain_bytes - f.wire_bytes) * 1024 / f.plain_bytes;

	if (f.plain_bytes < SAMPLE_BYTES)
		return;
	p->compress_ns = p->known ? mean(p->compress_ns, ns) : ns;
	p->saved = p->known ? mean(p->saved, saved) : saved;
	p->known = true;
}

void vmm_payoff_sent(struct vmm_payoff *p, struct vmm_frame f, uint64_t took_ns)
{
	if (f.plain_bytes >= SAMPLE_BYTES)
		p->send_ns = mean(p->send_ns, took_ns * 1024 / f.wire_bytes);
}
