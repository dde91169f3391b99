/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The world of one volume: a LUN of few blocks that are used again at once, files, clients with
 * slow commands and late messages, an owner whose table is the shipped csv/owner/layout.c.  The owner's
 * operations go step by step as csv/owner/owner*.c do, so that anything may come between two steps.
 *
 * What is right is decided by the blocks alone (look()): a command that lands on a block of another
 * file or of none, that lands after a higher generation was admitted, beside another node's, or
 * that reads less than was acknowledged before it began, is a violation.  See sim.h.
 */
#include "tests/sim/csv/world.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#ifdef HF_MUTANTS
int csv_mutant;
#endif

struct world w;

unsigned rnd(unsigned n)
{
	w.rng ^= w.rng << 13;
	w.rng ^= w.rng >> 7;
	w.rng ^= w.rng << 17;
	return (unsigned)(w.rng >> 33) % n;
}

void note(const char *fmt, ...)
{
	va_list ap;

	if (!w.trace)
		return;
	printf("%4u ", w.now);
	va_start(ap, fmt);
	vprintf(fmt, ap);
	va_end(ap);
	printf("\n");
}

void wrong(const char *fmt, ...)
{
	va_list ap;
	int n;

	if (w.why[0])
		return;
	n = snprintf(w.why, sizeof(w.why), "step %u: ", w.now);
	va_start(ap, fmt);
	vsnprintf(w.why + n, sizeof(w.why) - (size_t)n, fmt, ap);
	va_end(ap);
	note("VIOLATION %s", w.why);
}

const char *vm_name(int vm)
{
	static const char *const names[FILES] = { "a", "b", "c" };

	return names[vm];
}

/* ---- blocks and files ---- */

int block_take(int file)
{
	unsigned i, b;

	for (i = 0; i < BLOCKS; i++) {
		b = (w.free_at + i) % BLOCKS;
		if (w.owner_of[b] == NONE) {
			w.owner_of[b] = file;
			w.value[b] = 0;
			return (int)b;
		}
	}
	return NONE;
}

void block_free(int b)
{
	for (int n = 1; n <= NODES; n++) {
		const struct client_file *cf = &w.clients[n].f[w.owner_of[b]];

		for (int p = 0; p < PARTS && cf->reads_ahead && !w.clients[n].fenced; p++)
			if (cf->pinned_map[p] == b)
				wrong("block %d is freed while a pinned device on node %d has it", b, n);
	}
	w.owner_of[b] = NONE;
	w.free_at = (unsigned)b;
}

static void file_make(int f)
{
	struct file *file = &w.files[f];
	uint32_t gen = file->fh.gen;
	int p;

	memset(file, 0, sizeof(*file));
	file->fh = (struct csv_fh){ 100 + (uint64_t)f, gen + 1 };
	file->vm = NONE;
	file->parts = SHORT;
	for (p = 0; p < PARTS; p++) {
		file->map[p] = p < SHORT ? block_take(f) : NONE;
		w.acked_last[f][p] = 0;
	}
}

/* Its last name and its last user are gone. */
void file_delete(int f)
{
	int p;

	note("file %d is deleted", f);
	for (p = 0; p < PARTS; p++)
		if (w.files[f].map[p] != NONE)
			block_free(w.files[f].map[p]);
	file_make(f);
}

int file_of(struct csv_fh fh)
{
	int f = (int)(fh.ino - 100);

	return csv_fh_equal(w.files[f].fh, fh) ? f : NONE;
}

void on_orphan(void *arg, struct csv_fh fh)
{
	int f = file_of(fh);

	(void)arg;
	if (f != NONE)
		file_delete(f);
}

/* ---- messages ---- */

struct message *message_new(enum message_kind kind, int node, int file)
{
	int i;

	for (i = 0; i < MESSAGES; i++)
		if (!w.messages[i].used)
			break;
	assert(i < MESSAGES);
	w.messages[i] = (struct message){ .used = true,
					  .kind = kind,
					  .node = node,
					  .file = file,
					  .fh = w.files[file].fh,
					  .lost = !w.clients[node].up,
					  .due = w.now + 1 + rnd(12) };
	return &w.messages[i];
}

void recall_send(uint32_t tell, int file, uint64_t seq)
{
	int n;

	for (n = 1; n <= NODES; n++)
		if (tell & csv_node_bit((uint32_t)n)) {
			note("recall %llu of file %d to node %d", (unsigned long long)seq, file, n);
			message_new(MSG_RECALL, n, file)->seq = seq;
		}
}

/* ---- commands ---- */

struct command *command_new(int node, int op, int file, int part, int block, bool write,
			    uint64_t generation)
{
	struct command *c;
	int i;

	for (i = 0; i < COMMANDS && w.commands[i].used; i++)
		;
	if (i == COMMANDS || block == NONE || w.writes + 1 >= WRITES)
		return NULL;
	c = &w.commands[i];
	*c = (struct command){ .used = true,
			       .write = write,
			       .node = node,
			       .asker = node,
			       .op = op,
			       .file = file,
			       .part = part,
			       .block = block,
			       .generation = generation,
			       .start = w.now,
			       .due = w.now + 1 + rnd(rnd(4) ? 6 : 60) };
	if (write) {
		c->id = ++w.writes;
		w.started[c->id] = w.now;
		w.acked[c->id] = ~0u;
	}
	return c;
}

