/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The operations of the owner, step by step as csv/owner/owner*.c do them; see world.c. */
#include "tests/sim/csv/world.h"

#include <stdio.h>
#include <string.h>

struct op *op_new(enum op_kind kind, int node, int file)
{
	int i;

	for (i = 0; i < OPS && w.ops[i].used; i++)
		;
	if (i == OPS)
		return NULL;
	w.ops[i] = (struct op){ .used = true,
				.kind = kind,
				.node = node,
				.file = file,
				.fh = w.files[file].fh,
				.part = (int)rnd((unsigned)w.files[file].parts),
				.due = w.now + 1 + rnd(4) };
	return &w.ops[i];
}

static void change_end(struct op *o)
{
	if (csv_layout_recall_end(&w.layouts, o->fh, w.now, false))
		on_orphan(NULL, o->fh);
	o->used = false;
}

static bool deserted(const struct op *o)
{
	return csv_layout_awaited(&w.layouts, o->fh, o->except) && !rnd(150);
}

void disk_stop(struct client_file *cf)
{
	cf->x = false;
	cf->direct = false;
}

static void change_begin(struct op *o)
{
	struct client_file *cf = &w.clients[o->node].f[o->file];
	const struct csv_user writer = { .node = (uint32_t)o->node,
					   .generation = o->generation,
					   .vm = vm_name(o->vm) },
				*by = o->kind == OP_WRITE ? &writer : NULL;
	uint32_t tell;
	uint64_t seq;

	if (w.clients[o->node].told || file_of(o->fh) == NONE) {
		o->used = false;
		return;
	}
	o->except = by ? by->node : 0;
	switch (o->kind == OP_GROW || o->kind == OP_SHRINK ? csv_layout_grow_begin(&w.layouts, o->fh, &tell, &seq)
				   : csv_layout_change_begin(&w.layouts, o->fh, by, &tell, &seq)) {
	case CSV_CHANGE_OK:
		recall_send(tell, o->file, seq);
		o->state = ST_RECALL;
		break;
	case CSV_CHANGE_WAIT:
		break;
	case CSV_CHANGE_STALE:
		/* How a VM whose disk is redirected learns that it was displaced; this answer may be lost. */
		if (cf->x && cf->generation == o->generation && rnd(4)) {
			note("node %d: file %d was given to another generation than %llu", o->node,
			     o->file, (unsigned long long)o->generation);
			w.done[CSV_SIM_STALE]++;
			disk_stop(cf);
		}
		/* fall through */
	default:
		o->used = false;
	}
}

/* All returned: the command goes to the LUN and may take its time there. */
static void change_run(struct op *o)
{
	struct file *f = &w.files[o->file];
	struct command *c;

	if (file_of(o->fh) == NONE) {
		change_end(o);
		return;
	}
	if (o->kind == OP_WRITE) {
		c = command_new(0, (int)(o - w.ops), o->file, o->part, f->map[o->part], true,
				o->generation);
		if (f->busy || !c) {
			if (c)
				c->used = false;
			else
				change_end(o);
			return;
		}
		c->asker = o->node;
	} else {
		if (f->busy || commands_of(0, o->file))
			return;
		if (o->kind == OP_SHRINK &&
		    !csv_layout_shrink_allowed(&w.layouts, o->fh, &(struct csv_user){(uint32_t)o->node, o->generation, vm_name(o->vm)}, o->seq)) {
			change_end(o);
			return;
		}
		f->busy++;
		o->due = w.now + 1 + rnd(30);
	}
	o->state = ST_RUN;
	note("node %d: %s of file %d part %d runs", o->node,
	     o->kind == OP_WRITE   ? "write"
	     : o->kind == OP_PUNCH ? "punch"
	     : o->kind == OP_GROW  ? "growth"
	     : o->kind == OP_SHRINK ? "shrink"
				   : "fill",
	     o->file, o->part);
}

/* Some of the owner's writes are copies by the array that get no answer.  A LUN reset ends them, as in a fence. */
static bool copy_aborted(struct command *c)
{
	if (c->generation || c->id % 4 || w.now - c->start < 8)
		return false;
	c->used = CSV_MUTANT(31);
	return true;
}

/* What xfs_fsr would do if it could enter the owner's mount. */
static void block_move(int file, int part)
{
	int *block = &w.files[file].map[part], moved = *block == NONE ? NONE : block_take(file);

	if (moved == NONE)
		return;
	w.value[moved] = w.value[*block];
	block_free(*block);
	*block = moved;
}

