/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps the CPU weights, limits and affinities of this node's VMs as their settings ask. */
#ifndef CD_CPU_KEEPER_H
#define CD_CPU_KEEPER_H

struct cd;

/* Loop thread, at every tick. */
void cd_cpu_keep(struct cd *cd);

#endif
