/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Notes: small encrypted files in which upkeep leaves facts for other processes
 * (docs/formats/repository.md#notes). restic ignores them, and no restore needs one.
 */
#ifndef PROTECT_UPKEEP_NOTES_H
#define PROTECT_UPKEEP_NOTES_H

#include "protect/upkeep/sets.h"

/* What a note says about objects. Only a release can be taken back. */
enum pr_fate {
	PR_RETIRED = 1u << 0,  /* a pack that no new backup may rely on */
	PR_DAMAGED = 1u << 1,  /* likewise, because a verification has found a fault */
	PR_RELEASED = 1u << 2, /* not needed; waits for the end of its object lock */
};

struct pr_notes {
	struct pr_id_map fates;
	struct pr_ids fate_files, release_files, unreadable;
	json_t *records; /* the other notes, by the names of their files */
};

#define PR_NOTES_AUTO __attribute__((cleanup(pr_notes_clear))) struct pr_notes
void pr_notes_clear(struct pr_notes *notes);
/* Replaces *notes, which starts zeroed. */
int pr_notes_read(struct pr_repo *repo, struct pr_notes *notes);
/* Takes in the contents of one file. */
void pr_notes_take(struct pr_notes *notes, const struct pr_id *file, json_t *note);

unsigned pr_fate_of(const struct pr_notes *notes, const struct pr_id *id);
/* For pr_index_filter(). */
bool pr_notes_allow_pack(void *notes, const struct pr_id *pack);
int pr_fate_record(struct pr_repo *repo, enum pr_fate fate, const struct pr_ids *objects);
/* Removes the unreadable notes, and those whose objects are all gone. */
int pr_notes_tidy(struct pr_repo *repo, const struct pr_notes *notes);

/* The newest record of that subject, or NULL. */
json_t *pr_notes_record(const struct pr_notes *notes, const char *subject);
/* Writes the record, and then removes its predecessors. record NULL: only removes. */
int pr_notes_replace(struct pr_repo *repo, struct pr_notes *notes, const char *subject,
		     json_t *record);

/* The target has answered, and the data is bad or missing. */
static inline bool pr_is_damage(int rc)
{
	return rc == -EBADMSG || pr_backend_error_is_damage(rc);
}

static inline bool pr_is_unwritable(int rc)
{
	return rc == -EROFS || rc == -EACCES || rc == -ENOSPC;
}

#endif
