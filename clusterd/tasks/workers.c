/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See workers.h.  Each pass compares the replicated tasks with the records of record.h. */
#include "clusterd/tasks/workers.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/pidfd.h>

#include "clusterd/core/protect/first_backups.h"
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/tasks/disk_progress.h"
#include "clusterd/tasks/record.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"

#define WORKERS_MAX 4u /* further tasks wait */
#define SWEEP_MS    250u
#define PROGRESS_MS 5000u /* each progress report is a log entry */

static struct {
	unsigned expected, reporting;
	uint64_t sweep_ms, progress_ms;
	uint64_t newest_task; /* of this node */
	bool hurried;	      /* a pass is due before the timer's */
} workers;

static void hurried_pass(void *cd)
{
	if (workers.hurried && cd_state(cd))
		cd_workers_keep(cd);
}

/* Only for the start and the end of a task, so that the timer still paces all repetitions. */
static void hurry(struct cd *cd)
{
	workers.hurried = true;
	cd_loop_calls_add(cd->calls, hurried_pass, cd);
}

static int record_open(uint64_t id, int flags)
{
	char path[CD_PATH_MAX];

	cd_path(path, sizeof(path), CD_DIR_RUN, "tasks/%llu", (unsigned long long)id);
	return open(path, O_RDWR | O_CLOEXEC | flags, 0600);
}

static bool record_create(uint64_t id, const json_t *request)
{
	const struct cd_task_record record = { 0 };
	CL_CLEANUP_CLOSE int fd = -1;
	char directory[CD_PATH_MAX];

	cd_path(directory, sizeof(directory), CD_DIR_RUN, "tasks");
	(void)cd_path_mkdirs(directory, 0700);
	fd = record_open(id, O_CREAT | O_EXCL);
	return fd >= 0 && cl_write_all(fd, &record, sizeof(record)) == 0 &&
	       json_dumpfd(request, fd, JSON_COMPACT) == 0;
}

void cd_workers_expect(void)
{
	workers.expected++;
}

void cd_workers_supply(uint64_t id, const json_t *request)
{
	workers.expected--;
	if (id)
		(void)record_create(id,
				    request); /* without a record, the next pass fails the task */
}

static void reported(struct cd *cd, void *arg, int err, const struct core_answer *answer)
{
	workers.reporting--;
	if (workers.hurried)
		hurry(cd);
}

/* A lost report is repeated by a later pass. */
static void report(struct cd *cd, const struct core_job *task, uint8_t action, uint8_t progress,
		   const char *text)
{
	struct core_command *cmd = workers.reporting < WORKERS_MAX ? calloc(1, sizeof(*cmd)) : NULL;

	if (!cmd)
		return;
	cmd->kind = CORE_CMD_TASK;
	cmd->task = (struct core_task_command){
		.id = task->id, .action = action, .node = task->node, .progress = progress
	};
	(void)snprintf(cmd->text, sizeof(cmd->text), "%s", text);
	workers.reporting++;
	cd_host_command(cd, cmd, 0, reported, NULL);
	free(cmd);
}

struct launch {
	struct cd_job job;
	struct cd *cd;
	int fd;	   /* the locked file */
	int pidfd; /* of a task's worker, or -1 */
	/* Without a role, the file is the record of a task. */
	char role[CL_NAME_MAX], name[CL_NAME_MAX], other[CL_NAME_MAX];
};

int cd_worker_spawn(const char *role, const char *name, const char *other, struct cd_exec exec)
{
	const bool task = !role[0];
	char program[CD_PATH_MAX] = HF_SBINDIR "/clusterctl";
	const char *const task_argv[] = { program, "task", "worker", NULL };
	const char *const role_argv[] = { program, role, name, other, NULL };
	CL_CLEANUP_CLOSE int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
	pid_t pid;
	int rc;

	if (!task)
		cd_path_program(program, sizeof(program), "protect-worker");
	exec.argv = task ? task_argv : role_argv;
	exec.log_fd = task ? null : STDERR_FILENO;
	if (!exec.cgroup) {
		exec.cgroup = "task-workers";
		exec.oom_score_adj = task ? 800 : 700;
	}
	rc = cd_exec_spawn(&exec, &pid);
	if (rc < 0)
		cl_error("cannot start %s: %s", program, strerror(-rc));
	return rc < 0 ? rc : pid;
}

