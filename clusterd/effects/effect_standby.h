/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The effects on the primary of a fault-tolerant VM.  A standby starts like a migration's target.
 */
#ifndef CD_EFFECT_STANDBY_H
#define CD_EFFECT_STANDBY_H

struct cd_effect;

void cd_effect_standby_sync(struct cd_effect *fx);
void cd_effect_standby_release(struct cd_effect *fx);

#endif
