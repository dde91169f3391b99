/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See login.h. In order: login-check verifies the account and reports its groups; the groups give
 * the rights; the log accepts the one-time code. A user is known by the name that NSS reports,
 * because a directory accepts several spellings and each must lead to the same second factor.
 */
#include "clusterd/requests/login.h"

#include <errno.h>
#include <stdio.h>

#include "clusterd/access/audit_log.h"
#include "clusterd/access/sessions.h"
#include "clusterd/access/tokens.h"
#include "clusterd/admission/admission.h"
#include "clusterd/requests/access/access_requests.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/pki_gnutls.h"
#include "common/cl_account.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_text.h"

#define LOGINS_MAX   4u
#define LOGIN_MS     20000
#define PASSWORD_MAX 1000u
#define STAMP_TEXT   24u

struct login {
	struct cd_job job;
	struct cd *cd;
	struct cl_ctl_server *server;
	struct cl_ctl_request req;
	bool recheck;
	bool knows_tags; /* the console; an older one would apply a limited role to everything */
	bool reports_sessions;		/* the console; an older one could not end a session */
	char session_stamp[STAMP_TEXT]; /* of a recheck: the stamp at the login; "": none was kept
					 */
	char user[64], from[64], code[64], input[PASSWORD_MAX + 200];
	size_t len;
	char groups[CORE_GROUPS_MAX][CORE_ACCESS_NAME_MAX];
	unsigned group_count;

	int status; /* of login-check */
	char answer[CORE_GROUPS_MAX + 512];
	const char *memberships; /* in answer: '1' or '0' for each group */
	const char *stamp;	 /* in answer: changes with the local account's password or lock */

	bool has_totp, needs_totp;
	struct cd_rights rights, session;
};

static unsigned running[2]; /* logins and rechecks, which must not hold each other up */

static void login_end(struct login *l, const char *result, const char *why)
{
	char by[160];

	snprintf(by, sizeof(by), "%s@%s by the web console", l->user, l->from);
	if (result) {
		cd_audit_log_add(by, l->recheck ? "session" : "login", "", result);
		cl_notice("audit: %s: %s: %s%s%s", by, l->recheck ? "session" : "login", result,
			  why[0] ? ": " : "", why);
	}
	running[l->recheck]--;
	explicit_bzero(l->code, sizeof(l->code));
}

static void login_refuse(struct login *l, int err, const char *why)
{
	login_end(l, !l->recheck ? "refused" : err == EACCES ? "ended" : NULL, why);
	cl_ctl_reply_error(l->server, l->req, err, "%s", why);
	free(l);
}

static void login_accept(struct login *l)
{
	const struct cd_rights *r = &l->rights;
	const bool admin = r->role == CD_ROLE_ADMIN;
	const bool operates = !admin && (r->role == CD_ROLE_OPERATOR || r->operated[0]);
	const char *role = admin ? "admin" : operates ? "operator" : "view";
	char text[CD_RIGHTS_TEXT], id[CD_SESSION_ID_TEXT] = "";
	uint8_t random[CD_SESSION_ID_TEXT / 2];

	if (l->reports_sessions) {
		cd_pki_random(random, sizeof(random));
		cd_hex_encode(random, sizeof(random), id);
		cd_session_add(id, l->user, l->from,
			       admin	  ? "admin"
			       : operates ? "operator"
					  : "viewer");
	}
	cd_rights_print(r, text);
	login_end(l, l->recheck ? NULL : cd_rights_any(r) ? role : "enrollment only", "");
	cl_ctl_reply(l->server, l->req,
		     json_pack("{s:b s:s s:s s:b s:s s:b s:b s:s s:b s:s}", "ok", 1, "session", id,
			       "stamp", l->stamp, "by_tags", r->role == CD_ROLE_VIEWER, "user",
			       l->user, "admin", admin, "operator", operates, "rights", text,
			       "limited", !r->global, "totp",
			       l->has_totp     ? "on"
			       : l->needs_totp ? "required"
					       : "off"));
	free(l);
}

static void code_checked(void *arg, json_t *reply)
{
	if (json_is_true(json_object_get(reply, "ok")))
		login_accept(arg);
	else
		login_refuse(arg, strcmp(cd_field_text(reply, "code"), "EACCES") ? EAGAIN : EACCES,
			     cd_field_text(reply, "error"));
	json_decref(reply);
}

