/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A running guest is backed up by a job of its own name, and restored as a second guest.  The copy
 * must have every write that was acknowledged before the backup began.
 */
#include <libgen.h>
#include <unistd.h>

#include "clusterd/ctl/drill/worker.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/paths.h"

static json_t *items(struct drill *d)
{
	json_t *list = json_array();
	const json_t *target;

	EACH (target, d->view, "targets")
		drill_item_add(list, "", ctl_text(target, "name"));
	return list;
}

/* A target of images keeps a VM's directory for its lock, which no other VM of this name needs. */
static void directory_remove(const struct drill *d, const char *name)
{
	const char *location = ctl_text(
		ctl_find(json_object_get(d->view, "targets"), "name", d->item.subject), "location");
	char path[CD_PATH_MAX];

	(void)snprintf(path, sizeof(path), "%.400s/%.63s/lock", location, name);
	if (location[0] == '/' && unlink(path) == 0)
		(void)rmdir(dirname(path));
}

/* Also of a predecessor's guests.  A guest without a job has no backup. */
static void backups_delete(struct drill *d)
{
	json_auto_t *view = json_incref(d->view);
	char error[DRILL_ERROR_MAX];
	const json_t *guest;

	EACH (guest, view, "guests") {
		const char *name = ctl_text(guest, "name");

		if (!drill_guest_is_extra(guest) ||
		    !drill_change(d,
				  json_pack("{s:s s:s}", "do", "backup-job-delete", "name", name),
				  error))
			continue;
		if (drill_change(d,
				 json_pack("{s:s s:s s:s s:b}", "do", "backup-target-delete",
					   "name", d->item.subject, "vm", name, "all", 1),
				 error))
			directory_remove(d, name);
		else if (!d->item.finding)
			(void)snprintf(d->item.text, sizeof(d->item.text),
				       "the backup of VM %s stays on the target: %.140s", name,
				       error);
	}
	drill_guests_delete(d, true);
}

static bool timed(struct drill *d, enum core_drill_figure figure, json_t *request)
{
	const long begin_ms = ctl_now_ms();
	char error[DRILL_ERROR_MAX];

	if (!drill_change(d, request, error))
		return drill_find(d, CORE_FOUND_BACKUP_FAILED, "%s", error);
	drill_figure(d, figure, ctl_now_ms() - begin_ms);
	return true;
}

static bool back_up(struct drill *d, const char *name)
{
	char error[DRILL_ERROR_MAX];

	if (!drill_change(d,
			  json_pack("{s:s s:s s:{s:s s:s s:s s:s s:s s:i}}", "do",
				    "backup-job-create", "name", name, "settings", "target",
				    d->item.subject, "vms", name, "schedule", "manual",
				    "configuration", "off", "freeze", "off", "verify_s", 0),
			  error))
		return drill_find(d, CORE_FOUND_BACKUP_FAILED, "%s", error);
	return timed(d, CORE_FIGURE_BACKUP,
		     json_pack("{s:s s:s s:s}", "do", "backup-job-run", "name", name, "vm", name));
}

/* A restore chooses the image's format, so the checker gets a raw copy. */
static void compare(struct drill *d, const char *copy, const char *original)
{
	json_auto_t *request = drill_disk_request(d, original, 0), *verdict = NULL;
	char image[CD_PATH_MAX], raw[CD_PATH_MAX], output[200] = "";
	int rc;

	drill_disk_path(drill_guest(d, copy), image, sizeof(image));
	cd_path(raw, sizeof(raw), CD_DIR_RUN, "drill-copy.img");
	(void)unlink(raw);
	rc = cd_exec_run((const char *[]){ "hfimg", "convert", image, raw, NULL }, DRILL_START_MS,
			 output, sizeof(output));
	if (rc != 0) {
		drill_find(d, CORE_FOUND_UNREADABLE, "%s", ctl_program_failure(rc, output));
		return;
	}
	json_object_set_new(request, "path", json_string(raw));
	verdict = cd_drill_disk_check(request);
	(void)unlink(raw);
	if (ctl_number(verdict, "finding"))
		drill_find(d, CORE_FOUND_BACKUP_DIFFERS, "%s", ctl_text(verdict, "text"));
}

static void restore_compare(struct drill *d, const char *name)
{
	char copy[CL_NAME_MAX], kernel[CD_PATH_MAX];

	cd_path_program(kernel, sizeof(kernel), "drill-guest");
	if (drill_guest_claim(d, "copy", copy) &&
	    timed(d, CORE_FIGURE_RESTORE,
		  json_pack("{s:s s:s s:s s:s s:s}", "do", "vm-restore", "name", name, "target",
			    d->item.subject, "as", copy, "allow", dirname(kernel))))
		compare(d, copy, name);
}

static void run(struct drill *d)
{
	char name[CL_NAME_MAX], node[CL_NAME_MAX], error[DRILL_ERROR_MAX];

	if (!d->item.subject[0]) {
		drill_find(d, CORE_FOUND_NO_TARGET, "%s", "");
		return;
	}
	backups_delete(d);
	(void)snprintf(
		node, sizeof(node), "%s",
		ctl_text(ctl_find(json_object_get(d->view, "nodes"), "state", "up"), "name"));
	if (!drill_guest_start(d, &(struct drill_guest_spec){ .node = node }, name))
		return;
	if (!drill_guests_await(d, ctl_now_ms() + DRILL_START_MS, error))
		drill_find(d, CORE_FOUND_NO_GUEST, "%s", error);
	else if (back_up(d, name))
		restore_compare(d, name);
	if (drill_journals_read(d, error))
		drill_disks_judge(d);
	backups_delete(d);
}

const struct drill_step drill_backups = { items, run };
