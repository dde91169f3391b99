/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The drill in snapshots and log entries.  Each function both writes and reads. */
#include "clusterd/core/coder.h"
#include "clusterd/core/core.h"

static void code_options(struct coder *c, struct core_drill_options *options)
{
	code_count16(c, &options->steps, CORE_DRILL_ALL);
	code_u32(c, &options->memory_mib);
	CODE_STR(c, options->networks);
	CODE_STR(c, options->target);
	code_bytes(c, options->occupied, sizeof(options->occupied));
	code_bytes(c, options->idle, sizeof(options->idle));
}

static void code_item(struct coder *c, struct core_drill_item *item)
{
	code_limit8(c, &item->step, CORE_DRILL_STEPS - 1);
	code_limit8(c, &item->finding, CORE_FINDINGS - 1);
	code_u64(c, &item->task);
	code_u64(c, &item->at_ms);
	for (unsigned i = 0; i < CORE_FIGURES; i++)
		code_u32(c, &item->figures[i]);
	CODE_STR(c, item->node);
	CODE_STR(c, item->subject);
	CODE_STR(c, item->text);
}

static void code_order(struct coder *c, struct core_drill_order *order)
{
	code_u64(c, &order->id);
	code_limit8(c, &order->phase, CORE_ORDER_SKIPPED);
	code_limit8(c, &order->step, CORE_DRILL_STEPS - 1);
	code_node(c, &order->node, true);
	code_u16(c, &order->keys_lost);
	code_u32(c, &order->hold_ms);
	for (unsigned id = 1; id <= CL_NODES_MAX; id++)
		code_u32(c, &order->incarnations[id]);
	CODE_STR(c, order->subject);
}

void core_drill_command_code(struct coder *c, struct core_command *cmd)
{
	code_limit8(c, &cmd->level, CORE_DRILL_FIRMWARE);
	code_node(c, &cmd->node, false);
	code_u64(c, &cmd->generation);
	code_u32(c, &cmd->delta_ms);
	code_options(c, &cmd->drill.options);
	code_item(c, &cmd->drill.item);
}

void core_drill_code(struct coder *c, struct core_state *st)
{
	struct core_drill *d = &st->drill;

	code_limit8(c, &d->state, CORE_DRILL_CANCELLED);
	CODE_STR(c, d->schedule);
	if (d->state == CORE_DRILL_NEVER && !d->schedule[0])
		return;
	code_bool(c, &d->cancel);
	code_u16(c, &d->finished);
	code_u32(c, &d->guests);
	code_u64(c, &d->task);
	code_u64(c, &d->started_ms);
	code_u64(c, &d->ended_ms);
	code_options(c, &d->options);
	code_order(c, &d->order);
	CODE_STR(c, d->claim);
	code_u64(c, &d->passed_ms);
	code_u16(c, &d->passed_steps);
	for (struct core_drill_pass *pass = d->passes; pass < d->passes + CORE_DRILL_STEPS;
	     pass++) {
		code_u64(c, &pass->task);
		code_u64(c, &pass->at_ms);
		for (unsigned aspect = 0; aspect < CORE_ASPECTS; aspect++)
			code_u64(c, &pass->digests[aspect]);
	}
	for (unsigned id = 1; id <= CL_NODES_MAX; id++)
		code_u64(c, &d->firmware[id]);
	code_u64(c, &d->scheduled_ms);
	code_options(c, &d->scheduled);
	code_count16(c, &d->item_count, CORE_DRILL_ITEMS_MAX);
	for (unsigned i = 0; i < d->item_count; i++)
		code_item(c, &st->drill_items[i]);
}
