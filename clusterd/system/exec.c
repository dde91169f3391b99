/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Child processes; see exec.h.  A detached program is forked twice, so
 * that init reaps it and nothing depends on our own life.  Between fork and exec only
 * async-signal-safe calls are made, for we have threads.
 */
#include "clusterd/system/exec.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/pidfd.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clusterd/system/paths.h"
#include "clusterd/system/unapplied.h"
#include "common/cl_cleanup.h"
#include "common/cl_file.h"
#include "common/cl_processes.h"
#include "common/cl_spawn.h"
#include "common/cl_time.h"
#include "common/cl_types.h"

#define UNIT_MS 60000 /* systemd starts jobs one after the other, at a boot many */

static void output_drain(int fd, char *out, size_t cap_bytes, size_t *len)
{
	char buf[1024];
	ssize_t n = read(fd, buf, sizeof(buf));

	for (ssize_t i = 0; i < n; i++)
		if (*len + 1 < cap_bytes)
			out[(*len)++] = buf[i];
}

#define STOP_POLL_MS 200

/* Reads until the end of the output or the time; true if in time. */
static bool output_read(int fd, long end_ms, const atomic_bool *stop, char *out, size_t cap_bytes)
{
	size_t len = 0;

	for (;;) {
		struct pollfd pfd = { .fd = fd, .events = POLLIN };
		long left = end_ms - (long)cl_now_ms();
		int n = left > 0 ? poll(&pfd, 1, stop && left > STOP_POLL_MS ? STOP_POLL_MS : (int)left) : 0;

		if (stop && atomic_load(stop))
			return false;
		if ((n < 0 && errno == EINTR) || (n == 0 && left > 0))
			continue;
		if (n <= 0)
			return false;
		if (!(pfd.revents & POLLIN))
			return true;
		output_drain(fd, out, cap_bytes, &len);
		if (cap_bytes)
			out[len] = '\0';
	}
}

/* in_fd is its standard input; borrowed. */
static int run(const char *const argv[], int in_fd, int timeout_ms, const atomic_bool *stop, char *out, size_t cap_bytes)
{
	CL_CLEANUP_CLOSE int read_fd = -1;
	long end = (long)cl_now_ms() + timeout_ms;
	siginfo_t ended = { 0 };
	int fds[2];
	bool timely;
	pid_t pid;

	if (cap_bytes)
		out[0] = '\0';
	if (pipe2(fds, O_CLOEXEC) < 0)
		return -errno;
	read_fd = fds[0];
	pid = cl_spawn(&(struct cl_spawn){ .argv = argv, CL_FDS(in_fd, fds[1], fds[1]), .session = true, .no_wait = true });
	close(fds[1]);
	if (pid < 0)
		return pid;
	timely = output_read(read_fd, end, stop, out, cap_bytes);
	/* A daemon that it started may keep the pipe open: then its own exit decides. */
	if (!timely && waitid(P_PID, (id_t)pid, &ended, WEXITED | WNOHANG | WNOWAIT) == 0 && !ended.si_pid) {
		kill(-pid, SIGKILL);
		kill(pid, SIGKILL);
		(void)cl_wait(pid);
		return stop && atomic_load(stop) ? -ECANCELED : -ETIMEDOUT;
	}
	return cl_wait(pid);
}

int cd_exec_run(const char *const argv[], int timeout_ms, char *out, size_t cap_bytes)
{
	return cd_exec_run_until(argv, -1, timeout_ms, NULL, out, cap_bytes);
}

int cd_exec_run_until(const char *const argv[], int in_fd, int timeout_ms, const atomic_bool *stop, char *out, size_t cap_bytes)
{
	return run(argv, in_fd < 0 ? CL_FD_NULL : in_fd, timeout_ms, stop, out, cap_bytes);
}

int cd_exec_feed(const char *const argv[], const void *input, size_t len_bytes, int timeout_ms, char *out,
		 size_t cap_bytes)
{
	CL_CLEANUP_CLOSE int fd = cl_memory_file(input, len_bytes);

	return fd < 0 ? fd : run(argv, fd, timeout_ms, NULL, out, cap_bytes);
}

bool cd_exec_has_units(void)
{
	const char *units = getenv("HOLDFAST_UNITS");

	return units && strcmp(units, "yes") == 0;
}

