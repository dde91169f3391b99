/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engine/storage.h on a volume. A disk is an object with "volume", "path" and perhaps "chain", the
 * numbers of its files from the base upwards.
 */
#ifndef PROTECT_VOLUME_H
#define PROTECT_VOLUME_H

#include "protect/engine/storage.h"
#include "protect/worker/worker.h"

#define PR_IMAGE_AUTO __attribute__((cleanup(pr_image_release))) struct pr_image

struct pr_dir {
	char volume[CL_NAME_MAX], relative[PR_PATH], path[PR_PATH];
	struct pr_open_file {
		char name[CL_NAME_MAX];
		int fd;
	} files[4];
	unsigned oldest;
};

/* files.c. Creates the directory if it is missing. */
int pr_dir_open(struct pr_dir *dir, const char *volume, const char *relative);
/* Closes the files that it keeps open for writing. */
void pr_dir_close(struct pr_dir *dir);
/* The volume's free space is less than that many reserves, and `bytes`. */
bool pr_dir_lacks(struct pr_dir *dir, unsigned reserves, uint64_t bytes);
int pr_path_sync(const char *path);
/* The files in a directory that match a shell pattern, and the directory if that leaves it empty.
 */
void pr_files_remove(const char *directory, const char *pattern);
/* Returns the descriptor that holds the lock. */
int pr_lock(const char *directory, int operation, uint64_t wait_ms);

/* image.c */
/* As pr_dir_disk_create(). With a backup_id the disk is incomplete (common/cl_refill.h). */
int pr_dir_disk_prepare(struct pr_dir *dir, json_t *disk, uint64_t backup_id);
size_t pr_disk_files(const json_t *disk);
/* index: in the chain. Valid until the next call. */
const char *pr_disk_file(const json_t *disk, size_t index);
/* Adds an empty overlay with that number to the chain. */
int pr_disk_overlay(json_t *disk, uint64_t number);
/* Gives a read-only copy the modification time, and so the key, of its original. */
void pr_disk_time_set(const json_t *disk, const json_t *original);
/* 0: the format does not say. */
unsigned pr_image_sector(const struct pr_image *image);
bool pr_image_top_is_empty(const struct pr_image *image);
void pr_image_release(struct pr_image **image);

#endif
