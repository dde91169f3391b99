/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * drill-agent runs on each node while a drill runs.  It listens to the node's guests, and carries
 * out the orders for its node.  It is a process of its own because it stops and restarts clusterd.
 * Each fault ends by itself, whatever becomes of the drill.
 */
#ifndef DRILL_AGENT_H
#define DRILL_AGENT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "clusterd/ctl/reply.h"
#include "common/cl_time.h"

static inline json_int_t wall_ms(void)
{
	return (json_int_t)cl_clock_ms(CLOCK_REALTIME);
}

/* journal.c: what the worker reads of this node (docs/formats/drill.md).  Any thread. */
/* Continues the stored journal if that is of this task, and starts to store it regularly. */
void journal_open(json_int_t task);
void journal_close(void);
/* The journal, until journal_unlock(). */
json_t *journal_lock(void);
void journal_unlock(void);
/* Sets a member of the journal's order.  Takes over the value. */
void journal_note(const char *key, json_t *value);
void journal_store(void);

/* listener.c */
void listener_start(void);
/* Begins the measurements of a new order.  Returns {GUEST: generation} of the running guests. */
json_t *listener_mark(void);
/* If the drill has more results than before, assigns all writes so far to the finished items. */
void listener_settle(json_int_t results);
/* Whether each guest of that list has written since this time. */
bool listener_all_wrote(const json_t *guests, json_int_t since_ms);

/* daemons.c */
/* The daemons that run here and can be restarted. */
json_t *daemons_list(void);
bool daemon_runs(const char *name);
void daemon_signal(const char *name, int number);
void daemon_restart(const char *name);

/* paths.c.  view: the reply to `drill-state`. */
/* [{path, device, lun}] of the cluster's LUNs.  `path` names the route that several LUNs share. */
json_t *paths_list(const json_t *view);
void path_drop(const json_t *view, const char *path, const json_t *guests);
void path_restore(const json_t *view, const char *path);

/* hang.c */
void node_hang(const json_t *view);
void watchdog_starve(void);
void daemons_continue(void);

/* signs.c: {WHAT: value} of the NICs and paths.  A value changes when its object is disturbed. */
json_t *signs_read(const json_t *paths);

#endif
