/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A vmm's threads, as the kernel lists them.  vCPU threads name themselves before the guest runs,
 * and their sandbox forbids a later change.  Any thread.
 */
#ifndef CD_CPU_THREADS_H
#define CD_CPU_THREADS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/cl_types.h"

#define CD_REALTIME_MAX 4u

/* Thread ids; 0: none. */
struct cd_threads {
	pid_t vcpus[CL_VM_CPUS_MAX]; /* including those that can be hot-added */
	pid_t realtime[CD_REALTIME_MAX];
};

/* The VM's vmm itself, whoever started it; 0: there is none. */
pid_t cd_vmm_pid(const char *vm);
void cd_threads_read(pid_t pid, struct cd_threads *ret_threads);
/* How long the thread has run, and has waited for a CPU.  False: not known. */
bool cd_thread_times(pid_t thread, uint64_t *ret_run_ns, uint64_t *ret_wait_ns);

#endif
