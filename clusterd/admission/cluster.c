/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Becoming a member: `cluster create` and `cluster join` on this node.  admit.c is the other side of join.
 *
 *   create  files, corosync up -> genesis entry -> node.json -> answered when the log is open
 *   join    TLS request to a member -> files, corosync up -> node.json -> the log comes by itself
 */
#include "clusterd/admission/admission_int.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/admission/founder.h"
#include "clusterd/admission/join.h"
#include "clusterd/admission/setup.h"
#include "clusterd/core/timing.h"
#include "clusterd/corosync/corosync_files_exec.h"
#include "clusterd/host/host.h"
#include "clusterd/system/field.h"
#include "clusterd/system/ipc_qb.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/pki_gnutls.h"
#include "clusterd/volumes/csvd.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_tls.h"

#define CSVD_END_MS 20000
#define TURN_MS	    600000u /* as long as 15 others may need to join */
#define TURN_LOOK_MS 1000u
#define RESTORED_FIRST (1u << 29) /* incarnations have 31 bits */

struct cd_admission *cd_admission_new(void)
{
	return calloc(1, sizeof(struct cd_admission));
}

struct setup_job {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	struct cd_setup *setup;
	struct cd_token token;
	char address[CD_ADDRESS_MAX]; /* join: of the member */
	struct cd_founder founder;
	bool restored; /* create: from a backup */
	int rc;
	char error[1024];
};

/* NULL: the caller is not allowed, and the error was sent. */
static struct setup_job *setup_job_new(struct cd *cd, struct cd_ipc_call *call)
{
	struct setup_job *job = calloc(1, sizeof(*job));

	if (!job || !(job->setup = calloc(1, sizeof(*job->setup))))
		abort();
	job->cd = cd;
	job->call = call;
	if (cd_founder_take(call, &job->founder))
		return job;
	cd_setup_free(job->setup);
	free(job);
	return NULL;
}

/* Refuses if this node is a member or is becoming one. */
static bool setup_allowed(struct cd *cd, struct cd_ipc_call *call)
{
	struct cd_host_status status = cd_host_status(cd);

	if (status.member || status.no_room)
		cd_ipc_reply_error(call, EEXIST, "this node is already node %s of cluster %s",
				   cd->self->name, cd->self->cluster);
	else if (cd->admission->busy_setup)
		cd_ipc_reply_error(call, EBUSY, "another create or join is running on this node");
	else
		return true;
	return false;
}

static void setup_end(struct setup_job *job)
{
	job->cd->admission->busy_setup = false;
	cd_setup_free(job->setup);
	free(job);
}

static void setup_fail(struct setup_job *job)
{
	cl_error("%s", job->error);
	cd_ipc_reply_error(job->call, -job->rc, "%s", job->error);
	setup_end(job);
}

static void setup_succeed(struct setup_job *job, const char *text)
{
	json_t *reply = json_pack("{s:b s:i s:s s:s}", "ok", 1, "job", 0, "state", "done", "text", text);

	for (unsigned i = 0; i < CD_ROLES; i++)
		if (strcmp(cd_role_names[i], CL_TLS_ROLE_CONSOLE) == 0)
			cd_founder_report(&job->founder, job->call, job->setup->roles[i].cert, reply);
	cd_ipc_reply(job->call, reply);
	setup_end(job);
}

/* ---- create --------------------------------------------------------------------------------- */

static void conf_self(struct cd_setup *setup)
{
	struct cd_conf *conf = &setup->conf;

	snprintf(conf->cluster, sizeof(conf->cluster), "%s", setup->self.cluster);
	conf->token_ms = setup->self.token_ms;
	conf->n_nodes = 1;
	conf->nodes[0].id = setup->self.id;
	conf->nodes[0].voter = true;
	snprintf(conf->nodes[0].name, CL_NAME_MAX, "%s", setup->self.name);
	snprintf(conf->nodes[0].address, CD_ADDRESS_MAX, "%s", setup->self.address);
}

