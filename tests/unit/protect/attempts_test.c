/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pr_vm_attempts(): what ends the wait for a VM that is busy. */
#undef NDEBUG
#include <assert.h>

#include "protect/worker/worker.h"

static const char *view; /* clusterd's reply; NULL: it is restarting */
static int calls;

int __wrap_cd_task_call(const json_t *request, int timeout_ms, json_t **ret_reply);
int __wrap_cd_task_call(const json_t *request, int timeout_ms, json_t **ret_reply)
{
	calls++;
	if (!view)
		return -ECONNREFUSED;
	*ret_reply = json_loads(view, 0, NULL);
	return 0;
}

static int busy_once(void *arg)
{
	return calls ? 0 : pr_fail(-EAGAIN, "a merge runs");
}

static int outcome(const char *reply)
{
	view = reply;
	calls = 0;
	return pr_vm_attempts("db", busy_once, NULL);
}

int main(void)
{
	assert(outcome("{\"ok\":true, \"vm\":{\"state\":\"running\"}, \"here\":true}") == 0);
	assert(outcome("{\"ok\":true, \"vm\":{\"state\":\"running\"}, \"here\":false}") == -EXDEV);
	assert(outcome(NULL) == 0 && calls == 1);
	return 0;
}
