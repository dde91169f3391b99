/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The owner role of an attached volume, and its end: own, release, down.  Verbs of one volume run
 * one at a time (vol->admin), except down, which waits for nobody.
 */
#include "csv/role.h"

#include "common/cl_ctl.h"
#include "common/cl_log.h"
#include "csv/client/client.h"
#include "csv/disk/disk.h"
#include "csv/multipath.h"
#include "csv/owner/owner.h"
#include "csv/rpc/buf.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

static void owner_changed(void *arg, const char *trouble)
{
	struct csv_vol *v = arg;

	if (trouble && !v->state.cut)
		csvd_down(v, trouble);
	else if (!trouble)
		cl_notice("volume %s: grace period ended", v->name);
}

static void owner_unanswered(void *arg, uint32_t nodes, struct csv_fh fh)
{
	struct csv_vol *v = arg;
	json_t *list = json_array();
	char names[CSVD_TEXT] = "", text[CSVD_TEXT + 96];
	size_t at = 0;

	pthread_mutex_lock(&v->d->lock);
	for (uint32_t n = 1; n <= CL_NODES_MAX; n++) {
		if (!(nodes & 1u << (n - 1)))
			continue;
		json_array_append_new(list, json_integer((json_int_t)n));
		at += (size_t)snprintf(names + at, sizeof(names) - at, "%s%s", at ? ", " : "",
				       v->d->members[n - 1].name);
	}
	pthread_mutex_unlock(&v->d->lock);
	snprintf(text, sizeof(text), "%s did not return a layout of inode %llx; an operation failed",
		 names, (unsigned long long)fh.ino);
	cl_warning("volume %s: %s", v->name, text);
	if (v->d->ctl)
		cl_ctl_event(v->d->ctl, json_pack("{s:s,s:s,s:o,s:I,s:s}", "event",
						  "recall-unanswered", "volume", v->name, "nodes",
						  list, "inode", (json_int_t)fh.ino, "reason",
						  text));
	else
		json_decref(list);
}

static void owner_warn(void *arg, const char *state, const char *text)
{
	struct csv_vol *v = arg;

	cl_warning("volume %s: %s", v->name, text);
	if (v->d->ctl)
		cl_ctl_event(v->d->ctl, json_pack("{s:s,s:s,s:s,s:s}", "event", "volume-warning", "volume",
						  v->name, "state", state, "reason", text));
}

static bool owner_at_r4(void *arg)
{
	return ((const struct csv_vol *)arg)->d->level >= CSVD_LEVEL_R4;
}

/* A share's loop device offers the command, whether or not its server can zero a range. */
static bool owner_write_same(void *arg)
{
	const struct csv_vol *v = arg;

	if (strncmp(v->device, "/dev/loop", strlen("/dev/loop")) == 0)
		return false;
	return owner_at_r4(arg) ? v->d->write_same : v->offload;
}

int csvd_grants(struct csv_vol *v, struct csv_grants *grants)
{
	struct csv_grants *old;
	int rc = 0;

	pthread_rwlock_rdlock(&v->owner_lock);
	if (v->owner)
		rc = csv_owner_grants_set(v->owner, grants);
	pthread_rwlock_unlock(&v->owner_lock);
	pthread_mutex_lock(&v->lock);
	old = v->grants;
	if (old && old->seq > grants->seq)
		old = grants;
	else
		v->grants = grants;
	pthread_mutex_unlock(&v->lock);
	free(old);
	return rc;
}

/*
 * Gives the owner the table before any node can reach it.  Not under vol->lock: the owner looks the
 * paths up in its file system.
 */
