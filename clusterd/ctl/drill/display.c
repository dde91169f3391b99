/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The drill as text. */
#include "clusterd/ctl/drill/commands.h"

static void list_print(const char *before, const json_t *summary, const char *key)
{
	const json_t *list = json_object_get(summary, key);

	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *word = json_string_value(json_array_get(list, i));

		printf("%s%s", i ? ", " : before, strcmp(word, "luns") != 0 ? word : "LUNs");
	}
}

void ctl_drill_summary_print(const json_t *summary)
{
	char when[32];

	if (!summary)
		return;
	printf("drill: ");
	if (ctl_is(summary, "state", "never")) {
		printf("never run (`clusterctl drill --plan`)\n");
		return;
	}
	if (ctl_is(summary, "state", "running"))
		printf("running since %s; ", ctl_time(summary, "started_ms", "", when));
	else if (!ctl_is(summary, "state", "passed"))
		printf("%s at %s; ", ctl_text(summary, "state"),
		       ctl_time(summary, "ended_ms", "", when));
	printf("last passed %s", ctl_time(summary, "passed_ms", "never", when));
	list_print(" with the steps ", summary, "passed_steps");
	list_print("; FAILED: ", summary, "failed_steps");
	list_print("; changed since: ", summary, "changed");
	list_print("; repeat: ", summary, "outdated_steps");
	printf("\n");
}

void ctl_drill_item_print(const json_t *step, const json_t *item, const json_t *previous)
{
	const bool has_both = ctl_text(item, "node")[0] && ctl_text(item, "subject")[0];
	char what[2 * CL_NAME_MAX + 8];

	(void)snprintf(what, sizeof(what), "%s%s%s", ctl_text(item, "node"),
		       !has_both			 ? ""
		       : ctl_is(step, "name", "migrate") ? " to "
							 : " ",
		       ctl_text(item, "subject"));
	printf("%-10s  %-10s  %-16s  %s\n", ctl_text(step, "name"),
	       ctl_is(item, "result", "fail")	? "FAIL"
	       : ctl_is(item, "result", "pass") ? "pass"
						: "not tested",
	       what, ctl_text(item, "figures_text"));
	if (ctl_text(item, "cause")[0] && ctl_is(previous, "cause", ctl_text(item, "cause")) &&
	    ctl_is(previous, "details", ctl_text(item, "details")))
		printf("    As above.\n");
	else if (ctl_text(item, "cause")[0])
		printf("    %s%s%s.\n    %s.\n", ctl_text(item, "cause"),
		       ctl_text(item, "details")[0] ? ": " : "", ctl_text(item, "details"),
		       ctl_text(item, "remedy"));
	else if (ctl_text(item, "details")[0])
		printf("    %s\n", ctl_text(item, "details"));
}

void ctl_drill_plan_print(const json_t *plan)
{
	const json_t *step;

	for (size_t i = 0; (step = json_array_get(json_object_get(plan, "steps"), i)); i++) {
		printf("%s (%s): %s.\n    Risk: %s.\n", ctl_text(step, "name"),
		       ctl_is(step, "kind", "operator") ? "by the operator"
							: ctl_text(step, "kind"),
		       ctl_text(step, "does"), ctl_text(step, "risk"));
		if (ctl_text(step, "refusal")[0])
			printf("    Would be refused: %s.\n", ctl_text(step, "refusal"));
	}
}
