/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `notify`: who is told what happens.  A web hook's URL is written to this node's disk and proposed without its path; the other
 * nodes fetch it (notices/).
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/notices/notices.h"
#include "clusterd/requests/request.h"
#include "clusterd/system/pki_gnutls.h"
#include "clusterd/system/power.h"

/* Its number in the list is its slot's. */
static json_t *receiver_json(const struct core_state *st, unsigned slot)
{
	const struct core_receiver *r = &st->notices.receivers[slot];

	return json_pack("{s:i s:s s:s s:s s:i s:s}", "number", (int)slot + 1, "to", r->place, "level",
			 cd_urgency_name(r->urgency), "node", st->nodes[core_notice_sender(st, r)].name, "tries", (int)r->tries,
			 "trouble", r->trouble);
}

void cd_request_notify_list(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const struct core_state *st = cd_state(cd);
	json_t *list = json_array();

	for (unsigned i = 0; i < CORE_RECEIVERS_MAX; i++)
		if (st->notices.receivers[i].id)
			json_array_append_new(list, receiver_json(st, i));
	cd_ipc_reply(call, json_pack("{s:b s:o}", "ok", 1, "receivers", list));
}

/* By its number or, where only one has it, by what the list shows of its address. */
static const struct core_receiver *receiver_named(const struct core_state *st, const char *to)
{
	const struct core_receiver *found = NULL;
	char number[8];

	for (unsigned i = 0; i < CORE_RECEIVERS_MAX; i++) {
		const struct core_receiver *r = &st->notices.receivers[i];

		snprintf(number, sizeof(number), "%u", i + 1);
		if (r->id && strcmp(number, to) == 0)
			return r;
		if (!r->id || strcmp(r->place, to) != 0)
			continue;
		if (found)
			return NULL;
		found = r;
	}
	return found;
}

/* Without what was asked for: the audit record has this text, and that may be a web hook's secret address. */
static void refuse_unknown(struct cd_ipc_call *call)
{
	cd_ipc_reply_error(call, ENOENT, "no single recipient has that number or address; see `clusterctl notify list`");
}

/* ---- add ------------------------------------------------------------------------------------ */

struct add {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	struct core_command *cmd;
	char url[CD_NOTICE_URL_MAX];
	int rc;
	char error[FENCING_LINE_MAX];
};

static void add_run(struct cd_job *job)
{
	struct add *add = (struct add *)job;
	struct fencing_parameter url = { "url", add->url };
	struct core_device_config secret = { .secrets = add->cmd->generation };

	snprintf(secret.name, sizeof(secret.name), "notify-%016" PRIx64, secret.secrets);
	add->rc = cd_power_secrets_write(&secret, &url, 1, add->error);
}

static void add_done(struct cd_job *job)
{
	struct add *add = (struct add *)job;

	if (add->rc < 0)
		cd_ipc_reply_error(add->call, -add->rc, "%s", add->error);
	else
		cd_request_propose(add->cd, add->call, add->cmd);
	explicit_bzero(add->url, sizeof(add->url));
	free(add->cmd);
	free(add);
}

void cd_request_notify_add(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *level = cd_field_text(request, "level"), *url;
	struct core_command *cmd = cd_request_command(CORE_CMD_NOTIFY_ADD);
	char place[CORE_CAUSE_MAX], error[CD_NOTICE_ERROR_MAX];
	struct add *add;

	if (cd_notice_place(cd_field_text(request, "to"), place, &url, error) < 0) {
		cd_ipc_reply_error(call, EINVAL, "%s", error);
		free(cmd);
		return;
	}
	if (cd_urgency_parse(level[0] ? level : "warning", &cmd->level) < 0) {
		cd_ipc_reply_error(call, EINVAL, "level '%.20s': allowed are info, warning, error", level);
		free(cmd);
		return;
	}
	snprintf(cmd->text, sizeof(cmd->text), "%s", place);
	if (!url) {
		cd_request_propose(cd, call, cmd);
		free(cmd);
		return;
	}
	add = calloc(1, sizeof(*add));
	if (!add)
		abort();
	cd_pki_random(&cmd->generation, sizeof(cmd->generation));
	cmd->generation |= 1;
	*add = (struct add){ .job = { .run = add_run, .done = add_done }, .cd = cd, .call = call, .cmd = cmd };
	snprintf(add->url, sizeof(add->url), "%s", url);
	cd_pool_submit(cd->work, &add->job);
}

void cd_request_notify_remove(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *to = cd_field_text(request, "to");
	const struct core_receiver *r = receiver_named(cd_state(cd), to);
	struct core_command *cmd;

	if (!r) {
		refuse_unknown(call);
		return;
	}
	cmd = cd_request_command(CORE_CMD_NOTIFY_REMOVE);
	cmd->generation = r->id;
	cd_request_propose(cd, call, cmd);
	free(cmd);
}

/* ---- test ----------------------------------------------------------------------------------- */

struct test {
	struct cd_ipc_call *call;
	unsigned waits;
	json_t *results;
};

struct test_one {
	struct test *test;
	json_t *result;
};

static void test_put(struct test *test)
{
	if (--test->waits)
		return;
	cd_ipc_reply(test->call, json_pack("{s:b s:o}", "ok", 1, "results", test->results));
	free(test);
}

static void test_done(void *arg, const char *error)
{
	struct test_one *one = arg;

	json_object_set_new(one->result, "error", json_string(error));
	test_put(one->test);
	free(one);
}

static void test_one(struct cd *cd, struct test *test, unsigned slot)
{
	struct test_one *one = calloc(1, sizeof(*one));

	if (!one)
		abort();
	*one = (struct test_one){ test, receiver_json(cd_state(cd), slot) };
	json_array_append_new(test->results, one->result);
	test->waits++;
	cd_notices_test(cd, &cd_state(cd)->notices.receivers[slot], test_done, one);
}

void cd_request_notify_test(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *to = cd_field_text(request, "to");
	const struct core_receiver *all = cd_state(cd)->notices.receivers, *only = to[0] ? receiver_named(cd_state(cd), to) : NULL;
	struct test *test;

	if (to[0] && !only) {
		refuse_unknown(call);
		return;
	}
	test = calloc(1, sizeof(*test));
	if (!test)
		abort();
	*test = (struct test){ .call = call, .waits = 1, .results = json_array() };
	for (unsigned i = 0; i < CORE_RECEIVERS_MAX; i++)
		if (all[i].id && (!only || only == &all[i]))
			test_one(cd, test, i);
	test_put(test);
}
