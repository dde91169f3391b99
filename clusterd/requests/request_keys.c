/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `cluster-rekey`: a worker makes the new CA, then the change is proposed (docs/design/security.md#rekey). */
#include <stdlib.h>
#include <string.h>

#include "clusterd/admission/keyring.h"
#include "clusterd/requests/request.h"
#include "clusterd/system/node_file.h"

struct rekey {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	char cluster[CL_NAME_MAX];
	uint8_t ca[CD_FINGERPRINT_BYTES];
	int rc;
};

static void rekey_run(struct cd_job *base)
{
	struct rekey *rekey = (struct rekey *)base;

	rekey->rc = cd_keyring_make(rekey->cluster, rekey->ca);
}

static void rekey_done(struct cd_job *base)
{
	struct rekey *rekey = (struct rekey *)base;
	struct core_command *cmd;

	if (rekey->rc < 0) {
		cd_ipc_reply_error(rekey->call, -rekey->rc, "cannot create the new CA: %s",
				   strerror(-rekey->rc));
	} else {
		cmd = cd_request_command(CORE_CMD_CLUSTER_REKEY);
		cmd->node = (uint8_t)rekey->cd->self->id;
		memcpy(cmd->digest, rekey->ca, sizeof(cmd->digest));
		cd_request_propose(rekey->cd, rekey->call, cmd);
		free(cmd);
	}
	free(rekey);
}

/* The CA first: whoever carries out what was decided finds it. */
void cd_request_cluster_rekey(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	struct rekey *rekey = calloc(1, sizeof(*rekey));

	(void)request;
	if (!rekey)
		abort();
	rekey->cd = cd;
	rekey->call = call;
	memcpy(rekey->cluster, cd->self->cluster, sizeof(rekey->cluster));
	rekey->job = (struct cd_job){ .run = rekey_run,
				      .done = rekey_done,
				      .key = cd_pool_key("keys", "") };
	cd_pool_submit(cd->work, &rekey->job);
}
