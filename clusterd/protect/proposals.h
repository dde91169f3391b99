/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The keeper's commands. A proposal may be dropped or lost; a later pass then repeats it. */
#ifndef CD_PROTECT_PROPOSALS_H
#define CD_PROTECT_PROPOSALS_H

#include "clusterd/core/core.h"

struct cd;

/* A CORE_CMD_PROTECT about this record; free() it. */
struct core_command *cd_protect_command(const struct cd *cd, uint8_t action,
					const struct core_protect *p);
/* Frees the command, which may be NULL. */
void cd_keeper_submit(struct cd *cd, struct core_command *cmd);
void cd_keeper_propose(struct cd *cd, uint8_t action, const struct core_protect *p);
bool cd_keeper_is_proposing(void);

#endif
