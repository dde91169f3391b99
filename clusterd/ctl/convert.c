/* SPDX-License-Identifier: GPL-2.0-or-later */
/* qemu-img says what an image is; a program copies one, and the terminal shows how far it is. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/system/exec.h"
#include "common/cl_cleanup.h"
#include "common/cl_progress.h"
#include "common/cl_time.h"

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

/* Progress is "    (12/100%)\r"; any other text is copied to why.  Closes fd. */
static void progress_follow(const struct ctl *ctl, int fd, char *why, size_t cap_bytes)
{
	FILE *said = fdopen(fd, "r");
	CL_CLEANUP_FREE char *line = NULL;
	uint64_t begin_ms = cl_now_ms();
	char text[CL_PROGRESS_MAX];
	size_t line_bytes = 0;

	if (!said)
		abort();
	while (getdelim(&line, &line_bytes, '\r', said) > 0)
		if (strncmp(line, "    (", 5) == 0)
			ctl_progress(ctl, "copying disk: %s",
				     cl_progress_text(text, strtod(strchr(line, '(') + 1, NULL), 100, cl_now_ms() - begin_ms));
		else if (why)
			snprintf(why, cap_bytes, "%.*s", (int)strcspn(line, "\n"), line);
	ctl_progress_end(ctl);
	fclose(said);
}

int ctl_convert(const struct ctl *ctl, const char *const argv[], char *why, size_t cap_bytes)
{
	struct sigaction ignore = { .sa_handler = SIG_IGN }, old;
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attr;
	sigset_t defaults;
	int status = -1, rc, out[2];
	pid_t pid;

	if (pipe2(out, O_CLOEXEC) < 0)
		return -EIO;
	posix_spawn_file_actions_init(&files);
	posix_spawn_file_actions_adddup2(&files, out[1], STDOUT_FILENO);
	if (why)
		posix_spawn_file_actions_adddup2(&files, out[1], STDERR_FILENO);
	sigemptyset(&defaults);
	sigaddset(&defaults, SIGINT);
	posix_spawnattr_init(&attr);
	posix_spawnattr_setsigdefault(&attr, &defaults);
	posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSIGDEF);
	sigaction(SIGINT, &ignore, &old);
	rc = posix_spawnp(&pid, argv[0], &files, &attr, (char *const *)argv, environ);
	close(out[1]);
	progress_follow(ctl, out[0], why, cap_bytes);
	while (rc == 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	sigaction(SIGINT, &old, NULL);
	posix_spawnattr_destroy(&attr);
	posix_spawn_file_actions_destroy(&files);
	return rc || status ? -EIO : 0;
}
