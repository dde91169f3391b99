/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands `token` and `audit`. */
#ifndef CTL_ACCESS_H
#define CTL_ACCESS_H

struct ctl;

int ctl_token_create(struct ctl *ctl);
int ctl_token_list(struct ctl *ctl);
int ctl_token_revoke(struct ctl *ctl);
int ctl_audit(struct ctl *ctl);

#endif
