/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each returns what went wrong, or NULL. */
#ifndef SIM_PROTECT_SIMULATOR_H
#define SIM_PROTECT_SIMULATOR_H

extern unsigned long points_checked, failovers;

const char *cd_run(void);
const char *data_run(void);
const char *growth_run(void);
const char *history_run(void);
const char *sites_run(void);

#endif
