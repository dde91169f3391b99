/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Admission of new nodes: the tokens that this node issues, and how a member handles a request to
 * join.
 *
 *   accept -> (worker) TLS, request -> token and names checked -> NODE_ADD in the
 *   log -> (worker) certificate signed, answer sent
 *
 * A token can be used once, at the node that issued it, within 15 minutes by both CLOCK_BOOTTIME
 * and the wall clock; a reboot voids it. tokens.json has the SHA-256 of its secret. The first node
 * that uses a token owns it, so that two cannot share it; if that node is refused for another
 * reason, the token is free again. A node whose answer was lost may ask again with the same token.
 */
#include "clusterd/admission/admission_int.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/admission/join.h"
#include "clusterd/admission/keyring.h"
#include "clusterd/admission/member.h"
#include "clusterd/admission/roles.h"
#include "clusterd/corosync/corosync_files_exec.h"
#include "clusterd/host/host.h"
#include "clusterd/host/peers.h"
#include "clusterd/system/field.h"
#include "clusterd/system/ipc_qb.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/pki_gnutls.h"
#include "clusterd/validate/question.h"
#include "clusterd/volumes/csvd.h"
#include "clusterd/volumes/share.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_tls.h"

#define JOINS_MAX     16u
#define QUESTIONS_MAX 4u
#define KNOCKS_MAX    8u /* connections without a request so far: each holds a worker */
#define KNOCKS_ONE    2u /* ... from one address */
#define LISTED_MS     50000u /* within CD_JOIN_ANSWER_MS */
#define LISTED_LOOK_MS 250u
#define ARRIVAL_MS    30000u /* how long the next node waits for the one before it */
#define KNOCK_GRACE_MS 3000u /* how long a silent one may stay when others wait */

/* ---- tokens --------------------------------------------------------------------------------- */

static void tokens_path(char out[CD_PATH_MAX])
{
	cd_path(out, CD_PATH_MAX, CD_DIR_STATE, "tokens.json");
}

/* Which boot of this machine CLOCK_BOOTTIME counts from. */
static void boot_text(char out[CD_UUID_TEXT])
{
	CL_CLEANUP_FREE char *text = NULL;

	out[0] = '\0';
	if (cd_file_read("/proc/sys/kernel/random/boot_id", 64, &text, NULL) == 0)
		snprintf(out, CD_UUID_TEXT, "%.36s", text);
}

static bool token_over(const struct cd_token_record *t)
{
	return cd_token_expired(t->expires_ms, t->expires_boot_ms, cd_wall_ms(), cd_now_ms());
}

/* Tokens of an earlier boot are over: nobody knows how long ago they were given. */
void cd_cluster_tokens_load(struct cd *cd)
{
	char path[CD_PATH_MAX], boot[CD_UUID_TEXT], *text;
	json_t *list, *entry;
	size_t i, n = 0;

	tokens_path(path);
	if (cd_file_read(path, 65536, &text, NULL) < 0)
		return;
	list = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
	free(text);
	boot_text(boot);
	json_array_foreach(list, i, entry) {
		struct cd_token_record *t = &cd->admission->tokens[n];

		if (n == CD_TOKENS_MAX || !boot[0] || strcmp(cd_field_text(entry, "boot"), boot) != 0 ||
		    cd_hex_decode(cd_field_text(entry, "sha256"), t->hash, 32) < 0)
			continue;
		t->there = true;
		t->expires_ms = json_integer_value(json_object_get(entry, "expires_ms"));
		t->expires_boot_ms =
			(uint64_t)json_integer_value(json_object_get(entry, "expires_boot_ms"));
		snprintf(t->node, sizeof(t->node), "%s", cd_field_text(entry, "node"));
		snprintf(t->used_by, sizeof(t->used_by), "%s", cd_field_text(entry, "used_by"));
		n++;
	}
	json_decref(list);
}

