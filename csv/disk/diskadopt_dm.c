/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Disks that outlive a csvd or a vmm.  The journal tells which ones a killed csvd left.  They are
 * kept for the vmm that proves by its secret that they are its own; what nobody uses any more is
 * closed.
 */
#include "csv/disk/disk_priv.h"

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "csv/client/client.h"
#include "csv/client/inode.h"
#include "csv/disk/diskjournal.h"
#include "csv/lib/libcsv.h"
#include "csv/lun/lun.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

unsigned csvd_disks_users(struct csv_vol *v, char *ret_text, size_t cap_bytes)
{
	size_t at = 0;
	unsigned n = 0;

	ret_text[0] = 0;
	pthread_mutex_lock(&v->lock);
	for (const struct csvd_disk *k = v->disks; k; k = k->next) {
		n++;
		if (at < cap_bytes)
			at += (size_t)snprintf(ret_text + at, cap_bytes - at, "%sVM %s",
					       at ? ", " : "", k->vm);
	}
	pthread_mutex_unlock(&v->lock);
	return n;
}

json_t *csvd_disks_status(struct csv_vol *v)
{
	static const char *const modes[] = {"prepared", "direct", "redirected"};
	json_t *list = json_array();

	pthread_mutex_lock(&v->lock);
	for (const struct csvd_disk *k = v->disks; k; k = k->next)
		json_array_append_new(list, json_pack("{s:s,s:s,s:I,s:s,s:b,s:s,s:I}", "path", k->path,
						      "vm", k->vm, "generation",
						      (json_int_t)k->generation, "mode",
						      modes[k->mode], "active", k->active, "map",
						      k->map, "size", (json_int_t)k->size));
	pthread_mutex_unlock(&v->lock);
	return list;
}

struct adoption {
	struct csv_vol *v;
	char *error; /* CSVD_TEXT bytes */
};

static int adopt_fail(const struct adoption *a, int rc, const char *what, const char *name)
{
	snprintf(a->error, CSVD_TEXT, "%s %.300s: %s", what, name, strerror(-rc));
	return rc;
}

/* Nobody uses it: removes the device, and then the entry. */
static int adopt_drop(const struct adoption *a, const struct csv_diskjournal *j)
{
	int rc = j->map[0] ? csv_map_remove(j->map, true) : 0;

	if (rc && rc != -ENXIO)
		return adopt_fail(a, rc, "device", j->map);
	csv_diskjournal_remove_name(a->v->d, j->name);
	return 0;
}

static struct csvd_disk *adopted_new(struct csv_vol *v, const struct csv_diskjournal *j)
{
	struct csvd_disk *disk = calloc(1, sizeof(*disk));

	if (!disk)
		return NULL;
	disk->v = v;
	disk->pidfd = -1;
	pthread_mutex_init(&disk->dm, NULL);
	pthread_mutex_init(&disk->changing, NULL);
	snprintf(disk->path, sizeof(disk->path), "%s", j->path);
	snprintf(disk->vm, sizeof(disk->vm), "%s", j->vm);
	snprintf(disk->secret, sizeof(disk->secret), "%s", j->secret);
	snprintf(disk->journal, sizeof(disk->journal), "%s", j->name);
	disk->generation = j->generation;
	disk->shared = j->shared;
	disk->pid = j->pid;
	disk->pid_start = j->pid_start;
	disk->active = disk->adopted = true;
	disk->mode = CSV_DISK_REDIRECTED;
	disk->inode = csv_inode_get(v, j->fh, 1);
	if (!disk->inode) {
		csvd_disk_free(disk);
		return NULL;
	}
	return disk;
}

/*
 * A disk with a working device is in use while somebody has that device open, whatever became of
 * the process in the journal.  A disk without one (none was made, or its table is "error") is
 * redirected, and in use while the process lives.  Whether the generation may go on is decided by
 * the owner, at the reclaim.
 */
