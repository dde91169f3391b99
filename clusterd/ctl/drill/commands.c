/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The operator's commands.  A drill runs in the cluster: leaving a command does not end it. */
#include "clusterd/ctl/drill/commands.h"

#include <poll.h>
#include <unistd.h>

#define REPLY_MS 60000
#define POLL_MS	 1000

static int options_add(const struct ctl *ctl, json_t *request)
{
	ctl_request_set(request, "steps", ctl->steps);
	ctl_request_set(request, "network", ctl->network);
	ctl_request_set(request, "target", ctl->target);
	ctl_request_set(request, "idle_volumes", ctl->idle_volumes);
	ctl_request_flag(request, "disruptive", ctl->disruptive);
	ctl_request_flag(request, "plan", ctl->plan);
	return ctl_hardware_request(ctl, request);
}

/* Prints the run's results that are not in `shown` yet; with task 0 those of all runs. */
static void items_print(const json_t *results, json_int_t task, json_t *shown)
{
	const json_t *step, *item;

	for (size_t i = 0; (step = json_array_get(json_object_get(results, "steps"), i)); i++)
		for (size_t k = 0; (item = json_array_get(json_object_get(step, "items"), k));
		     k++) {
			json_auto_t *key =
				json_sprintf("%zu %lld %s %s", i, ctl_number(item, "task"),
					     ctl_text(item, "node"), ctl_text(item, "subject"));

			if ((task && ctl_number(item, "task") != task) ||
			    json_object_get(shown, json_string_value(key)))
				continue;
			json_object_set_new(shown, json_string_value(key), json_true());
			ctl_drill_item_print(
				step, item,
				k ? json_array_get(json_object_get(step, "items"), k - 1) : NULL);
		}
}

static void question_print(const json_t *current, bool takes_input)
{
	printf("\n%s.\nThen %s`clusterctl drill continue`; with --skip the step is not tested.\n",
	       ctl_text(current, "asks"), takes_input ? "press Enter, or run " : "run ");
}

/* Waits a moment, and passes an Enter on if the drill has asked for one. */
static void pause_take(struct ctl *ctl, bool asks)
{
	struct pollfd input = { .fd = asks ? STDIN_FILENO : -1, .events = POLLIN };
	json_auto_t *reply = NULL;
	char line[64];

	if (poll(&input, 1, POLL_MS) <= 0)
		return;
	if (read(STDIN_FILENO, line, sizeof(line)) > 0)
		(void)ctl_ask(ctl, ctl_request_new("drill-continue"), REPLY_MS, &reply);
	else
		(void)poll(NULL, 0, POLL_MS);
}

/* This node's clusterd is restarted and evicted by the drill, so no answer is no error. */
static int follow(struct ctl *ctl, json_int_t task)
{
	json_auto_t *shown = json_object(), *results = NULL;
	const bool takes_input = !ctl->json && isatty(STDIN_FILENO);
	char asked[CL_NAME_MAX] = "";

	do {
		const json_t *current;
		bool asks;

		json_decref(results);
		(void)ctl_ask(ctl, ctl_request_new("drill-show"), REPLY_MS, &results);
		current = json_object_get(results, "current");
		asks = ctl_text(current, "asks")[0];
		if (!ctl->json)
			items_print(results, task, shown);
		if (asks && !ctl->json && !ctl_is(current, "step", asked))
			question_print(current, takes_input);
		if (asks)
			(void)snprintf(asked, sizeof(asked), "%s", ctl_text(current, "step"));
		(void)fflush(stdout);
		pause_take(ctl, asks && takes_input);
	} while (ctl_number(results, "task") < task || ctl_is(results, "state", "running"));
	if (ctl->json)
		(void)ctl_json(json_incref(results));
	else
		ctl_drill_summary_print(results);
	return ctl_is(results, "state", "passed") ? CTL_OK : CTL_FAILED;
}

int ctl_drill_run(struct ctl *ctl)
{
	json_auto_t *request = ctl_request_new("drill-run"), *reply = NULL;
	int rc = options_add(ctl, request);

	if (rc == CTL_OK && ctl->no_wait && !ctl->plan)
		return ctl_change(ctl, json_incref(request));
	if (rc == CTL_OK)
		rc = ctl_call(ctl, json_incref(request), REPLY_MS, &reply);
	if (rc != CTL_OK)
		return rc;
	if (!ctl->plan)
		return follow(ctl, ctl_number(reply, "job"));
	if (ctl->json)
		return ctl_json(json_incref(reply));
	ctl_drill_plan_print(reply);
	return CTL_OK;
}

int ctl_drill_show(struct ctl *ctl)
{
	json_auto_t *results = NULL, *shown = json_object();
	const int rc = ctl_call(ctl, ctl_request_new("drill-show"), REPLY_MS, &results);
	const json_t *step;

	if (rc != CTL_OK)
		return rc;
	if (ctl->follow)
		return follow(ctl, ctl_number(results, "task"));
	if (ctl->json)
		return ctl_json(json_incref(results));
	items_print(results, 0, shown);
	for (size_t i = 0; (step = json_array_get(json_object_get(results, "steps"), i)); i++)
		if (!json_array_size(json_object_get(step, "items")))
			printf("%-10s  not tested\n", ctl_text(step, "name"));
	ctl_drill_summary_print(results);
	if (ctl_text(results, "schedule")[0])
		printf("schedule: %s\n", ctl_text(results, "schedule"));
	if (ctl_text(json_object_get(results, "current"), "asks")[0])
		question_print(json_object_get(results, "current"), false);
	return CTL_OK;
}

int ctl_drill_report(struct ctl *ctl)
{
	json_t *request = ctl_request_new("drill-report");
	json_auto_t *reply = NULL;
	int rc;

	ctl_request_flag(request, "anonymous", ctl->anonymous);
	rc = ctl_call(ctl, request, REPLY_MS, &reply);
	if (rc == CTL_OK)
		rc = ctl_report_files_write(ctl, ctl->argv[0], json_object_get(reply, "report"),
					    ctl_text(reply, "html"));
	json_object_del(reply, "html");
	return rc == CTL_OK && ctl->json ? ctl_json(json_incref(reply)) : rc;
}

int ctl_drill_continue(struct ctl *ctl)
{
	json_t *request = ctl_request_new("drill-continue");

	ctl_request_flag(request, "skip", ctl->skip);
	return ctl_change(ctl, request);
}

int ctl_drill_cancel(struct ctl *ctl)
{
	return ctl_change(ctl, ctl_request_new("drill-cancel"));
}

int ctl_drill_schedule(struct ctl *ctl)
{
	json_auto_t *request =
		json_pack("{s:s s:s}", "do", "drill-schedule", "schedule", ctl->argv[0]);
	const int rc =
		request ? options_add(ctl, request) : ctl_usage_error(ctl, "WHEN is not UTF-8");

	return rc == CTL_OK ? ctl_change(ctl, json_incref(request)) : rc;
}
