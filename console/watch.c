/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See watch.h.  One thread waits for clusterd's next event.  The other updates each view once a
 * second, and at once after an event or when a view is opened.
 */
#include "console/watch.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_delta.h"
#include "common/cl_time.h"
#include "console/ask.h"

#define ROUND_MS     1000u
#define PAUSE_MS     100u /* at least, between two rounds */
#define PAUSE_MAX_MS 3000u
#define WAIT_MS	     10000 /* for an event */
#define ANSWER_MS    20000
#define LINGER_MS    10000u /* a view outlives its last reader, for a page that is reloaded */
#define LISTING_MS   5000u  /* how long an older clusterd's list of VMs is reused */

/* What the sessions with the same rights see.  Only the updating thread frees a view. */
struct view {
	char *rights; /* NULL: everything */
	struct con_feed *feed;
	/* Guarded by the watch's lock. */
	struct view *next;
	unsigned readers, whole_readers;
	uint64_t left_ms;
	/* The updating thread's own. */
	json_int_t cursor, since;
	bool events_begun, events_due;
	uint64_t exact_ms;
	struct cl_delta delta; /* with a clusterd that lacks `changes` */
	json_int_t listed_commit;
	uint64_t listed_ms;
};

struct con_watch {
	const char *socket;
	void (*changed)(void *arg);
	void *arg;
	struct cl_ctl_client *client; /* the updating thread's */
	pthread_mutex_t lock;	      /* guards what follows */
	pthread_cond_t wake;
	struct view *views;
	bool opened, happened; /* since the last round began */
};

static bool is_ok(const json_t *reply)
{
	return json_is_true(json_object_get(reply, "ok"));
}

static json_int_t number(const json_t *json, const char *key)
{
	return json_integer_value(json_object_get(json, key));
}

static bool has_text(const json_t *json, const char *key, const char *text)
{
	const char *value = json_string_value(json_object_get(json, key));

	return value && strcmp(value, text) == 0;
}

static json_t *ask(struct con_watch *watch, const struct view *view, json_t *request)
{
	return con_ask_once(watch->socket, &watch->client, "ask",
			    json_pack("{s:s* s:o}", "rights", view->rights, "request", request),
			    ANSWER_MS);
}

/* ---- a clusterd without the verb `changes` --------------------------------------------------- */

/* Appends all pages of the VM list.  Returns NULL, or the error reply. */
static json_t *vms_read(struct con_watch *watch, const struct view *view, json_t *vms)
{
	json_int_t from = 0;

	do {
		json_t *page =
			ask(watch, view, json_pack("{s:s s:I}", "do", "vm-list", "from", from));

		if (!is_ok(page))
			return page;
		json_array_extend(vms, json_object_get(page, "vms"));
		from = number(page, "next");
		json_decref(page);
	} while (from);
	return NULL;
}

/* The summary with the rows of the VM list, or an error reply. */
static json_t *status_read(struct con_watch *watch, struct view *view)
{
	json_auto_t *status = ask(watch, view, json_pack("{s:s}", "do", "summary"));
	json_t *commit = json_object_get(json_object_get(status, "log"), "commit"), *error;

	if (!is_ok(status) || has_text(status, "state", "not-in-cluster") ||
	    has_text(status, "state", "no-room"))
		return json_incref(status);
	if (view->delta.sent && !view->events_due && cl_now_ms() - view->listed_ms < LISTING_MS &&
	    json_integer_value(commit) == view->listed_commit &&
	    !json_array_size(json_object_get(status, "jobs"))) {
		json_object_set(status, "vms", json_object_get(view->delta.sent, "vms"));
		return json_incref(status);
	}
	view->listed_commit = json_integer_value(commit);
	view->listed_ms = cl_now_ms();
	error = vms_read(watch, view, json_object_get(status, "vms"));
	return error ? error : json_incref(status);
}

/* Computes the reply that `changes` would give. */
static json_t *changes_compute(struct con_watch *watch, struct view *view, bool exact)
{
	json_auto_t *status = status_read(watch, view);

	if (!is_ok(status))
		return json_incref(status);
	if (view->delta.sent)
		return json_pack("{s:b s:o}", "ok", 1, "changes",
				 cl_delta_next(&view->delta, status, exact, cl_now_ms()));
	cl_delta_reset(&view->delta, status, cl_now_ms());
	return json_pack("{s:b s:O}", "ok", 1, "status", status);
}

/* ---- the updating thread --------------------------------------------------------------------- */

