/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Registers of the display.  See vga.h. */
#include "vmm/devices/vga.h"

#include <errno.h>
#include <string.h>

#include "vmm/mem.h"

#define VENDOR	      0x1234u
#define DEVICE	      0x1111u
#define CLASS_VGA     0x03000002u
#define CFG_COMMAND   0x04u
#define COMMAND_IO    0x01u
#define CFG_BAR0      0x10u
#define CFG_SUBSYSTEM 0x2cu
#define PREFETCH      0x08u
#define DISPI_ID_0    0xb0c0u
#define DISPI_ID      0xb0c5u
#define WIDTH_MAX     2560u
#define HEIGHT_MAX    1600u
#define RETRACE	      0x09u
#define DISPI_DAC_8   0x20u /* colours have 8 bits, of which 6 are kept */
#define MISC_COLOR    0x01u
#define CRTC_LOCK     0x11u /* its top bit protects the registers 0 to 7 */

static uint16_t limited(uint16_t value, unsigned most)
{
	return value > most ? (uint16_t)most : value;
}

static void clear(const struct vmm_vga *v)
{
	const uint16_t *d = v->regs->dispi;
	uint64_t bytes = (uint64_t)d[VMM_DISPI_WIDTH] * d[VMM_DISPI_HEIGHT] * ((d[VMM_DISPI_BITS] + 7u) / 8u);
	void *p = vmm_mem_ptr_w(v->dev.host->mem, VMM_GPA_VIDEO, bytes < VMM_VIDEO_BYTES ? bytes : VMM_VIDEO_BYTES);

	if (p)
		memset(p, 0, bytes < VMM_VIDEO_BYTES ? bytes : VMM_VIDEO_BYTES);
}

/* How many lines of the mode the memory holds. */
static uint16_t lines_max(const uint16_t *d)
{
	const uint32_t line_bytes = d[VMM_DISPI_LINE] * ((d[VMM_DISPI_BITS] + 7u) / 8u);

	return line_bytes ? (uint16_t)(VMM_VIDEO_BYTES / line_bytes) : 0;
}

uint16_t vmm_vga_dispi_read(struct vmm_vga *v, bool data)
{
	const uint16_t *d = v->regs->dispi;
	bool limits = d[VMM_DISPI_ENABLE] & VMM_DISPI_LIMITS;

	if (!data)
		return v->dispi_index;
	switch (v->dispi_index) {
	case VMM_DISPI_WIDTH:
		return limits ? WIDTH_MAX : d[VMM_DISPI_WIDTH];
	case VMM_DISPI_HEIGHT:
		return limits ? HEIGHT_MAX : d[VMM_DISPI_HEIGHT];
	case VMM_DISPI_BITS:
		return limits ? 32 : d[VMM_DISPI_BITS];
	case VMM_DISPI_MEMORY:
		return VMM_VIDEO_BYTES >> 16;
	case VMM_DISPI_LINES:
		return vmm_like_q35(v->dev.host) ? lines_max(d) : d[VMM_DISPI_LINES];
	default:
		return v->dispi_index < VMM_DISPI_REGS ? d[v->dispi_index] : 0;
	}
}

void vmm_vga_dispi_write(struct vmm_vga *v, bool data, uint16_t value)
{
	uint16_t *d = v->regs->dispi;
	bool was_on = d[VMM_DISPI_ENABLE] & VMM_DISPI_ON;

	if (!data) {
		v->dispi_index = value;
		return;
	}
	switch (v->dispi_index) {
	case VMM_DISPI_ID:
		if (value >= DISPI_ID_0 && value <= DISPI_ID)
			d[VMM_DISPI_ID] = value;
		break;
	case VMM_DISPI_WIDTH:
		d[VMM_DISPI_WIDTH] = limited(value, WIDTH_MAX);
		break;
	case VMM_DISPI_HEIGHT:
		d[VMM_DISPI_HEIGHT] = limited(value, HEIGHT_MAX);
		break;
	case VMM_DISPI_ENABLE:
		d[VMM_DISPI_ENABLE] = value;
		if (!(value & VMM_DISPI_ON) || was_on)
			break;
		d[VMM_DISPI_LINE] = d[VMM_DISPI_WIDTH];
		d[VMM_DISPI_LINES] = d[VMM_DISPI_HEIGHT];
		d[VMM_DISPI_X] = d[VMM_DISPI_Y] = 0;
		if (!(value & VMM_DISPI_KEEP))
			clear(v);
		break;
	case VMM_DISPI_MEMORY:
	case VMM_DISPI_LINES:
		break;
	default:
		if (v->dispi_index < VMM_DISPI_REGS)
			d[v->dispi_index] = value;
		break;
	}
	vmm_vga_window_update(v);
}