/* A short file, written rarely: on the loop's thread. */
static int tokens_save(const struct cd *cd)
{
	json_t *list = json_array();
	char path[CD_PATH_MAX], boot[CD_UUID_TEXT], hex[65];

	boot_text(boot);
	for (unsigned i = 0; i < CD_TOKENS_MAX; i++) {
		if (!cd->admission->tokens[i].there)
			continue;
		cd_hex_encode(cd->admission->tokens[i].hash, 32, hex);
		json_array_append_new(
			list, json_pack("{s:s s:I s:I s:s s:s s:s}", "sha256", hex, "expires_ms",
					(json_int_t)cd->admission->tokens[i].expires_ms, "expires_boot_ms",
					(json_int_t)cd->admission->tokens[i].expires_boot_ms, "boot", boot,
					"node", cd->admission->tokens[i].node, "used_by",
					cd->admission->tokens[i].used_by));
	}
	tokens_path(path);
	return cd_json_write(path, list);
}

static struct cd_token_record *token_slot(struct cd *cd)
{
	for (unsigned i = 0; i < CD_TOKENS_MAX; i++)
		if (cd->admission->tokens[i].there && token_over(&cd->admission->tokens[i]))
			cd->admission->tokens[i].there = false;
	for (unsigned i = 0; i < CD_TOKENS_MAX; i++)
		if (!cd->admission->tokens[i].there)
			return &cd->admission->tokens[i];
	for (unsigned i = 0; i < CD_TOKENS_MAX; i++)
		if (cd->admission->tokens[i].used_by[0])
			return &cd->admission->tokens[i];
	return NULL;
}

static struct cd_token_record *token_find(struct cd *cd, const uint8_t secret[CD_TOKEN_SECRET_BYTES])
{
	uint8_t hash[32];

	cd_pki_sha256(secret, CD_TOKEN_SECRET_BYTES, hash);
	for (unsigned i = 0; i < CD_TOKENS_MAX; i++)
		if (cd->admission->tokens[i].there && memcmp(cd->admission->tokens[i].hash, hash, sizeof(hash)) == 0)
			return &cd->admission->tokens[i];
	return NULL;
}

static const char *local_volume(const struct core_state *st)
{
	for (const struct core_volume *v = st->volumes; v < st->volumes + st->volume_count; v++)
		if (v->state != CORE_VOLUME_UNUSED && cd_share_is_local(v->lun))
			return v->name;
	return NULL;
}

