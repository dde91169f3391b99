/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See request_connections.h.  The nodes are asked for their connections, which no log entry has. */
#include "clusterd/requests/request_connections.h"

#include <errno.h>
#include <stdio.h>

#include "clusterd/balance/others.h"
#include "clusterd/config/netdef_json.h"
#include "clusterd/connections/connections.h"
#include "clusterd/core/network/storage.h"
#include "clusterd/requests/access/access_requests.h"
#include "clusterd/requests/request_network.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/shared_secrets.h"
#include "common/cl_cleanup.h"

#define DESCRIBE_MS  5000u
#define RESCAN_MS    85000u
#define PASSWORD_MAX 255u

struct inquiry {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	struct cd_others *others;
	bool rescans;
	struct core_command *removal;
	json_t *nodes, *silent;
};

static const char *question_of(const struct inquiry *q)
{
	return q->rescans ? "lun-rescan" : "storage";
}

static void inquiry_run(struct cd_job *job)
{
	struct inquiry *q = (struct inquiry *)job;
	json_auto_t *own =
		(q->rescans ? cd_connections_rescan : cd_connections_describe)(q->cd->self->name);

	json_array_append(q->nodes, json_object_get(own, question_of(q)));
	cd_others_read(q->others, q->rescans ? RESCAN_MS : DESCRIBE_MS, q->nodes, q->silent);
}

static json_t *state_view(const json_t *node, const struct core_netdef *def)
{
	const json_t *said = json_object_get(json_object_get(node, "objects"), def->name);
	json_t *state = cd_field_count(said, "seq") == def->seq
				? json_deep_copy(said)
				: json_pack("{s:s s:s}", "state", "connecting", "text", "");

	json_object_del(state, "seq");
	json_object_set_new(state, "node", json_string(cd_field_text(node, "node")));
	return state;
}

static json_t *list_view(const struct inquiry *q)
{
	const struct core_state *st = cd_state(q->cd);
	json_t *objects = cd_netdefs_json(st, CORE_STORAGE_KINDS), *initiators = json_object(),
	       *item;

	for (size_t i = 0; (item = json_array_get(objects, i)); i++) {
		const struct core_netdef *def = core_netdef_find(st, cd_field_text(item, "name"));
		json_t *states = json_array();

		for (size_t k = 0; k < json_array_size(q->nodes); k++)
			json_array_append_new(states, state_view(json_array_get(q->nodes, k), def));
		json_object_set_new(item, "nodes", states);
		if (def->kind == CORE_NETDEF_SHARE)
			json_object_set_new(item, "directory",
					    json_sprintf(CORE_SHARES_DIRECTORY "/%s", def->name));
	}
	for (size_t i = 0; (item = json_array_get(q->nodes, i)); i++)
		json_object_set(initiators, cd_field_text(item, "node"),
				json_object_get(item, "initiators"));
	return json_pack("{s:b s:o s:o s:O s:o}", "ok", 1, "objects", objects, "initiators",
			 initiators, "silent", q->silent, "settings",
			 cd_netdef_settings_describe(CORE_STORAGE_KINDS));
}

/* Whether a node has the LUN: through the target that is to go, or with NULL in any way. */
static bool is_seen(const struct inquiry *q, const char *target, const char *lun)
{
	const json_t *node;

	for (size_t i = 0; (node = json_array_get(q->nodes, i)); i++) {
		const json_t *owner =
			target ? json_object_get(json_object_get(node, "objects"), target) : node;

		if (json_object_get(json_object_get(owner, "luns"), lun))
			return true;
	}
	return false;
}

/* False: the client has its error. */
static bool lun_allows_removal(const struct inquiry *q, const char *lun, const char *noun,
			       const char *name)
{
	if (!lun[0] || lun[0] == '/' || !strncmp(lun, "qnetd:", 6))
		return true;
	if (is_seen(q, q->removal->name, lun))
		cd_ipc_reply_error(q->call, CL_REASON_IN_USE, "iscsi %s: in use by %s%s",
				   q->removal->name, noun, name);
	else if (!q->removal->force && !is_seen(q, NULL, lun))
		cd_ipc_reply_error(q->call, CL_REASON_IN_USE,
				   "iscsi %s: %s%s may be on this target, because no node sees its "
				   "LUN; if that is not so, add --force",
				   q->removal->name, noun, name);
	else
		return true;
	return false;
}

static void removal_continue(const struct inquiry *q)
{
	const struct core_state *st = cd_state(q->cd);

	for (const struct core_volume *v = st->volumes; v < st->volumes + st->volume_count; v++)
		if (v->state != CORE_VOLUME_UNUSED &&
		    !lun_allows_removal(q, v->lun, "volume ", v->name))
			return;
	if (lun_allows_removal(q, st->witness.place, "the witness", ""))
		cd_request_propose(q->cd, q->call, q->removal);
}

static void inquiry_done(struct cd_job *job)
{
	struct inquiry *q = (struct inquiry *)job;

	cd_others_free(q->others);
	if (q->removal)
		removal_continue(q);
	else if (q->rescans)
		cd_ipc_reply(q->call, json_pack("{s:b s:O s:O}", "ok", 1, "nodes", q->nodes,
						"silent", q->silent));
	else
		cd_ipc_reply(q->call, list_view(q));
	json_decref(q->nodes);
	json_decref(q->silent);
	free(q->removal);
	free(q);
}

