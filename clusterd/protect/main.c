/* SPDX-License-Identifier: GPL-2.0-or-later */
/* protect-worker, which clusterd starts: ROLE VM OTHER, or task NAME WORK REQUEST. */
#include <signal.h>

#include "clusterd/protect/backup/backup.h"
#include "clusterd/protect/replica/replica.h"
#include "clusterd/protect/replica/sender.h"
#include "clusterd/tasks/confine.h"
#include "clusterd/tasks/relay.h"

/* For all that follows. `restored` is the VM that the process may define, or NULL. */
static int catalog_confine(const char *location, const char *restored)
{
	const char *volumes = restored ? cd_path_dir(CD_DIR_STORAGE) : NULL;
	const bool directory = pr_is_directory(location);
	json_auto_t *task = json_pack("{s:s s:s* s:s*}", "do", "catalog", "name", restored, "mode",
				      restored ? "restore" : NULL);
	int rc = cd_task_relay_start(task);

	cd_task_disconnect();
	rc = rc < 0 ? rc
		    : cd_task_confine(&(struct cd_confinement){
			      .readable = { directory ? location : PR_NBD_KEYS },
			      .writable = { volumes },
			      .network = !directory });
	return rc < 0 ? pr_fail(rc, "cannot confine the worker, which needs Landlock: %s",
				strerror(-rc))
		      : 0;
}

static int restore_run(const char *name, const json_t *request)
{
	json_auto_t *view = NULL;
	int rc = pr_view(name, &view);

	rc = rc < 0 ? rc
		    : catalog_confine(pr_target_location(view, pr_text(request, "target")), name);
	return rc < 0 ? rc : pr_restore_run(name, request);
}

static int group_run(const char *name, const json_t *request)
{
	const bool prunes = pr_is(request, "do", "backup-target-prune") ||
			    pr_is(request, "do", "backup-target-delete");

	return (prunes ? pr_prune_run : pr_group_run)(name, request);
}

static int task_run(const char *name, unsigned long work, const char *text)
{
	static int (*const tasks[])(const char *, const json_t *) = {
		[CORE_WORK_BACKUP_JOB] = pr_backup_run, [CORE_WORK_VERIFY] = pr_verify_run,
		[CORE_WORK_RESTORE] = restore_run,	[CORE_WORK_GROUP] = group_run,
		[CORE_WORK_FAILOVER] = pr_failover_run, [CORE_WORK_PLANNED] = pr_planned_run,
		[CORE_WORK_TEST] = pr_test_run,		[CORE_WORK_REMOVE] = pr_remove_run,
	};
	json_auto_t *request = json_loads(text, 0, NULL);
	const int rc = work < CL_ARRAY_LEN(tasks) && tasks[work] ? tasks[work](name, request)
								 : pr_fail(-EINVAL, "unknown task");

	if (rc < 0)
		printf("clusterctl: %s\n", pr_error_line());
	return rc < 0;
}

static int question_answer(int (*ask)(const char *subject, const char *place, json_t *reply),
			   char **argv)
{
	json_auto_t *members = json_pack("{s:[]}", "points"),
		    *reply = pr_reply_new(ask(argv[2], argv[3], members));

	if (pr_flag(reply, "ok"))
		json_object_update(reply, members);
	return json_dumpf(reply, stdout, JSON_COMPACT) < 0;
}

/* The lock is held meanwhile, so a worker that cannot work is not restarted at once. */
static int service_end(const char *role, int rc)
{
	if (rc < 0 && rc != -EAGAIN && rc != -ETIMEDOUT && rc != -ENOTCONN) {
		fprintf(stderr, "protect-worker %s: %s\n", role, pr_error_line());
		sleep(10);
	}
	return rc < 0;
}

int main(int argc, char **argv)
{
	const char *role = argc == 4 ? argv[1] : "";

	signal(SIGPIPE, SIG_IGN);
	setlinebuf(stdout);
	umask(066);
	if (argc == 5 && !strcmp(argv[1], "task"))
		return task_run(argv[2], strtoul(argv[3], NULL, 10), argv[4]);
	if (!strcmp(role, "listen"))
		return service_end(role, pr_listen());
	if (!strcmp(role, "send")) {
		pr_replica_leftovers_erase(argv[2]);
		return service_end(role, pr_send(argv[2], argv[3]));
	}
	if (!strcmp(role, "track"))
		return service_end(role, pr_tracking_tidy(argv[2]));
	if ((!strcmp(role, "backups") || !strcmp(role, "prune-plan")) &&
	    catalog_confine(argv[3], NULL) < 0) {
		json_auto_t *reply = pr_reply_new(-EIO);

		return json_dumpf(reply, stdout, JSON_COMPACT) < 0;
	}
	if (!strcmp(role, "prepare"))
		return question_answer(pr_target_prepare, argv);
	if (!strcmp(role, "backups"))
		return question_answer(pr_target_list, argv);
	if (!strcmp(role, "prune-plan"))
		return question_answer(pr_prune_plan, argv);
	if (!strcmp(role, "points"))
		return question_answer(pr_replica_list, argv);
	fputs("protect-worker is started by clusterd; see `clusterctl replica` and `clusterctl "
	      "backup-job`\n",
	      stderr);
	return 2;
}
