/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Applies the journal's cuts to the disks, in steps that can be repeated. See store.h. */
#include "protect/engine/store.h"

#ifdef HF_MUTANTS
#define STEP_BYTES 30000u
#else
#define STEP_BYTES (PR_LOG_BUFFER - CL_RECORD_MAX - CL_RECORD_HEAD) /* what one read holds */
#endif
#define STEP_RECORDS 1024u
#define DELAY_MS     5000u

struct step_end {
	uint64_t needed; /* an address within the last cut that the step touches */
	bool whole;	 /* the step completes that cut */
	bool point;
};

uint64_t pr_store_unapplied(const struct pr_store *s)
{
	return s->committed - pr_number(s->state, "applied");
}

uint64_t pr_store_backlog(const struct pr_store *s)
{
	return s->frozen ? 0 : pr_store_unapplied(s);
}

/* Saves the data that the step overwrites, and leaves the log at the step's end. */
static int step_prepare(struct pr_store *s, struct pr_log *log, struct step_end *last)
{
	const uint64_t end =
		MIN(log->at + STEP_BYTES, s->committed - (log->number << PR_SEGMENT_SHIFT));
	struct cl_record record = { 0 };
	int rc = 0;

	for (unsigned n = 0; rc == 0 && n < STEP_RECORDS && log->at < end && !last->point &&
			     record.kind != CL_RECORD_NEXT;
	     n++) {
		if (!n || last->whole)
			last->needed = (log->number << PR_SEGMENT_SHIFT | log->at) + 1;
		rc = pr_log_expect(log, &record);
		if (rc == 0 && record.kind == CL_RECORD_MANIFEST) {
			json_auto_t *manifest =
				json_loadb(record.payload, record.payload_bytes, 0, NULL);

			rc = pr_store_resize(s, manifest);
		}
		if (rc == 0 && record.kind == CL_RECORD_WRITE)
			rc = pr_points_preserve(s, &record);
		last->whole = record.kind == CL_RECORD_COMMIT;
		last->point = last->whole &&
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
	struct step_end last = { 0 };
	int rc;

	pr_log_open(&log, s->dir, "journal", applied >> PR_SEGMENT_SHIFT, from);
	rc = step_prepare(s, &log, &last);
	if (rc == 0 && pr_number(s->state, "needed") < last.needed) {
		pr_set(s->state, "needed", CL_MUTANT(666) ? s->committed : last.needed);
		rc = pr_store_save(s);
	}
	rc = rc < 0 ? rc : step_write(s, &log, from, &applied);
	rc = rc < 0 || !last.point ? rc : pr_point_add(s);
	if (rc < 0)
		return rc;
	pr_set(s->state, "applied", applied);
	if (!last.whole && pr_number(s->state, "needed") <= applied && !CL_MUTANT(667))
		pr_set(s->state, "needed", applied + 1);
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

/* Disks with half a cut depend on the journal, so a short remainder is not left for later. */
static bool has_remainder(const struct pr_store *s)
{
	const uint64_t backlog = pr_store_backlog(s);

	return backlog && backlog < STEP_BYTES &&
	       pr_number(s->state, "needed") > pr_number(s->state, "applied") && !CL_MUTANT(668);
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
	do
		rc = step(s);
	while (rc == 0 && has_remainder(s));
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
