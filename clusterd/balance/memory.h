/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Dynamic memory: gives the VMs of this node what their guests need (docs/design/vmm.md#memory). */
#ifndef CD_MEMORY_H
#define CD_MEMORY_H

struct cd;
struct cd_memory;

/* Loop thread. */
struct cd_memory *cd_memory_new(void);
/* From the timer. */
void cd_memory_keep(struct cd *cd);

#endif
