/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Deletes the checkpoints of NBD exports that have ended. Loop thread only. */
#ifndef CD_PROTECT_EXPORTS_H
#define CD_PROTECT_EXPORTS_H

struct cd;

/* On the node that keeps the schedules. */
void cd_exports_keep(struct cd *cd);

#endif
