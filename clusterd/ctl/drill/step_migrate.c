/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One guest, whose memory does not compress, migrates live from the item's node to its subject. */
#include "clusterd/ctl/drill/pairs.h"
#include "clusterd/ctl/drill/worker.h"

#define REPLY_MS 30000

static void cpu_of(const json_t *node, struct cl_cpu *ret)
{
	if (cl_cpu_parse(ctl_text(node, "cpu"), ret) < 0)
		*ret = (struct cl_cpu){ 0 };
}

static json_t *items(struct drill *d)
{
	const json_t *nodes = json_object_get(d->view, "nodes");
	const unsigned count = (unsigned)json_array_size(nodes);
	struct drill_pair pairs[DRILL_PAIRS_MAX];
	struct cl_cpu cpus[CL_NODES_MAX] = { 0 };
	json_t *list = json_array();

	for (unsigned i = 0; i < count; i++)
		cpu_of(json_array_get(nodes, i), &cpus[i]);
	for (unsigned i = 0, n = drill_pairs_choose(cpus, count, pairs); i < n; i++)
		drill_item_add(list, ctl_text(json_array_get(nodes, pairs[i].from), "name"),
			       ctl_text(json_array_get(nodes, pairs[i].to), "name"));
	return list;
}

static bool migrate(struct drill *d, const char *guest, const char *to, char error[DRILL_ERROR_MAX])
{
	return drill_change(d,
			    json_pack("{s:s s:s s:s s:s}", "do", "vm-migrate", "name", guest, "to",
				      to, "method", "live"),
			    error);
}

/* The guest of the last item is used again if it is on the right node. */
static bool traveller_place(struct drill *d, char name[CL_NAME_MAX])
{
	char network[CL_NAME_MAX], error[DRILL_ERROR_MAX];
	const struct drill_guest_spec spec = {
		.node = d->item.node,
		.network = drill_network(d, network),
		.memory_mib =
			(unsigned)ctl_number(json_object_get(d->view, "options"), "memory_mib"),
	};
	const json_t *guest;

	EACH (guest, d->view, "guests")
		if (drill_guest_is_extra(guest) && ctl_is(guest, "node", spec.node) &&
		    ctl_is(guest, "state", "running") &&
		    !json_object_get(d->spoiled, ctl_text(guest, "name")))
			break;
	if (guest) {
		(void)snprintf(name, CL_NAME_MAX, "%s", ctl_text(guest, "name"));
	} else {
		drill_guests_delete(d, true);
		if (!drill_guest_start(d, &spec, name))
			return false;
	}
	return drill_residents_ensure(d) &&
	       (drill_guests_await(d, ctl_now_ms() + DRILL_START_MS, error) ||
		drill_find(d, CORE_FOUND_NO_GUEST, "%s", error));
}

/* The events after `since`; with -1 none, and only the ID of the newest. */
static json_t *events_get(struct drill *d, json_int_t since)
{
	json_t *reply;

	(void)ctl_ask(d->ctl,
		      json_pack("{s:s s:I s:i}", "do", "events", "since",
				since < 0 ? INT64_MAX : since, "max", 200),
		      REPLY_MS, &reply);
	return reply;
}

static void bandwidth_note(struct drill *d, const char *guest, json_int_t since)
{
	json_auto_t *events = events_get(d, since);
	const json_t *event;

	EACH (event, events, "events")
		if (ctl_is(event, "reason", "MIG_SWITCHED") && ctl_is(event, "name", guest) &&
		    ctl_number(event, "n2"))
			drill_figure(d, CORE_FIGURE_BANDWIDTH,
				     ctl_number(event, "n1") / 125 / ctl_number(event, "n2"));
}

static void processors_compare(struct drill *d)
{
	struct cl_cpu from, to;
	char missing[128];

	cpu_of(drill_node(d, d->item.node), &from);
	cpu_of(drill_node(d, d->item.subject), &to);
	if (from.vendor == to.vendor && cl_cpu_missing(&to, &from, missing, sizeof(missing)))
		drill_find(d, CORE_FOUND_OLDER_PROCESSOR, "node %s lacks %s", d->item.subject,
			   missing);
}

static void answers_check(struct drill *d, const char *name)
{
	unsigned members = 0;
	const json_t *node;

	EACH (node, d->view, "nodes")
		if (ctl_is(node, "state", "up") && ctl_flag(drill_guest(d, name), "nic"))
			members |= 1u << ctl_number(node, "id");
	if (!drill_peers_await(d, name, members))
		drill_find(d, CORE_FOUND_NO_ANSWER, "after the migration to node %s",
			   d->item.subject);
}

static void migration_judge(struct drill *d, const char *name)
{
	json_auto_t *before = json_incref(json_object_get(d->journals, d->item.subject));
	json_auto_t *mark = events_get(d, -1);
	char error[DRILL_ERROR_MAX];
	const json_t *after;

	if (!migrate(d, name, d->item.subject, error)) {
		drill_find(d, CORE_FOUND_MIGRATION_FAILED, "%s", error);
		return;
	}
	bandwidth_note(d, name, ctl_number(mark, "newest"));
	if (!drill_guests_await(d, ctl_now_ms() + DRILL_START_MS, error))
		drill_find(d, CORE_FOUND_MIGRATION_FAILED, "%s", error);
	after = json_object_get(d->journals, d->item.subject);
	if (ctl_number(after, "arrivals") == ctl_number(before, "arrivals") + 1) /* no other VM's */
		drill_figure(
			d, CORE_FIGURE_DOWNTIME,
			(ctl_number(after, "downtime_us") - ctl_number(before, "downtime_us")) /
				1000);
	drill_disks_judge(d);
	answers_check(d, name);
	processors_compare(d);
}

static void run(struct drill *d)
{
	const char *const ends[] = { d->item.node, d->item.subject };
	char name[CL_NAME_MAX];

	if (!d->item.node[0]) {
		drill_find(d, CORE_FOUND_NO_PEER, "%s", "");
		return;
	}
	for (unsigned i = 0; i < CL_ARRAY_LEN(ends); i++)
		if (!ctl_is(drill_node(d, ends[i]), "state", "up"))
			drill_find(d, CORE_FOUND_NOT_READY, "node %s is %s", ends[i],
				   ctl_text(drill_node(d, ends[i]), "state"));
	if (!d->item.finding && traveller_place(d, name))
		migration_judge(d, name);
}

const struct drill_step drill_migrations = { items, run };