void cd_cluster_token(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	struct cd_token token = { .port = CD_JOIN_PORT };
	struct cd_token_record *record = token_slot(cd);
	CL_CLEANUP_FREE char *ca = NULL;
	char path[CD_PATH_MAX], text[CD_TOKEN_TEXT_MAX];
	const char *node = cd_field_text(request, "name"), *local = local_volume(cd_state(cd));
	int rc;

	if (local) {
		cd_ipc_reply_error(call, CL_REASON_WRONG_STATE, "volume %s is on this node's own disk, so no node can join; move its files to shared storage and remove it", local);
		return;
	}
	if (cd_state(cd)->keys.step) {
		cd_ipc_reply_error(
			call, EBUSY,
			"the cluster's keys are being changed: request a token when "
			"`clusterctl status` shows that the change is complete");
		return;
	}
	if (node[0] && !cl_name_valid(node)) {
		cd_ipc_reply_error(call, EINVAL, "node name '%.80s' is not valid", node);
		return;
	}
	if (!record) {
		cd_ipc_reply_error(call, CL_REASON_LIMIT_EXCEEDED | EBUSY, "%u tokens are unused: use them or wait 15 minutes",
				   CD_TOKENS_MAX);
		return;
	}
	cd_path(path, sizeof(path), CD_DIR_STATE, "tls/ca.key");
	if (access(path, R_OK) < 0) {
		cd_ipc_reply_error(call, ENOKEY,
				   "this node has no copy of the CA's key: run the command on another member");
		return;
	}
	cd_path(path, sizeof(path), CD_DIR_STATE, "tls/ca.pem");
	rc = cd_file_read(path, CD_PEM_MAX, &ca, NULL);
	if (rc == 0)
		rc = cd_pki_fingerprint(ca, token.fingerprint);
	cd_pki_random(token.secret, sizeof(token.secret));
	snprintf(token.cluster, sizeof(token.cluster), "%s", cd->self->cluster);
	snprintf(token.node, sizeof(token.node), "%s", node);
	snprintf(token.issuer, sizeof(token.issuer), "%s", cd->self->name);
	if (rc == 0)
		rc = cd_token_encode(&token, text);
	if (rc == 0) {
		record->there = true;
		cd_pki_sha256(token.secret, sizeof(token.secret), record->hash);
		record->expires_ms = cd_wall_ms() + CD_TOKEN_LIFE_MS;
		record->expires_boot_ms = cd_now_ms() + CD_TOKEN_LIFE_MS;
		snprintf(record->node, sizeof(record->node), "%s", node);
		record->used_by[0] = '\0';
		rc = tokens_save(cd);
	}
	if (rc < 0) {
		record->there = false;
		cd_ipc_reply_error(call, -rc, "cannot create a token: %s: %s", path, strerror(-rc));
		return;
	}
	cd_ipc_reply(call, json_pack("{s:b s:s s:o s:s s:i}", "ok", 1, "token", text, "join_information",
				     json_sprintf(CD_JOIN_INFORMATION_FORMAT, text, cd->self->address), "address",
				     cd->self->address, "expires_s", (int)(CD_TOKEN_LIFE_MS / 1000)));
}

/* ---- one request to join -------------------------------------------------------------------- */

struct admit {
	struct cd_job job;
	struct cd *cd;
	int fd;
	int knock, door_fd; /* ticket of the gate and the socket that it may cut off, ours; or -1 */
	struct cd_join *join;
	char *request;
	json_t *json;
	char name[CL_NAME_MAX], address[CD_ADDRESS_MAX];
	uint8_t secret[CD_TOKEN_SECRET_BYTES];
	uint32_t id;
	uint64_t admission;
	json_t *nodes; /* of corosync, with the entry */
	struct cd_conf_node ring[CL_NODES_MAX]; /* the members of corosync; id 0: none */
	char *answer; /* to a member's question: text */
	struct cd_question *question; /* ... or what the worker is to find out */
	int rc;
	bool again; /* refused for now: it may ask again soon */
	char error[1024];
};

static void knock_end(struct admit *admit)
{
	cl_gate_leave(&admit->cd->admission->join_knocks, admit->knock);
	if (admit->door_fd >= 0)
		close(admit->door_fd);
	admit->knock = admit->door_fd = -1;
}

static void admit_free(struct admit *admit)
{
	knock_end(admit);
	admit->cd->admission->joins--;
	if (admit->cd->admission->adding == admit)
		admit->cd->admission->adding = NULL;
	admit->cd->admission->questions -= admit->question != NULL;
	cd_question_free(admit->question);
	json_decref(admit->json);
	json_decref(admit->nodes);
	free(admit->request);
	free(admit->answer);
	free(admit);
}

static void answer_run(struct cd_job *job);

static void answer_done(struct cd_job *job)
{
	admit_free((struct admit *)job);
}

static void answer_submit(struct admit *admit)
{
	admit->job = (struct cd_job){ .run = answer_run, .done = answer_done };
	cd_pool_submit(admit->cd->work, &admit->job);
}