static uint8_t color_step(uint16_t *at)
{
	uint16_t now = *at;

	*at = (uint16_t)((now + 1) % VMM_VGA_COLOR);
	return (uint8_t)(now % 3);
}

/* From machine version 6 on, the CRT controller answers either at its colour or at its monochrome ports. */
static bool is_absent(const struct vmm_vga *v, unsigned port)
{
	return vmm_like_q35(v->dev.host) && (port & ~0xfu) == (v->misc & MISC_COLOR ? 0x3b0u : 0x3d0u);
}

static unsigned color_shift(const struct vmm_vga *v)
{
	return vmm_like_q35(v->dev.host) && v->regs->dispi[VMM_DISPI_ENABLE] & DISPI_DAC_8 ? 2 : 0;
}

/* From machine version 6 on: what the register behind the port holds after this write. */
static uint8_t value_kept(const struct vmm_vga *v, unsigned port, uint8_t value)
{
	static const uint8_t seq[VMM_VGA_SEQ] = { 0x03, 0x3d, 0x0f, 0x3f, 0x0e, 0, 0, 0xff };
	static const uint8_t gfx[VMM_VGA_GFX] = { 0x0f, 0x0f, 0x0f, 0x1f, 0x03, 0x7b, 0x0f, 0x0f, 0xff };
	static const uint8_t attr[VMM_VGA_ATTR] = { [0 ... 15] = 0x3f, 0xef, 0xff, 0x3f, 0x0f, 0x0f };
	const uint8_t *crtc = v->regs->crtc, before = crtc[v->crtc_index % VMM_VGA_CRTC];

	switch (port) {
	case 0x3c0:
		return v->attr_data ? value & attr[v->attr_index % VMM_VGA_ATTR] : value;
	case 0x3c2:
		return value & 0xef;
	case 0x3c4:
		return value % VMM_VGA_SEQ;
	case 0x3c5:
		return value & seq[v->seq_index % VMM_VGA_SEQ];
	case 0x3ce:
		return value % VMM_VGA_GFX;
	case 0x3cf:
		return value & gfx[v->gfx_index % VMM_VGA_GFX];
	case 0x3b5:
	case 0x3d5:
		if (v->crtc_index >= VMM_VGA_CRTC) /* a probe for an SVGA chip */
			return before;
		if (v->crtc_index > 7 || !(crtc[CRTC_LOCK] & 0x80))
			return value;
		return v->crtc_index == 7 ? (uint8_t)((before & 0xef) | (value & 0x10)) : before;
	default:
		return value;
	}
}

