/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Signatures of disk containers, compressors and archives.  A guest can write any of them to a raw
 * disk, so a signature may confirm a format or cause a refusal, but must not select a format.
 */
#ifndef IMAGES_SIGNATURE_H
#define IMAGES_SIGNATURE_H

#include "images/image.h"

enum img_content { IMG_CONTENT_DISK, IMG_CONTENT_COMPRESSED, IMG_CONTENT_OTHER };

struct img_signature {
	enum img_content content;
	const char *name;	 /* qemu-img's for a disk, the compressor's for compressed data */
	const char *description; /* "a VMDK image" */
};

/* *ret_signature is NULL if the file has none.  0, or -errno of a read. */
int img_signature_find(struct img_file *file, const struct img_signature **ret_signature);

#endif
