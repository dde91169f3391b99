/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The clients of the volume: what they do, and their faults; see world.c. */
#include "tests/sim/csv/world.h"

#include <string.h>

static void on_grant(struct client *c, const struct message *m)
{
	struct client_file *cf = &c->f[m->file];

	/* A recall has overtaken it. */
	if (cf->recall_seq > m->seq || !cf->open || cf->x)
		return;
	cf->direct = true;
	cf->rw = m->rw;
	cf->seq = m->seq;
	memcpy(cf->map, m->map, sizeof(cf->map));
}

static void on_xreply(struct client *c, const struct message *m)
{
	struct client_file *cf = &c->f[m->file];
	struct file *f = &w.files[m->file];

	cf->asking = false;
	if (!m->ok || cf->recall_seq > m->seq) {
		if (m->ok)
			disk_stop(cf);
		return;
	}
	if (f->vm != NONE && f->vm != m->vm)
		wrong("VM %s opens the disk of VM %s", vm_name(m->vm), vm_name(f->vm));
	f->vm = m->vm;
	if (m->generation < f->active || m->generation < f->record.generation) {
		/* Displaced before it heard that it was admitted: without a layout the owner
		 * refuses it. */
		if (m->generation < f->active && (m->same || m->whole))
			wrong("generation %llu is admitted after %llu",
			      (unsigned long long)m->generation, (unsigned long long)f->active);
		return;
	}
	f->active = m->generation;
	cf->x = true;
	cf->vm = m->vm;
	cf->generation = m->generation;
	cf->seq = m->seq;
	cf->direct = m->same || m->whole;
	cf->rw = true;
	memcpy(cf->map, m->same ? cf->prepared : m->map, sizeof(cf->map));
}

/* Its device gets a longer table (csv/disk/diskgrow_dm.c), unless something else has happened to the disk since it asked. */
static void on_grown(struct client *c, const struct message *m)
{
	struct client_file *cf = &c->f[m->file];

	if (cf->x && cf->direct && cf->generation == m->generation && cf->recall_seq <= cf->seq && m->whole)
		memcpy(cf->map, m->map, sizeof(cf->map));
}

/* Only a higher generation may take a VM's disk away: a change of the file that does so ends the VM. */
static void look_recall(const struct client_file *cf, const struct message *m)
{
	const struct file *f = &w.files[m->file];

	if (cf->x && m->seq > cf->seq && f->asked <= cf->generation && f->record.generation <= cf->generation)
		wrong("generation %llu loses file %d, and no higher one has asked for it", (unsigned long long)cf->generation,
		      m->file);
}

static void message_deliver(struct message *m)
{
	struct client *c = &w.clients[m->node];
	struct client_file *cf = &c->f[m->file];

	m->used = false;
	if (file_of(m->fh) == NONE)
		return;
	if (m->kind == MSG_RETURN) {
		note("node %d returns file %d up to %llu", m->node, m->file,
		     (unsigned long long)m->seq);
		(void)csv_layout_returned(&w.layouts, m->fh, (uint32_t)m->node, m->seq);
		return;
	}
	if (m->lost && m->kind == MSG_XREPLY)
		cf->asking = false;
	if (c->fenced || m->lost)
		return;
	switch (m->kind) {
	case MSG_RECALL:
		look_recall(cf, m);
		if (cf->recall_seq < m->seq)
			cf->recall_seq = m->seq;
		cf->direct = false;
		/* A VM whose layout is recalled has been displaced. */
		cf->x = false;
		cf->owes = true;
		cf->owes_seq = m->seq;
		break;
	case MSG_GRANT:
		on_grant(c, m);
		break;
	case MSG_GROWN:
		on_grown(c, m);
		break;
	default:
		on_xreply(c, m);
	}
}

