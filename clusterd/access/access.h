/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What clusterd does on behalf of a viewer or an operator; "viewer" below means both.
 *
 * clusterd runs as root, so a viewer's input must never select a program, reach a program's
 * arguments or environment, name a file that clusterd opens, or name an address that clusterd
 * sends to. A handler that would do one of these asks here first, on the main loop, before it
 * returns or submits a job.
 */
#ifndef CD_ACCESS_H
#define CD_ACCESS_H

#include <stdbool.h>

#define CD_UNCHECKED_AGENT "resource parameters, which the resource agent checks"
#define CD_UNCHECKED_FILES "the kernel and initrd files"

/* One request's restriction. The caller of cd_access_begin() owns it. */
struct cd_access {
	bool restricted;
	const char *user, *session; /* of the console; "" for an API token */
	int data;		    /* the descriptor that came with the request, or -1 */
	const char *unchecked;	    /* what the plan left out, a string literal; NULL: nothing */
};

/* Brackets the dispatch of one request. Outside the bracket nothing is restricted. */
void cd_access_begin(struct cd_access *access);
void cd_access_end(void);

/* Borrowed until the handler returns. NULL: the request is not from the web console. */
const struct cd_access *cd_access_current(void);

/* Whether the request being dispatched is a viewer's. */
bool cd_access_restricted(void);
/* The same, for a check that a plan can leave out. If true, the reply names the check. */
bool cd_access_skips(const char *check);
/* The descriptor that came with the request, borrowed until the handler returns; or -1. */
int cd_access_data(void);

#endif