static int adopt_one(void *arg, const struct csv_diskjournal *j)
{
	const struct adoption *a = arg;
	struct csv_map_info info = {0};
	struct csv_vol *v = a->v;
	struct csvd_disk *disk;
	int rc, pidfd = -1;
	bool direct;

	if (strcmp(j->volume, v->name))
		return 0;
	rc = j->map[0] ? csv_map_info(j->map, &info) : -ENXIO;
	if (rc && rc != -ENXIO)
		return adopt_fail(a, rc, "device", j->map);
	direct = !rc && !info.is_down;
	rc = csv_proc_look(j->pid, j->pid_start, &pidfd);
	if (rc == -ENODATA)
		rc = 0; /* an entry of an older csvd, which knew no disks without a device */
	if (rc < 0)
		return adopt_fail(a, rc, "the process of VM", j->vm);
	if (direct ? !info.open_count : !rc) {
		if (pidfd >= 0)
			close(pidfd);
		return adopt_drop(a, j);
	}
	disk = adopted_new(v, j);
	if (!disk) {
		if (pidfd >= 0)
			close(pidfd);
		return adopt_fail(a, -ENOMEM, "disk", j->path);
	}
	disk->pidfd = pidfd;
	disk->size = direct ? info.size_bytes : j->size;
	if (direct) {
		snprintf(disk->map, sizeof(disk->map), "%s", j->map);
		disk->held = true;
		disk->mode = CSV_DISK_DIRECT;
	} else if (info.name[0]) {
		snprintf(disk->map, sizeof(disk->map), "%s", j->map);
	}
	pthread_mutex_lock(&v->lock);
	disk->inode->opens++;
	disk->inode->opened = true;
	v->n_opens++;
	disk->next = v->disks;
	v->disks = disk;
	pthread_mutex_unlock(&v->lock);
	cl_notice("volume %s: %s of VM %s taken over from the previous csvd, %s", v->name, disk->path,
		  disk->vm, direct ? "direct" : "redirected");
	return 0;
}

static bool map_known(const struct csv_vol *v, const char *map)
{
	for (const struct csvd_disk *k = v->disks; k; k = k->next)
		if (!strcmp(k->map, map))
			return true;
	return false;
}

/*
 * Puts down the devices of disks that no journal entry names, open or not: nobody will reclaim
 * them, so nothing may be written through them.
 */
static int strays_down(const struct adoption *a)
{
	CL_CLEANUP_FREE struct csv_map_info *list = NULL;
	char uuid[CSV_LUN_UUID_TEXT], prefix[CSV_LUN_UUID_TEXT + 8], segment[CSV_LUN_UUID_TEXT + 16];
	struct csv_vol *v = a->v;
	size_t n = 0;
	int rc = csv_map_list(&list, &n);

	if (rc)
		return adopt_fail(a, rc, "devices of volume", v->name);
	csv_uuid_format(v->uuid, uuid);
	snprintf(prefix, sizeof(prefix), "disk-%s-", uuid);
	snprintf(segment, sizeof(segment), "segment-%s-", uuid);
	for (size_t i = 0; i < n; i++) {
		if (!strncmp(list[i].uuid, segment, strlen(segment))) /* csvd may have died while making it */
			(void)csv_map_remove_deferred(list[i].name);
		if (strncmp(list[i].uuid, prefix, strlen(prefix)) || map_known(v, list[i].name))
			continue;
		cl_warning("volume %s: device %s is not in the journal; removing the device", v->name, list[i].name);
		rc = csv_map_remove(list[i].name, true);
		if (rc && rc != -ENXIO)
			return adopt_fail(a, rc, "device", list[i].name);
	}
	return 0;
}

int csvd_disks_adopt(struct csv_vol *v, char *error)
{
	struct adoption a = {v, error};
	int rc;

	error[0] = 0;
	rc = csv_diskjournal_each(v->d, adopt_one, &a);
	if (rc && !error[0])
		(void)adopt_fail(&a, rc, "journal of disks in", v->d->run_dir);
	return rc ? rc : strays_down(&a);
}

void csvd_disks_free(struct csv_vol *v)
{
	struct csvd_disk *k;

	while ((k = v->disks)) {
		v->disks = k->next;
		csvd_disk_free(k);
	}
}

struct csvd_disk *csvd_disk_claim(struct csvd *d, const char *volume, const char *path,
				  const char *vm, const char *secret)
{
	struct csv_vol *v = csvd_vol_find(d, volume);
	struct csvd_disk *k;

	if (!v)
		return NULL;
	pthread_mutex_lock(&v->lock);
	for (k = v->disks; k; k = k->next)
		if (k->adopted && !strcmp(k->path, path) && !strcmp(k->vm, vm) &&
		    !strcmp(k->secret, secret))
			break;
	if (k)
		k->adopted = false;
	pthread_mutex_unlock(&v->lock);
	return k;
}

