/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The threads that take a mount's requests.  Unlike libfuse's, they receive a write so that its
 * data starts on a page, which direct I/O then sends without a copy.
 *
 * splice() would be slower: FUSE copies the pages of a direct write into the pipe, too.
 */
#include <errno.h>
#include <linux/fuse.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>

#include "common/cl_time.h"
#include "csv/client/front_fuse.h"
#include "csv/rpc/buf.h"

#define THREADS_MAX   24u
#define PAGE	      4096u
#define WRITE_HEADERS (sizeof(struct fuse_in_header) + sizeof(struct fuse_write_in))

struct workers {
	struct fuse_session *session;
	pthread_mutex_t lock;
	pthread_cond_t exited;
	unsigned extra; /* threads besides the caller of csv_front_serve() */
	unsigned busy;
	uint64_t needed_ms[THREADS_MAX + 1]; /* by number: when that many were last busy */
};

static void *extra_main(void *arg);

/* Keeps one thread free, because a request may wait for a later one. */
static void request_begin(struct workers *w)
{
	pthread_t thread;

	pthread_mutex_lock(&w->lock);
	if (++w->busy > w->extra && w->extra < THREADS_MAX - 1 &&
	    pthread_create(&thread, NULL, extra_main, w) == 0) {
		pthread_detach(thread);
		w->extra++;
	}
	pthread_mutex_unlock(&w->lock);
}

/* Each thread has several MiB of buffers.  True if one can exit and still leave another free. */
static bool has_surplus(const struct workers *w, uint64_t now_ms)
{
	return w->busy < w->extra && now_ms - w->needed_ms[w->extra] > CSV_BUF_IDLE_MS;
}

/* Returns with the lock held, so that a thread's exit is counted before the next decision. */
static void requests_serve(struct workers *w, bool extra)
{
	char *memory = csv_thread_buf(CSV_BUF_FUSE);

	for (;;) {
		struct fuse_buf request = { .mem = memory + PAGE - WRITE_HEADERS };
		int rc = fuse_session_receive_buf(w->session, &request);
		uint64_t now_ms;

		if (rc == -EINTR || rc == -EAGAIN)
			continue;
		if (rc <= 0)
			break;
		request_begin(w);
		fuse_session_process_buf(w->session, &request);
		pthread_mutex_lock(&w->lock);
		now_ms = cl_now_ms();
		w->needed_ms[w->busy--] = now_ms;
		if (extra && has_surplus(w, now_ms))
			return;
		pthread_mutex_unlock(&w->lock);
	}
	pthread_mutex_lock(&w->lock);
}

static void *extra_main(void *arg)
{
	struct workers *w = arg;

	requests_serve(w, true);
	w->extra--;
	pthread_cond_signal(&w->exited);
	pthread_mutex_unlock(&w->lock);
	return NULL;
}

void *csv_front_serve(void *session)
{
	struct workers w = { .session = session,
			     .lock = PTHREAD_MUTEX_INITIALIZER,
			     .exited = PTHREAD_COND_INITIALIZER };

	requests_serve(&w, false);
	while (w.extra)
		pthread_cond_wait(&w.exited, &w.lock);
	pthread_mutex_unlock(&w.lock);
	return NULL;
}
