/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Mounts the cluster's shares.  Decides by the mount table and by a file in RUN/shares with the
 * settings that are mounted, and touches a share only from an errand, which may hang for good.
 */
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "clusterd/connections/passes.h"
#include "clusterd/core/network/storage.h"
#include "clusterd/system/errand.h"
#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/share_table.h"
#include "clusterd/system/unconfined.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"

#define MOUNT_MS 30000
#define PROBE_MS 30000u /* between two looks at a mounted share */
#define RETRY_MS 10000u
/* Sixteen nodes that repeat a wrong password would lock the account. */
#define REFUSED_MS 3600000u
#define TASKS_MAX  256u
#define SILENT	   "the server does not answer"

enum action { PROBE, MOUNT, REMOVE };

struct task {
	struct cd_errand errand;
	enum action action;
	bool force;
	char name[CL_NAME_MAX];
	json_t *definition, *outcome;
};

/* By name: the entry of the last pass, with `due_ms`. */
static json_t *entries;
/* The shares on which a probe waits.  A second one would only hold a thread. */
static json_t *probed;
static pthread_mutex_t probed_lock = PTHREAD_MUTEX_INITIALIZER;

static const char *file_of(const char *name, const char *ending, char out[CD_PATH_MAX])
{
	cd_path(out, CD_PATH_MAX, CD_DIR_RUN, "shares/%s%s", name, ending);
	return out;
}

/* False: another probe is under way. */
static bool probe_mark(const char *name, bool on)
{
	bool was_free;

	pthread_mutex_lock(&probed_lock);
	probed = probed ? probed : json_object();
	was_free = !json_object_get(probed, name);
	if (on)
		json_object_set_new(probed, name, json_true());
	else
		json_object_del(probed, name);
	pthread_mutex_unlock(&probed_lock);
	return was_free;
}

static json_t *probe(const char *name)
{
	char directory[CD_PATH_MAX];
	struct statvfs fs;
	int error;

	if (!probe_mark(name, true))
		return json_pack("{s:s}", "problem", SILENT);
	(void)snprintf(directory, sizeof(directory), CORE_SHARES_DIRECTORY "/%s", name);
	error = statvfs(directory, &fs) < 0 ? errno : 0;
	(void)probe_mark(name, false);
	if (error == ESTALE) /* the server has exported the directory anew: mount it again */
		(void)unlink(file_of(name, ".mounted", directory));
	if (error)
		return json_pack("{s:s}", "problem", error == EHOSTDOWN ? SILENT : strerror(error));
	return json_pack("{s:I s:I}", "size", (json_int_t)fs.f_blocks * (json_int_t)fs.f_frsize,
			 "free", (json_int_t)fs.f_bavail * (json_int_t)fs.f_frsize);
}

/* The first line, which must not change from one try to the next. */
static json_t *failure_of(int rc, char *output)
{
	output[strcspn(output, "\n")] = '\0';
	for (char *at = output; *at; at++)
		if (*at < ' ' || *at > '~')
			*at = '?';
	if (rc == -ETIMEDOUT)
		return json_string("not mounted: " SILENT);
	if (strstr(output, "target is busy"))
		return json_string("still mounted with the former settings, because it is in use");
	if (strstr(output, "mount error(13)"))
		return json_string("not mounted: the server refuses the user or the password");
	return json_sprintf("not mounted: %.160s", rc < 0 ? strerror(-rc) : output);
}

/* NULL, or the problem. */
static json_t *script_run(const struct task *task, const char *type, const char *source,
			  const char *options)
{
	char program[CD_PATH_MAX], directory[CD_PATH_MAX], log[CD_PATH_MAX], output[512] = "";
	const char *const argv[] = { program, directory, task->force ? "force" : "idle",
				     type,    source,	 options,
				     NULL };
	int rc;

	cd_path_program(program, sizeof(program), "share-mount");
	(void)snprintf(directory, sizeof(directory), CORE_SHARES_DIRECTORY "/%s", task->name);
	rc = cd_unconfined_run(argv, file_of(task->name, ".log", log), MOUNT_MS, output,
			       sizeof(output));
	return rc ? failure_of(rc, output) : NULL;
}

static int credentials_write(const char *path, const char *user, const char *password)
{
	const char *slash = strpbrk(user, "\\/");
	char *text;
	int rc;

	if (asprintf(&text, "username=%s\npassword=%s\n%s%.*s\n", slash ? slash + 1 : user,
		     password, slash ? "domain=" : "", slash ? (int)(slash - user) : 0, user) < 0)
		return -ENOMEM;
	rc = cl_file_replace(path, 0600, text, strlen(text), 0);
	cl_secret_free(text);
	return rc;
}

static json_t *settings_of(const json_t *definition)
{
	json_t *settings = json_deep_copy(definition);

	json_object_del(settings, "seq");
	return settings;
}

