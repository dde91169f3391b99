/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See ask.h. */
#include "console/ask.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/cl_ctl.h"
#include "common/cl_ctl_limits.h"

/* Longer than clusterd itself waits for anything: validate, and a change that waits for the log. */
#define ANSWER_MS 130000

struct question {
	uint64_t id;
	const char *verb;
	json_t *args, *answer;
	int data;
	struct question *next;
};

struct list {
	struct question *first, **end;
};

struct con_ask {
	const char *socket;
	void (*ready)(void *arg);
	void *arg;
	pthread_mutex_t lock; /* guards what follows */
	pthread_cond_t more;
	struct list asked, answered;
	unsigned waiting, idle, threads;
};

static void list_add(struct list *list, struct question *q)
{
	if (!list->first)
		list->end = &list->first;
	q->next = NULL;
	*list->end = q;
	list->end = &q->next;
}

static struct question *list_take(struct list *list)
{
	struct question *q = list->first;

	if (q)
		list->first = q->next;
	return q;
}

static json_t *trouble(const char *code, const char *text)
{
	return json_pack("{s:b s:s s:s}", "ok", 0, "code", code, "error", text);
}

/* clusterd has ended since the last answer: nothing was asked yet, so a new connection is safe. */
static bool hung_up(const struct cl_ctl_client *client)
{
	struct pollfd p = { .fd = cl_ctl_client_fd(client), .events = POLLIN };

	return poll(&p, 1, 0) > 0;
}

static json_t *call_once(const char *socket, struct cl_ctl_client **client, const struct cl_ctl_call *call)
{
	json_t *result = NULL;
	char *error = NULL;
	int rc;

	if (*client && hung_up(*client)) {
		cl_ctl_client_free(*client);
		*client = NULL;
	}
	rc = *client ? 0 : cl_ctl_client_connect(socket, client);
	if (rc < 0) {
		json_decref(call->args);
		return rc == -EACCES ? trouble("EACCES", "clusterd denied access to the console's user; see clusterd's log") :
				       trouble("ENOTCONN", "clusterd is not running on this node, or its release has no console");
	}
	cl_ctl_client_limits_raise(*client);
	rc = cl_ctl_client_call_fd(*client, call, &result, &error);
	if (rc == 0 && json_is_object(result))
		return result;
	json_decref(result);
	if (error) {
		result = trouble(cl_errno_name(-rc), error);
		free(error);
		return result;
	}
	cl_ctl_client_free(*client);
	*client = NULL;
	return rc == -ETIMEDOUT ? trouble("ETIMEDOUT", "clusterd did not answer in time; a change may have taken effect") :
				  trouble("EPIPE", "clusterd stopped before it answered; a change may have taken effect");
}

json_t *con_ask_once(const char *socket, struct cl_ctl_client **client, const char *verb, json_t *args, int timeout_ms)
{
	return call_once(socket, client, &(struct cl_ctl_call){ verb, args, -1, timeout_ms });
}

static void *serve(void *arg)
{
	struct con_ask *ask = arg;
	struct cl_ctl_client *client = NULL;

	pthread_mutex_lock(&ask->lock);
	for (;;) {
		struct question *q;

		while (!(q = list_take(&ask->asked))) {
			ask->idle++;
			pthread_cond_wait(&ask->more, &ask->lock);
			ask->idle--;
		}
		pthread_mutex_unlock(&ask->lock);
		q->answer = call_once(ask->socket, &client, &(struct cl_ctl_call){ q->verb, q->args, q->data, ANSWER_MS });
		if (q->data >= 0)
			close(q->data);
		pthread_mutex_lock(&ask->lock);
		ask->waiting--;
		list_add(&ask->answered, q);
		ask->ready(ask->arg);
	}
	return NULL;
}

int con_ask_new(const char *socket, void (*ready)(void *arg), void *arg, struct con_ask **ret_ask)
{
	struct con_ask *ask = calloc(1, sizeof(*ask));

	if (!ask)
		return -ENOMEM;
	ask->socket = socket;
	ask->ready = ready;
	ask->arg = arg;
	pthread_mutex_init(&ask->lock, NULL);
	pthread_cond_init(&ask->more, NULL);
	*ret_ask = ask;
	return 0;
}

/* With the lock held: a thread for each question that nobody waits for, up to the limit. */
static void thread_add(struct con_ask *ask)
{
	pthread_t thread;

	if (ask->idle || ask->threads >= CON_ASK_THREADS || pthread_create(&thread, NULL, serve, ask) != 0)
		return;
	pthread_detach(thread);
	ask->threads++;
}

bool con_ask_submit(struct con_ask *ask, uint64_t id, const char *verb, json_t *args, int data)
{
	struct question *q = calloc(1, sizeof(*q));
	bool taken = false;

	pthread_mutex_lock(&ask->lock);
	if (q && args && ask->waiting < CON_ASK_QUEUE) {
		*q = (struct question){ .id = id, .verb = verb, .args = args, .data = data };
		thread_add(ask);
		taken = ask->threads > 0;
	}
	if (taken) {
		ask->waiting++;
		list_add(&ask->asked, q);
		pthread_cond_signal(&ask->more);
	}
	pthread_mutex_unlock(&ask->lock);
	if (!taken) {
		if (data >= 0)
			close(data);
		json_decref(args);
		free(q);
	}
	return taken;
}

json_t *con_ask_next(struct con_ask *ask, uint64_t *ret_id)
{
	struct question *q;
	json_t *answer = NULL;

	pthread_mutex_lock(&ask->lock);
	q = list_take(&ask->answered);
	pthread_mutex_unlock(&ask->lock);
	if (q) {
		answer = q->answer;
		*ret_id = q->id;
		free(q);
	}
	return answer;
}
