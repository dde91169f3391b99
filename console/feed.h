/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A status, its recent changes and recent events, as server-sent events.  Each reader takes what is
 * newer than what it has.  A reader that has missed a change gets the complete status again.
 *
 * One thread writes; readers may be on another.  Does no I/O; the time is given.
 */
#ifndef CON_FEED_H
#define CON_FEED_H

#include <jansson.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CON_EVENTS_KEPT	 200u
#define CON_CHANGES_KEPT 64u
#define CON_FRESH_MS	 30000u /* a reader gets a `status` or `changes` at least so often */

struct con_feed;

/* One server-sent event, shared by all who send it. */
struct con_news {
	atomic_uint refs;
	size_t len_bytes;
	char text[];
};

struct con_reader {
	struct con_feed *feed;
	bool changes;		 /* takes `changes` events; otherwise each change is a `status` */
	uint64_t version, event; /* the latest that it has had; 0: none */
};

/* NULL: out of memory. */
struct con_feed *con_feed_new(void);
void con_feed_free(struct con_feed *feed);
/* A complete status, or an error in its place.  The caller must not modify it afterwards. */
void con_feed_status(struct con_feed *feed, json_t *status, uint64_t now_ms);
/* False: the changes do not fit the feed's status, which is left as it is. */
bool con_feed_changes(struct con_feed *feed, const json_t *changes, uint64_t now_ms);
void con_feed_event(struct con_feed *feed, const json_t *event);

/* The reader's next event, for con_news_put(); NULL: nothing is new. */
struct con_news *con_feed_next(struct con_reader *reader);
void con_news_put(struct con_news *news);

#endif
