/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See keys.h. */
#include "vmm/display/keys.h"

#include <string.h>

#include "common/cl_types.h"
#include "vmm/devices/ps2.h"

enum {
	LEFT_CTRL = 0x1d,
	LEFT_SHIFT = 0x2a,
	RIGHT_SHIFT = 0x36,
	LEFT_ALT = 0x38,
	F1 = 0x3b,
	SYSRQ = 0x54,
	PREFIX = 0x80,
	RIGHT_CTRL = PREFIX | LEFT_CTRL,
	PRINT = PREFIX | 0x37,
	RIGHT_ALT = PREFIX | LEFT_ALT,
	BREAK = PREFIX | 0x46,
};
enum { KEYSYM_F1 = 0xffbe, KEYSYM_F10 = 0xffc7 };

/* The characters of each row of a US keyboard.  The codes count up from the first. */
static const struct {
	uint8_t first;
	const char *plain, *shifted;
} rows[] = {
	{ 0x02, "1234567890-=", "!@#$%^&*()_+" },
	{ 0x10, "qwertyuiop[]", "QWERTYUIOP{}" },
	{ 0x1e, "asdfghjkl;'`", "ASDFGHJKL:\"~" },
	{ 0x2b, "\\zxcvbnm,./", "|ZXCVBNM<>?" },
};

/*
 * X11 keysyms that are not characters.  Caps Lock and AltGr are left out: the viewer has applied
 * them to the character already (RFC 6143, 7.5.4).
 */
static const struct {
	uint16_t keysym;
	uint8_t code;
} named_keys[] = {
	/* clang-format off */
	/* Space, Backspace, Tab, Shift+Tab, Enter, Pause, Scroll Lock, SysRq, Print, Escape */
	{ 0x0020, 0x39 }, { 0xff08, 0x0e }, { 0xff09, 0x0f }, { 0xfe20, 0x0f }, { 0xff0d, 0x1c },
	{ 0xff13, 0xc6 }, { 0xff14, 0x46 }, { 0xff15, 0x54 }, { 0xff61, 0x54 }, { 0xff1b, 0x01 },
	/* Home, the arrows, Page Up, Page Down, End, Insert, Delete, Menu, F11, F12 */
	{ 0xff50, 0xc7 }, { 0xff51, 0xcb }, { 0xff52, 0xc8 }, { 0xff53, 0xcd }, { 0xff54, 0xd0 },
	{ 0xff55, 0xc9 }, { 0xff56, 0xd1 }, { 0xff57, 0xcf }, { 0xff63, 0xd2 }, { 0xffff, 0xd3 },
	{ 0xff67, 0xdd }, { 0xffc8, 0x57 }, { 0xffc9, 0x58 },
	/* the keypad */
	{ 0xff7f, 0x45 }, { 0xff8d, 0x9c }, { 0xff95, 0x47 }, { 0xff96, 0x4b }, { 0xff97, 0x48 },
	{ 0xff98, 0x4d }, { 0xff99, 0x50 }, { 0xff9a, 0x49 }, { 0xff9b, 0x51 }, { 0xff9c, 0x4f },
	{ 0xff9d, 0x4c }, { 0xff9e, 0x52 }, { 0xff9f, 0x53 }, { 0xffaa, 0x37 }, { 0xffab, 0x4e },
	{ 0xffad, 0x4a }, { 0xffae, 0x53 }, { 0xffaf, 0xb5 }, { 0xffb0, 0x52 }, { 0xffb1, 0x4f },
	{ 0xffb2, 0x50 }, { 0xffb3, 0x51 }, { 0xffb4, 0x4b }, { 0xffb5, 0x4c }, { 0xffb6, 0x4d },
	{ 0xffb7, 0x47 }, { 0xffb8, 0x48 }, { 0xffb9, 0x49 },
	/* left and right Shift, Ctrl, Meta, Alt and Super */
	{ 0xffe1, 0x2a }, { 0xffe2, 0x36 }, { 0xffe3, 0x1d }, { 0xffe4, 0x9d }, { 0xffe7, 0x38 },
	{ 0xffe8, 0xb8 }, { 0xffe9, 0x38 }, { 0xffea, 0xb8 }, { 0xffeb, 0xdb }, { 0xffec, 0xdc },
	/* clang-format on */
};