static void change_finish(struct op *o)
{
	struct file *f = &w.files[o->file];
	int i;

	if (o->kind == OP_WRITE) {
		for (i = 0; i < COMMANDS; i++)
			if (w.commands[i].used && w.commands[i].node == 0 &&
			    w.commands[i].op == (int)(o - w.ops) && !copy_aborted(&w.commands[i]))
				return;
		w.done[CSV_SIM_WRITE]++;
		change_end(o);
		return;
	}
	if (o->kind == OP_PUNCH && f->map[o->part] != NONE) {
		block_free(f->map[o->part]);
		f->map[o->part] = NONE;
		w.acked_last[o->file][o->part] = 0;
	} else if (o->kind == OP_SHRINK && f->parts == PARTS) {
		block_free(f->map[--f->parts]);
		f->map[f->parts] = NONE;
		w.acked_last[o->file][f->parts] = 0;
		w.done[CSV_SIM_SHRINK]++;
		for (i = 1; i <= NODES; i++)
			if (!w.clients[i].fenced && w.clients[i].f[o->file].direct && w.clients[i].f[o->file].map[f->parts] != NONE)
				wrong("file %d is truncated while the device on node %d has the last block", o->file, i);
	} else if (o->kind == OP_FILL && o->part < f->parts && f->map[o->part] == NONE) {
		f->map[o->part] = block_take(o->file);
	} else if (o->kind == OP_GROW && f->parts < PARTS) {
		const struct csv_lfile *l = csv_layout_find(&w.layouts, o->fh);

		f->map[f->parts++] = block_take(o->file);
		f->unsynced = CSV_MUTANT(33);
		w.done[CSV_SIM_GROW] += l && l->x_node;
	}
	sharers_look(o->file);
	f->busy--;
	(o->kind == OP_GROW ? csv_layout_map_grown : csv_layout_map_changed)(&w.layouts, o->fh);
	w.done[CSV_SIM_CHANGE]++;
	change_end(o);
}

static void op_change(struct op *o)
{
	switch (o->state) {
	case ST_BEGIN:
		change_begin(o);
		break;
	case ST_RECALL:
		if (!csv_layout_awaited(&w.layouts, o->fh, o->except))
			change_run(o);
		else if (deserted(o))
			change_end(o);
		break;
	default:
		change_finish(o);
	}
}

static void op_get(struct op *o)
{
	enum csv_grant g;
	struct message *m;
	uint64_t seq;
	uint32_t tell;

	if (o->state == ST_RECALL) {
		if (csv_layout_awaited(&w.layouts, o->fh, o->except) && !deserted(o))
			return;
		if (csv_layout_recall_end(&w.layouts, o->fh, w.now, false))
			on_orphan(NULL, o->fh);
		o->rw = o->rw && rnd(4);
		o->state = ST_BEGIN;
		return;
	}
	if (w.files[o->file].busy)
		return;
	g = file_of(o->fh) == NONE
		    ? CSV_GRANT_NOT_OPEN
		    : csv_layout_grant(&w.layouts, o->fh, (uint32_t)o->node, o->rw, w.now, &seq);
	if (g == CSV_GRANT_CONFLICT) {
		o->except = (uint32_t)o->node;
		tell = csv_layout_recall_begin(&w.layouts, o->fh,
					       o->rw ? CSV_RECALL_ALL : CSV_RECALL_WRITERS,
					       o->except, &seq);
		recall_send(tell, o->file, seq);
		o->state = ST_RECALL;
		return;
	}
	o->used = false;
	if (g)
		return;
	m = message_new(MSG_GRANT, o->node, o->file);
	m->seq = seq;
	m->rw = o->rw;
	memcpy(m->map, w.files[o->file].map, sizeof(m->map));
	if (CSV_MUTANT(32))
		block_move(o->file, o->part);
	w.done[CSV_SIM_GRANT]++;
	note("layout %llu of file %d to node %d%s", (unsigned long long)seq, o->file, o->node,
	     o->rw ? ", to write" : "");
}

