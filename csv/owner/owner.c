/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Life of the owner role: term record, mount, grace, sessions, release.  Assumes that clusterd
 * names one owner per term and has fenced every node that it left out of `members`.  Checks the
 * first by compare and write of the record on the LUN, and never mounts before that.  See owner.h.
 */
#include "csv/owner/owner_priv.h"

#include "common/cl_log.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define UMOUNT_MS 30000
#define DRAIN_MS  20000u /* less than clusterd waits for member-gone */

/* ---- the term record ---- */

static int record_write(struct csv_owner *o, enum csv_term_state state, uint32_t clients)
{
	struct csv_term next, seen;
	bool atomic;
	int rc;

	next = o->record;
	next.state = state;
	next.clients = clients;
	rc = csv_lun_term_swap(o->lun, &o->record, &next, &seen, &atomic);
	if (!rc)
		o->record = next;
	return rc;
}

static int record_take(struct csv_owner *o, char *error)
{
	const struct csv_owner_config *c = &o->config;
	struct csv_term next, seen;
	bool atomic, mine;
	int rc;

	rc = csv_lun_term_read(o->lun, &o->record);
	if (rc) {
		snprintf(error, CSV_OWNER_TEXT, "term record of %s: %s", c->volume, strerror(-rc));
		return rc;
	}
	if (memcmp(o->record.volume_uuid, c->uuid, CL_UUID_BYTES)) {
		snprintf(error, CSV_OWNER_TEXT, "%s is the LUN of another volume", c->device);
		return -EBADMSG;
	}
	/* After a restart csvd owns what it owned before: same term, same key. */
	mine = o->record.term == c->term && o->record.owner == c->node &&
	       o->record.owner_key == c->prkey;
	if (!mine && o->record.term >= c->term) {
		snprintf(error, CSV_OWNER_TEXT,
			 "the term record of %s has term %llu of node %u; term %llu was requested", c->volume,
			 (unsigned long long)o->record.term, o->record.owner,
			 (unsigned long long)c->term);
		return -ESTALE;
	}
	if (!mine && c->fresh && o->record.state != CSV_TERM_RELEASED) {
		snprintf(error, CSV_OWNER_TEXT, "the term record of %s is %s by node %u, not released",
			 c->volume, csv_term_state_name(o->record.state), o->record.owner);
		return -EBUSY;
	}
	next = o->record;
	next.term = c->term;
	next.owner = c->node;
	next.owner_key = c->prkey;
	next.state = CSV_TERM_GRACE;
	rc = csv_lun_term_swap(o->lun, &o->record, &next, &seen, &atomic);
	if (rc) {
		snprintf(error, CSV_OWNER_TEXT, "cannot acquire the term record of %s: %s", c->volume,
			 rc == -ESTALE ? "another node changed the record" : strerror(-rc));
		return rc;
	}
	o->record = next;
	return 0;
}

/* Records the client on the LUN before it may hold anything (rule J4). */
static int client_note(struct csv_owner *o, uint32_t node)
{
	int rc = 0;

	pthread_mutex_lock(&o->lun_lock);
	if (!(o->record.clients & csv_node_bit(node)))
		rc = record_write(o, o->record.state, o->record.clients | csv_node_bit(node));
	pthread_mutex_unlock(&o->lun_lock);
	return rc;
}

/* ---- start and end ---- */

void csv_owner_free(struct csv_owner *o)
{
	for (unsigned i = 0; i < CL_NODES_MAX; i++)
		pthread_mutex_destroy(&o->sessions[i].send_lock);
	pthread_mutex_destroy(&o->lun_lock);
	pthread_mutex_destroy(&o->ns_lock);
	pthread_mutex_destroy(&o->lock);
	pthread_cond_destroy(&o->cond);
	csv_offload_free(o->offload);
	csv_lun_close(o->lun);
	csv_locks_free(&o->locks);
	free(o->grants);
	free(o->files);
	free(o);
}

static void orphan_check(void *arg, struct csv_fh fh)
{
	struct csv_owner *o = arg;
	struct csv_lfile *f;

	pthread_mutex_lock(&o->lock);
	f = csv_layout_find(&o->layouts, fh);
	if (f)
		f->orphan = true;
	pthread_mutex_unlock(&o->lock);
	if (!f)
		(void)csv_fs_orphan_delete(o->fs, fh);
}