static void code_check(struct login *l)
{
	struct cd_ipc_call *call;

	if (!cd_api_tokens_current(l->cd)) {
		login_refuse(l, ENOLINK,
			     "no quorum: this node cannot verify a one-time code; try "
			     "another node, or use clusterctl");
	} else if (!l->code[0]) {
		login_refuse(l, ENOKEY, "enter the code of your authenticator, or a recovery code");
	} else {
		call = cd_ipc_call_new(l->user, code_checked, l);
		if (!call)
			abort();
		cd_totp_try(l->cd, call, l->user, l->code);
	}
}

/* A grant to one of the three built-in groups replaces that group's role. */
static void built_in_add(struct login *l)
{
	static const char *const groups[] = { "holdfast-view", "holdfast-operator",
					      "holdfast-admin" };

	for (unsigned role = 0; role < CL_ARRAY_LEN(groups); role++)
		if (!strcmp(l->answer, strchr(groups[role], '-') + 1) &&
		    !core_access_find(cd_state(l->cd), CORE_ACCESS_GROUP, groups[role]))
			(void)cd_rights_add(&l->rights, (enum cd_role)role, "");
}

/* False: the tags do not fit. */
static bool grants_add(struct login *l)
{
	/* A node without quorum may have missed a revocation. */
	const bool view_only = !l->recheck && !cd_api_tokens_current(l->cd);

	for (unsigned i = 0; i < l->group_count && l->memberships[i]; i++) {
		const struct core_access_record *g =
			core_access_find(cd_state(l->cd), CORE_ACCESS_GROUP, l->groups[i]);

		if (!g || l->memberships[i] != '1')
			continue;
		l->needs_totp |= g->needs_totp;
		if ((l->has_totp || !g->needs_totp) &&
		    !cd_rights_add(&l->rights, view_only ? CD_ROLE_VIEWER : (enum cd_role)g->role,
				   g->tags))
			return false;
	}
	return true;
}

static void rights_decide(struct login *l)
{
	const struct core_access_record *totp =
		core_access_find(cd_state(l->cd), CORE_ACCESS_TOTP, l->user);

	l->has_totp = totp && totp->step;
	built_in_add(l);
	if (!grants_add(l))
		login_refuse(l, EACCES, "the tags of your groups exceed 1023 bytes");
	else if (!cd_rights_any(&l->rights) && !l->needs_totp)
		login_refuse(l, EACCES, "none of your groups has a role in this cluster");
	else if (!cd_rights_cover(&l->rights, &l->session))
		login_refuse(l, EACCES, "your permissions have changed");
	else if (!l->knows_tags && (!l->rights.global || l->rights.operated[0]))
		login_refuse(l, EACCES, "this node's console must be restarted after its upgrade");
	else if (cd_totp_is_locked(totp))
		login_refuse(l, EACCES, CD_TOTP_LOCKED);
	else if (l->has_totp && !l->recheck)
		code_check(l);
	else
		login_accept(l);
}

/* On a node in no cluster. A directory may map another spelling to a local account's name. */
static void first_run_decide(struct login *l, bool renamed)
{
	if (renamed || !cl_account_is_local_admin(CL_ACCOUNT_DIR, l->user)) {
		login_refuse(l, EACCES,
			     "this node is not in a cluster: only " CL_ACCOUNT_LOCAL_ADMIN
			     " can log in");
		return;
	}
	(void)cd_rights_add(&l->rights, CD_ROLE_ADMIN, "");
	login_accept(l);
}

/* Without its cluster's state, a member cannot tell who has a second factor. NULL: it can. */
static const char *state_missing(const struct cd *cd)
{
	const struct core_state *st = cd_state(cd);

	if (!st)
		return cd_host_status(cd).no_room ? "this node's disk is full; try another node"
						  : NULL;
	if (st->nodes[cd->self->id].state == CORE_NODE_UNUSED && !cd_outside_text(cd, NULL)[0])
		return "this node has not received the cluster's state yet; try again, or try "
		       "another node";
	return NULL;
}

