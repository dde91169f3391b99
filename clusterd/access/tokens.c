/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See tokens.h. */
#include "clusterd/access/tokens.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/access/access.h"
#include "clusterd/system/field.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/pki_gnutls.h"
#include "common/cl_time.h"

#define FILE_NAME      "api-tokens.json"
#define FILE_MAX_BYTES (1u << 20)
#define TOKENS_MAX     1024u
#define DAYS_MAX       36500
#define DAY_MS	       86400000
#define PREFIX	       "hf_"
#define SECRET_BYTES   32u
#define HASH_TEXT      65u

struct change {
	struct cd_job job;
	struct cd_ipc_call *call;
	char name[CL_NAME_MAX];
	json_t *token;	/* to add; NULL: revoke */
	json_t *reply;	/* sent on success */
	json_t *tokens; /* the file's new content */
	int rc;
};

static json_t *cache; /* name -> token; NULL: not loaded */

static int tokens_load(json_t **ret_tokens)
{
	char path[CD_PATH_MAX], *text = NULL;
	size_t len = 0;
	json_t *tokens;
	int rc;

	cd_path(path, sizeof(path), CD_DIR_STATE, FILE_NAME);
	rc = cd_file_read(path, FILE_MAX_BYTES, &text, &len);
	if (rc < 0 && rc != -ENOENT)
		return rc;
	tokens = rc < 0 ? json_object() : json_loadb(text, len, JSON_REJECT_DUPLICATES, NULL);
	free(text);
	if (!json_is_object(tokens)) {
		json_decref(tokens);
		return -EBADMSG;
	}
	*ret_tokens = tokens;
	return 0;
}

static int tokens_save(const json_t *tokens)
{
	char path[CD_PATH_MAX], *text = json_dumps(tokens, JSON_INDENT(1));
	int rc;

	cd_path(path, sizeof(path), CD_DIR_STATE, FILE_NAME);
	rc = text ? cd_file_write(path, 0600, text, strlen(text)) : -ENOMEM;
	free(text);
	return rc;
}

/* Includes the cluster's UUID, so a token does not follow its node into another cluster. */
static void secret_hash(const struct cd *cd, const uint8_t secret[SECRET_BYTES],
			char out[HASH_TEXT])
{
	uint8_t input[CL_UUID_BYTES + SECRET_BYTES], hash[32];

	memcpy(input, cd->self->uuid, CL_UUID_BYTES);
	memcpy(input + CL_UUID_BYTES, secret, SECRET_BYTES);
	cd_pki_sha256(input, sizeof(input), hash);
	cd_hex_encode(hash, sizeof(hash), out);
}

static bool expired(const json_t *token)
{
	const json_t *end = json_object_get(token, "expires_ms");

	return !json_is_null(end) &&
	       json_integer_value(end) <= (json_int_t)cl_clock_ms(CLOCK_REALTIME);
}

int cd_api_token_check(const struct cd *cd, const char *secret, char ret_name[CL_NAME_MAX],
		       enum cd_role *ret_role)
{
	uint8_t bytes[SECRET_BYTES];
	char hash[HASH_TEXT];
	const char *name;
	json_t *token;
	int rc = cache ? 0 : tokens_load(&cache);

	if (rc < 0)
		return rc;
	if (strncmp(secret, PREFIX, strlen(PREFIX)) != 0 ||
	    cd_hex_decode(secret + strlen(PREFIX), bytes, sizeof(bytes)) < 0)
		return -ENOKEY;
	secret_hash(cd, bytes, hash);
	json_object_foreach(cache, name, token)
	{
		if (strcmp(cd_field_text(token, "sha256"), hash) != 0 || expired(token))
			continue;
		snprintf(ret_name, CL_NAME_MAX, "%s", name);
		return cd_role_parse(cd_field_text(token, "role"), ret_role);
	}
	return -ENOKEY;
}

static void change_run(struct cd_job *job)
{
	struct change *c = (struct change *)job;

	c->rc = tokens_load(&c->tokens);
	if (c->rc < 0)
		return;
	if (!c->token)
		c->rc = json_object_del(c->tokens, c->name) < 0 ? -ENOKEY : 0;
	else if (json_object_get(c->tokens, c->name))
		c->rc = -EEXIST;
	else if (json_object_size(c->tokens) >= TOKENS_MAX)
		c->rc = -E2BIG;
	else
		json_object_set(c->tokens, c->name, c->token);
	if (c->rc == 0)
		c->rc = tokens_save(c->tokens);
}

