/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the owner's operations stand on: open files and recalls.  A recall tells the nodes that hold
 * a layout and waits for their returns.  A change of a file runs when all have come, between
 * csv_owner_change_begin() and csv_owner_change_end().
 */
#include "csv/owner/owner_priv.h"

#include "common/cl_log.h"
#include "csv/fairlock.h"
#include "csv/owner/fswindow.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

bool csv_owner_enter(struct csv_owner *o)
{
	bool ok;

	pthread_mutex_lock(&o->lock);
	ok = !o->unmounting;
	o->inside += ok;
	pthread_mutex_unlock(&o->lock);
	return ok;
}

void csv_owner_leave(struct csv_owner *o)
{
	pthread_mutex_lock(&o->lock);
	o->inside--;
	pthread_cond_broadcast(&o->cond);
	pthread_mutex_unlock(&o->lock);
}

/* ---- open files ---- */

static struct csv_ofile **bucket_of(struct csv_owner *o, struct csv_fh fh)
{
	return &o->buckets[(fh.ino * 0x9e3779b97f4a7c15ull >> 40) % OWNER_BUCKETS];
}

void csv_owner_files_reserve(struct csv_owner *o)
{
	size_t capacity = 2 * o->layouts.capacity;
	struct csv_lfile *files;

	if (o->layouts.count < o->layouts.capacity / 2 || capacity > OWNER_FILES_MAX)
		return;
	files = malloc(capacity * sizeof(*files));
	if (!files)
		return; /* opens fail once the table is full */
	csv_layouts_move(&o->layouts, files, capacity);
	free(o->files);
	o->files = files;
}

int csv_owner_file_get(struct csv_owner *o, struct csv_fh fh, struct csv_ofile **ret_file)
{
	struct csv_ofile *f, *made = NULL;
	int rc;

	for (;;) {
		pthread_mutex_lock(&o->lock);
		for (f = *bucket_of(o, fh); f && !csv_fh_equal(f->fh, fh); f = f->next)
			;
		if (!f && made) {
			f = made;
			made = NULL;
			f->next = *bucket_of(o, fh);
			*bucket_of(o, fh) = f;
		}
		if (f)
			f->refs++;
		pthread_mutex_unlock(&o->lock);
		if (f)
			break;
		made = calloc(1, sizeof(*made));
		if (!made)
			return -ENOMEM;
		made->fh = fh;
		rc = csv_fs_file_open(o->fs, fh, &made->file);
		if (rc) {
			free(made);
			return rc;
		}
		csv_fairlock_init(&made->io);
	}
	if (made) {
		csv_fs_file_close(made->file);
		pthread_rwlock_destroy(&made->io);
		free(made);
	}
	*ret_file = f;
	return 0;
}

/* Under lock. Unlinks it if nobody uses it and it is open nowhere. */
static struct csv_ofile *file_reap(struct csv_owner *o, struct csv_fh fh)
{
	struct csv_ofile **at = bucket_of(o, fh);
	struct csv_ofile *f;

	while (*at && !csv_fh_equal((*at)->fh, fh))
		at = &(*at)->next;
	f = *at;
	if (!f || f->refs || f->spare_ticket || csv_layout_find(&o->layouts, fh))
		return NULL;
	*at = f->next;
	return f;
}

static void file_free(struct csv_ofile *f)
{
	if (!f)
		return;
	csv_fs_file_close(f->file);
	pthread_rwlock_destroy(&f->io);
	free(f);
}

void csv_owner_file_put(struct csv_owner *o, struct csv_ofile *f)
{
	struct csv_fh fh = f->fh;

	pthread_mutex_lock(&o->lock);
	f->refs--;
	f = file_reap(o, fh);
	pthread_mutex_unlock(&o->lock);
	file_free(f);
}

/* Under lock. */
static bool spare_abandoned(const struct csv_owner *o, const struct csv_ofile *f)
{
	return f && f->spare_ticket && f->spare_ticket != csv_layout_ticket(&o->layouts, f->fh);
}

