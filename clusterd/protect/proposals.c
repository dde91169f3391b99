/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See proposals.h. */
#include "clusterd/protect/proposals.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/daemon.h"
#include "clusterd/host/host.h"

#define PROPOSALS_MAX 16u

static unsigned proposals;

struct core_command *cd_protect_command(const struct cd *cd, uint8_t action,
					const struct core_protect *p)
{
	struct core_command *cmd = calloc(1, sizeof(*cmd));

	if (!cmd)
		abort();
	cmd->kind = CORE_CMD_PROTECT;
	cmd->level = action;
	cmd->node = (uint8_t)cd->self->id;
	cmd->protect = *p;
	memcpy(cmd->name, p->name, sizeof(cmd->name));
	if (action == CORE_PROTECT_BACKUP_START)
		snprintf(cmd->text, sizeof(cmd->text), "{\"job\":\"%s\"}", p->other);
	return cmd;
}

static void answered(struct cd *cd, void *arg, int err, const struct core_answer *answer)
{
	proposals--;
}

void cd_keeper_submit(struct cd *cd, struct core_command *cmd)
{
	if (cmd && proposals < PROPOSALS_MAX) {
		proposals++;
		cd_host_command(cd, cmd, 0, answered, NULL);
	}
	free(cmd);
}

void cd_keeper_propose(struct cd *cd, uint8_t action, const struct core_protect *p)
{
	if (proposals < PROPOSALS_MAX)
		cd_keeper_submit(cd, cd_protect_command(cd, action, p));
}

bool cd_keeper_is_proposing(void)
{
	return proposals != 0;
}
