/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The partition table of a disk. A guest has written that table. */
#ifndef IMAGES_PARTITIONS_H
#define IMAGES_PARTITIONS_H

#include "images/image.h"

/*
 * The smallest size that keeps every partition, and the backup of a GPT. -ENOENT: the disk has no
 * valid MBR or GPT.
 */
int img_partitions_end(struct img *img, unsigned sector_bytes, uint64_t *ret_bytes);
/* Where the first EFI system partition begins. -ENOENT: there is none. */
int img_partitions_efi(struct img *img, unsigned sector_bytes, uint64_t *ret_offset_bytes);
/* Moves a GPT's backup to the end of a disk of that size, at least the above. May be repeated. */
int img_partitions_fit(struct img *img, unsigned sector_bytes, uint64_t size_bytes);

#endif