static void launch_run(struct cd_job *job)
{
	struct launch *l = (struct launch *)job;
	CL_CLEANUP_CLOSE int fd = l->fd;
	const int rc = cd_worker_spawn(l->role, l->name, l->other,
				       (struct cd_exec){ .pass_fds = { fd, -1 } });

	if (rc < 0 && !l->role[0] && lseek(fd, CD_TASK_AT(text), SEEK_SET) > 0)
		(void)dprintf(fd, "cannot start the worker: %s", strerror(-rc));
	l->pidfd = rc > 0 && !l->role[0] ? pidfd_open(rc, 0u) : -1;
}

static int32_t on_worker_end(int32_t pidfd, int32_t events, void *arg)
{
	struct cd *cd = arg;

	(void)qb_loop_poll_del(cd->loop, pidfd);
	close(pidfd);
	hurry(cd);
	return 0;
}

/* The pidfd is only a hint. The lock decides, and the timer finds an end that was missed. */
static void launch_done(struct cd_job *job)
{
	struct launch *l = (struct launch *)job;

	if (l->pidfd >= 0 &&
	    qb_loop_poll_add(l->cd->loop, QB_LOOP_MED, l->pidfd, POLLIN, l->cd, on_worker_end) < 0)
		close(l->pidfd);
	free(l);
}

/* Takes over fd. The worker inherits the lock, so the lock is never free in between. */
static void launch(struct cd *cd, int fd, const char *role, const char *name, const char *other)
{
	struct launch *l = calloc(1, sizeof(*l));

	if (!l)
		abort();
	l->job = (struct cd_job){ .run = launch_run, .done = launch_done };
	l->cd = cd;
	l->fd = fd;
	(void)snprintf(l->role, sizeof(l->role), "%s", role);
	(void)snprintf(l->name, sizeof(l->name), "%s", name);
	(void)snprintf(l->other, sizeof(l->other), "%s", other);
	cd_pool_submit(cd->work, &l->job);
}

static bool lock_take(int fd)
{
	return fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0;
}

bool cd_worker_is_alive(int lock_fd)
{
	const bool alive = !lock_take(lock_fd);

	(void)flock(lock_fd, LOCK_UN); /* a concurrent fork may have copied the descriptor */
	return alive;
}

static void task_launch(struct cd *cd, uint64_t id)
{
	CL_CLEANUP_CLOSE int fd = record_open(id, 0);

	if (lock_take(fd) && cd_task_record_set(fd, CD_TASK_AT(launched), 1))
		launch(cd, cl_steal_fd(&fd), "", "", "");
}

void cd_worker_ensure(struct cd *cd, const char *role, const char *name, const char *other)
{
	char directory[CD_PATH_MAX], path[CD_PATH_MAX];
	CL_CLEANUP_CLOSE int fd = -1;

	cd_path(directory, sizeof(directory), CD_DIR_RUN, "protect");
	cd_path(path, sizeof(path), CD_DIR_RUN, "protect/%s:%s:%s", role, name, other);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 && cd_path_mkdirs(directory, 0700) == 0)
		fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
	if (lock_take(fd))
		launch(cd, cl_steal_fd(&fd), role, name, other);
}

static bool task_enqueue(struct cd *cd, const struct core_job *task)
{
	json_auto_t *request = json_pack("{s:s s:s s:s s:b}", "do", core_task_command_name(task),
					 "name", task->name, "to", task->text, "full",
					 task->work == CORE_WORK_BACKUP_FULL);
	bool supplied = task->work == CORE_WORK_IMPORT || task->work == CORE_WORK_CLOUD_INIT;

	if (task->work == CORE_WORK_EXPORT && task->text[0] == '{') /* with options */
		(void)json_object_update_new(request, json_loads(task->text, 0, NULL));
	if (task->work >= CORE_WORK_BACKUP_JOB)
		json_object_set_new(request, "work", json_integer(task->work));
	if (supplied && workers.expected)
		return false;
	if (!supplied && task->progress == CORE_PROGRESS_UNKNOWN &&
	    record_create(task->id, request))
		return true;
	report(cd, task, CORE_TASK_FAILED, 0,
	       "the node lost the task's request or could not store it; start the task again");
	return false;
}