/* Everybody has reclaimed (S9). Called without locks. */
static void grace_end(struct csv_owner *o)
{
	struct csv_attr orphans;
	int rc;

	pthread_mutex_lock(&o->ns_lock);
	rc = csv_fs_orphan_each(o->fs, orphan_check, o);
	if (rc)
		cl_warning("volume %s: cannot read .holdfast/orphan: %s", o->config.volume,
			   strerror(-rc));
	if (!csv_fs_resolve(o->fs, ".holdfast/orphan", &orphans))
		o->orphans = orphans.fh;
	pthread_mutex_unlock(&o->ns_lock);
	pthread_mutex_lock(&o->lun_lock);
	rc = record_write(o, CSV_TERM_ACTIVE, o->record.clients);
	pthread_mutex_unlock(&o->lun_lock);
	if (rc) {
		o->config.changed(o->config.arg, strerror(-rc));
		return;
	}
	pthread_mutex_lock(&o->lock);
	if (o->mode == OWNER_GRACE)
		o->mode = OWNER_ACTIVE;
	pthread_cond_broadcast(&o->cond);
	pthread_mutex_unlock(&o->lock);
	o->config.changed(o->config.arg, NULL);
}

int csv_owner_start(const struct csv_owner_config *config, struct csv_owner **ret_owner,
		    char *error)
{
	uint64_t start_ms = cl_now_ms(), taken_ms;
	struct csv_owner *o = calloc(1, sizeof(*o));
	pthread_condattr_t attr;
	bool at_once;
	int rc;

	if (!o)
		return -ENOMEM;
	o->config = *config;
	if (!o->config.recall_ms)
		o->config.recall_ms = OWNER_RECALL_MS;
	o->files = calloc(OWNER_FILES_MIN, sizeof(*o->files));
	pthread_mutex_init(&o->lun_lock, NULL);
	pthread_mutex_init(&o->ns_lock, NULL);
	pthread_mutex_init(&o->lock, NULL);
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&o->cond, &attr);
	for (unsigned i = 0; i < CL_NODES_MAX; i++)
		pthread_mutex_init(&o->sessions[i].send_lock, NULL);
	rc = o->files ? csv_lun_open(config->device, &o->lun, error) : -ENOMEM;
	if (rc)
		goto fail;
	csv_layouts_init(&o->layouts, o->files, OWNER_FILES_MIN);
	o->layouts.base = config->term << 40 ^ cl_now_ns();
	csv_replay_init(&o->replay);
	csv_leases_init(&o->leases, config->members, start_ms);
	rc = record_take(o, error);
	if (rc)
		goto fail;
	taken_ms = cl_now_ms();
	o->offload = csv_offload_new(&o->config, o->lun);
	rc = csv_fs_mount(csv_offload_device(o->offload, config->data_device), &o->fs, error);
	if (rc)
		goto fail;
	cl_notice("volume %s: mounted in term %llu: record %llu ms, mount %llu ms", config->volume,
		  (unsigned long long)config->term, (unsigned long long)(taken_ms - start_ms),
		  (unsigned long long)(cl_now_ms() - taken_ms));
	/* A client that is no longer a member was fenced: its layouts ended with its key. */
	o->awaited = o->record.clients & config->members;
	o->mode = OWNER_GRACE;
	o->root = csv_fs_root_fh(o->fs);
	pthread_mutex_lock(&o->lun_lock);
	if (o->record.clients != o->awaited)
		rc = record_write(o, CSV_TERM_GRACE, o->awaited);
	pthread_mutex_unlock(&o->lun_lock);
	if (rc) {
		snprintf(error, CSV_OWNER_TEXT, "term record of %s: %s", config->volume,
			 strerror(-rc));
		(void)csv_fs_umount(o->fs, UMOUNT_MS);
		goto fail;
	}
	at_once = !o->awaited;
	*ret_owner = o;
	if (at_once)
		grace_end(o);
	return 0;
fail:
	csv_owner_free(o);
	return rc;
}

