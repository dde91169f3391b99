/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `vm import --warm`, and the import that follows it. Each disk has DISK.warm with the copy so far,
 * and DISK.warm-record. No failure removes them. A lock on the record lasts as long as the command.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/ctl/import.h"
#include "common/cl_cleanup.h"

#define COPY(d)	  path_of((char[CD_PATH_MAX]){ 0 }, d, "")
#define RECORD(d) path_of((char[CD_PATH_MAX]){ 0 }, d, "-record")

static const char *path_of(char out[CD_PATH_MAX], const struct import_disk *d, const char *end)
{
	cd_path(out, CD_PATH_MAX, CD_DIR_STORAGE, "%s.warm%s", d->name, end);
	return out;
}

/* VMware's locks do not show on a mounted datastore, but its lock file does. */
static int stopped_check(const struct import *im)
{
	CL_CLEANUP_FREE char *path = realpath(im->given.argv[0], NULL);
	DIR *dir = path ? opendir(path) : NULL;
	const struct dirent *entry;
	int rc = CTL_OK;

	if (!dir && path && errno == ENOTDIR)
		dir = opendir(dirname(path));
	if (!dir)
		return ctl_error(im->ctl, CTL_FAILED, "EIO",
				 "cannot list the source's directory: %s", strerror(errno));
	while (rc == CTL_OK && (entry = readdir(dir)))
		if (fnmatch("*.vmx.lck", entry->d_name, 0) == 0)
			rc = ctl_error(im->ctl, CTL_FAILED, "EBUSY",
				       "the source has a .vmx.lck file, so its VM still runs; shut "
				       "that VM down, or add --force if the file is left over");
	closedir(dir);
	return rc;
}

int import_warm_plan(struct import *im, struct import_disk *d)
{
	const struct ctl *ctl = im->ctl;
	const char *dot = strrchr(d->name, '.');
	char other[CD_PATH_MAX];
	struct stat st;

	if (ctl->warm && import_level(im) < CORE_LEVEL_R4)
		return ctl_error(ctl, CTL_FAILED, "EOPNOTSUPP", "--warm needs functional level 10");
	cd_path(other, sizeof(other), CD_DIR_STORAGE, "%.*s.%s.warm", (int)(dot - d->name), d->name,
		strcmp(dot, ".img") ? "img" : "vhdx");
	if (access(other, F_OK) == 0)
		return ctl_error(
			ctl, CTL_FAILED, "EEXIST",
			"%s is from a pass with other options; use --thin in all passes or "
			"in none, or delete that file",
			other);
	d->warm = ctl->warm;
	if (stat(COPY(d), &st) == 0) {
		d->warm = true;
		d->taken_bytes = (uint64_t)st.st_blocks * 512;
		import_line(im, "notes", "disk %s builds on the earlier passes with --warm",
			    d->name);
	} else if (errno != ENOENT) {
		return ctl_error(ctl, CTL_FAILED, "EIO", "%s: %s", COPY(d), strerror(errno));
	}
	if (d->warm && ctl->keep_chain)
		return ctl_usage_error(ctl, "--keep-chain does not go with a warm import");
	return d->warm && !ctl->warm && !ctl->force && !ctl->plan ? stopped_check(im) : CTL_OK;
}

static int files_claim(struct import *im, struct import_disk *d)
{
	const int flags = O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC;
	const int lock = open(RECORD(d), flags, 0600);
	CL_CLEANUP_CLOSE int copy =
		lock < 0 || flock(lock, LOCK_EX | LOCK_NB) < 0 ? -1 : open(COPY(d), flags, 0600);
	const bool busy = errno == EWOULDBLOCK;

	if (copy >= 0)
		return CTL_OK;
	return ctl_error(im->ctl, CTL_FAILED, busy ? "EBUSY" : "EIO", "disk %s: %s", d->name,
			 busy ? "another pass is running" : strerror(errno));
}

int import_warm_copy(struct import *im, struct import_disk *d, const char *format)
{
	char size[24], activity[sizeof(d->name) + 16];
	const char *const argv[] = {
		"vm-disk-copy", format, d->partial, size, im->ctl->warm ? "warm" : "last",
		RECORD(d),	NULL
	};
	json_auto_t *answer = NULL;
	int rc = files_claim(im, d);

	path_of(d->partial, d, "");
	(void)snprintf(size, sizeof(size), "%llu", (unsigned long long)d->size_bytes);
	(void)snprintf(activity, sizeof(activity), "copying to %s", d->name);
	rc = rc != CTL_OK ? rc : import_helper_run(im->ctl, argv, d->source, activity, &answer);
	if (ctl_text(answer, "restart")[0])
		import_line(im, "notes", "disk %s was copied again: %s", d->name,
			    ctl_text(answer, "restart"));
	im->warm_bytes += (uint64_t)ctl_number(answer, "bytes");
	return rc;
}

int import_warm_report(struct import *im)
{
	import_plan_show(im);
	if (im->ctl->json)
		return ctl_json(
			json_pack("{s:b s:I}", "ok", 1, "bytes", (json_int_t)im->warm_bytes));
	printf("VM %s: %llu MiB copied; shut the source down, then import without --warm\n",
	       im->name, (unsigned long long)(im->warm_bytes >> 20));
	return CTL_OK;
}

/* A second name must not stay, or a later pass would write to the VM's disk. */
void import_warm_settle(struct import_disk *d, bool failed)
{
	if (d->published && d->partial[0])
		(void)unlink(d->partial);
	if (d->published && failed && rename(d->target, COPY(d)) == 0)
		d->published = false;
	d->partial[0] = '\0';
}

void import_warm_end(struct import *im)
{
	for (const struct import_disk *d = im->disks; d < im->disks + im->n_disks; d++)
		if (d->published)
			(void)unlink(RECORD(d));
}
