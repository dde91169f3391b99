/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See connections.h.  Targets and shares have a lane each, so that a dead NAS delays no login.
 * Connecting needs no quorum, which may depend on a witness that is on the share.
 */
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/config/netdef_json.h"
#include "clusterd/connections/connections.h"
#include "clusterd/connections/passes.h"
#include "clusterd/core/network/storage.h"
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/iscsi/logins.h"
#include "clusterd/system/field.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/shared_secrets.h"
#include "common/cl_time.h"

#define EVERY_MS  5000u
#define LOOK_MS	  250u
#define LOGINS_MS 20000u

struct lane {
	struct cd_job job;
	const uint8_t kind;
	json_t *(*const run)(const struct cd_connection_pass *pass);
	/* The loop's. */
	bool busy;
	uint64_t due_ms, version;
	struct cd_connection_pass next; /* the worker's while `busy` */
	pthread_mutex_t pass_lock;	/* for a whole pass, and for `last` */
	struct cd_connection_pass last;
	json_t *result; /* results_lock */
};

static struct lane lanes[] = {
	{ .kind = CORE_NETDEF_ISCSI,
	  .run = cd_targets_pass,
	  .pass_lock = PTHREAD_MUTEX_INITIALIZER },
	{ .kind = CORE_NETDEF_SHARE,
	  .run = cd_shares_pass,
	  .pass_lock = PTHREAD_MUTEX_INITIALIZER },
};
static struct lane *const targets = &lanes[0], *const shares = &lanes[1];
static pthread_mutex_t results_lock = PTHREAD_MUTEX_INITIALIZER;

/* pass_lock held. */
static void pass_run(struct lane *lane, bool discovers)
{
	json_t *result;

	lane->last.discovers = discovers;
	lane->last.now_ms = cl_now_ms();
	result = lane->run(&lane->last);
	pthread_mutex_lock(&results_lock);
	json_decref(lane->result);
	lane->result = result;
	pthread_mutex_unlock(&results_lock);
}

static void job_run(struct cd_job *job)
{
	struct lane *lane = (struct lane *)job;

	pthread_mutex_lock(&lane->pass_lock);
	json_decref(lane->last.definitions);
	json_decref(lane->last.luns);
	lane->last = lane->next;
	pass_run(lane, false);
	pthread_mutex_unlock(&lane->pass_lock);
}

static void job_done(struct cd_job *job)
{
	struct lane *lane = (struct lane *)job;

	lane->busy = false;
	lane->due_ms = cd_now_ms() + EVERY_MS;
}

static json_t *definitions_of(const struct core_state *st, uint8_t kind)
{
	json_t *all = json_object();

	for (const struct core_netdef *def = st->netdefs; def < st->netdefs + st->networks.count;
	     def++) {
		json_auto_t *json = def->kind == kind ? cd_netdef_json(def) : NULL;
		json_t *settings = json_object_get(json, "settings");

		if (!settings)
			continue;
		json_object_set_new(settings, "seq", json_integer((json_int_t)def->seq));
		json_object_set_new(settings, "secrets_id",
				    json_integer((json_int_t)def->secrets_id));
		json_object_set(all, def->name, settings);
	}
	return all;
}

static json_t *luns_of(const struct core_state *st)
{
	json_t *ids = json_pack("[s]", st->witness.place);

	for (const struct core_volume *v = st->volumes; v < st->volumes + st->volume_count; v++)
		if (v->state != CORE_VOLUME_UNUSED)
			json_array_append_new(ids, json_string(v->lun));
	return ids;
}

