/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See feed.h. */
#include "console/feed.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_cleanup.h"
#include "common/cl_delta.h"

struct con_feed {
	pthread_mutex_t lock; /* guards what follows; the writer may read without it */
	json_t *status;
	struct con_news *whole; /* the status as an event; NULL until a reader needs it */
	uint64_t version;	/* of the status */
	uint64_t whole_version; /* the latest for which a reader without `changes` gets a status */
	uint64_t version_ms, whole_ms;
	/* By the version that they lead to.  NULL: there is no way but the complete status. */
	struct con_news *changes[CON_CHANGES_KEPT];
	uint64_t event; /* the number of the newest */
	struct con_news *events[CON_EVENTS_KEPT];
};

static struct con_news *news_new(const char *event, const json_t *json)
{
	CL_CLEANUP_FREE char *text = json_dumps(json, JSON_COMPACT);
	const size_t cap_bytes = text ? strlen(text) + strlen(event) + 32 : 0;
	struct con_news *news = text ? malloc(sizeof(*news) + cap_bytes) : NULL;

	if (!news)
		return NULL;
	atomic_init(&news->refs, 1);
	news->len_bytes =
		(size_t)snprintf(news->text, cap_bytes, "event: %s\ndata: %s\n\n", event, text);
	return news;
}

void con_news_put(struct con_news *news)
{
	if (news && atomic_fetch_sub(&news->refs, 1) == 1)
		free(news);
}

static void news_replace(struct con_news **place, struct con_news *news)
{
	con_news_put(*place);
	*place = news;
}

struct con_feed *con_feed_new(void)
{
	struct con_feed *feed = calloc(1, sizeof(*feed));

	if (feed)
		pthread_mutex_init(&feed->lock, NULL);
	return feed;
}

void con_feed_free(struct con_feed *feed)
{
	if (!feed)
		return;
	for (unsigned i = 0; i < CON_CHANGES_KEPT; i++)
		con_news_put(feed->changes[i]);
	for (unsigned i = 0; i < CON_EVENTS_KEPT; i++)
		con_news_put(feed->events[i]);
	con_news_put(feed->whole);
	json_decref(feed->status);
	pthread_mutex_destroy(&feed->lock);
	free(feed);
}

/* Takes over status and changes.  minor: no more than figures have changed. */
static void version_add(struct con_feed *feed, json_t *status, struct con_news *changes, bool minor,
			uint64_t now_ms)
{
	pthread_mutex_lock(&feed->lock);
	json_decref(feed->status);
	feed->status = status;
	feed->version++;
	feed->version_ms = now_ms;
	news_replace(&feed->whole, NULL);
	news_replace(&feed->changes[feed->version % CON_CHANGES_KEPT], changes);
	if (!minor || now_ms - feed->whole_ms >= CON_FRESH_MS) {
		feed->whole_version = feed->version;
		feed->whole_ms = now_ms;
	}
	pthread_mutex_unlock(&feed->lock);
}

void con_feed_status(struct con_feed *feed, json_t *status, uint64_t now_ms)
{
	if (!json_equal(status, feed->status) || now_ms - feed->version_ms >= CON_FRESH_MS)
		version_add(feed, json_incref(status), NULL, false, now_ms);
}

bool con_feed_changes(struct con_feed *feed, const json_t *changes, uint64_t now_ms)
{
	const bool none = json_is_object(changes) && !json_object_size(changes);
	json_t *status;

	if (none && feed->status && now_ms - feed->whole_ms < CON_FRESH_MS)
		return true;
	status = cl_delta_apply(feed->status, changes);
	if (status)
		version_add(feed, status, news_new("changes", changes),
			    json_is_true(json_object_get(changes, "figures")), now_ms);
	return status != NULL;
}

void con_feed_event(struct con_feed *feed, const json_t *event)
{
	struct con_news *news = news_new("happened", event);

	if (!news)
		return;
	pthread_mutex_lock(&feed->lock);
	news_replace(&feed->events[++feed->event % CON_EVENTS_KEPT], news);
	pthread_mutex_unlock(&feed->lock);
}

static struct con_news *status_next(struct con_feed *feed, struct con_reader *reader)
{
	struct con_news *changes = feed->changes[(reader->version + 1) % CON_CHANGES_KEPT];

	if (reader->version >= (reader->changes ? feed->version : feed->whole_version))
		return NULL;
	if (reader->changes && reader->version && changes &&
	    feed->version - reader->version <= CON_CHANGES_KEPT) {
		reader->version++;
		return changes;
	}
	if (!feed->whole)
		feed->whole = news_new("status", feed->status);
	if (feed->whole)
		reader->version = feed->version;
	return feed->whole;
}

/* The status goes first: the page is right sooner, and earlier events can wait. */
struct con_news *con_feed_next(struct con_reader *reader)
{
	struct con_feed *feed = reader->feed;
	struct con_news *news;

	pthread_mutex_lock(&feed->lock);
	news = status_next(feed, reader);
	if (!news && reader->event < feed->event) {
		if (feed->event - reader->event > CON_EVENTS_KEPT)
			reader->event = feed->event - CON_EVENTS_KEPT;
		news = feed->events[++reader->event % CON_EVENTS_KEPT];
	}
	if (news)
		atomic_fetch_add(&news->refs, 1);
	pthread_mutex_unlock(&feed->lock);
	return news;
}