static void status_update(struct con_watch *watch, struct view *view, bool exact)
{
	json_auto_t *reply = con_ask_once(watch->socket, &watch->client, "changes",
					  json_pack("{s:s* s:I s:b}", "rights", view->rights,
						    "cursor", view->cursor, "exact", exact),
					  ANSWER_MS);
	const bool computed = has_text(reply, "code", "ENOSYS");
	bool applied = is_ok(reply);

	if (computed) {
		json_decref(reply);
		reply = changes_compute(watch, view, exact);
		applied = is_ok(reply);
	}
	if (!applied)
		con_feed_status(view->feed, reply, cl_now_ms());
	else if (json_object_get(reply, "status"))
		con_feed_status(view->feed, json_object_get(reply, "status"), cl_now_ms());
	else
		applied = con_feed_changes(view->feed, json_object_get(reply, "changes"),
					   cl_now_ms());
	/* Changes must be based on the feed's status; otherwise the next reply is complete. */
	view->cursor = applied ? number(reply, "cursor") : 0;
	if (!applied || !computed)
		cl_delta_reset(&view->delta, NULL, 0);
}

static json_t *events_read(struct con_watch *watch, const struct view *view, unsigned max)
{
	return ask(watch, view,
		   json_pack("{s:s s:I s:i}", "do", "events", "since", view->since, "max", max));
}

/* One page a round, so that readers keep up with the feed.  True: there are more. */
static bool events_update(struct con_watch *watch, struct view *view)
{
	json_auto_t *reply = NULL;
	json_int_t before;
	json_t *event;
	size_t i;

	/* A limited view starts at the oldest event, because few may be its own. */
	if (!view->events_begun && !view->rights) {
		json_auto_t *first = events_read(watch, view, 1);

		if (number(first, "newest") > CON_EVENTS_KEPT)
			view->since = number(first, "newest") - CON_EVENTS_KEPT;
	}
	before = view->since;
	reply = events_read(watch, view, CON_EVENTS_KEPT);
	if (!is_ok(reply))
		return false;
	view->events_begun = true;
	json_array_foreach(json_object_get(reply, "events"), i, event)
	{
		con_feed_event(view->feed, event);
		view->since = number(event, "id");
	}
	if (number(reply, "last"))
		view->since = number(reply, "last");
	if (number(reply, "newest") < view->since) /* clusterd has restarted its numbering */
		view->since = 0;
	view->events_due = view->since != before && view->since < number(reply, "newest");
	return view->events_due;
}

static void view_free(struct view *view)
{
	cl_delta_reset(&view->delta, NULL, 0);
	con_feed_free(view->feed);
	free(view->rights);
	free(view);
}

/* With the lock held. */
static void views_prune(struct con_watch *watch)
{
	for (struct view **at = &watch->views, *view; (view = *at);) {
		if (view->readers || cl_now_ms() - view->left_ms < LINGER_MS) {
			at = &view->next;
			continue;
		}
		*at = view->next;
		view_free(view);
	}
}

/* With the lock held, which is released during the requests.  True: events remain to be read. */
static bool views_update(struct con_watch *watch)
{
	const bool happened = watch->happened;
	bool behind = false;

	watch->opened = watch->happened = false;
	for (struct view *view = watch->views; view; view = view->next) {
		/* The periodic complete status must have recent figures in all rows. */
		const bool exact =
			view->whole_readers && cl_now_ms() - view->exact_ms >= CON_FRESH_MS / 2;

		pthread_mutex_unlock(&watch->lock);
		if (exact)
			view->exact_ms = cl_now_ms();
		view->events_due |= happened;
		status_update(watch, view, exact);
		watch->changed(watch->arg);
		if (view->events_due) {
			behind |= events_update(watch, view);
			watch->changed(watch->arg);
		}
		pthread_mutex_lock(&watch->lock);
	}
	return behind;
}

static void wait_until(struct con_watch *watch, uint64_t until_ms)
{
	const struct timespec until = { (time_t)(until_ms / 1000),
					(long)(until_ms % 1000) * 1000000 };

	pthread_cond_clockwait(&watch->wake, &watch->lock, CLOCK_MONOTONIC, &until);
}