bool csvd_disk_secret_known(struct csvd *d, const char *vm, const char *secret)
{
	bool known = false;

	if (!secret[0])
		return false;
	pthread_mutex_lock(&d->lock);
	for (struct csv_vol *v = d->vols; v && !known; v = v->next) {
		pthread_mutex_lock(&v->lock);
		for (const struct csvd_disk *k = v->disks; k && !known; k = k->next)
			known = !strcmp(k->vm, vm) && !strcmp(k->secret, secret);
		pthread_mutex_unlock(&v->lock);
	}
	pthread_mutex_unlock(&d->lock);
	return known;
}

void csvd_disk_unclaim(struct csvd_disk *disk)
{
	pthread_mutex_lock(&disk->v->lock);
	disk->notify = NULL;
	disk->adopted = true;
	pthread_mutex_unlock(&disk->v->lock);
}

int csvd_disk_size_ask(struct csvd_disk *disk, int timeout_ms)
{
	CL_CLEANUP_FREE struct csv_rpc_msg *m = disk->size ? NULL : calloc(2, sizeof(*m));
	int rc;

	if (disk->size)
		return 0;
	if (!m)
		return -ENOMEM;
	m->fh = disk->inode->fh;
	rc = csv_call_timeout(disk->v, CSV_OP_GETATTR, m, m + 1, timeout_ms);
	disk->size = rc ? 0 : m[1].attr.size;
	return rc;
}

/* True only if the vmm is known to be gone. */
static bool process_gone(const struct csvd_disk *k)
{
	struct pollfd p = {.fd = k->pidfd, .events = POLLIN};
	int rc;

	if (k->pidfd >= 0)
		return poll(&p, 1, 0) == 1;
	rc = csv_proc_look(k->pid, k->pid_start, NULL);
	/* An older csvd's entry names no process: its device alone tells. */
	return rc == 0 || (rc == -ENODATA && k->map[0]);
}

/* Under vol->lock: nobody can do I/O on it any more. */
static bool disk_idle(const struct csvd_disk *k)
{
	struct csv_map_info info;
	int rc;

	/* As in adopt_one(): a vmm that closes a direct disk between two sessions cannot report it. */
	if (!k->adopted || (!(k->held && k->map[0]) && !process_gone(k)))
		return false;
	rc = k->map[0] ? csv_map_info(k->map, &info) : -ENXIO;
	return rc == -ENXIO || (!rc && !info.open_count);
}

static struct csvd_disk *cut_find(struct csv_vol *v)
{
	struct csvd_disk *k;

	pthread_mutex_lock(&v->lock);
	for (k = v->disks; k && !k->cut; k = k->next)
		;
	if (k)
		k->users++;
	pthread_mutex_unlock(&v->lock);
	return k;
}

static void *close_main(void *arg)
{
	csvd_disk_close(arg);
	return NULL;
}

/* False if no disk is idle, or if it cannot be closed now. */
static bool idle_close(struct csv_vol *v)
{
	struct csvd_disk *idle = NULL;
	pthread_t t;

	pthread_mutex_lock(&v->lock);
	for (struct csvd_disk *k = v->disks; k && !idle; k = k->next)
		if (disk_idle(k))
			idle = k;
	if (idle)
		idle->adopted = false;
	pthread_mutex_unlock(&v->lock);
	if (!idle)
		return false;
	/* In a thread: the volume may be without an owner for long. */
	if (pthread_create(&t, NULL, close_main, idle)) {
		csvd_disk_unclaim(idle);
		return false;
	}
	pthread_detach(t);
	return true;
}

static size_t adopted_count(struct csv_vol *v)
{
	size_t n = 0;

	pthread_mutex_lock(&v->lock);
	for (const struct csvd_disk *k = v->disks; k; k = k->next)
		n += k->adopted;
	pthread_mutex_unlock(&v->lock);
	return n;
}

void csvd_disks_tidy(struct csvd *d)
{
	for (struct csv_vol *v = csvd_vol_next(d, NULL); v; v = csvd_vol_next(d, v)) {
		struct csvd_disk *cut = cut_find(v);
		/* Bounded, because a disk whose close fails becomes idle again. */
		size_t left = adopted_count(v);

		if (cut) {
			csvd_disk_cut_again(cut);
			csvd_disk_put(cut);
		}
		while (left && idle_close(v))
			left--;
	}
}
