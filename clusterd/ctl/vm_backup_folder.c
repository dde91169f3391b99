/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A folder of backups (docs/formats/vm-backup.md).  NAME.last is written last, so a backup that was interrupted is never built on.
 */
#include "clusterd/ctl/vm_backup.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "clusterd/ctl/ovf.h"
#include "clusterd/ctl/table.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/node_file.h"

#define CREATE_MS 120000

static void path_of(const struct ctl_backup *b, const char *name, const char *ending, char out[PATH_MAX])
{
	snprintf(out, PATH_MAX, "%.3000s/%.200s%s", b->folder, name, ending);
}

static void image_name(const char *stem, unsigned number, char out[CTL_OVF_NAME_MAX])
{
	snprintf(out, CTL_OVF_NAME_MAX, "%.100s-disk%u.qcow2", stem, number);
}

static bool is_whole(const struct ctl_backup *b, const json_t *last)
{
	const json_t *files = json_object_get(last, "files"), *file;
	char path[PATH_MAX];
	size_t i;

	json_array_foreach(files, i, file) {
		path_of(b, json_is_string(file) ? json_string_value(file) : "?", "", path);
		if (access(path, R_OK) < 0)
			return false;
	}
	return json_array_size(files);
}

/*
 * If the last backup is unusable, the next is a full backup.  Backups of another VM of the same name are an error: the files are
 * named after the VM, so a restore could not tell them apart.
 */
static int last_read(struct ctl_backup *b)
{
	json_auto_t *last = NULL;
	char path[PATH_MAX], uuid[40];

	path_of(b, ctl_text(b->vm, "name"), ".last", path);
	last = json_load_file(path, 0, NULL);
	ctl_clean_text(uuid, sizeof(uuid), ctl_text(last, "uuid"));
	if (ctl_text(last, "uuid")[0] && strcmp(uuid, ctl_text(b->vm, "uuid")) != 0)
		return ctl_error(b->ctl, CTL_FAILED, "EEXIST",
				 "%.300s has backups of another VM named %s (UUID %s); use another directory, or move those backups and %s.last away",
				 b->folder, ctl_text(b->vm, "name"), uuid, ctl_text(b->vm, "name"));
	if (!b->ctl->full && ctl_number(last, "id") > 0 && ctl_number(last, "length") < CTL_CHAIN_MAX && is_whole(b, last)) {
		b->since = (uint64_t)ctl_number(last, "id");
		b->last = json_incref(last);
	}
	return CTL_OK;
}

static void stem_choose(struct ctl_backup *b)
{
	for (;;) {
		time_t now = time(NULL);
		char when[20];
		struct tm tm;

		strftime(when, sizeof(when), "%Y%m%dT%H%M%SZ", gmtime_r(&now, &tm));
		snprintf(b->stem, sizeof(b->stem), "%s-%s", ctl_text(b->vm, "name"), when);
		path_of(b, b->stem, ".ovf", b->description);
		if (access(b->description, F_OK) < 0)
			return;
		poll(NULL, 0, 200);
	}
}

int ctl_backup_folder_open(struct ctl_backup *b, const char *folder)
{
	umask(077); /* a guest's disks are its secret */
	if ((mkdir(folder, 0700) < 0 && errno != EEXIST) || !realpath(folder, b->folder))
		return ctl_error(b->ctl, CTL_FAILED, "EIO", "%.300s: %s", folder, strerror(errno));
	stem_choose(b);
	return last_read(b);
}

static int image_make(struct ctl_backup *b, struct ctl_backup_disk *d)
{
	const char *argv[12] = { "qemu-img", "create", "-q", "-f", "qcow2" };
	char name[CTL_OVF_NAME_MAX], below[CTL_OVF_NAME_MAX], size[24], said[400] = "";
	unsigned n = 5;
	int rc;

	image_name(b->stem, d->number, name);
	path_of(b, name, "", d->place);
	if (d->incremental) {
		image_name(ctl_text(b->last, "stem"), d->number, below);
		argv[n++] = "-Fqcow2";
		argv[n++] = "-b";
		argv[n++] = below;
	}
	snprintf(size, sizeof(size), "%llu", (unsigned long long)d->size_bytes);
	argv[n++] = d->place;
	argv[n] = size;
	/* qemu-img would overwrite the file of a backup that has begun in the same second. */
	rc = open(d->place, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (rc < 0)
		return ctl_error(b->ctl, CTL_FAILED, "EIO", "%.300s: %s", d->place, strerror(errno));
	close(rc);
	b->n_made++;
	rc = cd_exec_run(argv, CREATE_MS, said, sizeof(said));
	return rc == 0 ? CTL_OK : ctl_error(b->ctl, CTL_FAILED, "EIO", "%.300s: %s", d->place, ctl_program_failure(rc, said));
}

int ctl_backup_folder_images(struct ctl_backup *b)
{
	int rc = CTL_OK;

	for (unsigned i = 0; i < b->n_disks && rc == CTL_OK; i++)
		rc = image_make(b, &b->disks[i]);
	return rc;
}

static int last_write(const struct ctl_backup *b, const struct ctl_ovf_disk *disks)
{
	char path[PATH_MAX];
	bool builds = false;
	json_t *files, *last;

	for (unsigned i = 0; i < b->n_disks; i++)
		builds |= b->disks[i].incremental;
	files = builds ? json_copy(json_object_get(b->last, "files")) : json_array();
	for (unsigned i = 0; i < b->n_disks; i++)
		json_array_append_new(files, json_string(disks[i].file));
	last = json_pack("{s:I s:s s:s s:I s:o}", "id", (json_int_t)b->id, "uuid", ctl_text(b->vm, "uuid"), "stem", b->stem, "length",
			 builds ? ctl_number(b->last, "length") + 1 : 1, "files", files);
	path_of(b, ctl_text(b->vm, "name"), ".last", path);
	return cd_json_write(path, last);
}

int ctl_backup_folder_keep(struct ctl_backup *b)
{
	struct ctl_ovf_disk disks[CTL_DISKS_MAX];
	int rc;

	for (unsigned i = 0; i < b->n_disks; i++) {
		disks[i] = (struct ctl_ovf_disk){ .format = CTL_OVF_QCOW2, .source = ctl_ovf_source(b->vm, i), .size_bytes = b->disks[i].size_bytes };
		image_name(b->stem, b->disks[i].number, disks[i].file);
	}
	rc = ctl_ovf_write(b->description, b->vm, disks, b->n_disks);
	if (rc < 0)
		return ctl_error(b->ctl, CTL_FAILED, "EIO", "%.300s: %s", b->description, strerror(-rc));
	b->n_made = 0;
	rc = last_write(b, disks);
	if (rc < 0)
		return ctl_error(b->ctl, CTL_FAILED, "EIO", "%.300s: %s; %s is complete, and the next backup will be a full one", b->folder,
				 strerror(-rc), b->stem);
	return CTL_OK;
}

void ctl_backup_folder_close(struct ctl_backup *b)
{
	for (unsigned i = 0; i < b->n_made; i++)
		(void)unlink(b->disks[i].place);
	json_decref(b->last);
}
