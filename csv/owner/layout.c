/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides who may hold which layout.  Assumes that the caller serialises; never does I/O: it says
 * whom to recall and is told of the returns.  See layout.h.
 */
#include "csv/owner/layout.h"

#include "csv/owner/mutant.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

static size_t slot_of(const struct csv_layouts *t, struct csv_fh fh)
{
	return (size_t)((fh.ino * 0x9e3779b97f4a7c15ull ^ fh.gen) >> 16) % t->capacity;
}

void csv_layouts_init(struct csv_layouts *t, struct csv_lfile *files, size_t capacity)
{
	memset(files, 0, capacity * sizeof(*files));
	t->files = files;
	t->capacity = capacity;
	t->count = 0;
	t->base = t->tickets = t->seq = 0;
}

struct csv_lfile *csv_layout_find(const struct csv_layouts *t, struct csv_fh fh)
{
	size_t i = slot_of(t, fh);

	for (size_t n = 0; n < t->capacity; n++, i = (i + 1) % t->capacity) {
		if (!t->files[i].used)
			return NULL;
		if (csv_fh_equal(t->files[i].fh, fh))
			return &t->files[i];
	}
	return NULL;
}

static struct csv_lfile *file_get(struct csv_layouts *t, struct csv_fh fh)
{
	struct csv_lfile *f = csv_layout_find(t, fh);
	size_t i = slot_of(t, fh);

	if (f)
		return f;
	if (t->count + 1 >= t->capacity)
		return NULL;
	while (t->files[i].used)
		i = (i + 1) % t->capacity;
	f = &t->files[i];
	memset(f, 0, sizeof(*f));
	f->used = true;
	f->fh = fh;
	f->version = t->base + 1;
	f->seq = t->seq;
	t->count++;
	return f;
}

void csv_layouts_move(struct csv_layouts *t, struct csv_lfile *files, size_t capacity)
{
	const struct csv_layouts old = *t;

	csv_layouts_init(t, files, capacity);
	t->base = old.base;
	t->tickets = old.tickets;
	t->seq = old.seq;
	for (size_t i = 0; i < old.capacity; i++) {
		struct csv_lfile *f;

		if (!old.files[i].used)
			continue;
		f = file_get(t, old.files[i].fh);
		assert(f);
		*f = old.files[i];
	}
}

/* Linear probing: what follows the hole moves up so that searches still meet no gap. */
static void file_remove(struct csv_layouts *t, struct csv_lfile *f)
{
	size_t hole = (size_t)(f - t->files);
	size_t i = hole;

	if (f->seq > t->seq)
		t->seq = f->seq;
	t->files[hole].used = false;
	t->count--;
	for (;;) {
		size_t home;

		i = (i + 1) % t->capacity;
		if (!t->files[i].used)
			return;
		home = slot_of(t, t->files[i].fh);
		if ((i > hole && (home <= hole || home > i)) ||
		    (i < hole && home <= hole && home > i)) {
			t->files[hole] = t->files[i];
			t->files[i].used = false;
			hole = i;
		}
	}
}

static uint32_t holders(const struct csv_lfile *f)
{
	return f->readers | (f->writer ? csv_node_bit(f->writer) : 0);
}

static void hold_drop(struct csv_lfile *f, uint32_t node)
{
	f->readers &= ~csv_node_bit(node);
	if (f->writer == node) {
		f->writer = 0;
		f->ticket = f->committed = 0;
	}
	f->recalled &= ~csv_node_bit(node);
}

static bool file_put(struct csv_layouts *t, struct csv_lfile *f, bool *ret_orphan)
{
	/* A recall in progress keeps the entry: its number must not be given again. */
	if (f->opens || f->x_node || (f->recalls && !CSV_MUTANT(18)) || f->entering || holders(f))
		return false;
	*ret_orphan = f->orphan;
	file_remove(t, f);
	return true;
}

