/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A member's question; see question.h. */
#include "clusterd/validate/question.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/access/audit_log.h"
#include "clusterd/access/sessions.h"
#include "clusterd/connections/connections.h"
#include "clusterd/core/tolerance/tolerance.h"
#include "clusterd/daemon.h"
#include "clusterd/drill/drill.h"
#include "clusterd/host/host.h"
#include "clusterd/network/network.h"
#include "clusterd/system/field.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/power.h"
#include "clusterd/validate/directory.h"
#include "clusterd/validate/facts.h"
#include "clusterd/validate/node_inventory.h"
#include "clusterd/validate/operator_run.h"
#include "clusterd/validate/scratch.h"
#include "clusterd/validate/support_report.h"
#include "clusterd/vms/agent.h"
#include "clusterd/vms/boot_keys.h"
#include "clusterd/vms/firmware.h"
#include "clusterd/vms/moves.h"
#include "clusterd/vms/nmi.h"
#include "clusterd/vms/primary.h"
#include "clusterd/vms/usage.h"
#include "clusterd/volumes/csvd.h"
#include "common/cl_cleanup.h"

struct cd_question {
	enum { ASKS_FACTS, ASKS_LUNS, ASKS_ENTER, ASKS_LEAVE, ASKS_SECRET, ASKS_ADDRESSES, ASKS_USAGE, ASKS_RUN, ASKS_AGENT, ASKS_MOVES, ASKS_AUDIT, ASKS_LOCKS, ASKS_NODE_INVENTORY, ASKS_DIRECTORY, ASKS_KEYS, ASKS_NETWORK, ASKS_FIRMWARE, ASKS_NMI, ASKS_TOLERANCE, ASKS_SESSIONS, ASKS_SESSION_END, ASKS_STORAGE, ASKS_RESCAN, ASKS_REPORT, ASKS_DRILL, ASKS_DISKS, ASKS_INVENTORY, ASKS } what;
	struct cd_facts facts;
	struct cd_usage *usage;
	struct cd_moves *moves;
	char node[CL_NAME_MAX];
	char lun[CORE_LUN_MAX];
	char device[CL_NAME_MAX];
	uint64_t key, with; /* 0: not a key */
	char id[CL_NAME_MAX], *command; /* RUN; command NULL: how it went */
	bool may_run;
	char vm[CL_NAME_MAX], action[16]; /* AGENT, KEYS */
	char *data;
	json_t *list; /* INVENTORY: the LUNs; DISKS: the requests */
	json_int_t time_ms, offset;
};

static uint64_t key_of(const json_t *request, const char *name)
{
	uint8_t bytes[8];
	uint64_t key = 0;

	if (cd_hex_decode(cd_field_text(request, name), bytes, sizeof(bytes)) < 0)
		return 0;
	for (unsigned i = 0; i < sizeof(bytes); i++)
		key = key << 8 | bytes[i];
	return key;
}

/* This node is paused, and nobody would miss it. */
static bool is_empty(const struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	core_nodes self = CORE_NODE_BIT(cd->self->id);

	for (uint16_t i = 0; i < st->vm_count; i++)
		if (st->vms[i].state != CORE_VM_UNUSED && (core_vmm_nodes(&st->vms[i]) & self))
			return false;
	for (uint16_t i = 0; i < st->volume_count; i++)
		if (st->volumes[i].state != CORE_VOLUME_UNUSED && st->volumes[i].owner == cd->self->id)
			return false;
	return st->nodes[cd->self->id].state == CORE_NODE_PAUSED;
}

struct cd_question *cd_question_new(const struct cd *cd, const json_t *request)
{
	static const char *const names[ASKS] = { "facts", "luns", "scratch-enter", "scratch-leave",
						 "fence-secret", "addresses", "usage", "run", "vm-agent", "moves", "audit", "locks", "node-inventory", "directory", "vm-keys", "network", "firmware", "vm-nmi", "vm-tolerance", "sessions", "session-end",
						 "storage", "lun-rescan", "support-report", "drill", "drill-check", "inventory" };
	struct cd_question *q;
	unsigned what = 0;

