/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The display of a machine with firmware: PCI 1234:1111, which SeaBIOS's vgabios-stdvga, OVMF, Linux (bochs-drm, vgacon, efifb) and
 * Windows drive.  The device only keeps what the guest sets.  Who draws is another process (vmm/display): it reads the registers
 * and the memory, which are in a file of their own.
 *
 * Text and 256 colours at 0xa0000 are plain memory: the guest writes there without an exit, and a font, which belongs into the
 * third plane, simply lies at 0xa0000.  From machine version 6 on, the window traps in the modes with four planes or banks
 * (vga_window.c); older machines show nothing in those.
 *
 * Pure; the caller holds vmm.dev_lock.
 */
#ifndef VMM_DEVICES_VGA_H
#define VMM_DEVICES_VGA_H

#include "vmm/devices/pci.h"
#include "vmm/layout.h"

/* The file: the framebuffer, then what the guest sees at VMM_GPA_VGA, then the registers. */
#define VMM_VIDEO_BYTES	     (16u << 20)
#define VMM_VIDEO_VGA_AT     VMM_VIDEO_BYTES
#define VMM_VIDEO_REGS_AT    (VMM_VIDEO_VGA_AT + VMM_VGA_BYTES)
#define VMM_VIDEO_FILE_BYTES (VMM_VIDEO_REGS_AT + VMM_PAGE_SIZE)
/*
 * A second copy of all that follows in the memfd, and takes no memory until a standby exists (vmm/tolerance/picture.h).  Viewers
 * show that copy while this byte is set.
 */
#define VMM_VIDEO_HELD_AT     (VMM_VIDEO_FILE_BYTES - 1)
#define VMM_VIDEO_MEMFD_BYTES (2ul * VMM_VIDEO_FILE_BYTES)

/* Registers of the Bochs display interface, by index. */
enum vmm_dispi {
	VMM_DISPI_ID,
	VMM_DISPI_WIDTH,
	VMM_DISPI_HEIGHT,
	VMM_DISPI_BITS,
	VMM_DISPI_ENABLE,
	VMM_DISPI_BANK,
	VMM_DISPI_LINE, /* pixels from one line to the next */
	VMM_DISPI_LINES,
	VMM_DISPI_X,
	VMM_DISPI_Y,
	VMM_DISPI_MEMORY, /* in units of 64 KiB */
	VMM_DISPI_REGS,
};

#define VMM_DISPI_ON	 0x01u
#define VMM_DISPI_LIMITS 0x02u /* width, height and bits read as the most that there is */
#define VMM_DISPI_LINEAR 0x40u /* the guest uses the BAR, not banks */
#define VMM_DISPI_KEEP	 0x80u /* memory is not cleared */

#define VMM_VGA_SEQ   8u
#define VMM_VGA_GFX   16u
#define VMM_VGA_CRTC  32u
#define VMM_VGA_ATTR  32u
#define VMM_VGA_COLOR 768u /* 256 times red, green, blue, of 6 bits each */

#define VMM_SEQ_MEMORY	 4u
#define VMM_SEQ_CHAIN_4	 0x08u
#define VMM_GFX_MODE	 5u
#define VMM_GFX_MISC	 6u
#define VMM_GFX_GRAPHICS 0x01u

/* As the guest set them: anything.  Nobody but the device writes here. */
struct vmm_vga_regs {
	uint16_t dispi[VMM_DISPI_REGS];
	uint8_t seq[VMM_VGA_SEQ];
	uint8_t gfx[VMM_VGA_GFX];
	uint8_t crtc[VMM_VGA_CRTC];
	uint8_t attr[VMM_VGA_ATTR];
	uint8_t colors[VMM_VGA_COLOR];
	uint8_t window_trapped; /* follows from the others */
};

struct vmm_vga {
	struct vmm_dev dev; /* "vga0" */
	struct vmm_pci_func pci;
	struct vmm_vga_regs *regs; /* borrowed */
	uint16_t dispi_index;
	uint8_t misc;
	uint8_t seq_index;
	uint8_t gfx_index;
	uint8_t crtc_index;
	uint8_t attr_index;
	bool attr_data; /* port 0x3c0 takes data next */
	uint8_t mask;
	uint16_t color_write; /* byte of colors[] that comes next */
	uint16_t color_read;
	uint8_t retrace;
	uint32_t latch; /* a byte of each plane, from the last read */
};

void vmm_vga_init(struct vmm_vga *v, const struct vmm_host *host, struct vmm_vga_regs *regs);
/* Ports 0x3b0 to 0x3df. */
uint8_t vmm_vga_read(struct vmm_vga *v, unsigned port);
void vmm_vga_write(struct vmm_vga *v, unsigned port, uint8_t value);
/* Ports 0x1ce (index) and 0x1cf (data), 16 bits. */
uint16_t vmm_vga_dispi_read(struct vmm_vga *v, bool data);
void vmm_vga_dispi_write(struct vmm_vga *v, bool data, uint16_t value);

/* vga_window.c: follows a change of the registers; serves an access at that offset from VMM_GPA_VGA. */
void vmm_vga_window_update(struct vmm_vga *v);
void vmm_vga_window_access(struct vmm_vga *v, uint32_t offset, uint8_t *data, unsigned len, bool write);

#endif