/* Everything that a new member needs; NULL, with error, if something is missing. */
static char *member_answer(struct admit *admit)
{
	CL_CLEANUP_FREE char *ca = NULL, *ca_key = NULL, *authkey = NULL;
	char path[CD_PATH_MAX], hex[2 * CD_AUTHKEY_BYTES + 1], uuid[CD_UUID_TEXT];
	json_t *json, *certs = NULL;
	size_t len = 0;
	char *text;
	int rc;

	cd_path(path, sizeof(path), CD_DIR_STATE, "tls/ca.pem");
	rc = cd_file_read(path, CD_PEM_MAX, &ca, NULL);
	if (rc == 0) {
		cd_path(path, sizeof(path), CD_DIR_STATE, "tls/ca.key");
		rc = cd_file_read(path, CD_PEM_MAX, &ca_key, NULL);
	}
	if (rc == 0) {
		cd_path(path, sizeof(path), CD_DIR_COROSYNC, "authkey");
		rc = cd_file_read(path, CD_AUTHKEY_BYTES, &authkey, &len);
		if (rc == 0 && len != CD_AUTHKEY_BYTES)
			rc = -EBADMSG;
	}
	if (rc == 0)
		rc = cd_roles_sign(json_object_get(admit->json, "csrs"), ca_key, ca, admit->name,
				   admit->admission, &certs);
	if (rc < 0) {
		snprintf(admit->error, sizeof(admit->error), "the certificates cannot be created (%s: %s)",
			 path, strerror(-rc));
		return NULL;
	}
	cd_hex_encode(authkey, len, hex);
	cd_uuid_text(admit->cd->self->uuid, uuid);
	json = json_pack("{s:b s:i s:I s:s s:s s:i s:s s:s s:o s:s}", "ok", 1, "node",
			 (int)admit->id, "admission", (json_int_t)admit->admission, "cluster",
			 admit->cd->self->cluster, "uuid", uuid, "token_ms",
			 (int)admit->cd->self->token_ms, "ca", ca, "ca_key", ca_key, "certs", certs,
			 "authkey", hex);
	json_object_update(json, admit->nodes);
	text = json_dumps(json, JSON_COMPACT);
	json_decref(json);
	explicit_bzero(ca_key, strlen(ca_key));
	return text;
}

/* An older release does not say. */
static bool lists_it(struct admit *admit, const struct cd_conf_node *member)
{
	char why[256] = "the new node list was not loaded";
	json_t *answer, *listed;
	bool lists = cd_member_ask(member->address, CD_ASK_MEMBER, &answer, why, sizeof(why)) == 0;

	listed = json_object_get(answer, "listed");
	lists &= !listed || (uint64_t)json_integer_value(listed) >= admit->admission;
	json_decref(answer);
	if (!lists)
		snprintf(admit->error, sizeof(admit->error), "corosync on node %s does not know of %s yet (%s): join again with the same token",
			 member->name, admit->name, why);
	return lists;
}

/*
 * The new node's corosync must not start before.  With one member that does not know of it no membership settles, and without
 * a membership corosync reads no new list: the whole cluster would stand still.
 */
static bool all_list_it(struct admit *admit)
{
	uint64_t begin_ms = cd_now_ms();

	for (unsigned i = 0; i < CL_NODES_MAX; i++) {
		while (admit->ring[i].id && !lists_it(admit, &admit->ring[i])) {
			uint64_t waited_ms = cd_now_ms() - begin_ms;

			if (waited_ms >= LISTED_MS)
				return false;
			/* Each question is a TLS handshake, which takes CPU time from a member that is slow already. */
			(void)usleep((useconds_t)(LISTED_LOOK_MS + waited_ms / 16) * 1000);
		}
	}
	return true;
}

