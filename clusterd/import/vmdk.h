/* SPDX-License-Identifier: GPL-2.0-or-later */
/* VMDK (VMware's Virtual Disk Format 5.0): a sparse file, or a descriptor that lists extents. */
#ifndef IMPORT_VMDK_H
#define IMPORT_VMDK_H

#include "clusterd/import/source.h"

int vmdk_header_read(struct layer *layer, struct range *range, struct foreign_vm *vm);
/*
 * Checks each extent.  qemu-img gets a descriptor that is written from the checked values, because
 * it skips lines that it does not understand, and opens any path.
 */
int vmdk_verify(struct source *source, struct layer *layer, struct range *range);

#endif
