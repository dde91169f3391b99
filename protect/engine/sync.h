/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes a copy equal to a VM's disks, and keeps it so. It does no I/O and trusts neither side.
 *
 *   BEGIN    asks the feed for a cut, from which on the guest's writes are passed to the copy
 *   QUERY    asks what has changed since the copy's position; without one, everything has
 *   COPY     compares those blocks by hashes, and writes the ones that differ
 *   STREAM   no write was lost since BEGIN, so the copy is consistent at each cut
 *
 * After a lost write the pass is completed, and the next one begins. Discarded ranges have no
 * defined contents: they are copied during STREAM, and only hold the position back.
 *
 * A changed CD may be copied during STREAM too. Until it is complete, the cuts' positions have no
 * `constants`. An added disk cannot wait: the guest may already keep a part of its data there.
 */
#ifndef PROTECT_SYNC_H
#define PROTECT_SYNC_H

#include "protect/engine/ranges.h"

#define PR_SYNC_WINDOW 512u

enum pr_sync_phase { PR_SYNC_IDLE, PR_SYNC_BEGIN, PR_SYNC_QUERY, PR_SYNC_COPY, PR_SYNC_STREAM };

struct pr_sync {
	/* Set by the caller. A COMMIT has the time of its cut as len. */
	int (*to_feed)(struct pr_sync *s, const struct cl_record *record);
	int (*to_copy)(struct pr_sync *s, const struct cl_record *record);
	unsigned throttle_after; /* so many passes; 0: the guest never waits */
	bool defers_cds; /* the copy knows pr_cd_is_incomplete(); set before pr_sync_init() */
	/* A paused guest's vmm serves no reads, and a cut would wait for them. */
	bool defers_discards;
	/*
	 * Not 0: nothing is compared. The copy gets READ records of whole, aligned chunks of this
	 * size, and WRITE records only from the guest. Divides CL_RECORD_MAX.
	 */
	uint32_t grain;
	uint64_t seed;
	struct pr_ranges todo;

	struct pr_sync_disk {
		uint32_t key;
		uint64_t size;
		bool constant;
	} disks[CL_TRACK_DISKS];
	unsigned n_disks, passes, query_disk;
	enum pr_sync_phase phase;
	struct pr_position position;
	uint64_t constants, pass_epoch, query_at, query_end;
	bool streams, cutting;
	bool blank;  /* the copy had only zeros in the range that it has answered last */
	bool sparse; /* the feed has answered the last read with a hole */
	struct pr_ranges discarded;
	struct pr_sync_chunk {
		struct cl_record range;
		uint8_t hashes[PR_HASHES_BYTES];
	} window[PR_SYNC_WINDOW];
	uint64_t asked, hashed, reading, done; /* chunks */
	size_t hash_bytes, reading_bytes;
	struct cl_record audit; /* len 0: none */
	unsigned audit_cuts;	/* until a difference counts */
	uint64_t read_bytes, written_bytes, commits, repairs;
};

void pr_sync_init(struct pr_sync *s, const json_t *manifest, uint64_t basis, uint64_t resyncs,
		  struct pr_position have);
void pr_sync_free(struct pr_sync *s);
/* Before the first run: the copy itself has changed these ranges, each [key, offset, length]. */
void pr_sync_include(struct pr_sync *s, const json_t *ranges);
int pr_sync_from_feed(struct pr_sync *s, const struct cl_record *record);
/* May be called from to_copy(). */
int pr_sync_hashes(struct pr_sync *s, const struct cl_record *answer);
/* After each input. */
int pr_sync_run(struct pr_sync *s);
bool pr_sync_may_cut(const struct pr_sync *s);
/* No write is lost, and nothing is being compared. */
bool pr_sync_only_streams(const struct pr_sync *s);
int pr_sync_cut(struct pr_sync *s);
/* Sends the position, from which an interrupted pass continues. */
int pr_sync_save(struct pr_sync *s);
/* If nothing else is due, compares len bytes although they should be equal. `at` wraps around. */
void pr_sync_audit(struct pr_sync *s, uint64_t at, uint64_t len);
uint64_t pr_sync_size(const struct pr_sync *s);
/* The cut with that position came while the disk may still have been copied. */
bool pr_cd_is_incomplete(const json_t *disk, struct pr_position position);

#endif
