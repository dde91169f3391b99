/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What restore tests keep on the volumes. See restore_test.h. */
#include <glob.h>
#include <sys/resource.h>

#include "clusterd/core/protect/runs.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/field.h"
#include "protect/jobs/restore_test.h"

#define SCREENSHOTS	 ".holdfast/restore-tests"
#define SCREENSHOT_BYTES (7u << 20)
#define SCREENSHOT_MS	 30000
/* No VM's name begins with an underscore, so no other restore has such a directory. */
#define DISKS_PREFIX "_" CORE_RESTORE_TEST "-"

struct shot {
	const char *vm, *file;
};

/* The limit holds against a vmm that never stops sending. */
static int shot_run(void *arg)
{
	static const char program[] = HF_SBINDIR "/clusterctl";
	const struct rlimit limit = { SCREENSHOT_BYTES, SCREENSHOT_BYTES };
	const struct shot *shot = arg;
	const char *const argv[] = { program, "vm", "screenshot", shot->vm, shot->file, NULL };
	char output[200] = "";

	if (setrlimit(RLIMIT_FSIZE, &limit) < 0)
		return pr_errno("setrlimit");
	if (cd_exec_run(argv, SCREENSHOT_MS, output, sizeof(output)) != 0)
		return pr_fail(-EIO, "%s",
			       output[0] ? output : "the picture is too large or too slow");
	return pr_path_sync(shot->file);
}

int pr_screenshot_take(const char *vm, const char *volume, uint64_t task)
{
	char file[PR_PATH];
	struct pr_dir dir;
	int rc = pr_dir_open(&dir, volume, SCREENSHOTS);

	if (rc < 0)
		return rc;
	rc = pr_attempt(shot_run,
			&(struct shot){ vm, pr_print(file, "%s/%lu.png", dir.path, task) });
	if (rc < 0)
		unlink(file);
	return rc;
}

int pr_screenshot_read(const char *record, const char *unused, json_t *reply)
{
	json_auto_t *test = json_loads(record, 0, NULL);
	const char *file =
		pr_format("%s/%s/" SCREENSHOTS "/%lu.png", cd_path_dir(CD_DIR_STORAGE),
			  pr_text(test, "screenshot_volume"), pr_number(test, "session"));
	CL_CLEANUP_FREE char *png = NULL, *hex = NULL;
	size_t len;
	const int rc = cd_file_read(file, SCREENSHOT_BYTES, &png, &len);

	if (rc < 0)
		return pr_fail(rc, "%s: %s", file, strerror(-rc));
	hex = pr_alloc(2 * len + 1);
	cd_hex_encode(png, len, hex);
	json_object_clear(reply);
	json_object_set_new(reply, "png_hex", json_string(hex));
	return 0;
}

static const json_t *test_of(const json_t *list, uint64_t task)
{
	const json_t *test;

	for (size_t i = 0; (test = json_array_get(pr_get(list, "restore_tests"), i)); i++)
		if (pr_number(test, "session") == task)
			break;
	return test;
}

/* seq: the list is at least as new. A test that has ended can no longer get a VM. */
static void path_sweep(const char *path, const json_t *list, uint64_t seq)
{
	const char *name = basename(path);
	const bool disks = name[0] == DISKS_PREFIX[0];
	const uint64_t task = strtoull(name + (disks ? strlen(DISKS_PREFIX) : 0), NULL, 10);
	const json_t *test = test_of(list, task);
	json_auto_t *view = NULL;

	if (task > seq || pr_is(test, "result", "running"))
		return;
	if (!disks && !test)
		unlink(path);
	if (disks && pr_view(pr_format(CORE_RESTORE_TEST "-%lu", task), &view) == 0 &&
	    !pr_get(view, "vm"))
		pr_files_remove(path, "*");
}

void pr_test_files_sweep(void)
{
	json_auto_t *view = NULL, *list = NULL;
	glob_t found;

	if (pr_view("", &view) < 0 ||
	    pr_call(json_pack("{s:s}", "do", "backup-job-list"), &list) < 0 ||
	    glob(pr_format("%s/*/{" SCREENSHOTS "/[1-9]*.png,restored/" DISKS_PREFIX "[1-9]*}",
			   cd_path_dir(CD_DIR_STORAGE)),
		 GLOB_BRACE, NULL, &found))
		return;
	for (size_t i = 0; i < found.gl_pathc; i++)
		path_sweep(found.gl_pathv[i], list, pr_number(view, "seq"));
	globfree(&found);
}
