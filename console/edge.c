/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See edge.h. */
#include "console/edge.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/cl_types.h"
#include "console/verbs.h"
#include "common/cl_units.h"

#define API "/api/v1/"
#define BEARER "Bearer "
#define TYPE_JSON "application/json"
#define TYPE_PART "application/octet-stream"

struct con_edge *con_edge_new(void)
{
	struct con_edge *edge = calloc(1, sizeof(*edge));

	if (!edge)
		return NULL;
	/* Ten loads of 200 files into an empty cache, and then one a second. */
	edge->files = (struct con_limits){ .burst = 2000, .every_ms = 5 };
	edge->asks = (struct con_limits){ .burst = 200, .every_ms = 50 };
	edge->logins = (struct con_limits){ .burst = 5, .every_ms = 10000 };
	edge->all = (struct con_limits){ .burst = 30, .every_ms = 1000 };
	return edge;
}

void con_order_clear(struct con_order *order)
{
	json_decref(order->request);
	order->request = NULL;
}

void con_order_refuse(struct con_order *order, int status, const char *code, const char *format, ...)
{
	va_list ap;

	con_order_clear(order);
	order->kind = CON_REFUSED;
	order->body = order->part = false;
	order->status = status;
	order->code = code;
	va_start(ap, format);
	vsnprintf(order->error, sizeof(order->error), format, ap);
	va_end(ap);
}

json_t *con_order_error(const struct con_order *order)
{
	json_t *json = json_pack("{s:b s:s s:s}", "ok", 0, "code", order->code, "error", order->error);

	/* A sentence that quotes bytes which are no text. */
	return json ? json :
		      json_pack("{s:b s:s s:s}", "ok", 0, "code", order->code, "error", "the request is not UTF-8 text");
}

int con_reply_status(const json_t *reply)
{
	static const struct {
		const char *code;
		int status;
	} map[] = { { "EINVAL", 400 },	  { "EBADMSG", 400 }, { "EMSGSIZE", 413 }, { "ENOENT", 404 },	 { "ENOSYS", 404 },
		    { "EACCES", 403 },	  { "EPERM", 403 },   { "EAGAIN", 503 },   { "ENOLINK", 503 },	 { "ENOTCONN", 503 },
		    { "ETIMEDOUT", 504 }, { "EPIPE", 502 },   { "ENOKEY", 401 },   { "EINPROGRESS", 503 },
		    { "EKEYREVOKED", 401 } };
	const char *code = json_string_value(json_object_get(reply, "code"));

	if (json_is_true(json_object_get(reply, "ok")))
		return 200;
	for (unsigned i = 0; code && i < CL_ARRAY_LEN(map); i++)
		if (strcmp(map[i].code, code) == 0)
			return map[i].status;
	return 409;
}

bool con_cookie_find(const char *header, char out[CON_SECRET_TEXT])
{
	const char *p = header;
	unsigned found = 0;

	out[0] = '\0';
	while (*p) {
		size_t len;

		p += strspn(p, "; ");
		len = strcspn(p, ";");
		if (strncmp(p, CON_COOKIE "=", strlen(CON_COOKIE "=")) == 0) {
			size_t skip = strlen(CON_COOKIE "=");

			found++;
			if (len - skip < CON_SECRET_TEXT) {
				memcpy(out, p + skip, len - skip);
				out[len - skip] = '\0';
			}
		}
		p += len;
	}
	if (found != 1)
		out[0] = '\0';
	return out[0] != '\0';
}

/* ---- the head ------------------------------------------------------------------------------- */

/* A page of another site makes the browser send our cookie, but cannot hide where it is from. */
static bool own_origin(const struct con_head *head)
{
	return strncmp(head->origin, "https://", 8) == 0 && strcmp(head->origin + 8, head->host) == 0;
}

static bool session_need(struct con_edge *edge, const struct con_head *head, uint64_t now_ms, struct con_order *order,
			 struct con_session **ret_session)
{
	char cookie[CON_SECRET_TEXT];

	(void)con_cookie_find(head->cookie, cookie);
	switch (con_session_find(&edge->sessions, cookie, head->address, now_ms, ret_session)) {
	case CON_FOUND:
		order->session = (*ret_session)->id;
		order->admin = (*ret_session)->admin;
		order->operator = (*ret_session)->operator;
		snprintf(order->by, sizeof(order->by), "%s@%s", (*ret_session)->user, (*ret_session)->address);
		return true;
	case CON_OVER:
		con_order_refuse(order, 401, "EKEYEXPIRED", "the session has expired: log in again");
		break;
	case CON_ELSEWHERE:
		con_order_refuse(order, 401, "EKEYREVOKED",
				 "the session was closed because the client address changed: log in again");
		break;
	case CON_REVOKED:
		con_order_refuse(order, 401, "EKEYREVOKED", "the session was closed: %s", (*ret_session)->revoked);
		break;
	case CON_NONE:
		con_order_refuse(order, 401, "ENOKEY", "log in first");
		break;
	}
	return false;
}

