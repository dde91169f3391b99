/* SPDX-License-Identifier: GPL-2.0-or-later */
/* VM_INCOMING with the flag KEEP: the vmm of a planned failover (core/protect/arrival.c). */
#ifndef CD_EFFECT_ARRIVAL_H
#define CD_EFFECT_ARRIVAL_H

struct cd_effect;

void cd_effect_vm_arrival(struct cd_effect *fx);

#endif