void csv_owner_files_forget(struct csv_owner *o)
{
	for (unsigned i = 0; i < OWNER_BUCKETS; i++) {
		while (o->buckets[i]) {
			struct csv_ofile *f = o->buckets[i];

			o->buckets[i] = f->next;
			csv_fs_file_close(f->file);
			pthread_rwlock_destroy(&f->io);
			free(f);
		}
	}
}

void csv_owner_abandon(struct csv_owner *o)
{
	pthread_mutex_lock(&o->lock);
	o->mode = OWNER_CLOSING;
	o->abandoned = true;
	pthread_cond_broadcast(&o->cond);
	pthread_mutex_unlock(&o->lock);
}

int csv_owner_release(struct csv_owner *o, char *error)
{
	uint64_t start_ms = cl_now_ms(), drained_ms, unmounted_ms;
	uint32_t users;
	bool abandoned;
	int rc, rc2;

	pthread_mutex_lock(&o->lock);
	o->mode = OWNER_CLOSING;
	abandoned = o->abandoned;
	pthread_cond_broadcast(&o->cond);
	while (o->inside)
		pthread_cond_wait(&o->cond, &o->lock);
	o->unmounting = true;
	/* A node that has not reclaimed yet may still hold what an earlier owner granted. */
	users = csv_layout_users(&o->layouts) | csv_locks_nodes(&o->locks) | o->awaited;
	pthread_mutex_unlock(&o->lock);
	drained_ms = cl_now_ms();
	csv_owner_files_forget(o);
	rc = csv_fs_sync(o->fs);
	rc2 = csv_fs_umount(o->fs, UMOUNT_MS);
	unmounted_ms = cl_now_ms();
	if (rc || rc2)
		snprintf(error, CSV_OWNER_TEXT, "umount of %s: %s", o->config.volume,
			 strerror(rc ? -rc : -rc2));
	if (!rc)
		rc = rc2;
	if (!rc && !abandoned) {
		/* The next grace need only wait for nodes that have something open. */
		pthread_mutex_lock(&o->lun_lock);
		rc = record_write(o, CSV_TERM_RELEASED, users);
		pthread_mutex_unlock(&o->lun_lock);
		if (rc)
			snprintf(error, CSV_OWNER_TEXT, "term record of %s: %s", o->config.volume,
				 strerror(-rc));
	}
	cl_notice("volume %s: released in %llu ms: drain %llu, sync and unmount %llu",
		  o->config.volume, (unsigned long long)(cl_now_ms() - start_ms),
		  (unsigned long long)(drained_ms - start_ms),
		  (unsigned long long)(unmounted_ms - drained_ms));
	return rc;
}

/* ---- sessions ---- */

struct gone_list {
	struct csv_owner *o;
	struct csv_fh fh[64];
	unsigned n;
};

static void gone_add(void *arg, struct csv_fh fh)
{
	struct gone_list *g = arg;

	/* What does not fit stays in the hidden folder until the next grace deletes it. */
	if (g->n < CL_ARRAY_LEN(g->fh))
		g->fh[g->n++] = fh;
}

/* Under lock: it owns the volume in that term, and serves. */
static bool serves(const struct csv_owner *o, uint64_t term)
{
	return o->mode != OWNER_CLOSING && term == o->config.term;
}

/*
 * Under lock: waits for the session's operations, which could otherwise take effect after what
 * comes next.  0 or -EBUSY.
 */
static int session_drain(struct csv_owner *o, const struct csv_osession *s)
{
	struct timespec until =
		cl_now_after_ms(o->config.recall_ms < DRAIN_MS ? o->config.recall_ms : DRAIN_MS);

	while (s->inside)
		if (csv_owner_wait(o, &until))
			return -EBUSY;
	return 0;
}