/* POST only: forged requests end here. */
static bool post_good(const struct con_head *head, const char *type, size_t max_bytes, struct con_order *order)
{
	if (head->origin[0] && !own_origin(head))
		con_order_refuse(order, 403, "EPERM", "cross-origin request from %.80s", head->origin);
	else if (strncmp(head->type, type, strlen(type)) != 0 || (head->type[strlen(type)] && head->type[strlen(type)] != ';'))
		con_order_refuse(order, 415, "EINVAL", "content type '%.60s': expected %s", head->type, type);
	else if (head->length < 0)
		con_order_refuse(order, 411, "EINVAL", "the Content-Length header is missing");
	else if ((uint64_t)head->length > max_bytes)
		con_order_refuse(order, 413, "EMSGSIZE", "the request has %lld bytes; the limit is %zu",
				 (long long)head->length, max_bytes);
	else
		return true;
	return false;
}

/* The value of the first argument that begins with prefix, "name=". */
static const char *arg_find(const struct con_head *head, const char *prefix, const char *fallback)
{
	for (unsigned i = 0; i < head->n_args; i++)
		if (strncmp(head->args[i], prefix, strlen(prefix)) == 0)
			return head->args[i] + strlen(prefix);
	return fallback;
}

static void method_wrong(struct con_order *order, const char *path, const char *allowed)
{
	con_order_refuse(order, 405, "EINVAL", "%.80s: use %s", path, allowed);
}

static void login_head(struct con_edge *edge, const struct con_head *head, uint64_t now_ms, struct con_order *order)
{
	if (head->method != CON_POST) {
		method_wrong(order, head->path, "POST");
		return;
	}
	if (!post_good(head, TYPE_JSON, CON_LOGIN_MAX, order))
		return;
	if (!con_limit_take(&edge->logins, head->who, now_ms) || !con_limit_take(&edge->all, 1, now_ms)) {
		con_order_refuse(order, 429, "EAGAIN", "too many login attempts: wait ten seconds");
		return;
	}
	order->kind = CON_LOGIN;
	order->body = true;
}

static void part_head(const struct con_head *head, struct con_order *order)
{
	if (!order->admin && !order->token[0]) {
		con_order_refuse(order, 403, "EACCES", "%s requires the admin role", order->verb->name);
		return;
	}
	if (!post_good(head, TYPE_PART, CON_PART_MAX, order))
		return;
	order->part = true;
	order->request = con_verb_args(order->verb, head->args, head->n_args, order->error, sizeof(order->error));
	if (!order->request)
		con_order_refuse(order, 400, "EINVAL", "%s", strdupa(order->error));
}

/* By GET, so that a browser can save the file as it arrives. The console chooses the offsets. */
static void download_head(const struct con_head *head, struct con_order *order)
{
	if (head->method != CON_GET) {
		method_wrong(order, head->path, "GET");
		return;
	}
	if (!order->admin && !order->token[0]) {
		con_order_refuse(order, 403, "EACCES", "%s requires the admin role", order->verb->name);
		return;
	}
	order->download = true;
	order->request = con_verb_args(order->verb, head->args, head->n_args, order->error, sizeof(order->error));
	if (!order->request)
		con_order_refuse(order, 400, "EINVAL", "%s", strdupa(order->error));
	else if (json_object_get(order->request, "offset"))
		con_order_refuse(order, 400, "EINVAL", "offset: a download always has the whole file");
}

static void call_head(struct con_edge *edge, const struct con_head *head, struct con_session *session, struct con_order *order)
{
	const struct cd_verb *verb = cd_verb_find(head->path + strlen(API));

	if (!verb || verb->class == CD_ROOTS) {
		con_order_refuse(order, 404, "ENOSYS", "%.80s: unknown verb; see " API "openapi.json", head->path);
		return;
	}
	order->kind = CON_CALL;
	order->verb = verb;
	if (strcmp(verb->name, "backup-file-download") == 0) {
		download_head(head, order);
		return;
	}
	if (head->method == CON_POST && strcmp(verb->name, "volume-upload") == 0 && head->n_args) {
		part_head(head, order);
		return;
	}
	if (head->method == CON_POST) {
		order->body = post_good(head, TYPE_JSON, CON_BODY_MAX, order);
		return;
	}
	if (head->method != CON_GET || verb->class == CD_CHANGES) {
		method_wrong(order, head->path, verb->class == CD_CHANGES ? "POST" : "GET and POST");
		return;
	}
	order->request = con_verb_args(verb, head->args, head->n_args, order->error, sizeof(order->error));
	if (!order->request)
		con_order_refuse(order, 400, "EINVAL", "%s", strdupa(order->error));
	else if (cd_verb_changes(verb, order->request))
		method_wrong(order, head->path, "POST for changes");
}

