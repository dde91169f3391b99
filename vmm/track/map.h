/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The change map of a running VM (common/track/layout.h), in memory and in its file.
 *
 * A block is hot in the file before the guest writes to it. It cools only after a flush of the
 * disks, because a crash can also undo a write that a reader has seen.
 * The file is therefore valid at any moment, and a stop or migration needs to write nothing.
 * dev_lock is held; I/O begins only in vmm_map_sweep() and vmm_map_run().
 */
#ifndef VMM_TRACK_MAP_H
#define VMM_TRACK_MAP_H

#include <sys/queue.h>

#include "common/track/layout.h"
#include "vmm/disks/disk.h"
#include "vmm/track/heat.h"

#define VMM_MAP_GROUP  256u /* pages in one read */
#define VMM_MAP_BEYOND 32768u

enum vmm_map_state {
	VMM_MAP_MEMORY, /* no file is valid */
	VMM_MAP_OPENING,
	VMM_MAP_FILLING, /* a new file; its header is written last */
	VMM_MAP_STORED,
	VMM_MAP_FAILING, /* after an I/O error, until the header is erased */
};

struct vmm_map_page;

struct vmm_map {
	struct vmm_disk **disks;       /* the VM's; borrowed */
	uint32_t keys[CL_TRACK_DISKS]; /* by disk number; 0: not tracked */
	struct vmm_disk *file;	       /* borrowed */
	enum vmm_map_state state;
	struct cl_track_header header; /* id 0: nothing is tracked */
	uint32_t epoch, stored_ceiling;
	struct vmm_map_page **pages;
	LIST_HEAD(vmm_map_pages, vmm_map_page) dirty;
	bool unloaded[CL_TRACK_PAGES_MAX / VMM_MAP_GROUP];
	unsigned groups_left, group_wanted, unfilled;
	bool header_dirty, serial_busy, erase_failed;
	bool flushed; /* writes from before the map are stable */
	bool sweeping, sweep_failed;
	unsigned flushes, in_flight;
	uint64_t sweep_ms, written_blocks; /* since the last sweep */
	enum vmm_heat_mode mode;
	/*
	 * A disk that the map has covered can grow only in this process, which therefore sees each
	 * write to the new space. Those pages are noted here, several to a bit, until the next
	 * move.
	 */
	bool was_covered[CL_TRACK_DISKS];
	uint8_t beyond[VMM_MAP_BEYOND / 8];
};

/* Loads the map that an earlier vmm has left. */
void vmm_map_open(struct vmm_map *m, struct vmm_disk *file);
/*
 * Lays the map out for these keys in a file of zeros, or only in memory. Keeps the history if it
 * can, and otherwise takes `id`. The map is loaded, and no I/O is in flight.
 */
void vmm_map_move(struct vmm_map *m, struct vmm_disk *file, const uint32_t *keys, uint64_t id);
void vmm_map_free(struct vmm_map *m);
void vmm_map_forget(struct vmm_map *m, unsigned disk);
bool vmm_map_loaded(const struct vmm_map *m);
bool vmm_map_covers(const struct vmm_map *m, unsigned disk, uint32_t key);
/* 0: the write may begin; -EAGAIN; -EIO: the file can be neither updated nor invalidated. */
int vmm_map_intend(struct vmm_map *m, unsigned disk, uint64_t offset, uint64_t len);
void vmm_map_stamp(struct vmm_map *m, unsigned disk, uint64_t offset, uint64_t len);
/* Begins and returns the next epoch; 0: not yet. */
uint32_t vmm_map_cut(struct vmm_map *m);
uint64_t vmm_map_changes(struct vmm_map *m, unsigned disk, uint64_t since, uint64_t offset,
			 struct cl_writer *w);
/* True: a sweep has begun, and the caller repeats vmm_map_intend() for the writes in flight. */
bool vmm_map_sweep(struct vmm_map *m, uint64_t now_ms, bool migrating);
void vmm_map_run(struct vmm_map *m);

/* Zeroed, or aligned for direct I/O. The vmm's cgroup ends it long before these can fail. */
void *vmm_track_alloc(size_t bytes);
void *vmm_track_buffer(size_t bytes);

#endif