static void reply_file_error(struct cd_ipc_call *call, int rc)
{
	cd_ipc_reply_error(call, EIO, "%s/" FILE_NAME ": %s", cd_path_dir(CD_DIR_STATE),
			   strerror(-rc));
}

static void change_done(struct cd_job *job)
{
	struct change *c = (struct change *)job;

	json_decref(cache);
	cache = NULL;
	if (c->rc == 0)
		cd_ipc_reply(c->call, json_incref(c->reply));
	else if (c->rc == -ENOKEY)
		cd_ipc_reply_error(c->call, ENOENT, "API token %s does not exist on this node",
				   c->name);
	else if (c->rc == -EEXIST)
		cd_ipc_reply_error(c->call, EEXIST, "API token %s already exists", c->name);
	else if (c->rc == -E2BIG)
		cd_ipc_reply_error(c->call, ENOSPC,
				   "the limit of %u API tokens per node is reached", TOKENS_MAX);
	else
		reply_file_error(c->call, c->rc);
	json_decref(c->tokens);
	json_decref(c->token);
	json_decref(c->reply);
	free(c);
}

/* Takes over token and reply. */
static void change_submit(struct cd *cd, struct cd_ipc_call *call, const char *name, json_t *token,
			  json_t *reply)
{
	struct change *c = malloc(sizeof(*c));

	if (!c)
		abort();
	*c = (struct change){ .call = call, .token = token, .reply = reply };
	c->job = (struct cd_job){ .run = change_run,
				  .done = change_done,
				  .key = cd_pool_key("file", FILE_NAME) };
	snprintf(c->name, sizeof(c->name), "%s", name);
	cd_pool_submit(cd->work, &c->job);
}

static bool name_check(struct cd_ipc_call *call, const char *name)
{
	if (cl_name_valid(name))
		return true;
	cd_ipc_reply_error(call, EINVAL,
			   "token name '%.80s': expected 1 to 63 of A-Z a-z 0-9 . _ -, starting "
			   "with a letter or digit",
			   name);
	return false;
}

void cd_request_token_create(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_field_text(request, "name"), *role = cd_field_text(request, "role");
	json_int_t days = json_integer_value(json_object_get(request, "days"));
	json_int_t now_ms = (json_int_t)cl_clock_ms(CLOCK_REALTIME);
	char secret[2 * SECRET_BYTES + 1], hash[HASH_TEXT], user[200];
	uint8_t bytes[SECRET_BYTES];
	json_t *token;

	if (!name_check(call, name))
		return;
	if (json_object_get(request, "days") && (days < 1 || days > DAYS_MAX)) {
		cd_ipc_reply_error(call, EINVAL, "days %lld: expected 1 to %d", (long long)days,
				   DAYS_MAX);
		return;
	}
	role = role[0] ? role : "viewer";
	cd_pki_random(bytes, sizeof(bytes));
	cd_hex_encode(bytes, sizeof(bytes), secret);
	secret_hash(cd, bytes, hash);
	cd_ipc_call_by(call, user, sizeof(user));
	token = json_pack("{s:s s:s s:o? s:I s:o}", "sha256", hash, "role", role, "user",
			  json_string(user), "created_ms", now_ms, "expires_ms",
			  days ? json_integer(now_ms + days * DAY_MS) : json_null());
	if (!token)
		abort();
	change_submit(cd, call, name, token,
		      json_pack("{s:b s:s s:s s:s+}", "ok", 1, "name", name, "role", role, "token",
				PREFIX, secret));
}

void cd_request_token_revoke(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_field_text(request, "name");

	if (name_check(call, name))
		change_submit(cd, call, name, NULL,
			      json_pack("{s:b s:i s:s s:o}", "ok", 1, "job", 0, "state", "done",
					"text", json_sprintf("API token %s revoked", name)));
}

void cd_request_token_list(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	json_t *list, *token;
	const char *name;
	int rc;

	if (cd_access_restricted()) {
		cd_ipc_reply_error(call, EACCES, "listing API tokens requires the admin role");
		return;
	}
	rc = cache ? 0 : tokens_load(&cache);
	if (rc < 0) {
		reply_file_error(call, rc);
		return;
	}
	list = json_array();
	json_object_foreach(cache, name, token)
	{
		json_t *row = json_pack("{s:s}", "name", name);

		json_object_update(row, token);
		json_object_del(row, "sha256");
		json_array_append_new(list, row);
	}
	cd_ipc_reply(call, json_pack("{s:b s:o}", "ok", 1, "tokens", list));
}
