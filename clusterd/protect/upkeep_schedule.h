/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When a repository is pruned, verified and copied: the functions of those rows in routines.c. */
#ifndef CD_PROTECT_UPKEEP_SCHEDULE_H
#define CD_PROTECT_UPKEEP_SCHEDULE_H

#include "clusterd/protect/routines.h"

bool cd_target_is_repository(const struct core_state *st, const struct core_protect *target);
/* A job writes to the repository. A cluster that only restores from one never prunes it. */
bool cd_target_is_pruned(const struct core_state *st, const struct core_protect *target);
bool cd_target_has_object_lock(const struct core_state *st, const struct core_protect *target);
bool cd_job_has_copy(const struct core_state *st, const struct core_protect *job);

uint64_t cd_upkeep_lock_due_ms(const struct cd_routine_turn *turn);
uint64_t cd_upkeep_prune_due_ms(const struct cd_routine_turn *turn);
uint64_t cd_upkeep_verify_due_ms(const struct cd_routine_turn *turn);
uint64_t cd_upkeep_copy_due_ms(const struct cd_routine_turn *turn);

#endif
