/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file that a disk is copied to. It has no holes, or it would get no direct I/O on a volume. */
#ifndef IMPORT_TARGET_H
#define IMPORT_TARGET_H

#include "clusterd/import/source.h"

#define TARGET_BLOCK_BYTES (2u << 20)

struct target {
	struct foreign_vm *vm;	   /* gets the errors */
	const char *path, *format; /* as vm-disk-copy takes them */
	uint64_t size_bytes;
	struct img_posix file;
	struct img *img;
	uint64_t offset; /* of the disk in the file, after target_create() unless it is thin */
};

/* Returns r, with the file's error for a negative one. */
int target_checked(struct target *target, int r);
bool target_is_thin(const struct target *target);
/* In an empty file. Unless it is thin, the caller must write the disk's first data_bytes. */
int target_create(struct target *target, uint64_t data_bytes);
/* Sets img, which the caller closes. */
int target_open(struct target *target);
int target_commit(struct target *target);
int target_finish(struct target *target);

#endif
