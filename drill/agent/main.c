/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Follows the drill's order in the replicated state; see agent.h.  clusterd starts this program. */
#include <poll.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/param.h>

#include "clusterd/drill/drill.h"
#include "clusterd/system/ipc_qb.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/watchdog.h"
#include "clusterd/vms/console.h"
#include "common/cl_cleanup.h"
#include "common/cl_tcp.h"
#include "drill/agent/agent.h"

#define POLL_MS	    400
#define REQUEST_MS  5000
#define BURST_MAX_S 45	     /* a guest's disk keeps the stamps of a minute of burst */
#define ORPHANED_MS 1800000u /* without clusterd, which starts another agent when it returns */

/* NULL: clusterd does not answer. */
static json_t *view_get(void)
{
	static struct cd_ipc_client *client;
	json_auto_t *request = json_pack("{s:s s:b}", "do", "drill-state", "brief", 1);
	json_t *view = NULL;

	if (!client && cd_ipc_client_connect(NULL, REQUEST_MS, &client) < 0)
		return NULL;
	if (cd_ipc_client_call(client, request, REQUEST_MS, &view) < 0) {
		cd_ipc_client_free(client);
		client = NULL;
	}
	if (ctl_flag(view, "ok"))
		return view;
	json_decref(view);
	return NULL;
}

/* A copy of the journal's order. */
static json_t *noted_order(void)
{
	json_t *order = json_deep_copy(json_object_get(journal_lock(), "order"));

	journal_unlock();
	return order;
}

static void journal_set(const char *key, json_t *value)
{
	json_object_set_new(journal_lock(), key, value);
	journal_unlock();
}

/* What the worker needs to plan its steps. */
static void node_describe(const json_t *view)
{
	journal_set("node",
		    json_pack("{s:o s:o s:o* s:b s:b}", "paths", paths_list(view), "daemons",
			      daemons_list(), "watchdogs", cd_watchdogs_read("/sys"), "wdmd",
			      daemon_runs("wdmd"), "pacemaker", daemon_runs("pacemakerd")));
}

/* An eviction must meet writes in flight, on the victim and on the survivors. */
static void guests_hurry(const json_t *order, const json_t *noted)
{
	const char seconds = (char)MIN(ctl_number(order, "hold_ms") / 1000, BURST_MAX_S);
	const json_t *unused;
	const char *guest;

	json_object_foreach(json_object_get(noted, "guests"), guest, unused)
	{
		CL_CLEANUP_CLOSE int fd = cd_console_local(guest, CD_LINE_SERIAL);

		(void)cl_socket_send(fd, &seconds, 1);
	}
	journal_note("hurried", json_true());
}

static void order_act(const json_t *view, const json_t *order, const json_t *noted)
{
	const char *subject = ctl_text(order, "subject");

	/* Stored first: after a reset the order is still there, and must not be repeated. */
	journal_note("acted_ms", json_integer(wall_ms()));
	journal_store();
	if (ctl_is(order, "step", "daemons"))
		daemon_restart(subject);
	else if (ctl_is(order, "step", "paths"))
		path_drop(view, subject, json_object_get(noted, "guests"));
	else if (ctl_is(order, "step", "evict"))
		node_hang(view);
	else if (ctl_is(order, "step", "watchdog"))
		watchdog_starve();
	journal_note("ended", json_true());
}

/* An agent that died in its action has left the node disturbed. */
static void order_undo(const json_t *view)
{
	json_auto_t *noted = noted_order();

	if (!ctl_number(noted, "acted_ms") || ctl_flag(noted, "ended"))
		return;
	daemons_continue();
	path_restore(view, ctl_text(noted, "subject"));
	journal_note("ended", json_true());
}

static void signs_compare(const json_t *view)
{
	static json_t *before, *seen;
	static json_int_t id;
	json_auto_t *paths = paths_list(view);
	json_t *now = signs_read(paths), *value;
	const char *what;

	if (id != ctl_number(json_object_get(view, "order"), "id")) {
		id = ctl_number(json_object_get(view, "order"), "id");
		json_decref(seen);
		seen = json_object();
	} else {
		json_object_foreach(before, what,
				    value) if (!json_equal(value, json_object_get(now, what)))
			json_object_set_new(seen, what, json_true());
	}
	json_decref(before);
	before = now;
	journal_note("signs", json_copy(seen));
}

static void order_follow(const json_t *view)
{
	const json_t *order = json_object_get(view, "order");
	json_auto_t *noted = noted_order();

	if (!json_is_object(order))
		return;
	if (ctl_number(order, "id") > ctl_number(noted, "id")) {
		json_decref(noted);
		noted = json_pack("{s:I s:s s:o}", "id", ctl_number(order, "id"), "subject",
				  ctl_text(order, "subject"), "guests", listener_mark());
		node_describe(view);
		journal_set("order", json_deep_copy(noted));
		journal_store();
	}
	if (ctl_number(order, "id") != ctl_number(noted, "id"))
		return; /* this node's state is behind */
	if (ctl_is(order, "step", "evict") && ctl_is(order, "phase", "go") &&
	    !ctl_flag(noted, "hurried"))
		guests_hurry(order, noted);
	if (ctl_flag(order, "asks"))
		signs_compare(view);
	else if (ctl_is(order, "phase", "go") && ctl_is(order, "node", ctl_text(view, "self")) &&
		 !ctl_number(noted, "acted_ms") && !ctl_number(noted, "died_ms"))
		order_act(view, order, noted);
}

/* clusterd holds the lock for a moment when it looks for an agent. */
static bool is_only_agent(void)
{
	char path[CD_PATH_MAX];
	int fd;

	cd_path(path, sizeof(path), CD_DIR_RUN, CD_DRILL_LOCK);
	fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
	for (unsigned tries = 0; fd >= 0 && tries < 5; tries++) {
		if (flock(fd, LOCK_EX | LOCK_NB) == 0)
			return true;
		(void)poll(NULL, 0, 100);
	}
	return false;
}

int main(void)
{
	json_t *view = is_only_agent() ? view_get() : NULL;
	const json_int_t task = ctl_number(view, "task");
	uint64_t heard_ms = cl_now_ms();

	if (!ctl_is(view, "state", "running")) {
		json_decref(view);
		return 1;
	}
	(void)signal(SIGPIPE, SIG_IGN);
	journal_open(task);
	order_undo(view);
	node_describe(view);
	listener_start();
	while (view ? ctl_is(view, "state", "running") && ctl_number(view, "task") == task
		    : cl_now_ms() < heard_ms + ORPHANED_MS) {
		if (view) {
			listener_settle(ctl_number(view, "result_count"));
			order_follow(view);
			heard_ms = cl_now_ms();
		}
		json_decref(view);
		(void)poll(NULL, 0, POLL_MS);
		view = view_get();
	}
	if (view)
		journal_close();
	json_decref(view);
	_exit(0);
}