static void create_run(struct cd_job *base)
{
	struct setup_job *job = (struct setup_job *)base;
	struct cd_setup *setup = job->setup;

	conf_self(setup);
	job->rc = cd_setup_create(setup);
	if (job->rc < 0)
		snprintf(job->error, sizeof(job->error), "the cluster's keys cannot be created: %s",
			 strerror(-job->rc));
	else
		job->rc = cd_setup_apply(setup, job->error, sizeof(job->error));
	if (job->rc == 0)
		cd_founder_promote(&job->founder);
}

static void create_done(struct cd_job *base)
{
	struct setup_job *job = (struct setup_job *)base;
	struct cd *cd = job->cd;
	CL_CLEANUP_FREE struct core_command *genesis = calloc(1, sizeof(*genesis));
	CL_CLEANUP_FREE char *error = NULL;

	if (!genesis)
		abort();
	if (job->rc < 0) {
		setup_fail(job);
		return;
	}
	*cd->self = job->setup->self;
	genesis->kind = CORE_CMD_INIT;
	genesis->node = (uint8_t)cd->self->id;
	genesis->level = CORE_LEVEL;
	genesis->wall_ms = (uint64_t)cd_wall_ms();
	if (job->restored) {
		/* As far as the cluster before may have come, it had other keys on its LUNs. */
		cd_pki_random(&genesis->incarnation, sizeof(genesis->incarnation));
		genesis->incarnation = RESTORED_FIRST | (genesis->incarnation & (RESTORED_FIRST - 1));
	}
	/*
	 * The lease follows the token: with a shorter one VMs on healthy nodes freeze while corosync still waits for a lost
	 * one, with a longer one the lost node's VMs wait for nothing.
	 */
	genesis->timing.takeover_ms = CORE_TAKEOVER_FOR(CD_DETECT_MS(cd->self->token_ms));
	genesis->timing.freeze_kill_ms = CORE_LEASE_FOR(CD_DETECT_MS(cd->self->token_ms)) / 2;
	if (genesis->timing.freeze_kill_ms > CORE_FREEZE_KILL_MS)
		genesis->timing.freeze_kill_ms = CORE_FREEZE_KILL_MS;
	memcpy(genesis->uuid, cd->self->uuid, CL_UUID_BYTES);
	snprintf(genesis->name, sizeof(genesis->name), "%s", cd->self->cluster);
	snprintf(genesis->target, sizeof(genesis->target), "%s", cd->self->name);
	snprintf(genesis->address, sizeof(genesis->address), "%s", cd->self->address);
	snprintf(genesis->vm_address, sizeof(genesis->vm_address), "%s", cd->self->address);
	job->rc = cd_setup_commit(job->setup);
	if (job->rc == 0)
		job->rc = cd_host_start(cd, genesis, &error);
	if (job->rc < 0) {
		snprintf(job->error, sizeof(job->error), "%s", error ? error : strerror(-job->rc));
		cd_setup_undo();
		setup_fail(job);
		/* The daemon may be half started: it restarts. */
		exit(1);
	}
	cd_ports_listen(cd);
	cl_notice("cluster %s created; this is node %s", cd->self->cluster, cd->self->name);
	/* The other sessions have the admin role only because the node was in no cluster. */
	cd_sessions_end_except(job->founder.session);
	setup_succeed(job, "cluster created");
}

/* The uuid and the CA of a backup.  0 or -EBADMSG. */
static int restore_take(struct setup_job *job, const json_t *restore)
{
	const char *ca = cd_field_text(restore, "ca"), *ca_key = cd_field_text(restore, "ca_key");

	if (!restore)
		return 0;
	if (!ca[0] != !ca_key[0] || cd_uuid_parse(cd_field_text(restore, "uuid"), job->setup->self.uuid) < 0) {
		snprintf(job->error, sizeof(job->error), "the backup has no uuid, or a CA without its key");
		return -EBADMSG;
	}
	if (ca[0]) { /* an unencrypted backup has none */
		job->setup->ca_cert = strdup(ca);
		job->setup->ca_key = strdup(ca_key);
	}
	job->restored = true;
	return 0;
}

