/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * API tokens. Like an account, a token belongs to one node, so revoking it needs no quorum and no
 * partitioned node can go on accepting it. Only a hash is stored, in api-tokens.json.
 * Main loop only.
 */
#ifndef CD_API_TOKENS_H
#define CD_API_TOKENS_H

#include "clusterd/access/role.h"
#include "clusterd/daemon.h"
#include "clusterd/system/ipc_qb.h"
#include "common/cl_types.h"

/* Returns 0, -ENOKEY if the token is unknown or expired, or -errno if the file is unreadable. */
int cd_api_token_check(const struct cd *cd, const char *secret, char ret_name[CL_NAME_MAX],
		       enum cd_role *ret_role);

void cd_request_token_create(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_token_list(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_token_revoke(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

#endif
