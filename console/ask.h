/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What clusterd is asked: threads that each hold one connection to its socket for the console (docs/formats/ipc.md) and wait
 * for its answers, so that the browser's side never waits.
 */
#ifndef CON_ASK_H
#define CON_ASK_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define CON_ASK_THREADS 20u
#define CON_ASK_QUEUE	64u

struct con_ask;

/*
 * One question over a connection of its own that *client keeps (NULL: none yet).  Takes over args; always an answer: {"ok": false, "code",
 * "error"} where clusterd gave none.  Blocks.
 */
struct cl_ctl_client;
json_t *con_ask_once(const char *socket, struct cl_ctl_client **client, const char *verb, json_t *args, int timeout_ms);

/* ready(arg) is called from any thread when con_ask_next() has something. 0 or -errno. */
int con_ask_new(const char *socket, void (*ready)(void *arg), void *arg, struct con_ask **ret_ask);
/* Takes over args and data, a descriptor to pass along or -1.  False: too many are waiting already. */
bool con_ask_submit(struct con_ask *ask, uint64_t id, const char *verb, json_t *args, int data);
/* The next answer (new reference) and whose it is; NULL: none is there. */
json_t *con_ask_next(struct con_ask *ask, uint64_t *ret_id);

#endif
