/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Three ways to lose a node: its cluster software hangs, its power is cut, its watchdog expires. */
#include "clusterd/ctl/drill/worker.h"
#include "clusterd/system/watchdog.h"

#define REPLY_MS  660000 /* a fence device's longest answer */
#define LOSS_MS	  60000	 /* for the cluster to notice a power cut, and to restart the guests */
#define MARGIN_MS 5000
#define LATE_ACK_MS                                                                                \
	2000 /* after the key is gone, the last write's reply may still be on its way              \
	      */
#define TOLERANCE_MS 10000 /* of a watchdog */
#define POWER_TRIES  3u

static json_t *items(struct drill *d)
{
	json_t *list = json_array();
	const json_t *node;

	EACH (node, d->view, "nodes")
		drill_item_add(list, ctl_text(node, "name"), "");
	return list;
}

/* A node that hangs is not silent, so fast failover does not apply to an eviction. */
static json_int_t predicted_ms(struct drill *d)
{
	json_t *request = ctl_request_new("timing");
	json_auto_t *timing = NULL;

	if (d->item.step == CORE_DRILL_EVICT)
		json_object_set_new(request, "sets",
				    json_pack("{s:i}", "fast-failover", CORE_FAST_OFF));
	(void)ctl_ask(d->ctl, request, REPLY_MS, &timing);
	return ctl_number(timing, "restart_ms");
}

/* The order keeps the prediction, which `timing` would correct after the fault. */
static bool order_give(struct drill *d)
{
	return drill_order_prepare(d, (uint32_t)predicted_ms(d) + MARGIN_MS) && drill_order_go(d);
}

static json_int_t order_hold_ms(const struct drill *d)
{
	return ctl_number(json_object_get(d->view, "order"), "hold_ms");
}

static const json_t *victim_noted(const struct drill *d)
{
	return drill_journal(d, d->item.node, "order");
}

/* From the fault, by the victim's clock, to the first write of the slowest restarted guest. */
static void restart_note(struct drill *d, json_int_t fault_ms, bool only_luns)
{
	const json_int_t expected_ms = order_hold_ms(d) - MARGIN_MS;
	const json_t *generation;
	const char *name;

	json_object_foreach(json_object_get(victim_noted(d), "guests"), name, generation)
	{
		const json_t *guest = drill_guest(d, name);
		const json_int_t first_ms = ctl_number(drill_guest_record(d, guest), "first_ms");

		if (!fault_ms || !first_ms ||
		    ctl_is(guest, "generation", json_string_value(generation)) ||
		    (only_luns && ctl_flag(ctl_find(json_object_get(d->view, "volumes"), "name",
						    ctl_text(guest, "volume")),
					   "share")))
			continue;
		drill_figure(d, CORE_FIGURE_RESTART,
			     drill_time(d, ctl_text(guest, "node"), first_ms) -
				     drill_time(d, d->item.node, fault_ms));
		drill_figure(d, CORE_FIGURE_PREDICTED_RESTART, expected_ms);
	}
	if (d->item.figures[CORE_FIGURE_RESTART] > 2 * expected_ms + MARGIN_MS)
		drill_find(d, CORE_FOUND_SLOW_RESTART, "%s", "");
}

/* Whether a guest on this LUN was told of a write so long after the victim lost its key there. */
static bool was_written(const struct drill *d, const json_t *probe, json_int_t after_ms)
{
	const char *volume = ctl_text(
		ctl_find(json_object_get(d->view, "volumes"), "lun", ctl_text(probe, "lun")),
		"name");
	const json_t *generation;
	const char *name;

	json_object_foreach(json_object_get(victim_noted(d), "guests"), name, generation)
	{
		const json_t *record = json_object_get(
			json_object_get(drill_journal(d, d->item.node, "guests"), name),
			json_string_value(generation));

		if (ctl_is(drill_guest(d, name), "volume", volume) &&
		    ctl_number(record, "last_ms") > ctl_number(probe, "fenced_ms") + after_ms)
			return true;
	}
	return false;
}

