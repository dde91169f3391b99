/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The verbs `track` and `feed` (vmm-control(7)). */
#include "vmm/control/control_int.h"

#include <errno.h>
#include <sys/random.h>

#include "common/cl_cleanup.h"
#include "vmm/disks/disk_csv.h"
#include "vmm/error.h"
#include "vmm/machine.h"
#include "vmm/migration/migrant_kvm.h"
#include "vmm/track/track.h"

#define PAUSE_MS 10000
#define ID_BITS	 52 /* any JSON reader keeps such a number */

static bool has_disk(const struct vmm *vm, unsigned i)
{
	return i < vm->n_disks && !vm->disks[i]->empty;
}

/* No I/O is in flight. Exchanges *file with the previous one. */
static int map_replace(struct vmm_track *t, const struct vmm_config_track *config,
		       struct vmm_disk **file)
{
	const bool on = !cl_is_zero(config->keys, sizeof(config->keys));
	struct vmm_disk *previous = t->file;
	uint64_t id;

	if (!vmm_map_loaded(&t->capture.map) || getrandom(&id, sizeof(id), 0) < 0)
		return -EAGAIN;
	if (on)
		vmm_map_move(&t->capture.map, *file, config->keys, id >> (64 - ID_BITS) | 1);
	else
		vmm_map_free(&t->capture.map);
	t->seq = config->seq;
	t->file = *file;
	*file = previous;
	vmm_track_enable(t, on);
	return 0;
}

static int map_switch(struct vmm_control *c, const struct vmm_config_track *config,
		      struct vmm_disk **file, char **ret_error)
{
	struct vmm *vm = c->vm;
	const bool runs = vmm_state_get(vm) == VMM_RUNNING;
	bool paused;
	int rc;

	pthread_mutex_lock(&vm->dev_lock);
	vm->track->held = true;
	pthread_mutex_unlock(&vm->dev_lock);
	rc = runs ? vmm_migrant_pause(c->migrant, PAUSE_MS, ret_error) : vmm_pause(vm, PAUSE_MS);
	paused = rc == 0;
	pthread_mutex_lock(&vm->dev_lock);
	rc = rc < 0 ? rc : map_replace(vm->track, config, file);
	vm->track->held = false;
	pthread_mutex_unlock(&vm->dev_lock);
	if (paused && runs)
		vmm_migrant_resume(c->migrant);
	return rc;
}

int vmm_call_track(struct vmm_control *c, const json_t *msg, json_t **ret_result, char **ret_error)
{
	struct vmm_config_track config = { 0 };
	struct vmm_disk *file = NULL;
	int rc = 0;

	if (!vmm_config_track_read(msg, &config) || (config.file.volume[0] && !c->vm->machine->csv))
		return vmm_error(
			ret_error, EINVAL,
			"track needs seq and keys; volume and path need a disk on a volume");
	if (config.seq <= c->vm->track->seq)
		return vmm_error(ret_error, ESTALE, "a newer change map is in use");
	for (unsigned i = 0; i < CL_TRACK_DISKS; i++)
		if (config.keys[i] && !has_disk(c->vm, i))
			return vmm_error(ret_error, EAGAIN, "there is no disk %u", i);
	if (config.file.volume[0])
		rc = vmm_disk_csv_also(c->vm, config.file.volume, config.file.path, &file,
				       ret_error);
	rc = rc < 0 ? rc : map_switch(c, &config, &file, ret_error);
	if (file)
		vmm_disk_csv_close(file);
	return rc;
}

/* NULL: the keys are not those of exactly the VM's disks. */
static json_t *feed_describe(const struct vmm *vm, const uint32_t *keys)
{
	const struct vmm_map *map = &vm->track->capture.map;
	json_auto_t *disks = json_array();
	bool covered = true;

	for (unsigned i = 0; i < CL_TRACK_DISKS; i++) {
		const struct vmm_disk *d = has_disk(vm, i) ? vm->disks[i] : NULL;

		if (!d != !keys[i])
			return NULL;
		covered &= !d || d->readonly || vmm_map_covers(map, i, keys[i]);
		json_array_append_new(disks,
				      d ? json_pack("{s:I s:i}", "size", (json_int_t)d->size_bytes,
						    "sector", vmm_disk_sector_bytes(d))
					: json_null());
	}
	return json_pack("{s:b s:I s:I s:I s:b s:b s:O}", "precopy", 1, "generation",
			 (json_int_t)vm->generation, "map", (json_int_t)map->header.id, "seq",
			 (json_int_t)vm->track->seq, "covered", covered, "stored",
			 map->state != VMM_MAP_MEMORY, "disks", disks);
}

void vmm_do_feed(struct vmm_control *c, struct cl_ctl_request req, const json_t *msg)
{
	CL_CLEANUP_CLOSE int fd = cl_ctl_fd_take(c->server, req);
	const enum vmm_state state = vmm_state_get(c->vm);
	struct vmm_config_track config = { 0 };
	json_auto_t *result = NULL;
	int rc = -EAGAIN;

	if (fd < 0 || !vmm_config_track_read(msg, &config)) {
		cl_ctl_reply_error(c->server, req, EINVAL,
				   "feed needs keys and the descriptor of a connected Unix stream");
		return;
	}
	pthread_mutex_lock(&c->vm->dev_lock);
	if ((state == VMM_RUNNING || state == VMM_PAUSED || state == VMM_MIGRATING) &&
	    vmm_map_loaded(&c->vm->track->capture.map))
		result = feed_describe(c->vm, config.keys);
	if (result)
		rc = vmm_track_reader_add(c->vm->track, fd, config.keys);
	pthread_mutex_unlock(&c->vm->dev_lock);
	if (rc < 0) {
		cl_ctl_reply_error(
			c->server, req, -rc,
			rc == -EAGAIN ? "the VM or its disks are changing"
				      : "the VM has too many backups and replicas in progress");
		return;
	}
	(void)cl_steal_fd(&fd);
	cl_ctl_reply(c->server, req, json_incref(result));
}
