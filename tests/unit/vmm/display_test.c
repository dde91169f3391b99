/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Display, keyboard and pointers as a BIOS and Linux drive them, and what a viewer sees of it. */
#include "tests/unit/unit.h"
#include "tests/unit/vmm/guest.h"

#include <errno.h>
#include <linux/input-event-codes.h>
#include <stdlib.h>

#include "vmm/devices/tablet.h"
#include "vmm/display/keys.h"
#include "vmm/display/screen.h"

#define DATA	0x60u
#define COMMAND 0x64u
#define TEXT_AT (VMM_VIDEO_VGA_AT + 0x18000u)

static uint8_t *file; /* as the vmm and the viewer's process share it */
static struct vmm_vga vga;
static struct vmm_ps2 ps2;
static struct vmm_tablet tablet;
static uint64_t video_at;

static void on_video_move(void *arg, uint64_t gpa)
{
	video_at = gpa;
}

static void machine_new(void)
{
	guest_new();
	guest_host.video_move = on_video_move;
	free(file);
	file = calloc(1, VMM_VIDEO_FILE_BYTES);
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	guest_framebuffer_add(file, GUEST_RAM_BYTES);
	vmm_vga_init(&vga, &guest_host, (struct vmm_vga_regs *)(file + VMM_VIDEO_REGS_AT));
	vmm_ps2_init(&ps2, &guest_host);
	vmm_tablet_init(&tablet, &guest_host);
	guest_bus.vga = &vga;
	guest_bus.ps2 = &ps2;
	CU_ASSERT_EQUAL_FATAL(vmm_pci_bus_add(&guest_pci, &vga.pci), 0);
	CU_ASSERT_EQUAL_FATAL(vmm_pci_bus_add(&guest_pci, &tablet.virtio.pci), 0);
}

static void test_framebuffer_moves(void)
{
	machine_new();
	CU_ASSERT_EQUAL(guest_cfg_read(1, 0, 4), 0x11111234);
	CU_ASSERT_EQUAL(guest_cfg_read(1, 8, 4) >> 8, 0x030000);
	guest_cfg_write(1, 0x10, 4, 0xffffffff);
	CU_ASSERT_EQUAL(guest_cfg_read(1, 0x10, 4), (uint32_t)-VMM_VIDEO_BYTES | 8);
	guest_cfg_write(1, 0x10, 4, 0xfd000000);
	CU_ASSERT_EQUAL(video_at, 0);
	guest_cfg_write(1, 4, 2, 3);
	CU_ASSERT_EQUAL(guest_cfg_read(1, 4, 2), 3); /* SeaBIOS looks for both bits */
	CU_ASSERT_EQUAL(video_at, 0xfd000000);
	guest_cfg_write(1, 4, 2, 0);
	CU_ASSERT_EQUAL(video_at, 0);
}

static void dispi(unsigned reg, unsigned value)
{
	guest_outp(0x1ce, 2, reg);
	guest_outp(0x1cf, 2, value);
}

static void mode_set(unsigned width, unsigned height, unsigned bits)
{
	dispi(VMM_DISPI_ENABLE, 0);
	dispi(VMM_DISPI_WIDTH, width);
	dispi(VMM_DISPI_HEIGHT, height);
	dispi(VMM_DISPI_BITS, bits);
	dispi(VMM_DISPI_ENABLE, 0x41);
}

static void test_pixels(void)
{
	struct vmm_screen_view v;
	uint32_t line[1024];

	machine_new();
	guest_outp(0x1ce, 2, VMM_DISPI_ID);
	CU_ASSERT_EQUAL(guest_in(0x1cf, 2), 0xb0c5);
	mode_set(1280, 720, 32);
	vmm_screen_look(file, &v);
	CU_ASSERT(v.width == 1280 && v.height == 720);
	mode_set(1024, 768, 32);
	vmm_screen_look(file, &v);
	CU_ASSERT_EQUAL(v.width, 1024);
	CU_ASSERT_EQUAL(v.height, 768);
	memcpy(file + 4 * (1024 * 2 + 5), "\x33\x22\x11\xff", 4);
	vmm_screen_draw(file, &v, 2, 1, line);
	CU_ASSERT_EQUAL(line[5], 0x112233);
	CU_ASSERT_EQUAL(line[4], 0);
	mode_set(640, 480, 16);
	vmm_screen_look(file, &v);
	memcpy(file, "\x1f\xf8", 2);
	vmm_screen_draw(file, &v, 0, 1, line);
	CU_ASSERT_EQUAL(line[0], 0xff00ff);
	/* What lies behind the memory is not shown: nothing is. */
	dispi(VMM_DISPI_LINE, 0xffff);
	dispi(VMM_DISPI_Y, 0xffff);
	vmm_screen_look(file, &v);
	CU_ASSERT_EQUAL(v.mode, VMM_SCREEN_DARK);
}