void cd_cluster_create(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_field_text(request, "name");
	json_int_t token_ms = json_integer_value(json_object_get(request, "token_ms"));
	struct setup_job *job;

	if (!setup_allowed(cd, call))
		return;
	if (!cl_name_valid(name)) {
		cd_ipc_reply_error(call, EINVAL,
				   "cluster name '%.80s': allowed are 1 to 63 of A-Z a-z 0-9 . _ - after"
				   " a letter or digit",
				   name);
		return;
	}
	if (!token_ms)
		token_ms = CD_TOKEN_MS_DEFAULT;
	if (token_ms < CD_TOKEN_MS_MIN || token_ms > CD_TOKEN_MS_MAX) {
		cd_ipc_reply_error(call, EINVAL, "token %lld ms: allowed %u to %u",
				   (long long)token_ms, CD_TOKEN_MS_MIN, CD_TOKEN_MS_MAX);
		return;
	}
	job = setup_job_new(cd, call);
	if (!job)
		return;
	job->job = (struct cd_job){ .run = create_run, .done = create_done };
	snprintf(job->setup->self.cluster, CL_NAME_MAX, "%s", name);
	job->setup->self.id = 1;
	job->setup->self.token_ms = (uint32_t)token_ms;
	job->rc = restore_take(job, json_object_get(request, "restore"));
	if (job->rc == 0)
		job->rc = cd_setup_node_name(job->setup->self.name, job->error, sizeof(job->error));
	if (job->rc == 0)
		job->rc = cd_setup_address(cd_field_text(request, "address"), job->setup->self.address,
					   job->error, sizeof(job->error));
	cd->admission->busy_setup = true;
	if (job->rc < 0)
		setup_fail(job);
	else
		cd_pool_submit(cd->work, &job->job);
}

/* ---- join ----------------------------------------------------------------------------------- */

/* Checks a member's answer and takes everything from it; the keys are this node's own. */
static int answer_take(struct setup_job *job, const json_t *answer)
{
	struct cd_setup *setup = job->setup;
	json_int_t id = json_integer_value(json_object_get(answer, "node"));
	json_int_t token_ms = json_integer_value(json_object_get(answer, "token_ms"));
	json_int_t admission = json_integer_value(json_object_get(answer, "admission"));

	if (admission < 0 || id < 1 || id > (json_int_t)CL_NODES_MAX ||
	    token_ms < CD_TOKEN_MS_MIN || token_ms > CD_TOKEN_MS_MAX ||
	    strcmp(cd_field_text(answer, "cluster"), job->token.cluster) != 0 ||
	    cd_uuid_parse(cd_field_text(answer, "uuid"), setup->self.uuid) < 0 ||
	    cd_hex_decode(cd_field_text(answer, "authkey"), setup->authkey, CD_AUTHKEY_BYTES) < 0)
		return -EBADMSG;
	setup->self.id = (uint32_t)id;
	setup->self.admission = (uint64_t)admission;
	setup->self.token_ms = (uint32_t)token_ms;
	snprintf(setup->conf.cluster, CL_NAME_MAX, "%s", job->token.cluster);
	setup->conf.token_ms = setup->self.token_ms;
	setup->ca_cert = strdup(cd_field_text(answer, "ca"));
	if (cd_field_text(answer, "ca_key")[0])
		setup->ca_key = strdup(cd_field_text(answer, "ca_key"));
	if (cd_nodes_read(answer, &setup->conf) < 0)
		return -EBADMSG;
	return cd_roles_take(setup->roles, json_object_get(answer, "certs"), setup->ca_cert,
			     setup->self.name, setup->self.admission);
}

/* Asks until it is this node's turn: nodes are let in one after the other.  0 with the answer, or -errno. */
static int join_turn(struct setup_job *job, const char *request, char **ret_answer)
{
	for (uint64_t end_ms = cd_now_ms() + TURN_MS;; usleep(TURN_LOOK_MS * 1000)) {
		CL_CLEANUP_FREE char *error = NULL;
		int rc = cd_join_ask(job->address, &job->token, request, ret_answer, &error);
		json_t *json;
		bool again;

		if (rc < 0) {
			snprintf(job->error, sizeof(job->error), "%s", error ? error : strerror(-rc));
			return rc;
		}
		json = json_loads(*ret_answer, JSON_REJECT_DUPLICATES, NULL);
		again = json_is_true(json_object_get(json, "again"));
		json_decref(json);
		if (!again || cd_now_ms() >= end_ms)
			return 0;
		free(*ret_answer);
		*ret_answer = NULL;
	}
}