static void xopen_end(struct op *o, bool ok, bool same)
{
	struct message *m = message_new(MSG_XREPLY, o->node, o->file);
	int p;

	m->fh = o->fh;
	m->ok = ok;
	m->same = same;
	m->seq = o->seq;
	m->vm = o->vm;
	m->generation = o->generation;
	m->whole = true;
	for (p = 0; p < PARTS; p++) {
		m->map[p] = w.files[o->file].map[p];
		m->whole = m->whole && (p >= w.files[o->file].parts || m->map[p] != NONE);
	}
	if (ok && !same && !m->whole)
		(void)csv_layout_returned(&w.layouts, o->fh, (uint32_t)o->node, o->seq);
	if (csv_layout_xopen_end(&w.layouts, o->fh))
		on_orphan(NULL, o->fh);
	o->used = false;
}

static void xopen_admit(struct op *o)
{
	const struct csv_user by = {(uint32_t)o->node, o->generation, vm_name(o->vm)};
	uint32_t tell;
	uint64_t seq;

	switch (csv_layout_xopen(&w.layouts, o->fh, &by, &o->record, &o->seq)) {
	case CSV_XOPEN_OK:
		o->state = ST_RECORD;
		o->due = w.now + 1 + rnd(20);
		break;
	case CSV_XOPEN_RECALLING:
		if (!rnd(200))
			xopen_end(o, false, false);
		break;
	case CSV_XOPEN_DISPLACE:
		if (o->generation > w.files[o->file].asked)
			w.files[o->file].asked = o->generation;
		/* fall through */
	case CSV_XOPEN_RECALL:
		tell = csv_layout_recall_begin(&w.layouts, o->fh, CSV_RECALL_ALL, 0, &seq);
		recall_send(tell, o->file, seq);
		o->state = ST_XRECALL;
		break;
	default:
		xopen_end(o, false, false);
	}
}

static void op_xopen(struct op *o)
{
	const struct csv_lfile *l;
	bool timed_out;

	switch (o->state) {
	case ST_BEGIN:
		if (file_of(o->fh) == NONE || w.clients[o->node].told) {
			o->used = false;
			return;
		}
		if (csv_layout_open(&w.layouts, o->fh, (uint32_t)o->node) ||
		    csv_layout_xopen_begin(&w.layouts, o->fh) != CSV_XOPEN_OK)
			return;
		o->record = w.files[o->file].record;
		o->state = ST_ADMIT;
		return;
	case ST_ADMIT:
		xopen_admit(o);
		return;
	case ST_XRECALL:
		timed_out = deserted(o);
		if (csv_layout_awaited(&w.layouts, o->fh, 0) && !timed_out)
			return;
		if (csv_layout_recall_end(&w.layouts, o->fh, w.now, false))
			on_orphan(NULL, o->fh);
		o->state = ST_ADMIT;
		if (timed_out)
			xopen_end(o, false, false);
		return;
	default:
		break;
	}
	if (w.files[o->file].busy)
		return;
	(void)csv_layout_map_given(&w.layouts, o->fh);
	/* On record, before the client hears of it. */
	w.files[o->file].record.generation = o->generation;
	snprintf(w.files[o->file].record.vm, CL_NAME_MAX, "%s", vm_name(o->vm));
	l = csv_layout_find(&w.layouts, o->fh);
	/* The client keeps the prepared extents, and fetches only those behind them. */
	for (int p = 0; p < PARTS && o->version && csv_layout_map_extends(&w.layouts, o->fh, o->version); p++)
		if (o->prepared[p] != NONE && o->prepared[p] != w.files[o->file].map[p] && !w.clients[o->node].fenced)
			wrong("node %d keeps an extent that file %d has lost", o->node, o->file);
	w.done[CSV_SIM_XOPEN]++;
	note("VM %s opens file %d on node %d, generation %llu", vm_name(o->vm), o->file, o->node,
	     (unsigned long long)o->generation);
	xopen_end(o, true, l && o->version && l->version == o->version);
}

/* A new owner finds only what was in the journal. */
static void journal_replay(struct file *f)
{
	if (f->unsynced && f->parts == PARTS && f->map[PARTS - 1] != NONE) {
		block_free(f->map[--f->parts]);
		f->map[f->parts] = NONE;
	}
	f->unsynced = false;
}

void ops_run(void)
{
	int i;

	for (i = 0; i < FILES && w.grace; i++)
		journal_replay(&w.files[i]);
	for (i = 0; i < OPS && !w.why[0]; i++) {
		struct op *o = &w.ops[i];

		if (!o->used || o->due > w.now || (w.grace && o->state == ST_BEGIN))
			continue;
		o->due = w.now + 1 + rnd(3);
		if (o->kind == OP_GET)
			op_get(o);
		else if (o->kind == OP_XOPEN)
			op_xopen(o);
		else
			op_change(o);
	}
}
