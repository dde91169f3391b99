/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The number that `vm backup --since` takes. NBD exports have no place for a manifest, so the
 * number itself holds the position: it is the epoch, plus a hash of the change map's identity and
 * of the disks. With another map or other disks, the difference is no epoch that the map has
 * reached, and everything is copied.
 */
#ifndef PROTECT_ONCE_SINCE_H
#define PROTECT_ONCE_SINCE_H

#include "protect/engine/base.h"

/* Of a complete point; 1 to PR_ID_MASK. */
uint64_t pr_since_encode(const json_t *point);
/* Gives a new point the position that `since` stands for. False: there is none. */
bool pr_since_decode(json_t *point, uint64_t basis, uint64_t since);

#endif
