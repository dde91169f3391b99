/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See change_maps.h. */
#include "clusterd/volumes/change_maps.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

/*
 * A file that is ahead of this node's log is either new, or left from before the cluster was
 * restored. After this many sweeps it counts as left. A map that is deleted in error costs only
 * a comparison of the disks.
 */
#define AHEAD_SWEEPS 5u

static uint64_t swept; /* a digest of the maps and volumes of the last complete sweep */
static bool sweeping;
static uint64_t ahead; /* the highest such number of the last sweeps, or 0 */
static unsigned ahead_sweeps;

struct sweep {
	struct cd_job job;
	uint64_t digest, newest, ahead, used[CORE_VMS_MAX];
	char volumes[CORE_VOLUMES_MAX][CL_NAME_MAX];
	unsigned n_used, n_volumes;
	bool failed;
};

static void volume_sweep(struct sweep *s, const char *volume)
{
	CL_CLEANUP_CLOSE int top = cd_volume_open(volume);
	char path[CD_PATH_MAX];
	DIR *directory;

	cd_path(path, sizeof(path), CD_DIR_STORAGE, "%s/" CORE_TRACK_DIRECTORY, volume);
	directory = top < 0 ? NULL : opendir(path);
	s->failed |= top < 0 || (!directory && errno != ENOENT);
	if (!directory)
		return;
	for (struct dirent *entry = readdir(directory); entry; entry = readdir(directory)) {
		const uint64_t seq = strtoull(entry->d_name, NULL, 10);
		bool used = !seq || seq > s->newest;

		if (seq > s->newest && seq > s->ahead)
			s->ahead = seq;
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

	ahead_sweeps = s->ahead && s->ahead == ahead ? ahead_sweeps + 1 : 0;
	ahead = s->ahead;
	swept = s->failed || ahead ? 1 : s->digest;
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
	/* A map may have been created and ended since the last call. */
	s->digest = cl_hash64(s->digest, &st->track_named, sizeof(st->track_named));
	for (const struct core_volume *v = st->volumes; v < st->volumes + st->volume_count; v++) {
		if (v->state != CORE_VOLUME_ACTIVE || v->owner != cd->self->id || v->raw)
			continue;
		memcpy(s->volumes[s->n_volumes++], v->name, CL_NAME_MAX);
		/* The volume may have missed a sweep while another node owned it. */
		s->digest = cl_hash64(s->digest, &v->term, sizeof(v->term));
	}
	s->digest = cl_hash64(s->digest, s->volumes, s->n_volumes * sizeof(s->volumes[0]));
	if (sweeping || s->digest == swept) {
		free(s);
		return;
	}
	s->newest = st->applied_seq + st->forced;
	if (ahead_sweeps >= AHEAD_SWEEPS && ahead > s->newest)
		s->newest = ahead;
	s->job = (struct cd_job){ .run = sweep_run, .done = sweep_done };
	sweeping = true;
	cd_pool_submit(cd->work, &s->job);
}
