/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * API tokens in the replicated state, from CORE_LEVEL_R3 on. The core sees only a token's hash.
 * clusterd/access/tokens.c creates the secrets and checks them.
 */
#ifndef CLUSTERD_CORE_TOKEN_H
#define CLUSTERD_CORE_TOKEN_H

#include "clusterd/core/objects.h"
#include "clusterd/core/task/task.h"

#define CORE_TOKENS_MAX	      1024u
#define CORE_TOKEN_HASH_BYTES 32u
#define CORE_TAGS_MAX	      256u

struct coder;
struct core_answer;
struct core_command;
struct core_state;

enum core_token_role { CORE_TOKEN_VIEWER, CORE_TOKEN_OPERATOR, CORE_TOKEN_ADMIN };

/* What CORE_CMD_TOKEN_CREATE carries besides the name. */
struct core_token_grant {
	uint8_t hash[CORE_TOKEN_HASH_BYTES];
	uint8_t role;
	uint64_t expires_ms;	  /* wall clock; 0: never */
	char tags[CORE_TAGS_MAX]; /* as in struct core_access_record; from CORE_LEVEL_R4 on */
};

struct core_token {
	char name[CL_NAME_MAX];
	char user[CORE_USER_MAX];
	uint64_t created_ms;
	struct core_token_grant grant;
};

/* The token with this hash; NULL if there is none or it has expired at wall_ms. */
const struct core_token *core_token_match(const struct core_state *st,
					  const uint8_t hash[CORE_TOKEN_HASH_BYTES],
					  uint64_t wall_ms);

void core_op_token_create(struct core_state *st, const struct core_command *cmd,
			  struct core_answer *ans);
void core_op_token_revoke(struct core_state *st, const struct core_command *cmd,
			  struct core_answer *ans);
void core_token_grant_code(struct coder *c, struct core_token_grant *grant);
void core_tokens_code(struct coder *c, struct core_state *st);

#endif
