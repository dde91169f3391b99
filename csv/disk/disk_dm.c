/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Disks of VMs: a device-mapper device of exactly the file's extents, active only while the owner
 * has admitted this VM's generation.
 *
 *   prepare   the owner opens and maps the file; the device is made and left suspended
 *   activate  the owner admits the generation (and has cut off a lower one); the device is resumed
 *   recalled  the device is suspended, which ends its I/O in flight, and becomes an error table
 *
 * The device is not touched when the owner changes: nobody can change the map of a file while no owner serves, and the
 * next one first hears from every client what it holds (docs/design/volumes.md#owner-change).
 */
#include "csv/disk/disk_priv.h"

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"
#include "csv/client/client.h"
#include "csv/client/inode.h"
#include "csv/disk/diskjournal.h"
#include "csv/lib/libcsv.h"
#include "csv/lun/lun.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static unsigned map_serial;

static void map_drop(struct csvd_disk *disk)
{
	if (!disk->map[0])
		return;
	(void)csv_map_remove(disk->map, true);
	disk->map[0] = 0;
	disk->version = 0;
}

static void name_make(const struct csvd_disk *disk, char ret[CSV_MAP_NAME_MAX])
{
	struct csv_vol *v = disk->v;

	pthread_mutex_lock(&v->lock);
	map_serial++;
	snprintf(ret, CSV_MAP_NAME_MAX, "hf-%s-%llx-%llx-%u", v->name,
		 (unsigned long long)disk->inode->fh.ino,
		 (unsigned long long)(v->d->instance & 0xffffff), map_serial);
	pthread_mutex_unlock(&v->lock);
}

/* Under disk->dm: the device with these extents, suspended.  They are the whole file. */
static int map_make(struct csvd_disk *disk, const struct csvd_extents *x)
{
	struct csv_vol *v = disk->v;
	char uuid[CSV_MAP_UUID_MAX - 8], vol[CSV_LUN_UUID_TEXT];
	int rc;

	disk->cut = false;
	if (disk->map[0]) {
		rc = csv_map_suspend(disk->map);
		return rc ? rc : csvd_disk_table_load(disk, x, NULL);
	}
	csv_uuid_format(v->uuid, vol);
	name_make(disk, disk->map);
	snprintf(uuid, sizeof(uuid), "disk-%s-%s", vol, disk->map + 3 + strlen(v->name) + 1);
	rc = csvd_disk_table_load(disk, x, uuid);
	if (rc) {
		disk->map[0] = 0;
		return rc;
	}
	rc = csv_map_suspend(disk->map);
	if (rc)
		map_drop(disk);
	return rc;
}

void csvd_disk_free(struct csvd_disk *disk)
{
	if (disk->pidfd >= 0)
		close(disk->pidfd);
	csvd_segments_drop(disk, 0);
	free(disk->segments);
	pthread_mutex_destroy(&disk->dm);
	free(disk);
}

void csvd_disk_put(struct csvd_disk *disk)
{
	pthread_mutex_lock(&disk->v->lock);
	disk->users--;
	pthread_cond_broadcast(&disk->v->cond);
	pthread_mutex_unlock(&disk->v->lock);
}

int csvd_disk_prepare(struct csv_vol *v, const char *path, const char *vm, const char *secret,
		      int timeout_ms, struct csvd_disk **ret_disk)
{
	CL_CLEANUP_FREE struct csv_rpc_msg *m = calloc(2, sizeof(*m));
	struct csvd_disk *disk = calloc(1, sizeof(*disk));
	struct csv_rpc_msg *r = m + 1;
	CSVD_CLEANUP_EXTENTS struct csvd_extents x = {0};
	int rc;

	if (!m || !disk) {
		free(disk);
		return -ENOMEM;
	}
	disk->v = v;
	disk->pidfd = -1;
	pthread_mutex_init(&disk->dm, NULL);
	pthread_mutex_init(&disk->changing, NULL);
	snprintf(disk->path, sizeof(disk->path), "%s", path);
	snprintf(disk->vm, sizeof(disk->vm), "%s", vm);
	snprintf(disk->secret, sizeof(disk->secret), "%s", secret);
	snprintf(m->text, sizeof(m->text), "%s", path);
	rc = csv_call_timeout(v, CSV_OP_RESOLVE, m, r, timeout_ms);
	if (rc)
		goto fail;
	disk->inode = csv_inode_get(v, r->attr.fh, 1);
	if (!disk->inode) {
		rc = -ENOMEM;
		goto fail;
	}
	rc = csv_inode_open(v, disk->inode, false);
	if (rc) {
		csv_inode_forget(v, disk->inode, 1);
		goto fail;
	}
	m->fh = disk->inode->fh;
	rc = csv_call_timeout(v, CSV_OP_PREPARE, m, r, timeout_ms);
	if (!rc && r->attr.size % 512)
		rc = -EINVAL;
	if (!rc && csv_state_direct(&v->state) && !csvd_extents_get(disk, r, timeout_ms, &x) && x.whole)
		rc = map_make(disk, &x);
	if (rc)
		goto close;
	if (!disk->map[0])
		disk->size = r->attr.size;
	pthread_mutex_lock(&v->lock);
	/*
	 * One process must not have two devices for one file: they would not be cut off together.
	 */
	for (const struct csvd_disk *k = v->disks; k && !rc; k = k->next)
		if (k->inode == disk->inode && !strcmp(k->vm, vm) && !strcmp(k->secret, secret))
			rc = -EBUSY;
	if (!rc) {
		disk->next = v->disks;
		v->disks = disk;
	}
	pthread_mutex_unlock(&v->lock);
	if (rc)
		goto close;
	*ret_disk = disk;
	return 0;
close:
	map_drop(disk);
	csv_inode_close(v, disk->inode);
	csv_inode_forget(v, disk->inode, 1);
fail:
	csvd_disk_free(disk);
	return rc;
}

int csvd_disk_redirected_open(struct csvd_disk *disk)
{
	char path[CSVD_PATH + CL_NAME_MAX + CSV_RPC_TEXT_MAX + 1];
	struct csv_opener by = {0}, **at;
	struct csv_vol *v = disk->v;
	int fd;

	/*
	 * The FUSE front looks up who opens.  Every write through this fd then counts as this VM's
	 * and generation's, however long it is open.
	 */
	by.tid = (pid_t)syscall(SYS_gettid);
	by.generation = disk->generation;
	snprintf(by.vm, sizeof(by.vm), "%s", disk->vm);
	pthread_mutex_lock(&v->lock);
	by.next = v->opening;
	v->opening = &by;
	pthread_mutex_unlock(&v->lock);
	snprintf(path, sizeof(path), "%s/%s", v->path, disk->path);
	fd = open(path, (disk->shared ? O_RDONLY : O_RDWR) | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0)
		fd = -errno;
	pthread_mutex_lock(&v->lock);
	for (at = &v->opening; *at != &by; at = &(*at)->next)
		;
	*at = by.next;
	pthread_mutex_unlock(&v->lock);
	return fd;
}

/* The owner's answer to XOPEN becomes a device that can be used, or none. */
static int xopen_apply(struct csvd_disk *disk, const struct csv_rpc_msg *r, int timeout_ms, bool *ret_direct)
{
	struct csv_vol *v = disk->v;
	bool direct = false, made, recalled, down;
	CSVD_CLEANUP_EXTENTS struct csvd_extents x = {0};
	int rc = 0;

	if (disk->shared != !!(r->flags & CSV_LAYOUT_SHARED)) {
		disk->shared = !disk->shared;
		rc = disk->journal[0] ? csv_diskjournal_write(disk) : 0;
		if (rc)
			return rc;
	}
	if (!(r->flags & CSV_LAYOUT_SAME))
		rc = disk->n_segments ? csvd_extents_fetch(disk, UINT64_MAX, timeout_ms, &x) : csvd_extents_get(disk, r, timeout_ms, &x);
	if (rc && disk->held) { /* opened again: the device works on, so the layout stays held */
		pthread_mutex_lock(&v->lock);
		disk->seq = r->seq;
		pthread_mutex_unlock(&v->lock);
		return rc;
	}
	pthread_mutex_lock(&disk->dm);
	if (r->flags & CSV_LAYOUT_SAME) {
		direct = disk->map[0] != 0;
		if (disk->version != r->version)
			rc = -EAGAIN; /* the device was cut off meanwhile: ask for the map again */
	} else if (!rc && x.whole) {
		made = !disk->map[0];
		rc = map_make(disk, &x);
		/*
		 * In the journal before it can be used: the next csvd must know what the device is.
		 */
		if (!rc && made)
			rc = csv_diskjournal_write(disk);
		if (rc && made)
			map_drop(disk);
		direct = !rc;
	} else {
		disk->size = r->attr.size;
	}
	pthread_mutex_lock(&v->lock);
	recalled = !disk->shared && disk->recall_seq > r->seq;
	down = v->downed || v->state.down;
	disk->sparse = !rc && !(r->flags & CSV_LAYOUT_SAME) && !x.whole;
	direct = direct && !recalled && !down && !v->state.redirect && !v->state.path_lost;
	disk->seq = r->seq;
	disk->active = !recalled;
	disk->held = direct;
	if (!direct) /* a table over a LUN that is cut off would drop flushes: it is loaded again */
		disk->version = 0;
	disk->mode = direct ? CSV_DISK_DIRECT : CSV_DISK_REDIRECTED;
	pthread_mutex_unlock(&v->lock);
	if (!rc && recalled)
		rc = -ESTALE;
	/*
	 * csvd_down() sets v->downed before it visits the devices: either it finds this one, or the
	 * flag was seen here.
	 */
	if (down) {
		rc = -EIO;
		if (disk->map[0])
			(void)csv_map_down(disk->map);
	}
	/* The layout takes the place of the pin.  Without one the device must not stay readable. */
	if (disk->pinned && (disk->held || csv_map_down(disk->map) == 0))
		disk->pinned = false;
	if (!rc && direct)
		rc = csv_map_resume(disk->map);
	pthread_mutex_unlock(&disk->dm);
	*ret_direct = direct;
	return rc;
}

/*
 * Asks whose disk it is, and for its highest generation: the message of the refused start names
 * both.
 */
static void refused_ask(struct csvd_disk *disk, const struct csv_rpc_msg *m, struct csv_rpc_msg *r,
			int timeout_ms)
{
	if (csv_call_timeout(disk->v, CSV_OP_XWHOSE, m, r, timeout_ms))
		return;
	disk->refused.generation = r->generation;
	snprintf(disk->refused.vm, sizeof(disk->refused.vm), "%s", r->vm);
	cl_notice("volume %s: %s denied to VM %s, generation %llu: the file is the disk of VM %s,"
		  " generation %llu", disk->v->name, disk->path, disk->vm,
		  (unsigned long long)m->generation, r->vm, (unsigned long long)r->generation);
}

int csvd_disk_confirm(const struct csvd_disk *disk, uint64_t generation, int timeout_ms)
{
	struct csv_rpc_msg request = { .fh = disk->inode->fh, .generation = generation }, reply;

	if (disk->v->d->level < CSVD_LEVEL_R4)
		return -EOPNOTSUPP;
	snprintf(request.vm, sizeof(request.vm), "%s", disk->vm);
	return csv_call_timeout(disk->v, CSV_OP_XCHECK, &request, &reply, timeout_ms);
}

static int journal_write(struct csvd_disk *disk)
{
	if (!disk->journal[0])
		name_make(disk, disk->journal);
	return csv_diskjournal_write(disk);
}

int csvd_disk_activate(struct csvd_disk *disk, uint64_t generation, int timeout_ms, int *ret_fd)
{
	CL_CLEANUP_FREE struct csv_rpc_msg *m = calloc(2, sizeof(*m));
	struct csv_rpc_msg *r = m + 1;
	uint64_t began_ms = cl_now_ms(), asked_ms, admitted_ms;
	struct csv_vol *v = disk->v;
	bool direct = false;
	int fd, rc;

	if (!m)
		return -ENOMEM;
	memset(&disk->refused, 0, sizeof(disk->refused));
	m->fh = disk->inode->fh;
	m->generation = generation;
	m->version = disk->map[0] ? disk->version : 0;
	snprintf(m->vm, sizeof(m->vm), "%s", disk->vm);
	/* Even without a device: the next csvd must know whose disk this is. */
	disk->generation = generation;
	/* The next csvd would take a pinned disk for admitted, since its device is open. */
	rc = disk->pinned ? 0 : journal_write(disk);
	if (rc)
		return rc;
	asked_ms = cl_now_ms();
	rc = csv_call_timeout(v, CSV_OP_XOPEN, m, r, timeout_ms);
	if (rc == -ESTALE || rc == -ETXTBSY)
		refused_ask(disk, m, r, timeout_ms);
	if (rc)
		return rc;
	admitted_ms = cl_now_ms();
	rc = xopen_apply(disk, r, timeout_ms, &direct);
	if (rc == -EAGAIN) {
		m->version = 0;
		rc = csv_call_timeout(v, CSV_OP_XOPEN, m, r, timeout_ms);
		if (!rc)
			rc = xopen_apply(disk, r, timeout_ms, &direct);
	}
	if (!rc && !disk->journal[0])
		rc = journal_write(disk);
	if (rc)
		return rc;
	if (!direct) {
		/* The owner lets this node write through it only when no layout is out. */
		m->seq = r->seq;
		m->flags = 0;
		(void)csv_call_timeout(v, CSV_OP_LAYOUTRETURN, m, r, timeout_ms);
	}
	fd = direct ? csv_map_open(disk->map, (disk->shared ? O_RDONLY : O_RDWR) | O_DIRECT | O_CLOEXEC)
		    : csvd_disk_redirected_open(disk);
	if (fd < 0)
		return fd;
	cl_notice("volume %s: %s is open for VM %s, generation %llu, %s: journal %llu ms, owner %llu ms, "
		  "device %llu ms", v->name, disk->path, disk->vm, (unsigned long long)generation,
		  direct ? "direct" : "redirected", (unsigned long long)(asked_ms - began_ms),
		  (unsigned long long)(admitted_ms - asked_ms),
		  (unsigned long long)(cl_now_ms() - admitted_ms));
	*ret_fd = fd;
	return 0;
}

/* Takes it off the list and waits until nobody works on it. */
static void disk_unlink(struct csvd_disk *disk)
{
	struct csv_vol *v = disk->v;
	struct csvd_disk **at;

	pthread_mutex_lock(&v->lock);
	for (at = &v->disks; *at && *at != disk; at = &(*at)->next)
		;
	if (*at)
		*at = disk->next;
	while (disk->users)
		pthread_cond_wait(&v->cond, &v->lock);
	pthread_mutex_unlock(&v->lock);
}

/*
 * While the disk is still on the list: a recall that does not find it is answered at once.  False:
 * the device may still write, so the disk is kept, and csvd_disks_tidy() tries again.
 */
static bool device_stop(struct csvd_disk *disk)
{
	int rc;

	pthread_mutex_lock(&disk->changing);
	pthread_mutex_lock(&disk->dm);
	rc = disk->map[0] ? csv_map_stop(disk->map) : 0;
	disk->closing = !rc;
	pthread_mutex_unlock(&disk->dm);
	pthread_mutex_unlock(&disk->changing);
	if (!rc)
		return true;
	cl_error("volume %s: device %s of VM %s cannot be stopped: %s", disk->v->name, disk->map, disk->vm,
		 strerror(-rc));
	pthread_mutex_lock(&disk->v->lock);
	disk->adopted = true;
	pthread_mutex_unlock(&disk->v->lock);
	return false;
}

void csvd_disk_close(struct csvd_disk *disk)
{
	CL_CLEANUP_FREE struct csv_rpc_msg *m = calloc(2, sizeof(*m));
	struct csv_vol *v = disk->v;

	if (!device_stop(disk))
		return;
	disk_unlink(disk);
	map_drop(disk);
	if (disk->active && !disk->shared && m) {
		m->fh = disk->inode->fh;
		m->generation = disk->generation;
		m->flags = CSV_IO_WROTE;
		(void)csv_call(v, CSV_OP_XCLOSE, m, m + 1);
	}
	if (disk->journal[0])
		csv_diskjournal_remove_name(v->d, disk->journal);
	csv_inode_close(v, disk->inode);
	csv_inode_forget(v, disk->inode, 1);
	csvd_disk_free(disk);
}
