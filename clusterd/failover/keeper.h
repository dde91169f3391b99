/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs pulsed, and carries terms and views between it and the replica. Loop thread. */
#ifndef CD_FAILOVER_KEEPER_H
#define CD_FAILOVER_KEEPER_H

#include "clusterd/pulse/view.h"

struct cd;

/* Before cd_host_timer(), and before a new membership, which may be a hurried one. */
void cd_failover_keep(struct cd *cd);
/* The committed state has changed. */
void cd_failover_changed(struct cd *cd);
/* As last read; zeros if pulsed has never run. */
const struct pulse_view *cd_failover_view(void);

#endif
