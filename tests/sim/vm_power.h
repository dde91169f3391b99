/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Operators pause, save and restart VMs; see vm_power.c. */
#ifndef TESTS_SIM_VM_POWER_H
#define TESTS_SIM_VM_POWER_H

#include "tests/sim/sim.h"

void sim_vm_power_reset(void);
void sim_vm_power_operate(uint8_t node);
void sim_vm_power_commit(uint8_t node);
/* Carries out VM_PAUSE: 0 or an errno. */
uint16_t sim_vm_power_pause(uint8_t node, uint32_t vm, const struct core_effect *fx);
void sim_vm_power_saved(uint8_t node, uint32_t vm, const struct core_effect *fx);
void sim_vm_power_restored(uint8_t node, uint32_t vm, const struct core_effect *fx);

#endif
