/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Holds a protected VM's display back: viewers see the picture of the last acknowledged checkpoint.
 * The guest draws without exits, so that picture is a second copy (vmm/devices/vga.h), which is
 * updated from the checkpoints' pages.  All functions do nothing for a VM without a display.
 */
#ifndef VMM_TOLERANCE_PICTURE_H
#define VMM_TOLERANCE_PICTURE_H

#include "vmm/devices/vga.h"
#include "vmm/tolerance/changes.h"

struct vmm;

struct vmm_picture {
	uint8_t *memfd; /* mapped; NULL: no display */
	uint64_t framebuffer_gpa;
	struct vmm_vga_regs regs; /* of the checkpoint under way */
};

/* 0 or -errno. */
int vmm_picture_init(struct vmm_picture *p, const struct vmm *vm);
void vmm_picture_fini(struct vmm_picture *p);

/* The VM is paused. */
void vmm_picture_hold(struct vmm_picture *p);
/* In a checkpoint's pause. */
void vmm_picture_take(struct vmm_picture *p);
/* That checkpoint is acknowledged. */
void vmm_picture_release(struct vmm_picture *p, const struct vmm_changes *changes);
/* No standby can take over: viewers see the guest's own copy again. */
void vmm_picture_unhold(struct vmm_picture *p);

#endif
