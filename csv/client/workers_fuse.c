/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The threads that take a mount's requests.  Unlike libfuse's, they receive a write so that its
 * data starts on a page, which direct I/O then sends without a copy.
 *
 * During large O_DIRECT writes they receive through a pipe, which also saves FUSE's copy but costs
 * every request more system calls. Other writes are copied: their buffers may change meanwhile.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <unistd.h>

#include "csv/client/front_fuse.h"
#include "csv/client/payload.h"
#include "csv/rpc/buf.h"

#define THREADS_MAX    24u
#define PAGE	       4096u
#define WRITE_HEADERS  (sizeof(struct fuse_in_header) + sizeof(struct fuse_write_in))
#define REQUEST_BYTES  (CSV_RPC_DATA_MAX + PAGE)
#define LARGE_BYTES    (128u << 10)
#define PIPED_REQUESTS 64 /* after a large write */

struct workers {
	struct fuse_session *session;
	atomic_int piped_requests;
	pthread_mutex_t lock;
	unsigned started,
		busy; /* the caller of csv_front_serve() works too, and is not counted as started */
	pthread_t threads[THREADS_MAX - 1];
};

static bool is_large_write(const struct fuse_in_header *in)
{
	const struct fuse_write_in *write = (const void *)(in + 1);

	return in->opcode == FUSE_WRITE && in->len == WRITE_HEADERS + write->size &&
	       write->size >= LARGE_BYTES && (write->offset | write->size) % PAGE == 0 &&
	       (write->flags & (O_DIRECT | O_DSYNC)) == O_DIRECT;
}

static void pipe_close(int fds[2])
{
	if (fds[0] < 0)
		return;
	close(fds[0]);
	close(fds[1]);
	fds[0] = -1;
}

/* The kernel fails a request that does not fit. */
static bool pipe_open(int fds[2])
{
	if (fds[0] < 0 && pipe2(fds, O_CLOEXEC) == 0 &&
	    fcntl(fds[0], F_SETPIPE_SZ, 2 * CSV_RPC_DATA_MAX) < 0)
		pipe_close(fds);
	return fds[0] >= 0;
}

/* Returns as fuse_session_receive_buf(), which also deals with every error of the device. */
static int receive(struct workers *w, int fds[2], struct fuse_buf *request)
{
	ssize_t len = -1, head;

	if (w->piped_requests <= 0)
		pipe_close(fds);
	else if (pipe_open(fds))
		len = splice(fuse_session_fd(w->session), NULL, fds[1], NULL, REQUEST_BYTES, 0);
	if (len <= 0)
		return fuse_session_receive_buf(w->session, request);
	w->piped_requests--;
	request->size = len;
	head = read(fds[0], request->mem, len < LARGE_BYTES ? (size_t)len : WRITE_HEADERS);
	if (head <= 0)
		return -EIO;
	csv_payload_set(fds[0], (char *)request->mem + head, len - head);
	return is_large_write(request->mem) || csv_payload_load() == 0 ? (int)len : -EIO;
}

static void *worker_main(void *arg)
{
	struct workers *w = arg;
	char *memory = csv_thread_buf(CSV_BUF_FUSE);
	int fds[2] = { -1, -1 };

	for (;;) {
		struct fuse_buf request = { .mem = memory + PAGE - WRITE_HEADERS };
		int rc = receive(w, fds, &request);

		if (rc == -EINTR || rc == -EAGAIN)
			continue;
		if (rc <= 0)
			break;
		if (is_large_write(request.mem))
			w->piped_requests = PIPED_REQUESTS;
		pthread_mutex_lock(&w->lock);
		if (++w->busy > w->started && w->started < THREADS_MAX - 1)
			w->started +=
				pthread_create(&w->threads[w->started], NULL, worker_main, w) == 0;
		pthread_mutex_unlock(&w->lock);
		fuse_session_process_buf(w->session, &request);
		(void)csv_payload_load(); /* empties the pipe */
		csv_payload_set(-1, NULL, 0);
		pthread_mutex_lock(&w->lock);
		w->busy--;
		pthread_mutex_unlock(&w->lock);
	}
	pipe_close(fds);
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
