/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The owner role of an attached volume, and its end. */
#ifndef CSV_ROLE_H
#define CSV_ROLE_H

#include "csv/vol.h"

int csvd_own(struct csv_vol *v, uint64_t term, uint32_t members, bool fresh, char *error);
int csvd_release(struct csv_vol *v, uint64_t term, char *error);
/* Takes over the table (malloc'ed); an older one than there is changes nothing. 0 or -ENOMEM. */
int csvd_grants(struct csv_vol *v, struct csv_grants *grants);
/* Nothing may be written from here any more.  Any thread; the second call does nothing. */
void csvd_down(struct csv_vol *v, const char *reason);
/* The same in a thread of its own, for a caller that holds locks. */
void csvd_down_start(struct csv_vol *v, const char *reason);
/* Once in a while: tries again what failed, and sees whether a lost path is back. */
void csvd_tick(struct csvd *d);
/* The LUN is lost to this node: the owner role, if any, stops serving, and is then unmounted. */
void csvd_owner_abandon(struct csv_vol *v);
void csvd_owner_drop(struct csv_vol *v);

#endif
