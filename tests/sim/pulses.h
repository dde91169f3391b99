/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fast failover in the simulator: pulses.c has the model, pulses_plan.c the faults. */
#ifndef TESTS_SIM_PULSES_H
#define TESTS_SIM_PULSES_H

#include "tests/sim/sim.h"

/* From this seed on, every world is a brief one about fast failover. */
#define SIM_PULSE_SEEDS 5000000000ull
/* By then such a cluster is built, and its channels have been calm. */
#define SIM_PULSES_READY_MS 24000u

/* Adds pulsed and its faults to an ordinary plan. */
void sim_pulses_plan_add(struct plan *plan);
void sim_pulses_plan_brief(struct plan *plan);

void sim_pulses_start(void);
void sim_pulses_event(const struct sim_event *ev);
void sim_pulses_step(const struct plan_step *step, uint8_t node);
/* clusterd's timer: exchanges the view and the terms. */
void sim_pulses_timer(uint8_t node);
void sim_pulses_enforce(uint8_t node, bool enforced);
void sim_pulses_power_off(uint8_t node);
/* Whether VMs may execute, given that the long lease holds or not. */
bool sim_pulses_permit(uint8_t node, bool long_lease);

#endif
