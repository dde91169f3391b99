/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Watches this node's host, and reports to the cluster.  Loop thread. */
#ifndef CD_HEALTH_KEEPER_H
#define CD_HEALTH_KEEPER_H

struct cd;

/* Call it often, on a member of a cluster. */
void cd_health_keep(struct cd *cd);
/* This node's warnings in one line, or "".  Known also without quorum, and at any level. */
const char *cd_health_warning(void);

#endif
