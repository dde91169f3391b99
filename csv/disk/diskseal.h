/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a vmm may ask of csvd once a guest runs in it: the disks that it named while it was root,
 * and one generation.  The seal is kept in $RUN/csvd/ while that process lives, so that the next
 * csvd knows it, too: who comes back with the VM's secret gets this and nothing else.
 */
#ifndef CSV_DISKSEAL_H
#define CSV_DISKSEAL_H

#include "csv/disk/disk.h"
#include "csv/lib/local.h"

#define CSV_SEAL_DISKS (2 * CSV_LOCAL_DISKS) /* open ones, and files that it may get while it runs */

struct csv_seal {
	char vm[CL_NAME_MAX];
	char secret[CSV_SECRET_MAX];
	uint64_t generation;
	pid_t pid;
	uint64_t pid_start;
	unsigned n_disks;
	struct csv_seal_disk {
		char volume[CL_NAME_MAX];
		char *path;
	} *disks; /* freed by csv_seal_clear() */
};

/* 0, -EMFILE, -ENOMEM. */
int csv_seal_disk_add(struct csv_seal *seal, const char *volume, const char *path);
bool csv_seal_has(const struct csv_seal *seal, const char *volume, const char *path);
void csv_seal_clear(struct csv_seal *seal);

/* Writes the seal to its file.  -errno: the guest must not be started. */
int csv_seal_write(const struct csvd *d, const struct csv_seal *seal);
/*
 * 1: *ret_seal is the seal of that VM and secret, for csv_seal_clear(); 0: there is none; -errno:
 * not known.
 */
int csv_seal_find(const struct csvd *d, const char *vm, const char *secret,
		  struct csv_seal *ret_seal);
/*
 * clusterd's word: a VM that runs here may open that disk from now on, or may not.  0, also if it was so before; -ENOENT: no VM of that
 * name is sealed here; -errno.
 */
int csv_seal_change(struct csvd *d, const char *vm, const char *volume, const char *path, bool may);
/*
 * 0: the seal's generation may open disks; -EACCES: it is a migration's destination, and the log has not committed;
 * another -errno: not known.  clusterd marks such a generation in the VM's run directory (docs/formats/csv-local.md#seal).
 */
int csv_seal_commit_check(const struct csvd *d, const struct csv_seal *seal);
/* Forgets those whose process is gone. */
void csv_seals_tidy(const struct csvd *d);

#endif