int csv_layout_open(struct csv_layouts *t, struct csv_fh fh, uint32_t node)
{
	struct csv_lfile *f = file_get(t, fh);

	assert(node >= 1 && node <= CL_NODES_MAX);
	if (!f)
		return -ENFILE;
	f->opens |= csv_node_bit(node);
	f->confirmed |= csv_node_bit(node);
	return 0;
}

bool csv_layout_close(struct csv_layouts *t, struct csv_fh fh, uint32_t node, bool *ret_orphan)
{
	struct csv_lfile *f = csv_layout_find(t, fh);

	*ret_orphan = false;
	if (!f)
		return false;
	f->opens &= ~csv_node_bit(node);
	f->sharers &= f->opens;
	f->pins &= f->opens;
	if (f->x_node != node)
		hold_drop(f, node);
	return file_put(t, f, ret_orphan);
}

enum csv_grant csv_layout_grant(struct csv_layouts *t, struct csv_fh fh, uint32_t node, bool write,
				uint64_t now_ms, uint64_t *ret_seq)
{
	struct csv_lfile *f = csv_layout_find(t, fh);
	uint32_t others;

	if (!f || !(f->opens & csv_node_bit(node)))
		return CSV_GRANT_NOT_OPEN;
	if (f->x_node || (write && (f->sharers || f->pins) && !CSV_MUTANT(27)))
		return CSV_GRANT_EXCLUSIVE;
	if (!CSV_MUTANT(13) && (f->recalls || f->recalled || f->entering))
		return CSV_GRANT_RECALLING;
	others = holders(f) & ~csv_node_bit(node);
	if (CSV_MUTANT(15) && write)
		others = 0;
	if (CSV_MUTANT(19) && !write)
		others = 0;
	if (write ? others != 0 : others & (f->writer ? csv_node_bit(f->writer) : 0))
		return now_ms < f->quiet_until_ms ? CSV_GRANT_QUIET : CSV_GRANT_CONFLICT;
	if (now_ms < f->quiet_until_ms && !(holders(f) & csv_node_bit(node)))
		return CSV_GRANT_QUIET;
	if (write) {
		f->readers &= ~csv_node_bit(node);
		f->writer = node;
	} else if (f->writer != node) {
		f->readers |= csv_node_bit(node);
	}
	f->hold_seq[node - 1] = ++f->seq;
	*ret_seq = f->seq;
	return CSV_GRANT_OK;
}

enum csv_grant csv_layout_reserve(struct csv_layouts *t, struct csv_fh fh, uint32_t node,
				  uint64_t now_ms, uint64_t *ret_seq, uint64_t *ret_ticket)
{
	struct csv_lfile *f = csv_layout_find(t, fh);
	enum csv_grant g;

	if (f && f->ticket && f->writer == node && !CSV_MUTANT(80))
		return CSV_GRANT_CONFLICT;
	g = csv_layout_grant(t, fh, node, true, now_ms, ret_seq);
	if (f && g == CSV_GRANT_OK)
		*ret_ticket = f->ticket = t->base + ++t->tickets;
	return g;
}

uint64_t csv_layout_ticket(const struct csv_layouts *t, struct csv_fh fh)
{
	const struct csv_lfile *f = csv_layout_find(t, fh);

	return f && !CSV_MUTANT(81) ? f->ticket : 0;
}

int csv_layout_commit_check(const struct csv_layouts *t, struct csv_fh fh, uint32_t node,
			    uint64_t ticket, uint32_t awaited)
{
	const struct csv_lfile *f = csv_layout_find(t, fh);

	if (awaited & csv_node_bit(node) && !CSV_MUTANT(82))
		return 1;
	if (!f || f->writer != node)
		return CSV_MUTANT(83) ? 1 : -ESTALE;
	if (ticket == f->committed && !CSV_MUTANT(84))
		return 0;
	return ticket == f->ticket ? 1 : -ESTALE;
}