void messages_run(void)
{
	int i, n, f;

	for (i = 0; i < MESSAGES && !w.why[0]; i++)
		if (w.messages[i].used && w.messages[i].due <= w.now)
			message_deliver(&w.messages[i]);
	for (n = 1; n <= NODES; n++)
		for (f = 0; f < FILES; f++) {
			struct client_file *cf = &w.clients[n].f[f];

			/* It has finished, not just stopped (rule B6). */
			if (!cf->owes || w.clients[n].fenced || !w.clients[n].up ||
			    commands_of(n, f))
				continue;
			cf->owes = false;
			message_new(MSG_RETURN, n, f)->seq = cf->owes_seq;
		}
}

/* It waits for an answer: a client asks one thing about a file at a time. */
static bool asks(int n, int f)
{
	int i;

	for (i = 0; i < OPS; i++)
		if (w.ops[i].used && w.ops[i].node == n && w.ops[i].file == f)
			return true;
	for (i = 0; i < MESSAGES; i++)
		if (w.messages[i].used && w.messages[i].node == n && w.messages[i].file == f &&
		    (w.messages[i].kind == MSG_GRANT || w.messages[i].kind == MSG_XREPLY))
			return true;
	return false;
}

static void act_io(int n, int f)
{
	struct client_file *cf = &w.clients[n].f[f];
	int part = (int)rnd((unsigned)w.files[f].parts);
	struct op *o;

	if (cf->direct && cf->map[part] != NONE) {
		command_new(n, 0, f, part, cf->map[part], cf->rw && rnd(3),
			    cf->x ? cf->generation : 0);
		return;
	}
	/* A redirected disk, and an ordinary file without a layout: through the owner. */
	if (cf->open && w.clients[n].up && (cf->x || rnd(2)) && (o = op_new(OP_WRITE, n, f))) {
		o->part = part;
		o->generation = cf->x ? cf->generation : 0;
		o->vm = cf->vm;
	}
}

static void act_start(int n, int f)
{
	struct client_file *cf = &w.clients[n].f[f];
	int vm = rnd(6) ? f : (int)rnd(FILES);
	const struct csv_lfile *l;
	struct op *o;

	if (cf->asking || cf->x || commands_of(n, f) || w.grace || w.files[f].busy)
		return;
	if (csv_layout_open(&w.layouts, w.files[f].fh, (uint32_t)n))
		return;
	/* Prepared: mapped with nothing under way in the map, used later if it is the same. */
	cf->open = true;
	l = csv_layout_find(&w.layouts, w.files[f].fh);
	cf->version = l->version;
	memcpy(cf->prepared, w.files[f].map, sizeof(cf->prepared));
	for (int p = 0; p < w.files[f].parts; p++)
		if (cf->prepared[p] == NONE)
			cf->version = 0;
	o = op_new(OP_XOPEN, n, f);
	if (!o)
		return;
	cf->asking = true;
	o->vm = vm;
	o->version = cf->version;
	memcpy(o->prepared, cf->prepared, sizeof(o->prepared));
	/* Sometimes a request of long ago. */
	o->generation =
		rnd(8) || w.generation[vm] < 2 ? ++w.generation[vm] : w.generation[vm] - rnd(2);
	o->due = w.now + 1 + rnd(25);
}

static void act_stop(int n, int f)
{
	struct client_file *cf = &w.clients[n].f[f];
	bool orphan = false;

	if (!cf->x || commands_of(n, f) || !w.clients[n].up || asks(n, f))
		return;
	if (csv_layout_xclose(&w.layouts, w.files[f].fh, (uint32_t)n, cf->generation, &orphan) &&
	    orphan)
		on_orphan(NULL, w.files[f].fh);
	disk_stop(cf);
}

/* Its path is back: the same generation asks for its layout again. */
static void act_direct(int n, int f)
{
	struct client_file *cf = &w.clients[n].f[f];
	struct op *o;

	if (!cf->x || cf->direct || commands_of(n, f) || asks(n, f))
		return;
	o = op_new(OP_XOPEN, n, f);
	if (!o)
		return;
	cf->asking = true;
	o->vm = cf->vm;
	o->generation = cf->generation;
}