static void probes_judge(struct drill *d)
{
	const json_t *probe;
	bool loaded = false;

	if (!json_array_size(json_object_get(victim_noted(d), "probes")))
		drill_find(d, CORE_FOUND_NOT_READY, "the evicted node could not probe its LUNs");
	EACH (probe, victim_noted(d), "probes") {
		const enum core_finding finding =
			!json_object_get(probe, "outcome")	 ? CORE_FOUND_NOT_FENCED
			: ctl_is(probe, "outcome", "unreserved") ? CORE_FOUND_KEYS_FORGOTTEN
			: ctl_is(probe, "outcome", "accepted") || was_written(d, probe, LATE_ACK_MS)
				? CORE_FOUND_VICTIM_ACCEPTED
				: CORE_FOUND_NONE;

		drill_find(d, finding, "LUN %s, path %s", ctl_text(probe, "lun"),
			   ctl_text(probe, "path"));
		loaded |= was_written(d, probe, -LATE_ACK_MS);
	}
	if (!loaded)
		drill_find(d, CORE_FOUND_NO_LOAD, "%s", "");
}

/* The probes come first: they tell the cause of what the disks show. */
static void evict_run(struct drill *d)
{
	const json_t *volume;

	EACH (volume, d->view, "volumes")
		if (!ctl_flag(volume, "share"))
			break;
	if (!volume)
		drill_find(d, CORE_FOUND_NO_LUN, "%s", "");
	if (!volume || (!d->has_begun && !order_give(d)))
		return;
	if (drill_action_await(d, ctl_now_ms() + order_hold_ms(d) + 2 * DRILL_START_MS))
		probes_judge(d);
	else
		drill_find(d, CORE_FOUND_NO_RETURN, "node %s is %s", d->item.node,
			   ctl_text(drill_node(d, d->item.node), "state"));
	(void)drill_recovery_await(d, ctl_now_ms() + DRILL_START_MS);
	drill_bystanders_judge(d, d->item.node);
	restart_note(d, ctl_number(victim_noted(d), "acted_ms"), true);
}

const struct drill_step drill_evictions = { items, evict_run };

static bool power_switch(struct drill *d, bool on, char error[DRILL_ERROR_MAX])
{
	json_auto_t *reply = NULL;

	(void)ctl_ask(
		d->ctl,
		json_pack("{s:s s:s s:b}", "do", "drill-power", "name", d->item.node, "on", on),
		REPLY_MS, &reply);
	(void)snprintf(error, DRILL_ERROR_MAX, "%s: %s", on ? "on" : "off",
		       reply ? ctl_text(reply, "error") : "clusterd does not answer");
	return ctl_flag(reply, "ok");
}

static bool has_failed_over(const struct drill *d)
{
	const json_t *part;
	bool lost = false;

	EACH (part, d->view, "nodes")
		lost |= ctl_flag(part, "evicted");
	EACH (part, d->view, "guests")
		if (!ctl_is(part, "state", "running"))
			return false;
	return lost;
}

/* Until all nodes are up.  Notes how long that took. */
static void return_await(struct drill *d)
{
	const long begin_ms = ctl_now_ms();
	const json_t *node;

	do {
		EACH (node, d->view, "nodes")
			if (!ctl_is(node, "state", "up"))
				break;
	} while (node && drill_wait(d, begin_ms + DRILL_RETURN_MS));
	if (!node)
		drill_figure(d, CORE_FIGURE_RETURN, ctl_now_ms() - begin_ms);
}

static void reboots_judge(struct drill *d, bool was_switched)
{
	const json_t *node;

	EACH (node, d->view, "nodes")
		if (!ctl_is(node, "name", d->item.node) &&
		    ctl_number(drill_journal(d, ctl_text(node, "name"), "order"), "died_ms"))
			drill_find(d, CORE_FOUND_WRONG_MACHINE, "node %s lost its power instead",
				   ctl_text(node, "name"));
	if (!ctl_number(victim_noted(d), "died_ms"))
		drill_find(d, was_switched ? CORE_FOUND_WRONG_MACHINE : CORE_FOUND_NOT_READY,
			   "node %s kept running", d->item.node);
}