/* 80 by 25, as vgabios sets it. */
static void text_mode(void)
{
	static const uint8_t crtc[][2] = { { 1, 79 }, { 7, 0x1f }, { 9, 0x4f }, { 10, 13 }, { 11, 14 }, { 0x12, 0x8f }, { 0x13, 40 } };

	for (size_t i = 0; i < sizeof(crtc) / 2; i++)
		guest_outp(0x3d4, 2, crtc[i][0] | (uint32_t)crtc[i][1] << 8);
	guest_outp(0x3c4, 2, 0x0201);
	(void)guest_in(0x3da, 1);
	for (unsigned i = 0; i < 16; i++) {
		guest_outp(0x3c0, 1, i);
		guest_outp(0x3c0, 1, i);
	}
	guest_outp(0x3c8, 1, 0);
	for (unsigned i = 0; i < 48; i++)
		guest_outp(0x3c9, 1, i >= 21 && i < 24 ? 42 : 0); /* colour 7 is grey */
}

/* 640 by 480 in 16 colours; colour 5 is white. */
static void planar_mode(unsigned machine_version)
{
	guest_machine_version = machine_version;
	machine_new();
	guest_machine_version = 0;
	guest_outp(0x3c2, 1, 0xe3);
	for (const uint16_t *w = (const uint16_t[]){ 0x4f01, 0x3e07, 0x4009, 0xdf12, 0x2813, 0 }; *w; w++)
		guest_outp(0x3d4, 2, *w);
	guest_outp(0x3c4, 2, 0x0f02);
	for (const uint16_t *w = (const uint16_t[]){ 0x0506, 0x0205, 0x2008, 0 }; *w; w++)
		guest_outp(0x3ce, 2, *w);
	for (const uint8_t *b = (const uint8_t[]){ 5, 9, 0x12, 0x0f, 0 }; *b; b++)
		guest_outp(0x3c0, 1, *b);
	guest_outp(0x3c8, 1, 9);
	for (unsigned i = 0; i < 3; i++)
		guest_outp(0x3c9, 1, 63);
}

static void test_planes(void)
{
	struct vmm_screen_view v;
	uint32_t line[640];

	planar_mode(6);
	CU_ASSERT_TRUE(guest_vga_trapped);
	guest_write(VMM_GPA_VGA + 80 * 479 + 1, 1, 5);
	CU_ASSERT_EQUAL(vmm_mem_dirty_take(&guest_mem, 0), 1ull << 320 * 479 / VMM_PAGE_SIZE);
	vmm_screen_look(file, &v);
	CU_ASSERT_FATAL(v.width == 640 && v.height == 480);
	vmm_screen_draw(file, &v, 479, 1, line);
	for (unsigned x = 0; x < 640; x++)
		CU_ASSERT_EQUAL(line[x], x == 10 ? 0xffffff : 0);
	mode_set(800, 600, 32);
	CU_ASSERT_FALSE(guest_vga_trapped);
	dispi(VMM_DISPI_ENABLE, VMM_DISPI_ON);
	CU_ASSERT_TRUE(guest_vga_trapped);
	planar_mode(5);
	CU_ASSERT_FALSE(guest_vga_trapped);
	vmm_screen_look(file, &v);
	CU_ASSERT_EQUAL(v.mode, VMM_SCREEN_DARK);
}

static void test_text(void)
{
	static char text[VMM_SCREEN_TEXT_MAX];
	struct vmm_screen_view v;
	uint32_t line[1056];

	machine_new();
	text_mode();
	for (unsigned i = 0; i < 5; i++)
		memcpy(file + TEXT_AT + 160 + 2 * i, (const char[]){ "Hello"[i], 7 }, 2);
	file[VMM_VIDEO_VGA_AT + 32 * 'H' + 3] = 0x81; /* the fourth line of the letter H */
	vmm_screen_look(file, &v);
	CU_ASSERT_EQUAL(v.width, 640);
	CU_ASSERT_EQUAL(v.height, 400);
	CU_ASSERT_EQUAL(vmm_screen_text(file, &v, text), 25 + 5);
	CU_ASSERT_EQUAL(memcmp(text, "\nHello\n\n", 8), 0);
	vmm_screen_draw(file, &v, 16 + 3, 1, line);
	CU_ASSERT_EQUAL(line[0], 0xaaaaaa);
	CU_ASSERT_EQUAL(line[1], 0);
	CU_ASSERT_EQUAL(line[7], 0xaaaaaa);
}

