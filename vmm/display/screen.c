/* SPDX-License-Identifier: GPL-2.0-or-later */
/* From registers and memory to pixels.  See screen.h. */
#include "vmm/display/screen.h"

#include <string.h>

#include "vmm/devices/vga.h"
#include "vmm/layout.h"

#define DARK_WIDTH	640u
#define DARK_HEIGHT	400u
#define TEXT_AT		(VMM_VIDEO_VGA_AT + 0x18000u) /* 0xb8000 */
#define TEXT_BYTES	0x8000u
#define FONT_BYTES	32u /* room for one letter */
#define LETTER_WIDTH	8u
#define COLUMNS_MAX	132u
#define ROWS_MAX	60u
#define MODE_13_WIDTH	320u
#define MODE_13_HEIGHT	200u
#define SEQ_CLOCKING	1u
#define SEQ_DARK	0x20u
#define SEQ_FONT	3u
#define GFX_256_COLORS	0x40u
#define ATTR_PLANES	0x12u
#define PLANES		4u
#define CRTC_COLUMNS	0x01u
#define CRTC_OVERFLOW	0x07u
#define CRTC_LETTER	0x09u
#define CRTC_CURSOR	0x0au
#define CRTC_CURSOR_END 0x0bu
#define CRTC_START	0x0cu
#define CRTC_CURSOR_AT	0x0eu
#define CRTC_LINES	0x12u
#define CRTC_PITCH	0x13u
#define CURSOR_OFF	0x20u

/* 6 bits to 8. */
static uint32_t color(const struct vmm_vga_regs *r, unsigned i)
{
	const uint8_t *c = r->colors + 3 * (i % 256);
	uint32_t v = 0;

	for (unsigned k = 0; k < 3; k++)
		v = v << 8 | (uint32_t)((c[k] & 0x3f) << 2 | (c[k] & 0x3f) >> 4);
	return v;
}

static bool pixels_look(const struct vmm_vga_regs *r, struct vmm_screen_view *v)
{
	const uint16_t *d = r->dispi;
	unsigned bytes = (d[VMM_DISPI_BITS] + 7u) / 8, line = d[VMM_DISPI_LINE], left;
	uint64_t end;

	if (!(d[VMM_DISPI_ENABLE] & VMM_DISPI_ON))
		return false;
	v->width = d[VMM_DISPI_WIDTH];
	v->height = d[VMM_DISPI_HEIGHT];
	v->bits = d[VMM_DISPI_BITS];
	if (!v->width || !v->height || v->width > VMM_SCREEN_WIDTH_MAX || v->height > VMM_SCREEN_HEIGHT_MAX ||
	    (!(v->bits == 4 && r->window_trapped) && v->bits != 8 && v->bits != 15 && v->bits != 16 && v->bits != 24 && v->bits != 32))
		return false;
	line = line < v->width ? v->width : line;
	v->line_bytes = v->bits == 4 ? (line + 7) / 8 * PLANES : line * bytes;
	left = v->bits == 4 ? d[VMM_DISPI_X] / 8 * PLANES : d[VMM_DISPI_X] * bytes;
	end = ((uint64_t)d[VMM_DISPI_Y] + v->height) * v->line_bytes + left;
	if (end > VMM_VIDEO_BYTES)
		return false;
	v->start = d[VMM_DISPI_Y] * v->line_bytes + left;
	v->mode = VMM_SCREEN_PIXELS;
	return true;
}

static unsigned scan_lines(const uint8_t *crtc)
{
	return crtc[CRTC_LINES] + 1u + ((crtc[CRTC_OVERFLOW] & 2u) << 7) + ((crtc[CRTC_OVERFLOW] & 0x40u) << 3);
}

