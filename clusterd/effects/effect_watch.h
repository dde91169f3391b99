/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Progress and cancellation of an effect whose thread waits for csvd or a vmm. */
#ifndef CD_EFFECT_WATCH_H
#define CD_EFFECT_WATCH_H

#include <stdbool.h>

struct cd;
struct cd_effect;

/* True at most once a second, when the previous round has ended.  On the loop's thread. */
bool cd_effect_watch_due(void);
void cd_effect_watch(struct cd *cd, struct cd_effect *fx);

#endif
