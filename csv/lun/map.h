/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Device-mapper devices over a LUN: the partition that the owner mounts (hf-VOLUME-data) and the
 * files laid out for this node.  The kernel keeps the bounds: who holds the fd of such a device can
 * reach exactly these extents and no other block of the LUN.
 *
 * Every device has a name of our own and a uuid that starts with "HF-"; a device without that
 * prefix is never touched.  No udev is needed or waited for.
 *
 * Every call blocks (a suspend until I/O in flight has ended) and takes no lock: several threads
 * may work on different devices, but only one at a time on the same.  A caller that needs a time
 * limit runs the call in a worker.
 *
 * Returns 0 or -errno: -EINVAL: an extent is not on a sector boundary, not in file order or out of
 * range; -EEXIST; -ENXIO: no such device; -EBUSY: open elsewhere; -EPERM: not ours.  Only 0 and
 * -ENXIO say what is there; after any other error nothing is known
 * (docs/design/volumes.md#recovery).
 */
#ifndef CSV_MAP_H
#define CSV_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define CSV_MAP_NAME_MAX    128u
#define CSV_MAP_UUID_MAX    129u
#define CSV_MAP_UUID_PREFIX "HF-"
#define CSV_MAP_EXTENTS_MAX 65536u

/* Bytes.  dev_off counts from the start of the data partition. */
struct csv_extent {
	uint64_t file_off;
	uint64_t dev_off;
	uint64_t len;
};

/* A device with a part of a file: from the end of the previous segment, or 0, up to end. */
struct csv_map_segment {
	dev_t dev;
	uint64_t end;
	int fd; /* keeps the device */
};

/*
 * The LUN as this node sees it: the path ("/dev/sda" or a multipath device) and where its data
 * partition lies.
 */
struct csv_map_backing {
	const char *device;
	uint64_t base_bytes;
	uint64_t size_bytes; /* of the data partition: extents beyond are refused */
	const struct csv_map_segment *segments; /* precede the extents in a table */
	size_t n_segments;
};

/*
 * Opens device-mapper's control device for the life of the process: from then on no call but
 * csv_map_open() needs a new descriptor.  Without it the first other call does so.  -EOPNOTSUPP:
 * the node has no device-mapper.
 */
int csv_map_init(void);

/*
 * Creates an active linear device of the extents, which must be sorted by file_off, start at 0 or
 * after the segments, and leave no hole.  uuid (without prefix) is what the caller finds it by after a restart.
 * ret_dev may be NULL.
 */
int csv_map_create(const char *name, const char *uuid, const struct csv_map_backing *backing,
		   const struct csv_extent *extents, size_t n_extents, dev_t *ret_dev);
/*
 * The whole data partition as "hf-VOLUME-data".  A device of ours with that name and table is
 * reused.
 */
int csv_map_create_data(const char *volume, const struct csv_map_backing *backing, dev_t *ret_dev);

/* Waits until every I/O in flight has ended; new I/O blocks. Already suspended: 0. */
int csv_map_suspend(const char *name);
/*
 * Ends all I/O through the device: suspends it or, if that fails, gives it an error table.  0 also
 * if there is no such device; -errno: it may still write.
 */
int csv_map_stop(const char *name);
/* New I/O flows again. Not suspended: 0. */
int csv_map_resume(const char *name);
/* New table for the same device. On a suspended device it takes effect at csv_map_resume(). */
int csv_map_replace(const char *name, const struct csv_map_backing *backing,
		    const struct csv_extent *extents, size_t n_extents);
/*
 * Every I/O from now on, queued I/O included, fails with EIO at once ("error" target of the
 * same size, active).  Does not freeze or flush a mounted file system.
 */
int csv_map_down(const char *name);
/*
 * Removes it. A device still open is -EBUSY; with force its table becomes "error" and it goes at
 * the last close.
 */
int csv_map_remove(const char *name, bool force);
/* The device works until its last close, and is then removed. */
int csv_map_remove_deferred(const char *name);

/*
 * An fd of the device node, O_CLOEXEC | flags (O_RDWR | O_DIRECT, ...), or -errno.  Verified to be
 * the device of that name; the node is made if /dev has none.
 */
int csv_map_open(const char *name, int flags);

struct csv_map_info {
	char name[CSV_MAP_NAME_MAX];
	char uuid[CSV_MAP_UUID_MAX]; /* without the prefix */
	dev_t dev;
	uint64_t size_bytes;
	int open_count;
	bool suspended;
	bool read_only;
	bool is_down; /* its table is "error" */
	bool is_path; /* of csv_pathmap_create(), not down */
};

/* -ENXIO if there is no such device, -EPERM if it is not ours. */
int csv_map_info(const char *name, struct csv_map_info *ret_info);
/*
 * All our devices, in an array that the caller frees.  Those of csv_pathmap_create() come first:
 * put down in this order, no device waits for what a later one holds back.
 */
int csv_map_list(struct csv_map_info **ret_infos, size_t *ret_n);

/*
 * The map of a LUN: "hf-VOLUME-lun" is the whole LUN through one of its paths.  When
 * that path does not answer, the kernel holds back what failed and all that comes after it, until
 * csv_pathmap_use() names the path to use.  A reservation conflict is no failure of the path: the
 * sender of the command gets it.
 *
 * A LUN with several paths has one such map, or lane, for each: "hf-VOLUME-lun1" is lane 1.
 *
 * Decides nothing about when a change of path is safe (docs/design/volumes.md#paths).
 */
struct csv_pathmap {
	dev_t dev;
	dev_t path;	   /* in use */
	char path_name[64]; /* "/dev/sda"; "8:0" where that disk is gone */
	bool failed;	   /* it did not answer a command */
	bool held;	   /* nothing is under way, and nothing is sent */
	bool single;	   /* made by csv_pathmap_create_single() */
};

#define CSV_LANES_MAX 8u

int csv_pathmap_name(const char *volume, unsigned lane, char *ret_name);
/* device: the first path to use. -EEXIST: there is such a map. */
int csv_pathmap_create(const char *volume, unsigned lane, const char *device);
/* The same for a LUN without path failover: the map only holds I/O during an outage. */
int csv_pathmap_create_single(const char *volume, const char *device);
/* -ENXIO: there is none, or it was put down. */
int csv_pathmap_look(const char *volume, unsigned lane, struct csv_pathmap *ret_map);
/* Waits until every command under way has ended, answered or not; from then on none is sent. */
int csv_pathmap_hold(const char *volume, unsigned lane);
/* Sends all that was held back through device, the same path or another. -EBUSY: it is not held. */
int csv_pathmap_use(const char *volume, unsigned lane, const char *device);
/* Sends all that was held back through the path that the lane has. */
int csv_pathmap_resume(const char *volume, unsigned lane);
/*
 * Ends the hold of all lanes.  fenced: their paths were fenced, and all go on by device (-EBUSY: one
 * is not held).  Otherwise each keeps its path.
 */
int csv_pathmap_continue(const char *volume, const struct csv_pathmap *lanes, unsigned count,
			 const char *device, bool fenced);
/* A lane that was put down continues on device; a held one continues on the path that it has. */
int csv_pathmap_revive(const char *volume, unsigned lane, const char *device);
/* Takes the size that the path in use has now.  -EAGAIN: it does not answer, or nothing is sent just now. */
int csv_pathmap_resize(const char *volume, unsigned lane);
/* The path in use answers again: sends what was held back. */
int csv_pathmap_retry(const char *volume, unsigned lane);
/* The kernel removes the map when its last user has closed it. */
int csv_pathmap_remove_deferred(const char *volume, unsigned lane);

/* ---- spreadmap_dm.c: "hf-VOLUME-spread" sends requests to the lanes in turn ---- */
#define CSV_SPREAD_UUID "spread-"

void csv_spreadmap_name(const char *volume, char *ret_name);
/* Creates the device, or gives it a new table with the lanes' current size. */
int csv_spreadmap_load(const char *volume, unsigned lanes);
/* Before the lanes are put down: a request that fails on one lane is not repeated on another. */
int csv_spreadmap_close(const char *volume, unsigned lanes);

/* ---- leasemap_dm.c: where sanlock keeps its leases ---- */
#define CSV_LEASE_STEP (1u << 20) /* bytes from one lease to the next, as sanlock lays them out */

/* How many VMs' leases a LUN with such logical blocks has room for. */
unsigned csv_leasemap_count(uint32_t block_bytes);
/*
 * "hf-VOLUME-lease" over device, which is the LUN or csv_pathmap_create()'s device: the lockspace at 0, lease n
 * at (n + 1) * CSV_LEASE_STEP.  One that is there is replaced, or -EBUSY.
 */
int csv_leasemap_create(const char *volume, const char *device, dev_t *ret_dev);
int csv_leasemap_remove(const char *volume);

#endif