static json_t *mount_share(const struct task *task)
{
	const char *user = cd_field_text(task->definition, "user"),
		   *more = cd_field_text(task->definition, "options");
	char source[CORE_SOURCE_MAX], path[CD_PATH_MAX], options[CD_PATH_MAX + 320];
	const char *type = core_share_parse(cd_field_text(task->definition, "source"), source);
	json_t *problem = NULL;
	json_auto_t *secrets = cd_connection_secrets(task->definition, &problem),
		    *settings = settings_of(task->definition);
	int rc = 0;

	if (!secrets || !type)
		return json_pack("{s:o?}", "problem", problem);
	file_of(task->name, ".credentials", path);
	if (user[0])
		rc = credentials_write(path, user, cd_field_text(secrets, "password"));
	(void)snprintf(options, sizeof(options), "nosuid,nodev,%s%s%s%s",
		       !strcmp(type, "nfs") ? "retry=0"
		       : user[0]	    ? "credentials="
					    : "guest",
		       user[0] ? path : "", more[0] ? "," : "", more);
	problem = rc < 0 ? json_sprintf("%s: %s", path, strerror(-rc))
			 : script_run(task, type, source, options);
	(void)unlink(path);
	if (!problem && json_dump_file(settings, file_of(task->name, ".mounted", path), 0) < 0)
		problem = json_sprintf("cannot write %s", path);
	if (problem)
		return json_pack("{s:o}", "problem", problem);
	cl_notice("share %s is mounted", task->name);
	return probe(task->name);
}

static void task_run(struct cd_errand *errand)
{
	struct task *task = (struct task *)errand;
	char path[CD_PATH_MAX];

	cd_path(path, sizeof(path), CD_DIR_RUN, "shares");
	(void)mkdir(path, 0700);
	if (task->action == PROBE)
		task->outcome = probe(task->name);
	else if (task->action == MOUNT)
		task->outcome = mount_share(task);
	else
		task->outcome = json_pack("{s:o*}", "problem", script_run(task, NULL, NULL, NULL));
	if (task->action == REMOVE && !json_object_size(task->outcome))
		(void)unlink(file_of(task->name, ".mounted", path));
}

static void task_free(struct cd_errand *errand)
{
	json_decref(((struct task *)errand)->definition);
	json_decref(((struct task *)errand)->outcome);
	free(errand);
}

/* NULL: nothing is due.  definition NULL: the share has been removed. */
static struct task *task_of(const char *name, const json_t *definition, bool is_mounted,
			    uint64_t now_ms)
{
	const json_t *entry = json_object_get(entries, name);
	char path[CD_PATH_MAX];
	json_auto_t *settings = settings_of(definition),
		    *mounted = is_mounted ? json_load_file(file_of(name, ".mounted", path), 0, NULL)
					  : NULL;
	const bool has_problem = json_object_get(entry, "problem");
	const enum action action = !definition			   ? REMOVE
				   : json_equal(settings, mounted) ? PROBE
								   : MOUNT;
	struct task *task;

	if (now_ms < cd_field_count(entry, "due_ms") && (action == PROBE || has_problem) &&
	    cd_field_count(entry, "seq") == cd_field_count(definition, "seq"))
		return NULL;
	task = calloc(1, sizeof(*task));
	if (!task)
		abort();
	*task = (struct task){ .errand = { task_run, task_free },
			       .action = action,
			       .definition = json_deep_copy(definition) };
	/* Requests to a server that is only slow must not fail, unless the share is another one
	 * now. */
	pthread_mutex_lock(&probed_lock);
	task->force =
		json_object_get(probed, name) &&
		strcmp(cd_field_text(mounted, "source"), cd_field_text(definition, "source")) != 0;
	pthread_mutex_unlock(&probed_lock);
	(void)snprintf(task->name, sizeof(task->name), "%s", name);
	return task;
}

static void outcome_take(const char *name, const json_t *definition, const struct task *task,
			 uint64_t now_ms)
{
	json_t *entry =
		task ? json_deep_copy(task->outcome) : json_pack("{s:s}", "problem", SILENT);
	const char *problem = cd_field_text(entry, "problem");
	const uint64_t wait_ms = !problem[0]				? PROBE_MS
				 : !strcmp(problem, CD_SECRETS_AWAITED) ? 0
				 : strstr(problem, "refuses the user")	? REFUSED_MS
									: RETRY_MS;

	json_object_set_new(entry, "seq",
			    json_integer((json_int_t)cd_field_count(definition, "seq")));
	json_object_set_new(entry, "due_ms",
			    json_integer((json_int_t)now_ms + (json_int_t)wait_ms));
	json_object_set_new(entries, name, entry);
}

json_t *cd_shares_pass(const struct cd_connection_pass *pass)
{
	json_auto_t *table = cd_share_table_read(), *names = json_object();
	struct cd_errand *errands[TASKS_MAX];
	const char *started[TASKS_MAX], *name;
	json_t *results = json_object(), *value;
	unsigned count = 0;

	entries = entries ? entries : json_object();
	json_object_update(names, pass->definitions);
	if (pass->luns)
		json_object_update(names, table);
	json_object_foreach(names, name, value)
	{
		struct task *task =
			table && count < TASKS_MAX
				? task_of(name, json_object_get(pass->definitions, name),
					  json_is_true(json_object_get(table, name)), pass->now_ms)
				: NULL;

		if (!task)
			continue;
		started[count] = name;
		errands[count++] = &task->errand;
	}
	cd_errands_run(errands, count, MOUNT_MS + 2000);
	for (unsigned i = 0; i < count; i++) {
		outcome_take(started[i], json_object_get(pass->definitions, started[i]),
			     (struct task *)errands[i], pass->now_ms);
		if (errands[i])
			task_free(errands[i]);
	}
	json_object_foreach(pass->definitions, name, value)
	{
		json_t *result = json_deep_copy(json_object_get(entries, name));

		json_object_del(result, "due_ms");
		json_object_set_new(results, name, result);
	}
	return results;
}
