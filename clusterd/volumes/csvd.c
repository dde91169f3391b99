/* SPDX-License-Identifier: GPL-2.0-or-later */
/* csvd as a process, and calls to it; see csvd.h.  csvd_watch.c keeps it running. */
#include "clusterd/volumes/csvd.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/pidfd.h>
#include <unistd.h>

#include "clusterd/system/clock.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_ctl.h"
#include "common/cl_ctl_limits.h"
#include "common/cl_log.h"
#include "common/cl_processes.h"
#include "csv/lun/map.h"

#define CONNECT_MS   10000
#define START_MS     20000
#define POLL_MS	     50
#define STATUS_MS    10000
#define UNIT	     "holdfast-csvd.service"
#define AGAIN_MS     2000
#define PF_EXITING   0x4u /* linux/sched.h */
#define OOM_SCORE    (-900) /* all VMs of the node hang on it */

static pthread_mutex_t start_lock = PTHREAD_MUTEX_INITIALIZER;

static void socket_path(char out[CD_PATH_MAX])
{
	cd_path(out, CD_PATH_MAX, CD_DIR_RUN, "csvd.sock");
}

int cd_csvd_call(const char *verb, json_t *args, int timeout_ms, json_t **ret_result,
		 char **ret_error)
{
	struct cl_ctl_client *client;
	char path[CD_PATH_MAX];
	int rc = -ENOENT;

	*ret_result = NULL;
	*ret_error = NULL;
	socket_path(path);
	for (int waited = 0; waited <= CONNECT_MS; waited += POLL_MS) {
		rc = cl_ctl_client_connect(path, &client);
		if (rc == 0)
			break;
		poll(NULL, 0, POLL_MS);
	}
	if (rc < 0) {
		json_decref(args);
		if (asprintf(ret_error, "csvd does not answer on %s: %s", path, strerror(-rc)) < 0)
			*ret_error = NULL;
		return -ENOTCONN;
	}
	cl_ctl_client_limits_raise(client);
	rc = cl_ctl_client_call(client, verb, args, timeout_ms, ret_result, ret_error);
	cl_ctl_client_free(client);
	return rc;
}

pid_t cd_csvd_peer(const struct cl_ctl_client *client)
{
	struct ucred peer = { 0 };
	socklen_t len = sizeof(peer);

	if (getsockopt(cl_ctl_client_fd(client), SOL_SOCKET, SO_PEERCRED, &peer, &len) < 0)
		return -errno;
	return peer.pid > 0 ? peer.pid : 1; /* of a PID namespace that we do not see */
}

/* Pid of the one that answers, 0: nobody does, -errno: not known (our own trouble, no word about csvd). */
static pid_t answers(void)
{
	struct cl_ctl_client *client;
	char path[CD_PATH_MAX];
	int rc;

	socket_path(path);
	rc = cl_ctl_client_connect(path, &client);
	if (rc < 0)
		return rc == -ENOENT || rc == -ECONNREFUSED ? 0 : rc;
	rc = cd_csvd_peer(client);
	cl_ctl_client_free(client);
	return rc;
}

uint64_t cd_csvd_instance(int timeout_ms)
{
	struct cl_ctl_client *client;
	json_t *status = NULL;
	char path[CD_PATH_MAX], *error = NULL;
	uint64_t instance = 0;

	socket_path(path);
	if (cl_ctl_client_connect(path, &client) < 0)
		return 0;
	if (cl_ctl_client_call(client, "status", json_pack("{s:b}", "brief", 1), timeout_ms, &status, &error) == 0)
		instance = (uint64_t)json_integer_value(json_object_get(status, "instance"));
	json_decref(status);
	free(error);
	cl_ctl_client_free(client);
	return instance;
}

/* The lock that csvd holds until its last thread has ended, and the pid that it wrote there. */
static int lock_look(pid_t *ret_pid)
{
	CL_CLEANUP_CLOSE int fd = -1;
	char path[CD_PATH_MAX], text[24];
	ssize_t n;

	*ret_pid = 0;
	cd_path(path, sizeof(path), CD_DIR_RUN, "csvd.lock");
	fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? 0 : -errno;
	/* A csvd that starts tries again for 30 s: it is not hindered by a look. */
	if (flock(fd, LOCK_SH | LOCK_NB) == 0)
		return 0;
	if (errno != EWOULDBLOCK)
		return -errno;
	n = pread(fd, text, sizeof(text) - 1, 0);
	text[n > 0 ? n : 0] = '\0';
	*ret_pid = (pid_t)strtol(text, NULL, 10);
	return 1;
}

int cd_csvd_look(void)
{
	pid_t pid;

	return lock_look(&pid);
}