static void key_send(void *arg, unsigned code, bool down)
{
	vmm_ps2_key(&ps2, code, down);
}

/* Whether the guest reads exactly these bytes. */
static bool reads(const char *bytes)
{
	while (guest_in(COMMAND, 1) & 1)
		if (!*bytes || guest_in(DATA, 1) != (uint8_t)*bytes++)
			return false;
	return !*bytes;
}

static void test_scan_codes(void)
{
	struct vmm_keyboard k = { .send = key_send };

	machine_new();
	for (unsigned code = 1; code < 0x80; code++) {
		vmm_keyboard_event(&k, 'x', code == 0x54 ? 0x55 : code, true);
		CU_ASSERT_EQUAL(guest_in(DATA, 1), code == 0x54 ? 0x55 : code);
	}
	k = (struct vmm_keyboard){ .send = key_send };
	vmm_keyboard_event(&k, 0xff13, 0xc6, true); /* Pause */
	vmm_keyboard_event(&k, 0xff13, 0xc6, false);
	CU_ASSERT_TRUE(reads("\xe1\x1d\x45\xe1\x9d\xc5"));
	vmm_keyboard_event(&k, 0xff61, 0x54, true); /* Print */
	vmm_keyboard_event(&k, 0xff61, 0x54, false);
	CU_ASSERT_TRUE(reads("\xe0\x37\xe0\xb7"));
	vmm_keyboard_event(&k, 0xfe03, 0xb8, true); /* AltGr+Print is SysRq */
	vmm_keyboard_event(&k, 0xff61, 0x54, true);
	CU_ASSERT_TRUE(reads("\xe0\x38\x54"));
	vmm_keyboard_release(&k);
	CU_ASSERT_TRUE(reads("\xd4\xe0\xb8"));
}

/* What viewers without scan codes send from a German or French keyboard. */
static void test_characters(void)
{
	enum { SHIFT = 0xffe1, CTRL = 0xffe3, CAPS_LOCK = 0xffe5, RIGHT_ALT = 0xffea, ALTGR = 0xfe03 };
	static const struct {
		uint32_t held[2], character;
		const char *bytes;
	} cases[] = {
		{ { SHIFT }, '/', "\x2a\xaa\x35\xb5\x2a\xaa" },
		{ { SHIFT }, 'Z', "\x2a\x2c\xac\xaa" },
		{ { 0 }, '#', "\x2a\x04\x84\xaa" },
		{ { ALTGR }, '@', "\x2a\x03\x83\xaa" },
		{ { CAPS_LOCK }, 'A', "\x2a\x1e\x9e\xaa" },
		{ { CTRL }, 'C', "\x1d\x2e\xae\x9d" },
		{ { CTRL, RIGHT_ALT }, '[', "\x1d\xe0\x38\x9d\xe0\xb8\x1a\x9a\x1d\xe0\x38\x9d\xe0\xb8" },
	};
	struct vmm_keyboard k = { .send = key_send };

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		machine_new();
		vmm_keyboard_event(&k, cases[i].held[0], 0, true);
		vmm_keyboard_event(&k, cases[i].held[1], 0, true);
		vmm_keyboard_event(&k, cases[i].character, 0, true);
		vmm_keyboard_event(&k, cases[i].held[0], 0, false);
		vmm_keyboard_event(&k, cases[i].held[1], 0, false);
		vmm_keyboard_event(&k, '7', 0, false); /* the same key, without its modifier */
		CU_ASSERT_TRUE(reads(cases[i].bytes));
	}
}

static void test_keyboard(void)
{
	machine_new();
	guest_outp(COMMAND, 1, 0xaa);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 0x55);
	guest_outp(DATA, 1, 0xff);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 0xfa);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 0xaa);
	CU_ASSERT_EQUAL(guest_in(COMMAND, 1) & 1, 0);
	vmm_ps2_key(&ps2, KEY_A, true);
	CU_ASSERT_TRUE(guest_line[VMM_GSI_KEYBOARD]);
	vmm_ps2_key(&ps2, KEY_A, false);
	vmm_ps2_key(&ps2, 0xc8, true); /* up */
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 0x1e);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 0x9e);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 0xe0);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 0x48);
	CU_ASSERT_FALSE(guest_line[VMM_GSI_KEYBOARD]);
	/* Without the controller's translation the same key has the code of set 2. */
	guest_outp(COMMAND, 1, 0x60);
	guest_outp(DATA, 1, 0x01);
	vmm_ps2_key(&ps2, KEY_A, false);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 0xf0);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 0x1c);
	for (unsigned i = 0; i < 65536; i++) /* whatever a viewer says */
		vmm_ps2_key(&ps2, i, i & 1);
	guest_outp(COMMAND, 1, 0xfe);
	CU_ASSERT_EQUAL(guest_stopped, VMM_EXIT_GUEST_RESET);
}