static void *updates_run(void *arg)
{
	struct con_watch *watch = arg;

	pthread_mutex_lock(&watch->lock);
	for (;;) {
		uint64_t begin_ms, pause_ms;
		bool behind;

		views_prune(watch);
		while (!watch->views)
			pthread_cond_wait(&watch->wake, &watch->lock);
		begin_ms = cl_now_ms();
		behind = views_update(watch);
		/* With thousands of VMs, the requests take at most a third of clusterd's time. */
		pause_ms = PAUSE_MS + 3 * (cl_now_ms() - begin_ms);
		pause_ms = pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS;
		while (!watch->opened && cl_now_ms() < begin_ms + pause_ms)
			wait_until(watch, begin_ms + pause_ms);
		while (!watch->opened && !watch->happened && !behind &&
		       cl_now_ms() < begin_ms + ROUND_MS)
			wait_until(watch, begin_ms + ROUND_MS);
	}
	return NULL;
}

/* ---- the thread that waits for events -------------------------------------------------------- */

static void *events_run(void *arg)
{
	struct con_watch *watch = arg;
	struct cl_ctl_client *client = NULL;
	json_int_t newest = 0;

	for (;;) {
		json_auto_t *reply = NULL;

		pthread_mutex_lock(&watch->lock);
		while (!watch->views)
			pthread_cond_wait(&watch->wake, &watch->lock);
		pthread_mutex_unlock(&watch->lock);
		reply = con_ask_once(watch->socket, &client, "ask",
				     json_pack("{s:{s:s s:I s:i s:i}}", "request", "do", "events",
					       "since", newest, "max", 1, "wait_ms", WAIT_MS),
				     ANSWER_MS);
		if (number(reply, "newest") != newest) {
			newest = number(reply, "newest");
			pthread_mutex_lock(&watch->lock);
			watch->happened = true;
			pthread_cond_broadcast(&watch->wake);
			pthread_mutex_unlock(&watch->lock);
		}
		/* Without clusterd, or in no cluster, the reply comes at once. */
		poll(NULL, 0, is_ok(reply) ? PAUSE_MS : ROUND_MS);
	}
	return NULL;
}

/* ---- readers --------------------------------------------------------------------------------- */

static bool has_rights(const struct view *view, const char *rights)
{
	return view->rights && rights ? strcmp(view->rights, rights) == 0 : view->rights == rights;
}

/* With the lock held.  NULL: out of memory. */
static struct view *view_get(struct con_watch *watch, const char *rights)
{
	struct view *view = watch->views;

	while (view && !has_rights(view, rights))
		view = view->next;
	if (view || !(view = calloc(1, sizeof(*view))))
		return view;
	view->rights = rights ? strdup(rights) : NULL;
	view->feed = con_feed_new();
	if (!view->feed || (rights && !view->rights)) {
		view_free(view);
		return NULL;
	}
	view->events_due = true;
	view->next = watch->views;
	watch->views = view;
	watch->opened = true;
	pthread_cond_broadcast(&watch->wake);
	return view;
}

int con_watch_join(struct con_watch *watch, const char *rights, struct con_reader *reader)
{
	struct view *view;

	/* clusterd takes empty rights for those of a global viewer. */
	if (rights && !rights[0])
		return -EACCES;
	pthread_mutex_lock(&watch->lock);
	view = view_get(watch, rights);
	if (view) {
		view->readers++;
		view->whole_readers += !reader->changes;
		reader->feed = view->feed;
	}
	pthread_mutex_unlock(&watch->lock);
	return view ? 0 : -ENOMEM;
}

void con_watch_leave(struct con_watch *watch, struct con_reader *reader)
{
	pthread_mutex_lock(&watch->lock);
	for (struct view *view = watch->views; view; view = view->next) {
		if (view->feed != reader->feed)
			continue;
		view->readers--;
		view->whole_readers -= !reader->changes;
		view->left_ms = cl_now_ms();
	}
	pthread_mutex_unlock(&watch->lock);
	reader->feed = NULL;
}

int con_watch_new(const char *socket, void (*changed)(void *arg), void *arg,
		  struct con_watch **ret_watch)
{
	struct con_watch *watch = calloc(1, sizeof(*watch));
	pthread_t thread;
	int rc;

	if (!watch)
		return -ENOMEM;
	watch->socket = socket;
	watch->changed = changed;
	watch->arg = arg;
	pthread_mutex_init(&watch->lock, NULL);
	pthread_cond_init(&watch->wake, NULL);
	/* The watch and its threads last as long as the process, which ends after an error here. */
	*ret_watch = watch;
	rc = pthread_create(&thread, NULL, updates_run, watch);
	return -(rc ? rc : pthread_create(&thread, NULL, events_run, watch));
}