static bool ctrl_held(const struct vmm_keyboard *k)
{
	return k->held[LEFT_CTRL] || k->held[RIGHT_CTRL];
}

static bool alt_held(const struct vmm_keyboard *k)
{
	return k->held[LEFT_ALT] || k->held[RIGHT_ALT];
}

/* Viewers have one code for Print and one for Pause.  A keyboard's code depends on Alt or Ctrl. */
static void key_send(struct vmm_keyboard *k, unsigned code, bool down)
{
	if (code == SYSRQ && (down ? !alt_held(k) : k->held[PRINT]))
		code = PRINT;
	if (code == BREAK && (down ? !ctrl_held(k) : !k->held[BREAK])) {
		k->send(k->arg, VMM_PS2_PAUSE, down);
		return;
	}
	k->held[code] = down;
	k->send(k->arg, code, down);
}

/*
 * Presses and releases the key at once, because the viewer's release event may name another
 * character.  The modifiers that the viewer's layout needed are changed for this stroke only.
 */
static void character_type(struct vmm_keyboard *k, unsigned code, bool shifted, bool letter)
{
	const bool shift_held = k->held[LEFT_SHIFT] || k->held[RIGHT_SHIFT];
	/* Viewers on Windows send AltGr as left Ctrl with right Alt. */
	const bool altgr = !letter && k->held[LEFT_CTRL] && k->held[RIGHT_ALT];
	const bool shortcut = letter && (ctrl_held(k) || alt_held(k));
	const struct {
		uint8_t code;
		bool toggle;
	} modifiers[] = {
		{ LEFT_CTRL, altgr },
		{ RIGHT_ALT, altgr },
		{ LEFT_SHIFT, !shortcut && (shifted ? !shift_held : k->held[LEFT_SHIFT]) },
		{ RIGHT_SHIFT, !shortcut && !shifted && k->held[RIGHT_SHIFT] },
	};

	for (size_t i = 0; i < CL_ARRAY_LEN(modifiers); i++)
		if (modifiers[i].toggle)
			k->send(k->arg, modifiers[i].code, !k->held[modifiers[i].code]);
	k->send(k->arg, code, true);
	k->send(k->arg, code, false);
	for (size_t i = 0; i < CL_ARRAY_LEN(modifiers); i++)
		if (modifiers[i].toggle)
			k->send(k->arg, modifiers[i].code, k->held[modifiers[i].code]);
}

static void character_find(struct vmm_keyboard *k, char character)
{
	const bool letter = (character | 0x20) >= 'a' && (character | 0x20) <= 'z';

	for (size_t i = 0; i < CL_ARRAY_LEN(rows); i++)
		for (unsigned at = 0; rows[i].plain[at]; at++)
			if (rows[i].plain[at] == character || rows[i].shifted[at] == character)
				character_type(k, rows[i].first + at,
					       rows[i].shifted[at] == character, letter);
}

static unsigned code_of(uint32_t keysym)
{
	if (keysym >= KEYSYM_F1 && keysym <= KEYSYM_F10)
		return F1 + keysym - KEYSYM_F1;
	for (size_t i = 0; i < CL_ARRAY_LEN(named_keys); i++)
		if (named_keys[i].keysym == keysym)
			return named_keys[i].code;
	return 0;
}

void vmm_keyboard_event(struct vmm_keyboard *k, uint32_t keysym, uint32_t code, bool down)
{
	if (!code || code >= VMM_KEYBOARD_CODES)
		code = code_of(keysym);
	if (code)
		key_send(k, code, down);
	else if (down && keysym > ' ' && keysym <= '~')
		character_find(k, (char)keysym);
}

void vmm_keyboard_release(struct vmm_keyboard *k)
{
	for (unsigned code = 0; code < VMM_KEYBOARD_CODES; code++)
		if (k->held[code])
			k->send(k->arg, code, false);
	memset(k->held, 0, sizeof(k->held));
}
