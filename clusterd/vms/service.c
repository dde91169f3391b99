/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See service.h. */
#include "clusterd/vms/service.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/core/timing.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/paths.h"
#include "clusterd/vms/service_reset.h"
#include "clusterd/vms/vmproc.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "services/guard/life.h"
#include "services/services.h"

_Static_assert(GUARD_STOP_MS == CORE_SERVICE_STOP_MS, "the hold is as long as the guard needs");

#define LOOK_MS	 20
#define SLACK_MS 10000 /* for a guard to start, to wait for the lease, and to end what an agent left */
#define CHECK_MS 45000
#define RESET	 "/proc/sysrq-trigger"

static void folder(char out[CD_PATH_MAX], const char *name)
{
	cd_path(out, CD_PATH_MAX, CD_DIR_RUN, "resource/%s", name);
}

static const char *config_text(const struct core_service_config *c, uint64_t generation, char *out, size_t cap_bytes)
{
	char parameters[CORE_PARAMETERS_MAX], *rest = parameters, *line;
	int len = snprintf(out, cap_bytes,
			   "name %s\nagent %s\ngeneration %" PRIu64 "\nstart_ms %u\nstop_ms %u\nmonitor_ms %u\nevery_ms %u\n",
			   c->name, c->agent, generation, c->start_ms, c->stop_ms, c->monitor_ms, c->every_ms);

	memcpy(parameters, c->parameters, sizeof(parameters));
	while ((line = strsep(&rest, "\n")))
		if (*line && len < (int)cap_bytes)
			len += snprintf(out + len, cap_bytes - (size_t)len, "parameter %s\n", line);
	return out;
}

/* ---- the guard ------------------------------------------------------------------------------ */

/*
 * As a unit: an agent may mount, load modules or start what needs the whole node.  Each start of it is one more job of the
 * same unit, so that one which comes late is replaced by what we want now.
 */
static int guard_unit(const char *dir, const char *name, bool stop)
{
	char unit[CL_NAME_MAX + 32], path[CD_PATH_MAX + 8], error[300];
	const char *mode = stop ? "GUARD=stop\n" : "GUARD=\n";
	int rc;

	snprintf(unit, sizeof(unit), "holdfast-resource@%s.service", name);
	snprintf(path, sizeof(path), "%s/unit", dir);
	rc = cd_file_write(path, 0600, mode, strlen(mode));
	if (rc == 0)
		rc = cd_exec_unit("restart", unit, error, sizeof(error));
	if (rc == -EIO || rc == -ETIMEDOUT)
		cl_warning("resource %s: %s", name, error);
	return rc;
}

/* A guard that comes late stops the service on SIGTERM and says STOPPED: that must not be taken for the next start's result. */
static int guard_unit_stop(const char *name)
{
	char unit[CL_NAME_MAX + 32], error[300];
	int rc;

	snprintf(unit, sizeof(unit), "holdfast-resource@%s.service", name);
	rc = cd_exec_unit("stop", unit, error, sizeof(error));
	if (rc < 0)
		cl_warning("resource %s: %s", name, error);
	return rc;
}

static int guard_spawn(const char *dir, const char *name, bool stop)
{
	char program[CD_PATH_MAX], lease[CD_PATH_MAX], log[CD_PATH_MAX + 8], cgroup[CL_NAME_MAX + 16];
	const char *reset = getenv("HOLDFAST_RESET_FILE"); /* tests */
	const char *const argv[] = { program, dir, lease, reset ? reset : RESET, stop ? "stop" : NULL, NULL };
	CL_CLEANUP_CLOSE int log_fd = -1;
	pid_t pid;

	if (cd_exec_has_units())
		return guard_unit(dir, name, stop);
	cd_path_program(program, sizeof(program), "resource-guard");
	cd_path(lease, sizeof(lease), CD_DIR_RUN, "lease");
	snprintf(log, sizeof(log), "%s/log", dir);
	snprintf(cgroup, sizeof(cgroup), "resource-%s", name);
	log_fd = cd_exec_log(log);
	if (log_fd < 0)
		return log_fd;
	return cd_exec_spawn(&(struct cd_exec){ .argv = argv,
						.log_fd = log_fd,
						.cgroup = cgroup,
						.oom_score_adj = -1000,
						.pass_fds = { -1, -1 } },
			     &pid);
}