static void mouse(uint8_t value)
{
	guest_outp(COMMAND, 1, 0xd4);
	guest_outp(DATA, 1, value);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 0xfa);
}

static void test_mouse(void)
{
	static const uint8_t wheel[] = { 0xf3, 200, 0xf3, 100, 0xf3, 80, 0xf2 };

	machine_new();
	for (size_t i = 0; i < sizeof(wheel); i++)
		mouse(wheel[i]);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 3);
	mouse(0xf4);
	vmm_ps2_move(&ps2, 300, -2, 1, 1);
	CU_ASSERT_TRUE(guest_line[VMM_GSI_MOUSE]);
	CU_ASSERT_EQUAL(guest_in(COMMAND, 1) & 0x21, 0x21);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 0x09);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 255);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 2);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 1);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 0x09);
	CU_ASSERT_EQUAL(guest_in(DATA, 1), 45);
}

static void test_tablet(void)
{
	uint64_t bar;

	machine_new();
	CU_ASSERT_FALSE(vmm_tablet_move(&tablet, 1, 2, 0, 0)); /* the mouse has to */
	bar = vmm_pci_bar(&tablet.virtio.pci);
	guest_write(bar + 0x2000, 1, 0x12);
	guest_write(bar + 0x2001, 1, 1);
	CU_ASSERT_EQUAL(guest_read(bar + 0x2002, 1), 20);
	CU_ASSERT_EQUAL(guest_read(bar + 0x200c, 4), VMM_TABLET_MAX);
	guest_driver(bar, 2, 0, 2);
	for (unsigned i = 0; i < 4; i++) {
		guest_desc(0, i, 0x10000 + 8 * i, 8, 2, 0);
		guest_avail(0, i, i);
	}
	CU_ASSERT_TRUE(vmm_tablet_move(&tablet, 1000, 2000, 0, 1));
	CU_ASSERT_EQUAL(guest_used(0), 4);
	CU_ASSERT_EQUAL(memcmp(guest_ram + 0x10000, "\3\0\0\0\xe8\3\0\0" "\3\0\1\0\xd0\7\0\0" "\1\0\x10\1\1\0\0\0" "\0\0\0\0\0\0\0\0", 32), 0);
}

static void test_state(void)
{
	static struct vmm_dev *const devs[] = { &vga.dev, &ps2.dev, &tablet.virtio.dev };
	static uint8_t state[3][4096];
	size_t len[3];

	machine_new();
	guest_cfg_write(1, 0x10, 4, 0xfd000000);
	guest_cfg_write(1, 4, 2, 3);
	mode_set(800, 600, 24);
	vmm_ps2_key(&ps2, KEY_ENTER, true);
	for (unsigned i = 0; i < 3; i++) {
		struct cl_writer w;

		cl_writer_init(&w, state[i], sizeof(state[i]));
		devs[i]->ops->save(devs[i], &w);
		len[i] = (size_t)cl_writer_done(&w);
	}
	machine_new();
	video_at = 0;
	for (unsigned i = 0; i < 3; i++) {
		struct cl_reader r;

		cl_reader_init(&r, state[i], len[i]);
		CU_ASSERT_EQUAL(devs[i]->ops->restore(devs[i], &r), 0);
		CU_ASSERT_EQUAL(cl_reader_done(&r), 0);
		cl_reader_init(&r, state[i], len[i] / 2);
		CU_ASSERT_EQUAL(devs[i]->ops->restore(devs[i], &r), -EBADMSG);
	}
	CU_ASSERT_EQUAL(video_at, 0xfd000000);
	CU_ASSERT_EQUAL(vga.regs->dispi[VMM_DISPI_WIDTH], 800);
}

UNIT_MAIN("display", { "the framebuffer is where the guest puts it", test_framebuffer_moves }, { "pixels", test_pixels },
	  { "four planes", test_planes }, { "text", test_text }, { "keyboard", test_keyboard }, { "scan codes", test_scan_codes },
	  { "characters", test_characters }, { "mouse", test_mouse }, { "tablet", test_tablet },
	  { "state there and back, and cut short", test_state })
