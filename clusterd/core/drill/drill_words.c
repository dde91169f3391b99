/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The names and texts of steps, findings and figures. */
#include <string.h>

#include "clusterd/core/drill/drill.h"

const struct core_drill_step_words *core_drill_step(unsigned step)
{
	static const struct core_drill_step_words steps[CORE_DRILL_STEPS] = {
#define CORE_DRILL_STEP(id, name, does, risk) { name, does, risk },
#include "clusterd/core/drill/steps.h"
#undef CORE_DRILL_STEP
	};

	return &steps[step];
}

unsigned core_drill_step_find(const char *name)
{
	unsigned step = 0;

	while (step < CORE_DRILL_STEPS && strcmp(core_drill_step(step)->name, name) != 0)
		step++;
	return step;
}

const struct core_finding_words *core_finding(unsigned finding)
{
	static const struct core_finding_words findings[CORE_FINDINGS] = {
#define CORE_FINDING(id, result, cause, remedy) { #id, CORE_DRILL_##result, cause, remedy },
#include "clusterd/core/drill/findings.h"
#undef CORE_FINDING
	};

	return &findings[finding];
}

const struct core_figure_words *core_figure(unsigned figure)
{
	static const struct core_figure_words figures[CORE_FIGURES] = {
		[CORE_FIGURE_DOWNTIME] = { "downtime_ms", "downtime", "ms" },
		[CORE_FIGURE_BANDWIDTH] = { "bandwidth_mbit", "bandwidth", "Mbit/s" },
		[CORE_FIGURE_RESTART] = { "restart_ms", "restart", "ms" },
		[CORE_FIGURE_PREDICTED_RESTART] = { "predicted_restart_ms", "predicted", "ms" },
		[CORE_FIGURE_LONGEST_WRITE] = { "longest_write_ms", "longest write", "ms" },
		[CORE_FIGURE_RETURN] = { "return_ms", "node back after", "ms" },
		[CORE_FIGURE_WATCHDOG] = { "watchdog_ms", "reset after", "ms" },
		[CORE_FIGURE_PREDICTED_WATCHDOG] = { "predicted_watchdog_ms", "timeout", "ms" },
		[CORE_FIGURE_BACKUP] = { "backup_ms", "backup", "ms" },
		[CORE_FIGURE_RESTORE] = { "restore_ms", "restore", "ms" },
		[CORE_FIGURE_WRITES] = { "writes", "writes checked", "" },
	};

	return &figures[figure];
}
