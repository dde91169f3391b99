/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `meters`: what this node has measured, and what the VMs of this node, or of all, use. */
#include "clusterd/requests/request.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/balance/usages.h"
#include "clusterd/requests/protect/backup_files.h"
#include "clusterd/system/field.h"
#include "clusterd/system/meters.h"
#include "clusterd/system/node_file.h"
#include "clusterd/vms/lease.h"

struct gather {
	struct cd_job job;
	struct cd_ipc_call *call;
	struct cd_usages *usages;
	json_t *reply; /* begun by the loop's thread */
	char only[CL_NAME_MAX]; /* the one VM that is asked for, or "" */
};

static void other_vms_drop(json_t *nodes, const char *name)
{
	for (size_t n = 0; n < json_array_size(nodes); n++) {
		json_t *vms = json_object_get(json_array_get(nodes, n), "vms");

		for (size_t i = json_array_size(vms); i--;)
			if (strcmp(cd_field_text(json_array_get(vms, i), "name"), name) != 0)
				json_array_remove(vms, i);
	}
}

static void gather_run(struct cd_job *job)
{
	struct gather *g = (struct gather *)job;
	json_t *found = cd_usages_read(g->usages);

	if (g->only[0])
		other_vms_drop(json_object_get(found, "nodes"), g->only);
	json_object_update(g->reply, found);
	json_decref(found);
	json_object_set_new(g->reply, "backup_files", cd_backup_files_meters());
}

static void gather_done(struct cd_job *job)
{
	struct gather *g = (struct gather *)job;

	cd_usages_free(g->usages);
	cd_ipc_reply(g->call, g->reply);
	free(g);
}

static json_t *proofs_json(const struct cd *cd)
{
	const uint64_t *counts = cd_host_proofs(cd);
	json_t *proofs = json_object();

	for (uint8_t proof = CORE_PROOF_NONE + 1; proof < CORE_PROOFS; proof++)
		json_object_set_new(proofs, core_proof_name(proof), json_integer((json_int_t)counts[proof]));
	return proofs;
}

void cd_request_meters(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	bool all = json_is_true(json_object_get(request, "all"));
	struct gather *g;

	if (all && !cd_state(cd)) {
		cd_ipc_reply_error(call, CL_REASON_NO_CLUSTER, "this node is not in a cluster");
		return;
	}
	g = calloc(1, sizeof(*g));
	if (!g)
		abort();
	g->job = (struct cd_job){ .run = gather_run, .done = gather_done };
	g->call = call;
	snprintf(g->only, sizeof(g->only), "%s", cd_field_text(request, "name"));
	g->usages = cd_usages_new(cd, all, all);
	g->reply = json_pack("{s:b s:s s:I s:o s:o}", "ok", 1, "node", cd->self->name, "lease_ms",
			     (json_int_t)cd_lease_left_ms(cd), "proofs", proofs_json(cd), "measured", cd_meters_json());
	cd_pool_submit(cd->work, &g->job);
}