void csv_layout_committed(struct csv_layouts *t, struct csv_fh fh, uint64_t ticket)
{
	struct csv_lfile *f = csv_layout_find(t, fh);

	if (f && f->ticket == ticket) {
		f->committed = ticket;
		f->ticket = 0;
	}
}

/* The nodes that a recall leaves out. */
static uint32_t spared(const struct csv_lfile *f, uint32_t except)
{
	return !except || f->ticket || (f->committed && !CSV_MUTANT(85)) ? 0 : csv_node_bit(except);
}

static bool is_other_vm(const struct csv_lfile *f, const struct csv_xrecord *record, const char *vm)
{
	if (f->x_node)
		return strcmp(f->x_vm, vm) != 0;
	return record->vm[0] && strcmp(record->vm, vm);
}

static void x_set(struct csv_lfile *f, const struct csv_user *by)
{
	f->x_node = by->node;
	f->x_generation = by->generation;
	f->x_highest = by->generation;
	strncpy(f->x_vm, by->vm, sizeof(f->x_vm) - 1);
	f->x_vm[sizeof(f->x_vm) - 1] = 0;
	f->confirmed |= csv_node_bit(by->node);
}

enum csv_xopen csv_layout_xopen_begin(struct csv_layouts *t, struct csv_fh fh)
{
	struct csv_lfile *f = file_get(t, fh);

	if (!f)
		return CSV_XOPEN_FULL;
	if (f->entering)
		return CSV_XOPEN_RECALLING;
	f->entering = true;
	return CSV_XOPEN_OK;
}

bool csv_layout_xopen_end(struct csv_layouts *t, struct csv_fh fh)
{
	struct csv_lfile *f = csv_layout_find(t, fh);
	bool orphan = false;

	assert(f && f->entering);
	f->entering = false;
	(void)file_put(t, f, &orphan);
	return orphan;
}

enum csv_xopen csv_layout_xopen(struct csv_layouts *t, struct csv_fh fh,
				const struct csv_user *by, const struct csv_xrecord *record,
				uint64_t *ret_seq)
{
	struct csv_lfile *f = file_get(t, fh);
	enum csv_xopen refused = CSV_XOPEN_STALE;
	bool orphan;

	assert(by->node >= 1 && by->node <= CL_NODES_MAX);
	if (!f)
		return CSV_XOPEN_FULL;
	if (!CSV_MUTANT(1) && f->x_highest < record->generation)
		f->x_highest = record->generation;
	if ((!CSV_MUTANT(2) && is_other_vm(f, record, by->vm)) || (f->sharers && !CSV_MUTANT(28))) {
		refused = CSV_XOPEN_OTHER;
		goto refuse;
	}
	if (!CSV_MUTANT(3) && by->generation < f->x_highest)
		goto refuse;
	if (!CSV_MUTANT(4) && f->x_node && by->generation == f->x_generation &&
	    f->x_node != by->node)
		goto refuse;
	/*
	 * A change of the file is under way: when it ends, the blocks may belong to another file.
	 */
	if (!CSV_MUTANT(5) && f->recalls)
		return CSV_XOPEN_RECALLING;
	if (f->recalled & ~csv_node_bit(by->node))
		return CSV_XOPEN_RECALLING;
	/* An opener that holds nothing needs no recall: the owner refuses what it still sends. */
	if (!CSV_MUTANT(6) && f->x_node &&
	    (f->x_node != by->node || by->generation != f->x_generation) && holders(f))
		return CSV_XOPEN_DISPLACE;
	if (!CSV_MUTANT(7) && !f->x_node && holders(f))
		return CSV_XOPEN_RECALL;
	x_set(f, by);
	f->readers = 0;
	f->writer = by->node;
	f->hold_seq[by->node - 1] = ++f->seq;
	*ret_seq = f->seq;
	return CSV_XOPEN_OK;
refuse:
	(void)file_put(t, f, &orphan);
	return refused;
}

