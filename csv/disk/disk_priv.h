/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For the files of csv/disk/ only. */
#ifndef CSV_DISK_PRIV_H
#define CSV_DISK_PRIV_H

#include "csv/disk/disk.h"

/* Where a file lies on the LUN. */
struct csvd_extents {
	struct csv_extent *e; /* the caller frees them */
	size_t n;
};

/* Those of the owner's reply; -EBADMSG: they make no sense, or are not on this volume. */
int csvd_extents_get(const struct csv_vol *v, const struct csv_rpc_msg *r, struct csvd_extents *ret);
static inline uint64_t csvd_extents_end(const struct csvd_extents *x)
{
	return x->n ? x->e[x->n - 1].file_off + x->e[x->n - 1].len : 0;
}

/* It is on no list any more.  Its device and its inode are the caller's affair. */
void csvd_disk_free(struct csvd_disk *disk);
/* Gives back one of disk->users. */
void csvd_disk_put(struct csvd_disk *disk);
/* Opens the file under the mount: an fd or -errno. */
int csvd_disk_redirected_open(struct csvd_disk *disk);

/* Once more, where csv_map_down() failed before and the disk was not activated since. */
void csvd_disk_cut_again(struct csvd_disk *disk);
/* Sends the vmm an enum csv_event. */
void csvd_disk_announce(struct csvd_disk *disk, int event, int fd);
/* Gives the device an error table.  csvd_disks_tidy() repeats what fails. */
int csvd_disk_cut_off(struct csvd_disk *disk);
/* Gives a direct disk's device the first size_bytes of these extents, once its I/O in flight has ended. */
int csvd_disk_table_shorten(struct csvd_disk *disk, struct csvd_extents *x, uint64_t size_bytes);

#endif
