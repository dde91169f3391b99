/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine/storage.h in memory, with power cuts and a full volume. The fuzzer uses it too. */
#ifndef SIM_PROTECT_VOLUME_H
#define SIM_PROTECT_VOLUME_H

#include "clusterd/protect/engine/store.h"

#define SECTOR 512ul

extern unsigned sim_random;
/* That many changes succeed; 0: all. -EIO then lasts until the power cut. */
extern unsigned volume_fails_in;
extern int volume_failure;

unsigned pick(size_t count);
void volume_reset(void);
/* Each sector that was not synced is either old or new. */
void volume_power_cut(void);
void volume_damage(const char *name, uint64_t offset);

#endif
