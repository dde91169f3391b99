/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Commands for the VM "db" at one of the two sites. */
#ifndef SIM_PROTECT_SITE_FLOW_H
#define SIM_PROTECT_SITE_FLOW_H

#include "clusterd/core/timing.h"
#include "tests/sim/protect/simulator.h"

#define st (*site) /* the helpers then act on the site that was entered */
#include "tests/unit/clusterd/core_flow.h"

static inline const struct core_protect *record(unsigned at, uint8_t kind)
{
	return core_protect_find(site = &sites[at], kind, "db", NULL);
}

static inline struct core_command *action(unsigned at, uint8_t what, uint8_t kind)
{
	const struct core_protect *have = record(at, kind);
	struct core_command *cmd = flow_cmd(CORE_CMD_PROTECT, "db");

	core_protect_init(&cmd->protect, kind, "db", "peer");
	if (have)
		cmd->protect = *have;
	cmd->level = what;
	return cmd;
}

#endif
