/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See progress.h. */
#include "clusterd/balance/progress.h"

#include <stdlib.h>
#include <string.h>

#include "clusterd/balance/others.h"
#include "clusterd/core/tolerance/tolerance.h"
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/field.h"
#include "clusterd/system/node_file.h"
#include "clusterd/vms/moves.h"
#include "clusterd/vms/primary.h"

#define FRESH_MS 900u  /* clients look once a second */
#define OLD_MS	 4000u /* figures that are older are shown to nobody */

/* Loop thread: what was heard last, from each node as vms/moves.h has it. */
static json_t *nodes;
static uint64_t nodes_ms;
static uint64_t looking_ms; /* since when somebody is asked; 0: nobody is */

struct look {
	struct cd_job job;
	struct cd_moves *self;
	struct cd_others *others;
	json_t *nodes;
};

static void look_run(struct cd_job *job)
{
	struct look *look = (struct look *)job;

	json_array_append_new(look->nodes, cd_moves_read(look->self));
	cd_others_read(look->others, CD_PROGRESS_MS, look->nodes, NULL);
}

static void look_done(struct cd_job *job)
{
	struct look *look = (struct look *)job;

	json_decref(nodes);
	nodes = look->nodes;
	nodes_ms = cd_now_ms();
	looking_ms = 0;
	cd_others_free(look->others);
	free(look->self);
	free(look);
}

static uint8_t primary_node(const struct core_state *st, uint16_t index)
{
	const struct core_vm *vm = &st->vms[index];

	/* Output may be held before the log knows of the standby, and after its end. */
	return vm->standby.used && vm->state == CORE_VM_RUNNING && st->members & CORE_NODE_BIT(vm->node) ? vm->node : 0;
}

bool cd_progress_look(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	core_nodes senders = 0;
	struct look *look;

	/* With all workers busy it may take any time. */
	if (looking_ms)
		return cd_now_ms() - looking_ms < CD_PROGRESS_MS;
	for (uint16_t i = 0; st && i < st->vm_count; i++)
		if (st->vms[i].state != CORE_VM_UNUSED)
			senders |= CORE_NODE_BIT(cd_moves_node(&st->vms[i])) | CORE_NODE_BIT(primary_node(st, i));
	if (!senders || (nodes && cd_now_ms() - nodes_ms < FRESH_MS))
		return false;
	look = calloc(1, sizeof(*look));
	if (!look)
		abort();
	look->job = (struct cd_job){ .run = look_run, .done = look_done };
	look->self = cd_moves_ask(cd);
	look->others = cd_others_new(cd, senders, "moves");
	look->nodes = json_array();
	looking_ms = cd_now_ms();
	cd_pool_submit(cd->work, &look->job);
	return true;
}

/* The node's answer, or NULL if there is no recent one. */
static const json_t *node_answer(const struct core_state *st, uint8_t from)
{
	const json_t *node;
	size_t i;

	if (!from || cd_now_ms() - nodes_ms > OLD_MS)
		return NULL;
	json_array_foreach(nodes, i, node) {
		if (strcmp(cd_field_text(node, "node"), st->nodes[from].name) == 0)
			return node;
	}
	return NULL;
}

/* Only from the node that sends or reads now: another one's figures are of the step before. */
json_t *cd_progress_json(const struct cd *cd, uint16_t vm)
{
	const struct core_state *st = cd_state(cd);
	const json_t *node = node_answer(st, cd_moves_node(&st->vms[vm])), *move;
	size_t k;

	json_array_foreach(json_object_get(node, "vms"), k, move) {
		json_t *out;

		if (strcmp(cd_field_text(move, "name"), st->vms[vm].config.name) != 0)
			continue;
		out = json_object();
		for (unsigned n = 0; n < 4; n++) {
			static const char *const keys[] = { "pass", "sent", "left", "rate" };

			json_object_set_new(out, keys[n], json_integer(json_integer_value(json_object_get(move, keys[n]))));
		}
		if (json_object_get(move, "estimate"))
			json_object_set_new(out, "estimate", cd_moves_estimate_copy(json_object_get(move, "estimate")));
		return out;
	}
	return json_null();
}

json_t *cd_progress_tolerance(const struct cd *cd, uint16_t vm)
{
	const struct core_state *st = cd_state(cd);
	const json_t *node = node_answer(st, primary_node(st, vm));

	return cd_primary_figures_copy(json_object_get(json_object_get(node, "tolerance"), st->vms[vm].config.name));
}
