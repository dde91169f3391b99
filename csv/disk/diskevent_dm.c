/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What happens to active disks: the owner recalls one or changes, or the volume goes
 * down.  The owner or clusterd decides; this file notifies the VM.  A suspend may wait long
 * for I/O in flight: never call it with vol->lock held.
 *
 * The owner hears that a device was cut off only when device-mapper has confirmed it.  After an
 * error nothing is known: the disk still counts as active, the recall is not answered, and the
 * command is repeated.
 */
#include "csv/disk/disk_priv.h"

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"
#include "csv/client/client.h"
#include "csv/client/inode.h"
#include "csv/lib/libcsv.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Less than the owner's 60 s, so that a later recall does not queue behind an old one. */
#define PATIENCE_MS 50000u
#define NAP_US	    100000u

/* Naps and returns true while a failed command may be repeated. */
static bool patience(const struct csvd_disk *disk, uint64_t since_ms)
{
	uint32_t ms = disk->v->d->patience_ms;

	if (cl_now_ms() - since_ms >= (ms ? ms : PATIENCE_MS))
		return false;
	usleep(NAP_US);
	return true;
}

void csvd_disk_announce(struct csvd_disk *disk, int event, int fd)
{
	csvd_disk_notify fn;
	void *arg;

	pthread_mutex_lock(&disk->v->lock);
	fn = disk->notify;
	arg = disk->notify_arg;
	if (fn)
		fn(arg, disk, event, fd, disk->mode);
	pthread_mutex_unlock(&disk->v->lock);
}

/*
 * Under disk->dm: gives the device an error table, so that nobody waits on it for ever.
 * csvd_disks_tidy() repeats what fails.
 */
static int cut_off_locked(struct csvd_disk *disk)
{
	int rc;

	if (!disk->map[0])
		return 0;
	rc = csv_map_stop(disk->map);
	if (!rc)
		rc = csv_map_down(disk->map);
	rc = rc == -ENXIO ? 0 : rc;
	disk->version = 0;
	disk->cut = rc != 0;
	if (rc)
		cl_error("volume %s: device %s of VM %s cannot be disabled: %s", disk->v->name,
			 disk->map, disk->vm, strerror(-rc));
	return rc;
}

int csvd_disk_cut_off(struct csvd_disk *disk)
{
	int rc;

	pthread_mutex_lock(&disk->dm);
	rc = cut_off_locked(disk);
	pthread_mutex_unlock(&disk->dm);
	return rc;
}

static void inactive_set(struct csvd_disk *disk)
{
	pthread_mutex_lock(&disk->v->lock);
	disk->active = disk->held = false;
	pthread_mutex_unlock(&disk->v->lock);
}

void csvd_disk_cut_again(struct csvd_disk *disk)
{
	struct csv_vol *v = disk->v;
	bool downed;

	pthread_mutex_lock(&v->lock);
	downed = v->downed;
	pthread_mutex_unlock(&v->lock);
	pthread_mutex_lock(&disk->dm);
	if (disk->cut && (downed || !disk->held) && !cut_off_locked(disk) && downed)
		inactive_set(disk);
	pthread_mutex_unlock(&disk->dm);
}

/*
 * The recall does not wait for this: I/O held in the suspended device fails, and the VM is told
 * why.
 */
static void *displaced_main(void *arg)
{
	struct csvd_disk *disk = arg;
	struct csv_vol *v = disk->v;

	cl_notice("volume %s: %s of VM %s, generation %llu, was given to a higher generation",
		  v->name, disk->path, disk->vm, (unsigned long long)disk->generation);
	if (!disk->active) {
		(void)csvd_disk_cut_off(disk);
		csvd_disk_announce(disk, CSV_EVENT_DISPLACED, -1);
	}
	csvd_disk_put(disk);
	return NULL;
}

/* Under vol->lock: an active disk with that file and an older layout. */
static struct csvd_disk *recalled_find(struct csv_vol *v, struct csv_fh fh, uint64_t seq)
{
	struct csvd_disk *hit = NULL;

