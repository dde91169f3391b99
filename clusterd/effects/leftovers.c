/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See leftovers.h.  This runs on the loop's thread, which alone submits effects and locks the files
 * of protect workers.  So a new VM of the same name cannot start between a check and the removal.
 * All files are in memory.  What cannot be removed now is found again by the next pass.
 */
#include "clusterd/effects/leftovers.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "clusterd/daemon.h"
#include "clusterd/effects/effects.h"
#include "clusterd/host/host.h"
#include "clusterd/system/paths.h"
#include "clusterd/vms/presence.h"
#include "clusterd/vms/rundir.h"
#include "common/cl_cleanup.h"

#define PASS_MS 10000u

static bool is_gone(const struct cd *cd, const char *vm)
{
	return cl_name_valid(vm) && !core_vm_find(cd_state(cd), vm, NULL) &&
	       !cd_effects_concern(cd, vm);
}

/* The run directory goes last, because the next pass searches for it. */
static void vm_visit(const struct cd *cd, int parent, const char *name)
{
	if (is_gone(cd, name) && cd_presence_forget(name) == 0)
		(void)cd_rundir_forget(name);
}

/* A worker's lock is the file ROLE:VM:PEER, or map:VM/lock. */
static void worker_lock_visit(const struct cd *cd, int parent, const char *name)
{
	const bool nested = strncmp(name, "map:", 4) == 0;
	CL_CLEANUP_CLOSE int fd = -1;
	char vm[128], lock[CD_PATH_MAX];

	if (sscanf(name, "%*[^:]:%127[^:]", vm) != 1 || !is_gone(cd, vm))
		return;
	(void)snprintf(lock, sizeof(lock), "%s%s", name, nested ? "/lock" : "");
	fd = openat(parent, lock, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0)
		(void)unlinkat(parent, lock, 0);
	if (nested)
		(void)unlinkat(parent, name, AT_REMOVEDIR);
}

static void each(const struct cd *cd, const char *parent,
		 void (*visit)(const struct cd *cd, int parent, const char *name))
{
	char path[CD_PATH_MAX];
	DIR *directory;

	cd_path(path, sizeof(path), CD_DIR_RUN, "%s", parent);
	directory = opendir(path);
	if (!directory)
		return;
	for (struct dirent *entry = readdir(directory); entry; entry = readdir(directory))
		visit(cd, dirfd(directory), entry->d_name);
	closedir(directory);
}

void cd_leftovers_keep(struct cd *cd)
{
	static uint64_t due_ms;
	const bool first = !due_ms; /* the log may not have been applied yet */

	if (cd_now_ms() < due_ms)
		return;
	due_ms = cd_now_ms() + PASS_MS;
	if (first)
		return;
	each(cd, CD_RUNDIR_NOW, vm_visit);
	each(cd, "protect", worker_lock_visit);
}
