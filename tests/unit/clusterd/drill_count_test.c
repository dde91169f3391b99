/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An item's count of checked writes, also after the drill's task has moved to another node. */
#include "clusterd/ctl/drill/worker.h"
#include "tests/unit/unit.h"

static json_int_t disk_last, checked_from;

/* Stands in for a node that finds the disk sound up to the stamp disk_last. */
int ctl_ask(struct ctl *ctl, json_t *request, int timeout_ms, json_t **ret_reply)
{
	checked_from = ctl_number(json_array_get(json_object_get(request, "disks"), 0), "from");
	json_decref(request);
	*ret_reply = json_pack("{s:[{s:I}]}", "verdicts", "last", disk_last);
	return 0;
}

const json_t *drill_guest(const struct drill *d, const char *name)
{
	return NULL;
}

const json_t *drill_journal(const struct drill *d, const char *node, const char *part)
{
	return json_object_get(json_object_get(d->journals, node), part);
}

bool drill_find(struct drill *d, enum core_finding finding, const char *format, ...)
{
	CU_FAIL("a sound disk has a finding");
	return false;
}

void drill_figure(struct drill *d, enum core_drill_figure figure, json_int_t value)
{
	d->item.figures[figure] = (uint32_t)value;
}

/* The guest has failed over from n1 to n2.  `settled`: what each had heard at the last result. */
static void worker_start(struct drill *d, int settled_n1, int settled_n2)
{
	*d = (struct drill){
		.view = json_pack("{s:[{s:s} {s:s}] s:[{s:s s:s s:s}]}", "nodes", "name", "n1",
				  "name", "n2", "guests", "name", "g", "state", "running", "node",
				  "n2"),
		.journals = json_pack("{s:{s:{s:{s:{s:i}}}} s:{s:{s:{s:{s:i}}}}}", "n1", "guests",
				      "g", "7", "settled_seq", settled_n1, "n2", "guests", "g", "8",
				      "settled_seq", settled_n2),
		.judged = json_object(),
	};
}

static void worker_end(struct drill *d)
{
	json_decref(d->view);
	json_decref(d->journals);
	json_decref(d->judged);
}

static uint32_t item_writes(struct drill *d, json_int_t last)
{
	d->item = (struct core_drill_item){ 0 };
	disk_last = last;
	drill_disks_judge(d);
	return d->item.figures[CORE_FIGURE_WRITES];
}

static void each_write_counts_once(void)
{
	struct drill d;

	worker_start(&d, 0, 0);
	CU_ASSERT_EQUAL(item_writes(&d, 5000), 5000);
	CU_ASSERT_EQUAL(item_writes(&d, 5040), 40);
	CU_ASSERT(checked_from > 0);
	CU_ASSERT_EQUAL(item_writes(&d, 5040), 0);
	worker_end(&d);
}

static void successor_omits_earlier_items(void)
{
	struct drill d;

	worker_start(&d, 5000, 0);
	CU_ASSERT_EQUAL(item_writes(&d, 5300), 300);
	CU_ASSERT_EQUAL(checked_from, 0); /* it does not know what its predecessor has checked */
	CU_ASSERT_EQUAL(item_writes(&d, 5340), 40);
	worker_end(&d);
	worker_start(&d, 5000, 5200);
	CU_ASSERT_EQUAL(item_writes(&d, 5300), 100);
	worker_end(&d);
	worker_start(&d, 5000, 0);
	CU_ASSERT_EQUAL(item_writes(&d, 4000), 0);
	worker_end(&d);
}

UNIT_MAIN("drill count", { "each write counts once", each_write_counts_once },
	  { "a successor omits earlier items", successor_omits_earlier_items })
