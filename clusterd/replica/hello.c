/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * HELLO: what runs on this node, told once after each start of clusterd, and again whenever that may have changed without
 * the log.  Nothing is begun here before it is committed.
 */
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/replica/replica_int.h"

void replica_hello_anew(struct replica *r)
{
	if (CORE_MUTANT(32))
		return;
	r->hello_done = r->hello_have = r->hello_asked = false;
	r->hello_stale = r->hello_cookie != 0;
	r->hello_round++;
}

void replica_hello_propose(struct replica *r)
{
	struct replica_task task = { .kind = REPLICA_LIST, .volume = CORE_NONE, .why = "the cluster asks what runs here" };

	if (!r->st.nodes[r->self].seen && !r->hello_cookie)
		r->hello_done = false;
	/* The others wait to hear that this node goes by the new deadline. */
	if (r->hello_done && r->hello_seq < r->st.timing_seq && !r->hello_cookie)
		replica_hello_anew(r);
	if (r->hello_done || r->hello_cookie || !(core_nodes_in(&r->st) & CORE_NODE_BIT(r->self)) ||
	    !(r->st.members & CORE_NODE_BIT(r->self)))
		return;
	if (r->hello_have) {
		uint64_t cookie = r->next_cookie;

		if (log_propose(&r->log, r->now_ms, cookie, 0, r->hello, r->hello_len) == 0) {
			r->hello_cookie = cookie;
			r->next_cookie++;
		}
		return;
	}
	if (r->hello_asked && r->now_ms - r->hello_asked_ms < REPLICA_AGAIN_MS)
		return;
	r->hello_asked = true;
	r->hello_asked_ms = r->now_ms;
	r->hello_seq = r->st.applied_seq;
	task.round = r->hello_round;
	replica_emit_task(r, &task);
}

void replica_hello(struct replica *r, uint64_t now_ms, const struct replica_inventory *here)
{
	struct core_command *cmd = replica_fresh(r);
	uint16_t i;
	long len;

	r->now_ms = now_ms;
	if (!r->hello_asked || r->hello_cookie || here->round != r->hello_round || here->count > CORE_REPORT_MAX)
		return;
	cmd->kind = CORE_CMD_HELLO;
	cmd->node = r->self;
	memcpy(cmd->uuid, r->boot_id, sizeof(cmd->uuid));
	cmd->memory_mib = here->memory_mib;
	cmd->cpus = here->cpus;
	cmd->csvd = here->csvd;
	cmd->level = CORE_LEVEL;
	cmd->seen_seq = r->hello_seq;
	cmd->epoch = r->st.level >= CORE_LEVEL_R2 ? r->epoch : 0;
	cmd->wall_ms = r->wall_ms;
	cmd->report_count = here->count;
	for (i = 0; i < here->count; i++) {
		cmd->report[i].generation = here->seen[i].generation;
		cmd->report[i].seen = here->seen[i].seen;
		cmd->report[i].name_hash = core_name_hash(here->seen[i].name);
	}
	len = core_command_encode(cmd, r->hello, sizeof(r->hello));
	if (len <= 0)
		return;
	r->hello_len = (uint32_t)len;
	r->hello_have = true;
}