/* A new life for the folder: what the guard before said, and was told, is over. */
static int folder_make(const char *dir, const struct core_service_config *config, uint64_t generation)
{
	char path[CD_PATH_MAX + 8], text[2 * CORE_PARAMETERS_MAX + 1024];
	int rc = cd_path_mkdirs(dir, 0700);

	if (rc < 0)
		return rc;
	cd_service_reset_link(dir, config->name);
	snprintf(path, sizeof(path), "%s/state", dir);
	if (unlink(path) < 0 && errno != ENOENT)
		return -errno;
	snprintf(path, sizeof(path), "%s/stop", dir);
	if (unlink(path) < 0 && errno != ENOENT)
		return -errno;
	snprintf(path, sizeof(path), "%s/config", dir);
	config_text(config, generation, text, sizeof(text));
	return cd_file_write(path, 0600, text, strlen(text));
}

static int stop_ask(const char *dir)
{
	char path[CD_PATH_MAX + 8];
	CL_CLEANUP_CLOSE int fd = -1;

	snprintf(path, sizeof(path), "%s/stop", dir);
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	return fd < 0 ? -errno : 0;
}

/* Until no guard is there: 0, -ETIMEDOUT or -errno. */
static int guard_wait(const char *dir, uint64_t end_ms)
{
	int rc;

	while ((rc = service_guarded(dir)) == 1) {
		if (cd_now_ms() >= end_ms)
			return -ETIMEDOUT;
		poll(NULL, 0, LOOK_MS);
	}
	return rc;
}

/* ---- start ---------------------------------------------------------------------------------- */

static int start(struct cd_service *s, const char *dir)
{
	int rc = cd_exec_has_units() ? guard_unit_stop(s->config->name) : 0;

	if (rc == 0)
		rc = folder_make(dir, s->config, s->generation);
	if (rc < 0)
		return rc;
	if (!cd_vmproc_gate_enter(s->incarnation))
		return -EPERM;
	rc = guard_spawn(dir, s->config->name, false);
	cd_vmproc_gate_leave();
	return rc;
}

enum cl_outcome cd_service_start(struct cd_service *s)
{
	const struct core_service_config *c = s->config;
	uint64_t end_ms = cd_now_ms() + c->start_ms + 2ull * (c->monitor_ms + c->stop_ms) + SLACK_MS, born_ms = 0;
	struct service_status status;
	char dir[CD_PATH_MAX];
	int rc;

	folder(dir, c->name);
	rc = service_guarded(dir);
	if (rc == 0) {
		rc = start(s, dir);
		if (rc < 0) {
			snprintf(s->words, sizeof(s->words), "cannot start the resource guard: %s", strerror(-rc));
			return rc == -ETIMEDOUT ? CL_UNKNOWN : CL_FAILED; /* failed: nothing was tried */
		}
	} else if (rc < 0) {
		snprintf(s->words, sizeof(s->words), "%.80s: %s", dir, strerror(-rc));
		return CL_UNKNOWN;
	}
	born_ms = cd_now_ms() + SLACK_MS;
	while (cd_now_ms() < end_ms) {
		int guarded = service_guarded(dir);
		bool said = service_status_read(dir, &status) == 0;

		if (said && status.generation != s->generation) {
			snprintf(s->words, sizeof(s->words), "the previous instance has not stopped yet");
			return CL_UNKNOWN;
		}
		snprintf(s->words, sizeof(s->words), "%s", said ? status.words : "");
		if (said && status.state == SERVICE_RUNNING && guarded == 1)
			return CL_DONE;
		if (said && status.state == SERVICE_STOPPED)
			return CL_FAILED;
		if (guarded < 0 || (guarded == 0 && (said || cd_now_ms() >= born_ms))) {
			snprintf(s->words, sizeof(s->words), "the resource guard died");
			return CL_UNKNOWN;
		}
		poll(NULL, 0, LOOK_MS);
	}
	if (!s->words[0])
		snprintf(s->words, sizeof(s->words), "the start timed out");
	return CL_UNKNOWN;
}

/* ---- stop ----------------------------------------------------------------------------------- */

static bool stopped(const char *dir, struct service_status *status)
{
	return service_guarded(dir) == 0 && service_status_read(dir, status) == 0 && status->state == SERVICE_STOPPED;
}

/* What its guard was told at its last start.  It may have been changed since: that is for the next one. */
static bool started_here(const char *dir)
{
	char path[CD_PATH_MAX + 8];

	snprintf(path, sizeof(path), "%s/config", dir);
	return access(path, F_OK) == 0;
}

