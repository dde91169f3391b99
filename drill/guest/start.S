/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The bzImage header of the test guest, its entry point, and its only interrupt handler. */
	.code64
	.section .header, "a"
	.org 0x1f1
	.byte 1			/* setup_sects */
	.org 0x1fe
	.word 0xaa55
	.byte 0xeb, 0x66	/* the jump over the header gives the header's length */
	.ascii "HdrS"
	.word 0x020f
	.org 0x211
	.byte 1			/* LOADED_HIGH */
	.org 0x22c
	.long 0x7fffffff	/* initrd_addr_max */
	.long 0x100000		/* kernel_alignment */
	.byte 1			/* relocatable */
	.org 0x236
	.word 1			/* XLF_KERNEL_64 */
	.long 2047		/* cmdline_size */
	.org 0x258
	.quad 0x100000		/* pref_address */
	.long 0x100000		/* init_size */
	.org 0x600		/* the 64-bit entry point */
	mov $0x200000, %esp
	call guest_main

	.text
	.globl interrupt_wait, interrupt_entry
/*
 * Interrupts are enabled only here.  The handler returns to the caller of interrupt_wait without
 * IRET, which KVM's instruction emulator does not implement in long mode.
 */
interrupt_wait:
	mov %rsp, %rdx
	sti
1:	hlt
	jmp 1b
interrupt_entry:
	mov %rdx, %rsp
	mov $0xfee000b0, %eax	/* end of interrupt */
	movl $0, (%rax)
	ret

	.section .note.GNU-stack, "", @progbits
