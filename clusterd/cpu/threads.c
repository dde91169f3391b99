/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See threads.h. */
#include "clusterd/cpu/threads.h"

#include <dirent.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/system/exec.h"
#include "clusterd/vms/rundir.h"
#include "common/cl_file.h"

#define VCPU_NAME "vmm-vcpu"
/* /proc lists the oldest first, so the vCPUs and the guard precede the I/O workers. */
#define THREADS_MAX 256u

pid_t cd_vmm_pid(const char *vm)
{
	const pid_t pid = cd_rundir_pid(CD_RUNDIR_NOW, vm);

	return pid && cd_exec_look(pid, "vmm") == 1 ? pid : 0;
}

static void vcpu_note(pid_t pid, pid_t thread, struct cd_threads *threads)
{
	unsigned long index;
	char name[32];

	if (cl_attribute_read(name, sizeof(name), "/proc/%d/task/%d/comm", pid, thread) < 0 ||
	    strncmp(name, VCPU_NAME, strlen(VCPU_NAME)) != 0)
		return;
	index = strtoul(name + strlen(VCPU_NAME), NULL, 10);
	if (index < CL_VM_CPUS_MAX && !threads->vcpus[index]) /* a later thread is an impostor */
		threads->vcpus[index] = thread;
}

void cd_threads_read(pid_t pid, struct cd_threads *ret_threads)
{
	unsigned seen = 0, realtime = 0;
	char path[64];
	DIR *list;

	memset(ret_threads, 0, sizeof(*ret_threads));
	(void)snprintf(path, sizeof(path), "/proc/%d/task", pid);
	list = opendir(path);
	if (!list)
		return;
	for (struct dirent *entry = readdir(list); entry && seen < THREADS_MAX;
	     entry = readdir(list), seen++) {
		const pid_t thread = (pid_t)strtol(entry->d_name, NULL, 10);

		if (!thread)
			continue;
		vcpu_note(pid, thread, ret_threads);
		if (realtime < CD_REALTIME_MAX && sched_getscheduler(thread) == SCHED_FIFO)
			ret_threads->realtime[realtime++] = thread;
	}
	closedir(list);
}

bool cd_thread_times(pid_t thread, uint64_t *ret_run_ns, uint64_t *ret_wait_ns)
{
	char text[128], *end;

	if (cl_attribute_read(text, sizeof(text), "/proc/%d/task/%d/schedstat", thread, thread) < 0)
		return false;
	*ret_run_ns = strtoull(text, &end, 10);
	*ret_wait_ns = strtoull(end, NULL, 10);
	return end != text;
}