/* The registers cannot describe more than 2048 by 1024 pixels, which end within the framebuffer. */
static void planes_look(const struct vmm_vga_regs *r, struct vmm_screen_view *v)
{
	const uint8_t *c = r->crtc;

	v->bits = r->gfx[VMM_GFX_MODE] & GFX_256_COLORS ? 8 : 4;
	v->width = (c[CRTC_COLUMNS] + 1u) * 32 / v->bits;
	v->height = scan_lines(c) / (((c[CRTC_LETTER] & 0x1fu) + 1) << (c[CRTC_LETTER] >> 7));
	v->line_bytes = 2 * PLANES * c[CRTC_PITCH];
	v->start = PLANES * (c[CRTC_START] * 256u + c[CRTC_START + 1]);
	v->mode = v->height ? VMM_SCREEN_PIXELS : VMM_SCREEN_DARK;
}

/* 320 by 200 in 256 colours. */
static void graphics_look(const struct vmm_vga_regs *r, struct vmm_screen_view *v)
{
	if (!(r->seq[VMM_SEQ_MEMORY] & VMM_SEQ_CHAIN_4))
		return;
	v->mode = VMM_SCREEN_PIXELS;
	v->width = v->line_bytes = MODE_13_WIDTH;
	v->height = MODE_13_HEIGHT;
	v->bits = 8;
	v->start = VMM_VIDEO_VGA_AT;
}

static void text_look(const struct vmm_vga_regs *r, struct vmm_screen_view *v)
{
	const uint8_t *c = r->crtc;
	unsigned lines = scan_lines(c);
	unsigned font = r->seq[SEQ_FONT];

	v->columns = c[CRTC_COLUMNS] + 1u;
	v->letter_height = (c[CRTC_LETTER] & 0x1fu) + 1;
	v->rows = lines / v->letter_height;
	if (v->columns < 2 || v->columns > COLUMNS_MAX || !v->rows || v->rows > ROWS_MAX || v->letter_height < 2)
		return;
	v->mode = VMM_SCREEN_TEXT;
	v->width = v->columns * LETTER_WIDTH;
	v->height = v->rows * v->letter_height;
	v->line_bytes = c[CRTC_PITCH] * 4u;
	v->start = 2u * (c[CRTC_START] * 256u + c[CRTC_START + 1]);
	/* Of eight fonts of 8 KiB; in this order they lie in the plane. */
	v->font = VMM_VIDEO_VGA_AT + 0x4000u * (font & 3u) + 0x2000u * (font >> 4 & 1u);
	if (!(c[CRTC_CURSOR] & CURSOR_OFF)) {
		v->cursor = 2u * (c[CRTC_CURSOR_AT] * 256u + c[CRTC_CURSOR_AT + 1]) % TEXT_BYTES;
		v->cursor_first = c[CRTC_CURSOR] & 0x1f;
		v->cursor_last = c[CRTC_CURSOR_END] & 0x1f;
	}
}

const uint8_t *vmm_screen_shown(const uint8_t *memfd)
{
	return memfd + (__atomic_load_n(memfd + VMM_VIDEO_HELD_AT, __ATOMIC_ACQUIRE) ? VMM_VIDEO_FILE_BYTES : 0);
}

void vmm_screen_look(const uint8_t *file, struct vmm_screen_view *v)
{
	struct vmm_vga_regs r;

	/* Read once: the guest may change them meanwhile. */
	memcpy(&r, file + VMM_VIDEO_REGS_AT, sizeof(r));
	__asm__ volatile("" ::: "memory");
	memset(v, 0, sizeof(*v));
	v->cursor = UINT32_MAX;
	if (!pixels_look(&r, v) && !(r.seq[SEQ_CLOCKING] & SEQ_DARK)) {
		if (r.window_trapped)
			planes_look(&r, v);
		else if (r.gfx[VMM_GFX_MISC] & VMM_GFX_GRAPHICS)
			graphics_look(&r, v);
		else
			text_look(&r, v);
	}
	if (v->mode == VMM_SCREEN_DARK) {
		v->width = DARK_WIDTH;
		v->height = DARK_HEIGHT;
	}
	for (unsigned i = 0; i < 256; i++)
		v->colors[i] = color(&r, v->mode == VMM_SCREEN_TEXT && i < 16 ? r.attr[i] & 0x3fu : i);
	for (unsigned i = 0; v->mode == VMM_SCREEN_PIXELS && v->bits == 4 && i < 16; i++)
		v->colors[i] = color(&r, r.attr[i & r.attr[ATTR_PLANES]] & 0x3fu);
}

