/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See file_work.h. */
#include "csv/file_work.h"

#include <pthread.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct csv_file_work *list;

void csv_file_work_begin(struct csv_file_work *work, uint64_t tag, uint64_t size_bytes)
{
	pthread_mutex_lock(&lock);
	*work = (struct csv_file_work){ .next = list, .tag = tag, .size_bytes = size_bytes };
	list = work;
	pthread_mutex_unlock(&lock);
}

void csv_file_work_end(struct csv_file_work *work)
{
	struct csv_file_work **link = &list;

	pthread_mutex_lock(&lock);
	while (*link != work)
		link = &(*link)->next;
	*link = work->next;
	pthread_mutex_unlock(&lock);
}

bool csv_file_work_report(struct csv_file_work *work, uint64_t done_bytes)
{
	bool wanted;

	pthread_mutex_lock(&lock);
	if (!work->first_bytes)
		work->first_bytes = done_bytes;
	work->done_bytes = done_bytes;
	wanted = !work->cancelled;
	pthread_mutex_unlock(&lock);
	return wanted;
}

/* After a restart of clusterd, two requests can have the same tag. */
unsigned csv_file_work_poll(uint64_t tag, bool cancel)
{
	unsigned percent = 0;

	pthread_mutex_lock(&lock);
	for (struct csv_file_work *w = list; tag && w; w = w->next) {
		if (w->tag != tag)
			continue;
		w->cancelled |= cancel;
		if (!percent && w->first_bytes < w->done_bytes && w->done_bytes < w->size_bytes)
			percent = (unsigned)(100 * (w->done_bytes - w->first_bytes) /
					     (w->size_bytes - w->first_bytes));
	}
	pthread_mutex_unlock(&lock);
	return percent;
}
