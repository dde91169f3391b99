/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * KVM's dirty rings: a list for each vCPU of the pages that it has written.  Reading them costs the
 * same for any memory size, unlike KVM's bitmaps.  A VM has either rings or bitmaps, from its
 * start.
 *
 * A collected page stays writable, and unlogged, until the next vmm_dirty_rings_reset().  So the
 * page may be copied only after that call.
 */
#ifndef VMM_CPU_DIRTY_RING_H
#define VMM_CPU_DIRTY_RING_H

struct vmm;
struct vmm_dirty_rings;

/* Before the first vCPU.  Leaves vm->dirty_rings NULL if this KVM has no rings.  0 or -errno. */
int vmm_dirty_rings_enable(struct vmm *vm);
/* After the last vCPU.  0 or -errno. */
int vmm_dirty_rings_map(struct vmm *vm);
void vmm_dirty_rings_free(struct vmm *vm);

/* Marks the logged pages in vm->mem.  Any thread, as the next. */
void vmm_dirty_rings_collect(struct vmm *vm);
/* Write-protects all collected pages again, and frees their entries.  0 or -errno. */
int vmm_dirty_rings_reset(struct vmm *vm);

#endif
