/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each run reports what goes wrong through expect(). */
#ifndef SIM_PROTECT_SIMULATOR_H
#define SIM_PROTECT_SIMULATOR_H

#include <stdbool.h>

extern unsigned long points_checked, failovers;
extern const char *wrong; /* the first failed expectation of this run, or NULL */

void expect(bool condition, const char *otherwise);

void cd_run(void);
void data_run(void);
void growth_run(void);
void history_run(void);
void sites_run(void);

#endif
