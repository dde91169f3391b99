/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Faults that no guest may notice: the restart of a daemon, and the loss of a path. */
#include "clusterd/ctl/drill/worker.h"

#define LUNS_MS 60000

static json_t *daemon_items(struct drill *d)
{
	json_t *items = json_array();
	const json_t *node, *daemon;

	EACH (node, d->view, "nodes") {
		const json_t *facts = drill_journal(d, ctl_text(node, "name"), "node");

		EACH (daemon, facts, "daemons")
			drill_item_add(items, ctl_text(node, "name"), json_string_value(daemon));
		if (!json_array_size(json_object_get(facts, "daemons")))
			drill_item_add(items, ctl_text(node, "name"), "");
	}
	return items;
}

/* False: the item has a finding already, or the agent's fault did not end. */
static bool fault_await(struct drill *d)
{
	const bool ended = drill_action_await(d, ctl_now_ms() + DRILL_START_MS);

	if (drill_recovery_await(d, ctl_now_ms() + DRILL_START_MS) && !ended)
		drill_find(d, CORE_FOUND_NOT_READY, "the agent has not carried the step out");
	return !d->item.finding;
}

static void daemon_run(struct drill *d)
{
	const char *error;

	if (!d->has_begun &&
	    !(drill_order_prepare(d, 0) &&
	      (d->item.subject[0] || drill_find(d, CORE_FOUND_NOT_READY, "no daemon was found")) &&
	      drill_order_go(d)))
		return;
	(void)fault_await(d);
	error = ctl_text(drill_journal(d, d->item.node, "order"), "error");
	if (error[0])
		drill_find(d, CORE_FOUND_DAEMON_FAILED, "%s", error);
	drill_bystanders_judge(d, NULL);
}

const struct drill_step drill_daemons = { daemon_items, daemon_run };

static json_t *path_items(struct drill *d)
{
	json_t *items = json_array();
	const json_t *node, *path;

	EACH (node, d->view, "nodes") {
		const json_t *facts = drill_journal(d, ctl_text(node, "name"), "node");
		const json_t *paths = json_object_get(facts, "paths");

		EACH (path, facts, "paths")
			if (ctl_find(paths, "path", ctl_text(path, "path")) == path)
				drill_item_add(items, ctl_text(node, "name"),
					       ctl_text(path, "path"));
		if (!json_array_size(paths))
			drill_item_add(items, ctl_text(node, "name"), "");
	}
	return items;
}

static bool has_other_paths(struct drill *d)
{
	const json_t *facts = drill_journal(d, d->item.node, "node"), *path, *other;

	if (!d->item.subject[0])
		return drill_find(d, facts ? CORE_FOUND_NO_LUN : CORE_FOUND_NOT_READY, "%s", "");
	EACH (path, facts, "paths") {
		if (!ctl_is(path, "path", d->item.subject))
			continue;
		EACH (other, facts, "paths")
			if (ctl_is(other, "lun", ctl_text(path, "lun")) &&
			    !ctl_is(other, "path", d->item.subject))
				break;
		if (!other)
			return drill_find(d, CORE_FOUND_ONE_PATH, "%s", ctl_text(path, "lun"));
	}
	return true;
}

/* Whether the item's node uses all its paths to the cluster's LUNs. */
static bool paths_are_whole(struct drill *d)
{
	json_auto_t *reply = NULL;
	const json_t *volume;

	(void)ctl_ask(d->ctl, ctl_request_new("luns"), LUNS_MS, &reply);
	EACH (volume, d->view, "volumes") {
		const json_t *lun =
			ctl_find(json_object_get(reply, "luns"), "id", ctl_text(volume, "lun"));

		if (!ctl_flag(volume, "share") &&
		    !ctl_is(json_object_get(json_object_get(lun, "nodes"), d->item.node), "state",
			    "optimal"))
			return false;
	}
	return true;
}

static bool paths_await(struct drill *d, enum core_finding otherwise)
{
	const long end_ms = ctl_now_ms() + DRILL_START_MS;

	while (!paths_are_whole(d))
		if (!drill_wait(d, end_ms))
			return drill_find(d, otherwise, "a path of node %s is not in use",
					  d->item.node);
	return true;
}

static void path_run(struct drill *d)
{
	const json_t *noted;

	if (!d->has_begun && !(has_other_paths(d) && drill_order_prepare(d, 0) &&
			       paths_await(d, CORE_FOUND_NOT_READY) && drill_order_go(d)))
		return;
	(void)fault_await(d);
	noted = drill_journal(d, d->item.node, "order");
	if (ctl_text(noted, "error")[0])
		drill_find(d, CORE_FOUND_NOT_READY, "the path cannot be dropped: %s",
			   ctl_text(noted, "error"));
	else if (json_is_false(json_object_get(noted, "continued")))
		drill_find(d, CORE_FOUND_NO_PATH_FAILOVER, "%s", "");
	drill_bystanders_judge(d, NULL);
	(void)paths_await(d, CORE_FOUND_PATH_NOT_BACK);
}

const struct drill_step drill_paths = { path_items, path_run };