static void inquiry_begin(struct inquiry inquiry, core_nodes others)
{
	struct inquiry *q = malloc(sizeof(*q));

	if (!q)
		abort();
	*q = inquiry;
	q->job = (struct cd_job){ .run = inquiry_run,
				  .done = inquiry_done,
				  .key = cd_pool_key(question_of(q), others ? "" : "local") };
	q->others = cd_others_new(q->cd, others, question_of(q));
	q->nodes = json_array();
	q->silent = json_object();
	cd_pool_submit(q->cd->work, &q->job);
}

static bool is_available(struct cd *cd, struct cd_ipc_call *call)
{
	return cd_request_level(cd, call, CORE_LEVEL_R5, "this request needs");
}

void cd_request_storage_list(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	if (is_available(cd, call))
		inquiry_begin((struct inquiry){ .cd = cd, .call = call },
			      json_is_true(json_object_get(request, "local")) ? 0
									      : (core_nodes)~0u);
}

void cd_request_lun_rescan(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	if (is_available(cd, call))
		inquiry_begin((struct inquiry){ .cd = cd, .call = call, .rescans = true },
			      (core_nodes)~0u);
}

static struct core_command *command_read(struct cd *cd, struct cd_ipc_call *call,
					 const json_t *request, enum core_command_kind kind)
{
	const json_t *settings = json_object_get(request, "settings");

	if (!is_available(cd, call))
		return NULL;
	if (!cd_field_text(request, "kind")[0]) {
		cd_ipc_reply_error(call, EINVAL, "kind: expected iscsi or share");
		return NULL;
	}
	/* Other errors quote the value, also in the audit log. */
	if (strcasestr(cd_field_text(settings, "options"), "pass") ||
	    strchr(cd_field_text(settings, "source"), '@') ||
	    strchr(cd_field_text(settings, "portals"), '@')) {
		cd_ipc_reply_error(call, EINVAL,
				   "an address or the mount options have a user or a password; use "
				   "--user and --password-file");
		return NULL;
	}
	return cd_netdef_command(cd, call, request, kind,
				 !strcmp(cd_field_text(request, "do"), "storage-add"));
}

void cd_request_storage_remove(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	CL_CLEANUP_FREE struct core_command *cmd =
		command_read(cd, call, request, CORE_CMD_NET_DELETE);

	if (cmd && cmd->netdef.kind == CORE_NETDEF_ISCSI)
		inquiry_begin(
			(struct inquiry){ .cd = cd, .call = call, .removal = cl_steal_ptr(cmd) },
			(core_nodes)~0u);
	else if (cmd)
		cd_request_propose(cd, call, cmd);
}

/* open-iscsi and mount.cifs read each password from a line of a file. */
static bool is_password(const char *text, bool chap)
{
	for (const unsigned char *at = (const unsigned char *)text; *at; at++)
		if (*at < ' ' || *at == 0x7f || (chap && (*at == ' ' || *at > 0x7f)))
			return false;
	return strlen(text) <= PASSWORD_MAX;
}

static const char *secrets_problem(const struct core_netdef *def, const struct core_netdef *old,
				   const char *password, const char *mutual)
{
	const bool chap = def->kind == CORE_NETDEF_ISCSI;

	if (!is_password(password, chap) || !is_password(mutual, chap))
		return chap ? "a CHAP secret has at most 255 printable ASCII characters, and no "
			      "spaces"
			    : "a password has at most 255 bytes, and no control characters";
	if ((password[0] && !def->user[0]) || (mutual[0] && !def->mutual_user[0]))
		return password[0] && !def->user[0] ? "a password needs --user"
						    : "a mutual password needs --mutual-user";
	/* The stored ones stay, unless a user is new. */
	if (!password[0] && !mutual[0] && old && !strcmp(old->user, def->user) &&
	    (!def->mutual_user[0] || !strcmp(old->mutual_user, def->mutual_user)))
		return NULL;
	if (def->user[0] && !password[0])
		return "the password is missing: add --password-file";
	return def->mutual_user[0] && !mutual[0]
		       ? "the mutual password is missing: add --mutual-password-file"
		       : NULL;
}

void cd_request_storage_define(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	CL_CLEANUP_FREE struct core_command *cmd =
		command_read(cd, call, request, CORE_CMD_NET_DEFINE);
	const char *password = cd_field_text(request, "password"),
		   *mutual = cd_field_text(request, "mutual_password"), *problem;
	struct core_netdef *def = cmd ? &cmd->netdef : NULL;
	json_auto_t *secrets = NULL;
	json_t *reply;

	if (!def || !cd_netdef_valid(cd, call, def))
		return;
	problem = secrets_problem(def, core_netdef_find(cd_state(cd), def->name), password, mutual);
	if (problem) {
		cd_ipc_reply_error(call, EINVAL, "%s %s: %s", core_netdef_noun(def->kind),
				   def->name, problem);
		return;
	}
	def->secrets_id = def->user[0] ? def->secrets_id : 0;
	reply = cd_record_reply("%s %s %s", core_netdef_noun(def->kind), def->name,
				def->seq ? "changed" : "added");
	secrets = json_pack("{s:s s:s}", "password", password, "mutual_password", mutual);
	cd_record_propose(cd, call, cl_steal_ptr(cmd),
			  password[0] ? cd_secrets_split(secrets) : NULL, reply);
}
