/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Maintenance of a repository (docs/design/backup.md). Each call takes the locks that it needs, so
 * the caller must hold no write lock. Each can be interrupted anywhere, and repeated.
 */
#ifndef PROTECT_UPKEEP_H
#define PROTECT_UPKEEP_H

#include "protect/upkeep/lock.h"

/* ---- forget.c; these need no lock ----------------------------------------------------------- */

/*
 * 0: the snapshot is removed. 1: object lock retains the snapshot. Its lock is no longer extended,
 * and the first prune after the lock's end removes the snapshot. Skip those that are "expiring".
 */
int pr_snapshot_forget(struct pr_repo *repo, const struct pr_id *id);
/* Takes back each deletion that object lock has deferred, in case an intruder ordered it. */
int pr_deletions_cancel(struct pr_repo *repo);
/* A new object, by snapshot ID: "expiring" if forgotten; "problem" if verified as damaged. */
int pr_snapshot_states(struct pr_repo *repo, json_t **ret_states);

/* ---- collect.c ------------------------------------------------------------------------------ */

struct pr_prune_options {
	uint64_t patience_ms;  /* for another prune, and for backups that began earlier */
	uint64_t spare_ms;     /* younger packs stay, so that an interrupted backup can continue */
	uint64_t repack_bytes; /* the most that is rewritten to free space; 0: the default */
	unsigned unused_percent; /* of the repository may stay unused */
};

struct pr_prune_result {
	uint64_t freed_bytes, stored_bytes, repacked_bytes;
	uint64_t waiting_bytes; /* a later prune frees these: backups run, or object lock applies */
};

/* Frees what no snapshot needs. -EBADMSG: a snapshot or tree is unreadable; no pack was deleted. */
int pr_prune(struct pr_repo *repo, const struct pr_prune_options *options,
	     struct pr_prune_result *ret_result);

/* ---- object_lock.c -------------------------------------------------------------------------- */

/* Afterwards all that backups need is retained for the backend's period, if there is one. */
int pr_object_lock_cover(struct pr_repo *repo);
/* Likewise, and does the work of the next two days. */
int pr_object_lock_advance(struct pr_repo *repo);
/* Likewise, with a request for every object: trusts no record of earlier calls. */
int pr_object_lock_renew(struct pr_repo *repo);

/* ---- scrub.c -------------------------------------------------------------------------------- */

typedef bool pr_select_fn(void *arg, const struct pr_snapshot *snapshot);

struct pr_verify_options {
	pr_select_fn *select; /* NULL: the whole repository */
	void *arg;
	const char *scope; /* names the selection, so that an interrupted run is continued */
	uint64_t fresh_ms; /* after a complete run as recent as this, reads only known damage */
};

struct pr_verify_result {
	uint64_t snapshots, read_bytes;
	bool resumed, skipped;	/* skipped: because of fresh_ms */
	uint64_t damaged_packs; /* that no prune has removed yet, also from earlier runs */
	uint64_t faults;  /* damaged or missing files, whether or not a backup has lost data */
	char fault[256];  /* the first of them */
	json_t *problems; /* a line for each damaged snapshot, by its ID; the caller frees it */
};

/* Damage is a result. A failure means that the repository could not be checked. */
int pr_verify(struct pr_repo *repo, const struct pr_verify_options *options,
	      struct pr_verify_result *ret_result);

/* ---- duplicate.c ---------------------------------------------------------------------------- */

struct pr_copy_result {
	uint64_t copied, present, damaged; /* snapshots */
	uint64_t sent_bytes;
};

/* Copies the selected snapshots, newest first. -EBADMSG: all but the damaged ones were copied. */
int pr_snapshots_copy(struct pr_repo *from, struct pr_repo *to, pr_select_fn *select, void *arg,
		      struct pr_copy_result *ret_result);

#endif
