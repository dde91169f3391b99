/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the steps of a plan: one priority after the other. A failed step does not stop the rest. */
#include "protect/worker/worker.h"

#define PARALLEL 8u

struct group {
	const json_t *steps;
	size_t ended, failed;
	char first_error[PR_PATH];
};

static void step_start(json_t *step)
{
	json_t *reply = NULL;
	const int rc = pr_call(json_incref(pr_get(step, "request")), &reply);

	json_object_set_new(step, "reply", rc < 0 ? pr_reply_new(rc) : reply);
}

static void step_await(struct group *g)
{
	const json_t *step = json_array_get(g->steps, g->ended++), *reply = pr_get(step, "reply");

	if ((pr_reply_check(reply) < 0 || pr_task_wait(reply) < 0) && !g->failed++)
		pr_print(g->first_error, "%s: %s", pr_text(step, "vm"), pr_error);
	printf("%s: %s\n", pr_text(step, "vm"), pr_error_line());
	pr_progress(g->ended, json_array_size(g->steps));
}

int pr_group_run(const char *name, const json_t *request)
{
	json_t *asked = json_deep_copy(request), *step;
	json_auto_t *plan = NULL;
	struct group g = { 0 };
	int rc;

	json_object_set_new(asked, "plan", json_true());
	rc = pr_call(asked, &plan);
	if (rc < 0)
		return rc;
	g.steps = pr_get(plan, "steps");
	for (size_t i = 0; (step = json_array_get(g.steps, i)); i++) {
		/* Guests that share the link for their memory would pause for longer. */
		const size_t parallel =
			pr_is(step, "method", "planned") || pr_is(step, "method", "restore-test")
				? 1
				: PARALLEL;

		while (i - g.ended >= parallel ||
		       strcmp(pr_text(step, "priority"),
			      pr_text(json_array_get(g.steps, g.ended), "priority")) != 0)
			step_await(&g);
		step_start(step);
	}
	while (g.ended < json_array_size(g.steps))
		step_await(&g);
	if (pr_get(plan, "finally"))
		rc = pr_change(json_incref(pr_get(plan, "finally")));
	if (g.failed)
		return pr_fail(-EIO, "%zu of %zu VMs failed; the first is %s", g.failed, g.ended,
			       g.first_error);
	if (rc < 0 && rc != -EBUSY) /* the schedule may have started the same task */
		return pr_fail(rc, "the VMs are done, but not the configuration: %s", pr_error);
	printf("%s: done for %zu VM%s\n", name, g.ended, g.ended == 1 ? "" : "s");
	return 0;
}
