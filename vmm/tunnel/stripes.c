/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A thread for each connection; only the one whose turn it is uses the vmm's stream.  See stripes.h. */
#include "vmm/tunnel/stripes.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_tcp.h"
#include "common/cl_time.h"
#include "common/cl_tls.h"
#include "vmm/migration/loan.h"

#define BUFFER_BYTES (VMM_FRAME_HEAD_BYTES + VMM_FRAME_BYTES)

/* lock guards turn, over, error and the counts in s. */
struct crew {
	struct vmm_stripes *s;
	pthread_mutex_t lock;
	pthread_cond_t wake[VMM_STREAMS_MAX];
	unsigned turn;
	bool over;
	int error;
};

struct worker {
	struct crew *crew;
	unsigned index;
	pthread_t thread;
	uint8_t *plain, *packed; /* BUFFER_BYTES each: room for a head, then the data */
};

/* False: it is over. */
static bool turn_wait(struct worker *w)
{
	struct crew *c = w->crew;
	bool over;

	pthread_mutex_lock(&c->lock);
	while (c->turn != w->index && !c->over)
		pthread_cond_wait(&c->wake[w->index], &c->lock);
	over = c->over;
	pthread_mutex_unlock(&c->lock);
	return !over;
}

static void turn_pass(struct crew *c)
{
	pthread_mutex_lock(&c->lock);
	c->turn = (c->turn + 1) % c->s->count;
	pthread_cond_signal(&c->wake[c->turn]);
	pthread_mutex_unlock(&c->lock);
}

static void carried(struct crew *c, struct vmm_frame f)
{
	pthread_mutex_lock(&c->lock);
	c->s->plain_bytes += f.plain_bytes;
	c->s->wire_bytes += f.wire_bytes;
	pthread_mutex_unlock(&c->lock);
}

/* No more turns.  Who is in the middle of a frame finishes it. */
static void crew_end(struct crew *c, int error)
{
	pthread_mutex_lock(&c->lock);
	if (!c->over)
		c->error = error;
	c->over = true;
	for (unsigned i = 0; i < c->s->count; i++)
		pthread_cond_signal(&c->wake[i]);
	pthread_mutex_unlock(&c->lock);
}

/* The same, and wakes those who wait for a connection. */
static void crew_break(struct crew *c, int error)
{
	crew_end(c, error);
	for (unsigned i = 0; i < c->s->count; i++)
		cl_tls_shutdown(c->s->tls[i]);
}

static int frame_send(struct worker *w, uint32_t len_bytes, struct vmm_payoff *payoff)
{
	struct vmm_frame f = { len_bytes, len_bytes };
	uint64_t begin_ns = cl_now_ns();
	uint8_t *out;
	int r;

	if (w->crew->s->compress && vmm_payoff_compress(payoff)) {
		f.wire_bytes = vmm_frame_compress(w->plain + VMM_FRAME_HEAD_BYTES, len_bytes, w->packed + VMM_FRAME_HEAD_BYTES);
		vmm_payoff_compressed(payoff, f, cl_now_ns() - begin_ns);
		begin_ns = cl_now_ns();
	}
	out = f.wire_bytes < len_bytes ? w->packed : w->plain;
	vmm_frame_encode(f, out);
	r = cl_tls_write(w->crew->s->tls[w->index], out, VMM_FRAME_HEAD_BYTES + f.wire_bytes);
	vmm_payoff_sent(payoff, f, cl_now_ns() - begin_ns);
	carried(w->crew, f);
	return r;
}

static void *send_main(void *arg)
{
	struct worker *w = arg;
	struct crew *c = w->crew;
	struct vmm_payoff payoff = { 0 };

	while (turn_wait(w)) {
		ssize_t n = read(c->s->stream_fd, w->plain + VMM_FRAME_HEAD_BYTES, VMM_FRAME_BYTES);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0) {
			crew_end(c, 0);
			break;
		}
		turn_pass(c);
		if (frame_send(w, (uint32_t)n, &payoff) < 0) {
			crew_end(c, 0);
			(void)shutdown(c->s->stream_fd, SHUT_RD);
		}
	}
	return NULL;
}

/* Into w->plain. */
static int frame_receive(struct worker *w, struct vmm_frame *ret_frame)
{
	struct cl_tls *tls = w->crew->s->tls[w->index];
	uint8_t head[VMM_FRAME_HEAD_BYTES];
	int r = cl_tls_read(tls, head, sizeof(head));

	r = r ? r : vmm_frame_decode(ret_frame, head);
	if (r)
		return r;
	if (ret_frame->wire_bytes == ret_frame->plain_bytes)
		return cl_tls_read(tls, w->plain, ret_frame->plain_bytes);
	r = cl_tls_read(tls, w->packed, ret_frame->wire_bytes);
	return r ? r : vmm_frame_expand(*ret_frame, w->packed, w->plain);
}

int vmm_stripes_deliver(struct vmm_stripes *s, const void *data, size_t len_bytes)
{
	CL_CLEANUP_CLOSE int offer_fd = cl_steal_fd(&s->offer_fd);

	return offer_fd < 0 ? cl_socket_send(s->stream_fd, data, len_bytes) : vmm_descriptor_send(s->stream_fd, data, len_bytes, offer_fd);
}

static void *receive_main(void *arg)
{
	struct worker *w = arg;
	struct crew *c = w->crew;

	for (;;) {
		struct vmm_frame f = { 0 };
		int r = frame_receive(w, &f);

		/* Also a connection's end waits for its turn: the others may have frames from before it. */
		if (!turn_wait(w))
			return NULL;
		r = r ? r : vmm_stripes_deliver(c->s, w->plain, f.plain_bytes);
		if (r) {
			crew_break(c, r == -EBADMSG ? r : 0);
			return NULL;
		}
		carried(c, f);
		turn_pass(c);
	}
}

static int crew_run(struct vmm_stripes *s, void *(*work)(void *arg))
{
	CL_CLEANUP_FREE uint8_t *buffers = malloc((size_t)2 * s->count * BUFFER_BYTES);
	struct crew c = { .s = s, .lock = PTHREAD_MUTEX_INITIALIZER };
	struct worker workers[VMM_STREAMS_MAX];
	unsigned made = 0;

	for (unsigned i = 0; i < s->count; i++)
		pthread_cond_init(&c.wake[i], NULL);
	for (; buffers && made < s->count; made++) {
		uint8_t *own = buffers + (size_t)2 * made * BUFFER_BYTES;

		workers[made] = (struct worker){ .crew = &c, .index = made, .plain = own, .packed = own + BUFFER_BYTES };
		if (pthread_create(&workers[made].thread, NULL, work, &workers[made]))
			break;
	}
	if (made < s->count) {
		crew_break(&c, -ENOMEM);
		(void)shutdown(s->stream_fd, SHUT_RDWR);
	}
	while (made)
		pthread_join(workers[--made].thread, NULL);
	for (unsigned i = 0; i < s->count; i++)
		pthread_cond_destroy(&c.wake[i]);
	return c.error;
}

void vmm_stripes_send(struct vmm_stripes *s)
{
	(void)crew_run(s, send_main);
}

int vmm_stripes_receive(struct vmm_stripes *s)
{
	return crew_run(s, receive_main);
}
