/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Follows clusterd's status and events while a page is open.  Pages with the same rights share one
 * feed (feed.h), so a hundred pages cost clusterd as much as one.  Only clusterd evaluates rights.
 */
#ifndef CON_WATCH_H
#define CON_WATCH_H

#include "console/feed.h"

struct con_watch;

/* changed(arg) is called from another thread when there is something new.  0 or -errno. */
int con_watch_new(const char *socket, void (*changed)(void *arg), void *arg,
		  struct con_watch **ret_watch);
/* Sets reader->feed.  rights: those of a session that is limited to tags, or NULL.  0 or -errno. */
int con_watch_join(struct con_watch *watch, const char *rights, struct con_reader *reader);
void con_watch_leave(struct con_watch *watch, struct con_reader *reader);

#endif
