/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The edge: what a request from the network may do.  It takes the parts of a request's head, then its body, and says what is to
 * be done, or refuses with a status and a sentence.  Nothing behind it looks at cookies, tokens or origins again.
 *
 * Decides: who asks (sessions.h), whether they may, whether the request was forged by another site, how often somebody may ask.
 * Assumes nothing about any byte.  Does no I/O; the time and random bytes are given.
 */
#ifndef CON_EDGE_H
#define CON_EDGE_H

#include <jansson.h>

#include "clusterd/requests/verb_class.h"
#include "console/limits.h"
#include "console/sessions.h"

#define CON_BODY_MAX	(1000u * 1000u) /* a request to clusterd is at most 1020 KiB */
#define CON_PART_MAX	(8u << 20) /* of an upload */
#define CON_TOKEN_MAX	128u
#define CON_LOGIN_MAX	1024u
#define CON_DEPTH_MAX	16u   /* of JSON: a configuration has 6 */
#define CON_WAIT_MAX_MS 20000 /* clusterd may be asked to wait so long */
#define CON_ARGS_MAX	16u
#define CON_COOKIE	"__Host-holdfast"

enum con_method { CON_GET, CON_POST, CON_OTHER };

/* A request's head.  All is borrowed; what is missing is "". */
struct con_head {
	enum con_method method;
	const char *path;
	const char *args[CON_ARGS_MAX]; /* "name=value", decoded */
	unsigned n_args;
	const char *type, *host, *origin, *cookie, *csrf;
	const char *authorization; /* may be NULL */
	const char *address; /* the peer's */
	uint64_t who;	     /* a hash of it */
	int64_t length;	     /* of the body, -1: not said */
	bool upgrade;	     /* to a WebSocket */
};

enum con_kind {
	CON_REFUSED,
	CON_PAGE,    /* a file that the browser loads */
	CON_LOGIN,   /* body: user, password */
	CON_LOGOUT,  /* the session has ended */
	CON_SESSION, /* who is logged in */
	CON_CALL,    /* a verb of clusterd; by POST with a body */
	CON_STREAM,  /* server-sent events */
	CON_LINE,    /* a VM's serial console, or its display */
};

/* What to do. */
struct con_order {
	enum con_kind kind;
	int status; /* CON_REFUSED */
	const char *code;
	char error[400];
	uint64_t session; /* id, 0: none */
	bool admin, body;  /* body: con_edge_body() decides when it is there */
	bool operator;
	bool part; /* the body is a part of an upload; request is complete without it */
	bool download; /* CON_CALL: the reply is a file */
	char token[CON_TOKEN_MAX]; /* in place of a session; only clusterd can check it */
	char by[CON_USER_MAX + CON_ADDRESS_MAX + 2]; /* "alice@192.0.2.7" */
	const struct cd_verb *verb;
	json_t *request; /* for clusterd, or the login's members; con_order_clear() */
	char what[256];	 /* CON_PAGE: its path; CON_LINE: the VM */
	bool display;	 /* CON_LINE: not the serial one */
	char version[24]; /* CON_PAGE: the argument `v` */
	bool changes;	  /* CON_STREAM: `changes` events after the first `status` */
};

struct con_edge {
	struct con_sessions sessions;
	struct con_limits files;  /* requests of an address for the pages' files */
	struct con_limits asks;	  /* its other requests */
	struct con_limits logins; /* tries to log in, by address */
	struct con_limits all;	  /* and by everybody together */
};

struct con_edge *con_edge_new(void);
void con_edge_head(struct con_edge *edge, const struct con_head *head, uint64_t now_ms, struct con_order *ret_order);
void con_edge_body(struct con_edge *edge, struct con_order *order, const char *body, size_t len_bytes, uint64_t now_ms);
void con_order_clear(struct con_order *order);
/* Makes it a refusal. */
void con_order_refuse(struct con_order *order, int status, const char *code, const char *format, ...)
	__attribute__((format(printf, 4, 5)));
/* {"ok": false, "code", "error"}, as clusterctl --json has it. */
json_t *con_order_error(const struct con_order *order);
/* The HTTP status for a reply of clusterd. */
int con_reply_status(const json_t *reply);
/* The value of our cookie in a Cookie header: false if it is not there, or there twice. */
bool con_cookie_find(const char *header, char out[CON_SECRET_TEXT]);

#endif
