/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See tolerance.h. */
#include "clusterd/ctl/tolerance.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/table.h"

#define STATUS_MS 10000

const char *ctl_vm_state_text(const json_t *vm)
{
	const char *phase = ctl_text(json_object_get(vm, "migration"), "phase");

	return strcmp(phase, "takeover") == 0 ? "failing-over" : ctl_text(vm, "state");
}

const char *ctl_tolerance_text(const json_t *vm, char out[CTL_TOLERANCE_TEXT_MAX])
{
	const json_t *tolerance = json_object_get(vm, "tolerance");
	const time_t seconds = ctl_number(tolerance, "since_ts_ms") / 1000;
	const char *cost = ctl_text(tolerance, "cost");
	char since[32] = "";
	struct tm tm;

	if (seconds && localtime_r(&seconds, &tm))
		(void)strftime(since, sizeof(since), "since %F %T ", &tm);
	snprintf(out, CTL_TOLERANCE_TEXT_MAX, "%s%s%s%s", since, ctl_text(tolerance, "reason"),
		 cost[0] ? "; " : "", cost);
	return out;
}

void ctl_tolerance_print(const json_t *vms)
{
	static const char *const heads[] = { "VM", "FAULT TOLERANCE" };
	struct ctl_table table = { .heads = heads, .columns = CL_ARRAY_LEN(heads) };
	char text[CTL_TOLERANCE_TEXT_MAX];
	bool any = false;

	for (size_t i = 0; i < json_array_size(vms); i++) {
		if (!ctl_tolerance_text(json_array_get(vms, i), text)[0])
			continue;
		ctl_table_add(&table, "%s", ctl_text(json_array_get(vms, i), "name"));
		ctl_table_add(&table, "%s", text);
		any = true;
	}
	if (!any)
		return;
	putchar('\n');
	ctl_table_print(&table, stdout);
}

void ctl_tolerance_cost_print(struct ctl *ctl, const char *name)
{
	json_auto_t *status = NULL;
	const char *cost;

	if (ctl_call(ctl, json_pack("{s:s s:s}", "do", "status", "vm", name), STATUS_MS, &status) !=
	    CTL_OK)
		return;
	cost = ctl_text(
		json_object_get(json_array_get(json_object_get(status, "vms"), 0), "tolerance"),
		"cost");
	if (cost[0])
		printf("  cost of the fault tolerance: %s\n", cost);
}
