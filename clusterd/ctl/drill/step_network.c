/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One guest on each node, on the item's network: each must be answered by all the others. */
#include "clusterd/core/network/syntax.h"
#include "clusterd/ctl/drill/worker.h"

#define ANSWER_MS 45000 /* a switch port without PortFast forwards after 30 s */

static unsigned peers_of(const struct drill *d, const char *guest)
{
	return (unsigned)ctl_number(drill_guest_record(d, drill_guest(d, guest)), "peers");
}

bool drill_peers_await(struct drill *d, const char *guest, unsigned members)
{
	const long end_ms = ctl_now_ms() + ANSWER_MS;

	while (members & ~peers_of(d, guest)) {
		if (!drill_wait(d, end_ms))
			return false;
		(void)drill_journal_read(d, ctl_text(drill_guest(d, guest), "node"));
	}
	return true;
}

static json_t *items(struct drill *d)
{
	const char *list = ctl_text(json_object_get(d->view, "options"), "network");
	json_t *networks = json_array();
	char word[CORE_WORD_MAX];

	while (core_word_next(&list, ", ", word))
		drill_item_add(networks, "", word);
	return networks;
}

/* Names the node whose guest reaches the fewest others. */
static void failure_name(struct drill *d, const json_t *view, char guests[][CL_NAME_MAX])
{
	const json_t *node, *worst = NULL;
	char error[DRILL_ERROR_MAX];
	int fewest = CL_NODES_MAX;

	(void)drill_journals_read(d, error);
	EACH (node, view, "nodes") {
		const int count = __builtin_popcount(peers_of(d, guests[ctl_number(node, "id")]));

		if (count < fewest) {
			fewest = count;
			worst = node;
		}
	}
	drill_find(d, CORE_FOUND_NO_ANSWER, "the guest on node %s is answered by %d of %zu others",
		   ctl_text(worst, "name"), fewest,
		   json_array_size(json_object_get(view, "nodes")) - 1);
}

/* No guest can be started on a node whose own probes have found the network cut off. */
static void probes_judge(struct drill *d)
{
	json_auto_t *reply = NULL;
	const json_t *object, *node;

	(void)ctl_ask(d->ctl, ctl_request_new("network-list"), DRILL_START_MS, &reply);
	EACH (object, reply, "objects")
		EACH (node, object, "nodes")
			if (ctl_is(object, "name", d->item.subject) &&
			    ctl_is(node, "state", "unreachable"))
				drill_find(d, CORE_FOUND_NO_ANSWER, "node %s: %s",
					   ctl_text(node, "node"), ctl_text(node, "text"));
}

static bool guests_start(struct drill *d, const json_t *view, char guests[][CL_NAME_MAX],
			 unsigned *ret_members)
{
	char error[DRILL_ERROR_MAX];
	const json_t *node;

	EACH (node, view, "nodes") {
		const struct drill_guest_spec spec = { .node = ctl_text(node, "name"),
						       .network = d->item.subject };

		if (!drill_guest_start(d, &spec, guests[ctl_number(node, "id")]))
			return false;
		*ret_members |= 1u << ctl_number(node, "id");
	}
	return drill_guests_await(d, ctl_now_ms() + DRILL_START_MS, error) ||
	       drill_find(d, CORE_FOUND_NO_GUEST, "%s", error);
}

static void run(struct drill *d)
{
	json_auto_t *view = json_incref(d->view);
	char guests[CL_NODES_MAX + 1][CL_NAME_MAX];
	unsigned members = 0;
	const json_t *node;

	if (!d->item.subject[0] || json_array_size(json_object_get(view, "nodes")) < 2) {
		drill_find(d, d->item.subject[0] ? CORE_FOUND_NO_PEER : CORE_FOUND_NO_NETWORK, "%s",
			   "");
		return;
	}
	if (!guests_start(d, view, guests, &members)) {
		probes_judge(d);
		return;
	}
	drill_disks_judge(d);
	EACH (node, view, "nodes") {
		const json_int_t id = ctl_number(node, "id");

		if (!drill_peers_await(d, guests[id], members & ~(1u << id))) {
			failure_name(d, view, guests);
			return;
		}
	}
}

const struct drill_step drill_networks = { items, run };
