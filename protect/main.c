/* SPDX-License-Identifier: GPL-2.0-or-later */
/* protect-worker, which clusterd starts: ROLE VM OTHER, or task NAME WORK REQUEST. */
#include <signal.h>

#include "protect/export/export.h"
#include "protect/backup/backup.h"
#include "protect/once/once.h"
#include "protect/instant/instant.h"
#include "protect/files/files.h"
#include "protect/jobs/configuration.h"
#include "protect/jobs/hold.h"
#include "protect/jobs/restore_test.h"
#include "protect/sites/sites.h"
#include "protect/sites/sender.h"
#include "protect/upkeep/tasks.h"

static int group_run(const char *name, const json_t *request)
{
	if (!pr_is(request, "do", "backup-target-prune") &&
	    !pr_is(request, "do", "backup-target-delete"))
		return pr_group_run(name, request);
	return pr_prune_run(name, request);
}

static int restore_run(const char *name, const json_t *request)
{
	return (pr_flag(request, "instant") ? pr_instant_begin : pr_restore_run)(name, request);
}

static int task_run(const char *name, unsigned long work, const char *text)
{
	static int (*const tasks[])(const char *, const json_t *) = {
		[CORE_WORK_BACKUP_JOB] = pr_backup_run,
		[CORE_WORK_VERIFY] = pr_verify_run,
		[CORE_WORK_CHECK] = pr_verify_task,
		[CORE_WORK_PRUNE] = pr_prune_task,
		[CORE_WORK_COPY] = pr_copy_task,
		[CORE_WORK_RESTORE] = restore_run,
		[CORE_WORK_GROUP] = group_run,
		[CORE_WORK_REPAIR] = pr_bucket_repair_run,
		[CORE_WORK_FAILOVER] = pr_failover_run,
		[CORE_WORK_PLANNED] = pr_planned_run,
		[CORE_WORK_TEST] = pr_test_run,
		[CORE_WORK_REMOVE] = pr_remove_run,
		[CORE_WORK_HOLD] = pr_hold_run,
		[CORE_WORK_CONFIGURATION] = pr_configuration_run,
		[CORE_WORK_RESTORE_TEST] = pr_restore_test_run,
		[CORE_WORK_NBD_EXPORT] = pr_nbd_export_run,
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
	if (!strcmp(role, "once"))
		return pr_once_run(argv[2], argv[3]);
	if (!strcmp(role, "instant"))
		return service_end(role, pr_instant_steer(argv[2]));
	if (!strcmp(role, "track"))
		return service_end(role, pr_tracking_tidy(argv[2]));
	if (!strcmp(role, "prepare"))
		return question_answer(pr_target_add, argv);
	if (!strcmp(role, "backups"))
		return question_answer(pr_target_list, argv);
	if (!strcmp(role, "configuration"))
		return question_answer(pr_configuration_fetch, argv);
	if (!strcmp(role, "screenshot"))
		return question_answer(pr_screenshot_read, argv);
	if (!strcmp(role, "prune-plan"))
		return question_answer(pr_prune_plan, argv);
	if (!strcmp(role, "files-select"))
		return question_answer(pr_files_select, argv);
	if (!strcmp(role, "files"))
		return pr_files_session(argv[2]);
	if (!strcmp(role, "points"))
		return question_answer(pr_replica_list, argv);
	fputs("protect-worker is started by clusterd; see `clusterctl replica` and `clusterctl "
	      "backup-job`\n",
	      stderr);
	return 2;
}
