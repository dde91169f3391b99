/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See terminal.h. */
#include "console/terminal.h"

#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "clusterd/vms/console.h"
#include "common/cl_ctl.h"
#include "common/cl_time.h"
#include "console/ask.h"
#include "console/sessions.h"

#define WAITS_MAX 65536u
#define ANSWER_MS 20000
#define PERMIT_MS 5000 /* between two checks of the VM's tags */

struct con_terminal {
	const char *socket;
	char vm[CL_NAME_MAX], by[160], rights[CON_RIGHTS_MAX];
	bool display;
	void (*ready)(void *arg);
	void *arg;
	pthread_mutex_t lock; /* guards what follows */
	pthread_cond_t taken;
	int fd; /* -1: not connected */
	uint64_t permit_ms; /* when the next check is due */
	bool closed, ended;
	char error[400];
	char waits[WAITS_MAX];
	size_t len_bytes;
};

static pthread_mutex_t open_lock = PTHREAD_MUTEX_INITIALIZER;
static unsigned open_count;

static bool count(int more)
{
	bool fits;

	pthread_mutex_lock(&open_lock);
	fits = more < 0 || open_count < CON_TERMINALS_MAX;
	if (fits)
		open_count += (unsigned)more;
	pthread_mutex_unlock(&open_lock);
	return fits;
}

static const char *text_of(const json_t *json, const char *key)
{
	const char *text = json_string_value(json_object_get(json, key));

	return text ? text : "";
}

static const json_t *named(const json_t *list, const char *name)
{
	const json_t *item;
	size_t i;

	json_array_foreach(list, i, item)
		if (strcmp(text_of(item, "name"), name) == 0)
			return item;
	return NULL;
}

/* False with a sentence in t->error. */
static bool permitted(struct con_terminal *t)
{
	struct cl_ctl_client *client = NULL;
	json_auto_t *answer = NULL;

	if (!t->rights[0] || cl_now_ms() < t->permit_ms)
		return true;
	answer = con_ask_once(t->socket, &client, "may-operate", json_pack("{s:s s:s}", "rights", t->rights, "name", t->vm), ANSWER_MS);
	cl_ctl_client_free(client);
	if (!json_is_true(json_object_get(answer, "ok"))) {
		snprintf(t->error, sizeof(t->error), "%s", text_of(answer, "error"));
		return false;
	}
	pthread_mutex_lock(&t->lock);
	t->permit_ms = cl_now_ms() + PERMIT_MS;
	pthread_mutex_unlock(&t->lock);
	return true;
}

static bool readable(struct con_terminal *t)
{
	struct pollfd p = { .fd = t->fd, .events = POLLIN };

	while (permitted(t))
		if (poll(&p, 1, PERMIT_MS) > 0)
			return true;
	return false;
}

/* The console's socket, or -errno with a sentence in t->error. */
static int reach(struct con_terminal *t)
{
	struct cl_ctl_client *client = NULL;
	json_t *status = con_ask_once(t->socket, &client, "ask",
				      json_pack("{s:s s:{s:s}}", "by", t->by, "request", "do", "summary"), ANSWER_MS);
	json_auto_t *shown = con_ask_once(t->socket, &client, "ask",
					  json_pack("{s:s s:{s:s s:s}}", "by", t->by, "request", "do", "vm-show", "name", t->vm), ANSWER_MS);
	const json_t *vm = json_object_get(shown, "vm");
	const json_t *node = named(json_object_get(status, "nodes"), text_of(vm, "node"));
	struct cd_peer peer = { .admission = (uint64_t)json_integer_value(json_object_get(node, "admission")) };
	int fd = -ENOTCONN;

	if (!json_is_true(json_object_get(status, "ok"))) {
		snprintf(t->error, sizeof(t->error), "%s", text_of(status, "error"));
	} else if (!vm) {
		snprintf(t->error, sizeof(t->error), "%s", text_of(shown, "error"));
	} else if (!node) {
		snprintf(t->error, sizeof(t->error), "VM %s is %s and has no console", t->vm, text_of(vm, "state"));
	} else {
		snprintf(peer.name, sizeof(peer.name), "%s", text_of(node, "name"));
		fd = cd_console_remote(text_of(node, "address"), &peer, t->vm, t->display ? CD_LINE_DISPLAY : CD_LINE_SERIAL, t->error, sizeof(t->error));
	}
	cl_ctl_client_free(client);
	json_decref(status);
	return fd;
}

