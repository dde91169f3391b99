/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Has each node check the disks of its guests.  After an item only the recent stamps are read, so
 * that its cost does not grow with the drill's length; after a step, all are.
 */
#include <sys/param.h>

#include "clusterd/ctl/drill/worker.h"
#include "clusterd/system/paths.h"

#define OVERLAP_STAMPS 1200 /* five minutes, for writes that arrive late */
#define DISKS_AT_ONCE  16u  /* fit into one question */
#define REPLY_MS       180000

void drill_disk_path(const json_t *guest, char *out, size_t cap_bytes)
{
	cd_path(out, cap_bytes, CD_DIR_STORAGE, "%s/%s", ctl_text(guest, "volume"),
		ctl_text(guest, "path"));
}

json_t *drill_disk_request(const struct drill *d, const char *guest, json_int_t from)
{
	const json_t *unused, *record;
	const char *node, *generation;
	json_t *acks = json_array();

	json_object_foreach(d->journals, node, unused) json_object_foreach(
		json_object_get(drill_journal(d, node, "guests"), guest), generation, record)
		json_array_append_new(acks, json_pack("{s:I s:s}", "seq", ctl_number(record, "seq"),
						      "hash", ctl_text(record, "hash")));
	return json_pack("{s:s s:I s:o}", "name", guest, "from", from, "acks", acks);
}

json_t *drill_disks_check(struct drill *d, const char *node, json_t *requests)
{
	json_t *verdicts = json_array();
	json_auto_t *reply = NULL;

	(void)ctl_ask(
		d->ctl,
		json_pack("{s:s s:s s:O}", "do", "drill-check", "name", node, "disks", requests),
		REPLY_MS, &reply);
	(void)json_array_extend(verdicts, json_object_get(reply, "verdicts"));
	while (json_array_size(verdicts) < json_array_size(requests))
		json_array_append_new(verdicts,
				      json_pack("{s:i s:s}", "finding", CORE_FOUND_UNREADABLE,
						"text", ctl_text(reply, "error")));
	return verdicts;
}

/*
 * The stamp up to which the guest's writes belong to earlier items.  A worker that has not checked
 * the disk yet, as after the task has moved, takes that from the agents.
 */
static json_int_t counted_seq(const struct drill *d, const char *guest)
{
	const json_t *unused, *record;
	const char *node, *generation;
	json_int_t seq = 0;

	if (json_object_get(d->judged, guest))
		return ctl_number(d->judged, guest);
	json_object_foreach(d->journals, node, unused)
	{
		json_t *records = json_object_get(drill_journal(d, node, "guests"), guest);

		json_object_foreach(records, generation, record)
		{
			seq = MAX(seq, ctl_number(record, "settled_seq"));
		}
	}
	return seq;
}

/* Empties `requests`.  Returns how many of the checked stamps belong to this item. */
static json_int_t verdicts_take(struct drill *d, const char *node, json_t *requests)
{
	json_auto_t *verdicts =
		json_array_size(requests) ? drill_disks_check(d, node, requests) : NULL;
	const json_t *verdict;
	json_int_t writes = 0;

	for (size_t i = 0; (verdict = json_array_get(verdicts, i)); i++) {
		const char *name = ctl_text(json_array_get(requests, i), "name");
		const json_int_t last = ctl_number(verdict, "last"), counted = counted_seq(d, name);
		enum core_finding finding = (enum core_finding)ctl_number(verdict, "finding");

		if (finding == CORE_FOUND_TWO_WRITERS && d->item.step == CORE_DRILL_EVICT)
			finding = CORE_FOUND_LATE_WRITE;
		if (finding) {
			json_object_set_new(d->spoiled, name, json_true());
			drill_find(d, finding, "volume %s: %s",
				   ctl_text(drill_guest(d, name), "volume"),
				   ctl_text(verdict, "text"));
		}
		if (last > counted) {
			writes += last - counted;
			json_object_set_new(d->judged, name, json_integer(last));
		}
	}
	json_array_clear(requests);
	return writes;
}

void drill_disks_judge(struct drill *d)
{
	json_auto_t *requests = json_array();
	const json_t *node, *guest;
	json_int_t writes = 0;

	EACH (node, d->view, "nodes") {
		EACH (guest, d->view, "guests") {
			const char *name = ctl_text(guest, "name");
			const json_int_t from = ctl_number(d->judged, name) - OVERLAP_STAMPS;

			if (ctl_is(guest, "state", "running") &&
			    ctl_is(guest, "node", ctl_text(node, "name")))
				json_array_append_new(
					requests,
					drill_disk_request(d, name,
							   d->is_last || from < 0 ? 0 : from));
			if (json_array_size(requests) == DISKS_AT_ONCE)
				writes += verdicts_take(d, ctl_text(node, "name"), requests);
		}
		writes += verdicts_take(d, ctl_text(node, "name"), requests);
	}
	if (writes)
		drill_figure(d, CORE_FIGURE_WRITES, writes);
}
