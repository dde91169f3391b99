/* SPDX-License-Identifier: GPL-2.0-or-later */
/* protect-worker, which clusterd starts: ROLE VM OTHER, or task NAME WORK REQUEST. */
#include <signal.h>

#include "protect/backup/backup.h"
#include "protect/sites/sites.h"
#include "protect/sites/sender.h"
#include "clusterd/tasks/confine.h"

/* For all that follows. `mode` is "list", "prune", or "restore" of the VM `name`. */
static int catalog_confine(const char *location, const char *mode, const char *name)
{
	const bool directory = pr_is_directory(location);
	struct cd_confinement confinement = { .readable = { directory ? location : PR_NBD_KEYS },
					      .network = !directory };

	if (!strcmp(mode, "restore"))
		confinement.writable[0] = cd_path_dir(CD_DIR_STORAGE);
	else if (!strcmp(mode, "prune") && directory)
		confinement.writable[0] = location;
	return pr_confine_as(
		json_pack("{s:s s:s s:s*}", "do", "catalog", "mode", mode, "name", name),
		&confinement);
}

static int target_confine(const char *target, const char *mode, const char *name)
{
	json_auto_t *view = NULL;
	const int rc = pr_view("", &view);

	return rc < 0 ? rc : catalog_confine(pr_target_location(view, target), mode, name);
}

static int restore_run(const char *name, const json_t *request)
{
	const int rc = target_confine(pr_text(request, "target"), "restore", name);

	return rc < 0 ? rc : pr_restore_run(name, request);
}

static int group_run(const char *name, const json_t *request)
{
	int rc;

	if (!pr_is(request, "do", "backup-target-prune") &&
	    !pr_is(request, "do", "backup-target-delete"))
		return pr_group_run(name, request);
	rc = target_confine(pr_text(request, "name"), "prune", NULL);
	return rc < 0 ? rc : pr_prune_run(name, request);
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
	    catalog_confine(argv[3], "list", NULL) < 0) {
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
