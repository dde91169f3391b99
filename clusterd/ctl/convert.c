/* SPDX-License-Identifier: GPL-2.0-or-later */
/* qemu-img says what an image is; it copies one, and shows on the terminal how far it is. */
#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/system/exec.h"
#include "common/cl_cleanup.h"

#define ASK_MS	     60000
#define ANSWER_BYTES (256u << 10)

extern char **environ;

const char *ctl_program_failure(int rc, char *said)
{
	said[strcspn(said, "\n")] = '\0';
	return rc == -ENOENT ? "qemu-img is not installed here (package qemu-utils)" : rc < 0 ? strerror(-rc) : said;
}

json_t *ctl_program_json(const char *const argv[], char *why, size_t cap_bytes)
{
	CL_CLEANUP_FREE char *out = calloc(1, ANSWER_BYTES);
	json_t *json;
	int rc;

	if (!out)
		abort();
	rc = cd_exec_run(argv, ASK_MS, out, ANSWER_BYTES);
	json = rc < 0 ? NULL : json_loads(out, JSON_REJECT_DUPLICATES, NULL);
	if (json && json_object_get(json, "error")) {
		snprintf(why, cap_bytes, "%s", ctl_text(json, "error"));
		json_decref(json);
		return NULL;
	}
	if (!json)
		snprintf(why, cap_bytes, "%s", ctl_program_failure(rc, out));
	return json;
}

json_t *ctl_image_info(const char *source, const char *format, char *why, size_t cap_bytes)
{
	const char *const described[] = { "qemu-img", "info", "--output=json", "--", source, NULL };
	const char *const file[] = { "qemu-img", "info", "--output=json", "-f", format, "--", source, NULL };

	return ctl_program_json(format ? file : described, why, cap_bytes);
}

const char *ctl_convert_quiet(const struct ctl *ctl)
{
	return ctl->json || !ctl->tty ? "-q" : "-p";
}

int ctl_convert(const char *const argv[])
{
	struct sigaction ignore = { .sa_handler = SIG_IGN }, old;
	posix_spawnattr_t attr;
	sigset_t defaults;
	int status = -1, rc;
	pid_t pid;

	sigemptyset(&defaults);
	sigaddset(&defaults, SIGINT);
	posix_spawnattr_init(&attr);
	posix_spawnattr_setsigdefault(&attr, &defaults);
	posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSIGDEF);
	sigaction(SIGINT, &ignore, &old);
	rc = posix_spawnp(&pid, argv[0], NULL, &attr, (char *const *)argv, environ);
	while (rc == 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	sigaction(SIGINT, &old, NULL);
	posix_spawnattr_destroy(&attr);
	return rc || status ? -EIO : 0;
}