/* config: where its folder has none; NULL: it has. */
static int stop(const char *dir, const char *name, const struct core_service_config *config, uint64_t generation,
		uint64_t end_ms)
{
	struct service_status status;
	int rc = service_guarded(dir);

	if (rc == 1) {
		rc = stop_ask(dir);
		if (rc == 0)
			rc = guard_wait(dir, end_ms);
	}
	if (rc < 0)
		return rc;
	if (stopped(dir, &status))
		return 0;
	/* Nobody guards it: what is left is looked for, and stopped. */
	rc = config && !started_here(dir) ? folder_make(dir, config, generation) : 0;
	if (rc == 0)
		rc = guard_spawn(dir, name, true);
	while (rc == 0 && !stopped(dir, &status)) {
		if (cd_now_ms() >= end_ms)
			return -ETIMEDOUT;
		poll(NULL, 0, LOOK_MS);
	}
	return rc;
}

enum cl_outcome cd_service_stop(struct cd_service *s)
{
	const struct core_service_config *c = s->config;
	struct service_status status;
	char dir[CD_PATH_MAX];
	int rc;

	folder(dir, c->name);
	rc = stop(dir, c->name, c, s->generation, cd_now_ms() + c->stop_ms + 2ull * c->monitor_ms + SLACK_MS);
	if (rc == 0)
		return CL_DONE;
	if (service_status_read(dir, &status) == 0 && status.words[0])
		snprintf(s->words, sizeof(s->words), "%s", status.words);
	else
		snprintf(s->words, sizeof(s->words), "%s", strerror(-rc));
	return CL_UNKNOWN;
}

int cd_services_end(char *left, size_t cap_bytes)
{
	char top[CD_PATH_MAX], dir[CD_PATH_MAX];
	uint64_t end_ms = cd_now_ms() + CHECK_MS;
	struct service_status status;
	struct dirent *e;
	int rc = 0;
	DIR *list;

	cd_path(top, sizeof(top), CD_DIR_RUN, "resource");
	list = opendir(top);
	if (!list)
		return errno == ENOENT ? 0 : -errno;
	/* All at once: then they are waited for one after the other. */
	while ((e = readdir(list)))
		if (cl_name_valid(e->d_name)) {
			folder(dir, e->d_name);
			if (service_guarded(dir))
				(void)stop_ask(dir);
		}
	rewinddir(list);
	while (rc == 0 && (e = readdir(list))) {
		if (!cl_name_valid(e->d_name))
			continue;
		folder(dir, e->d_name);
		if (!stopped(dir, &status))
			rc = stop(dir, e->d_name, NULL, 0, end_ms);
		if (rc < 0)
			snprintf(left, cap_bytes, "%s", e->d_name);
	}
	closedir(list);
	return rc;
}

/* ---- looks ---------------------------------------------------------------------------------- */

bool cd_service_runs(const char *name, uint64_t generation, char *words, size_t cap_bytes)
{
	struct service_status status = { 0 };
	char dir[CD_PATH_MAX];
	int guarded, said;

	folder(dir, name);
	guarded = service_guarded(dir);
	said = service_status_read(dir, &status);
	if (guarded == 1 && said == 0 && status.generation == generation &&
	    (status.state == SERVICE_RUNNING || status.state == SERVICE_STARTING))
		return true;
	if (guarded < 0)
		return true; /* could not look: the next look says more */
	snprintf(words, cap_bytes, "%s",
		 said == 0 && status.words[0] ? status.words :
		 guarded		      ? "the resource guard is stopping the resource" :
						"the resource guard exited");
	return false;
}

int cd_service_check(struct core_service_config *config, char *error, size_t cap_bytes)
{
	char program[CD_PATH_MAX], path[CD_PATH_MAX], text[2 * CORE_PARAMETERS_MAX + 1024], out[512] = "";
	const char *const argv[] = { program, "check", path, NULL };
	int fd, rc;

	cd_path_program(program, sizeof(program), "resource-agent");
	cd_path(path, sizeof(path), CD_DIR_RUN, "resource-check.XXXXXX");
	fd = mkostemp(path, O_CLOEXEC);
	config_text(config, 0, text, sizeof(text));
	rc = fd < 0 ? -errno : cd_write_all(fd, text, strlen(text));
	if (fd >= 0)
		close(fd);
	if (rc == 0)
		rc = cd_exec_run(argv, CHECK_MS, out, sizeof(out));
	if (fd >= 0)
		unlink(path);
	out[strcspn(out, "\n")] = '\0';
	if (rc == 0 && sscanf(out, "%u %u %u %u", &config->start_ms, &config->stop_ms, &config->monitor_ms,
			      &config->every_ms) == 4)
		return 0;
	snprintf(error, cap_bytes, "%.180s", rc < 0 ? strerror(-rc) : out[0] ? out : "cannot run the resource agent");
	return rc < 0 ? rc : -EINVAL;
}
