/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A replica on the receiver's volume (docs/formats/replica.md).
 *
 * Writes go to the journal, and a cut is acknowledged when it is stable there. Only whole cuts are
 * applied to the disks, after the old data is stable in the newest point's undo log. The newest cut
 * and every point can therefore be reached after a crash at any moment. Only the first copy, which
 * has nothing to lose, is written directly. After any failure the store must be opened again.
 */
#ifndef PROTECT_STORE_H
#define PROTECT_STORE_H

#include "protect/engine/log.h"
#include "protect/engine/ranges.h"

#define PR_STORE_DISKS		   256u /* with those that only old points have */
#define PR_SEGMENT_SHIFT	   28	/* a journal address is a segment's number and an offset */
#define PR_SEGMENT_OFFSET(address) ((address) & ((1u << PR_SEGMENT_SHIFT) - 1))

struct pr_store {
	/* Set by the caller. */
	struct pr_dir *dir;
	uint64_t now_ms, history_ms; /* wall clock */
	bool frozen;		     /* a test failover reads the disks and points */

	json_t *state, *points;			 /* the second is part of the first */
	struct pr_image *images[PR_STORE_DISKS]; /* by place in the state's disks */
	/* The end of the journal: */
	struct pr_log journal;
	json_t *manifest;
	struct pr_position position;
	uint64_t committed, time_ms; /* of the newest cut; time 0: there is none */
	uint64_t synced, unchecked_bytes;
	struct pr_ranges open,
		pending; /* written after the newest cut; and before, but not applied */
	uint64_t redone; /* an interrupted step may have applied the journal up to here */
	bool damaged;
	/* The newest point, and the one that absorbs its successor: */
	struct pr_log undo, merged;
	struct pr_ranges saved, covered;
	uint64_t merge_id, scanned, victim_at;
};

/* state.c. The stored state alone, or NULL in *ret_state if there is none. */
int pr_store_state_read(struct pr_dir *dir, json_t **ret_state);
int pr_store_save(struct pr_store *s);
/* The replica has never had a recovery point, and all its files are its own. */
bool pr_state_is_disposable(const json_t *state);
int pr_store_image(struct pr_store *s, uint32_t key, struct pr_image **ret_image);
int pr_store_write(struct pr_store *s, const struct cl_record *write);
int pr_store_flush(struct pr_store *s);
int pr_store_images_close(struct pr_store *s);
/* Grows the disks to the manifest's sizes. */
int pr_store_resize(struct pr_store *s, const json_t *manifest);
/* Makes the cut the state of the disks. */
void pr_store_cut_note(struct pr_store *s, const struct cl_record *commit);

/* points.c */
int pr_points_open(struct pr_store *s);
bool pr_point_is_due(const struct pr_store *s, const struct cl_record *commit, bool written);
int pr_point_add(struct pr_store *s);
int pr_points_preserve(struct pr_store *s, const struct cl_record *write);
int pr_points_sync(struct pr_store *s);
/* The oldest ones. The state's "dropped" counts those that the history still covers. */
int pr_points_drop(struct pr_store *s, size_t count);
/* 1: a step was done; 0: nothing is due. */
int pr_points_thin(struct pr_store *s);
/* A new reference: manifest, position, time_ms and application, as the state had them. */
int pr_point_read(struct pr_store *s, size_t index, json_t **ret_point);
/* The writes that take the disks back to that point. */
int pr_point_rewind(struct pr_store *s, size_t index,
		    int (*write)(void *arg, const struct cl_record *record), void *arg);

/* apply.c. One bounded step; returns as pr_points_thin(). eager: also for a short journal. */
int pr_store_work(struct pr_store *s, bool eager);
/* Applies every cut. */
int pr_store_drain(struct pr_store *s);
/* What pr_store_work() can apply; and the same, even while the store is frozen. */
uint64_t pr_store_backlog(const struct pr_store *s);
uint64_t pr_store_unapplied(const struct pr_store *s);

/* store.c. first: members of the state of a store that has none yet, or NULL. */
int pr_store_open(struct pr_store *s, json_t *first);
void pr_store_close(struct pr_store *s);
/* A record of the sender. ret_answer has kind 0 if there is none; it is valid until the next call.
 */
int pr_store_take(struct pr_store *s, const struct cl_record *record, struct cl_record *ret_answer);
/* For pr_sync_include(): what a standby has changed itself, and what a shrink has cut off. */
json_t *pr_store_unknown(const struct pr_store *s);
/*
 * After -ENOSPC: drops what is no cut yet, and then another replica's first copy or else the
 * points. Never the newest cut.
 */
void pr_store_shed(struct pr_store *s);

#endif