bool cd_csvd_is_dying(void)
{
	long flags, pending;
	pid_t pid;

	if (lock_look(&pid) <= 0 || pid <= 1)
		return false;
	/* In this order: the signal is pending first, and then the process exits. */
	pending = cl_process_stat(pid, CL_PROCESS_PENDING_SIGNALS);
	flags = cl_process_stat(pid, CL_PROCESS_FLAGS);
	return (flags > 0 && flags & PF_EXITING) || (pending > 0 && pending & 1 << (SIGKILL - 1));
}

/* 1: the process has the file open, 0: it has not or is gone, -errno. */
static int process_has(pid_t pid, const char *path)
{
	char dir_path[64], to[CD_PATH_MAX];
	struct dirent *entry;
	DIR *dir;
	int rc = 0;

	snprintf(dir_path, sizeof(dir_path), "/proc/%d/fd", pid);
	dir = opendir(dir_path);
	if (!dir)
		return errno == ENOENT || errno == ESRCH ? 0 : -errno;
	while (rc == 0 && (errno = 0, entry = readdir(dir))) {
		ssize_t n = readlinkat(dirfd(dir), entry->d_name, to, sizeof(to) - 1);

		to[n > 0 ? n : 0] = '\0';
		rc = n > 0 && strcmp(to, path) == 0;
	}
	closedir(dir);
	return rc;
}

/* Who has the lock where a csvd of before wrote no pid into it: whoever has the file open, and is not us. */
static pid_t holder_find(void)
{
	char path[CD_PATH_MAX];
	struct dirent *entry;
	pid_t found = 0;
	DIR *dir = opendir("/proc");

	cd_path(path, sizeof(path), CD_DIR_RUN, "csvd.lock");
	while (dir && !found && (entry = readdir(dir))) {
		pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

		if (pid > 1 && pid != getpid() && process_has(pid, path) > 0)
			found = pid;
	}
	if (dir)
		closedir(dir);
	return found;
}

/* By pidfd, and only while it has the lock: a reused pid is never hit. */
static void holder_end(pid_t pid)
{
	CL_CLEANUP_CLOSE int fd = pid > 1 ? pidfd_open(pid, 0u) : -1;
	char path[CD_PATH_MAX];

	cd_path(path, sizeof(path), CD_DIR_RUN, "csvd.lock");
	if (fd >= 0 && process_has(pid, path) > 0)
		(void)pidfd_send_signal(fd, SIGKILL, NULL, 0u);
}

int cd_csvd_kill(int timeout_ms)
{
	uint64_t end = cd_now_ms() + (uint64_t)timeout_ms;
	pid_t pid = 0;
	int rc;

	pthread_mutex_lock(&start_lock);
	while ((rc = lock_look(&pid))) {
		if (rc > 0)
			holder_end(pid ? pid : holder_find());
		if (cd_now_ms() >= end)
			break;
		poll(NULL, 0, POLL_MS);
	}
	pthread_mutex_unlock(&start_lock);
	return rc > 0 ? -ETIMEDOUT : rc;
}

/* As a unit: it mounts volumes for the whole node, which nothing below clusterd.service can. */
static int unit_start(char *error, size_t cap_bytes)
{
	uint64_t end = cd_now_ms() + START_MS;

	/* More than once: for a moment after its death systemd may take the one before for a living one. */
	while (cd_now_ms() < end) {
		int rc = cd_exec_unit("start", UNIT, error, cap_bytes);

		if (rc < 0)
			return rc;
		for (int waited = 0; waited < AGAIN_MS; waited += POLL_MS) {
			if (answers() > 0)
				return 1;
			poll(NULL, 0, POLL_MS);
		}
	}
	snprintf(error, cap_bytes, "csvd does not answer after %d s; see journalctl -u " UNIT, START_MS / 1000);
	return -ETIMEDOUT;
}