/* A token reaches only clusterd's verbs: clusterd checks it with each request, so revocation is immediate. */
static void bearer_head(struct con_edge *edge, const struct con_head *head, struct con_order *order)
{
	const char *token = head->authorization + strlen(BEARER);
	size_t len = strspn(token, "abcdefghijklmnopqrstuvwxyz0123456789_");

	if (!len || token[len] || len >= sizeof(order->token)) {
		con_order_refuse(order, 401, "ENOKEY", "the API token is malformed");
	} else if (head->upgrade) {
		con_order_refuse(order, 403, "EACCES", "a WebSocket requires a login session");
	} else {
		memcpy(order->token, token, len + 1);
		snprintf(order->by, sizeof(order->by), "%s", head->address);
		call_head(edge, head, NULL, order);
	}
}

static void line_head(const struct con_head *head, bool display, struct con_order *order)
{
	const char *it = display ? "a display" : "a serial console";
	const char *vm = head->n_args == 1 && strncmp(head->args[0], "name=", 5) == 0 ? head->args[0] + 5 : "";

	if (!own_origin(head))
		con_order_refuse(order, 403, "EPERM", "cross-origin request from '%.80s'", head->origin);
	else if (!order->admin && !order->operator)
		con_order_refuse(order, 403, "EACCES", "%s requires the operator or admin role", it);
	else if (!head->upgrade)
		con_order_refuse(order, 426, "EINVAL", "%s is a WebSocket", it);
	else if (!cl_name_valid(vm))
		con_order_refuse(order, 400, "EINVAL", "expected ?name=VM");
	else {
		order->kind = CON_LINE;
		order->display = display;
		snprintf(order->what, sizeof(order->what), "%s", vm);
	}
}

/* Other arguments are ignored: clients add some to defeat caches. */
static void stream_head(const struct con_head *head, const struct con_session *session, struct con_order *order)
{
	const char *changes = arg_find(head, "changes=", "false");

	order->kind = CON_STREAM;
	order->changes = strcmp(changes, "true") == 0;
	if (!order->changes && strcmp(changes, "false") != 0)
		con_order_refuse(order, 400, "EINVAL", "stream: changes '%.60s': expected true or false", changes);
	else if (session->limited && !order->changes)
		con_order_refuse(order, 403, "EACCES", "your role is limited to tags: use " API "stream?changes=true");
	else if (head->method != CON_GET)
		method_wrong(order, head->path, "GET");
}

/* For other people's changes the session's own token is needed, which no other site can read. */
static bool token_good(const struct con_head *head, const struct con_session *session, struct con_order *order)
{
	if (head->method != CON_POST || con_secret_same(session->csrf, head->csrf))
		return true;
	con_order_refuse(order, 403, "EPERM", "the header X-CSRF-Token is missing or wrong: reload the page");
	return false;
}

void con_edge_head(struct con_edge *edge, const struct con_head *head, uint64_t now_ms, struct con_order *ret_order)
{
	const bool api = strncmp(head->path, API, strlen(API)) == 0;
	struct con_session *session;
	const char *what;
	bool line;

	memset(ret_order, 0, sizeof(*ret_order));
	if (!con_limit_take(api ? &edge->asks : &edge->files, head->who, now_ms)) {
		con_order_refuse(ret_order, 429, "EAGAIN", "too many requests from %s: wait a moment", head->address);
		return;
	}
	if (!api || strcmp(head->path, API "openapi.json") == 0) {
		ret_order->kind = CON_PAGE;
		snprintf(ret_order->what, sizeof(ret_order->what), "%s", head->path);
		snprintf(ret_order->version, sizeof(ret_order->version), "%s", arg_find(head, "v=", ""));
		if (head->method != CON_GET || head->upgrade)
			method_wrong(ret_order, head->path, "GET");
		return;
	}
	what = head->path + strlen(API);
	if (strcmp(what, "login") == 0) {
		login_head(edge, head, now_ms, ret_order);
		return;
	}
	/* A proxy in front may pass on a bearer token of its own. */
	if (head->authorization && strncasecmp(head->authorization, BEARER "hf_", strlen(BEARER "hf_")) == 0) {
		bearer_head(edge, head, ret_order);
		return;
	}
	if (!session_need(edge, head, now_ms, ret_order, &session) || !token_good(head, session, ret_order))
		return;
	line = strcmp(what, "serial") == 0 || strcmp(what, "display") == 0;
	if (head->upgrade && !line) {
		method_wrong(ret_order, head->path, "GET and POST");
	} else if (line) {
		line_head(head, what[0] == 'd', ret_order);
	} else if (strcmp(what, "logout") == 0) {
		if (head->method != CON_POST) {
			method_wrong(ret_order, head->path, "POST");
			return;
		}
		con_session_end(session);
		ret_order->kind = CON_LOGOUT;
	} else if (strcmp(what, "stream") == 0) {
		stream_head(head, session, ret_order);
	} else if (strcmp(what, "session") == 0) {
		ret_order->kind = CON_SESSION;
		if (head->method != CON_GET)
			method_wrong(ret_order, head->path, "GET");
	} else {
		call_head(edge, head, session, ret_order);
	}
}

