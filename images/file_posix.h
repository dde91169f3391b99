/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A plain file or a block device below an image, through the page cache. */
#ifndef IMAGES_FILE_POSIX_H
#define IMAGES_FILE_POSIX_H

#include "images/image.h"

struct img_posix {
	struct img_file file; /* first */
	int fd;
	uint64_t allocated_bytes; /* by img_posix_allocate_ahead() */
	bool device;
};

enum img_posix_mode {
	IMG_POSIX_READ,	 /* others may read it too */
	IMG_POSIX_WRITE, /* nobody else of this library reads or writes it */
	IMG_POSIX_NEW,	 /* as write; made, or emptied if it is a file */
};

/* 0 or -errno, with a line in f->file.error; -EBUSY: another has it. */
int img_posix_open(struct img_posix *f, const char *path, enum img_posix_mode mode);
/* A file that is open for reading: nobody else of this library has it from now on.  0 or -EBUSY. */
int img_posix_claim(struct img_posix *f);
/* Before writes extend the file to size_bytes: keeps its extents few.  A failure is left to the writes. */
void img_posix_allocate_ahead(struct img_file *file, uint64_t size_bytes);
/* For a file on a volume: zeros are written, and the file never shrinks. */
void img_posix_no_holes(struct img_posix *f);
void img_posix_close(struct img_posix *f);

#endif
