/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `vm backup`: vm_backup.c reads the vmm's stream, vm_backup_folder.c keeps the files of a folder. */
#ifndef CTL_VM_BACKUP_H
#define CTL_VM_BACKUP_H

#include <limits.h>

#include "clusterd/ctl/ctl.h"

struct ctl_backup_disk {
	unsigned number; /* from 1 on; the same for as long as the VM runs */
	uint64_t size_bytes;
	bool incremental;
	char place[PATH_MAX]; /* for ctl_image_open() */
};

struct ctl_backup {
	struct ctl *ctl;
	json_t *vm;	    /* as `status` shows it */
	uint64_t id, since; /* since 0: a full backup */
	struct ctl_backup_disk disks[CTL_DISKS_MAX];
	unsigned n_disks;
	/* A folder's: */
	char folder[PATH_MAX];
	char stem[CL_NAME_MAX + 20];	/* NAME-TIME, with which the names of its files begin */
	char description[PATH_MAX];	/* its OVF file */
	json_t *last;			/* NAME.last, if since is set */
	unsigned n_made;		/* files of disks */
};

/* These return an exit code, after the error was shown. */

/* Makes the folder if need be; sets since if a backup is there to build on. */
int ctl_backup_folder_open(struct ctl_backup *b, const char *folder);
/* Makes an image for each of b->disks, and sets its place. */
int ctl_backup_folder_images(struct ctl_backup *b);
/* The images are whole: from now on it is a backup, and the next one builds on it. */
int ctl_backup_folder_keep(struct ctl_backup *b);
/* Unless it was kept, nothing of it is left. */
void ctl_backup_folder_close(struct ctl_backup *b);

#endif
