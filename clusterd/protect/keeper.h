/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What clusterd does for replicas and backups without being asked. Loop thread only. */
#ifndef CD_PROTECT_KEEPER_H
#define CD_PROTECT_KEEPER_H

#include "clusterd/core/core.h"
#include "clusterd/protect/proposals.h"

struct cd;

/* keeper.c, from the timer: permits, schedules and alarms. */
void cd_protect_keep(struct cd *cd);

/* roles.c: which long-lived workers this node needs. */
void cd_protect_roles_keep(struct cd *cd);
/* The node that reads the VM's disks; for NULL, the node that keeps the schedules. */
uint8_t cd_protect_runner(const struct core_state *st, const struct core_vm *vm);
bool cd_protect_tracks(const struct core_state *st, const char *vm);

#endif
