/* SPDX-License-Identifier: GPL-2.0-or-later */
/* No later backup has an older one's manifest.json, but its snapshot has the same text. */
#include "protect/upkeep/lock.h"
#include "protect/upkeep/survey.h"

struct restoration {
	struct pr_survey *survey;
	struct pr_lock *lock; /* taken for the first manifest */
};

static int manifest_restore(void *arg, const struct pr_snapshot *snapshot)
{
	struct restoration *r = arg;
	struct pr_repo *repo = r->survey->repo;
	const size_t len = strlen(snapshot->manifest);
	struct pr_id id;
	int rc;

	pr_sha256(snapshot->manifest, len, &id);
	if (pr_needs_copies(&r->survey->needs, PR_BLOB_DATA, &id) != 0)
		return 0;
	rc = r->lock ? 0 : pr_lock_write(repo, &r->lock);
	return rc < 0 ? rc : pr_blob_save(repo, PR_BLOB_DATA, snapshot->manifest, len, &id);
}

int pr_manifests_restore(struct pr_survey *s)
{
	struct restoration r = { .survey = s };
	int rc = pr_snapshots_each(s->repo, manifest_restore, &r);

	rc = rc < 0 ? rc : pr_repo_flush(s->repo);
	pr_lock_release(&r.lock);
	return pr_is_unwritable(rc) ? 0 : rc;
}