	for (struct csvd_disk *k = v->disks; k; k = k->next) {
		if (k->shared || !csv_fh_equal(k->inode->fh, fh))
			continue;
		if (seq > k->recall_seq)
			k->recall_seq = seq;
		if (k->active && k->seq < seq)
			hit = k;
	}
	return hit;
}

/*
 * Ends the disk's I/O in flight and lets none start: the owner waits for that, and this tries for
 * as long.
 */
static int recall_stop(struct csvd_disk *disk)
{
	uint64_t since_ms = cl_now_ms();
	int rc;

	do {
		pthread_mutex_lock(&disk->dm);
		rc = disk->map[0] ? csv_map_stop(disk->map) : 0;
		pthread_mutex_unlock(&disk->dm);
	} while (rc && patience(disk, since_ms));
	if (rc)
		cl_error("volume %s: device %s of VM %s cannot be suspended or disabled: %s; the "
			 "owner's recall is not answered", disk->v->name, disk->map, disk->vm,
			 strerror(-rc));
	return rc;
}

/* 1: one was cut off; 0: there is none (left); -errno. */
static int recall_one(struct csv_vol *v, struct csv_fh fh, uint64_t seq)
{
	struct csvd_disk *hit;
	bool mine = false;
	pthread_t t;
	int rc;

	pthread_mutex_lock(&v->lock);
	hit = recalled_find(v, fh, seq);
	if (hit)
		hit->users++;
	pthread_mutex_unlock(&v->lock);
	if (!hit)
		return 0;
	rc = recall_stop(hit);
	pthread_mutex_lock(&v->lock);
	if (!rc && hit->active && hit->seq < seq) {
		mine = true; /* and not another recall's of the same disk */
		hit->active = hit->held = false;
		hit->mode = CSV_DISK_NONE;
	}
	pthread_mutex_unlock(&v->lock);
	if (!mine)
		csvd_disk_put(hit);
	else if (pthread_create(&t, NULL, displaced_main, hit))
		(void)displaced_main(hit);
	else
		pthread_detach(t);
	return rc ? rc : 1;
}

int csvd_disks_recall(struct csv_vol *v, struct csv_fh fh, uint64_t seq)
{
	int rc, had = 0;

	while ((rc = recall_one(v, fh, seq)) > 0)
		had = 1;
	return rc ? rc : had;
}

/*
 * Under vol->lock: an active disk that the owner has not been told of over this connection.  Ends
 * with csvd_disk_put().
 */
static struct csvd_disk *untold(struct csv_vol *v)
{
	for (struct csvd_disk *k = v->disks; k; k = k->next) {
		if (k->told_link == v->link)
			continue;
		k->told_link = v->link;
		/* A new owner counts its recalls and the versions of its maps from the start. */
		k->recall_seq = 0;
		k->version = 0;
		if (!k->active && !k->pinned)
			continue;
		k->users++;
		return k;
	}
	return NULL;
}

static int reclaim_one(struct csv_vol *v, struct csvd_disk *k, struct csv_rpc_msg *m,
		       csv_caller call)
{
	struct csv_rpc_msg *r = m + 1;
	int rc;

	m->fh = k->inode->fh;
	m->generation = k->generation;
	m->flags = CSV_RECLAIM_OPEN | (k->shared ? CSV_RECLAIM_SHARED : CSV_RECLAIM_X) | (k->held ? CSV_RECLAIM_HELD : 0);
	snprintf(m->vm, sizeof(m->vm), "%s", k->vm);
	rc = call(v, CSV_OP_RECLAIM, m, r);
	if (rc == -ENOTCONN)
		return rc;
	pthread_mutex_lock(&v->lock);
	if (!rc)
		k->seq = r->seq;
	pthread_mutex_unlock(&v->lock);
	if (!rc)
		return 0;
	cl_error("volume %s: the owner rejected the reclaim of %s of VM %s: %s", v->name, k->path, k->vm,
		 strerror(-rc));
	/* While the device may still write, the owner must not hear that the reclaim is done. */
	rc = csvd_disk_cut_off(k);
	if (rc)
		return rc;
	pthread_mutex_lock(&v->lock);
	k->active = k->held = false;
	k->mode = CSV_DISK_NONE;
	pthread_mutex_unlock(&v->lock);
	csvd_disk_announce(k, CSV_EVENT_DISPLACED, -1);
	return 0;
}