/* Lost its path, or is told to: the VM goes on through the owner. */
static void act_redirect(int n, int f)
{
	struct client_file *cf = &w.clients[n].f[f];

	if (!cf->x || !cf->direct)
		return;
	cf->direct = false;
	cf->owes = true;
	cf->owes_seq = cf->seq;
	/* A path that comes and goes: the return crosses what is asked for anew. */
	if (rnd(3))
		act_direct(n, f);
}

/* Asks how its disk lies on the LUN now: a file that has grown is longer. */
static void act_look(int n, int f)
{
	struct client_file *cf = &w.clients[n].f[f];
	struct message *m;

	if (!cf->x || !cf->direct || w.files[f].busy)
		return;
	(void)csv_layout_map_given(&w.layouts, w.files[f].fh);
	m = message_new(MSG_GROWN, n, f);
	m->generation = cf->generation;
	m->whole = true;
	memcpy(m->map, w.files[f].map, sizeof(m->map));
	for (int p = 0; p < w.files[f].parts; p++)
		m->whole = m->whole && m->map[p] != NONE;
}

/* As csvd_disk_shrink().  The client does not wait for the request, which may arrive late, and twice. */
static void act_shrink(int n, int f)
{
	struct client_file *cf = &w.clients[n].f[f];
	uint64_t ticket;
	struct op *o;

	if (!cf->x || !cf->direct || cf->asking || cf->map[SHORT] == NONE || commands_of(n, f))
		return;
	for (int i = 0; i < MESSAGES; i++)
		if (w.messages[i].used && w.messages[i].kind == MSG_GROWN && w.messages[i].node == n && w.messages[i].file == f)
			return; /* one request of a vmm at a time */
	if (!CSV_MUTANT(26))
		cf->map[SHORT] = NONE;
	ticket = csv_layout_shrink_ticket(&w.layouts, w.files[f].fh, &(struct csv_user){(uint32_t)n, cf->generation, vm_name(cf->vm)});
	if (cf->pinned && !CSV_MUTANT(54))
		return;
	for (unsigned copy = 0; ticket && copy < 2 && (o = op_new(OP_SHRINK, n, f)); copy++) {
		o->seq = ticket;
		o->vm = cf->vm;
		o->generation = cf->generation;
		o->due += rnd(2) * rnd(200);
	}
}

/* As csvd_disk_pin(), for a vmm of its own: pins the file, and fetches the map now or later. */
static void act_pin(int n, int f)
{
	struct client_file *cf = &w.clients[n].f[f];
	const struct file *file = &w.files[f];
	const int vm = rnd(6) ? f : (int)rnd(FILES);

	if (!cf->pinned && !file->nameless && !csv_layout_open(&w.layouts, file->fh, (uint32_t)n)) {
		cf->open = true;
		cf->pinned = csv_layout_pin(&w.layouts, file->fh, &(struct csv_user){(uint32_t)n, w.generation[vm], vm_name(vm)});
		if (cf->pinned && file->vm != NONE && file->vm != vm && csv_layout_find(&w.layouts, file->fh)->x_node)
			wrong("VM %s pins the disk of VM %s", vm_name(vm), vm_name(file->vm));
		if (rnd(2))
			return;
	}
	if (!cf->pinned || file->busy)
		return;
	(void)csv_layout_map_given(&w.layouts, file->fh);
	memcpy(cf->pinned_map, file->map, sizeof(cf->pinned_map));
	cf->reads_ahead = true;
	w.done[CSV_SIM_PIN]++;
}

static void act_close(int n, int f)
{
	struct client_file *cf = &w.clients[n].f[f];
	struct csv_fh fh = w.files[f].fh;
	bool orphan = false;

	if (!cf->open || cf->x || commands_of(n, f) || !w.clients[n].up || asks(n, f))
		return;
	memset(cf, 0, sizeof(*cf));
	if (csv_layout_close(&w.layouts, fh, (uint32_t)n, &orphan) && orphan)
		on_orphan(NULL, fh);
}

