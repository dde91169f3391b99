/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The legacy window at 0xa0000 in the modes that plain memory cannot serve: four planes, and a bank
 * of the framebuffer.  See vga.h.
 *
 * The planes lie interleaved at the start of the framebuffer, so a 32-bit word holds one byte of
 * each, and migration carries them like any other picture.
 */
#include <string.h>

#include "vmm/devices/vga.h"
#include "vmm/mem.h"

#define BANK_BYTES 0x10000u
#define PLANES	   4u

enum {
	SEQ_PLANE_MASK = 2,
	GFX_SET_RESET = 0,
	GFX_SET_RESET_ENABLE = 1,
	GFX_COMPARE = 2,
	GFX_ROTATE = 3, /* and the logical operation */
	GFX_READ_PLANE = 4,
	GFX_COMPARE_MASK = 7,
	GFX_BIT_MASK = 8,
};

#define MODE_READ_COMPARES 0x08u
#define MISC_MAP_64K	   0x04u
#define MISC_MAP_ABOVE	   0x08u /* the window starts at 0xb0000 or 0xb8000 */

static bool is_extended(const struct vmm_vga_regs *r)
{
	return r->dispi[VMM_DISPI_ENABLE] & VMM_DISPI_ON;
}

static bool is_planar(const struct vmm_vga_regs *r)
{
	if (is_extended(r))
		return r->dispi[VMM_DISPI_BITS] == 4;
	return r->gfx[VMM_GFX_MISC] & VMM_GFX_GRAPHICS &&
	       !(r->gfx[VMM_GFX_MISC] & MISC_MAP_ABOVE) &&
	       !(r->seq[VMM_SEQ_MEMORY] & VMM_SEQ_CHAIN_4);
}

void vmm_vga_window_update(struct vmm_vga *v)
{
	struct vmm_vga_regs *r = v->regs;
	const bool banked = is_extended(r) && !(r->dispi[VMM_DISPI_ENABLE] & VMM_DISPI_LINEAR);
	const bool trapped = vmm_like_q35(v->dev.host) && (banked || is_planar(r));

	if (trapped == r->window_trapped)
		return;
	r->window_trapped = trapped;
	v->dev.host->vga_trap(v->dev.host->arg, trapped);
}

/* 0xff in the byte of each plane whose bit is set. */
static uint32_t planes_of(unsigned bits)
{
	uint32_t word = 0;

	for (unsigned plane = 0; plane < PLANES; plane++)
		word |= (bits >> plane & 1) * 0xffu << 8 * plane;
	return word;
}

static uint32_t in_each_plane(uint8_t byte)
{
	return byte * 0x01010101u;
}

static uint8_t planes_read(struct vmm_vga *v, uint64_t gpa)
{
	const uint8_t *gfx = v->regs->gfx;
	uint32_t differs;

	if (vmm_mem_read(v->dev.host->mem, gpa, &v->latch, PLANES) < 0)
		return 0xff;
	if (!(gfx[VMM_GFX_MODE] & MODE_READ_COMPARES))
		return (uint8_t)(v->latch >> 8 * (gfx[GFX_READ_PLANE] % PLANES));
	differs = (v->latch ^ planes_of(gfx[GFX_COMPARE])) & planes_of(gfx[GFX_COMPARE_MASK]);
	return (uint8_t)~(differs | differs >> 8 | differs >> 16 | differs >> 24);
}

/* What the write mode makes of the processor's byte and the latch. */
static uint32_t planes_value(const struct vmm_vga *v, uint8_t byte)
{
	const uint8_t *gfx = v->regs->gfx;
	const unsigned count = gfx[GFX_ROTATE] % 8;
	const uint8_t rotated = (uint8_t)(byte >> count | byte << (8 - count));
	const uint32_t forced = planes_of(gfx[GFX_SET_RESET_ENABLE]);
	uint32_t value = planes_of(gfx[GFX_SET_RESET]), mask = in_each_plane(gfx[GFX_BIT_MASK]);

	switch (gfx[VMM_GFX_MODE] % 4) {
	case 0:
		value = (value & forced) | (in_each_plane(rotated) & ~forced);
		break;
	case 1:
		return v->latch;
	case 2:
		value = planes_of(byte);
		break;
	default:
		mask &= in_each_plane(rotated);
		break;
	}
	value = (const uint32_t[]){ value, value & v->latch, value | v->latch,
				    value ^ v->latch }[gfx[GFX_ROTATE] >> 3 & 3];
	return (value & mask) | (v->latch & ~mask);
}

static void planes_write(const struct vmm_vga *v, uint64_t gpa, uint8_t byte)
{
	const uint32_t enabled = planes_of(v->regs->seq[SEQ_PLANE_MASK]);
	uint32_t word;

	if (vmm_mem_read(v->dev.host->mem, gpa, &word, PLANES) < 0)
		return;
	word = (word & ~enabled) | (planes_value(v, byte) & enabled);
	(void)vmm_mem_write(v->dev.host->mem, gpa, &word, PLANES);
}

static void byte_access(struct vmm_vga *v, uint32_t offset, uint8_t *byte, bool write)
{
	const struct vmm_vga_regs *r = v->regs;
	const struct vmm_mem *mem = v->dev.host->mem;
	uint64_t gpa = VMM_GPA_VGA + offset; /* another vCPU has just changed the mode */

	if (!write)
		*byte = 0xff;
	if (r->window_trapped) {
		if (offset >= BANK_BYTES && (is_extended(r) || r->gfx[VMM_GFX_MISC] & MISC_MAP_64K))
			return;
		if (is_extended(r))
			offset += r->dispi[VMM_DISPI_BANK] % (VMM_VIDEO_BYTES / BANK_BYTES) *
				  BANK_BYTES;
		offset *= is_planar(r) ? PLANES : 1;
		if (offset >= VMM_VIDEO_BYTES)
			return;
		gpa = VMM_GPA_VIDEO + offset;
	}
	if (!r->window_trapped || !is_planar(r))
		(void)(write ? vmm_mem_write(mem, gpa, byte, 1) : vmm_mem_read(mem, gpa, byte, 1));
	else if (write)
		planes_write(v, gpa, *byte);
	else
		*byte = planes_read(v, gpa);
}

void vmm_vga_window_access(struct vmm_vga *v, uint32_t offset, uint8_t *data, unsigned len,
			   bool write)
{
	for (unsigned i = 0; i < len; i++)
		byte_access(v, (offset + i) % VMM_VGA_BYTES, &data[i], write);
}
