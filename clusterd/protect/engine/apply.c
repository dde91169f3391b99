/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Applies the journal's cuts to the disks, in steps that can be repeated. See store.h. */
#include "clusterd/protect/engine/store.h"

#define STEP_BYTES   (PR_LOG_BUFFER - CL_RECORD_MAX - CL_RECORD_HEAD) /* what one read holds */
#define STEP_RECORDS 1024u
#define DELAY_MS     5000u

uint64_t pr_store_backlog(const struct pr_store *s)
{
	return s->frozen ? 0 : s->committed - pr_number(s->state, "applied");
}

/* Saves the data that the step overwrites, and leaves the log at the step's end. */
static int step_prepare(struct pr_store *s, struct pr_log *log, bool *ret_point)
{
	const uint64_t end =
		MIN(log->at + STEP_BYTES, s->committed - (log->number << PR_SEGMENT_SHIFT));
	struct cl_record record = { 0 };
	int rc = 0;

	for (unsigned n = 0; rc == 0 && n < STEP_RECORDS && log->at < end && !*ret_point &&
			     record.kind != CL_RECORD_NEXT;
	     n++) {
		rc = pr_log_expect(log, &record);
		if (rc == 0 && record.kind == CL_RECORD_MANIFEST) {
			json_auto_t *manifest =
				json_loadb(record.payload, record.payload_bytes, 0, NULL);

			rc = pr_store_resize(s, manifest);
		}
		if (rc == 0 && record.kind == CL_RECORD_WRITE)
			rc = pr_points_preserve(s, &record);
		*ret_point = record.kind == CL_RECORD_COMMIT &&
			     (log->number << PR_SEGMENT_SHIFT | log->at) >= s->redone &&
			     pr_point_is_due(s, &record, s->saved.blocks);
	}
	return rc < 0 ? rc : pr_points_sync(s);
}

static int step_write(struct pr_store *s, struct pr_log *log, uint64_t from, uint64_t *ret_applied)
{
	const uint64_t end = log->at;
	struct cl_record record = { 0 };
	int rc = 0;

	for (log->at = from; rc == 0 && log->at < end && (rc = pr_log_expect(log, &record)) == 0;)
		if (record.kind == CL_RECORD_WRITE)
			rc = pr_store_write(s, &record);
		else if (record.kind == CL_RECORD_COMMIT)
			pr_store_cut_note(s, &record);
		else if (record.kind == CL_RECORD_MANIFEST)
			json_object_set_new(
				s->state, "manifest",
				json_loadb(record.payload, record.payload_bytes, 0, NULL));
	*ret_applied = record.kind == CL_RECORD_NEXT ? (log->number + 1) << PR_SEGMENT_SHIFT
						     : log->number << PR_SEGMENT_SHIFT | end;
	return rc < 0 || CL_MUTANT(654) ? rc : pr_store_flush(s);
}

static int step(struct pr_store *s)
{
	uint64_t applied = pr_number(s->state, "applied");
	const uint64_t from = PR_SEGMENT_OFFSET(applied);
	PR_LOG_AUTO log = { 0 };
	bool point = false;
	int rc;

	pr_log_open(&log, s->dir, "journal", applied >> PR_SEGMENT_SHIFT, from);
	rc = step_prepare(s, &log, &point);
	if (rc == 0 && pr_number(s->state, "needed") < applied + (log.at - from)) {
		pr_set(s->state, "needed",
		       s->committed); /* the disks are inconsistent before that cut */
		rc = pr_store_save(s);
	}
	rc = rc < 0 ? rc : step_write(s, &log, from, &applied);
	rc = rc < 0 || !point ? rc : pr_point_add(s);
	if (rc < 0)
		return rc;
	pr_set(s->state, "applied", applied);
	if (applied == s->committed)
		pr_ranges_clear(&s->pending);
	rc = pr_store_save(s);
	if (rc == 0 && applied >> PR_SEGMENT_SHIFT != log.number)
		pr_file_remove(s->dir, log.name);
	return rc;
}

/* A detached disk stays while a point has it. */
static int disks_prune(struct pr_store *s)
{
	json_t *disk;

	for (size_t i = 0; (disk = pr_disk_at(s->state, i)); i++) {
		json_auto_t *removed = json_incref(disk);
		int rc;

		if (pr_get(disk, "least"))
			json_object_set(
				disk, "least",
				pr_get(pr_disk_keyed(s->manifest, pr_number(disk, "key")), "size"));
		if (!pr_flag(disk, "own") || pr_disk_keyed(s->manifest, pr_number(disk, "key")))
			continue;
		if (!pr_get(disk, "gone"))
			pr_set(disk, "gone", pr_number(s->state, "last_point"));
		if (pr_number(json_array_get(s->points, 0), "id") <= pr_number(disk, "gone"))
			continue;
		rc = pr_store_images_close(s);
		json_array_remove(pr_get(s->state, "disks"), i);
		rc = rc < 0 ? rc : pr_store_save(s);
		if (rc == 0)
			pr_disk_remove(removed);
		return rc;
	}
	return 0;
}

int pr_store_work(struct pr_store *s, bool eager)
{
	const uint64_t backlog = pr_store_backlog(s);
	const int thinned = eager || s->frozen ? 0 : pr_points_thin(s);
	int rc;

	if (thinned < 0 || !backlog ||
	    (!eager && backlog < STEP_BYTES &&
	     s->now_ms - pr_number(s->state, "time_ms") < DELAY_MS))
		return thinned;
	rc = step(s);
	if (rc == 0 && s->manifest && !pr_store_backlog(s) &&
	    s->committed == (s->journal.number << PR_SEGMENT_SHIFT | s->journal.at))
		rc = disks_prune(s);
	return rc < 0 ? rc : 1;
}

int pr_store_drain(struct pr_store *s)
{
	int rc;

	while ((rc = pr_store_work(s, true)) > 0)
		;
	return rc;
}
