/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs vm-describe and vm-disk-copy, which may take hours, and shows their progress. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include "clusterd/ctl/import.h"
#include "common/cl_cleanup.h"
#include "common/cl_progress.h"
#include "common/cl_time.h"

#define EXEC_FAILED 127

static const int signals[] = { SIGINT, SIGTERM, SIGHUP };
static struct sigaction previous[CL_ARRAY_LEN(signals)];
static volatile sig_atomic_t interrupted, helper_pid;

static void on_signal(int number)
{
	interrupted = 1;
	if (helper_pid > 0)
		(void)kill(helper_pid, SIGKILL);
}

void import_signals_catch(void)
{
	const struct sigaction action = { .sa_handler = on_signal, .sa_flags = SA_RESTART };

	for (size_t i = 0; i < CL_ARRAY_LEN(signals); i++) {
		(void)sigaction(signals[i], NULL, &previous[i]);
		if (previous[i].sa_handler != SIG_IGN) /* as under nohup */
			(void)sigaction(signals[i], &action, NULL);
	}
}

bool import_signals_release(void)
{
	for (size_t i = 0; i < CL_ARRAY_LEN(signals); i++)
		(void)sigaction(signals[i], &previous[i], NULL);
	return interrupted;
}

/* Lines "... (12.34/100%)\r" come before the answer.  Closes fd. */
static json_t *output_read(const struct ctl *ctl, int fd, const char *activity)
{
	FILE *output = fdopen(fd, "r");
	CL_CLEANUP_FREE char *line = NULL;
	uint64_t begin_ms = cl_now_ms();
	char text[CL_PROGRESS_MAX];
	json_t *answer = NULL;
	size_t cap_bytes = 0;
	double last = 0;
	ssize_t len;

	if (!output)
		abort();
	while ((len = getdelim(&line, &cap_bytes, '\r', output)) > 0) {
		const char *open = strchr(line, '(');
		double percent = open ? strtod(open + 1, NULL) : 0;

		if (line[len - 1] != '\r') {
			answer = json_loads(line, JSON_REJECT_DUPLICATES, NULL);
			break;
		}
		if (percent < last) /* the next file */
			begin_ms = cl_now_ms();
		last = percent;
		ctl_progress(ctl, "%s: %s", activity,
			     cl_progress_text(text, percent, 100, cl_now_ms() - begin_ms));
	}
	ctl_progress_end(ctl);
	(void)fclose(output);
	return answer;
}

static pid_t helper_start(const char *program, const char *const argv[], const json_t *input,
			  int out)
{
	CL_CLEANUP_CLOSE int in = memfd_create("input", MFD_CLOEXEC);
	pid_t pid;

	if (in < 0 || (input && json_dumpfd(input, in, JSON_COMPACT) < 0) ||
	    lseek(in, 0, SEEK_SET) < 0)
		return -1;
	pid = fork();
	if (pid)
		return pid;
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && dup2(in, STDIN_FILENO) >= 0 &&
	    dup2(out, STDOUT_FILENO) >= 0)
		execv(program, (char *const *)argv);
	_exit(EXEC_FAILED);
}

int import_helper_run(const struct ctl *ctl, const char *const argv[], const json_t *input,
		      const char *activity, json_t **ret_answer)
{
	char program[CD_PATH_MAX];
	int out[2], status = -1, rc = CTL_OK;
	json_t *answer;
	pid_t pid;

	cd_path_program(program, sizeof(program), argv[0]);
	if (pipe2(out, O_CLOEXEC) < 0)
		return ctl_error(ctl, CTL_FAILED, "EIO", "%s: %s", program, strerror(errno));
	pid = helper_start(program, argv, input, out[1]);
	helper_pid = pid;
	if (interrupted)
		on_signal(0);
	(void)close(out[1]);
	answer = output_read(ctl, out[0], activity);
	helper_pid = 0;
	if (pid > 0)
		(void)waitpid(pid, &status, 0);
	if (interrupted)
		rc = ctl_error(ctl, CTL_FAILED, "EINTR", "interrupted; nothing was imported");
	else if (json_object_get(answer, "error") && input)
		rc = ctl_error(ctl, CTL_FAILED, "EIO", "%s: %s; nothing was imported", activity,
			       ctl_text(answer, "error"));
	else if (json_object_get(answer, "error"))
		rc = ctl_error(ctl, CTL_FAILED, "EINVAL", "%s", ctl_text(answer, "error"));
	else if (!answer || status)
		rc = ctl_error(ctl, CTL_FAILED, "EIO", "%s: %s %s; nothing was imported", activity,
			       program,
			       pid > 0 && WIFSIGNALED(status) ? "was killed by a signal"
							      : "could not be run");
	if (rc == CTL_OK && ret_answer)
		*ret_answer = answer;
	else
		json_decref(answer);
	return rc;
}