enum worker_state { WORKER_NONE, WORKER_QUEUED, WORKER_ALIVE };

static enum worker_state task_watch(struct cd *cd, const struct core_job *task, bool progress_due)
{
	CL_CLEANUP_CLOSE int fd = record_open(task->id, 0);
	struct cd_task_record record = { 0 };
	bool alive;

	if (fd < 0)
		return errno == ENOENT && task_enqueue(cd, task) && !task->cancel ? WORKER_QUEUED
										  : WORKER_NONE;
	alive = cd_worker_is_alive(fd);
	if (cd_task_record_read(fd, &record) && !record.launched && !task->cancel)
		return WORKER_QUEUED;
	if (alive) {
		if (task->cancel)
			(void)cd_task_record_set(fd, CD_TASK_AT(cancel), 1);
		if (record.progress != task->progress &&
		    (progress_due || task->progress == CORE_PROGRESS_UNKNOWN))
			report(cd, task, CORE_TASK_PROGRESS, record.progress, "");
		return WORKER_ALIVE;
	}
	if (record.done)
		report(cd, task, CORE_TASK_DONE, 0, record.text);
	else if (task->cancel)
		report(cd, task, CORE_TASK_FAILED, 0, "cancelled on request");
	else
		report(cd, task, CORE_TASK_FAILED, 0,
		       record.text[0]
			       ? record.text
			       : "the worker ended without a result; partial files may remain");
	return WORKER_NONE;
}

static void records_sweep(const struct core_state *st, uint32_t node)
{
	char path[CD_PATH_MAX];
	DIR *directory;

	cd_path(path, sizeof(path), CD_DIR_RUN, "tasks");
	directory = opendir(path);
	if (!directory)
		return;
	for (struct dirent *entry = readdir(directory); entry; entry = readdir(directory)) {
		uint64_t id = strtoull(entry->d_name, NULL, 10);
		const struct core_job *task = core_job_find(st, id);

		if (id && id <= st->applied_seq &&
		    (!task || task->state != CORE_JOB_RUNNING || task->node != node))
			(void)unlinkat(dirfd(directory), entry->d_name, 0);
	}
	closedir(directory);
}

void cd_workers_changed(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);

	for (size_t i = 0; st && i < st->job_count; i++) {
		const struct core_job *task = &st->jobs[i];

		if (task->work && task->node == cd->self->id && task->id > workers.newest_task) {
			workers.newest_task = task->id;
			hurry(cd);
		}
	}
}

void cd_workers_keep(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	uint64_t now_ms = cd_now_ms(), next = 0;
	bool progress_due = now_ms >= workers.progress_ms;
	unsigned alive = 0;

	if (workers.reporting || !cd_host_status(cd).votes.quorate)
		return;
	workers.hurried = false;
	if (progress_due)
		workers.progress_ms = now_ms + PROGRESS_MS;
	for (const struct core_job *task = st->jobs; task < st->jobs + st->job_count; task++) {
		enum worker_state state;

		if (task->state != CORE_JOB_RUNNING || !task->work || task->node != cd->self->id)
			continue;
		state = task_watch(cd, task, progress_due);
		alive += state == WORKER_ALIVE && task->work < CORE_WORK_RESTORE;
		if (state == WORKER_QUEUED && task->work >= CORE_WORK_RESTORE)
			task_launch(cd, task->id);
		else if (state == WORKER_QUEUED && (!next || task->id < next) &&
			 !core_backup_awaited(st, task, cl_clock_ms(CLOCK_REALTIME)))
			next = task->id;
	}
	if (next && alive < WORKERS_MAX)
		task_launch(cd, next);
	if (now_ms < workers.sweep_ms)
		return;
	workers.sweep_ms = now_ms + SWEEP_MS;
	records_sweep(st, cd->self->id);
	cd_disk_progress_keep(cd);
}
