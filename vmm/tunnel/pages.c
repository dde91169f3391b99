/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A thread for each connection; the threads take page lists in turn.  See pages.h. */
#include "vmm/tunnel/pages.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_time.h"
#include "common/cl_tls.h"
#include "vmm/migration/loan.h"
#include "vmm/tunnel/page_stream.h"

#define KEY_LABEL      "EXPERIMENTAL holdfast pages to destination"
#define FRAMES_PER_KEY (1u << 18) /* at most 64 GiB */
#define PROGRESS_MS    500u	  /* a list on a slow link must not look like a stall */

struct worker {
	struct vmm_page_stream stream;
	struct pool *pool;
	pthread_t thread;
	sem_t turn; /* to read the channel */
	sem_t *next_turn;
};

struct pool {
	struct worker workers[VMM_STREAMS_MAX];
	struct vmm_pages *pages;
	uint64_t memory_pages;
	atomic_int error;  /* the first */
	atomic_bool ended; /* no more lists are read */
};

static int reply(const struct vmm_pages *pages, enum vmm_loan_reply_kind kind, uint32_t value)
{
	const struct vmm_loan_reply message = { kind, value };

	return cl_socket_send(pages->channel_fd, &message, sizeof(message)) < 0 ? -EPIPE : 0;
}

/* The connections stay open, so that the vmm can still give the other vmm the reason. */
static int refuse(const struct vmm_pages *pages, int error)
{
	(void)reply(pages, VMM_LOAN_FAILED, (uint32_t)-error);
	(void)shutdown(pages->channel_fd, SHUT_RDWR);
	return error;
}

/* A worker that has a list still finishes it. */
static void pool_end(struct pool *pool, int error)
{
	int none = 0;

	pool->ended = true;
	if (error && atomic_compare_exchange_strong(&pool->error, &none, error))
		(void)refuse(pool->pages, error);
	for (unsigned i = 0; i < pool->pages->count; i++)
		sem_post(&pool->workers[i].turn);
}

/* -ENODATA after the last list. */
static int list_take(struct worker *w, struct vmm_page_list *ret_list)
{
	uint8_t bytes[VMM_LIST_BYTES + 1];
	ssize_t n;

	(void)TEMP_FAILURE_RETRY(sem_wait(&w->turn));
	if (w->pool->ended)
		return -ENODATA;
	n = TEMP_FAILURE_RETRY(recv(w->pool->pages->channel_fd, bytes, sizeof(bytes), 0));
	if (n <= 0)
		return n ? -EPIPE : -ENODATA;
	sem_post(w->next_turn);
	return vmm_page_list_decode(ret_list, bytes, (size_t)n, w->pool->memory_pages);
}

/* Moves one frame's pages out of the list, beginning at the run *index. */
static void frame_take(struct vmm_page_list *list, uint32_t *index, struct vmm_page_list *ret_frame)
{
	ret_frame->count = ret_frame->pages = 0;
	while (*index < list->count && ret_frame->pages < VMM_FRAME_PAGES) {
		struct vmm_page_run *run = &list->runs[*index];
		const uint32_t pages = MIN(run->pages, VMM_FRAME_PAGES - ret_frame->pages);

		vmm_page_list_add(ret_frame, run->first, pages);
		run->first += pages;
		run->pages -= pages;
		*index += !run->pages;
	}
}

static int list_copy(struct worker *w, struct vmm_page_list *list)
{
	const struct vmm_pages *pages = w->pool->pages;
	uint64_t reported_ms = cl_now_ms();
	uint32_t index = 0, copied = 0;
	struct vmm_page_list frame;
	int r = 0;

	while (!r && index < list->count) {
		frame_take(list, &index, &frame);
		r = pages->receives ? vmm_page_stream_receive(&w->stream, &frame)
				    : vmm_page_stream_send(&w->stream, &frame);
		copied += frame.pages;
		if (!r && (index == list->count || cl_now_ms() - reported_ms >= PROGRESS_MS)) {
			r = reply(pages, VMM_LOAN_COPIED, copied);
			reported_ms = cl_now_ms();
			copied = 0;
		}
	}
	return r;
}

static void *worker_main(void *arg)
{
	struct worker *w = arg;
	struct vmm_page_list list;
	int r = 0;

	while (!r) {
		r = list_take(w, &list);
		r = r ? r : list_copy(w, &list);
	}
	pool_end(w->pool, r == -ENODATA ? 0 : r);
	vmm_memory_unmap(&w->stream.memory);
	return NULL;
}

static bool worker_start(struct pool *pool, unsigned index, int memory_fd)
{
	const struct vmm_pages *pages = pool->pages;
	struct worker *w = &pool->workers[index];

	w->pool = pool;
	w->next_turn = &pool->workers[(index + 1) % pages->count].turn;
	w->stream.socket_fd = cl_tls_fd(pages->tls[index]);
	w->stream.compress = pages->compress;
	w->stream.memory = (struct vmm_memory){ .fd = memory_fd, .writable = pages->receives };
	if (!pages->clear) {
		w->stream.aead = cl_tls_aead_new(pages->tls[index], KEY_LABEL, FRAMES_PER_KEY);
		if (!w->stream.aead)
			return false;
	}
	return pthread_create(&w->thread, NULL, worker_main, w) == 0;
}

static int pool_run(struct pool *pool, int memory_fd)
{
	struct vmm_pages *pages = pool->pages;
	unsigned started = 0;
	int r;

	for (unsigned i = 0; i < pages->count; i++)
		sem_init(&pool->workers[i].turn, 0, i == 0);
	while (started < pages->count && worker_start(pool, started, memory_fd))
		started++;
	r = started < pages->count ? -ENOMEM : reply(pages, VMM_LOAN_ACCEPTED, pages->count);
	if (r)
		pool_end(pool, r);
	while (started)
		pthread_join(pool->workers[--started].thread, NULL);
	for (unsigned i = 0; i < pages->count; i++) {
		struct worker *w = &pool->workers[i];

		pages->plain_bytes += w->stream.plain_bytes;
		pages->wire_bytes += w->stream.wire_bytes;
		cl_tls_aead_free(w->stream.aead);
		sem_destroy(&w->turn);
	}
	return pool->error;
}

int vmm_pages_serve(struct vmm_pages *pages)
{
	CL_CLEANUP_CLOSE int memory_fd = -1;
	struct pool *pool;
	int r = vmm_descriptor_receive(pages->channel_fd, 0, &memory_fd);

	if (r)
		return r;
	/* Aligned, zeroed, and free of cost for the buffers that stay unused. */
	pool = mmap(NULL, sizeof(*pool), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1,
		    0);
	if (pool == MAP_FAILED)
		return refuse(pages, -ENOMEM);
	pool->pages = pages;
	pool->memory_pages = vmm_memory_pages(memory_fd, pages->receives);
	r = pool->memory_pages ? pool_run(pool, memory_fd) : refuse(pages, -EBADF);
	if (!r) {
		close(cl_steal_fd(&memory_fd));
		(void)reply(pages, VMM_LOAN_RETURNED, 0);
	}
	(void)munmap(pool, sizeof(*pool));
	return r;
}

void vmm_pages_stop(const struct vmm_pages *pages)
{
	(void)shutdown(pages->channel_fd, SHUT_RDWR);
	for (unsigned i = 0; i < pages->count; i++)
		cl_tls_shutdown(pages->tls[i]);
}