bool csv_layout_xcheck(const struct csv_layouts *t, struct csv_fh fh, const struct csv_user *by,
		       const struct csv_xrecord *record)
{
	const struct csv_lfile *f = csv_layout_find(t, fh);

	if (!f || f->sharers || (is_other_vm(f, record, by->vm) && !CSV_MUTANT(57)))
		return false;
	/* Only the record survives an owner; only the table has an admission that is being recorded. */
	return (by->generation > record->generation || CSV_MUTANT(58)) &&
	       (by->generation > f->x_highest || CSV_MUTANT(59));
}

enum csv_xopen csv_layout_share(struct csv_layouts *t, struct csv_fh fh, uint32_t node)
{
	struct csv_lfile *f = csv_layout_find(t, fh);

	if (!f || f->x_node || (node && !(f->opens & csv_node_bit(node))))
		return CSV_XOPEN_OTHER;
	if (!f->sharers && f->recalls && !CSV_MUTANT(30))
		return CSV_XOPEN_RECALLING;
	if (f->writer)
		return CSV_XOPEN_RECALL;
	f->sharers |= node ? csv_node_bit(node) : 0;
	return CSV_XOPEN_OK;
}

bool csv_layout_pin(struct csv_layouts *t, struct csv_fh fh, const struct csv_user *by)
{
	struct csv_lfile *f = csv_layout_find(t, fh);

	if (!f || !(f->opens & csv_node_bit(by->node)))
		return false;
	/* In any other file, a change that frees blocks may have begun. */
	if (f->x_node ? strcmp(f->x_vm, by->vm) != 0 && !CSV_MUTANT(50) : !f->sharers && !CSV_MUTANT(51))
		return false;
	f->pins |= csv_node_bit(by->node);
	return true;
}

bool csv_layout_xclose(struct csv_layouts *t, struct csv_fh fh, uint32_t node, uint64_t generation,
		       bool *ret_orphan)
{
	struct csv_lfile *f = csv_layout_find(t, fh);

	*ret_orphan = false;
	if (!f || (!CSV_MUTANT(16) && (f->x_node != node || f->x_generation != generation)))
		return false;
	f->x_node = 0;
	f->x_vm[0] = 0;
	hold_drop(f, node);
	return file_put(t, f, ret_orphan);
}

int csv_layout_xreclaim(struct csv_layouts *t, struct csv_fh fh, const struct csv_user *by,
			const struct csv_xrecord *record, bool held, uint64_t *ret_seq)
{
	struct csv_lfile *f = file_get(t, fh);
	bool orphan;

	if (!f)
		return -ENFILE;
	if (f->x_node && f->x_node != by->node)
		return -ESTALE;
	if (by->generation < f->x_highest || is_other_vm(f, record, by->vm) ||
	    by->generation < record->generation)
		goto refuse;
	/*
	 * The grace is over and somebody has begun something else: it cannot have had the file all
	 * along.
	 */
	if (!f->x_node && (f->recalls || f->sharers || holders(f) & ~csv_node_bit(by->node)))
		goto refuse;
	x_set(f, by);
	if (held)
		f->writer = by->node;
	f->hold_seq[by->node - 1] = ++f->seq;
	*ret_seq = f->seq;
	return 0;
refuse:
	(void)file_put(t, f, &orphan);
	return -ESTALE;
}

static bool is_opener(const struct csv_lfile *f, const struct csv_user *by)
{
	if (!by || f->x_node != by->node)
		return false;
	if (by->generation == CSV_GENERATION_UNSAID)
		return true;
	return by->generation && f->x_generation == by->generation && !strcmp(f->x_vm, by->vm);
}

