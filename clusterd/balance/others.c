/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See others.h.  A node that does not answer is named with the reason: silence is no answer. */
#include "clusterd/balance/others.h"

#include <stdlib.h>
#include <string.h>

#include "clusterd/admission/member.h"
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/errand.h"
#include "clusterd/system/node_file.h"

#define QUIET_MS 30000u /* so long one that did not answer is not asked again: each question that hangs holds a thread */

/* Loop thread: until when each node is left alone. */
static uint64_t quiet_until_ms[CL_NODES_MAX + 1];

struct asked {
	struct cd_errand errand;
	const char *question;
	char name[CL_NAME_MAX], address[CORE_ADDRESS_MAX];
	json_t *answer;
	char error[256];
};

struct cd_others {
	unsigned n;
	struct cd_errand *errands[CL_NODES_MAX];
	uint8_t ids[CL_NODES_MAX];
	char names[CL_NODES_MAX][CL_NAME_MAX];
	bool read, hung[CL_NODES_MAX];
	json_t *silent;
};

static void asked_free(struct cd_errand *errand)
{
	json_decref(((struct asked *)errand)->answer);
	free(errand);
}

static void asked_run(struct cd_errand *errand)
{
	struct asked *asked = (struct asked *)errand;

	asked->answer = cd_member_says(asked->name, asked->address, asked->question, asked->question, asked->error,
				       sizeof(asked->error));
}

struct cd_others *cd_others_new(const struct cd *cd, core_nodes which, const char *question)
{
	struct cd_others *others = calloc(1, sizeof(*others));
	struct cd_host_status status = cd_host_status(cd);
	const struct core_state *st = cd_state(cd);

	if (!others)
		abort();
	others->silent = json_object();
	which &= core_nodes_in(st) & (core_nodes)~CORE_NODE_BIT(cd->self->id);
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		const struct core_node *n = &st->nodes[id];
		struct asked *asked;

		if (!(which & CORE_NODE_BIT(id)))
			continue;
		if (!(status.ring_nodes & CORE_NODE_BIT(id)) || cd_now_ms() < quiet_until_ms[id]) {
			json_object_set_new(others->silent, n->name,
					    json_string(status.ring_nodes & CORE_NODE_BIT(id) ? "the node has not responded recently" :
												"the node is not a corosync member"));
			continue;
		}
		asked = calloc(1, sizeof(*asked));
		if (!asked)
			abort();
		asked->errand = (struct cd_errand){ asked_run, asked_free };
		asked->question = question;
		memcpy(asked->name, n->name, sizeof(asked->name));
		memcpy(asked->address, n->address, sizeof(asked->address));
		memcpy(others->names[others->n], n->name, CL_NAME_MAX);
		others->ids[others->n] = id;
		others->errands[others->n++] = &asked->errand;
	}
	return others;
}

void cd_others_read(struct cd_others *others, unsigned timeout_ms, json_t *answers, json_t *silent)
{
	if (others->n)
		cd_errands_run(others->errands, others->n, timeout_ms);
	for (unsigned i = 0; i < others->n; i++) {
		struct asked *asked = (struct asked *)others->errands[i];

		others->hung[i] = !asked;
		if (asked && asked->answer)
			json_array_append(answers, asked->answer);
		else
			json_object_set_new(others->silent, others->names[i], json_string(asked ? asked->error : "the request timed out"));
		if (asked)
			asked_free(&asked->errand);
	}
	others->read = true;
	if (silent)
		json_object_update(silent, others->silent);
}

void cd_others_free(struct cd_others *others)
{
	if (!others)
		return;
	for (unsigned i = 0; i < others->n; i++) {
		if (others->read)
			quiet_until_ms[others->ids[i]] = others->hung[i] ? cd_now_ms() + QUIET_MS : 0;
		else
			asked_free(others->errands[i]);
	}
	json_decref(others->silent);
	free(others);
}

void cd_others_discard(struct cd_others *others)
{
	if (others && others->read)
		others->n = 0;
	cd_others_free(others);
}
