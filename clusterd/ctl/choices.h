/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands that show what an administrator can choose from. */
#ifndef CTL_CHOICES_H
#define CTL_CHOICES_H

struct ctl;

int ctl_schedule_preview(struct ctl *ctl);
int ctl_node_inventory(struct ctl *ctl);
int ctl_directory_show(struct ctl *ctl);

#endif