static void lane_keep(struct cd *cd, struct lane *lane)
{
	const struct core_state *st = cd_state(cd);
	uint64_t version = 0;

	for (unsigned i = 0; i < st->networks.count; i++)
		if (st->netdefs[i].kind == lane->kind)
			version = cl_hash64(version, &st->netdefs[i].seq, sizeof(uint64_t));
	if (lane->busy || (version == lane->version && cd_now_ms() < lane->due_ms))
		return;
	lane->version = version;
	lane->next = (struct cd_connection_pass){
		.root = "",
		.node = cd->self->name,
		.definitions = definitions_of(st, lane->kind),
		.luns = cd_host_status(cd).open ? luns_of(st) : NULL,
	};
	lane->job = (struct cd_job){ .run = job_run, .done = job_done };
	lane->busy = true;
	cd_pool_submit(cd->work, &lane->job);
}

void cd_connections_keep(struct cd *cd)
{
	static uint64_t look_ms;

	if (!cd_state(cd) || cd_state(cd)->level < CORE_LEVEL_R5 || cd_now_ms() < look_ms)
		return;
	look_ms = cd_now_ms() + LOOK_MS;
	lane_keep(cd, targets);
	lane_keep(cd, shares);
}

static json_t *result_copy(const struct lane *lane)
{
	json_t *copy;

	pthread_mutex_lock(&results_lock);
	copy = lane->result ? json_deep_copy(lane->result) : json_object();
	pthread_mutex_unlock(&results_lock);
	return copy;
}

static void problems_add(const struct lane *lane, json_t *problems)
{
	json_auto_t *result = result_copy(lane);
	const char *name;
	json_t *entry;

	json_object_foreach(result, name, entry)
	{
		if (cd_field_text(entry, "problem")[0])
			json_array_append_new(
				problems, json_sprintf("%s %s: %s", core_netdef_noun(lane->kind),
						       name, cd_field_text(entry, "problem")));
	}
}

json_t *cd_connections_problems(void)
{
	json_t *problems = json_array();

	problems_add(targets, problems);
	problems_add(shares, problems);
	return problems;
}

json_t *cd_connections_describe(const char *node)
{
	json_t *objects = result_copy(targets), *entry;
	const char *name;

	json_object_update_new(objects, result_copy(shares));
	json_object_foreach(objects, name, entry)
	{
		const char *problem = cd_field_text(entry, "problem");

		json_object_update_new(entry,
				       json_pack("{s:s s:s}", "text", problem, "state",
						 !strcmp(problem, CD_SECRETS_AWAITED) ? "connecting"
						 : problem[0]			      ? "down"
										      : "up"));
		if (json_object_get(entry, "records"))
			cd_target_describe("", entry);
		json_object_del(entry, "problem");
	}
	return json_pack("{s:b s:{s:s s:o s:o s:o}}", "ok", 1, "storage", "node", node, "objects",
			 objects, "luns", cd_scsi_luns("", 0), "initiators",
			 cd_scsi_initiators(""));
}

json_t *cd_connections_rescan(const char *node)
{
	json_auto_t *before = cd_scsi_luns("", 0), *after = NULL;
	json_t *problems = json_array(), *luns = json_array(), *size;
	const char *id;

	pthread_mutex_lock(&targets->pass_lock);
	if (targets->last.definitions)
		pass_run(targets, true);
	pthread_mutex_unlock(&targets->pass_lock);
	problems_add(targets, problems);
	for (uint64_t end_ms = cl_now_ms() + LOGINS_MS;
	     cd_iscsi_logins_are_hurried() && cl_now_ms() < end_ms;)
		(void)poll(NULL, 0, LOOK_MS);
	cd_scsi_scan("", problems);
	json_array_extend(problems, after = cd_iscsi_logins_problems(""));
	json_decref(after);
	after = cd_scsi_luns("", 0);
	json_object_foreach(after, id, size)
	{
		if (!json_equal(size, json_object_get(before, id)))
			json_array_append_new(luns, json_pack("{s:s s:O s:O?}", "id", id, "size",
							      size, "former_size",
							      json_object_get(before, id)));
	}
	return json_pack("{s:b s:{s:s s:o s:o}}", "ok", 1, "lun-rescan", "node", node, "luns", luns,
			 "problems", problems);
}