static void account_check(struct cd_job *job)
{
	struct login *l = (struct login *)job;
	char program[CD_PATH_MAX];
	const char *argv[CORE_GROUPS_MAX + 3] = { program,
						  l->recheck ? "--account" : "--password" };

	cd_path_program(program, sizeof(program), "login-check");
	for (unsigned i = 0; i < l->group_count; i++)
		argv[i + 2] = l->groups[i];
	l->status = cd_exec_feed(argv, l->input, l->len, LOGIN_MS, l->answer, sizeof(l->answer));
	explicit_bzero(l->input, sizeof(l->input));
}

static void account_checked(struct cd_job *job)
{
	struct login *l = (struct login *)job;
	char *rest = l->answer;
	const char *first = strsep(&rest, "\n"), *user = strsep(&rest, "\n");
	const char *missing = state_missing(l->cd);

	l->memberships = rest ? strsep(&rest, "\n") : "";
	l->stamp = rest ? strsep(&rest, "\n") : "";
	if (l->status == 1 && first[0]) {
		login_refuse(l, EACCES, first);
	} else if (l->status == 127) {
		login_refuse(l, EIO, "login-check is not installed on this node");
	} else if (l->status == -ETIMEDOUT) {
		login_refuse(l, EIO, "the password could not be checked in time");
	} else if (l->status) {
		login_refuse(l, EIO,
			     l->status == 2 && first[0] ? first
							: "the password could not be checked");
	} else if (l->session_stamp[0] && strcmp(l->session_stamp, l->stamp) != 0) {
		login_refuse(l, EACCES, "the account was locked, or its password has changed");
	} else if (user && (strlen(user) >= sizeof(l->user) || !cl_utf8_valid(user))) {
		login_refuse(l, EACCES,
			     "the account's full name is not UTF-8 text of up to 63 bytes");
	} else if (missing) {
		login_refuse(l, EAGAIN, missing);
	} else {
		const bool renamed = user && user[0] && strcmp(user, l->user) != 0;

		if (renamed)
			memcpy(l->user, user, strlen(user) + 1);
		if (cd_state(l->cd))
			rights_decide(l);
		else
			first_run_decide(l, renamed);
	}
}

void cd_login(struct cd *cd, struct cl_ctl_server *server, struct cl_ctl_request req,
	      const json_t *msg, bool recheck)
{
	const char *user = cd_field_text(msg, "user"), *password = cd_field_text(msg, "password");
	const char *from = cd_field_text(msg, "from");
	const struct core_state *st = cd_state(cd);
	struct login *l;

	if (!user[0] || strlen(user) >= sizeof(l->user) || strlen(password) > PASSWORD_MAX ||
	    strlen(from) >= sizeof(l->from)) {
		cl_ctl_reply_error(server, req, EACCES, "incorrect user name or password");
		return;
	}
	if (running[recheck] >= LOGINS_MAX) {
		cl_ctl_reply_error(server, req, EAGAIN,
				   "too many logins at once: try again in a few seconds");
		return;
	}
	l = malloc(sizeof(*l));
	if (!l)
		abort();
	*l = (struct login){ .job = { .run = account_check, .done = account_checked },
			     .cd = cd,
			     .server = server,
			     .req = req,
			     .recheck = recheck,
			     .reports_sessions =
				     !recheck && json_is_true(json_object_get(msg, "sessions")),
			     .knows_tags = json_object_get(msg, "rights") != NULL };
	memcpy(l->user, user, strlen(user) + 1);
	memcpy(l->from, from, strlen(from) + 1);
	if (recheck)
		snprintf(l->session_stamp, sizeof(l->session_stamp), "%s",
			 cd_field_text(msg, "stamp"));
	snprintf(l->code, sizeof(l->code), "%s", cd_field_text(msg, "code"));
	l->len = (size_t)snprintf(l->input, sizeof(l->input), "%s%c%s%c%s", user, 0, password, 0,
				  from) +
		 1;
	cd_rights_parse(cd_field_text(msg, "rights"), &l->session);
	for (unsigned i = 0; st && i < st->access_count && l->group_count < CORE_GROUPS_MAX; i++)
		if (st->accesses[i].kind == CORE_ACCESS_GROUP)
			memcpy(l->groups[l->group_count++], st->accesses[i].name,
			       CORE_ACCESS_NAME_MAX);
	running[recheck]++;
	cd_pool_submit(cd->work, &l->job);
}
