/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Removes snapshots, and reports what the notes say about the others. */
#include "protect/upkeep/notes.h"
#include "protect/upkeep/upkeep.h"

int pr_snapshot_forget(struct pr_repo *repo, const struct pr_id *id)
{
	struct pr_id snapshot = *id;
	int rc = pr_backend_remove(pr_repo_backend(repo), PR_OBJECT_SNAPSHOT, pr_id_text(id));

	if (rc != -EBUSY)
		return rc;
	/* Reading all notes to avoid a second one would cost more than that note does. */
	rc = pr_fate_record(repo, PR_RELEASED, &(struct pr_ids){ &snapshot, 1 });
	return rc < 0 ? rc : 1;
}

/* Retention and the next prune release again what they had released. */
int pr_deletions_cancel(struct pr_repo *repo)
{
	PR_NOTES_AUTO notes = { 0 };
	int rc = pr_notes_read(repo, &notes);

	for (size_t i = 0; rc == 0 && i < notes.release_files.count; i++)
		rc = pr_backend_remove(pr_repo_backend(repo), PR_OBJECT_NOTE,
				       pr_id_text(&notes.release_files.ids[i]));
	return rc < 0 ? rc : pr_object_lock_renew(repo);
}

int pr_snapshot_states(struct pr_repo *repo, json_t **ret_states)
{
	PR_NOTES_AUTO notes = { 0 };
	PR_IDS_AUTO snapshots = { 0 };
	int rc = pr_notes_read(repo, &notes);
	const json_t *problems = pr_get(pr_notes_record(&notes, "damage"), "snapshots");

	if (rc == 0 && (problems || notes.fates.count))
		rc = pr_ids_list(repo, PR_OBJECT_SNAPSHOT, &snapshots);
	if (rc < 0)
		return rc;
	*ret_states = json_object();
	for (size_t i = 0; i < snapshots.count; i++) {
		const char *name = pr_id_text(&snapshots.ids[i]);
		const char *problem = json_string_value(pr_get(problems, name));
		const bool expiring = pr_fate_of(&notes, &snapshots.ids[i]) & PR_RELEASED;

		if (problem || expiring)
			json_object_set_new(*ret_states, name,
					    json_pack("{s:s* s:o*}", "problem", problem, "expiring",
						      expiring ? json_true() : NULL));
	}
	return 0;
}
