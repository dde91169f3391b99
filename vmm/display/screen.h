/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the guest's display shows, from its registers and memory.  Both are a hostile guest's and may change at any moment: each
 * register is read once and checked, and no address is made of anything else.  Pure.
 */
#ifndef VMM_DISPLAY_SCREEN_H
#define VMM_DISPLAY_SCREEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define VMM_SCREEN_WIDTH_MAX  2560u
#define VMM_SCREEN_HEIGHT_MAX 1600u
#define VMM_SCREEN_TEXT_MAX   (132u * 60u + 61u)

enum vmm_screen_mode {
	VMM_SCREEN_DARK,
	VMM_SCREEN_TEXT,
	VMM_SCREEN_PIXELS,
};

struct vmm_screen_view {
	enum vmm_screen_mode mode;
	unsigned width, height; /* of the picture */
	unsigned bits;		/* PIXELS: of one: 4 (in planes), 8, 15, 16, 24 or 32 */
	unsigned line_bytes;
	unsigned start; /* of the first pixel or letter: bytes from the start of the file, or in the text's memory */
	unsigned columns, rows, letter_height;
	unsigned font;	 /* in the file */
	unsigned cursor; /* its place, or UINT32_MAX */
	uint8_t cursor_first, cursor_last;
	uint32_t colors[256];
};

/* The copy in the memfd that viewers may see now. */
const uint8_t *vmm_screen_shown(const uint8_t *memfd);
/* file: VMM_VIDEO_FILE_BYTES. */
void vmm_screen_look(const uint8_t *file, struct vmm_screen_view *ret_view);
/* Draws lines [first, first + n) as width pixels of 0x00RRGGBB each. */
void vmm_screen_draw(const uint8_t *file, const struct vmm_screen_view *view, unsigned first, unsigned n, uint32_t *out);
/* The letters, a line for each row without blanks at its end; returns their number, 0 where there is no text. */
size_t vmm_screen_text(const uint8_t *file, const struct vmm_screen_view *view, char out[VMM_SCREEN_TEXT_MAX]);

#endif
