/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which moves there are, on a copy of the state, in a worker: with many nodes and VMs the loss of nodes takes a while to judge. */
#include "clusterd/balance/balance.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/sparse.h"

#define MOVES_MAX 16u /* with 16 nodes and 1000 VMs each takes a second */
#define STAYS_MAX 32u

struct find {
	struct cd_job job;
	struct cd *cd;
	struct core_state st; /* as it would be after the moves that were found */
	struct core_loads loads;
	unsigned seconds;
	bool all;
	struct cd_balance_found *found;
	void (*done)(struct cd *cd, void *arg, struct cd_balance_found *found);
	void *arg;
};

static const char *what_name(uint8_t what)
{
	return what == CORE_LOAD_CPU ? "processors" : "memory";
}

static int per_cent(const struct find *f, uint8_t node, enum core_load what)
{
	return (int)(core_load_share(&f->st, &f->loads, node, what) + 5) / 10;
}

/* What each node uses, in per cent; null: it was not measured. */
static json_t *nodes_json(const struct find *f)
{
	json_t *list = json_array();

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		bool known = f->loads.known & CORE_NODE_BIT(id);

		if (!(core_nodes_in(&f->st) & CORE_NODE_BIT(id)))
			continue;
		json_array_append_new(
			list, json_pack("{s:s s:o s:i}", "node", f->st.nodes[id].name, "processors",
					known ? json_integer(per_cent(f, id, CORE_LOAD_CPU)) : json_null(), "memory",
					per_cent(f, id, CORE_LOAD_MEMORY)));
	}
	return list;
}

static json_t *move_json(const struct core_state *st, const struct core_balance_move *m)
{
	return json_pack("{s:s s:s s:s s:s s:[ii] s:[ii]}", "vm", st->vms[m->vm].config.name, "from", st->nodes[m->from].name, "to",
			 st->nodes[m->to].name, "what", what_name(m->before.what), "before", (int)m->before.from, (int)m->before.to,
			 "after", (int)m->after.from, (int)m->after.to);
}

static void cmd_make(const struct core_state *st, const struct core_balance_move *m, struct core_command *cmd)
{
	const struct core_vm *vm = &st->vms[m->vm];

	cmd->kind = CORE_CMD_VM_MIGRATE;
	cmd->method = CORE_METHOD_LIVE;
	snprintf(cmd->name, sizeof(cmd->name), "%s", vm->config.name);
	snprintf(cmd->target, sizeof(cmd->target), "%s", st->nodes[m->to].name);
	cmd->uneven = m->before;
	cmd->generation = vm->generation;
}

/* VMs of nodes that stay uneven, and why each stays where it is. */
static json_t *stays_json(const struct find *f, const bool *moved)
{
	core_nodes uneven = core_balance_uneven(&f->st, &f->loads);
	json_t *list = json_array();

	for (uint16_t i = 0; i < f->st.vm_count && json_array_size(list) < STAYS_MAX; i++) {
		const struct core_vm *vm = &f->st.vms[i];
		char why[CORE_TEXT_MAX];

		if (vm->state == CORE_VM_UNUSED || !(vm->copies & uneven) || moved[i])
			continue;
		core_balance_stays(&f->st, vm, why, sizeof(why));
		if (!why[0])
			snprintf(why, sizeof(why), "%s",
				 !f->loads.rests[i]		     ? "no other node is eligible, or the gain is too small" :
				 vm->sent == CORE_SENT_IN_VAIN ? "the last migration failed" :
				 vm->sent		     ? "recently migrated" :
							       "not measured for long enough");
		json_array_append_new(list, json_pack("{s:s s:s s:s}", "vm", vm->config.name, "node", f->st.nodes[vm->node].name, "why", why));
	}
	return list;
}

static void find_run(struct cd_job *job)
{
	struct find *f = (struct find *)job;
	json_t *nodes = nodes_json(f), *moves = json_array();
	bool moved[CORE_VMS_MAX] = { false };
	char waits[CORE_TEXT_MAX];
	struct core_balance_move m;
	bool more;

	core_balance_waits(&f->st, waits, sizeof(waits));
	while (json_array_size(moves) < (f->all ? MOVES_MAX : 1) && core_balance_choose(&f->st, &f->loads, &m)) {
		if (!json_array_size(moves))
			cmd_make(&f->st, &m, &f->found->cmd);
		json_array_append_new(moves, move_json(&f->st, &m));
		core_balance_suppose(&f->st, &f->loads, &m);
		moved[m.vm] = true;
	}
	more = f->all && json_array_size(moves) == MOVES_MAX;
	f->found->any = json_array_size(moves) > 0;
	f->found->view = json_pack("{s:b s:i s:s s:o s:o s:b s:o}", "ok", 1, "seconds", (int)f->seconds, "waits", waits, "nodes",
				   nodes, "moves", moves, "more", more, "stays", stays_json(f, moved));
}

static void find_done(struct cd_job *job)
{
	struct find *f = (struct find *)job;

	f->done(f->cd, f->arg, f->found);
	cd_sparse_free(f, sizeof(*f));
}

void cd_balance_find(struct cd *cd, const struct core_loads *loads, unsigned seconds, bool all,
		     void (*done)(struct cd *cd, void *arg, struct cd_balance_found *found), void *arg)
{
	struct find *f = cd_sparse_new(sizeof(*f));

	f->found = calloc(1, sizeof(*f->found));
	if (!f->found)
		abort();
	f->job = (struct cd_job){ .run = find_run, .done = find_done };
	f->cd = cd;
	core_state_copy(&f->st, cd_state(cd));
	f->loads = *loads;
	f->seconds = seconds;
	f->all = all;
	f->done = done;
	f->arg = arg;
	cd_pool_submit(cd->work, &f->job);
}

void cd_balance_found_free(struct cd_balance_found *found)
{
	if (found)
		json_decref(found->view);
	free(found);
}