static int csvd_start(char *error, size_t cap_bytes)
{
	char program[CD_PATH_MAX], log[CD_PATH_MAX];
	const char *argv[] = { program, NULL };
	CL_CLEANUP_CLOSE int log_fd = -1, process = -1;
	uint64_t end = cd_now_ms() + START_MS;
	bool exited;
	pid_t pid;
	int rc;

	if (cd_exec_has_units())
		return unit_start(error, cap_bytes);
	cd_path_program(program, sizeof(program), "csvd");
	cd_path(log, sizeof(log), CD_DIR_RUN, "csvd.log");
	log_fd = cd_exec_log(log);
	rc = log_fd < 0 ? log_fd :
			  cd_exec_spawn(&(struct cd_exec){ .argv = argv,
							   .log_fd = log_fd,
							   .cgroup = "csvd",
							   .oom_score_adj = OOM_SCORE,
							   .pass_fds = { -1, -1 } },
					&pid);
	if (rc < 0) {
		snprintf(error, cap_bytes, "%s: %s", argv[0], strerror(-rc));
		return rc;
	}
	process = pidfd_open(pid, 0u);
	exited = process < 0 && errno == ESRCH;
	while (cd_now_ms() < end) {
		/* Possibly a csvd of an earlier start that has waited for the lock.  It is as new as ours. */
		if (answers() > 0)
			return 1;
		if (exited) {
			snprintf(error, cap_bytes, "%s exited at startup; see %s", argv[0], log);
			return -EIO;
		}
		exited = poll(&(struct pollfd){ .fd = process, .events = POLLIN }, 1, POLL_MS) > 0;
	}
	snprintf(error, cap_bytes, "%s does not answer after %d s; see %s", argv[0],
		 START_MS / 1000, log);
	return -ETIMEDOUT;
}

int cd_csvd_ensure(char *error, size_t cap_bytes)
{
	pid_t pid;
	int rc;

	pthread_mutex_lock(&start_lock);
	pid = answers();
	if (pid < 0)
		snprintf(error, cap_bytes, "cannot determine whether csvd is running: %s", strerror(-pid));
	rc = pid > 0 ? 0 : pid < 0 ? pid : csvd_start(error, cap_bytes);
	pthread_mutex_unlock(&start_lock);
	return rc;
}

json_t *cd_csvd_locks(const char *node)
{
	CL_CLEANUP_FREE char *error = NULL;
	json_t *report = NULL;
	int rc = cd_csvd_call("locks", json_object(), STATUS_MS, &report, &error);

	if (rc < 0)
		return json_pack("{s:b s:s}", "ok", 0, "error", error ? error : strerror(-rc));
	json_object_set_new(report, "node", json_string(node));
	return json_pack("{s:b s:o}", "ok", 1, "locks", report);
}

static bool space_get(const char *volume, uint64_t *ret_free)
{
	json_t *status = NULL;
	char *error = NULL;
	const json_t *item;
	bool found = false;
	size_t i;

	(void)cd_csvd_call("status", json_pack("{s:b}", "brief", 1), STATUS_MS, &status, &error);
	json_array_foreach(json_object_get(status, "volumes"), i, item)
	{
		const char *name = json_string_value(json_object_get(item, "name"));
		const json_t *space = json_object_get(item, "space");

		if (name && strcmp(name, volume) == 0 && json_is_object(space)) {
			*ret_free = (uint64_t)json_integer_value(json_object_get(space, "free"));
			found = true;
		}
	}
	json_decref(status);
	free(error);
	return found;
}

void cd_csvd_space_text(const char *volume, uint64_t needed_bytes, char *out, size_t cap_bytes)
{
	uint64_t free_bytes = 0;
	bool known = space_get(volume, &free_bytes);
	char needed[32] = "", room[32] = "";

	if (needed_bytes)
		snprintf(needed, sizeof(needed), "%llu MiB needed",
			 (unsigned long long)((needed_bytes + (1u << 20) - 1) >> 20));
	if (known)
		snprintf(room, sizeof(room), "%llu MiB free",
			 (unsigned long long)(free_bytes >> 20));
	snprintf(out, cap_bytes, needed[0] || room[0] ? " (%s%s%s)" : "%s%s%s", needed,
		 needed[0] && room[0] ? ", " : "", room);
}

int cd_csvd_mount_look(const char *volume)
{
	/* If the first map exists, XFS is on that one, and the map itself claims the second. */
	static const char *const maps[] = { "mount", "data" };
	char name[CSV_MAP_NAME_MAX];
	int fd = -ENXIO;

	for (unsigned i = 0; i < 2 && fd == -ENXIO; i++) {
		snprintf(name, sizeof(name), "hf-%s-%s", volume, maps[i]);
		fd = csv_map_open(name, O_RDONLY | O_EXCL | O_CLOEXEC);
	}
	if (fd >= 0)
		close(fd);
	return fd >= 0 || fd == -ENXIO ? 0 : fd == -EBUSY ? 1 : fd;
}

void cd_csvd_raw_device(const char *volume, char *out, size_t cap_bytes)
{
	char name[CSV_MAP_NAME_MAX];
	struct csv_map_info info;

	snprintf(name, sizeof(name), "hf-%s-data", volume);
	if (csv_map_info(name, &info) == 0)
		snprintf(out, cap_bytes, "/dev/dm-%u", minor(info.dev));
	else
		snprintf(out, cap_bytes, "/dev/mapper/%s", name);
}