int cd_exec_unit(const char *verb, const char *unit, char *error, size_t cap_bytes)
{
	const char *const argv[] = { "systemctl", "--quiet", verb, unit, NULL };
	char out[512];
	int rc = cd_exec_run(argv, UNIT_MS, out, sizeof(out));

	if (rc == 0)
		return 0;
	out[strcspn(out, "\n")] = '\0';
	snprintf(error, cap_bytes, "`systemctl %s %s`: %.200s", verb, unit,
		 rc == -ETIMEDOUT ? "no answer" : rc < 0 ? strerror(-rc) : out[0] ? out : "failed");
	return rc == -ETIMEDOUT ? rc : -EIO;
}

/* Where cgroup v2 is mounted: alone, or beside version 1. -EOPNOTSUPP: nowhere. */
static int cgroup_root(const char **ret_root)
{
	static const char *const roots[] = { "/sys/fs/cgroup", "/sys/fs/cgroup/unified" };
	struct statfs st;

	for (unsigned i = 0; i < CL_ARRAY_LEN(roots); i++) {
		*ret_root = roots[i];
		if (statfs(roots[i], &st) < 0) {
			if (errno != ENOENT)
				return -errno;
		} else if (st.f_type == CGROUP2_SUPER_MAGIC) {
			return 0;
		}
	}
	return -EOPNOTSUPP;
}

static int cgroup_own(char *out, size_t cap_bytes)
{
	const char *root;
	FILE *file;
	char line[512];
	int rc = cgroup_root(&root);

	if (rc < 0)
		return rc;
	file = fopen("/proc/self/cgroup", "re");
	if (!file)
		return -errno;
	rc = -EOPNOTSUPP;
	while (fgets(line, sizeof(line), file)) {
		line[strcspn(line, "\n")] = '\0';
		if (strncmp(line, "0::/", 4) == 0) {
			snprintf(out, cap_bytes, "%s%s", root, line + 3);
			rc = 0;
		}
	}
	if (ferror(file))
		rc = -EIO;
	fclose(file);
	return rc;
}

/*
 * The cgroup that conf/holdfast-vms.service delegates to us: there VMs outlive clusterd.service without being in its way, a
 * shutdown ends them in order, and the kernel accounts for each.  1: there it is, 0: the node has no such unit.
 */
static int cgroup_delegated(char *out, size_t cap_bytes)
{
	const char *root;
	int rc = cgroup_root(&root);

	if (rc < 0)
		return rc;
	snprintf(out, cap_bytes, "%s/holdfast.slice/holdfast-vms.service", root);
	if (access(out, F_OK) == 0)
		return 1;
	return errno == ENOENT ? 0 : -errno;
}

int cd_exec_cgroup_path(const char *name, char *out, size_t cap_bytes)
{
	char base[600];
	int rc = cgroup_delegated(base, sizeof(base));

	if (rc == 0)
		rc = cgroup_own(base, sizeof(base));
	out[0] = '\0';
	if (rc < 0)
		return rc;
	if (snprintf(out, cap_bytes, "%s%sholdfast-%s", base,
		     base[strlen(base) - 1] == '/' ? "" : "/", name) >= (int)cap_bytes) {
		out[0] = '\0';
		return -ENAMETOOLONG;
	}
	return 0;
}

/* Accounts for each cgroup in this one, where the kernel has them and no process lives in it itself. */
static void cgroup_account(void)
{
	static const char *const controllers[] = { "+memory", "+cpu", "+io", "+pids" };
	char path[700];

	if (cgroup_delegated(path, sizeof(path) - 32) <= 0)
		return;
	strcat(path, "/cgroup.subtree_control");
	for (unsigned i = 0; i < CL_ARRAY_LEN(controllers); i++)
		(void)cl_attribute_write(path, controllers[i]);
}

static void cgroup_limit(const char *cgroup, enum cd_unapplied limit, uint64_t most)
{
	CL_CLEANUP_CLOSE int fd = -1;
	char path[900];

	if (!most)
		return;
	snprintf(path, sizeof(path), "%s/%s", cgroup, limit == CD_UNAPPLIED_MEMORY_MAX ? "memory.max" : "pids.max");
	fd = open(path, O_WRONLY | O_CLOEXEC);
	cd_unapplied_note(limit, fd < 0 || dprintf(fd, "%llu", (unsigned long long)most) < 0 ? -errno : 0);
}

