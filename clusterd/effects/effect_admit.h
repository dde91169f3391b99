/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node's admission to a LUN: its key on every path, and the choice of the path for the data.
 * Blocking.  Functions return 0, or -errno with one line in error.
 */
#ifndef CD_EFFECT_ADMIT_H
#define CD_EFFECT_ADMIT_H

#include "clusterd/effects/effect.h"
#include "clusterd/effects/effect_paths.h"
#include "scsi3pr/array.h"

/*
 * Registers the effect's key on all active and standby paths, and makes or verifies the
 * reservation.  Afterwards paths holds the registered paths, in the order of their ALUA states.
 * -ENOKEY: this incarnation was registered before (CORE_FLAG_HELD), and no longer is.
 */
int cd_admit_register(struct cd_effect *fx, struct cd_paths *paths, char *error, size_t cap_bytes);

/* Rescans the registered paths, and moves the one that is to carry the data to the front. */
int cd_admit_choose(struct cd_effect *fx, struct cd_paths *paths, char *error, size_t cap_bytes);

/* True if one of the paths can be fenced while others stay in use.  Logs why not. */
bool cd_admit_has_failover(const struct cd_effect *fx, const struct cd_paths *paths);

/* For `volume add`: tries path failover on the registered paths of a LUN that nobody uses. */
int cd_admit_try_failover(const struct cd_effect *fx, struct cd_paths *paths,
			  enum scsi3pr_trial *ret_trial, char *error, size_t cap_bytes);

#endif
