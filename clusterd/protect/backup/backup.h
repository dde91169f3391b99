/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Scheduled backups (docs/formats/vm-backup.md). A point is the object in its manifest file; in
 * memory it also has "place", the name of its files with {name} for the part that differs.
 */
#ifndef PROTECT_BACKUP_H
#define PROTECT_BACKUP_H

#include "clusterd/protect/worker/volume.h"

#define PR_EXPORT_AUTO	  __attribute__((cleanup(pr_export_close))) struct nbd_handle
#define PR_BACKUP_LOCK_MS (24 * 3600000ull)
#define PR_NBD_KEYS	  "/etc/pki/libnbd"

struct nbd_handle;

/* export_nbd.c. place: a qcow2 file, or an NBD URI. */
int pr_export_open(const char *place, bool write, uint64_t size_bytes,
		   struct nbd_handle **ret_export);
int pr_export_read(struct nbd_handle *export, uint64_t offset, void *data, size_t len_bytes);
/* data NULL: zeros. */
int pr_export_write(struct nbd_handle *export, uint64_t offset, const void *data, size_t len_bytes);
int pr_export_flush(struct nbd_handle *export);
/* The bytes from offset on that are all in the top `depth` files of a chain, or all not. */
int64_t pr_export_extent(struct nbd_handle *export, uint64_t offset, uint64_t end, uint32_t depth,
			 bool *ret_inside);
void pr_export_close(struct nbd_handle **export);

/* catalog.c */
bool pr_is_directory(const char *place);
const char *pr_target_location(const json_t *view, const char *name);
int pr_target_check(const char *location);
int pr_target_prepare(const char *unused, const char *location, json_t *none);
int pr_target_list(const char *vm, const char *location, json_t *rows);
/* Appends the points in every state, oldest first. series: a directory's name, or "*". */
int pr_catalog_read(const char *location, const char *vm, const char *series, json_t *points);
/* Valid until the next call. disk NULL: the manifest. */
const char *pr_backup_file(const json_t *point, const json_t *disk);
int pr_backup_save(const json_t *point);
bool pr_backup_is_good(const json_t *point);
/* The point whose file backs that disk of `point`, or NULL. */
json_t *pr_backup_parent(const json_t *points, const json_t *point, const json_t *disk);
/* Of all backups of a VM, until the process ends. */
int pr_catalog_lock(const char *location, const char *vm, int operation);
/* Confines the process to those backups: a qcow2 file can name any other file. */
int pr_catalog_confine(const char *location, const char *vm, const json_t *record);

/* verify.c. Reads a disk's digest; with `parent`, only the difference to that point's. */
int pr_backup_digest(const json_t *point, const json_t *disk, const json_t *parent,
		     uint64_t *ret_digest);
/* Reads every file once, and marks the damaged points. quiet: known damage is no failure. */
int pr_backups_verify(const json_t *points, bool quiet);
int pr_verify_run(const char *name, const json_t *request);

/* retain.c */
void pr_retention_mark(const json_t *points, const json_t *settings);
/* Removes the points in the state "expired". */
int pr_retention_apply(json_t *points);

/* copy.c: one attempt, which continues an interrupted one. */
struct pr_backup_order {
	const char *name, *job, *location, *series;
	const json_t *record, *settings;
};
int pr_backup_copy(void *order);

/* job.c, restore.c */
int pr_backup_run(const char *name, const json_t *request);
int pr_restore_run(const char *name, const json_t *request);

#endif
