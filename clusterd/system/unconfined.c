/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See unconfined.h.  `systemd-run --wait` and `--pipe` need D-Bus, which a node may lack. */
#include "clusterd/system/unconfined.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/system/exec.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"

#define START_MS      60000
#define ARGUMENTS_MAX 16u
#define OWN_ARGUMENTS 6u

/* systemd takes a $ for a variable's, but for $$. */
static char *dollars_double(const char *text)
{
	char *out = malloc(2 * strlen(text) + 1), *at = out;

	if (!out)
		abort();
	do {
		if (*text == '$')
			*at++ = '$';
		*at++ = *text;
	} while (*text++);
	return out;
}

/* Standard error follows standard output.  Returns as cd_exec_run(). */
static int unit_run(const char *const argv[], const char *log, const char *first_option,
		    const char *second_option, int timeout_ms, char *out, size_t cap_bytes)
{
	char output[CD_PATH_MAX + 48];
	const char *all[OWN_ARGUMENTS + ARGUMENTS_MAX + 1] = { "systemd-run", "--quiet",
							       "--collect",   output,
							       first_option,  second_option };
	CL_CLEANUP_CLOSE int fd = cd_exec_log(log);
	int rc;

	if (fd < 0)
		return fd;
	(void)snprintf(output, sizeof(output), "--property=StandardOutput=append:%s", log);
	for (unsigned i = 0; i < ARGUMENTS_MAX && argv[i]; i++)
		all[OWN_ARGUMENTS + i] = dollars_double(argv[i]);
	rc = cd_exec_run(all, timeout_ms, out, cap_bytes);
	for (const char **at = all + OWN_ARGUMENTS; *at; at++)
		free((char *)*at);
	return rc;
}

int cd_unconfined_start(const char *const argv[], const char *description, const char *log)
{
	CL_CLEANUP_CLOSE int fd = cd_exec_log(log);
	char option[128], out[512];
	pid_t pid;
	int rc;

	if (fd < 0)
		return fd;
	if (!cd_exec_has_units())
		return cd_exec_spawn(&(struct cd_exec){ .argv = argv,
							.log_fd = fd,
							.cgroup = "operator",
							.pass_fds = { -1, -1 } },
				     &pid);
	(void)snprintf(option, sizeof(option), "--description=Holdfast: %s", description);
	rc = unit_run(argv, log, option, "--service-type=simple", START_MS, out, sizeof(out));
	if (rc != 0)
		cl_warning("systemd-run: %.400s", rc < 0 ? strerror(-rc) : out);
	return rc > 0 ? -EIO : rc;
}

int cd_unconfined_run(const char *const argv[], const char *log, int timeout_ms, char *out,
		      size_t cap_bytes)
{
	CL_CLEANUP_FREE char *text = NULL;
	char limit[64];
	int rc;

	if (!cd_exec_has_units())
		return cd_exec_run(argv, timeout_ms, out, cap_bytes);
	(void)snprintf(limit, sizeof(limit), "--property=TimeoutSec=%dms", timeout_ms);
	(void)unlink(log);
	rc = unit_run(argv, log, limit, "--service-type=oneshot", timeout_ms, out, cap_bytes);
	if (cd_file_read(log, 1u << 20, &text, NULL) == 0 && text[0])
		(void)snprintf(out, cap_bytes, "%s", text);
	(void)unlink(log);
	return rc;
}
