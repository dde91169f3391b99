/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Locks on a repository (docs/design/backup.md#locks-and-pruning). They are restic's lock files,
 * but no Holdfast lock excludes a backup or a restore, and no safety rule depends on a clock.
 *
 * A backup takes its lock before it reads the index or selects its parent, saves its snapshot, and
 * reports success only after pr_lock_commit(). A thread refreshes the lock, so a lock must not be
 * used across fork(). Failures return -errno and set pr_error.
 */
#ifndef PROTECT_LOCK_H
#define PROTECT_LOCK_H

#include "protect/repository/repository.h"

#define PR_LOCK_AUTO __attribute__((cleanup(pr_lock_release))) struct pr_lock

struct pr_lock;

/*
 * For anything that adds a snapshot. Calls pr_repo_begin(), keeps deduplication away from retired
 * packs. -EBUSY: the restic program has held
 * the repository exclusively for too long.
 */
int pr_lock_write(struct pr_repo *repo, struct pr_lock **ret_lock);
/*
 * Confirms that no prune can have missed the saved snapshot; otherwise removes the snapshot and
 * returns -ESTALE.
 */
int pr_lock_snapshot_confirm(struct pr_lock *lock, const struct pr_id *snapshot);
/* The same, and then extends the object lock of all that the snapshot needs. */
int pr_lock_commit(struct pr_lock *lock, const struct pr_id *snapshot);
/*
 * Keeps everything below `tree`, even if its snapshot is deleted meanwhile. Never waits. NULL if
 * the target accepts no lock, which does not prevent reading.
 */
struct pr_lock *pr_lock_read(struct pr_repo *repo, const struct pr_id *tree);
/* For struct pr_snapshot_draft. -ESTALE: somebody has removed the lock. */
int pr_lock_confirm(void *lock);
/* Before the repository is closed. Keeps pr_error. *lock may be NULL. */
void pr_lock_release(struct pr_lock **lock);

#endif