	while (what < ASKS && strcmp(cd_field_text(request, "ask"), names[what]) != 0)
		what++;
	if (what == ASKS)
		return NULL;
	q = calloc(1, sizeof(*q));
	if (!q)
		abort();
	q->what = what;
	snprintf(q->node, sizeof(q->node), "%s", cd->self->name);
	cd_facts_ask(cd, what == ASKS_LUNS, &q->facts);
	q->usage = what == ASKS_USAGE ? cd_usage_ask(cd) : NULL;
	q->list = what == ASKS_INVENTORY ? cd_inventory_luns(cd_state(cd)) :
		  what == ASKS_DISKS ? cd_drill_disks_resolve(cd_state(cd), json_object_get(request, "disks")) : NULL;
	q->moves = what == ASKS_MOVES ? cd_moves_ask(cd) : NULL;
	snprintf(q->lun, sizeof(q->lun), "%s", cd_field_text(request, "lun"));
	snprintf(q->device, sizeof(q->device), "%s", cd_field_text(request, "device"));
	q->key = key_of(request, "key");
	q->with = key_of(request, "with");
	snprintf(q->id, sizeof(q->id), "%s", cd_field_text(request, "id"));
	if (cd_field_text(request, "command")[0])
		q->command = strdup(cd_field_text(request, "command"));
	q->data = strdup(cd_field_text(request, "data"));
	q->may_run = is_empty(cd);
	snprintf(q->vm, sizeof(q->vm), "%s", cl_name_valid(cd_field_text(request, "vm")) ? cd_field_text(request, "vm") : "");
	snprintf(q->action, sizeof(q->action), "%s", cd_field_text(request, "action"));
	q->time_ms = json_integer_value(json_object_get(request, "time_ms"));
	q->offset = (json_int_t)cd_field_count(request, "offset");
	return q;
}

/* A member needs them to power off others: it has the CA's key as well. */
static json_t *secret_answer(const struct cd_question *q)
{
	char *text = NULL;
	json_t *answer;

	if (cd_power_secrets_give(q->device, q->key, &text) < 0)
		return json_pack("{s:b s:s}", "ok", 0, "error", "the secrets are not on this node");
	answer = json_pack("{s:b s:s}", "ok", 1, "secret", text);
	cl_secret_free(text);
	return answer;
}

json_t *cd_question_answer(const struct cd_question *q)
{
	char text[SCSI3PR_TEXT_MAX + 128] = "a key is missing";
	int rc = -EINVAL;

	if (q->what == ASKS_FACTS || q->what == ASKS_LUNS)
		return json_pack("{s:b s:o}", "ok", 1, "facts", cd_facts_read(&q->facts));
	if (q->what == ASKS_SECRET)
		return secret_answer(q);
	if (q->what == ASKS_USAGE)
		return json_pack("{s:b s:o}", "ok", 1, "usage", cd_usage_read(q->usage, true));
	if (q->what == ASKS_MOVES)
		return json_pack("{s:b s:o}", "ok", 1, "moves", cd_moves_read(q->moves));
	if (q->what == ASKS_AUDIT)
		return cd_audit_log_read(q->node);
	if (q->what == ASKS_SESSIONS)
		return cd_sessions_list(q->node);
	if (q->what == ASKS_SESSION_END)
		return cd_sessions_end(q->node, q->data ? q->data : "", q->id);
	if (q->what == ASKS_NETWORK)
		return cd_network_describe(q->node);
	if (q->what == ASKS_STORAGE)
		return cd_connections_describe(q->node);
	if (q->what == ASKS_RESCAN)
		return cd_connections_rescan(q->node);
	if (q->what == ASKS_REPORT)
		return cd_support_report(q->id, strcmp(q->action, "cluster") == 0, q->offset);
	if (q->what == ASKS_DRILL)
		return cd_drill_journal();
	if (q->what == ASKS_INVENTORY)
		return json_pack("{s:b s:o}", "ok", 1, "inventory", cd_inventory_read("", q->node, q->list));
	if (q->what == ASKS_DISKS)
		return cd_drill_disks_check(q->list);
	if (q->what == ASKS_LOCKS)
		return cd_csvd_locks(q->node);
	if (q->what == ASKS_NODE_INVENTORY)
		return cd_node_inventory_describe(q->node);
	if (q->what == ASKS_DIRECTORY)
		return cd_directory_describe(q->node);
	if (q->what == ASKS_RUN)
		return cd_operator_run(q->id, q->command, q->may_run);
	if (q->what == ASKS_AGENT)
		return cd_agent_ask(q->vm, q->action, q->time_ms);
	if (q->what == ASKS_NMI)
		return cd_nmi_send(q->vm);
	if (q->what == ASKS_TOLERANCE)
		return cd_primary_estimate(q->vm);
	if (q->what == ASKS_KEYS)
		return cd_boot_keys_ask(q->vm, q->action, q->data ? q->data : "");
	if (q->what == ASKS_FIRMWARE)
		return cd_firmware_ask(q->vm, q->action);
	if (q->what == ASKS_ADDRESSES)
		return json_pack("{s:b s:o}", "ok", 1, "addresses", cd_facts_addresses());
	if (q->what == ASKS_ENTER && q->key)
		rc = cd_scratch_enter(&q->facts, q->lun, q->key, text, sizeof(text));
	else if (q->what == ASKS_LEAVE && q->key && q->with)
		rc = cd_scratch_leave(q->lun, q->key, q->with, text, sizeof(text));
	return rc < 0 ? json_pack("{s:b s:s s:b}", "ok", 0, "error", text, "target", cd_scratch_target(rc)) :
			json_pack("{s:b}", "ok", 1);
}

void cd_question_free(struct cd_question *question)
{
	if (!question)
		return;
	free(question->usage);
	free(question->moves);
	free(question->command);
	free(question->data);
	json_decref(question->list);
	free(question);
}
