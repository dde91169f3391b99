/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See keeper.h. A worker holds a lock in RUN/protect while it lives, and ends when it is not
 * needed. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>

#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/protect/keeper.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"

#define PASS_MS	 500u
#define SWEEP_MS 3000u

static struct {
	uint64_t pass_ms, sweep_ms, swept; /* swept: a digest of the maps in use */
	bool sweeping;
} processes;

uint8_t cd_protect_runner(const struct core_state *st, const struct core_vm *vm)
{
	if (vm && vm->copies)
		return vm->node;
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (st->nodes[id].state >= CORE_NODE_UP && st->nodes[id].state <= CORE_NODE_PAUSED)
			return id;
	return 0;
}

bool cd_protect_tracks(const struct core_state *st, const char *vm)
{
	return core_protect_find(st, CORE_PROTECT_OUTGOING, vm, NULL) ||
	       core_protect_find(st, CORE_PROTECT_INCOMING, vm, NULL) ||
	       core_protect_find(st, CORE_PROTECT_BACKUP, vm, NULL);
}

struct launch {
	struct cd_job job;
	int lock;
	const char *role;
	char vm[CL_NAME_MAX], peer[CL_NAME_MAX];
};

static void launch_run(struct cd_job *job)
{
	struct launch *l = (struct launch *)job;
	char program[CD_PATH_MAX];
	const char *const argv[] = { program, l->role, l->vm, l->peer, NULL };
	const struct cd_exec exec = { .argv = argv,
				      .log_fd = STDERR_FILENO,
				      .cgroup = "task-workers",
				      .oom_score_adj = 700,
				      .pass_fds = { l->lock, -1 } };
	pid_t pid;
	int rc;

	cd_path_program(program, sizeof(program), "protect-worker");
	rc = cd_exec_spawn(&exec, &pid);
	if (rc < 0)
		cl_error("cannot start %s: %s", program, strerror(-rc));
	close(l->lock);
}

static void launch_done(struct cd_job *job)
{
	free(job);
}

static void ensure(struct cd *cd, const char *role, const char *vm, const char *peer)
{
	CL_CLEANUP_CLOSE int lock = -1;
	char path[CD_PATH_MAX];
	struct launch *l;

	cd_path(path, sizeof(path), CD_DIR_RUN, "protect/%s:%s:%s", role, vm, peer);
	lock = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
	if (lock < 0) {
		cd_path(path, sizeof(path), CD_DIR_RUN, "protect");
		(void)cd_path_mkdirs(path, 0700);
	}
	l = lock < 0 || flock(lock, LOCK_EX | LOCK_NB) < 0 ? NULL : calloc(1, sizeof(*l));
	if (!l)
		return;
	*l = (struct launch){ .job = { .run = launch_run, .done = launch_done },
			      .lock = cl_steal_fd(&lock),
			      .role = role };
	snprintf(l->vm, sizeof(l->vm), "%s", vm);
	snprintf(l->peer, sizeof(l->peer), "%s", peer);
	cd_pool_submit(cd->work, &l->job);
}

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

	processes.swept = s->failed ? 1 : s->digest;
	processes.sweeping = false;
	free(job);
}

static void maps_keep(struct cd *cd)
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
		if (cd_protect_runner(st, vm) == cd->self->id &&
		    (core_track_stranded(vm) || !cd_protect_tracks(st, vm->config.name)))
			ensure(cd, "track", vm->config.name, "");
	}
	for (const struct core_volume *v = st->volumes; v < st->volumes + st->volume_count; v++)
		if (v->state == CORE_VOLUME_ACTIVE && v->owner == cd->self->id && !v->raw)
			memcpy(s->volumes[s->n_volumes++], v->name, CL_NAME_MAX);
	s->digest += s->n_used ? s->n_volumes : 0; /* a volume may have missed a sweep */
	if (processes.sweeping || s->digest == processes.swept) {
		free(s);
		return;
	}
	s->newest = st->applied_seq + st->forced;
	s->job = (struct cd_job){ .run = sweep_run, .done = sweep_done };
	processes.sweeping = true;
	cd_pool_submit(cd->work, &s->job);
}

void cd_protect_processes_keep(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	const uint64_t now_ms = cl_now_ms();

	if (now_ms < processes.pass_ms)
		return;
	processes.pass_ms = now_ms + PASS_MS;
	for (const struct core_protect *p = st->protects; p < st->protects + st->protect_count;
	     p++) {
		const struct core_vm *vm =
			core_protect_sends(p) ? core_vm_find(st, p->name, NULL) : NULL;

		if (p->kind == CORE_PROTECT_PEER)
			ensure(cd, "listen", "", "");
		if (vm && !vm->transfer.step && cd_protect_runner(st, vm) == cd->self->id)
			ensure(cd, "send", p->name, p->other);
	}
	if (now_ms >= processes.sweep_ms) {
		processes.sweep_ms = now_ms + SWEEP_MS;
		maps_keep(cd);
	}
}
