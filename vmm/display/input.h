/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the process that draws (vmm-display) tells the vmm: one datagram for each key and movement.  Both are of one build. */
#ifndef VMM_DISPLAY_INPUT_H
#define VMM_DISPLAY_INPUT_H

#include <stdint.h>

enum vmm_input_kind {
	VMM_INPUT_KEY = 1,
	VMM_INPUT_POINTER,
};

struct vmm_input {
	uint8_t kind;	 /* enum vmm_input_kind */
	uint8_t buttons; /* POINTER: left 1, right 2, middle 4; KEY: 1 is down */
	int8_t wheel;	 /* 1 is down */
	uint8_t zero;
	uint16_t code; /* KEY: as vmm_ps2_key() takes it */
	uint16_t pixel_x, pixel_y;
	uint16_t x, y; /* 0 to VMM_TABLET_MAX over the whole picture */
};

/* Descriptors of vmm-display. */
enum {
	VMM_DISPLAY_VIEWERS = 3, /* display.sock: VNC */
	VMM_DISPLAY_PICTURES,	 /* screenshot.sock: a line "png" or "text", and the picture comes */
	VMM_DISPLAY_MEMORY,	 /* the file of vmm/devices/vga.h, read-only */
	VMM_DISPLAY_INPUT,
};

#endif
