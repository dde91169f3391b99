/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Copies a source into a dynamic VHDX without holes, leaving out the blocks of zeros. */
#ifndef IMPORT_THIN_H
#define IMPORT_THIN_H

#include "clusterd/import/source.h"

/* target is an empty file. Errors go to source->vm. No fsync. */
int thin_write(struct source *source, struct img_posix *target, uint64_t size_bytes,
	       uint32_t sector_bytes);

#endif