void csv_owner_spare_free(struct csv_owner *o, struct csv_fh fh)
{
	struct csv_ofile *f;
	bool abandoned;

	pthread_mutex_lock(&o->lock);
	for (f = *bucket_of(o, fh); f && !csv_fh_equal(f->fh, fh); f = f->next)
		;
	abandoned = spare_abandoned(o, f);
	if (abandoned)
		f->refs++;
	pthread_mutex_unlock(&o->lock);
	if (!abandoned)
		return;
	pthread_rwlock_wrlock(&f->io);
	pthread_mutex_lock(&o->lock);
	abandoned = spare_abandoned(o, f);
	pthread_mutex_unlock(&o->lock);
	if (abandoned) {
		(void)csv_fs_window_free(f->file, f->spare.file_off, f->spare.len);
		f->spare_ticket = 0;
	}
	pthread_rwlock_unlock(&f->io);
	csv_owner_file_put(o, f);
}

void csv_owner_file_gone(struct csv_owner *o, struct csv_fh fh, bool orphan)
{
	struct csv_ofile *f;

	csv_owner_spare_free(o, fh);
	pthread_mutex_lock(&o->ns_lock);
	pthread_mutex_lock(&o->lock);
	f = file_reap(o, fh);
	if (csv_layout_find(&o->layouts, fh))
		orphan = false; /* opened again: should not happen, but never delete it then */
	pthread_mutex_unlock(&o->lock);
	file_free(f);
	if (orphan && csv_fs_orphan_delete(o->fs, fh))
		cl_warning("volume %s: cannot delete orphaned inode %llx", o->config.volume,
			   (unsigned long long)fh.ino);
	pthread_mutex_unlock(&o->ns_lock);
}

/* ---- recalls ---- */

void csv_owner_goodbye(struct csv_owner *o, uint32_t node, const void *sink_arg)
{
	struct csv_osession *s = &o->sessions[node - 1];

	pthread_mutex_lock(&s->send_lock);
	if (s->sink.send && s->sink.arg == sink_arg)
		s->sink = (struct csv_recall_sink){ 0 };
	pthread_mutex_unlock(&s->send_lock);
}

void csv_owner_recall_send(struct csv_owner *o, uint32_t nodes, struct csv_fh fh, uint64_t seq,
			   uint32_t flags)
{
	for (uint32_t node = 1; node <= CL_NODES_MAX; node++) {
		struct csv_osession *s = &o->sessions[node - 1];

		if (!(nodes & csv_node_bit(node)))
			continue;
		pthread_mutex_lock(&s->send_lock);
		if (s->sink.send)
			(void)s->sink.send(s->sink.arg, fh, seq, flags);
		pthread_mutex_unlock(&s->send_lock);
	}
}

int csv_owner_wait(struct csv_owner *o, const struct timespec *until)
{
	if (o->mode == OWNER_CLOSING)
		return -ESHUTDOWN;
	return -pthread_cond_timedwait(&o->cond, &o->lock, until);
}

/* Tells the nodes of a recall that has begun, and waits for their returns. Called without locks. */
static int recall_wait(struct csv_owner *o, struct csv_fh fh, uint32_t tell, uint64_t seq,
		       uint32_t except, uint32_t flags)
{
	struct timespec until = cl_now_after_ms(o->config.recall_ms);
	uint32_t missing = 0;
	int rc = 0;

	csv_owner_recall_send(o, tell, fh, seq, flags);
	pthread_mutex_lock(&o->lock);
	while (!rc && csv_layout_awaited(&o->layouts, fh, except))
		rc = csv_owner_wait(o, &until);
	if (rc == -ETIMEDOUT)
		missing = csv_layout_awaited(&o->layouts, fh, except);
	pthread_mutex_unlock(&o->lock);
	if (!rc)
		csv_owner_spare_free(o, fh);
	if (missing)
		o->config.unanswered(o->config.arg, missing, fh);
	return rc;
}

