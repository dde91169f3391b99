/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A disk that is an image: what disk_images.c, which opens it, shares with requests_images.c, which runs it. */
#ifndef VMM_DISKS_REQUESTS_IMAGES_H
#define VMM_DISKS_REQUESTS_IMAGES_H

#include <limits.h>
#include <sys/queue.h>

#include "images/image.h"
#include "vmm/disks/compaction.h"
#include "vmm/disks/image_file.h"
#include "vmm/disks/reserve.h"

#define ZERO_BYTES (64u << 10)
#define ZERO_IOVS  32u

struct work;

struct queue {
	struct work *first, **last;
};

struct image_disk {
	struct vmm_disk disk; /* first */
	struct vmm *vm;
	enum img_format format;
	struct vmm_image_file below;
	struct img *img;
	bool keeps_id; /* an empty layer still stands on it */
	char parent_name[NAME_MAX + 1]; /* for people: what a new image says of its parent */
	struct queue fills, flushes, committed, ready;
	struct queue discards, behind; /* and what came after them */
	unsigned parts;		       /* under way to the file, of requests */
	bool job, commits, held;       /* held: its next step, until the node has a lease again */
	struct iovec zero_iov[VMM_DISK_ZERO_MAX / ZERO_BYTES];
	struct vmm_disk_req step;
	struct iovec step_iov[ZERO_IOVS];
	struct img_step what;
	struct vmm_disk_waiter extension; /* of the file; no job runs for it, and disk.extension_ms is set */
	bool extension_refused;		  /* the next resize writes without asking */
	struct vmm_reserve reserve;
	struct vmm_compaction compaction;
	LIST_HEAD(, part) sent;	/* the parts under way */
	unsigned move_waits;	/* for that many of them */
	unsigned outdated_parts; /* of them, mapped before the tables were read again */
	uint64_t tables_bytes; /* of the file, what is neither a block nor free */
	uint64_t zeroed_bytes;
	int result;
	int ready_fd;
	struct vmm_io_item *ready_item;
	uint8_t *zeros;
};

/* Opens a disk and its nearest `parents` backing files; the files below those must be open and unchanged. */
int vmm_image_open(struct vmm_disk *disk, uint64_t generation, unsigned parents, char **ret_error);
/* Returns r, with the image's last error in ret_error. */
int vmm_image_failed(struct image_disk *d, int r, const char *what, char **ret_error);

/* Of struct vmm_disk_ops. */
bool vmm_image_is_hole(const struct vmm_disk *disk, uint64_t offset, uint64_t len);
int vmm_image_submit(struct vmm_disk *disk, struct vmm_disk_req *req);
void vmm_image_thaw(struct vmm_disk *disk);
bool vmm_image_tick(struct vmm_disk *disk);
/* Counts the parts under way in outdated_parts, until they complete. */
void vmm_image_parts_outdate(struct image_disk *d);
/* When ready_fd is readable; arg is the disk. */
void vmm_image_ready(void *arg, uint32_t events);

#endif
