/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What multiboot.S and efi_loader.c pass on from the firmware. */
#ifndef LAB_GUEST_TINY_BOOT_INFO_H
#define LAB_GUEST_TINY_BOOT_INFO_H

#define BOOT_INFO 0x21000

#ifndef __ASSEMBLER__
#include <stdint.h>

struct boot_info {
	uint32_t multiboot;	   /* the address of the Multiboot information; 0 under UEFI */
	uint64_t n_tables, tables; /* UEFI's configuration table */
	uint64_t map_bytes, descriptor_bytes;
	uint8_t map[0x6000]; /* UEFI's memory map */
};
#endif

#endif