void cd_exec_memory_raise(const char *name, uint64_t bytes)
{
	char cgroup[800], now[32];

	if (cd_exec_cgroup_path(name, cgroup, sizeof(cgroup)) == 0 && cl_attribute_read(now, sizeof(now), "%s/memory.max", cgroup) == 0 &&
	    now[0] && strncmp(now, "max", 3) != 0 && strtoull(now, NULL, 10) < bytes)
		cgroup_limit(cgroup, CD_UNAPPLIED_MEMORY_MAX, bytes);
}

/* In the delegated cgroup only our own compete, so the scale can be finer than the kernel's default. */
unsigned cd_exec_cpu_weight(void)
{
	return cd_exec_has_units() ? 1000 : 100;
}

static void cgroup_weigh(const char *cgroup)
{
	char path[900], weight[16];

	snprintf(path, sizeof(path), "%s/cpu.weight", cgroup);
	snprintf(weight, sizeof(weight), "%u", cd_exec_cpu_weight());
	(void)cl_attribute_write(path, weight);
}

/*
 * An fd of its cgroup.procs, or -errno.  Best effort: a host without cgroup v2 or without delegation
 * loses the accounting, the limits and a witness of what runs.
 */
static int cgroup_open(const struct cd_exec *e)
{
	char path[800];
	int rc = e->cgroup ? cd_exec_cgroup_path(e->cgroup, path, sizeof(path) - 16) : -ENOENT;

	if (rc < 0)
		return rc;
	cgroup_account();
	if (mkdir(path, 0755) < 0 && errno != EEXIST)
		return -errno;
	cgroup_limit(path, CD_UNAPPLIED_MEMORY_MAX, e->memory_max_bytes);
	cgroup_limit(path, CD_UNAPPLIED_TASKS_MAX, e->tasks_max);
	cgroup_weigh(path);
	strcat(path, "/cgroup.procs");
	rc = open(path, O_WRONLY | O_CLOEXEC);
	return rc < 0 ? -errno : rc;
}

/* What either process on the way reports to whoever waits for the start. */
struct word {
	pid_t pid; /* of the program, or 0 */
	int err;   /* why it did not start, or 0 */
	int oom_rc, cgroup_rc; /* -errno: it starts without that setting */
};

static void word_write(int fd, struct word w)
{
	if (write(fd, &w, sizeof(w)) < 0)
		_exit(126);
}

static void word_send(int fd, pid_t pid, int err)
{
	word_write(fd, (struct word){ .pid = pid, .err = err });
}

/* 0 or -errno. */
static int oom_score(int adj)
{
	char text[8] = "", *p = text + sizeof(text) - 1;
	int n = adj < 0 ? -adj : adj;

	do
		*--p = (char)('0' + n % 10);
	while ((n /= 10) && p > text + 1);
	if (adj < 0)
		*--p = '-';
	return cl_attribute_write("/proc/self/oom_score_adj", p);
}

/* Goes on in a new process of that one's PID namespace, so that its orphans go to it. */
static void namespace_enter(pid_t first, int err_fd)
{
	int fd = pidfd_open(first, 0u);
	pid_t pid = fd < 0 || setns(fd, CLONE_NEWPID) < 0 ? -1 : fork();

	if (pid < 0)
		word_send(err_fd, 0, errno);
	if (pid > 0)
		(void)cl_wait(pid);
	if (pid)
		_exit(pid < 0 ? 126 : 0);
}