static void terminal_free(struct con_terminal *t)
{
	if (t->fd >= 0)
		close(t->fd);
	pthread_cond_destroy(&t->taken);
	pthread_mutex_destroy(&t->lock);
	free(t);
	count(-1);
}

/* Keeps what was read; waits while the browser has not taken enough.  False: nobody looks any more. */
static bool keep(struct con_terminal *t, const char *data, size_t len_bytes)
{
	bool looks;

	pthread_mutex_lock(&t->lock);
	while (!t->closed && t->len_bytes + len_bytes > WAITS_MAX)
		pthread_cond_wait(&t->taken, &t->lock);
	looks = !t->closed;
	if (looks) {
		memcpy(t->waits + t->len_bytes, data, len_bytes);
		t->len_bytes += len_bytes;
		t->ready(t->arg);
	}
	pthread_mutex_unlock(&t->lock);
	return looks;
}

/* The thread frees the terminal: it is the last to know it. */
static void *carry(void *arg)
{
	struct con_terminal *t = arg;
	int fd = permitted(t) ? reach(t) : -EACCES;
	char data[CD_CONSOLE_CHUNK];
	ssize_t n = 0;

	pthread_mutex_lock(&t->lock);
	t->fd = fd;
	pthread_mutex_unlock(&t->lock);
	while (fd >= 0 && readable(t) && ((n = read(fd, data, sizeof(data))) > 0 || (n < 0 && errno == EINTR)))
		if (n > 0 && !keep(t, data, (size_t)n))
			break;
	pthread_mutex_lock(&t->lock);
	if (fd >= 0 && !t->error[0])
		snprintf(t->error, sizeof(t->error), "the %s of VM %s was closed: the VM stopped or migrated", t->display ? "display" : "console", t->vm);
	t->ended = true;
	if (!t->closed)
		t->ready(t->arg);
	while (!t->closed)
		pthread_cond_wait(&t->taken, &t->lock);
	pthread_mutex_unlock(&t->lock);
	terminal_free(t);
	return NULL;
}

struct con_terminal *con_terminal_open(const struct con_terminal_ask *ask)
{
	struct con_terminal *t = count(1) ? calloc(1, sizeof(*t)) : NULL;
	pthread_t thread;

	if (!t)
		return NULL;
	t->socket = ask->socket;
	t->ready = ask->ready;
	t->arg = ask->arg;
	t->fd = -1;
	t->display = ask->display;
	snprintf(t->vm, sizeof(t->vm), "%s", ask->vm);
	snprintf(t->by, sizeof(t->by), "%s", ask->by);
	snprintf(t->rights, sizeof(t->rights), "%s", ask->rights ? ask->rights : "");
	pthread_mutex_init(&t->lock, NULL);
	pthread_cond_init(&t->taken, NULL);
	if (pthread_create(&thread, NULL, carry, t) != 0) {
		terminal_free(t);
		return NULL;
	}
	pthread_detach(thread);
	return t;
}

long con_terminal_read(struct con_terminal *t, char *out, size_t cap_bytes)
{
	long n;

	pthread_mutex_lock(&t->lock);
	n = (long)(t->len_bytes < cap_bytes ? t->len_bytes : cap_bytes);
	memcpy(out, t->waits, (size_t)n);
	t->len_bytes -= (size_t)n;
	memmove(t->waits, t->waits + n, t->len_bytes);
	if (!n && t->ended) {
		snprintf(out, cap_bytes, "%s", t->error);
		n = -1;
	}
	pthread_cond_signal(&t->taken);
	pthread_mutex_unlock(&t->lock);
	return n;
}

void con_terminal_write(struct con_terminal *t, const void *data, size_t len_bytes)
{
	pthread_mutex_lock(&t->lock);
	/* A browser that does not read holds up the thread, and with it the checks. */
	if (t->fd >= 0 && !t->ended && (!t->rights[0] || cl_now_ms() < t->permit_ms + ANSWER_MS))
		(void)send(t->fd, data, len_bytes, MSG_DONTWAIT | MSG_NOSIGNAL);
	pthread_mutex_unlock(&t->lock);
}

void con_terminal_close(struct con_terminal *t)
{
	pthread_mutex_lock(&t->lock);
	t->closed = true;
	if (t->fd >= 0)
		shutdown(t->fd, SHUT_RDWR);
	pthread_cond_signal(&t->taken);
	pthread_mutex_unlock(&t->lock);
}
