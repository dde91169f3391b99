/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For request_fuzz.c: the parts of clusterd/protect that start processes or use the log. */
#include <stdlib.h>
#include <string.h>

#include "clusterd/protect/keeper.h"

struct core_command *cd_protect_command(const struct cd *cd, uint8_t action,
					const struct core_protect *p)
{
	struct core_command *cmd = calloc(1, sizeof(*cmd));

	if (!cmd)
		abort();
	*cmd = (struct core_command){
		.kind = CORE_CMD_PROTECT, .level = action, .node = 1, .protect = *p
	};
	memcpy(cmd->name, p->name, sizeof(cmd->name));
	return cmd;
}

uint8_t cd_protect_runner(const struct core_state *st, const struct core_vm *vm)
{
	return 1;
}

bool cd_protect_tracks(const struct core_state *st, const char *vm)
{
	return false;
}