/* ---- the body ------------------------------------------------------------------------------- */

/* How deep brackets are nested outside of strings. */
static unsigned depth_of(const char *text, size_t len_bytes)
{
	unsigned depth = 0, most = 0;
	bool quoted = false;

	for (size_t i = 0; i < len_bytes; i++) {
		if (quoted && text[i] == '\\')
			i++;
		else if (text[i] == '"')
			quoted = !quoted;
		else if (!quoted && (text[i] == '{' || text[i] == '['))
			most = ++depth > most ? depth : most;
		else if (!quoted && (text[i] == '}' || text[i] == ']') && depth)
			depth--;
	}
	return most;
}

static json_t *body_read(struct con_order *order, const char *body, size_t len_bytes)
{
	json_error_t error;
	json_t *json;

	if (depth_of(body, len_bytes) > CON_DEPTH_MAX) {
		con_order_refuse(order, 400, "EBADMSG", "the body has more than %u levels of JSON", CON_DEPTH_MAX);
		return NULL;
	}
	json = len_bytes ? json_loadb(body, len_bytes, JSON_REJECT_DUPLICATES, &error) : json_object();
	if (json_is_object(json))
		return json;
	con_order_refuse(order, 400, "EBADMSG", "the body is not a JSON object: %.120s",
			 json ? "another JSON value" : error.text);
	json_decref(json);
	return NULL;
}

/* A directory's names have spaces, and the forms alice@example.com and EXAMPLE\alice. */
static bool user_valid(const char *user)
{
	for (const char *c = user; *c; c++)
		if ((unsigned char)*c < ' ' || strchr(":/\x7f", *c))
			return false;
	return user[0] && strlen(user) < CON_USER_MAX;
}

static void login_body(struct con_order *order, json_t *members)
{
	const char *user = json_string_value(json_object_get(members, "user"));
	const char *password = json_string_value(json_object_get(members, "password"));

	order->request = members;
	if (json_object_size(members) != 2u + json_is_string(json_object_get(members, "code")) || !user || !password)
		con_order_refuse(order, 400, "EINVAL", "expected user and password, both strings, and optionally code");
	else if (!user_valid(user) || !password[0])
		con_order_refuse(order, 403, "EACCES", "incorrect user name or password");
}

static bool marks_shutdown(const struct cd_verb *verb, const json_t *members)
{
	const char *who = json_string_value(json_object_get(members, "who"));

	return who && strcmp(who, "cluster-shutdown") == 0 && strcmp(verb->name, "cluster-disarm") == 0;
}

void con_edge_body(struct con_edge *edge, struct con_order *order, const char *body, size_t len_bytes, uint64_t now_ms)
{
	uint64_t wait_ms;
	json_t *members = body_read(order, body, len_bytes), *wait;

	order->body = false;
	if (!members)
		return;
	if (order->kind == CON_LOGIN) {
		login_body(order, members);
		return;
	}
	order->request = members;
	if (!order->token[0] && !con_session_get(&edge->sessions, order->session, now_ms)) {
		con_order_refuse(order, 401, "EKEYEXPIRED", "the session has expired: log in again");
		return;
	}
	if (json_object_get(members, "do")) {
		con_order_refuse(order, 400, "EINVAL", "'do' belongs in the URL: " API "%s", order->verb->name);
		return;
	}
	if (!order->admin && !order->operator && !order->token[0] && cd_verb_changes(order->verb, members) &&
	    !cd_verb_is_personal(order->verb)) {
		con_order_refuse(order, 403, "EACCES", "%s is not allowed: the viewer role is read-only",
				 order->verb->name);
		return;
	}
	wait = json_object_get(members, "wait_ms");
	if (json_integer_value(wait) > CON_WAIT_MAX_MS ||
	    (json_is_string(wait) && cl_duration_parse(json_string_value(wait), 1, &wait_ms) == 0 && wait_ms > CON_WAIT_MAX_MS))
		json_object_set_new(members, "wait_ms", json_integer(CON_WAIT_MAX_MS));
	json_object_set_new(members, "do", json_string(order->verb->name));
	/* A client cannot name another user. It can mark a cluster shutdown; the audit log has the user. */
	if (strstr(order->verb->members, "who:s") && !marks_shutdown(order->verb, members))
		json_object_set_new(members, "who", json_string(order->by));
}