static void spawn_child(const struct cd_exec *e, int cgroup_fd, int err_fd)
{
	int fds[5] = { CL_FD_NULL, e->log_fd, e->log_fd };
	struct cl_spawn how = { .argv = e->argv, .fds = fds, .n_fds = 3, .session = true };
	struct word made = { 0 };
	pid_t pid;

	setsid();
	if (e->under)
		namespace_enter(e->under, err_fd);
	if (e->own_pids && unshare(CLONE_NEWPID) < 0) {
		word_send(err_fd, 0, errno);
		_exit(126);
	}
	pid = fork();
	if (pid != 0) {
		word_send(err_fd, pid < 0 ? 0 : pid, pid < 0 ? errno : 0);
		_exit(0);
	}
	made.oom_rc = oom_score(e->oom_score_adj);
	/* The child enters it itself, before exec: no part of the program ever runs outside. */
	made.cgroup_rc = cgroup_fd < 0 ? cgroup_fd : write(cgroup_fd, "0", 1) < 0 ? -errno : 0;
	word_write(err_fd, made);
	for (unsigned i = 0; i < CL_ARRAY_LEN(e->pass_fds); i++)
		if (e->pass_fds[i] >= 0)
			fds[how.n_fds++] = e->pass_fds[i];
	made = (struct word){ .err = -cl_exec(&how, &err_fd) };
	word_write(err_fd, made);
	_exit(CL_SPAWN_FAILED);
}

int cd_exec_log(const char *path)
{
	CL_CLEANUP_CLOSE int fd =
		open(path,
		     O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC,
		     0600);
	struct stat st;

	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	return S_ISREG(st.st_mode) ? cl_steal_fd(&fd) : -EPERM;
}

int cd_exec_spawn(const struct cd_exec *e, pid_t *ret_pid)
{
	CL_CLEANUP_CLOSE int cgroup_fd = cgroup_open(e);
	CL_CLEANUP_CLOSE int read_fd = -1;
	struct word w;
	int fds[2], err = 0, oom_rc = 0, cgroup_rc = 0;
	pid_t pid, started = 0;
	ssize_t n;

	if (pipe2(fds, O_CLOEXEC) < 0)
		return -errno;
	read_fd = fds[0];
	pid = fork();
	if (pid < 0) {
		close(fds[1]);
		return -errno;
	}
	if (pid == 0)
		spawn_child(e, cgroup_fd, fds[1]);
	close(fds[1]);
	(void)cl_wait(pid);
	/* The pipe closes at exec, or when a process ends before that. */
	while ((n = read(read_fd, &w, sizeof(w))) != 0) {
		if (n < 0 && errno == EINTR)
			continue;
		if (n != sizeof(w))
			return -EIO;
		started = w.pid ? w.pid : started;
		err = w.err ? w.err : err;
		oom_rc = w.oom_rc ? w.oom_rc : oom_rc;
		cgroup_rc = w.cgroup_rc ? w.cgroup_rc : cgroup_rc;
	}
	if (err || !started)
		return err ? -err : -EIO;
	cd_unapplied_note(CD_UNAPPLIED_OOM_SCORE, oom_rc);
	if (e->cgroup)
		cd_unapplied_note(CD_UNAPPLIED_CGROUP, cgroup_rc);
	*ret_pid = started;
	return 0;
}

int cd_exec_look(pid_t pid, const char *name)
{
	char path[64], exe[512], *base;
	ssize_t n;

	if (pid <= 1)
		return 0;
	snprintf(path, sizeof(path), "/proc/%d/exe", pid);
	n = readlink(path, exe, sizeof(exe) - 1);
	if (n < 0)
		return errno == ENOENT || errno == ESRCH ? 0 : -errno; /* gone, or the kernel's */
	exe[n] = '\0';
	/* An upgrade leaves "PATH (deleted)" behind. */
	if (n > 10 && strcmp(exe + n - 10, " (deleted)") == 0)
		exe[n - 10] = '\0';
	base = strrchr(exe, '/');
	return strcmp(base ? base + 1 : exe, name) == 0;
}

uint64_t cd_exec_start(pid_t pid)
{
	const long ticks = cl_process_stat(pid, CL_PROCESS_START_TICKS);

	return ticks < 0 ? 0 : (uint64_t)ticks;
}

static int pid_open(pid_t pid)
{
	int fd = pidfd_open(pid, 0u);

	return fd < 0 ? -errno : fd;
}

int cd_exec_kill_started(pid_t pid, uint64_t start)
{
	CL_CLEANUP_CLOSE int fd = pid_open(pid);

	if (fd < 0)
		return fd;
	if (!start || cd_exec_start(pid) != start)
		return -ESRCH;
	return pidfd_send_signal(fd, SIGKILL, NULL, 0u) < 0 ? -errno : 0;
}
