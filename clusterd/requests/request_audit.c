/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `audit`: the audit logs of all members, merged by time. A node that does not answer is named. */
#include <errno.h>
#include <stdlib.h>

#include "clusterd/access/access.h"
#include "clusterd/access/audit_log.h"
#include "clusterd/balance/others.h"
#include "clusterd/requests/request.h"

#define ANSWER_MS	5000u
#define ENTRIES_DEFAULT 200
#define REPLY_BYTES	900000u

struct query {
	struct cd_job job;
	struct cd_ipc_call *call;
	struct cd_others *others; /* NULL: this node is in no cluster */
	size_t max;
	json_t *reply;
};

static json_int_t first_time(const json_t *entries)
{
	return json_integer_value(json_object_get(json_array_get(entries, 0), "time_ms"));
}

/* Consumes the entries of the logs, each of which has its latest entry first. */
static json_t *merge(const json_t *logs, size_t max)
{
	json_t *merged = json_array();
	size_t bytes = 0;

	while (json_array_size(merged) < max && bytes < REPLY_BYTES) {
		json_t *latest = NULL;

		for (size_t i = 0; i < json_array_size(logs); i++) {
			json_t *entries = json_object_get(json_array_get(logs, i), "entries");

			if (json_array_size(entries) &&
			    (!latest || first_time(entries) > first_time(latest)))
				latest = entries;
		}
		if (!latest)
			break;
		bytes += json_dumpb(json_array_get(latest, 0), NULL, 0, JSON_COMPACT);
		json_array_append(merged, json_array_get(latest, 0));
		json_array_remove(latest, 0);
	}
	return merged;
}

static void query_run(struct cd_job *job)
{
	struct query *q = (struct query *)job;
	json_t *own = cd_audit_log_read(""), *logs, *silent;
	json_int_t damaged = 0;

	if (!json_object_get(own, "audit")) {
		q->reply = own;
		return;
	}
	logs = json_pack("[O]", json_object_get(own, "audit"));
	silent = json_object();
	if (q->others)
		cd_others_read(q->others, ANSWER_MS, logs, silent);
	for (size_t i = 0; i < json_array_size(logs); i++)
		damaged += json_integer_value(json_object_get(json_array_get(logs, i), "damaged"));
	q->reply = json_pack("{s:b s:o s:I s:o}", "ok", 1, "entries", merge(logs, q->max),
			     "damaged", damaged, "silent", silent);
	json_decref(logs);
	json_decref(own);
}

static void query_done(struct cd_job *job)
{
	struct query *q = (struct query *)job;

	cd_others_free(q->others);
	cd_ipc_reply(q->call, q->reply);
	free(q);
}

void cd_request_audit(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const json_t *given = json_object_get(request, "max");
	json_int_t max = given ? json_integer_value(given) : ENTRIES_DEFAULT;
	struct query *q;

	if (cd_access_restricted()) {
		cd_ipc_reply_error(call, EACCES, "reading the audit log requires the admin role");
		return;
	}
	if (max < 1) {
		cd_ipc_reply_error(call, EINVAL, "max %lld: expected 1 or more", (long long)max);
		return;
	}
	q = malloc(sizeof(*q));
	if (!q)
		abort();
	*q = (struct query){ .call = call, .max = (size_t)max };
	q->others = cd_state(cd) ? cd_others_new(cd, (core_nodes)~0u, "audit") : NULL;
	q->job = (struct cd_job){ .run = query_run, .done = query_done, .key = cd_audit_log_key() };
	cd_pool_submit(cd->work, &q->job);
}
