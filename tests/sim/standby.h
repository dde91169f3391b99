/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fault-tolerant VMs; see standby.c. */
#ifndef TESTS_SIM_STANDBY_H
#define TESTS_SIM_STANDBY_H

#include "tests/sim/sim.h"

#define SIM_STANDBY_SEEDS                                                                          \
	4000000000ull /* from here up to SIM_PULSE_SEEDS, every world has them                     \
		       */

void sim_standby_plan(struct plan *plan);
void sim_standby_reset(void);
void sim_standby_operate(uint8_t node);
/* STANDBY_SYNC and STANDBY_RELEASE. */
uint16_t sim_standby_do(uint8_t node, uint32_t vm, const struct core_effect *fx);
/* The standby there is told to run. */
void sim_standby_promote(uint8_t node, uint32_t vm);
/* What is not yet as it should be after healing, or NULL. */
const char *sim_standby_waits(const struct core_vm *vm);

#endif
