/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the expected peer among those that connect.
 *
 * Anybody may connect, and a silent client costs a handshake's whole time-out.  So each connection
 * has a thread for its handshake, and those that prove to be the peer's are handed on.  At most
 * ATTEMPTS_MAX at once: when all are taken, the oldest that had GRACE_MS is dropped for the next,
 * so that silent clients cannot keep the peer out.
 */
#include "vmm/tunnel/accept.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/cl_time.h"
#include "common/cl_tls.h"
#include "common/cl_types.h"

#define ATTEMPTS_MAX 8u
#define GRACE_MS     3000u

/* One connection: guarded by the acceptor's lock until over is set, then the main thread's. */
struct attempt {
	struct acceptor *acceptor;
	pthread_t thread;
	int fd; /* -1: free slot */
	uint64_t since_ms;
	bool over;
	struct cl_tls *tls;
	int error;
	char refusal[160];
};

struct acceptor {
	const struct vmm_accept_params *params;
	pthread_mutex_t lock;
	int over_fd; /* eventfd: a handshake is over */
	struct attempt attempts[ATTEMPTS_MAX];
};

static void *attempt_main(void *arg)
{
	struct attempt *a = arg;
	struct cl_tls *tls = NULL;
	int r = cl_tls_accept(a->acceptor->params->creds, a->fd, a->acceptor->params->timeout_ms,
			      &tls);
	uint64_t one = 1;

	pthread_mutex_lock(&a->acceptor->lock);
	a->tls = tls;
	a->error = r;
	if (r == -EKEYREJECTED)
		snprintf(a->refusal, sizeof(a->refusal), "%s", cl_tls_refusal());
	a->over = true;
	pthread_mutex_unlock(&a->acceptor->lock);
	(void)!write(a->acceptor->over_fd, &one, sizeof(one));
	return NULL;
}

static void attempt_end(struct attempt *a)
{
	pthread_join(a->thread, NULL);
	if (a->tls)
		cl_tls_free(a->tls);
	else
		close(a->fd);
	a->tls = NULL;
	a->fd = -1;
}

static struct attempt *slot_free(struct acceptor *acceptor)
{
	for (unsigned i = 0; i < ATTEMPTS_MAX; i++)
		if (acceptor->attempts[i].fd < 0)
			return &acceptor->attempts[i];
	return NULL;
}

static void attempt_new(struct acceptor *acceptor, struct attempt *a)
{
	int fd = accept4(acceptor->params->listen_fd, NULL, NULL, SOCK_CLOEXEC);

	if (fd < 0)
		return;
	*a = (struct attempt){ .acceptor = acceptor, .fd = fd, .since_ms = cl_now_ms() };
	if (pthread_create(&a->thread, NULL, attempt_main, a) == 0)
		return;
	acceptor->params->refused(acceptor->params->arg,
				  "a connection was refused: cannot create a thread");
	close(fd);
	a->fd = -1;
}

/* All slots are taken: drops the oldest if it had GRACE_MS (-1), else returns the ms until then. */
static int oldest_drop(struct acceptor *acceptor)
{
	struct attempt *oldest = &acceptor->attempts[0];
	uint64_t age_ms;

	for (unsigned i = 1; i < ATTEMPTS_MAX; i++)
		if (acceptor->attempts[i].since_ms < oldest->since_ms)
			oldest = &acceptor->attempts[i];
	age_ms = cl_now_ms() - oldest->since_ms;
	if (age_ms < GRACE_MS)
		return (int)(GRACE_MS - age_ms);
	shutdown(oldest->fd, SHUT_RDWR);
	return -1; /* over_fd reports its end */
}

static bool attempt_over(struct acceptor *acceptor, struct attempt *a)
{
	bool over;

	pthread_mutex_lock(&acceptor->lock);
	over = a->fd >= 0 && a->over;
	pthread_mutex_unlock(&acceptor->lock);
	return over;
}

/* Looks at finished handshakes: hands on the peer's and frees their slots.  True: that was its last. */
static bool finished_take(struct acceptor *acceptor)
{
	const struct vmm_accept_params *params = acceptor->params;
	char text[224];

	for (unsigned i = 0; i < ATTEMPTS_MAX; i++) {
		struct attempt *a = &acceptor->attempts[i];

		if (!attempt_over(acceptor, a))
			continue;
		if (a->tls && cl_tls_peer_is(a->tls, params->peer, params->admission)) {
			pthread_join(a->thread, NULL);
			a->fd = -1;
			if (params->accepted(params->arg, a->tls))
				return true;
			continue;
		}
		if (a->tls)
			snprintf(text, sizeof(text), "a node was refused: %s", cl_tls_refusal());
		else
			snprintf(text, sizeof(text), "a connection was refused: TLS: %s",
				 a->error == -EKEYREJECTED ? a->refusal :
				 a->error == -EPROTO	   ? "the handshake failed" :
							     strerror(-a->error));
		params->refused(params->arg, text);
		attempt_end(a);
	}
	return false;
}

bool vmm_accept(const struct vmm_accept_params *params)
{
	struct acceptor acceptor = { .params = params, .lock = PTHREAD_MUTEX_INITIALIZER };
	struct pollfd p[3] = { { .fd = params->stop_fd, .events = POLLIN },
			       { .events = POLLIN },
			       { .fd = params->listen_fd, .events = POLLIN } };
	bool all = false;
	uint64_t n;

	for (unsigned i = 0; i < ATTEMPTS_MAX; i++)
		acceptor.attempts[i].fd = -1;
	acceptor.over_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (acceptor.over_fd < 0)
		return false;
	p[1].fd = acceptor.over_fd;
	while (!all) {
		int n_ready = poll(p, CL_ARRAY_LEN(p), -1);

		if (n_ready < 0 && errno != EINTR)
			break;
		if (n_ready <= 0)
			continue;
		if (p[0].revents)
			break;
		if (p[1].revents && read(acceptor.over_fd, &n, sizeof(n)) < 0 && errno != EAGAIN)
			break;
		all = finished_take(&acceptor);
		if (!all && p[2].revents) {
			struct attempt *a = slot_free(&acceptor);
			int wait_ms;

			if (a) {
				attempt_new(&acceptor, a);
				continue;
			}
			wait_ms = oldest_drop(&acceptor);
			if (poll(p, 2, wait_ms) < 0 && errno != EINTR)
				break;
		}
	}
	for (unsigned i = 0; i < ATTEMPTS_MAX; i++)
		if (acceptor.attempts[i].fd >= 0) {
			shutdown(acceptor.attempts[i].fd, SHUT_RDWR);
			attempt_end(&acceptor.attempts[i]);
		}
	close(acceptor.over_fd);
	pthread_mutex_destroy(&acceptor.lock);
	return all;
}