int csv_owner_recall(struct csv_owner *o, struct csv_fh fh, enum csv_recall_scope scope,
		     uint32_t except, uint32_t flags)
{
	uint32_t tell;
	uint64_t seq;
	int rc;

	pthread_mutex_lock(&o->lock);
	tell = csv_layout_recall_begin(&o->layouts, fh, scope, except, &seq);
	pthread_mutex_unlock(&o->lock);
	if (!seq)
		return 0;
	rc = recall_wait(o, fh, tell, seq, except, flags);
	csv_owner_change_end(o, fh, false);
	return rc;
}

int csv_owner_writable(struct csv_owner *o, struct csv_fh fh, bool edits)
{
	struct csv_ofile *f;
	int rc = csv_owner_file_get(o, fh, &f);

	if (rc)
		return rc;
	rc = csv_fs_writable(f->file);
	if (!rc && edits)
		rc = csv_fs_edited(f->file);
	csv_owner_file_put(o, f);
	return rc;
}

static int change_begin(struct csv_op_ctx *c, struct csv_fh fh, const struct csv_user *by, bool grows)
{
	struct csv_owner *o = c->o;
	/* An exclusive open takes two recalls at most. */
	struct timespec until = cl_now_after_ms(3 * o->config.recall_ms);
	enum csv_change what;
	uint32_t tell;
	uint64_t seq;
	int rc = 0;

	pthread_mutex_lock(&o->lock);
	while (!rc) {
		/* Fenced while it waited: it has come too late. */
		if (!o->sessions[c->peer->node - 1].up) {
			rc = -ESHUTDOWN;
			break;
		}
		what = grows ? csv_layout_grow_begin(&o->layouts, fh, &tell, &seq)
			     : csv_layout_change_begin(&o->layouts, fh, by, &tell, &seq);
		if (what == CSV_CHANGE_OK)
			break;
		if (what == CSV_CHANGE_WAIT)
			rc = csv_owner_wait(o, &until);
		else if (what == CSV_CHANGE_STALE)
			rc = -ESTALE;
		else
			rc = what == CSV_CHANGE_FULL ? -ENFILE : -ETXTBSY;
	}
	pthread_mutex_unlock(&o->lock);
	if (rc)
		return rc;
	rc = recall_wait(o, fh, tell, seq, by ? by->node : 0, 0);
	if (!rc) /* only now: a seal waits for the changes that have begun */
		rc = csv_owner_writable(o, fh, !grows && !(by && by->vm && by->vm[0]));
	if (rc)
		csv_owner_change_end(o, fh, false);
	return rc;
}

int csv_owner_change_begin(struct csv_op_ctx *c, struct csv_fh fh, const struct csv_user *by)
{
	return change_begin(c, fh, by, false);
}

int csv_owner_grow_begin(struct csv_op_ctx *c, struct csv_fh fh)
{
	return change_begin(c, fh, NULL, true);
}

void csv_owner_change_end(struct csv_owner *o, struct csv_fh fh, bool quiet)
{
	bool orphan;

	pthread_mutex_lock(&o->lock);
	orphan = csv_layout_recall_end(&o->layouts, fh, cl_now_ms(), quiet);
	pthread_cond_broadcast(&o->cond);
	pthread_mutex_unlock(&o->lock);
	if (orphan)
		csv_owner_file_gone(o, fh, true);
}

/* ---- leases ---- */

static void ignored_report(struct csv_owner *o, const struct csv_lease_change *change)
{
	char text[CSV_OWNER_TEXT];

	for (uint32_t node = 1; node <= CL_NODES_MAX; node++) {
		if (!(change->ignored & csv_node_bit(node)))
			continue;
		snprintf(text, sizeof(text),
			 "node %u did not return its lease on inode %llx; the lease has expired, and the node "
			 "caches no names or attributes for %u s",
			 node, (unsigned long long)change->fh.ino, CSV_LEASE_REFUSAL_MS / 1000);
		o->config.warn(o->config.arg, "lease-unanswered", text);
	}
}

