/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The web console's way in: a Unix socket in the run directory that belongs to its user, holdfast-console, and speaks the control
 * protocol (common/cl_ctl.h).  Not libqb's service, which shares memory with its clients: whoever takes the console over can ask
 * for what its users may ask for, and reach nothing else of clusterd (docs/design/security.md#console).
 *
 * `ask` passes a request of verb_table.h on for a user, `ask-token` for an API token; docs/formats/ipc.md has the other verbs.
 */
#include <errno.h>
#include <poll.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/access/audit_log.h"
#include "clusterd/access/sessions.h"
#include "clusterd/access/tokens.h"
#include "clusterd/access/access.h"
#include "clusterd/requests/access/access_requests.h"
#include "clusterd/requests/login.h"
#include "clusterd/requests/outside.h"
#include "clusterd/requests/request.h"
#include "clusterd/requests/status_changes.h"
#include "clusterd/requests/verb_class.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_ctl.h"
#include "common/cl_ctl_limits.h"
#include "common/cl_log.h"

#define DOOR_USER     "holdfast-console"
#define DOOR_LOOK_MS  10000u /* until the user is there: its package may come later */
#define DOOR_ASKS_MAX 64u

static struct {
	struct cl_ctl_server *server;
	uint64_t look_ms;
	uid_t uid; /* 0: only root so far */
	unsigned asks;
	bool failed; /* said so */
} door;

/* ---- ask ------------------------------------------------------------------------------------ */

struct asked {
	struct cl_ctl_request req;
	struct cd_access access;
	const struct cd *cd;
	const char *verb;
	struct cd_rights rights;
};

static void asked_answer(void *arg, json_t *reply)
{
	struct asked *asked = arg;

	door.asks--;
	if (asked->access.unchecked)
		json_object_set_new(reply, "unchecked", json_string(asked->access.unchecked));
	if (reply && !asked->rights.global)
		reply = cd_limit_reply(&asked->rights, cd_state(asked->cd), asked->verb, reply);
	cl_ctl_reply(door.server, asked->req, reply);
	free(asked);
}

struct caller {
	char by[160];
	struct cd_rights rights;
	const char *user; /* of a session, or "" */
	bool token;
	bool unnamed; /* a console that names no role has refused a viewer's changes itself, but not the plans */
};

static struct cd_ipc_call *asked_new(struct cd *cd, struct cl_ctl_request req, const struct caller *caller, struct asked **ret_asked)
{
	struct asked *own = malloc(sizeof(*own));
	struct cd_ipc_call *call = own ? cd_ipc_call_new(caller->by, asked_answer, own) : NULL;

	if (!call)
		abort();
	*own = (struct asked){ .req = req, .cd = cd, .verb = "", .rights = caller->rights };
	*ret_asked = own;
	door.asks++;
	return call;
}

static void ask_personal(struct cd *cd, struct cd_ipc_call *call, json_t *request, const char *user)
{
	if (!user[0] || (json_object_get(request, "name") && strcmp(cd_field_text(request, "name"), user) != 0)) {
		cd_audit(call, request);
		cd_ipc_reply_error(call, EACCES, "a user who is logged in can set up only their own second factor");
		return;
	}
	json_object_set_new(request, "name", json_string(user));
	cd_request(cd, call, request);
}

static void ask(struct cd *cd, struct cl_ctl_request req, const json_t *msg, const struct caller *caller)
{
	json_t *request = json_object_get(msg, "request");
	CL_CLEANUP_CLOSE int data = cl_ctl_fd_take(door.server, req);
	struct asked *own;
	const struct cd_verb *verb;
	struct cd_ipc_call *call;
	enum cd_role role = caller->rights.role;
	bool changes, admin;
	char why[256];

	if (!json_is_object(request) || door.asks >= DOOR_ASKS_MAX) {
		cl_ctl_reply_error(door.server, req, json_is_object(request) ? EAGAIN : EINVAL,
				   json_is_object(request) ? "the console has too many requests in progress" :
							     "ask: expected request, an object");
		return;
	}
	verb = cd_verb_find(cd_field_text(request, "do"));
	if (verb && verb->class == CD_ROOTS) {
		cl_ctl_reply_error(door.server, req, EACCES, "%s: only for root on a node, with clusterctl", verb->name);
		return;
	}
	call = asked_new(cd, req, caller, &own);
	own->verb = verb ? verb->name : "";
	if (verb && cd_verb_is_personal(verb)) {
		ask_personal(cd, call, request, caller->user);
		return;
	}
	if (!caller->rights.global && !cd_limit_admits(&caller->rights, cd_state(cd), call, request))
		return;
	if (role == CD_ROLE_VIEWER && cd_rights_reach(&caller->rights, CD_ROLE_OPERATOR, cd_state(cd), cd_field_text(request, "name")))
		role = CD_ROLE_OPERATOR;
	changes = verb && cd_verb_changes(verb, request);
	admin = role == CD_ROLE_ADMIN || (changes && caller->unnamed);
	own->access = (struct cd_access){ .restricted = !admin, .user = caller->user, .session = cd_field_text(msg, "session"), .data = data };
	if (changes && !admin && !cd_role_may_change(role, verb->name)) {
		cd_audit(call, request);
		cd_ipc_reply_error(call, EACCES, "%s requires the %s role", verb->name,
				   cd_role_may_change(CD_ROLE_OPERATOR, verb->name) ? "operator or admin" : "admin");
		return;
	}
	if (changes && !admin && !cd_outside_operator_passes(cd_state(cd), request, why, sizeof(why))) {
		cd_audit(call, request);
		cd_ipc_reply_error(call, EACCES, "%s with its settings requires the admin role: %s", verb->name, why);
		return;
	}
	if (changes && caller->token && strcmp(verb->name, "token-create") == 0) {
		cd_audit(call, request);
		cd_ipc_reply_error(call, EACCES, "an API token cannot create tokens: log in with a password");
		return;
	}
	cd_access_begin(&own->access);
	cd_request(cd, call, request);
	cd_access_end();
}

static void do_ask(struct cd *cd, struct cl_ctl_request req, const json_t *msg)
{
	const char *user = cd_field_text(msg, "by");
	struct caller caller = { .rights.global = true, .user = cd_field_text(msg, "user") };

	if (cd_session_is_ended(cd_field_text(msg, "session"))) {
		cl_ctl_reply_error(door.server, req, EKEYREVOKED, CD_SESSION_ENDED);
		return;
	}
	if (cd_field_text(msg, "rights")[0])
		cd_rights_parse(cd_field_text(msg, "rights"), &caller.rights);
	else if (json_is_true(json_object_get(msg, "admin")))
		caller.rights.role = CD_ROLE_ADMIN;
	else if (json_is_true(json_object_get(msg, "operator")))
		caller.rights.role = CD_ROLE_OPERATOR;
	else
		caller.unnamed = !json_object_get(msg, "admin");
	snprintf(caller.by, sizeof(caller.by), "%.128s by the web console", user[0] ? user : "nobody");
	ask(cd, req, msg, &caller);
}

static void do_ask_token(struct cd *cd, struct cl_ctl_request req, const json_t *msg)
{
	json_t *request = json_object_get(msg, "request");
	struct caller caller = { .token = true, .user = "" };
	const struct core_token *token = cd_api_token_find(cd, cd_field_text(msg, "token"));
	const struct cd_verb *verb = cd_verb_find(cd_field_text(request, "do"));
	bool current = cd_api_tokens_current(cd);

	/* Without quorum a known token may only view, so that monitoring can report the outage. */
	if (!current && (!token || (verb && cd_verb_changes(verb, request)))) {
		cl_ctl_reply(door.server, req, cl_refusal(ENOLINK, "no quorum: this node cannot verify the API token; try another node"));
		return;
	}
	if (!token) {
		cl_ctl_reply(door.server, req, cl_refusal(ENOKEY, "the API token is unknown, revoked or expired"));
		return;
	}
	(void)cd_rights_add(&caller.rights, current ? (enum cd_role)token->grant.role : CD_ROLE_VIEWER, token->grant.tags);
	snprintf(caller.by, sizeof(caller.by), "token:%s@%.64s", token->name, cd_field_text(msg, "by"));
	if (json_object_get(request, "who"))
		json_object_set_new(request, "who", json_string(caller.by));
	ask(cd, req, msg, &caller);
}

/* Whether a session may use the VM's serial console and display. */
static void do_may_operate(struct cd *cd, struct cl_ctl_request req, const json_t *msg)
{
	struct cd_rights rights;

	cd_rights_parse(cd_field_text(msg, "rights"), &rights);
	if (cd_rights_reach(&rights, CD_ROLE_OPERATOR, cd_state(cd), cd_field_text(msg, "name")))
		cl_ctl_reply(door.server, req, json_pack("{s:b}", "ok", 1));
	else
		cl_ctl_reply_error(door.server, req, EACCES, "the VM does not exist, or you lack the operator role for its tags");
}

static void do_certificate(struct cd *cd, struct cl_ctl_request req, const json_t *msg)
{
	struct asked *own;

	cd_certificate_give(cd, asked_new(cd, req, &(struct caller){ .rights.global = true }, &own),
			    (uint64_t)json_integer_value(json_object_get(msg, "known")));
}

/* ---- the socket ----------------------------------------------------------------------------- */

static void on_request(void *arg, struct cl_ctl_request req, const char *verb, const json_t *msg, uid_t uid,
		       pid_t pid __attribute__((unused)))
{
	if (uid != 0 && uid != geteuid() && (!door.uid || uid != door.uid))
		cl_ctl_reply_error(door.server, req, EACCES, "this socket is for %s", DOOR_USER);
	else if (strcmp(verb, "ask") == 0)
		do_ask(arg, req, msg);
	else if (strcmp(verb, "ask-token") == 0)
		do_ask_token(arg, req, msg);
	else if (strcmp(verb, "login") == 0 || strcmp(verb, "recheck") == 0)
		cd_login(arg, door.server, req, msg, strcmp(verb, "recheck") == 0);
	else if (strcmp(verb, "sessions") == 0)
		cl_ctl_reply(door.server, req, json_pack("{s:b s:s s:o}", "ok", 1, "cause", CD_SESSION_ENDED, "end",
							 cd_sessions_report(json_object_get(msg, "sessions"))));
	else if (strcmp(verb, "changes") == 0)
		cl_ctl_reply(door.server, req, cd_status_changes(arg, msg));
	else if (strcmp(verb, "may-operate") == 0)
		do_may_operate(arg, req, msg);
	else if (strcmp(verb, "certificate") == 0)
		do_certificate(arg, req, msg);
	else
		cl_ctl_reply_error(door.server, req, ENOSYS, "verb '%.40s': known are ask, ask-token, login, recheck, sessions, changes, may-operate and certificate", verb);
}

static int32_t on_readable(int32_t fd __attribute__((unused)), int32_t events __attribute__((unused)),
			   void *arg __attribute__((unused)))
{
	cl_ctl_server_service(door.server);
	return 0;
}

/* From the file, where system users are: to ask NSS could take as long as a directory server does not answer. */
static uid_t user_find(const char *name)
{
	FILE *file = fopen("/etc/passwd", "re");
	const struct passwd *pw;
	uid_t uid = 0;

	while (file && !uid && (pw = fgetpwent(file)))
		if (strcmp(pw->pw_name, name) == 0)
			uid = pw->pw_uid;
	if (file)
		fclose(file);
	return uid;
}

void cd_door_keep(struct cd *cd)
{
	char path[CD_PATH_MAX];
	int rc = 0;

	cd_status_changes_keep();
	if (door.uid || cd_now_ms() < door.look_ms)
		return;
	door.look_ms = cd_now_ms() + DOOR_LOOK_MS;
	cd_path(path, sizeof(path), CD_DIR_RUN, "console.sock");
	if (!door.server) {
		cd_audit_log_start(cd);
		rc = cl_ctl_server_new(path, 0600, on_request, cd, &door.server);
		if (rc == 0) {
			cl_ctl_server_replies_raise(door.server);
			rc = qb_loop_poll_add(cd->loop, QB_LOOP_MED, cl_ctl_server_fd(door.server), POLLIN, cd, on_readable);
		}
	}
	if (rc == 0)
		door.uid = user_find(DOOR_USER);
	if (rc == 0 && door.uid && chown(path, door.uid, (gid_t)-1) < 0)
		rc = -errno;
	if (rc < 0 && !door.failed)
		cl_warning("no web console on this node: %s: %s", path, strerror(-rc));
	door.failed = rc < 0;
}