/* Under lock. */
static int32_t session_begin(struct csv_owner *o, const struct csv_peer *peer, uint64_t key,
			     uint64_t term, unsigned evictions)
{
	struct csv_osession *s = &o->sessions[peer->node - 1];

	/*
	 * An operation of the node's previous csvd may be under way: it could overwrite what the
	 * new one writes.
	 */
	if (s->instance != peer->instance) {
		s->up = false;
		if (session_drain(o, s))
			return CSV_STATUS_MOVED;
	}
	if (!serves(o, term))
		return CSV_STATUS_MOVED;
	if (s->gone && key == s->key)
		return -EACCES;
	if (s->evictions_begun != evictions)
		return CSV_STATUS_MOVED;
	for (unsigned i = 0; i < CSV_RPC_SLOTS && s->instance != peer->instance; i++)
		s->interrupted[i] = 0;
	if (s->instance != peer->instance) {
		csv_locks_node_gone(&o->locks, peer->node);
		s->number = 0;
	}
	csv_leases_hello(&o->leases, peer->node);
	s->instance = peer->instance;
	s->key = key;
	s->gone = false;
	s->up = true;
	s->reclaimed = false;
	csv_replay_client(&o->replay, peer->node, peer->instance);
	csv_layout_session_begin(&o->layouts, peer->node);
	return 0;
}

int32_t csv_owner_hello(struct csv_owner *o, const struct csv_peer *peer, uint64_t key,
			uint64_t term, const struct csv_recall_sink *sink, bool *ret_active)
{
	struct csv_osession *s;
	int32_t status = 0;
	unsigned evictions;

	if (peer->node < 1 || peer->node > CL_NODES_MAX)
		return -EINVAL;
	s = &o->sessions[peer->node - 1];
	pthread_mutex_lock(&o->lock);
	evictions = s->evictions_ended;
	if (s->gone && key == s->key)
		status = -EACCES;
	else if (!serves(o, term) || (!sink && (!s->up || s->instance != peer->instance)))
		status = CSV_STATUS_MOVED;
	/* So that no release writes the record at the same time. */
	if (!status)
		o->inside++;
	*ret_active = o->mode == OWNER_ACTIVE;
	pthread_mutex_unlock(&o->lock);
	if (status)
		return status;
	if (sink && client_note(o, peer->node))
		status = CSV_STATUS_MOVED;
	pthread_mutex_lock(&o->lock);
	if (!status && sink)
		status = session_begin(o, peer, key, term, evictions);
	*ret_active = o->mode == OWNER_ACTIVE;
	pthread_mutex_unlock(&o->lock);
	if (!status && sink) {
		pthread_mutex_lock(&s->send_lock);
		s->sink = *sink;
		pthread_mutex_unlock(&s->send_lock);
	}
	csv_owner_leave(o);
	return status;
}

void csv_owner_reclaim_done(struct csv_owner *o, uint32_t node)
{
	struct gone_list gone = { .o = o };
	bool end;

	/* The caller has entered. */
	pthread_mutex_lock(&o->lock);
	csv_layout_session_end(&o->layouts, node, gone_add, &gone);
	o->sessions[node - 1].reclaimed = true;
	end = o->mode == OWNER_GRACE && o->awaited && !(o->awaited &= ~csv_node_bit(node));
	pthread_cond_broadcast(&o->cond);
	pthread_mutex_unlock(&o->lock);
	for (unsigned i = 0; i < gone.n; i++)
		csv_owner_file_gone(o, gone.fh[i], true);
	if (end)
		grace_end(o);
	/*
	 * Repeats the recalls that it missed while it was away.  Only disks can still hold
	 * something.
	 */
	for (size_t i = 0, capacity = OWNER_FILES_MIN; i < capacity; i++) {
		struct csv_fh fh;
		uint64_t seq;
		bool again;

		pthread_mutex_lock(&o->lock);
		if (capacity != o->layouts.capacity) { /* the entries were rehashed */
			capacity = o->layouts.capacity;
			i = 0;
		}
		fh = o->files[i].fh;
		seq = o->files[i].seq;
		again = o->files[i].used && (o->files[i].recalled & csv_node_bit(node));
		pthread_mutex_unlock(&o->lock);
		if (again)
			csv_owner_recall_send(o, csv_node_bit(node), fh, seq, CSV_RECALL_DISPLACED);
	}
}

/*
 * Under lock, which is released meanwhile: frees what a fenced node had, and deletes orphans that
 * nobody else has open.
 */
static void node_sweep(struct csv_owner *o, uint32_t node, bool *ret_end)
{
	struct gone_list gone = { .o = o };

	csv_layout_node_gone(&o->layouts, node, gone_add, &gone);
	*ret_end = o->mode == OWNER_GRACE && o->awaited && !(o->awaited &= ~csv_node_bit(node));
	pthread_cond_broadcast(&o->cond);
	pthread_mutex_unlock(&o->lock);
	for (unsigned i = 0; i < gone.n; i++)
		csv_owner_file_gone(o, gone.fh[i], true);
	pthread_mutex_lock(&o->lock);
}

