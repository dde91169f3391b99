/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See cgroup.h. */
#include "clusterd/cpu/cgroup.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/system/exec.h"
#include "clusterd/system/paths.h"

/* Short, because a pause or a freeze waits until throttled vCPUs have run once more. */
#define PERIOD_US	  20000u
#define QUOTA_US(percent) ((percent) * (PERIOD_US / 100))
#define THREAD_WEIGHT	  100u /* what the kernel gives a thread beside a cgroup */
#define THROTTLED	  "throttled_usec "

static int directory_of(const char *vm, char out[CD_PATH_MAX])
{
	char name[CL_NAME_MAX + 8];

	(void)snprintf(name, sizeof(name), "vm-%s", vm);
	return cd_exec_cgroup_path(name, out, CD_PATH_MAX);
}

static int text_write(const char *directory, const char *file, const char *text)
{
	char path[CD_PATH_MAX + 64];

	(void)snprintf(path, sizeof(path), "%s/%s", directory, file);
	return cl_attribute_write(path, text);
}

static int number_write(const char *directory, const char *file, unsigned number)
{
	char text[16];

	(void)snprintf(text, sizeof(text), "%u", number);
	return text_write(directory, file, text);
}

static int limit_write(const char *directory, unsigned percent)
{
	char text[32];

	(void)snprintf(text, sizeof(text), "%u %u", QUOTA_US(percent), PERIOD_US);
	return text_write(directory, "cpu.max", percent ? text : "max");
}

static int vcpus_limit(const char *directory, const struct cd_cgroup_cpu *cpu,
		       const struct cd_threads *threads)
{
	char vcpus[CD_PATH_MAX + 16];
	int rc;

	(void)snprintf(vcpus, sizeof(vcpus), "%s/" CD_CGROUP_VCPUS, directory);
	if (!cpu->vcpu_limit && access(vcpus, F_OK) < 0)
		return 0;
	if (mkdir(vcpus, 0755) < 0 && errno != EEXIST)
		return -errno;
	rc = text_write(vcpus, "cgroup.type", "threaded");
	rc = rc < 0 ? rc : text_write(directory, "cgroup.subtree_control", "+cpu");
	rc = rc < 0 ? rc : number_write(vcpus, "cpu.weight", cpu->vcpus * THREAD_WEIGHT);
	rc = rc < 0 ? rc : limit_write(vcpus, cpu->vcpu_limit);
	/* The kernel refuses a thread from outside the VM's cgroup, so a reused id does no harm. */
	for (unsigned i = 0; rc == 0 && i < CL_VM_CPUS_MAX; i++)
		if (threads->vcpus[i])
			rc = number_write(vcpus, "cgroup.threads", (unsigned)threads->vcpus[i]);
	return rc;
}

int cd_cgroup_cpu_set(const char *vm, const struct cd_cgroup_cpu *cpu,
		      const struct cd_threads *threads)
{
	char directory[CD_PATH_MAX];
	int rc = directory_of(vm, directory);

	rc = rc < 0 ? rc : number_write(directory, "cpu.weight", cpu->weight);
	rc = rc < 0 ? rc : limit_write(directory, cpu->total_limit);
	return rc < 0 ? rc : vcpus_limit(directory, cpu, threads);
}

/* "max" reads as 0. */
static bool number_is(const char *directory, const char *file, unsigned number)
{
	char text[32];

	return cl_attribute_read(text, sizeof(text), "%s/%s", directory, file) >= 0 &&
	       strtoul(text, NULL, 10) == number;
}

bool cd_cgroup_cpu_holds(const char *vm, const struct cd_cgroup_cpu *cpu)
{
	char directory[CD_PATH_MAX];

	return directory_of(vm, directory) >= 0 &&
	       number_is(directory, "cpu.weight", cpu->weight) &&
	       number_is(directory, "cpu.max", QUOTA_US(cpu->total_limit)) &&
	       (!cpu->vcpu_limit ||
		number_is(directory, CD_CGROUP_VCPUS "/cpu.max", QUOTA_US(cpu->vcpu_limit)));
}

static uint64_t throttled_us(const char *directory, const char *child)
{
	const char *at;
	char text[1024];

	(void)cl_attribute_read(text, sizeof(text), "%s/%s/cpu.stat", directory, child);
	at = strstr(text, THROTTLED);
	return at ? strtoull(at + strlen(THROTTLED), NULL, 10) : UINT64_MAX;
}

uint64_t cd_cgroup_throttled_us(const char *vm)
{
	char directory[CD_PATH_MAX];
	uint64_t total_us, vcpus_us;

	if (directory_of(vm, directory) < 0)
		return UINT64_MAX;
	total_us = throttled_us(directory, ".");
	vcpus_us = throttled_us(directory, CD_CGROUP_VCPUS);
	return total_us == UINT64_MAX || vcpus_us == UINT64_MAX ? total_us : total_us + vcpus_us;
}