static int join_ask(struct setup_job *job)
{
	struct cd_setup *setup = job->setup;
	CL_CLEANUP_FREE char *request = NULL, *answer = NULL;
	char secret[2 * CD_TOKEN_SECRET_BYTES + 1];
	json_t *json, *csrs;
	int rc = cd_roles_ask(setup->roles, setup->self.name, &csrs);

	if (rc < 0) {
		snprintf(job->error, sizeof(job->error), "the node's keys cannot be created: %s",
			 strerror(-rc));
		return rc;
	}
	cd_hex_encode(job->token.secret, CD_TOKEN_SECRET_BYTES, secret);
	json = json_pack("{s:i s:s s:s s:s s:s s:o}", "version", CD_JOIN_VERSION, "cluster", job->token.cluster,
			 "secret", secret, "name", setup->self.name, "address",
			 setup->self.address, "csrs", csrs);
	request = json_dumps(json, JSON_COMPACT);
	json_decref(json);
	rc = join_turn(job, request, &answer);
	if (rc < 0)
		return rc;
	json = json_loads(answer, JSON_REJECT_DUPLICATES, NULL);
	if (json_is_true(json_object_get(json, "ok"))) {
		rc = answer_take(job, json);
		if (rc < 0)
			snprintf(job->error, sizeof(job->error),
				 "%s: the reply to the join request is incomplete", job->address);
	} else {
		const char *text = cd_field_text(json, "error");

		rc = -EACCES;
		snprintf(job->error, sizeof(job->error), "%s refused: %.400s; the token was issued by node %s", job->address,
			 text[0] ? text : "no reason given", job->token.issuer);
	}
	json_decref(json);
	explicit_bzero(answer, strlen(answer));
	return rc;
}

/* A csvd that runs here still has the configuration of another cluster, or this node's old id. */
static int csvd_end(struct setup_job *job)
{
	int rc = cd_csvd_kill(CSVD_END_MS);

	if (rc < 0)
		snprintf(job->error, sizeof(job->error),
			 "cannot confirm that the previous csvd on this node has exited: %s",
			 strerror(-rc));
	return rc;
}

static void join_run(struct cd_job *base)
{
	struct setup_job *job = (struct setup_job *)base;

	job->rc = csvd_end(job);
	if (job->rc == 0)
		job->rc = join_ask(job);
	if (job->rc == 0)
		job->rc = cd_setup_apply(job->setup, job->error, sizeof(job->error));
	if (job->rc == 0) {
		cd_founder_promote(&job->founder);
		job->rc = cd_setup_commit(job->setup);
		if (job->rc < 0)
			snprintf(job->error, sizeof(job->error), "%s: %s",
				 cd_path_dir(CD_DIR_STATE), strerror(-job->rc));
	}
}

static void join_done(struct cd_job *base)
{
	struct setup_job *job = (struct setup_job *)base;
	struct cd *cd = job->cd;
	CL_CLEANUP_FREE char *error = NULL;

	if (job->rc < 0) {
		setup_fail(job);
		return;
	}
	*cd->self = job->setup->self;
	job->rc = cd_host_start(cd, NULL, &error);
	if (job->rc < 0) {
		snprintf(job->error, sizeof(job->error), "%s", error ? error : strerror(-job->rc));
		setup_fail(job);
		exit(1);
	}
	cd_ports_listen(cd);
	cl_notice("joined cluster %s as node %s", cd->self->cluster, cd->self->name);
	/* No session has passed this cluster's grants and second factors, not even the founder's. */
	cd_sessions_end_except("");
	setup_succeed(job, "joined the cluster; synchronizing the cluster state");
}

/*
 * A removed node still has the log, the keys and maybe devices of its old cluster.  All of it is
 * deleted, and clusterd restarts; clusterctl waits for that and asks again.
 */
static void leave_run(struct cd_job *base)
{
	struct setup_job *job = (struct setup_job *)base;

	job->rc = cd_node_clear(true, job->error, sizeof(job->error));
	if (job->rc == 0)
		cd_setup_undo();
}

