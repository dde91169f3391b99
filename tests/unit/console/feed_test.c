/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A reader reaches the feed's status, however far behind it is. */
#include "console/feed.h"

#include <string.h>

#include "common/cl_delta.h"
#include "tests/unit/unit.h"

struct page {
	struct con_reader reader;
	json_t *status;
	unsigned wholes, changes; /* events of the latest catch_up() */
};

static void catch_up(struct page *page)
{
	page->wholes = page->changes = 0;
	for (struct con_news *news; (news = con_feed_next(&page->reader)); con_news_put(news)) {
		json_auto_t *data = json_loads(strchr(news->text, '{'), 0, NULL);
		json_auto_t *before = page->status;
		const bool whole = strncmp(news->text, "event: status\n", 14) == 0;

		page->status = whole ? json_incref(data) : cl_delta_apply(before, data);
		page->wholes += whole;
		page->changes += !whole;
	}
}

static size_t rows(const struct page *page)
{
	return json_array_size(json_object_get(page->status, "vms"));
}

static void rows_add(struct con_feed *feed, unsigned count, bool figures, uint64_t now_ms)
{
	json_auto_t *changes =
		json_pack("{s:{s:[[i i [i]]]} s:b}", "splice", "vms", 0, 0, 7, "figures", figures);

	while (count--)
		CU_ASSERT_TRUE(con_feed_changes(feed, changes, now_ms));
}

static void test_slow_reader(void)
{
	json_auto_t *empty = json_pack("{s:[]}", "vms"), *error = json_pack("{s:b}", "ok", 0);
	struct con_feed *feed = con_feed_new();
	struct page page = { .reader = { .feed = feed, .changes = true } };

	CU_ASSERT_PTR_NULL(con_feed_next(&page.reader));
	CU_ASSERT_FALSE(con_feed_changes(feed, empty, 1));
	con_feed_status(feed, empty, 1);
	rows_add(feed, 1, false, 1);
	catch_up(&page);
	CU_ASSERT_TRUE(page.wholes == 1 && page.changes == 0 && rows(&page) == 1);
	rows_add(feed, CON_CHANGES_KEPT, false, 1);
	catch_up(&page);
	CU_ASSERT_TRUE(page.wholes == 0 && rows(&page) == 1 + CON_CHANGES_KEPT);
	rows_add(feed, CON_CHANGES_KEPT + 1, false, 1);
	catch_up(&page);
	CU_ASSERT_TRUE(page.wholes == 1 && rows(&page) == 2 + 2 * CON_CHANGES_KEPT);
	con_feed_status(feed, error, 1);
	con_feed_status(feed, empty, 1);
	rows_add(feed, 3, false, 1);
	catch_up(&page);
	CU_ASSERT_TRUE(page.wholes == 1 && rows(&page) == 3);
	json_decref(page.status);
	con_feed_free(feed);
}

static void test_whole_reader(void)
{
	json_auto_t *empty = json_pack("{s:[]}", "vms"), *none = json_object();
	struct con_feed *feed = con_feed_new();
	struct page page = { .reader.feed = feed };

	con_feed_status(feed, empty, 1);
	catch_up(&page);
	rows_add(feed, 2, false, 1);
	catch_up(&page);
	CU_ASSERT_TRUE(page.wholes == 1 && page.changes == 0 && rows(&page) == 2);
	rows_add(feed, 1, true, CON_FRESH_MS);
	CU_ASSERT_TRUE(con_feed_changes(feed, none, CON_FRESH_MS));
	CU_ASSERT_PTR_NULL(con_feed_next(&page.reader));
	CU_ASSERT_TRUE(con_feed_changes(feed, none, 1 + CON_FRESH_MS));
	catch_up(&page);
	CU_ASSERT_TRUE(page.wholes == 1 && rows(&page) == 3);
	json_decref(page.status);
	con_feed_free(feed);
}

UNIT_MAIN("feed", { "a slow reader", test_slow_reader },
	  { "a reader of the complete status", test_whole_reader })
