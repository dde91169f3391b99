/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Planned shutdowns and Pacemaker's fences in the simulator. */
#ifndef TESTS_SIM_SHUTDOWN_H
#define TESTS_SIM_SHUTDOWN_H

#include "tests/sim/sim.h"

/* Values of the steps node-pause and node-resume, above their flag values 0 and 1. */
#define SIM_PAUSE_SHUTDOWN_DRAIN 2
#define SIM_PAUSE_SHUTDOWN_STOP	 3
#define SIM_RESUME_UNFENCE	 2

/* Adds planned reboots to some seeds, and makes half of all cuts Pacemaker's. */
void sim_shutdown_plan(struct plan *plan, uint64_t seed, uint32_t limit_ms);
void sim_shutdown_start(void);
/* False if the step is none of the three above. */
bool sim_shutdown_step(const struct plan_step *step);
/* Call once for each decision, in log order. */
void sim_shutdown_trace(const struct core_trace *trace);

#endif
