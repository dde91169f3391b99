/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk image that is written by NBD: an export of somebody's server, or a qcow2 file through a qemu-nbd of our own.  All calls
 * block.  After one has failed, ctl_image_error() says why.  Not thread-safe.
 */
#ifndef CTL_IMAGE_NBD_H
#define CTL_IMAGE_NBD_H

#include <stdbool.h>
#include <stdint.h>

struct ctl_image;

/* place: an NBD URI, or the absolute path of a qcow2 file.  NULL: it cannot be reached or written, or is smaller than size_bytes. */
struct ctl_image *ctl_image_open(const char *place, uint64_t size_bytes);
/* data NULL: zeros.  At most CL_BACKUP_DATA_MAX. */
bool ctl_image_write(struct ctl_image *image, uint64_t offset_bytes, const void *data, uint32_t len_bytes);
/* All that was written is stable. */
bool ctl_image_flush(struct ctl_image *image);
/* NULL is fine. */
void ctl_image_close(struct ctl_image *image);
const char *ctl_image_error(void);

#endif
