/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Who waits for whom. Everybody writes a lock first and looks for the others afterwards. */
#include "protect/upkeep/lock_file.h"
#include "protect/upkeep/upkeep.h"

#define WRITE_PATIENCE_MS (10 * PR_MINUTE_MS)

/* Longer with each try, and uneven, so that two prunes do not keep meeting. */
static void back_off(uint64_t waited_ms)
{
	const uint64_t pause_ms = MIN(200 + waited_ms / 4, PR_MINUTE_MS);

	pr_runtime_sleep(pause_ms + pr_runtime_random() % pause_ms);
}

static const struct pr_holder *conflict_find(const struct pr_holders *others,
					     enum pr_lock_role role)
{
	for (size_t i = 0; i < others->count; i++) {
		const struct pr_holder *other = &others->list[i];

		if (other->role == PR_LOCK_FOREIGN
			    ? role == PR_LOCK_PRUNE || (other->exclusive && !CL_MUTANT(776))
			    : role == PR_LOCK_PRUNE && other->role == PR_LOCK_PRUNE)
			return other;
	}
	return NULL;
}

static int conflict_report(const struct pr_holder *other)
{
	if (other->role == PR_LOCK_PRUNE)
		return pr_fail(-EBUSY, "host %s is already pruning the repository", other->host);
	return pr_fail(
		-EBUSY,
		"restic on host %s has locked the repository; if that program has ended, run "
		"`restic unlock`",
		other->host);
}

int pr_lock_acquire(struct pr_repo *repo, enum pr_lock_role role, uint64_t patience_ms,
		    struct pr_lock **ret_lock)
{
	const uint64_t start_ms = pr_runtime_ms();

	for (;;) {
		PR_HOLDERS_AUTO others = { 0 };
		PR_LOCK_AUTO *lock = NULL;
		const struct pr_holder *other;
		int rc = pr_lock_create(repo, role, NULL, &lock);

		rc = rc < 0 ? rc : pr_lock_others(lock, &others);
		if (rc < 0)
			return rc;
		other = conflict_find(&others, role);
		if (!other) {
			*ret_lock = cl_steal_ptr(lock);
			return 0;
		}
		if (other->stale || pr_runtime_ms() - start_ms >= patience_ms)
			return conflict_report(other);
		pr_lock_release(&lock);
		back_off(pr_runtime_ms() - start_ms);
	}
}

static bool writer_remains(const struct pr_holders *before, const struct pr_holders *now)
{
	for (size_t i = 0; i < before->count; i++)
		for (size_t j = 0; j < now->count; j++) {
			const struct pr_holder *a = &before->list[i], *b = &now->list[j];

			if (a->role == PR_LOCK_WRITE && b->role == PR_LOCK_WRITE &&
			    (a->id == b->id || !a->id || !b->id))
				return true;
		}
	return false;
}

int pr_lock_writers_outlast(struct pr_lock *lock, uint64_t patience_ms)
{
	const uint64_t start_ms = pr_runtime_ms();
	PR_HOLDERS_AUTO before = { 0 }, later = { 0 };
	int rc = pr_lock_others(lock, &before);

	for (const struct pr_holders *now = &before; rc == 0 && writer_remains(&before, now);
	     now = &later) {
		if (pr_runtime_ms() - start_ms >= patience_ms)
			return 0;
		back_off(pr_runtime_ms() - start_ms);
		rc = pr_lock_others(lock, &later);
	}
	return rc < 0 ? rc : 1;
}

int pr_lock_write(struct pr_repo *repo, struct pr_lock **ret_lock)
{
	PR_LOCK_AUTO *lock = NULL;
	int rc = pr_lock_acquire(repo, PR_LOCK_WRITE, WRITE_PATIENCE_MS, &lock);

	rc = rc < 0 ? rc : pr_lock_begin(lock);
	if (rc == 0)
		*ret_lock = cl_steal_ptr(lock);
	return rc;
}

/* A prune that removes this lock after the check lists the snapshots later still. */
int pr_lock_snapshot_confirm(struct pr_lock *lock, const struct pr_id *snapshot)
{
	const int rc = CL_MUTANT(777) ? 0 : pr_lock_confirm(lock);
	char error[sizeof(pr_error)];

	if (rc == 0)
		return 0;
	memcpy(error, pr_error, sizeof(error));
	(void)pr_snapshot_forget(pr_lock_repo(lock), snapshot);
	return pr_fail(rc, "%s", error);
}

int pr_lock_commit(struct pr_lock *lock, const struct pr_id *snapshot)
{
	const int rc = pr_lock_snapshot_confirm(lock, snapshot);

	return rc < 0 ? rc : pr_object_lock_cover(pr_lock_repo(lock));
}

struct pr_lock *pr_lock_read(struct pr_repo *repo, const struct pr_id *tree)
{
	struct pr_lock *lock = NULL;

	(void)pr_lock_create(repo, PR_LOCK_READ, tree, &lock);
	return lock;
}