static int grants_give(struct csv_vol *v, struct csv_owner *o)
{
	struct csv_grants *copy = NULL;
	size_t bytes;
	bool some;
	int rc;

	pthread_mutex_lock(&v->lock);
	some = v->grants != NULL;
	bytes = some ? sizeof(*copy) + v->grants->count * sizeof(v->grants->vms[0]) : 0;
	copy = some ? malloc(bytes) : NULL;
	if (copy)
		memcpy(copy, v->grants, bytes);
	pthread_mutex_unlock(&v->lock);
	rc = copy ? csv_owner_grants_set(o, copy) : some ? -ENOMEM : 0;
	free(copy);
	return rc;
}

int csvd_own(struct csv_vol *v, uint64_t term, uint32_t members, bool fresh, char *error)
{
	struct csv_owner_config *c;
	struct csv_owner *o;
	int rc = 0;

	pthread_mutex_lock(&v->admin);
	if (v->owner) {
		if (v->state.term != term) {
			snprintf(error, CSVD_TEXT, "volume %s is owned by this node in term %llu",
				 v->name, (unsigned long long)v->state.term);
			rc = -EBUSY;
		}
		goto out;
	}
	if (v->state.down) {
		snprintf(error, CSVD_TEXT, "volume %s is down on this node: %s", v->name,
			 v->state.reason);
		rc = -ESHUTDOWN;
		goto out;
	}
	c = calloc(1, sizeof(*c));
	if (!c) {
		rc = -ENOMEM;
		goto out;
	}
	memcpy(c->volume, v->name, sizeof(c->volume));
	memcpy(c->uuid, v->uuid, sizeof(c->uuid));
	memcpy(c->device, v->via, sizeof(c->device));
	snprintf(c->data_device, sizeof(c->data_device), "/dev/dm-%u", minor(v->data_dev));
	c->node = v->d->node;
	c->prkey = v->prkey;
	c->term = term;
	c->members = members;
	c->fresh = fresh;
	c->offload = v->offload;
	c->write_same = owner_write_same;
	c->at_r4 = owner_at_r4;
	c->warn = owner_warn;
	c->changed = owner_changed;
	c->unanswered = owner_unanswered;
	c->arg = v;
	rc = csv_owner_start(c, &o, error);
	free(c);
	if (rc)
		goto out;
	rc = grants_give(v, o);
	if (rc) {
		(void)csv_owner_release(o, error);
		csv_owner_free(o);
		snprintf(error, CSVD_TEXT, "out of memory for the grant table");
		goto out;
	}
	pthread_rwlock_wrlock(&v->owner_lock);
	v->owner = o;
	pthread_rwlock_unlock(&v->owner_lock);
	csv_vol_owner_set(v, v->d->node, term, v->d->address);
out:
	pthread_mutex_unlock(&v->admin);
	return rc;
}

static int owner_end(struct csv_vol *v, char *error)
{
	struct csv_owner *o = v->owner;
	int rc = csv_owner_release(o, error);

	pthread_rwlock_wrlock(&v->owner_lock);
	v->owner = NULL;
	pthread_rwlock_unlock(&v->owner_lock);
	csv_owner_free(o);
	return rc;
}

int csvd_release(struct csv_vol *v, uint64_t term, char *error)
{
	int rc = 0;

	pthread_mutex_lock(&v->admin);
	if (!v->owner || v->state.term != term) {
		snprintf(error, CSVD_TEXT, "volume %s is not owned by this node in term %llu",
			 v->name, (unsigned long long)term);
		rc = -ENOENT;
	} else {
		csv_vol_input(v, CSV_IN_RELEASE, 1, 0, NULL);
		rc = owner_end(v, error);
		/* The verb `owner` will name the next one. */
		csv_vol_owner_set(v, 0, term, "");
		csv_vol_input(v, CSV_IN_RELEASE, 0, 0, NULL);
	}
	pthread_mutex_unlock(&v->admin);
	return rc;
}

void csvd_owner_abandon(struct csv_vol *v)
{
	pthread_rwlock_rdlock(&v->owner_lock);
	if (v->owner)
		csv_owner_abandon(v->owner);
	pthread_rwlock_unlock(&v->owner_lock);
}

