/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The vmm loads everything after the two setup sectors at 1 MiB. */
OUTPUT_FORMAT(binary)
SECTIONS {
	. = 0x100000 - 0x400;
	.text : { *(.header) *(.text*) *(.rodata*) *(.data*) }
	.bss : { *(.bss*) }
	/DISCARD/ : { *(.eh_frame*) *(.note*) *(.comment) }
}
