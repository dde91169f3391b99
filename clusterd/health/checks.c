/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See checks.h. */
#include "clusterd/health/checks.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/connections/connections.h"
#include "clusterd/iscsi/logins.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/unapplied.h"
#include "common/cl_cleanup.h"

#define HUGE_PAGES   "/sys/kernel/mm/transparent_hugepage/shmem_enabled"
#define LOW_BASE_MIB 64u /* and 1 % of the host's memory */

uint32_t cd_health_memory_mib(void)
{
	return (uint32_t)((uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE) >>
			  20);
}

static int text_read(const char *root, const char *file, char **ret_text)
{
	char path[CD_PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s%s", root, file);
	return cd_file_read(path, 65536, ret_text, NULL);
}

/* -1: meminfo has no such line. */
static long long mib_of(const char *meminfo, const char *key)
{
	const char *line = strstr(meminfo, key);

	return line ? strtoll(line + strlen(key), NULL, 10) / 1024 : -1;
}

static json_t *memory_problems(const char *root)
{
	CL_CLEANUP_FREE char *meminfo = NULL;
	long long total = -1, available = -1, low;

	if (text_read(root, "/proc/meminfo", &meminfo) == 0) {
		total = mib_of(meminfo, "MemTotal:");
		available = mib_of(meminfo, "MemAvailable:");
	}
	if (total < 0 || available < 0)
		return json_pack("[s]", "the available memory cannot be read from /proc/meminfo");
	low = LOW_BASE_MIB + total / 100;
	if (available >= low)
		return json_array();
	return json_pack("[o]", json_sprintf("less than %lld MiB of memory are available, so the "
					     "kernel may kill a VM",
					     low));
}

/* NULL: VMs get huge pages, or this kernel has none. */
static const char *huge_pages_problem(const char *root)
{
	CL_CLEANUP_FREE char *text = NULL;
	const int rc = text_read(root, HUGE_PAGES, &text);

	if (rc < 0)
		return rc == -ENOENT ? NULL : "cannot read " HUGE_PAGES;
	if (strstr(text, "[never]") || strstr(text, "[deny]"))
		return "VMs get no huge pages: write `advise` to " HUGE_PAGES;
	return NULL;
}

/*
 * Only under clusterd.service, which provides for all of this.  Elsewhere the first vmm enables
 * huge pages, and cgroups are optional, except for what a VM's own settings ask for.
 */
static json_t *settings_problems(const char *root)
{
	json_t *list = json_array();
	const bool units = cd_exec_has_units();
	const char *problem = units ? huge_pages_problem(root) : NULL;
	char text[200];

	if (problem)
		json_array_append_new(list, json_string(problem));
	for (enum cd_unapplied setting = units ? 0 : CD_UNAPPLIED_CPU; setting < CD_UNAPPLIED_KINDS;
	     setting++)
		if (cd_unapplied_text(setting, text, sizeof(text)) < 0)
			json_array_append_new(list, json_string(text));
	return list;
}

json_t *cd_health_check(const char *root)
{
	return json_pack("{s:o s:o s:o s:o}", "memory", memory_problems(root), "settings",
			 settings_problems(root), "iscsi", cd_iscsi_logins_problems(root),
			 "connections", cd_connections_problems());
}