uint8_t vmm_vga_read(struct vmm_vga *v, unsigned port)
{
	struct vmm_vga_regs *r = v->regs;
	uint16_t at;

	if (is_absent(v, port))
		return 0xff;
	switch (port) {
	case 0x3c0:
		return v->attr_index;
	case 0x3c1:
		return r->attr[v->attr_index % VMM_VGA_ATTR];
	case 0x3c4:
		return v->seq_index;
	case 0x3c5:
		return r->seq[v->seq_index % VMM_VGA_SEQ];
	case 0x3c6:
		return v->mask;
	case 0x3c8:
		return (uint8_t)(v->color_write / 3);
	case 0x3c9:
		at = v->color_read;
		(void)color_step(&v->color_read);
		return (uint8_t)(r->colors[at] << color_shift(v));
	case 0x3cc:
		return v->misc;
	case 0x3ce:
		return v->gfx_index;
	case 0x3cf:
		return r->gfx[v->gfx_index % VMM_VGA_GFX];
	case 0x3b4:
	case 0x3d4:
		return v->crtc_index;
	case 0x3b5:
	case 0x3d5:
		return vmm_like_q35(v->dev.host) && v->crtc_index >= VMM_VGA_CRTC ? 0 : r->crtc[v->crtc_index % VMM_VGA_CRTC];
	case 0x3ba:
	case 0x3da: /* who waits for the beam need not wait long */
		v->attr_data = false;
		v->retrace ^= RETRACE;
		return v->retrace;
	default:
		return 0;
	}
}

void vmm_vga_write(struct vmm_vga *v, unsigned port, uint8_t value)
{
	struct vmm_vga_regs *r = v->regs;

	if (is_absent(v, port))
		return;
	if (vmm_like_q35(v->dev.host))
		value = value_kept(v, port, value);
	switch (port) {
	case 0x3c0:
		if (v->attr_data)
			r->attr[v->attr_index % VMM_VGA_ATTR] = value;
		else
			v->attr_index = value & 0x3f;
		v->attr_data = !v->attr_data;
		break;
	case 0x3c2:
		v->misc = value;
		break;
	case 0x3c4:
		v->seq_index = value;
		break;
	case 0x3c5:
		r->seq[v->seq_index % VMM_VGA_SEQ] = value;
		break;
	case 0x3c6:
		v->mask = value;
		break;
	case 0x3c7:
		v->color_read = (uint16_t)(value * 3u);
		break;
	case 0x3c8:
		v->color_write = (uint16_t)(value * 3u);
		break;
	case 0x3c9:
		r->colors[v->color_write] = value >> color_shift(v) & 0x3f;
		(void)color_step(&v->color_write);
		break;
	case 0x3ce:
		v->gfx_index = value;
		break;
	case 0x3cf:
		r->gfx[v->gfx_index % VMM_VGA_GFX] = value;
		break;
	case 0x3b4:
	case 0x3d4:
		v->crtc_index = value;
		break;
	case 0x3b5:
	case 0x3d5:
		r->crtc[v->crtc_index % VMM_VGA_CRTC] = value;
		break;
	default:
		break;
	}
	vmm_vga_window_update(v);
}

/* Where the framebuffer is in the guest; 0: nowhere. */
static uint64_t framebuffer_at(const struct vmm_vga *v)
{
	return vmm_pci_mem_enabled(&v->pci) ? vmm_pci_bar(&v->pci) : 0;
}

/* Accesses arrive here only while the framebuffer is nowhere, or where it may not be. */
static uint64_t bar_read(struct vmm_pci_func *f, uint32_t offset, unsigned len)
{
	return UINT64_MAX;
}

static void bar_write(struct vmm_pci_func *f, uint32_t offset, unsigned len, uint64_t value)
{
}

static void moved(const struct vmm_vga *v)
{
	v->dev.host->video_move(v->dev.host->arg, framebuffer_at(v));
}

static void cfg_written(struct vmm_pci_func *f, unsigned offset, unsigned len)
{
	if (offset < CFG_BAR0 + 4)
		moved((struct vmm_vga *)((char *)f - offsetof(struct vmm_vga, pci)));
}

static const struct vmm_pci_func_ops pci_ops = { .bar_read = bar_read, .bar_write = bar_write, .cfg_written = cfg_written };