static void answer_run(struct cd_job *job)
{
	struct admit *admit = (struct admit *)job;
	json_t *json;
	char *text;

	if (admit->question) {
		json = cd_question_answer(admit->question);
		admit->answer = json_dumps(json, JSON_COMPACT);
		json_decref(json);
	}
	if (admit->answer || admit->question) {
		cd_join_answer(admit->join, admit->answer);
		return;
	}
	text = admit->rc < 0 || !all_list_it(admit) ? NULL : member_answer(admit);
	if (!text) {
		json = json_pack("{s:b s:s s:b}", "ok", 0, "error", admit->error, "again", admit->again);
		text = json_dumps(json, JSON_COMPACT);
		json_decref(json);
		if (!admit->again)
			cl_warning("request to join from %s (%s) refused: %s", admit->name, admit->address,
				   admit->error);
	} else {
		cl_notice("node %s (%s) was admitted as node %u", admit->name, admit->address,
			  admit->id);
	}
	cd_join_answer(admit->join, text);
	if (text)
		explicit_bzero(text, strlen(text));
	free(text);
}

static void admit_refuse(struct admit *admit, int rc, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

static void admit_refuse(struct admit *admit, int rc, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	vsnprintf(admit->error, sizeof(admit->error), format, ap);
	va_end(ap);
	admit->rc = rc;
	answer_submit(admit);
}

/* The node is in the state now: copies what the worker needs for the answer. */
static void admit_finish(struct admit *admit)
{
	struct cd *cd = admit->cd;
	const struct core_state *st = cd_state(cd);
	const struct core_node *node = core_node_find(st, admit->name);

	if (!node) {
		admit_refuse(admit, -EIO, "the node was admitted but is not in the state");
		return;
	}
	admit->id = node->id;
	admit->admission = node->admission;
	admit->nodes = json_object();
	cd_nodes_tell(st, admit->nodes);
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		struct cd_conf_node *member = &admit->ring[id - 1];

		member->id = id != node->id && (st->alive & CORE_NODE_BIT(id)) ? id : 0;
		memcpy(member->name, st->nodes[id].name, sizeof(member->name));
		memcpy(member->address, st->nodes[id].address, sizeof(member->address));
	}
	if (tokens_save(cd) < 0)
		cl_warning("tokens.json cannot be written");
	answer_submit(admit);
}

static void admit_added(struct cd *cd, void *arg, int err, const struct core_answer *answer)
{
	struct admit *admit = arg;
	struct cd_token_record *token = token_find(cd, admit->secret);

	/* If the outcome is not known, the token stays with this node. */
	if (err < 0 && answer && token)
		token->used_by[0] = '\0';
	if (err < 0)
		admit_refuse(admit, err, "%s",
			     answer && answer->text[0] ? answer->text :
			     err == -ETIMEDOUT	       ? "the cluster has no quorum" :
							 strerror(-err));
	else
		admit_finish(admit);
}

/* *ret_version: the request's version, or 0. */
static bool admit_parse(struct admit *admit, json_int_t *ret_version)
{
	admit->json = json_loads(admit->request, JSON_REJECT_DUPLICATES, NULL);
	*ret_version = json_integer_value(json_object_get(admit->json, "version"));
	if (!json_is_object(admit->json) || *ret_version != CD_JOIN_VERSION ||
	    strcmp(cd_field_text(admit->json, "cluster"), admit->cd->self->cluster) != 0 ||
	    cd_hex_decode(cd_field_text(admit->json, "secret"), admit->secret, sizeof(admit->secret)) < 0 ||
	    !cl_name_valid(cd_field_text(admit->json, "name")) ||
	    !cd_address_valid(cd_field_text(admit->json, "address")))
		return false;
	snprintf(admit->name, sizeof(admit->name), "%s", cd_field_text(admit->json, "name"));
	snprintf(admit->address, sizeof(admit->address), "%s", cd_field_text(admit->json, "address"));
	return json_object_size(json_object_get(admit->json, "csrs")) == CD_ROLES;
}

static void knock_refused(struct cd *cd, const char *address, const char *why)
{
	unsigned more;

	if (cl_gate_say(&cd->admission->join_knocks, &more))
		cl_warning("join port: a connection from %s was refused: %s (%u more since the last line)",
			   address, why, more);
}