static void leave_done(struct cd_job *base)
{
	struct setup_job *job = (struct setup_job *)base;
	struct cd *cd = job->cd;

	if (job->rc < 0) {
		setup_fail(job);
		return;
	}
	cl_notice("the leftover files of cluster %s were removed; clusterd restarts", cd->self->cluster);
	cd_ipc_reply(job->call, json_pack("{s:b s:b}", "ok", 1, "restarts", 1));
	setup_end(job);
	qb_loop_stop(cd->loop);
}

void cd_cluster_join(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *address = cd_field_text(request, "address"), *token = cd_field_text(request, "token");
	struct cd_join_information information;
	struct setup_job *job;

	if (cd->admission->outside.sure && !cd->admission->busy_setup) {
		job = setup_job_new(cd, call);
		if (!job)
			return;
		job->job = (struct cd_job){ .run = leave_run, .done = leave_done };
		cd->admission->busy_setup = true;
		cd_pool_submit(cd->work, &job->job);
		return;
	}
	if (!setup_allowed(cd, call))
		return;
	if (cd_join_information_parse(token, &information) == 0) {
		token = information.token;
		address = address[0] ? address : information.address;
	} else if (!address[0]) {
		cd_ipc_reply_error(call, EINVAL,
				   "the join information is damaged or truncated: expected the complete text "
				   "HF1-...@ADDRESS, or a token and a member's address");
		return;
	}
	if (!cd_address_valid(address)) {
		cd_ipc_reply_error(call, EINVAL, "'%.60s' is not a numeric IP address of a member",
				   address);
		return;
	}
	job = setup_job_new(cd, call);
	if (!job)
		return;
	job->job = (struct cd_job){ .run = join_run, .done = join_done };
	snprintf(job->address, sizeof(job->address), "%s", address);
	if (cd_token_decode(token, &job->token) < 0) {
		job->rc = -EBADMSG;
		snprintf(job->error, sizeof(job->error),
			 "the token is damaged or truncated: expected the complete text that "
			 "`clusterctl cluster token` printed");
	}
	if (job->rc == 0)
		job->rc = cd_setup_node_name(job->setup->self.name, job->error, sizeof(job->error));
	if (job->rc == 0)
		job->rc = cd_setup_address(cd_field_text(request, "own_address"),
					   job->setup->self.address, job->error, sizeof(job->error));
	snprintf(job->setup->self.cluster, CL_NAME_MAX, "%s", job->token.cluster);
	cd->admission->busy_setup = true;
	if (job->rc < 0)
		setup_fail(job);
	else
		cd_pool_submit(cd->work, &job->job);
}

void cd_cluster_choices(const struct cd *cd, json_t *summary)
{
	char name[CL_NAME_MAX], error[256] = "the host name cannot be read";

	if (cd_host_status(cd).no_room || (cd_state(cd) && !cd->admission->outside.sure))
		return;
	if (cd_setup_node_name(name, error, sizeof(error)) == 0)
		json_object_set_new(summary, "host_name", json_string(name));
	else
		json_object_set_new(summary, "host_name_error", json_string(error));
	json_object_set_new(summary, "addresses", cd_setup_addresses());
}

/* ---- the state changes ---------------------------------------------------------------------- */

/* node.json has the cluster's name and this node's address: what they are now.  That of a node that has just joined knows nothing yet. */
static void self_follow(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	const struct core_node *n = &st->nodes[cd->self->id];

	if (st->name[0] && strcmp(st->name, cd->self->cluster) != 0) {
		cl_notice("cluster %s renamed to %s", cd->self->cluster, st->name);
		memcpy(cd->self->cluster, st->name, sizeof(cd->self->cluster));
		cd->admission->renamed = true;
	}
	if (n->state != CORE_NODE_UNUSED && strcmp(n->address, cd->self->address) != 0) {
		cl_notice("this node's address changed to %s from %s", n->address, cd->self->address);
		memcpy(cd->self->address, n->address, sizeof(cd->self->address));
		cd->admission->renamed = true;
		cd_ports_move(cd);
	}
}

void cd_cluster_changed(struct cd *cd)
{
	if (cd_host_status(cd).open)
		self_follow(cd);
	cd_nodes_follow(cd);
}
