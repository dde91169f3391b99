/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes a copy into the disk images of a point: the files or exports of pr_backup_file(). */
#ifndef PROTECT_IMAGE_WRITER_H
#define PROTECT_IMAGE_WRITER_H

#include "protect/worker/source.h"

/* Zeroed, it can be closed. */
struct pr_images {
	/* Set by the caller: */
	bool summed;	 /* the disks' digests follow each write */
	bool write_only; /* nothing is read back, so each block that the VM offers is written */

	json_t *point; /* borrowed */
	struct nbd_handle *exports[CL_TRACK_DISKS];
	/* The last extent that each export has described, without what was written since. */
	struct pr_image_extent {
		uint64_t from, end;
		bool allocated;
	} extents[CL_TRACK_DISKS];
};

/* A point whose files cannot be opened is neither continued nor built on. */
bool pr_images_are_readable(const json_t *point);
/*
 * Creates a qcow2 file for each disk, backed by the disk with the same key of `parent`, which may
 * be NULL. Sets each disk's "backing" and "digest".
 */
int pr_images_create(json_t *point, const json_t *parent);
int pr_images_open(struct pr_images *images, json_t *point);
/* A HASH or WRITE record for the disk with that index. */
int pr_images_take(struct pr_images *images, struct pr_source *source, size_t disk,
		   const struct cl_record *record);
int pr_images_flush(struct pr_images *images);
void pr_images_close(struct pr_images *images);

#endif