static void act_unlink(int f)
{
	struct csv_lfile *l = csv_layout_find(&w.layouts, w.files[f].fh);
	int i;

	if (w.files[f].nameless || (l && l->x_node))
		return;
	for (i = 0; i < OPS; i++)
		if (w.ops[i].used && w.ops[i].file == f)
			return; /* it has the file open itself */
	w.files[f].nameless = true;
	if (l)
		l->orphan = true;
	else
		file_delete(f);
}

/* ---- faults ---- */

static void messages_drop(int node)
{
	int i;

	for (i = 0; i < MESSAGES; i++)
		if (w.messages[i].used && (!node || w.messages[i].node == node)) {
			if (w.messages[i].kind == MSG_XREPLY)
				w.clients[w.messages[i].node].f[w.messages[i].file].asking = false;
			w.messages[i].used = false;
		}
}

/* Its key is preempted: what it had on its way to the LUN is no more. */
static void act_fence(int n)
{
	int i;

	if (w.clients[n].fenced)
		return;
	note("node %d is fenced", n);
	w.clients[n].fenced = true;
	for (i = 0; i < COMMANDS; i++)
		if (w.commands[i].used && w.commands[i].node == n)
			w.commands[i].used = false;
}

static bool node_inside(int n)
{
	int i;

	for (i = 0; i < OPS; i++)
		if (w.ops[i].used && w.ops[i].node == n)
			return true;
	return false;
}

/* The owner hears of it; the node comes back when nothing of it is under way. */
static void act_gone(int n)
{
	struct client *c = &w.clients[n];

	if (!c->fenced)
		return;
	csv_layout_node_gone(&w.layouts, (uint32_t)n, on_orphan, NULL);
	c->told = true;
	if (node_inside(n) || rnd(3))
		return;
	csv_layout_node_gone(&w.layouts, (uint32_t)n, on_orphan, NULL);
	messages_drop(n);
	memset(c, 0, sizeof(*c));
	c->up = !w.grace;
	w.done[CSV_SIM_FENCE]++;
	note("node %d is back", n);
}

/* A connection breaks: ordinary layouts are dropped, disks go on. */
static void client_lose(int n)
{
	struct client *c = &w.clients[n];
	int f;

	c->up = c->begun = false;
	messages_drop(n);
	for (f = 0; f < FILES; f++) {
		c->f[f].owes = false;
		if (!c->f[f].x)
			c->f[f].direct = false;
	}
}

static bool grace_over(void)
{
	int n;

	for (n = 1; n <= NODES; n++)
		if (!w.clients[n].up && !w.clients[n].told)
			return false;
	return true;
}

static void act_reclaim(int n)
{
	struct client *c = &w.clients[n];
	uint64_t seq;
	int f;

	if (c->up || c->fenced || node_inside(n))
		return;
	if (!c->begun) {
		csv_layout_session_begin(&w.layouts, (uint32_t)n);
		c->begun = true;
		return;
	}
	for (f = 0; f < FILES; f++) {
		struct client_file *cf = &c->f[f];

		/* What it has under way by an ordinary layout ends first. */
		if (!cf->x && commands_of(n, f))
			return;
	}
	for (f = 0; f < FILES; f++) {
		struct client_file *cf = &c->f[f];
		const struct csv_lfile *l;
		struct csv_user by;

		cf->pinned = false;
		cf->reads_ahead &= CSV_MUTANT(55);
		if (cf->open && csv_layout_open(&w.layouts, w.files[f].fh, (uint32_t)n))
			cf->open = false;
		if (cf->shares && cf->open && csv_layout_share(&w.layouts, w.files[f].fh, (uint32_t)n) != CSV_XOPEN_OK)
			wrong("node %d cannot reclaim its share of file %d", n, f);
		if (!cf->x)
			continue;
		c->up = true; /* what is sent from here on arrives */
		by = (struct csv_user){(uint32_t)n, cf->generation, vm_name(cf->vm)};
		if (csv_layout_xreclaim(&w.layouts, w.files[f].fh, &by, &w.files[f].record,
					cf->direct, &seq)) {
			disk_stop(cf);
			continue;
		}
		/* The connection's recalls are lost; it hears of one that is out. */
		cf->seq = seq;
		l = csv_layout_find(&w.layouts, w.files[f].fh);
		if (l->recalled & csv_node_bit((uint32_t)n))
			recall_send(csv_node_bit((uint32_t)n), f, l->seq);
	}
	csv_layout_session_end(&w.layouts, (uint32_t)n, on_orphan, NULL);
	c->up = true;
	w.done[CSV_SIM_RECLAIM]++;
	note("node %d has reclaimed", n);
	if (w.grace && grace_over())
		w.grace = false;
}

