/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See keeper.h.  The report is level-triggered: it is sent while the state says something else. */
#include "clusterd/health/keeper.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/core/node/health.h"
#include "clusterd/cpu/numa.h"
#include "clusterd/daemon.h"
#include "clusterd/health/checks.h"
#include "clusterd/host/host.h"
#include "clusterd/iscsi/logins.h"
#include "clusterd/system/node_file.h"
#include "common/cl_log.h"

#define EVERY_MS   5000u
#define LASTING_MS 15000u /* a shorter change is not reported */
#define REPORT_MS  2000u

static struct {
	struct cd_job job;
	char found[CORE_TEXT_MAX]; /* the worker's while the job runs */
	char warning[CORE_TEXT_MAX];
	bool settled; /* until then, a warning in the state is from before this process */
	uint64_t check_ms, report_ms, differs_ms;
	uint32_t memory_mib, found_mib;
	uint8_t numa_nodes, found_numa_nodes;
} keeper;

/* As many sentences as fit, and the number of the others. */
static void join(json_t *checks, char out[CORE_TEXT_MAX])
{
	static const char more[] = "%s%u more: see `clusterctl validate`";
	size_t len = 0;
	unsigned left = 0;
	const char *check;
	json_t *list;

	out[0] = '\0';
	json_object_foreach(checks, check, list) for (size_t i = 0; i < json_array_size(list); i++)
	{
		const char *text = json_string_value(json_array_get(list, i));

		if (len + strlen(text) + sizeof(more) + 16 > CORE_TEXT_MAX)
			left++;
		else
			len += (size_t)snprintf(out + len, CORE_TEXT_MAX - len, "%s%s",
						len ? "; " : "", text);
	}
	if (left)
		(void)snprintf(out + len, CORE_TEXT_MAX - len, more, len ? "; " : "", left);
}

static void check_run(struct cd_job *job)
{
	json_auto_t *checks = NULL;

	cd_iscsi_logins_retry("", cd_now_ms());
	checks = cd_health_check("");
	join(checks, keeper.found);
	keeper.found_mib = cd_health_memory_mib();
	keeper.found_numa_nodes = (uint8_t)cd_numa_node_count();
}

static void check_done(struct cd_job *job)
{
	const uint64_t now_ms = cd_now_ms();

	keeper.check_ms = now_ms + EVERY_MS;
	keeper.memory_mib = keeper.found_mib;
	keeper.numa_nodes = keeper.found_numa_nodes;
	if (strcmp(keeper.found, keeper.warning) != 0) {
		if (!keeper.differs_ms)
			keeper.differs_ms = now_ms;
		if (now_ms - keeper.differs_ms < LASTING_MS)
			return;
		memcpy(keeper.warning, keeper.found, sizeof(keeper.warning));
		if (keeper.warning[0])
			cl_warning("this host: %s", keeper.warning);
		else
			cl_notice("all host warnings have cleared");
	}
	keeper.differs_ms = 0;
	keeper.settled = true;
}

static void on_answer(struct cd *cd, void *arg, int err, const struct core_answer *answer)
{
	keeper.report_ms = cd_now_ms() + REPORT_MS;
}

static void report(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	const struct core_node *self = &st->nodes[cd->self->id];
	const uint32_t offered_mib = core_offered_mib(st, keeper.memory_mib);
	const char *warning = keeper.settled ? keeper.warning : self->warning;
	struct core_command *cmd;

	if (st->level < CORE_LEVEL_R5 || !keeper.memory_mib || !self->seen ||
	    (self->memory_mib == offered_mib && strcmp(self->warning, warning) == 0 &&
	     strcmp(self->version, cd->version) == 0 && self->numa_nodes == keeper.numa_nodes) ||
	    !cd_host_status(cd).open)
		return;
	cmd = calloc(1, sizeof(*cmd));
	if (!cmd)
		return;
	cmd->kind = CORE_CMD_NODE_HEALTH;
	cmd->node = (uint8_t)cd->self->id;
	cmd->memory_mib = offered_mib;
	cmd->level = keeper.numa_nodes;
	(void)snprintf(cmd->name, sizeof(cmd->name), "%s", cd->version);
	(void)snprintf(cmd->text, sizeof(cmd->text), "%s", warning);
	keeper.report_ms = UINT64_MAX;
	cd_host_command(cd, cmd, 0, on_answer, NULL);
	free(cmd);
}

void cd_health_keep(struct cd *cd)
{
	if (cd_now_ms() >= keeper.check_ms) {
		keeper.check_ms = UINT64_MAX;
		keeper.job = (struct cd_job){ .run = check_run, .done = check_done };
		cd_pool_submit(cd->work, &keeper.job);
	}
	if (cd_now_ms() >= keeper.report_ms)
		report(cd);
}

const char *cd_health_warning(void)
{
	return keeper.warning;
}
