/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk goes to another file on a volume while the guest runs.
 *
 *   disk-move      the worker opens the new file, of which csvd was told that this VM may have it, and has the disk copied there
 *                  (disks/copier.h).  When both are the same the guest waits with its I/O
 *   disk-move-end  committed: it goes on with the new file.  aborted: with the old one.  Only the cluster can say which: a time-out is
 *                  never an answer, and the guest waits for as long as it takes
 *
 * Both may be asked again (control_disk_verbs.c).  Meanwhile every other job is refused.
 */
#include "vmm/control/control_int.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/cl_log.h"
#include "vmm/disks/chain.h"
#include "vmm/disks/copier.h"
#include "vmm/disks/disk_csv.h"
#include "vmm/disks/disk_image.h"
#include "vmm/error.h"
#include "vmm/machine.h"
#include "vmm/vm_config.h"

#define LOOK_US 20000

/* An image records its sector size; a raw base has that of its volume. */
static bool has_own_sectors(const struct vmm_disk *disk)
{
	while (disk->parent)
		disk = disk->parent;
	return disk->file;
}

static int target_open(struct vmm_control *c, struct vmm_disk **ret_to, char **ret_error)
{
	const struct disk_move *m = &c->disk_move;
	const struct vmm_blk *blk = c->vm->machine->blks[m->disk];
	int r = vmm_disk_csv_also(c->vm, m->volume, m->path, ret_to, ret_error);
	uint64_t size_bytes;
	bool grows;

	if (r == 0 && m->convert)
		r = vmm_disk_image_wrap(c->vm, m->path, ret_to, ret_error);
	pthread_mutex_lock(&c->vm->dev_lock);
	size_bytes = m->convert ? c->vm->disks[m->disk]->size_bytes : vmm_disk_file_bytes(c->vm->disks[m->disk]);
	grows = !m->convert && c->vm->disks[m->disk]->file != NULL;
	pthread_mutex_unlock(&c->vm->dev_lock);
	if (r == 0 && !grows && (*ret_to)->size_bytes != size_bytes)
		r = vmm_error(ret_error, EINVAL, "disk %s of volume %s: %llu bytes, but the "
						 "source disk has %llu", m->path, m->volume,
			      (unsigned long long)(*ret_to)->size_bytes, (unsigned long long)size_bytes);
	if (r == 0)
		(*ret_to)->sectors_512 = c->vm->config->disks[m->disk].sectors_512;
	if (r == 0 && !c->vm->config->disks[m->disk].nvram && !(grows && has_own_sectors(blk->disk)) &&
	    (m->convert ? vmm_disk_sector_bytes(*ret_to) != blk->block_bytes : vmm_disk_sector_bytes(*ret_to) > blk->block_bytes))
		r = vmm_error(ret_error, EINVAL, "volume %s: the LUN has blocks of %u bytes, but "
						 "the guest uses %u", m->volume,
			      (*ret_to)->align_bytes, blk->block_bytes);
	return r;
}

/* Until the cluster has decided, or there is nothing to decide. */
static enum job_outcome outcome_await(struct vmm_control *c, char **ret_error)
{
	static const enum disk_move_state states[] = { [VMM_COPIER_COPYING] = DISK_MOVE_COPYING,
						       [VMM_COPIER_HOLDING] = DISK_MOVE_COPYING,
						       [VMM_COPIER_SAME] = DISK_MOVE_SAME };
	struct vmm_copier_progress p;
	enum job_outcome outcome;

	for (;;) {
		vmm_copier_limit(c->vm->machine->copiers[c->disk_move.disk], atomic_load(&c->copy_mbps));
		vmm_copier_look(c->vm->machine->copiers[c->disk_move.disk], &p);
		if (p.state == VMM_COPIER_FAILED) {
			(void)vmm_error(ret_error, p.error, "cannot copy the disk: %s", strerror(p.error));
			return OUTCOME_ABORTED;
		}
		pthread_mutex_lock(&c->lock);
		outcome = c->outcome;
		c->disk_move.copied_bytes = p.copied_bytes;
		c->disk_move.left_bytes = p.left_bytes;
		c->disk_move.state = states[p.state];
		pthread_mutex_unlock(&c->lock);
		vmm_progress_show(c, 1, p.copied_bytes, p.left_bytes);
		if (outcome != OUTCOME_NONE)
			return outcome;
		(void)usleep(LOOK_US);
	}
}

/* For those who are shown its name. */
static void name_change(struct vmm_control *c)
{
	struct vmm_config_disk *config = (struct vmm_config_disk *)&c->vm->config->disks[c->disk_move.disk];

	pthread_mutex_lock(&c->vm->dev_lock);
	memcpy(config->volume, c->disk_move.volume, sizeof(config->volume));
	memcpy(config->path, c->disk_move.path, sizeof(config->path));
	pthread_mutex_unlock(&c->vm->dev_lock);
}

void vmm_job_disk_move(struct vmm_control *c)
{
	struct disk_move *m = &c->disk_move;
	struct vmm_copier *copier = c->vm->machine->copiers[m->disk];
	struct vmm_backing_copies backing = { 0 };
	struct vmm_disk *to = NULL;
	enum job_outcome outcome = OUTCOME_ABORTED;
	struct cl_ctl_request req;
	char *error = NULL;
	bool has_req;
	int r = target_open(c, &to, &error);

	r = r ? r : vmm_backing_open(c->vm, c->vm->disks[m->disk], &c->job.bay, &backing, &error);
	if (r == 0) {
		(m->convert ? vmm_copier_convert : vmm_copier_begin)(copier, to, atomic_load(&c->copy_mbps));
		outcome = outcome_await(c, &error);
		if (outcome == OUTCOME_COMMITTED)
			vmm_backing_switch(c->vm, c->vm->disks[m->disk], &backing);
		to = vmm_copier_end(copier, outcome == OUTCOME_COMMITTED);
		vmm_progress_show(c, 0, 0, 0);
	}
	if (outcome == OUTCOME_COMMITTED)
		name_change(c);
	if (to)
		vmm_disk_csv_close(vmm_disk_image_unwrap(to, outcome == OUTCOME_COMMITTED));
	vmm_backing_close(&backing);
	vmm_config_parents_free(&c->job.bay);
	cl_notice("VM %s: disk move to %s/%s %s%s%s", c->vm->config->name, m->volume, m->path,
		  outcome == OUTCOME_COMMITTED ? "completed" : "aborted", error ? ": " : "", error ? error : "");
	pthread_mutex_lock(&c->lock);
	m->state = outcome == OUTCOME_COMMITTED ? DISK_MOVE_DONE : DISK_MOVE_FAILED;
	m->error = error;
	has_req = c->has_finish_req;
	req = c->finish_req;
	c->has_finish_req = false;
	c->running = JOB_NONE;
	pthread_mutex_unlock(&c->lock);
	if (has_req)
		cl_ctl_reply(c->server, req, NULL);
}

json_t *vmm_disk_move_json(const struct vmm_control *c)
{
	static const char *const names[] = { "none", "opening", "copying", "same", "done", "failed" };
	const struct disk_move *m = &c->disk_move;
	json_t *o = json_pack("{s:i, s:s, s:s, s:s, s:I, s:I}", "disk", (int)m->disk, "volume", m->volume, "path", m->path, "state",
			      names[m->state], "copied", (json_int_t)m->copied_bytes, "left", (json_int_t)m->left_bytes);

	if (m->error)
		json_object_set_new(o, "error", json_string(m->error));
	return o;
}
