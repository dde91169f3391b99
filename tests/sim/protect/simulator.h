/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each run reports what goes wrong through expect(). */
#ifndef SIM_PROTECT_SIMULATOR_H
#define SIM_PROTECT_SIMULATOR_H

#include <stdbool.h>

#include "clusterd/core/core.h"

extern struct core_state sites[2]; /* too large for each run to have its own */
extern unsigned long points_checked, failovers;
extern const char *wrong; /* the first failed expectation of this run, or NULL */

void expect(bool condition, const char *otherwise);

void arrival_run(void);
void cd_run(void);
void chunks_run(void);
void data_run(void);
void drill_run(void);
void exports_run(void);
void growth_run(void);
void history_run(void);
void recurring_run(void);
void settle_run(void);
void sites_run(void);

#endif