enum csv_change csv_layout_change_begin(struct csv_layouts *t, struct csv_fh fh,
					const struct csv_user *by, uint32_t *ret_tell,
					uint64_t *ret_seq)
{
	struct csv_lfile *f = file_get(t, fh);
	bool orphan, says = by && by->generation && by->generation != CSV_GENERATION_UNSAID;

	*ret_tell = 0;
	*ret_seq = 0;
	if (!f)
		return CSV_CHANGE_FULL;
	if (!CSV_MUTANT(22) && says && !is_opener(f, by)) {
		(void)file_put(t, f, &orphan);
		return CSV_CHANGE_STALE;
	}
	/*
	 * Only the VM itself may write, and only while its disk is redirected: then none of its I/O
	 * is on the way to the LUN.
	 */
	if (!CSV_MUTANT(11) && f->x_node && (f->writer || !is_opener(f, by)))
		return CSV_CHANGE_EXCLUSIVE;
	if ((f->sharers && !CSV_MUTANT(29)) || (f->pins && !f->x_node && !CSV_MUTANT(52)))
		return CSV_CHANGE_EXCLUSIVE;
	if (f->entering)
		return CSV_CHANGE_WAIT;
	*ret_tell = csv_layout_recall_begin(t, fh, CSV_RECALL_ALL, by ? by->node : 0, ret_seq);
	return CSV_CHANGE_OK;
}

enum csv_change csv_layout_grow_begin(struct csv_layouts *t, struct csv_fh fh, uint32_t *ret_tell, uint64_t *ret_seq)
{
	struct csv_lfile *f = csv_layout_find(t, fh);

	if (!f || !f->x_node)
		return csv_layout_change_begin(t, fh, NULL, ret_tell, ret_seq);
	*ret_tell = 0;
	*ret_seq = 0;
	if (f->entering)
		return CSV_CHANGE_WAIT;
	if (CSV_MUTANT(23)) {
		*ret_tell = csv_layout_recall_begin(t, fh, CSV_RECALL_ALL, 0, ret_seq);
		return CSV_CHANGE_OK;
	}
	f->recalls++; /* nobody is admitted before its end */
	*ret_seq = ++f->seq;
	return CSV_CHANGE_OK;
}

uint64_t csv_layout_shrink_ticket(struct csv_layouts *t, struct csv_fh fh, const struct csv_user *by)
{
	struct csv_lfile *f = csv_layout_find(t, fh);

	if (!f || by->generation == CSV_GENERATION_UNSAID || !is_opener(f, by))
		return 0;
	f->shrink_ticket = t->base + ++t->tickets;
	return f->shrink_ticket;
}

bool csv_layout_shrink_allowed(struct csv_layouts *t, struct csv_fh fh, const struct csv_user *by, uint64_t ticket)
{
	struct csv_lfile *f = csv_layout_find(t, fh);

	if (!f || !is_opener(f, by) || !ticket || (ticket != f->shrink_ticket && !CSV_MUTANT(24)))
		return false;
	f->shrink_ticket = 0;
	return !(f->pins & ~csv_node_bit(by->node)) || CSV_MUTANT(53);
}

uint64_t csv_layout_map_given(struct csv_layouts *t, struct csv_fh fh)
{
	struct csv_lfile *f = csv_layout_find(t, fh);

	if (f && !CSV_MUTANT(25))
		f->shrink_ticket = 0;
	return f ? f->version : 0;
}

uint32_t csv_layout_recall_begin(struct csv_layouts *t, struct csv_fh fh, enum csv_recall_scope s,
				 uint32_t except, uint64_t *ret_seq)
{
	struct csv_lfile *f = csv_layout_find(t, fh);
	uint32_t who, tell;

	*ret_seq = 0;
	if (!f)
		return 0;
	f->recalls++;
	who = s == CSV_RECALL_ALL && !CSV_MUTANT(20) ? holders(f)
	      : f->writer			     ? csv_node_bit(f->writer)
						     : 0;
	who &= ~spared(f, except);
	tell = who & ~f->recalled;
	if (!CSV_MUTANT(21))
		f->recalled |= who;
	else
		f->recalled = tell;
	*ret_seq = ++f->seq;
	return tell;
}

