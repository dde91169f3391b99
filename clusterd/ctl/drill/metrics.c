/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The drill for Prometheus. */
#include "clusterd/ctl/drill/commands.h"
#include "clusterd/ctl/metrics.h"

/* For each step: whether the summary's `list` has it, or without a list when it last passed. */
static void steps_print(FILE *out, const json_t *summary, const char *name, const char *help,
			const char *list)
{
	const char *step;
	const json_t *passed_ms;

	ctl_metric_begin(out, name, help, "gauge");
	json_object_foreach(json_object_get(summary, "passes"), step, passed_ms)(void) fprintf(
		out, "%s{step=\"%s\"} %lld\n", name, step,
		list ? ctl_lists(summary, list, step) : json_integer_value(passed_ms) / 1000);
}

void ctl_drill_metrics_print(FILE *out, const json_t *summary)
{
	if (!summary)
		return;
	ctl_metric_begin(out, "holdfast_drill_running", "Whether a drill is running.", "gauge");
	(void)fprintf(out, "holdfast_drill_running %d\n", ctl_is(summary, "state", "running"));
	steps_print(out, summary, "holdfast_drill_passed_timestamp_seconds",
		    "When the step last passed; 0: never.", NULL);
	steps_print(out, summary, "holdfast_drill_failed", "Whether the step has a failed result.",
		    "failed_steps");
	steps_print(out, summary, "holdfast_drill_outdated",
		    "Whether nodes, LUNs or firmware have changed since the step passed.",
		    "outdated_steps");
}
