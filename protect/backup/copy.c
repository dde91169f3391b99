/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See copy.h. */
#include "protect/backup/copy.h"

#include <sys/socket.h>

#include "protect/jobs/excluded.h"

#define SAVE_MS	       5000u
#define FREEZE_HOLD_MS 10000
#define THROTTLE_AFTER 4u
#define DONE	       (-EALREADY) /* ends the stream at the cut */

uint64_t pr_backup_id_after(const json_t *newest)
{
	const time_t now = time(NULL);
	char text[24] = "";
	struct tm utc;

	if (gmtime_r(&now, &utc))
		strftime(text, sizeof(text), "%Y%m%d%H%M%S", &utc);
	return MAX(strtoull(text, NULL, 10), pr_number(newest, "id") + 1);
}

static void point_update(struct pr_copy *c)
{
	const struct pr_sync *sync = &c->source.sync;

	json_object_set_new(c->point, "position", pr_position_json(&sync->position));
	pr_set(c->point, "read_bytes", c->read_bytes + sync->read_bytes);
	pr_set(c->point, "sent_bytes", c->sent_bytes + sync->written_bytes);
}

static int to_copy(struct pr_sync *sync, const struct cl_record *record)
{
	struct pr_copy *c = (struct pr_copy *)sync;
	size_t i = 0;

	if (record->kind == CL_RECORD_COMMIT)
		return DONE;
	while (sync->disks[i].key != record->disk)
		i++;
	return c->order->destination->take(c, i, record);
}

static void feed_hear(struct pr_source *s, const struct cl_record *record)
{
	pr_compare_hear(&((struct pr_copy *)s)->compare, &s->sync, record);
}

void pr_copy_compared(struct pr_copy *copy)
{
	if (copy->order->compares)
		pr_set(copy->point, "missed_bytes", pr_compare_end(&copy->compare));
}

static int position_save(struct pr_copy *c)
{
	const struct pr_backup_order *o = c->order;
	const int rc = pr_source_check(&c->source);

	if (rc < 0)
		return rc;
	if (o->job)
		pr_rate_set(pr_text(pr_settings(c->source.view, "backup-job", o->job), "limit"), 1);
	point_update(c);
	return o->destination->save && c->source.freeze == PR_THAWED ? o->destination->save(c) : 0;
}

static int stream(struct pr_copy *c)
{
	struct pr_source *s = &c->source;
	uint64_t save_due_ms = 0;
	bool asked = false;
	int rc = 0;

	while (rc >= 0) {
		/* A standalone run has no second attempt, so it must not depend on clusterd. */
		if (!s->standalone && pr_is_due(&save_due_ms, SAVE_MS))
			rc = position_save(c);
		if (!asked && pr_sync_may_cut(&s->sync))
			pr_freeze_ask(s);
		asked |= pr_sync_may_cut(&s->sync);
		rc = rc < 0 ? rc : pr_freeze_cut(s, s->freeze == PR_THAWED);
		rc = rc < 0 ? rc : pr_source_step(s);
		if (rc == 0)
			poll(&(struct pollfd){ s->feed, POLLIN, 0 }, 1, 20);
		if (c->order->watch)
			rc = rc < 0 ? rc : c->order->watch(c, rc == 0);
		else
			pr_progress(s->sync.read_bytes, s->sync.read_bytes + pr_source_left(s));
	}
	return rc == DONE ? 0 : rc;
}

static int point_complete(struct pr_copy *c)
{
	struct pr_source *s = &c->source;
	const char *consistency = pr_freeze_end(s) ? "application" : s->live ? "crash" : "stopped";

	shutdown(s->feed, SHUT_RDWR);
	point_update(c);
	pr_set(c->point, "time_ms", pr_wall_ms());
	json_object_del(c->point, "warning");
	json_object_update_new(c->point,
			       json_pack("{s:s s:O s:s*}", "consistency", consistency, "machine",
					 pr_get(pr_get(s->view, "vm"), "machine"), "warning",
					 s->freeze_warning[0] ? s->freeze_warning : NULL));
	return c->order->destination->complete(c);
}

static int point_open(struct pr_copy *c)
{
	struct pr_source *s = &c->source;
	int rc;

	c->point = json_deep_copy(s->manifest);
	json_object_update_new(c->point,
			       json_pack("{s:s s:s*}", "state", "partial", "job", c->order->job));
	rc = c->order->destination->open(c);
	if (rc < 0)
		return rc;
	c->read_bytes = pr_number(c->point, "read_bytes");
	c->sent_bytes = pr_number(c->point, "sent_bytes");
	pr_excluded_record(c->point, s->vm);
	pr_sync_init(&s->sync, s->manifest, s->basis,
		     c->order->job ? pr_excluded_digest(c->point) : 0,
		     pr_position_read(pr_get(c->point, "position")));
	pr_sync_include(&s->sync, c->include);
	if (c->order->compares)
		pr_compare_begin(&c->compare, &s->sync);
	return 0;
}

int pr_backup_copy(void *order)
{
	static struct pr_copy copy;
	const struct pr_backup_order *o = copy.order = order;
	struct pr_source *s = &copy.source;
	int rc;

	s->name = o->name;
	s->omits = o->omits;
	s->hears = feed_hear;
	s->standalone = o->standalone;
	s->sync.to_copy = to_copy;
	s->sync.throttle_after = THROTTLE_AFTER;
	rc = pr_source_open(s);
	if (rc == 0 && !pr_is(o->settings, "freeze", "off"))
		rc = pr_freezer_start(s, FREEZE_HOLD_MS);
	if (rc < 0)
		return rc;
	rc = point_open(&copy);
	rc = rc < 0 ? rc : stream(&copy);
	rc = rc < 0 ? rc : point_complete(&copy);
	pr_freezer_stop(s);
	o->destination->close(&copy, rc);
	return rc;
}