/* The owner forgets pins when the reclaim is done.  The vmm's reads wait for the activation. */
static int unpin(struct csvd_disk *disk)
{
	int rc = 0;

	pthread_mutex_lock(&disk->dm);
	if (disk->pinned) {
		csvd_disk_announce(disk, CSV_EVENT_CHANGED, -1);
		rc = cut_off_locked(disk);
		disk->pinned = rc != 0;
	}
	pthread_mutex_unlock(&disk->dm);
	return rc;
}

int csvd_disks_reclaim(struct csv_vol *v, csv_caller call)
{
	CL_CLEANUP_FREE struct csv_rpc_msg *m = calloc(2, sizeof(*m));
	struct csvd_disk *k;
	int rc = m ? 0 : -ENOMEM;

	while (!rc) {
		pthread_mutex_lock(&v->lock);
		k = untold(v);
		pthread_mutex_unlock(&v->lock);
		if (!k)
			break;
		rc = unpin(k);
		if (!rc && k->active)
			rc = reclaim_one(v, k, m, call);
		csvd_disk_put(k);
	}
	return rc;
}

/*
 * The VM was told and stops on its own; this makes sure.  The disk counts as active until its
 * device is down.
 */
static void *down_thread(void *arg)
{
	struct csvd_disk *disk = arg;
	uint64_t since_ms = cl_now_ms();
	int rc;

	do {
		pthread_mutex_lock(&disk->dm);
		rc = disk->map[0] ? csv_map_down(disk->map) : 0;
		rc = rc == -ENXIO ? 0 : rc;
		disk->cut = rc != 0; /* csvd_disks_tidy() goes on when patience ends */
		pthread_mutex_unlock(&disk->dm);
	} while (rc && patience(disk, since_ms));
	if (!rc)
		inactive_set(disk);
	else
		cl_error("volume %s: device %s cannot be disabled: %s", disk->v->name, disk->map,
			 strerror(-rc));
	csvd_disk_put(disk);
	return NULL;
}

void csvd_disks_down(struct csv_vol *v)
{
	struct csvd_disk *k, *next;
	pthread_t t;

	/*
	 * First every VM is told, so that it stops on its own.  Then the devices go down, each in a
	 * thread of its own.
	 */
	pthread_mutex_lock(&v->lock);
	for (k = v->disks; k; k = k->next) {
		if (k->notify)
			k->notify(k->notify_arg, k, CSV_EVENT_FENCED, -1, k->mode);
		k->users++;
	}
	for (k = v->disks; k; k = next) {
		next = k->next;
		if (pthread_create(&t, NULL, down_thread, k) == 0) {
			pthread_detach(t);
			continue;
		}
		pthread_mutex_unlock(&v->lock);
		(void)down_thread(k);
		pthread_mutex_lock(&v->lock);
	}
	pthread_mutex_unlock(&v->lock);
}

void csvd_disks_displaced(struct csv_vol *v, const struct csv_inode *inode, const char *vm,
			  uint64_t generation)
{
	struct csvd_disk *k;

	pthread_mutex_lock(&v->lock);
	for (k = v->disks; k; k = k->next)
		if (k->inode == inode && k->active && !k->held && k->generation == generation &&
		    !strcmp(k->vm, vm))
			break;
	if (k) {
		k->active = false;
		k->mode = CSV_DISK_NONE;
		cl_notice("volume %s: %s of VM %s, generation %llu, was given to a higher "
			  "generation during redirected I/O", v->name, k->path, vm, (unsigned long long)generation);
		if (k->notify)
			k->notify(k->notify_arg, k, CSV_EVENT_DISPLACED, -1, k->mode);
	}
	pthread_mutex_unlock(&v->lock);
}
