/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The change map of a VM whose vmm is about to start. */
#ifndef CD_EFFECT_TRACK_H
#define CD_EFFECT_TRACK_H

#include "clusterd/effects/effect.h"

/* "track" of the vmm's configuration. */
json_t *cd_effect_track_config(const struct cd_effect *fx);
/* Deletes the map unless only vmms have written the disks. 0 or -errno. */
int cd_effect_track_verify(const struct cd_effect *fx);

#endif