/*
 * Whatever became of the off, the same devices are switched on.  That also restores a wrong
 * machine, which may have been the one that ran this worker's predecessor.
 */
static void power_run(struct drill *d)
{
	char error[DRILL_ERROR_MAX];
	unsigned tries = 0;
	long end_ms;

	if (!d->has_begun && !((ctl_flag(drill_node(d, d->item.node), "fence_device") ||
				drill_find(d, CORE_FOUND_NO_FENCE_DEVICE, "%s", "")) &&
			       order_give(d)))
		return;
	if (!d->has_begun && !power_switch(d, false, error))
		drill_find(d, CORE_FOUND_POWER_FAILED, "%s", error);
	end_ms = ctl_now_ms() + LOSS_MS;
	while (drill_wait(d, end_ms) && !has_failed_over(d))
		continue;
	while (!power_switch(d, true, error) && ++tries < POWER_TRIES)
		continue;
	if (tries == POWER_TRIES)
		drill_find(d, CORE_FOUND_POWER_FAILED, "%s", error);
	return_await(d);
	if (drill_recovery_await(d, ctl_now_ms() + DRILL_START_MS))
		reboots_judge(d, !d->has_begun);
	drill_bystanders_judge(d, d->item.node);
	restart_note(d, ctl_number(victim_noted(d), "died_ms"), false);
}

const struct drill_step drill_power = { items, power_run };

static const json_t *watchdog_of(const struct drill *d)
{
	const json_t *facts = drill_journal(d, d->item.node, "node"), *watchdog;

	EACH (watchdog, facts, "watchdogs")
		if (ctl_flag(watchdog, "active") && ctl_flag(facts, "wdmd"))
			return watchdog;
	return NULL;
}

static void watchdog_judge(struct drill *d, json_int_t timeout_ms, bool is_software)
{
	const json_t *noted = victim_noted(d);
	const json_int_t died_ms = ctl_number(noted, "died_ms");
	const json_int_t took_ms =
		died_ms - ctl_number(noted, "acted_ms") + ctl_number(noted, "fed_before_ms");

	drill_figure(d, CORE_FIGURE_PREDICTED_WATCHDOG, timeout_ms);
	if (!ctl_number(noted, "acted_ms"))
		drill_find(d, CORE_FOUND_NOT_READY, "the agent has not carried the step out");
	else if (!died_ms)
		drill_find(d, CORE_FOUND_WATCHDOG_DEAD, "%s", "");
	else
		drill_figure(d, CORE_FIGURE_WATCHDOG, took_ms);
	if (died_ms && took_ms > timeout_ms + TOLERANCE_MS)
		drill_find(d, CORE_FOUND_WATCHDOG_LATE, "%s", "");
	if (is_software)
		drill_find(d, CORE_FOUND_SOFTWARE_WATCHDOG, "%s", "");
}

static void watchdog_run(struct drill *d)
{
	const json_int_t timeout_ms = 1000 * ctl_number(watchdog_of(d), "timeout_s");
	const bool is_software = ctl_is(watchdog_of(d), "identity", CD_WATCHDOG_SOFTWARE);

	if (!d->has_begun &&
	    !((timeout_ms || drill_find(d, CORE_FOUND_NO_WATCHDOG, "%s", "")) && order_give(d)))
		return;
	(void)drill_action_await(d, ctl_now_ms() + 2 * timeout_ms + DRILL_RETURN_MS);
	/* A successor has had no journal of the victim before its return. */
	if (drill_recovery_await(d, ctl_now_ms() + DRILL_START_MS))
		watchdog_judge(
			d, timeout_ms ? timeout_ms : 1000 * ctl_number(watchdog_of(d), "timeout_s"),
			is_software);
	drill_bystanders_judge(d, d->item.node);
	restart_note(d, ctl_number(victim_noted(d), "died_ms"), false);
}

const struct drill_step drill_watchdogs = { items, watchdog_run };
