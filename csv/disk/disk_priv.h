/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For the files of csv/disk/ only. */
#ifndef CSV_DISK_PRIV_H
#define CSV_DISK_PRIV_H

#include "csv/disk/disk.h"

/* Where a file lies on the LUN. */
struct csvd_extents {
	size_t kept;	      /* so many of the disk's segments precede the extents */
	struct csv_extent *e; /* freed by csvd_extents_clear(), also after an error */
	size_t n;
	uint64_t size, version;
	bool whole; /* false: the file has a hole, and the extents are useless */
};

/* ---- diskmap_dm.c ---- */

#define CSVD_CLEANUP_EXTENTS __attribute__((cleanup(csvd_extents_clear)))
void csvd_extents_clear(struct csvd_extents *x);
/*
 * Those of the owner's reply and of its further pages.  -EBADMSG: they make no sense, or are not on this volume;
 * -EAGAIN: the file or the owner changed between two pages.
 */
int csvd_extents_get(const struct csvd_disk *disk, const struct csv_rpc_msg *r, int timeout_ms, struct csvd_extents *ret);
/* Asks the owner.  Keeps the segments that are still valid and end below that offset. */
int csvd_extents_fetch(const struct csvd_disk *disk, uint64_t below, int timeout_ms, struct csvd_extents *ret);
/* Under disk->dm: as csv_map_replace(), or with a uuid as csv_map_create().  Sets the disk's size and version. */
int csvd_disk_table_load(struct csvd_disk *disk, const struct csvd_extents *x, const char *uuid);
void csvd_segments_drop(struct csvd_disk *disk, size_t kept);

/* diskpin_dm.c: a disk on this node pins the same file. */
bool csvd_disk_pinned_here(const struct csvd_disk *disk);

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