/* Under lock.  Leases were recalled when the file got its writer or VM, and none was granted since. */
static uint32_t possible_holders(const struct csv_owner *o, struct csv_fh fh, uint32_t node)
{
	const struct csv_lfile *f = csv_layout_find(&o->layouts, fh);

	if (!f || !(f->writer || f->x_node))
		return UINT32_MAX;
	/* The reply that ends the writer's own lease may be on its way. */
	return f->x_node || f->writer == node ? 0 : csv_node_bit(f->writer);
}

int csv_owner_lease_recall(struct csv_owner *o, struct csv_fh fh, uint32_t node, uint64_t session,
			   struct csv_lease_change *ret_change)
{
	uint32_t nodes, wait_ms;
	int rc = 0;

	pthread_mutex_lock(&o->lock);
	nodes = possible_holders(o, fh, node);
	if (session && session == o->sessions[node - 1].number)
		nodes &= ~csv_node_bit(node);
	*ret_change = csv_leases_begin(&o->leases, fh, nodes, cl_now_ms());
	pthread_mutex_unlock(&o->lock);
	if (!nodes)
		return 0;
	csv_owner_recall_send(o, ret_change->awaited, fh, ret_change->version, CSV_RECALL_LEASE);
	pthread_mutex_lock(&o->lock);
	while (rc != -ESHUTDOWN && (wait_ms = csv_leases_wait_ms(&o->leases, ret_change, cl_now_ms()))) {
		const struct timespec until = cl_now_after_ms(wait_ms);

		rc = csv_owner_wait(o, &until);
	}
	pthread_mutex_unlock(&o->lock);
	ignored_report(o, ret_change);
	return rc == -ESHUTDOWN ? rc : 0;
}

void csv_owner_lease_end(struct csv_owner *o, const struct csv_lease_change *change)
{
	pthread_mutex_lock(&o->lock);
	csv_leases_end(&o->leases, change);
	pthread_mutex_unlock(&o->lock);
}

/* ---- returns ---- */

static void return_count(struct csv_owner *o, uint32_t node, struct csv_fh fh, uint64_t seq, bool lease)
{
	pthread_mutex_lock(&o->lock);
	if (lease)
		csv_leases_returned(&o->leases, fh, node, seq);
	else
		(void)csv_layout_returned(&o->layouts, fh, node, seq);
	pthread_cond_broadcast(&o->cond);
	pthread_mutex_unlock(&o->lock);
}

int csv_owner_returned(struct csv_owner *o, uint32_t node, struct csv_fh fh, uint64_t seq,
		       uint32_t flags)
{
	struct csv_lease_change change;
	const struct csv_lfile *l;
	struct csv_ofile *f;
	bool disk;
	int rc;

	if (!(flags & CSV_IO_WROTE) || !csv_owner_enter(o)) {
		return_count(o, node, fh, seq, flags & CSV_RECALL_LEASE);
		return 0;
	}
	pthread_mutex_lock(&o->lock);
	l = csv_layout_find(&o->layouts, fh);
	disk = l && l->x_node;
	pthread_mutex_unlock(&o->lock);
	rc = csv_owner_lease_recall(o, fh, node, 0, &change);
	/* The new time costs a write to the journal, and a VM may be paused between two nodes. */
	if (disk)
		return_count(o, node, fh, seq, false);
	if (!rc && !(rc = csv_owner_file_get(o, fh, &f))) {
		rc = csv_fs_writable(f->file) == -EPERM ? 0 : csv_fs_touch(f->file);
		csv_owner_file_put(o, f);
	}
	csv_owner_lease_end(o, &change);
	if (!disk)
		return_count(o, node, fh, seq, false);
	csv_owner_leave(o);
	return rc;
}