static uint32_t pixel_16(unsigned p, unsigned bits)
{
	unsigned green = bits == 16 ? p >> 5 & 0x3f : (p >> 5 & 0x1f) << 1, red = p >> (bits - 5) & 0x1f, blue = p & 0x1f;

	return (red << 3 | red >> 2) << 16 | (green << 2 | green >> 4) << 8 | (blue << 3 | blue >> 2);
}

static void pixels_draw(const uint8_t *p, const struct vmm_screen_view *v, uint32_t *out)
{
	switch (v->bits) {
	case 32:
		memcpy(out, p, v->width * 4ul);
		for (unsigned x = 0; x < v->width; x++)
			out[x] &= 0xffffff;
		break;
	case 24:
		for (unsigned x = 0; x < v->width; x++, p += 3)
			out[x] = (uint32_t)p[2] << 16 | (uint32_t)p[1] << 8 | p[0];
		break;
	case 4:
		for (unsigned x = 0; x < v->width; x++) {
			unsigned index = 0;

			for (unsigned plane = 0; plane < PLANES; plane++)
				index |= (p[x / 8 * PLANES + plane] >> (7 - x % 8) & 1u) << plane;
			out[x] = v->colors[index];
		}
		break;
	case 8:
		for (unsigned x = 0; x < v->width; x++)
			out[x] = v->colors[p[x]];
		break;
	default:
		for (unsigned x = 0; x < v->width; x++, p += 2)
			out[x] = pixel_16((unsigned)p[0] | (unsigned)p[1] << 8, v->bits);
		break;
	}
}

static void text_draw(const uint8_t *file, const struct vmm_screen_view *v, unsigned y, uint32_t *out)
{
	unsigned in_letter = y % v->letter_height, row = v->start + y / v->letter_height * v->line_bytes;

	for (unsigned x = 0; x < v->columns; x++) {
		unsigned at = (row + 2 * x) % TEXT_BYTES;
		uint8_t letter = file[TEXT_AT + at], look = file[TEXT_AT + at + 1];
		uint8_t bits = file[v->font + FONT_BYTES * letter + in_letter % FONT_BYTES];

		if (at == v->cursor && in_letter >= v->cursor_first && in_letter <= v->cursor_last)
			bits = 0xff;
		for (unsigned b = 0; b < LETTER_WIDTH; b++)
			*out++ = v->colors[bits & 0x80u >> b ? look & 15 : look >> 4 & 7];
	}
}

void vmm_screen_draw(const uint8_t *file, const struct vmm_screen_view *v, unsigned first, unsigned n, uint32_t *out)
{
	for (unsigned y = first; y < first + n && y < v->height; y++, out += v->width) {
		if (v->mode == VMM_SCREEN_PIXELS)
			pixels_draw(file + v->start + (size_t)y * v->line_bytes, v, out);
		else if (v->mode == VMM_SCREEN_TEXT)
			text_draw(file, v, y, out);
		else
			memset(out, 0, v->width * sizeof(*out));
	}
}

size_t vmm_screen_text(const uint8_t *file, const struct vmm_screen_view *v, char out[VMM_SCREEN_TEXT_MAX])
{
	size_t n = 0;

	for (unsigned y = 0; v->mode == VMM_SCREEN_TEXT && y < v->rows; y++) {
		size_t line = n;

		for (unsigned x = 0; x < v->columns; x++) {
			char c = (char)file[TEXT_AT + (v->start + y * v->line_bytes + 2 * x) % TEXT_BYTES];

			out[n++] = c > ' ' && c <= '~' ? c : ' ';
		}
		while (n > line && out[n - 1] == ' ')
			n--;
		out[n++] = '\n';
	}
	return n;
}