unsigned commands_of(int node, int file)
{
	unsigned n = 0;
	int i;

	for (i = 0; i < COMMANDS; i++)
		n += w.commands[i].used && w.commands[i].node == node && w.commands[i].file == file;
	return n;
}

/* One that was displaced while its disk was redirected, and has not heard of it, may write nothing. */
static bool vm_runs(int file)
{
	const struct file *f = &w.files[file];
	int n;

	for (n = 1; n <= NODES; n++) {
		const struct client_file *cf = &w.clients[n].f[file];

		if (cf->x && !w.clients[n].fenced && cf->generation >= f->active &&
		    cf->generation >= f->record.generation)
			return true;
	}
	return false;
}

void sharers_look(int f)
{
	for (int n = 1; n <= NODES; n++)
		if (!w.clients[n].fenced && w.clients[n].f[f].shares)
			wrong("file %d changes while a VM on node %d shares it", f, n);
}

static void look_write(const struct command *c)
{
	int i;

	if (c->generation ? w.files[c->file].active > c->generation : vm_runs(c->file))
		wrong("write of generation %llu on file %d lands after generation %llu was "
		      "admitted",
		      (unsigned long long)c->generation, c->file,
		      (unsigned long long)w.files[c->file].active);
	for (i = 0; i < COMMANDS; i++) {
		const struct command *d = &w.commands[i];

		if (d->used && d != c && d->write && d->block == c->block && d->asker != c->asker &&
		    (d->node || c->node))
			wrong("nodes %d and %d write block %d at once", c->node, d->node, c->block);
	}
}

static void look_read(const struct command *c)
{
	unsigned last = w.acked_last[c->file][c->part], seen = w.value[c->block];

	if (last && w.acked[last] < c->start && seen < last &&
	    (!seen || w.acked[seen] < w.started[last]))
		wrong("node %d reads write %u of file %d, and %u was acknowledged before", c->node,
		      seen, c->file, last);
}

/* A command lands: here is the truth. */
static void land(struct command *c)
{
	if (w.owner_of[c->block] != c->file || w.files[c->file].map[c->part] != c->block)
		wrong("node %d %s block %d, which is no longer of file %d", c->node,
		      c->write ? "writes" : "reads", c->block, c->file);
	if (c->write) {
		look_write(c);
		sharers_look(c->file);
		w.value[c->block] = c->id;
		if (!w.clients[c->asker].fenced) {
			w.acked[c->id] = w.now;
			w.acked_last[c->file][c->part] = c->id;
		}
	} else {
		look_read(c);
	}
	c->used = false;
}

static void commands_run(void)
{
	int i;

	for (i = 0; i < COMMANDS && !w.why[0]; i++)
		if (w.commands[i].used && w.commands[i].due <= w.now)
			land(&w.commands[i]);
}

static void table_look(void)
{
	size_t i;

	for (i = 0; i < w.layouts.capacity; i++) {
		const struct csv_lfile *l = &w.entries[i];

		if (!l->used)
			continue;
		if (l->writer && l->readers & ~csv_node_bit(l->writer))
			wrong("a writer and readers hold one file");
		if (csv_layout_find(&w.layouts, l->fh) != l)
			wrong("an entry of the table is not found");
	}
}

static bool is_confirmed(int f, int vm, uint64_t generation)
{
	const struct csv_user by = { 1 + w.now % NODES, generation, vm_name(vm) };

	return csv_layout_xcheck(&w.layouts, w.files[f].fh, &by, &w.files[f].record);
}

/* A migration's destination may ask at any moment, and runs its guest if the owner confirms. */
static void confirmations_check(int f)
{
	const int vm = w.files[f].vm;

	if (w.grace || vm == NONE)
		return;
	if (is_confirmed(f, vm, w.files[f].active))
		wrong("a generation that has had file %d is confirmed again", f);
	if (is_confirmed(f, (vm + 1) % FILES, INT64_MAX))
		wrong("the disk of VM %s is confirmed to another VM", vm_name(vm));
	for (const struct op *o = w.ops; o < w.ops + OPS; o++)
		if (o->used && o->file == f && o->state == ST_RECORD && is_confirmed(f, o->vm, o->generation))
			wrong("a generation that is opening file %d is confirmed again", f);
	w.done[CSV_SIM_XCHECK] += is_confirmed(f, vm, w.generation[vm] + 1);
}

bool csv_sim_run(uint64_t seed, bool trace, struct csv_sim_result *ret)
{
	int f, i;

	memset(&w, 0, sizeof(w));
	w.rng = seed * 0x9e3779b97f4a7c15ull + 1;
	w.trace = trace;
	for (i = 0; i < 8; i++)
		(void)rnd(2);
	for (i = 0; i < BLOCKS; i++)
		w.owner_of[i] = NONE;
	for (f = 0; f < FILES; f++)
		file_make(f);
	csv_layouts_init(&w.layouts, w.entries, FILES + 2);
	for (i = 1; i <= NODES; i++)
		w.clients[i].up = true;
	for (w.now = 1; w.now < STEPS && !w.why[0]; w.now++) {
		commands_run();
		messages_run();
		ops_run();
		if (!w.why[0])
			act();
		orphans_look();
		table_look();
		confirmations_check((int)(w.now % FILES));
	}
	memcpy(ret->done, w.done, sizeof(ret->done));
	memcpy(ret->why, w.why, sizeof(ret->why));
	return !w.why[0];
}
