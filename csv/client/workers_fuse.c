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

#include "csv/client/front_fuse.h"
#include "csv/rpc/buf.h"

#define THREADS_MAX   24u
#define PAGE	      4096u
#define WRITE_HEADERS (sizeof(struct fuse_in_header) + sizeof(struct fuse_write_in))

struct workers {
	struct fuse_session *session;
	pthread_mutex_t lock;
	unsigned started,
		busy; /* the caller of csv_front_serve() works too, and is not counted as started */
	pthread_t threads[THREADS_MAX - 1];
};

static void *worker_main(void *arg)
{
	struct workers *w = arg;
	char *memory = csv_thread_buf(CSV_BUF_FUSE);

	for (;;) {
		struct fuse_buf request = { .mem = memory + PAGE - WRITE_HEADERS };
		int rc = fuse_session_receive_buf(w->session, &request);

		if (rc == -EINTR || rc == -EAGAIN)
			continue;
		if (rc <= 0)
			break;
		pthread_mutex_lock(&w->lock);
		if (++w->busy > w->started && w->started < THREADS_MAX - 1)
			w->started +=
				pthread_create(&w->threads[w->started], NULL, worker_main, w) == 0;
		pthread_mutex_unlock(&w->lock);
		fuse_session_process_buf(w->session, &request);
		pthread_mutex_lock(&w->lock);
		w->busy--;
		pthread_mutex_unlock(&w->lock);
	}
	return NULL;
}

void *csv_front_serve(void *session)
{
	struct workers w = { .session = session, .lock = PTHREAD_MUTEX_INITIALIZER };

	worker_main(&w);
	pthread_mutex_lock(&w.lock);
	for (unsigned i = 0; i < w.started; i++) {
		pthread_mutex_unlock(&w.lock);
		pthread_join(w.threads[i], NULL);
		pthread_mutex_lock(&w.lock);
	}
	pthread_mutex_unlock(&w.lock);
	return NULL;
}
