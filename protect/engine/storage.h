/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a replica needs of its volume. worker/ implements it, and so does the simulator. Failures
 * return -errno and set pr_error. Only writes need a sync or flush to be stable.
 */
#ifndef PROTECT_STORAGE_H
#define PROTECT_STORAGE_H

#include "protect/engine/base.h"

struct pr_dir;
struct pr_image;

/* The bytes read, which are fewer only at the end. A missing file is empty. */
long pr_file_read(struct pr_dir *dir, const char *name, uint64_t offset, void *data,
		  size_t len_bytes);
int pr_file_write(struct pr_dir *dir, const char *name, uint64_t offset, const void *data,
		  size_t len_bytes);
int pr_file_sync(struct pr_dir *dir, const char *name);
int pr_file_truncate(struct pr_dir *dir, const char *name, uint64_t len_bytes);
int pr_file_replace(struct pr_dir *dir, const char *name, const char *text);
/* False: there was no such file. */
bool pr_file_remove(struct pr_dir *dir, const char *name);
/* The volume is down to its reserve. */
bool pr_dir_is_full(struct pr_dir *dir);
/* After a deletion: a file system frees the space a little later. Ends when it is not full. */
void pr_dir_space_await(struct pr_dir *dir, unsigned timeout_ms);
/* The volume is down to twice its reserve. The difference is for the replicas that are complete. */
bool pr_dir_is_low(struct pr_dir *dir);
/* Deletes another replica's incomplete first copy. 1: done; 0: the volume has none; -errno. */
int pr_dir_reclaim(struct pr_dir *dir);

/* Creates a disk of zeros, and adds its place to `disk`. */
int pr_dir_disk_create(struct pr_dir *dir, json_t *disk);
void pr_disk_remove(const json_t *disk);
int pr_image_open(const json_t *disk, bool write, struct pr_image **ret_image);
uint64_t pr_image_size(const struct pr_image *image);
int pr_image_grow(struct pr_image **image, uint64_t size_bytes);
/* Beyond its end, an image reads as zeros. */
int pr_image_read(struct pr_image *image, uint64_t offset, void *data, size_t len_bytes);
/* The same, but the data is there only after pr_images_wait(), so that many reads can overlap. */
int pr_image_read_later(struct pr_image *image, uint64_t offset, void *data, size_t len_bytes);
int pr_images_wait(void);
/* The range is known to read as zeros. */
bool pr_image_is_hole(const struct pr_image *image, uint64_t offset, size_t len_bytes);
/* data NULL: zeros. A failure may be reported only by a later call. */
int pr_image_write(struct pr_image *image, uint64_t offset, const void *data, size_t len_bytes);
int pr_image_flush(struct pr_image *image);
/* Flushes first. NULL is fine. */
int pr_image_close(struct pr_image *image);

#endif