static void accept_run(struct cd_job *job)
{
	struct admit *admit = (struct admit *)job;
	char dir[CD_PATH_MAX];

	cd_path(dir, sizeof(dir), CD_DIR_STATE, "tls");
	admit->rc = cd_join_accept(admit->fd, dir, &admit->join, &admit->request);
	knock_end(admit);
}

/* The answer to a node that asks for the new CA while the keys change. */
static json_t *keys_answer(const struct cd *cd, const json_t *request)
{
	const struct core_keys *keys = &cd_state(cd)->keys;
	uint8_t ca[CD_FINGERPRINT_BYTES];
	char *cert = NULL, *key = NULL;
	json_t *answer;

	if (!keys->step || cd_hex_decode(cd_field_text(request, "ca"), ca, sizeof(ca)) < 0 ||
	    memcmp(ca, keys->ca, sizeof(ca)) != 0 || cd_keyring_give(ca, &cert, &key) < 0)
		return json_pack("{s:b s:s}", "ok", 0, "error", "not found");
	answer = json_pack("{s:b s:s s:s}", "ok", 1, "ca", cert, "ca_key", key);
	free(cert);
	cl_secret_free(key);
	return answer;
}

/* The worker will find out: NULL; or an answer that says why not. */
static json_t *question_begin(struct admit *admit, const json_t *request)
{
	if (admit->cd->admission->questions >= QUESTIONS_MAX)
		return json_pack("{s:b s:s}", "ok", 0, "error", "the node is busy: try again");
	admit->question = cd_question_new(admit->cd, request);
	if (!admit->question)
		return json_pack("{s:b s:s}", "ok", 0, "error", "invalid request");
	admit->cd->admission->questions++;
	return NULL;
}

/* Answers the question of a member.  False: it is a request to join. */
static bool member_asks(struct admit *admit)
{
	const struct cl_tls *peer = cd_join_peer(admit->join);
	json_t *request = json_loads(admit->request, JSON_REJECT_DUPLICATES, NULL), *answer;

	if (!json_object_get(request, "ask")) {
		json_decref(request);
		return false;
	}
	if (strcmp(cd_field_text(request, "ask"), "member") == 0)
		answer = cd_outside_answer(admit->cd, cl_tls_peer_name(peer),
					   cl_tls_peer_admission(peer));
	else if (!cd_peers_has(peer))
		answer = json_pack("{s:b s:s}", "ok", 0, "error", cl_tls_refusal());
	else if (strcmp(cd_field_text(request, "ask"), "keys") == 0)
		answer = keys_answer(admit->cd, request);
	else if (strcmp(cd_field_text(request, "ask"), "volumes") == 0)
		answer = json_pack("{s:b s:o}", "ok", 1, "volumes", cd_csvd_states(admit->cd));
	else
		answer = question_begin(admit, request);
	admit->answer = answer ? json_dumps(answer, JSON_COMPACT) : NULL;
	json_decref(request);
	json_decref(answer);
	if (!admit->answer && !admit->question)
		abort();
	answer_submit(admit);
	return true;
}

/*
 * The node that was admitted last and is not in the cluster yet, or NULL. Nodes come one after the other: each knows of those that
 * were admitted before it, and where many come at once corosync's members do not agree while some do not know others. One that
 * does not come is not waited for.
 */
static const struct core_node *arriving(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	const struct core_node *last = NULL;

	for (unsigned i = 1; i <= CL_NODES_MAX; i++)
		if (st->nodes[i].state == CORE_NODE_NEW && (!last || st->nodes[i].admission > last->admission))
			last = &st->nodes[i];
	if (last && last->admission != cd->admission->latest) {
		cd->admission->latest = last->admission;
		cd->admission->latest_ms = cd_now_ms();
	}
	return last && cd_now_ms() - cd->admission->latest_ms < ARRIVAL_MS ? last : NULL;
}

