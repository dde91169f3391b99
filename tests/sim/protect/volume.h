/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine/storage.h in memory, with power cuts and a full volume. The fuzzer uses it too. */
#ifndef SIM_PROTECT_VOLUME_H
#define SIM_PROTECT_VOLUME_H

#include "protect/engine/store.h"

#define SECTOR 512ul

extern unsigned sim_random;
/* That many changes succeed; 0: all. -EIO then lasts until the power cut. */
extern unsigned volume_fails_in;
extern int volume_failure;
#define VOLUME_RESERVE (16ul << 20)

/* 0: the volume never fills. Another VM's incomplete first copy has `volume_other_copy` of it. */
extern size_t volume_bytes, volume_other_copy;
extern unsigned long volume_state_writes;

size_t volume_free(void);
unsigned pick(size_t count);
void volume_reset(void);
/* Each sector that was not synced is either old or new. */
void volume_power_cut(void);
void volume_damage(const char *name, uint64_t offset);

#endif
