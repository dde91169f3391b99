/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The cpu controller of a VM's cgroup.  The vmm has no access to these files.  Any thread.
 *
 *   holdfast-vm-NAME    cpu.weight: the VM's share.  cpu.max: the limit plus an allowance for the
 *     |                 vmm's own threads, which also bounds a vmm that its guest has taken over
 *     `- vcpus          cpu.max: the limit.  Only vCPU threads, and only once there is a limit
 */
#ifndef CD_CPU_CGROUP_H
#define CD_CPU_CGROUP_H

#include "clusterd/cpu/threads.h"

/* Limits are in per cent of one host CPU; 0: none. */
struct cd_cgroup_cpu {
	unsigned weight, vcpus;
	unsigned vcpu_limit, total_limit;
};

/* 0 or -errno; -ENOENT without the controller. */
int cd_cgroup_cpu_set(const char *vm, const struct cd_cgroup_cpu *cpu,
		      const struct cd_threads *threads);
/* Whether the kernel still has these values: another program may have changed the cgroup. */
bool cd_cgroup_cpu_holds(const char *vm, const struct cd_cgroup_cpu *cpu);
/* UINT64_MAX without the controller. */
uint64_t cd_cgroup_throttled_us(const char *vm);

#endif
