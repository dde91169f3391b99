/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tells people what happens (docs/design/services.md#notifications).  Nothing of the cluster waits for it: messages are sent by workers of
 * its own, each by a short-lived process with a time limit.
 */
#ifndef CD_NOTICES_H
#define CD_NOTICES_H

#include <jansson.h>

#include "clusterd/core/core.h"

struct cd;
struct cd_notices;

#define CD_NOTICE_URL_MAX   512u /* with its NUL */
#define CD_NOTICE_ERROR_MAX 160u

/* ---- notices.c: loop thread ---- */
struct cd_notices *cd_notices_new(void);
/* From the timer: sends what is due, if it is this node's turn. */
void cd_notices_keep(struct cd *cd);
/*
 * Sends a test message to a copy of the receiver, from this node.  done() is called once on the loop's thread; error is "" if
 * it was taken.
 */
void cd_notices_test(struct cd *cd, const struct core_receiver *receiver, void (*done)(void *arg, const char *error),
		     void *arg);

/* ---- urgency.c ---- */
enum cd_habit {
	CD_HABIT_ONCE,	  /* each is news */
	CD_HABIT_REPEATS, /* comes again and again while something stays wrong: told once an hour */
	CD_HABIT_SETTLES, /* ... and often lasts a moment only: told if it lasts */
};
/* Of an event as `events` has it. */
enum core_urgency cd_notice_urgency(const json_t *event);
enum cd_habit cd_notice_habit(const json_t *event);
const char *cd_urgency_name(uint8_t urgency);
/* -EINVAL: allowed are info, warning, error. */
int cd_urgency_parse(const char *name, uint8_t *ret_urgency);

/* ---- message.c ---- */
struct cd_message {
	char *mail; /* its body */
	char *hook; /* JSON */
	char subject[200];
};

/* Of events with their number as "number"; events and cluster are borrowed.  more: so many are left out. */
struct cd_message *cd_message_new(const char *cluster, const char *node, const json_t *events, unsigned more, bool test);
void cd_message_free(struct cd_message *message);

/* ---- deliver.c ---- */
/*
 * What an operator names, "mail:ADDRESS" or a URL: place is what may be seen of it; *ret_url is text, or NULL for mail.
 * 0, or -EINVAL with one line in error.
 */
int cd_notice_place(const char *text, char place[CORE_CAUSE_MAX], const char **ret_url, char error[CD_NOTICE_ERROR_MAX]);
/* Worker: at most half a minute.  url NULL: by mail.  0, or -errno with one line in error, which never has the URL. */
int cd_notice_deliver(const char *place, const char *url, const struct cd_message *message,
		      char error[CD_NOTICE_ERROR_MAX]);

#endif
