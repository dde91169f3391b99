/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Removes what deleted and renamed VMs have left in this node's run directory and cgroup tree. */
#ifndef CD_LEFTOVERS_H
#define CD_LEFTOVERS_H

struct cd;

/* From the timer. */
void cd_leftovers_keep(struct cd *cd);

#endif
