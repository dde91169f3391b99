/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What one reader gets of a VM's disks: answers to its requests and the guest's writes, in one
 * queue. A write enters the queue when it completes, a read when it begins, and a cut waits for
 * earlier reads. Applying the records in order therefore gives the disks as they were at each cut.
 * If the queue is full, the reader gets LOST and catches up from the map. dev_lock is held.
 */
#ifndef VMM_TRACK_FEED_H
#define VMM_TRACK_FEED_H

#include "common/track/record.h"
#include "vmm/track/map.h"

#define VMM_FEED_BYTES (32u << 20)

/* The data of one request, shared by the queues. */
struct vmm_feed_data {
	unsigned refs;
	uint8_t *bytes;
};

struct vmm_feed_entry;

struct vmm_feed {
	struct vmm_map *map; /* NULL: the feed is unused */
	uint64_t map_id;
	uint32_t keys[CL_TRACK_DISKS]; /* by disk number, as the next */
	uint64_t sizes[CL_TRACK_DISKS];
	enum cl_cut_mode mode;
	bool streams; /* every write since the last cut of a new mode was queued */
	bool broken;  /* the owner closes the feed */
	struct vmm_feed_entry *first, *last;
	size_t limit_bytes, write_bytes, answer_bytes, sent_bytes;
	unsigned reads;
	uint64_t progress_ms;
};

struct vmm_feed_data *vmm_feed_data_new(size_t len_bytes);
void vmm_feed_data_put(struct vmm_feed_data *data);

void vmm_feed_open(struct vmm_feed *f, struct vmm_map *map, const uint32_t *keys);
/* False: reads are still in flight. */
bool vmm_feed_close(struct vmm_feed *f);
/* False: ask again later. copied: every write in flight has a private copy of its data. */
bool vmm_feed_request(struct vmm_feed *f, const struct cl_record *request, bool may_read,
		      bool copied, uint64_t now_ms);
void vmm_feed_written(struct vmm_feed *f, unsigned disk, const struct vmm_disk_req *req,
		      struct vmm_feed_data *data, int res);
/* The bytes that are ready for the reader. Returns how many of iov are set. */
unsigned vmm_feed_output(const struct vmm_feed *f, struct iovec *iov, unsigned cap);
void vmm_feed_sent(struct vmm_feed *f, size_t len_bytes, uint64_t now_ms);

#endif
