/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Turns a viewer's key events into the scan codes of vmm_ps2_key().  Pure.
 *
 * A viewer with QEMU's extended key event names the physical key, and the guest applies its own
 * layout.  Other viewers name a character, which is typed as on a US keyboard.
 */
#ifndef VMM_DISPLAY_KEYS_H
#define VMM_DISPLAY_KEYS_H

#include <stdbool.h>
#include <stdint.h>

#define VMM_KEYBOARD_CODES 256u

struct vmm_keyboard {
	void (*send)(void *arg, unsigned code, bool down);
	void *arg;
	bool held[VMM_KEYBOARD_CODES];
};

/* code: of scan code set 1, with 0x80 for the prefix 0xe0.  0: only the keysym is known. */
void vmm_keyboard_event(struct vmm_keyboard *k, uint32_t keysym, uint32_t code, bool down);
/* The viewer has disconnected: releases the keys that it held. */
void vmm_keyboard_release(struct vmm_keyboard *k);

#endif