void csvd_owner_drop(struct csv_vol *v)
{
	char error[CSVD_TEXT] = "";

	pthread_mutex_lock(&v->admin);
	if (v->owner)
		(void)owner_end(v, error);
	pthread_mutex_unlock(&v->admin);
}

static void *down_main(void *arg)
{
	csvd_owner_drop(arg);
	return NULL;
}

/* csvd_tick() tries again what fails. */
static void *data_down_main(void *arg)
{
	struct csv_vol *v = arg;
	int rc = csv_paths_down(v), data = csv_map_down(v->data_name);

	rc = rc ? rc : data;
	if (!rc || rc == -ENXIO)
		return NULL;
	cl_error("volume %s: device %s cannot be disabled: %s", v->name, v->data_name,
		 strerror(-rc));
	pthread_mutex_lock(&v->lock);
	v->data_cut_again = true;
	pthread_mutex_unlock(&v->lock);
	return NULL;
}

/* In a thread, since it may wait for I/O in flight. */
static void data_down(struct csv_vol *v)
{
	pthread_t t;

	if (!pthread_create(&t, NULL, data_down_main, v)) {
		pthread_detach(t);
		return;
	}
	pthread_mutex_lock(&v->lock);
	v->data_cut_again = true;
	pthread_mutex_unlock(&v->lock);
}

void csvd_down(struct csv_vol *v, const char *reason)
{
	pthread_t t;
	bool again;

	/*
	 * The volume's state does not tell: direct I/O that met the conflict first has set it
	 * already.
	 */
	pthread_mutex_lock(&v->lock);
	again = v->downed;
	v->downed = true;
	pthread_mutex_unlock(&v->lock);
	if (again)
		return;
	/* First the VMs, then the ways to the LUN, then everybody who waits. */
	csvd_disks_down(v);
	data_down(v);
	csv_vol_input(v, CSV_IN_DOWN, 0, 0, reason);
	csvd_owner_abandon(v);
	if (!pthread_create(&t, NULL, down_main, v))
		pthread_detach(t);
}

struct down_order {
	struct csv_vol *v;
	char reason[CSV_REASON_MAX];
};

static void *down_order_main(void *arg)
{
	struct down_order *order = arg;

	csvd_down(order->v, order->reason);
	free(order);
	return NULL;
}

void csvd_down_start(struct csv_vol *v, const char *reason)
{
	struct down_order *order;
	pthread_t t;
	bool again;

	pthread_mutex_lock(&v->lock);
	again = v->downed;
	pthread_mutex_unlock(&v->lock);
	order = again ? NULL : calloc(1, sizeof(*order));
	if (!order)
		return; /* the next I/O error, or clusterd's watch, will do it */
	order->v = v;
	snprintf(order->reason, sizeof(order->reason), "%s", reason);
	if (pthread_create(&t, NULL, down_order_main, order))
		free(order);
	else
		pthread_detach(t);
}

void csvd_tick(struct csvd *d)
{
	csvd_disks_tidy(d);
	for (struct csv_vol *v = csvd_vol_next(d, NULL); v; v = csvd_vol_next(d, v)) {
		bool cut, path;

		pthread_mutex_lock(&v->lock);
		cut = v->data_cut_again;
		v->data_cut_again = false;
		pthread_mutex_unlock(&v->lock);
		if (cut)
			data_down(v);
		path = csv_paths_tick(v);
		if (!v->state.path_lost || v->state.down)
			continue;
		/*
		 * The reservation is of type 8 (exclusive access, all registrants): only a
		 * registered node can read.  So the path and the key are back.  With several paths
		 * the read could block: their map is asked instead.
		 */
		if (v->paths ? path : pread(v->data_fd, csv_thread_buf(CSV_BUF_DATA), 4096, 0) == 4096)
			csv_vol_input(v, CSV_IN_PATH, 1, 0, NULL);
	}
}