int csv_owner_member_gone(struct csv_owner *o, uint32_t node, uint64_t last_key)
{
	struct csv_osession *s = &o->sessions[node - 1];
	bool end, late_end = false;
	int rc;

	if (!csv_owner_enter(o))
		return 0; /* the whole owner is draining */
	pthread_mutex_lock(&o->lock);
	if (s->key > last_key) {
		pthread_mutex_unlock(&o->lock);
		csv_owner_leave(o);
		return 0;
	}
	s->evictions_begun++;
	s->up = false;
	s->gone = true;
	/*
	 * Once now, since others wait for its returns, and once after the drain, for what it was
	 * granted meanwhile.
	 */
	node_sweep(o, node, &end);
	rc = session_drain(o, s);
	if (!rc) {
		/* Not before: a write of the node could land under the next holder's lock. */
		csv_locks_node_gone(&o->locks, node);
		node_sweep(o, node, &late_end);
	}
	pthread_mutex_unlock(&o->lock);
	pthread_mutex_lock(&o->lun_lock);
	if (!rc && o->record.clients & csv_node_bit(node))
		(void)record_write(o, o->record.state, o->record.clients & ~csv_node_bit(node));
	pthread_mutex_unlock(&o->lun_lock);
	pthread_mutex_lock(&o->lock);
	s->evictions_ended++;
	pthread_mutex_unlock(&o->lock);
	if (end || late_end)
		grace_end(o);
	if (rc)
		cl_warning(
			"volume %s: an operation of fenced node %u is still in progress",
			o->config.volume, node);
	csv_owner_leave(o);
	return rc;
}

/* ---- status ---- */

int csv_owner_grow(struct csv_owner *o)
{
	int rc = -ESHUTDOWN;

	if (csv_owner_enter(o)) {
		rc = csv_offload_resize(o->offload);
		rc = rc ? rc : csv_fs_expand(o->fs);
		csv_owner_leave(o);
	}
	return rc;
}

int csv_owner_trim(struct csv_owner *o, unsigned part)
{
	int rc = -EAGAIN;

	if (o->mode == OWNER_ACTIVE && csv_owner_enter(o)) {
		rc = csv_fs_trim(o->fs, part);
		csv_owner_leave(o);
	}
	return rc;
}

json_t *csv_owner_offload(struct csv_owner *o)
{
	return csv_offload_status(o->offload);
}

uint32_t csv_owner_awaited(struct csv_owner *o)
{
	uint32_t awaited;

	pthread_mutex_lock(&o->lock);
	awaited = o->awaited;
	pthread_mutex_unlock(&o->lock);
	return awaited;
}

json_t *csv_owner_status(struct csv_owner *o)
{
	static const char *const modes[] = { "grace", "active", "closing" };
	json_t *files = json_array(), *wait = json_array();
	json_t *st;

	pthread_mutex_lock(&o->lock);
	for (uint32_t n = 1; n <= CL_NODES_MAX; n++)
		if (o->awaited & csv_node_bit(n))
			json_array_append_new(wait, json_integer(n));
	for (size_t i = 0; i < o->layouts.capacity; i++) {
		const struct csv_lfile *f = &o->files[i];

		if (!f->used)
			continue;
		json_array_append_new(
			files, json_pack("{s:I,s:i,s:i,s:i,s:i,s:b,s:i,s:I,s:s}", "ino",
					 (json_int_t)f->fh.ino, "opens", (int)f->opens, "readers",
					 (int)f->readers, "writer", (int)f->writer, "recalled",
					 (int)f->recalled, "orphan", f->orphan, "exclusive",
					 (int)f->x_node, "generation",
					 (json_int_t)(f->x_node ? f->x_generation : 0), "vm",
					 f->x_node ? f->x_vm : ""));
	}
	st = json_pack("{s:s,s:I,s:o,s:o}", "state", modes[o->mode], "term",
		       (json_int_t)o->config.term, "awaited", wait, "files", files);
	pthread_mutex_unlock(&o->lock);
	return st;
}
