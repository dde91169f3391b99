/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See change_maps.h. */
#include "clusterd/volumes/change_maps.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/paths.h"

static uint64_t swept; /* a digest of the maps that were in use at the last sweep */
static bool sweeping;

struct sweep {
	struct cd_job job;
	uint64_t digest, newest, used[CORE_VMS_MAX];
	char volumes[CORE_VOLUMES_MAX][CL_NAME_MAX];
	unsigned n_used, n_volumes;
	bool failed;
};

static void volume_sweep(struct sweep *s, const char *volume)
{
	char path[CD_PATH_MAX];
	DIR *directory;

	cd_path(path, sizeof(path), CD_DIR_STORAGE, "%s/" CORE_TRACK_DIRECTORY, volume);
	directory = opendir(path);
	if (!directory)
		return;
	for (struct dirent *entry = readdir(directory); entry; entry = readdir(directory)) {
		const uint64_t seq = strtoull(entry->d_name, NULL, 10);
		bool used = !seq || seq > s->newest;

		for (unsigned i = 0; i < s->n_used; i++)
			used |= s->used[i] == seq;
		s->failed |= !used && unlinkat(dirfd(directory), entry->d_name, 0) < 0;
	}
	closedir(directory);
}

static void sweep_run(struct cd_job *job)
{
	struct sweep *s = (struct sweep *)job;

	for (unsigned i = 0; i < s->n_volumes; i++)
		volume_sweep(s, s->volumes[i]);
}

static void sweep_done(struct cd_job *job)
{
	const struct sweep *s = (struct sweep *)job;

	swept = s->failed ? 1 : s->digest;
	sweeping = false;
	free(job);
}

void cd_change_maps_sweep(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	struct sweep *s = calloc(1, sizeof(*s));

	if (!s)
		return;
	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++) {
		if (!vm->track_seq)
			continue;
		s->used[s->n_used++] = vm->track_seq;
		s->digest = cl_hash64(s->digest, &vm->track_seq, sizeof(vm->track_seq));
	}
	for (const struct core_volume *v = st->volumes; v < st->volumes + st->volume_count; v++)
		if (v->state == CORE_VOLUME_ACTIVE && v->owner == cd->self->id && !v->raw)
			memcpy(s->volumes[s->n_volumes++], v->name, CL_NAME_MAX);
	s->digest += s->n_used ? s->n_volumes : 0; /* a volume may have missed a sweep */
	if (sweeping || s->digest == swept) {
		free(s);
		return;
	}
	s->newest = st->applied_seq + st->forced;
	s->job = (struct cd_job){ .run = sweep_run, .done = sweep_done };
	sweeping = true;
	cd_pool_submit(cd->work, &s->job);
}
