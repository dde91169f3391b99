/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See each_node.h. One job reads this node while another asks the other members. */
#include "clusterd/requests/each_node.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "clusterd/access/access.h"
#include "clusterd/balance/others.h"
#include "clusterd/system/node_file.h"
#include "clusterd/validate/directory.h"
#include "clusterd/validate/node_inventory.h"
#include "clusterd/volumes/csvd.h"

#define MEMBER_MS 8000u

struct topic {
	const char *question; /* of validate/question.h, and the member of the answer */
	const char *action;
	json_t *(*read)(const char *node);
	unsigned timeout_ms;
};

struct listing {
	struct cd_job others_job, own_job;
	const struct topic *topic;
	struct cd_ipc_call *call;
	unsigned running;
	struct cd_others *others;
	json_t *nodes, *silent; /* written by others_job */
	char self[CL_NAME_MAX];
	json_t *own; /* written by own_job */
};

static void listing_continue(struct listing *l)
{
	if (--l->running)
		return;
	if (json_is_true(json_object_get(l->own, "ok")))
		json_array_insert(l->nodes, 0, json_object_get(l->own, l->topic->question));
	else
		json_object_set(l->silent, l->self, json_object_get(l->own, "error"));
	cd_others_free(l->others);
	cd_ipc_reply(l->call,
		     json_pack("{s:b s:o s:o}", "ok", 1, "nodes", l->nodes, "silent", l->silent));
	json_decref(l->own);
	free(l);
}

static struct listing *listing_of_own(struct cd_job *job)
{
	return (struct listing *)((char *)job - offsetof(struct listing, own_job));
}

static void own_run(struct cd_job *job)
{
	struct listing *l = listing_of_own(job);

	l->own = l->topic->read(l->self);
}

static void own_done(struct cd_job *job)
{
	listing_continue(listing_of_own(job));
}

static void others_run(struct cd_job *job)
{
	struct listing *l = (struct listing *)job;

	cd_others_read(l->others, l->topic->timeout_ms, l->nodes, l->silent);
}

static void others_done(struct cd_job *job)
{
	listing_continue((struct listing *)job);
}

static void listing_begin(struct cd *cd, struct cd_ipc_call *call, const struct topic *topic)
{
	struct listing *l;

	if (cd_access_restricted()) {
		cd_ipc_reply_error(call, EACCES, "%s requires the admin role", topic->action);
		return;
	}
	l = malloc(sizeof(*l));
	if (!l)
		abort();
	*l = (struct listing){ .others_job = { .run = others_run,
					       .done = others_done,
					       .key = cd_pool_key(topic->question, "others") },
			       .own_job = { .run = own_run,
					    .done = own_done,
					    .key = cd_pool_key(topic->question, "own") },
			       .topic = topic,
			       .call = call,
			       .running = 2,
			       .others = cd_others_new(cd, (core_nodes)~0u, topic->question),
			       .nodes = json_array(),
			       .silent = json_object() };
	snprintf(l->self, sizeof(l->self), "%s", cd->self->name);
	cd_pool_submit(cd->work, &l->own_job);
	cd_pool_submit(cd->work, &l->others_job);
}

/* Only a node's own csvd can name the processes. */
void cd_request_volume_locks(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	static const struct topic topic = { "locks", "listing file locks", cd_csvd_locks,
					    MEMBER_MS };

	listing_begin(cd, call, &topic);
}

void cd_request_node_inventory(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	static const struct topic topic = { "node-inventory", "listing the nodes' inventory",
					    cd_node_inventory_describe, MEMBER_MS };

	listing_begin(cd, call, &topic);
}

void cd_request_directory_show(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	static const struct topic topic = { "directory", "checking the directory",
					    cd_directory_describe, CD_DIRECTORY_MS + MEMBER_MS };

	listing_begin(cd, call, &topic);
}