uint32_t csv_layout_awaited(const struct csv_layouts *t, struct csv_fh fh, uint32_t except)
{
	const struct csv_lfile *f = csv_layout_find(t, fh);

	return f ? f->recalled & ~spared(f, except) : 0;
}

bool csv_layout_recall_end(struct csv_layouts *t, struct csv_fh fh, uint64_t now_ms, bool quiet)
{
	struct csv_lfile *f = csv_layout_find(t, fh);
	bool orphan = false;

	if (!f)
		return false;
	assert(f->recalls);
	f->recalls--;
	if (quiet)
		f->quiet_until_ms = now_ms + CSV_LAYOUT_QUIET_MS;
	(void)file_put(t, f, &orphan);
	return orphan;
}

int csv_layout_returned(struct csv_layouts *t, struct csv_fh fh, uint32_t node, uint64_t seq)
{
	struct csv_lfile *f = csv_layout_find(t, fh);

	if (!f || !(holders(f) & csv_node_bit(node)))
		return 0;
	if (!CSV_MUTANT(14) && seq < f->hold_seq[node - 1])
		return -ESTALE;
	hold_drop(f, node);
	return 0;
}

void csv_layout_map_changed(struct csv_layouts *t, struct csv_fh fh)
{
	struct csv_lfile *f = csv_layout_find(t, fh);

	if (f && !CSV_MUTANT(17))
		f->version++;
	if (f)
		f->growths = CSV_MUTANT(56) ? f->growths + 1 : 0;
}

void csv_layout_map_grown(struct csv_layouts *t, struct csv_fh fh)
{
	struct csv_lfile *f = csv_layout_find(t, fh);

	if (!f)
		return;
	f->version++;
	f->growths++;
}

bool csv_layout_map_extends(const struct csv_layouts *t, struct csv_fh fh, uint64_t version)
{
	const struct csv_lfile *f = csv_layout_find(t, fh);

	return f && f->version - version <= f->growths;
}

void csv_layout_session_begin(struct csv_layouts *t, uint32_t node)
{
	for (size_t i = 0; i < t->capacity; i++)
		if (t->files[i].used)
			t->files[i].confirmed &= ~csv_node_bit(node);
}

static void node_sweep(struct csv_layouts *t, uint32_t node, bool all,
		       void (*fn)(void *arg, struct csv_fh fh), void *arg)
{
	uint32_t bit = csv_node_bit(node);
	bool again = true;

	/* A removal may move an entry to before i: go round until nothing goes. */
	while (again) {
		again = false;
		for (size_t i = 0; i < t->capacity; i++) {
			struct csv_lfile *f = &t->files[i];
			struct csv_fh fh = f->fh;
			bool orphan;

			if (!f->used)
				continue;
			f->pins &= ~bit;
			if (all || !(f->confirmed & bit)) {
				f->opens &= ~bit;
				f->sharers &= ~bit;
				if (f->x_node == node)
					f->x_node = 0;
			}
			if (f->x_node != node)
				hold_drop(f, node);
			if (!file_put(t, f, &orphan))
				continue;
			again = true;
			if (orphan && fn)
				fn(arg, fh);
		}
	}
}

void csv_layout_session_end(struct csv_layouts *t, uint32_t node,
			    void (*fn)(void *arg, struct csv_fh fh), void *arg)
{
	node_sweep(t, node, false, fn, arg);
}

void csv_layout_node_gone(struct csv_layouts *t, uint32_t node,
			  void (*fn)(void *arg, struct csv_fh fh), void *arg)
{
	node_sweep(t, node, true, fn, arg);
}

uint32_t csv_layout_users(const struct csv_layouts *t)
{
	uint32_t users = 0;

	for (size_t i = 0; i < t->capacity; i++) {
		const struct csv_lfile *f = &t->files[i];

		if (f->used)
			users |= f->opens | holders(f) | (f->x_node ? csv_node_bit(f->x_node) : 0);
	}
	return users;
}
