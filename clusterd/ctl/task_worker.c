/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `task worker`, which clusterd starts.  A child does the work (task_run.c).  The parent turns the
 * child's output into the task's progress and result, and interrupts the child on cancellation.
 */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <syslog.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/drill/commands.h"
#include "clusterd/system/paths.h"
#include "clusterd/tasks/record.h"
#include "clusterd/worker/relay.h"
#include "common/cl_spawn.h"

#define POLL_MS	       200
#define INTERRUPT_MS   2000
#define INTERRUPTS_MAX 30 /* then the child is killed */
#define ERASE_LINE     "\033[K"
#define ERROR_PREFIX   "clusterctl: "

struct output {
	const json_t *request;
	char line[2048];
	size_t len;
	char last[CORE_TEXT_MAX], error[CORE_TEXT_MAX];
};

static const char *skip(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : text;
}

static void line_take(struct output *out)
{
	const char *line = skip(out->line, ERASE_LINE), *text = skip(line, ERROR_PREFIX);
	const char *curl = strstr(line, "curl: (");

	if (!text[0])
		return;
	syslog(LOG_INFO, "%s %s: %s", ctl_text(out->request, "do"), ctl_text(out->request, "name"),
	       text);
	(void)snprintf(out->last, sizeof(out->last), "%.*s", (int)sizeof(out->last) - 1,
		       curl ? curl : text);
	if ((text != line || curl) && !strstr(out->error, "curl: ("))
		memcpy(out->error, out->last, sizeof(out->error));
}

/* The line ends before a percent sign. */
static void percent_take(const struct output *out)
{
	size_t at = out->len;
	char *end;
	long percent;

	while (at && strchr("0123456789. ", out->line[at - 1]))
		at--;
	percent = strtol(out->line + at, &end, 10);
	if (end != out->line + at && percent >= 0 && percent <= 100)
		(void)cd_task_record_set(CD_TASK_FD, CD_TASK_AT(progress), (uint8_t)percent);
}

/* False at the end of the output. */
static bool output_read(struct output *out, int fd)
{
	char bytes[4096];
	ssize_t count = read(fd, bytes, sizeof(bytes));

	for (ssize_t i = 0; i < count; i++) {
		if (bytes[i] == '%')
			percent_take(out);
		if (bytes[i] == '\n')
			line_take(out);
		if (bytes[i] == '\n' || bytes[i] == '\r')
			out->len = 0;
		else if (out->len < sizeof(out->line) - 1)
			out->line[out->len++] = bytes[i];
		out->line[out->len] = '\0';
	}
	return count > 0;
}

static bool cancelled(void)
{
	struct cd_task_record record;
	struct stat st;

	return !cd_task_record_read(CD_TASK_FD, &record) || record.cancel ||
	       fstat(CD_TASK_FD, &st) < 0 || !st.st_nlink;
}

/* True if the child succeeded. */
static bool supervise(pid_t child, int fd, struct output *out)
{
	struct pollfd poller = { .fd = fd, .events = POLLIN };
	int interrupts = 0;
	long next_ms = 0;

	while (poll(&poller, 1, POLL_MS) <= 0 || output_read(out, fd)) {
		siginfo_t ended = { 0 };

		if (waitid(P_PID, (id_t)child, &ended, WEXITED | WNOHANG | WNOWAIT) == 0 &&
		    ended.si_pid)
			(void)kill(-child, SIGKILL); /* a helper may still hold the pipe */
		if (ctl_now_ms() < next_ms || !cancelled())
			continue;
		(void)kill(-child, interrupts++ < INTERRUPTS_MAX ? SIGINT : SIGKILL);
		next_ms = ctl_now_ms() + INTERRUPT_MS;
	}
	return cl_wait(child) == 0;
}

/* Only the steps that can clean up react to SIGINT; unlike SIG_IGN, helpers do not inherit this. */
static void on_interrupt(int number)
{
}

static int protect_worker_run(const struct ctl *ctl, const json_t *request)
{
	char program[CD_PATH_MAX], work[24];

	cd_path_program(program, sizeof(program), "protect-worker");
	(void)snprintf(work, sizeof(work), "%lld", ctl_number(request, "work"));
	execl(program, program, "task", ctl_text(request, "name"), work, ctl_text(request, "to"),
	      NULL);
	return ctl_error(ctl, CTL_FAILED, "EIO", "%s: %m", program);
}

static int child_run(struct ctl *ctl, const json_t *request)
{
	(void)signal(SIGINT, on_interrupt);
	close(CD_TASK_FD);
	if (ctl_number(request, "work") == CORE_WORK_DRILL)
		return ctl_drill_work(ctl);
	if (ctl_number(request, "work"))
		return protect_worker_run(ctl, request);
	if (cd_task_relay_start(request) < 0)
		return ctl_error(ctl, CTL_FAILED, "EIO", "cannot start the relay to clusterd");
	setlinebuf(stdout);
	ctl->tty = true;
	return ctl_task_run(ctl, request);
}

int ctl_task_worker(struct ctl *ctl)
{
	json_auto_t *request = NULL;
	struct output out = { 0 };
	int fds[2];
	pid_t child;
	bool done;

	if (lseek(CD_TASK_FD, sizeof(struct cd_task_record), SEEK_SET) > 0)
		request = json_loadfd(CD_TASK_FD, 0, NULL);
	if (!request)
		return ctl_usage_error(ctl, "only clusterd runs this command");
	if (pipe2(fds, O_CLOEXEC) < 0)
		return CTL_FAILED;
	child = cl_fork(&(struct cl_spawn){ CL_FDS(CL_FD_SAME, fds[1], fds[1]), .keep_fds = true,
					    .group = true, .death_signal = SIGKILL });
	if (child < 0)
		return CTL_FAILED;
	if (child == 0)
		_exit(child_run(ctl, request));
	close(fds[1]);
	openlog("holdfast-task", 0, LOG_DAEMON);
	out.request = request;
	done = supervise(child, fds[0], &out);
	if (pwrite(CD_TASK_FD, done ? out.last : out.error, CORE_TEXT_MAX, CD_TASK_AT(text)) < 0)
		return CTL_FAILED;
	return cd_task_record_set(CD_TASK_FD, CD_TASK_AT(done), done) ? CTL_OK : CTL_FAILED;
}
