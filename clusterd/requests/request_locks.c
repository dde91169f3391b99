/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `volume-locks`: the file locks of all members. Only a node's own csvd can name the processes. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "clusterd/access/access.h"
#include "clusterd/balance/others.h"
#include "clusterd/requests/request.h"
#include "clusterd/system/node_file.h"
#include "clusterd/volumes/csvd.h"

#define MEMBER_MS 8000u

struct listing {
	struct cd_job job;
	struct cd_ipc_call *call;
	struct cd_others *others;
	char self[CL_NAME_MAX];
	json_t *nodes, *silent;
};

static void listing_run(struct cd_job *job)
{
	struct listing *l = (struct listing *)job;
	json_t *own = cd_csvd_locks(l->self);

	if (json_is_true(json_object_get(own, "ok")))
		json_array_append(l->nodes, json_object_get(own, "locks"));
	else
		json_object_set(l->silent, l->self, json_object_get(own, "error"));
	json_decref(own);
	cd_others_read(l->others, MEMBER_MS, l->nodes, l->silent);
}

static void listing_done(struct cd_job *job)
{
	struct listing *l = (struct listing *)job;

	cd_others_free(l->others);
	cd_ipc_reply(l->call,
		     json_pack("{s:b s:o s:o}", "ok", 1, "nodes", l->nodes, "silent", l->silent));
	free(l);
}

void cd_request_volume_locks(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	struct listing *l;

	if (cd_access_restricted()) {
		cd_ipc_reply_error(call, EACCES, "listing file locks requires the admin role");
		return;
	}
	l = malloc(sizeof(*l));
	if (!l)
		abort();
	*l = (struct listing){ .job = { .run = listing_run,
					.done = listing_done,
					.key = cd_pool_key("locks", "") },
			       .call = call,
			       .others = cd_others_new(cd, (core_nodes)~0u, "locks"),
			       .nodes = json_array(),
			       .silent = json_object() };
	snprintf(l->self, sizeof(l->self), "%s", cd->self->name);
	cd_pool_submit(cd->work, &l->job);
}
