/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A boot sector for t-chipset.  It has the video BIOS set 640 by 480 in 16 colours, and draws the
 * colours 0 to 15 into the first 16 pixels of line 0.  For each byte on the serial port it copies
 * the last line that it drew to the next one, through the latches.
 */
	.code16
	mov	$0x12, %ax
	int	$0x10
	xor	%bx, %bx
	xor	%dx, %dx
	mov	$15, %cx
1:	mov	$0x0c, %ah		/* pixel %cx of line %dx gets colour %al */
	mov	%cl, %al
	pusha
	int	$0x10
	popa
	loop	1b
	cli
	mov	$0x3ce, %dx
	mov	$0x0105, %ax		/* write mode 1 */
	out	%ax, %dx
	mov	$0xa000, %ax
	mov	%ax, %ds
	xor	%si, %si
2:	mov	(%si), %al		/* the latches keep this until the next byte arrives */
	mov	$0x3fd, %dx
3:	in	%dx, %al
	test	$1, %al
	jz	3b
	mov	$0x3f8, %dx
	in	%dx, %al
	mov	%al, 80(%si)
	mov	1(%si), %al
	mov	%al, 81(%si)
	add	$80, %si
	jmp	2b

	.org	510
	.word	0xaa55