static void accept_done(struct cd_job *job)
{
	struct admit *admit = (struct admit *)job;
	struct cd *cd = admit->cd;
	const struct core_node *known, *before;
	struct cd_token_record *token;
	struct core_command *cmd;
	json_int_t version;

	if (admit->rc < 0) {
		knock_refused(cd, admit->address, strerror(-admit->rc));
		admit_free(admit);
		return;
	}
	if (member_asks(admit))
		return;
	if (!admit_parse(admit, &version)) {
		admit_refuse(admit, -EBADMSG,
			     version == CD_JOIN_VERSION || version <= 0 ?
				     "invalid join request" :
				     "the join request has version %lld, expected %d: install the "
				     "same release on both nodes",
			     (long long)version, CD_JOIN_VERSION);
		return;
	}
	token = token_find(cd, admit->secret);
	if (!token || token_over(token)) {
		admit_refuse(admit, -EACCES,
			     "the token is %s: a token is valid once, for 15 minutes, on the node "
			     "that issued it",
			     token ? "expired" : "not known here");
		return;
	}
	if (token->used_by[0] && strcmp(token->used_by, admit->name) != 0) {
		admit_refuse(admit, -EACCES, "the token was used by node %s: a token is valid once",
			     token->used_by);
		return;
	}
	if (token->node[0] && strcmp(token->node, admit->name) != 0) {
		admit_refuse(admit, -EACCES, "the token is for node %s, not for %s", token->node,
			     admit->name);
		return;
	}
	/* A node that was admitted but never got its answer may ask again. */
	known = core_node_find(cd_state(cd), admit->name);
	if (known && known->state == CORE_NODE_NEW && strcmp(known->address, admit->address) == 0) {
		admit_finish(admit);
		return;
	}
	before = cd->admission->adding ? NULL : arriving(cd);
	if (before || cd->admission->adding) {
		admit->again = true;
		admit_refuse(admit, -EBUSY, "%s is joining: nodes join one at a time", before ? before->name : "another node");
		return;
	}
	snprintf(token->used_by, sizeof(token->used_by), "%s", admit->name);
	cmd = calloc(1, sizeof(*cmd));
	if (!cmd)
		abort();
	cmd->kind = CORE_CMD_NODE_ADD;
	snprintf(cmd->name, sizeof(cmd->name), "%s", admit->name);
	snprintf(cmd->address, sizeof(cmd->address), "%s", admit->address);
	snprintf(cmd->vm_address, sizeof(cmd->vm_address), "%s", admit->address);
	cd->admission->adding = admit;
	cd_host_command(cd, cmd, 0, admit_added, admit);
	free(cmd);
}

void cd_cluster_admit(struct cd *cd, int fd)
{
	struct admit *admit = calloc(1, sizeof(*admit));
	uint64_t who;

	if (!admit || (!cd->admission->join_knocks.places &&
		       cl_gate_init(&cd->admission->join_knocks, KNOCKS_MAX, KNOCKS_ONE, KNOCK_GRACE_MS) < 0)) {
		free(admit);
		close(fd);
		return;
	}
	cd->admission->joins++;
	admit->cd = cd;
	admit->fd = fd;
	/* The handshake closes fd if it fails: the gate gets a duplicate to shut down. */
	admit->door_fd = fcntl(fd, F_DUPFD_CLOEXEC, 3);
	who = cl_gate_address(fd, admit->address, sizeof(admit->address));
	admit->knock = admit->door_fd < 0 ? -EAGAIN :
					    cl_gate_enter(&cd->admission->join_knocks, who, admit->door_fd);
	if (admit->knock < 0 || cd->admission->joins > JOINS_MAX) {
		knock_refused(cd, admit->address, "too many unauthenticated connections");
		admit_free(admit);
		close(fd);
		return;
	}
	admit->job = (struct cd_job){ .run = accept_run, .done = accept_done };
	cd_pool_submit(cd->work, &admit->job);
}