static void vga_save(struct vmm_dev *dev, struct cl_writer *w)
{
	const struct vmm_vga *v = (const struct vmm_vga *)dev;
	const struct vmm_vga_regs *r = v->regs;

	cl_write_u8(w, 1);
	vmm_pci_func_save(&v->pci, w);
	for (unsigned i = 0; i < VMM_DISPI_REGS; i++)
		cl_write_u16(w, r->dispi[i]);
	cl_write_bytes(w, r->seq, sizeof(r->seq));
	cl_write_bytes(w, r->gfx, sizeof(r->gfx));
	cl_write_bytes(w, r->crtc, sizeof(r->crtc));
	cl_write_bytes(w, r->attr, sizeof(r->attr));
	cl_write_bytes(w, r->colors, sizeof(r->colors));
	cl_write_u16(w, v->dispi_index);
	cl_write_u8(w, v->misc);
	cl_write_u8(w, v->seq_index);
	cl_write_u8(w, v->gfx_index);
	cl_write_u8(w, v->crtc_index);
	cl_write_u8(w, v->attr_index);
	cl_write_u8(w, v->attr_data);
	cl_write_u8(w, v->mask);
	cl_write_u16(w, v->color_write);
	cl_write_u16(w, v->color_read);
	if (vmm_like_q35(dev->host))
		cl_write_u32(w, v->latch);
}

static int vga_restore(struct vmm_dev *dev, struct cl_reader *rd)
{
	struct vmm_vga *v = (struct vmm_vga *)dev;
	struct vmm_vga_regs *r = v->regs;
	uint8_t data;

	if (cl_read_u8(rd) != 1 || vmm_pci_func_restore(&v->pci, rd) < 0)
		return -EBADMSG;
	for (unsigned i = 0; i < VMM_DISPI_REGS; i++)
		r->dispi[i] = cl_read_u16(rd);
	cl_read_bytes(rd, r->seq, sizeof(r->seq));
	cl_read_bytes(rd, r->gfx, sizeof(r->gfx));
	cl_read_bytes(rd, r->crtc, sizeof(r->crtc));
	cl_read_bytes(rd, r->attr, sizeof(r->attr));
	cl_read_bytes(rd, r->colors, sizeof(r->colors));
	v->dispi_index = cl_read_u16(rd);
	v->misc = cl_read_u8(rd);
	v->seq_index = cl_read_u8(rd);
	v->gfx_index = cl_read_u8(rd);
	v->crtc_index = cl_read_u8(rd);
	v->attr_index = cl_read_u8(rd);
	data = cl_read_u8(rd);
	v->attr_data = data;
	v->mask = cl_read_u8(rd);
	v->color_write = cl_read_u16(rd);
	v->color_read = cl_read_u16(rd);
	v->latch = vmm_like_q35(dev->host) ? cl_read_u32(rd) : 0;
	if (rd->bad || data > 1 || v->color_write >= VMM_VGA_COLOR || v->color_read >= VMM_VGA_COLOR) {
		v->color_write = v->color_read = 0;
		return -EBADMSG;
	}
	moved(v);
	vmm_vga_window_update(v);
	return 0;
}

static const struct vmm_dev_ops vga_ops = { .save = vga_save, .restore = vga_restore };

void vmm_vga_init(struct vmm_vga *v, const struct vmm_host *host, struct vmm_vga_regs *regs)
{
	memset(v, 0, sizeof(*v));
	v->dev.ops = &vga_ops;
	v->dev.host = host;
	memcpy(v->dev.name, "vga0", 5);
	v->regs = regs;
	regs->dispi[VMM_DISPI_ID] = DISPI_ID;
	v->mask = 0xff;
	vmm_pci_func_init(&v->pci, &pci_ops, host, VENDOR, DEVICE, CLASS_VGA);
	vmm_pci_set16(&v->pci, CFG_SUBSYSTEM, 0x1af4);
	vmm_pci_set16(&v->pci, CFG_SUBSYSTEM + 2, 0x1100);
	v->pci.cfg[CFG_BAR0] = PREFETCH;
	v->pci.writable[CFG_COMMAND] |= COMMAND_IO; /* SeaBIOS takes no other for a VGA */
	v->pci.bar_bytes = VMM_VIDEO_BYTES;
}
