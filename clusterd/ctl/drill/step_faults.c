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

/* The node's path of this rank, or NULL.  Several LUNs share a path. */
static const char *path_at(const struct drill *d, const char *node, size_t rank)
{
	const json_t *facts = drill_journal(d, node, "node"), *path;

	EACH (path, facts, "paths")
		if (ctl_find(json_object_get(facts, "paths"), "path", ctl_text(path, "path")) ==
			    path &&
		    !rank--)
			return ctl_text(path, "path");
	return NULL;
}

/* The nodes take turns, because clusterd needs up to 30 s to use a returned path again. */
static json_t *path_items(struct drill *d)
{
	json_t *items = json_array();
	const json_t *node;

	for (size_t rank = 0, before = SIZE_MAX; before != json_array_size(items); rank++) {
		before = json_array_size(items);
		EACH (node, d->view, "nodes") {
			const char *path = path_at(d, ctl_text(node, "name"), rank);

			if (path || !rank)
				drill_item_add(items, ctl_text(node, "name"), path ? path : "");
		}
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

/* A node that does not use all its paths to the cluster's LUNs, or NULL.  only: NULL for any. */
static const char *degraded_node(struct drill *d, const char *only)
{
	json_auto_t *reply = NULL;
	const json_t *volume, *node;

	(void)ctl_ask(d->ctl, ctl_request_new("luns"), LUNS_MS, &reply);
	EACH (volume, d->view, "volumes") {
		const json_t *lun =
			ctl_find(json_object_get(reply, "luns"), "id", ctl_text(volume, "lun"));

		EACH (node, d->view, "nodes") {
			const char *name = ctl_text(node, "name");

			if (!ctl_flag(volume, "share") && (!only || !strcmp(name, only)) &&
			    !ctl_is(json_object_get(json_object_get(lun, "nodes"), name), "state",
				    "optimal"))
				return name;
		}
	}
	return NULL;
}

static bool paths_await(struct drill *d, const char *only, enum core_finding otherwise)
{
	const long end_ms = ctl_now_ms() + DRILL_START_MS;

	for (const char *node; (node = degraded_node(d, only)); (void)drill_wait(d, end_ms))
		if (ctl_now_ms() >= end_ms)
			return drill_find(d, otherwise, "a path of node %s is not in use", node);
	return true;
}

/* A path's return is checked before the node's next drop, and after the step's last. */
static bool path_drop(struct drill *d)
{
	const char *first = path_at(d, d->item.node, 0);
	const bool is_first = !first || !strcmp(first, d->item.subject);

	return has_other_paths(d) && drill_order_prepare(d, 0) &&
	       paths_await(d, d->item.node,
			   is_first ? CORE_FOUND_NOT_READY : CORE_FOUND_PATH_NOT_BACK) &&
	       drill_order_go(d);
}

static void path_run(struct drill *d)
{
	const json_t *noted;

	if (!d->has_begun && !path_drop(d))
		return;
	(void)fault_await(d);
	noted = drill_journal(d, d->item.node, "order");
	if (ctl_text(noted, "error")[0])
		drill_find(d, CORE_FOUND_NOT_READY, "the path cannot be dropped: %s",
			   ctl_text(noted, "error"));
	else if (json_is_false(json_object_get(noted, "continued")))
		drill_find(d, CORE_FOUND_NO_PATH_FAILOVER, "%s", "");
	drill_bystanders_judge(d, NULL);
	if (d->is_last)
		(void)paths_await(d, NULL, CORE_FOUND_PATH_NOT_BACK);
}

const struct drill_step drill_paths = { path_items, path_run };
