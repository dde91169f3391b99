/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The secrets of API tokens. The replicated state holds their hashes. Main loop only. */
#ifndef CD_API_TOKENS_H
#define CD_API_TOKENS_H

#include "clusterd/access/role.h"
#include "clusterd/core/token/token.h"
#include "clusterd/daemon.h"
#include "clusterd/system/ipc_qb.h"

#define CD_API_TOKEN_TEXT 68u

void cd_api_token_new(char ret_secret[CD_API_TOKEN_TEXT], uint8_t ret_hash[CORE_TOKEN_HASH_BYTES]);
/* Borrowed from the state. NULL: the token is unknown, revoked or expired. */
const struct core_token *cd_api_token_find(const struct cd *cd, const char *secret);
/* False: this node has no quorum and may have missed a revocation. */
bool cd_api_tokens_current(const struct cd *cd);

/* In clusterd/requests/request_token.c. */
void cd_request_token_create(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_token_list(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_token_revoke(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

#endif
