/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file of an image for those who may wait: while a disk is opened, and when its VM was stopped
 * for a move. */
#ifndef VMM_IMAGE_FILE_H
#define VMM_IMAGE_FILE_H

#include "images/image.h"
#include "vmm/disks/disk_uring.h"

struct vmm_image_file {
	struct img_file file; /* first */
	struct vmm_udisk *disk;
	pthread_mutex_t *lock; /* dev_lock: the descriptor may change */
	bool grows;	       /* a plain file */
};

/* The disk is open. */
void vmm_image_file_init(struct vmm_image_file *f, struct vmm_disk *disk, bool grows,
			 pthread_mutex_t *lock);
/* After init, for a VHDX: lets the image extend its file on a volume.  The file never shrinks. */
void vmm_image_file_extendable(struct vmm_image_file *f);

#endif
