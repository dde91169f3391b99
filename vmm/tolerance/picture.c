/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See picture.h. */
#include "vmm/tolerance/picture.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>

#include "vmm/vmm.h"

int vmm_picture_init(struct vmm_picture *p, const struct vmm *vm)
{
	void *memfd;

	*p = (struct vmm_picture){ 0 };
	if (vm->video_fd < 0)
		return 0;
	memfd = mmap(NULL, VMM_VIDEO_MEMFD_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, vm->video_fd,
		     0);
	if (memfd == MAP_FAILED)
		return -errno;
	p->memfd = memfd;
	p->framebuffer_gpa = vmm_mem_video(&vm->mem)->gpa;
	return 0;
}

void vmm_picture_fini(struct vmm_picture *p)
{
	if (p->memfd)
		munmap(p->memfd, VMM_VIDEO_MEMFD_BYTES);
}

void vmm_picture_hold(struct vmm_picture *p)
{
	if (!p->memfd)
		return;
	memcpy(p->memfd + VMM_VIDEO_FILE_BYTES, p->memfd, VMM_VIDEO_FILE_BYTES);
	__atomic_store_n(p->memfd + VMM_VIDEO_HELD_AT, 1, __ATOMIC_SEQ_CST);
}

void vmm_picture_take(struct vmm_picture *p)
{
	if (p->memfd)
		memcpy(&p->regs, p->memfd + VMM_VIDEO_REGS_AT, sizeof(p->regs));
}

static int page_show(void *arg, const struct vmm_change *change, const uint8_t *data)
{
	const struct vmm_picture *p = arg;
	uint8_t *to = p->memfd + VMM_VIDEO_FILE_BYTES;

	if (change->gpa - p->framebuffer_gpa < VMM_VIDEO_BYTES)
		to += change->gpa - p->framebuffer_gpa;
	else if (change->gpa - VMM_GPA_VGA < VMM_VGA_BYTES)
		to += VMM_VIDEO_VGA_AT + change->gpa - VMM_GPA_VGA;
	else
		return 0;
	if (data)
		memcpy(to, data, VMM_PAGE_SIZE);
	else
		memset(to, 0, VMM_PAGE_SIZE);
	return 0;
}

void vmm_picture_release(struct vmm_picture *p, const struct vmm_changes *changes)
{
	if (!p->memfd)
		return;
	(void)vmm_changes_each(changes, page_show, p);
	memcpy(p->memfd + VMM_VIDEO_FILE_BYTES + VMM_VIDEO_REGS_AT, &p->regs, sizeof(p->regs));
}

void vmm_picture_unhold(struct vmm_picture *p)
{
	if (p->memfd)
		__atomic_store_n(p->memfd + VMM_VIDEO_HELD_AT, 0, __ATOMIC_SEQ_CST);
}
