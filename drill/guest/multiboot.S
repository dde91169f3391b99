/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets GRUB and iPXE start the tiny guest (Multiboot 0.6.96).  Sets up what the vmm's direct boot
 * provides: the command line at its address, long mode, and the first 4 GiB mapped one to one.
 */
#include "drill/guest/boot_info.h"

#define MAGIC	      0x1badb002
#define HAS_ADDRESSES 0x10000
#define LOADED_AT     0x100000
#define ENTRY_64      (LOADED_AT + 0x200)
#define COMMAND_LINE  0x20000 /* VMM_GPA_CMDLINE */
#define TABLE	      3	      /* present, writable */
#define LARGE_PAGE    0x83

	.section .header, "a" /* within the first 8 KiB */
	.balign 4
header:
	.long MAGIC, HAS_ADDRESSES, -(MAGIC + HAS_ADDRESSES)
	.long header, LOADED_AT, 0, LOADED_AT + 0x100000, entry

	.text
	.code32
entry:
	cld
	mov %ebx, BOOT_INFO
	mov 16(%ebx), %esi
	mov $COMMAND_LINE, %edi
1:	lodsb
	stosb
	test %al, %al
	jnz 1b

	movl $level3 + TABLE, level4
	.irp gib, 0, 1, 2, 3
	movl $level2 + 4096 * \gib + TABLE, level3 + 8 * \gib
	.endr
	mov $level2, %edi
	mov $LARGE_PAGE, %eax
2:	mov %eax, (%edi)
	add $8, %edi
	add $0x200000, %eax
	jnc 2b

	mov $level4, %eax
	mov %eax, %cr3
	mov $0x20, %eax		/* PAE */
	mov %eax, %cr4
	mov $0xc0000080, %ecx	/* EFER */
	rdmsr
	or $0x100, %eax		/* long mode */
	wrmsr
	mov $0x80000031, %eax	/* paging */
	mov %eax, %cr0
	lgdt gdt_pointer
	ljmp $0x10, $ENTRY_64

	.balign 8
gdt:
	.quad 0, 0, 0x00af9b000000ffff /* 64-bit code */
gdt_pointer:
	.word gdt_pointer - gdt - 1
	.long gdt

	.bss
	.balign 4096
level4:	.skip 4096
level3:	.skip 4096
level2:	.skip 4 * 4096

	.section .note.GNU-stack, "", @progbits