/* The owner dies: its commands are aborted by its fence, its table is gone. */
static void act_owner(void)
{
	int i;

	if (w.grace)
		return;
	note("the owner dies, another takes over");
	for (i = 0; i < COMMANDS; i++)
		if (w.commands[i].used && w.commands[i].node == 0)
			w.commands[i].used = false;
	for (i = 0; i < OPS; i++) {
		if (w.ops[i].used && w.ops[i].kind == OP_XOPEN)
			w.clients[w.ops[i].node].f[w.ops[i].file].asking = false;
		w.ops[i].used = false;
	}
	messages_drop(0);
	csv_layouts_init(&w.layouts, w.entries, FILES + 2);
	for (i = 0; i < FILES; i++)
		w.files[i].busy = 0;
	for (i = 1; i <= NODES; i++) {
		client_lose(i);
		w.clients[i].told = w.clients[i].fenced;
	}
	w.grace = true;
	w.done[CSV_SIM_OWNER]++;
	/* Names of files that were unlinked while open are looked at when all have reclaimed. */
}

void orphans_look(void)
{
	int f;

	for (f = 0; f < FILES; f++) {
		struct csv_lfile *l = csv_layout_find(&w.layouts, w.files[f].fh);

		if (w.files[f].nameless && !w.grace) {
			if (l)
				l->orphan = true;
			else
				file_delete(f);
		}
	}
}

void act(void)
{
	int n = 1 + (int)rnd(NODES), f = (int)rnd(FILES);
	struct client *c = &w.clients[n];
	unsigned what = rnd(100);
	struct op *o;

	if (what < 2)
		act_fence(n);
	else if (what < 10)
		act_gone(n);
	else if (what == 10 && !rnd(2))
		act_owner();
	else if (what == 11 && c->up)
		client_lose(n);
	else if (what < 24)
		act_reclaim(n);
	else if (c->fenced)
		return;
	else if (what < 50)
		act_io(n, f);
	else if (!c->up || w.grace)
		return;
	else if (what < 60)
		act_start(n, f);
	else if (what < 66)
		act_stop(n, f);
	else if (what < 70)
		rnd(2) ? act_redirect(n, f) : act_direct(n, f);
	else if (what < 73)
		act_close(n, f);
	else if (what < 74)
		act_unlink(f);
	else if (what < 76)
		act_look(n, f);
	else if (what < 79 && c->f[f].x)
		act_shrink(n, f);
	else if (what < 77 && c->f[f].open)
		c->f[f].shares |= csv_layout_share(&w.layouts, w.files[f].fh, (uint32_t)n) == CSV_XOPEN_OK;
	else if (what < 82)
		(void)op_new(OP_PUNCH, n, f);
	else if (what < 88)
		(void)op_new(OP_FILL, n, f);
	else if (what < 90)
		(void)op_new(OP_GROW, n, f);
	else if (what < 91)
		act_pin(n, f);
	else if (!w.files[f].nameless && !csv_layout_open(&w.layouts, w.files[f].fh, (uint32_t)n)) {
		c->f[f].open = true;
		o = op_new(OP_GET, n, f);
		if (o)
			o->rw = rnd(2);
	}
}
