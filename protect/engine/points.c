/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Recovery points. A point's undo log has the blocks, as they were at the point, that changed
 * before the next one. Going back reads the logs from the point on; the first copy of a block
 * counts.
 */
#include "protect/engine/store.h"

#define UNDO	   "undo"
#define POINT_MS   10000u
#define POINTS_MAX 2000u
#define MINUTE_MS  60000ull

/* Undo records whose data is being read. */
static struct {
	struct cl_record records[1024];
	uint8_t data[PR_LOG_BUFFER];
	size_t count, bytes;
} unread;

static json_t *point_at(const struct pr_store *s, size_t index)
{
	return json_array_get(s->points, index);
}

static json_t *newest(const struct pr_store *s)
{
	return point_at(s, json_array_size(s->points) - 1);
}

static bool has_expired(const struct pr_store *s, const json_t *point)
{
	return pr_number(point, "time_ms") + s->history_ms < s->now_ms;
}

/*
 * Whether thinning removes a point of that time which follows `before`. A period keeps its first
 * point and its first application-consistent one. It is thinned all at once.
 */
static bool is_surplus(const struct pr_store *s, const json_t *before, uint64_t time_ms,
		       bool application)
{
	static const struct {
		uint64_t age_ms, period_ms;
	} tiers[] = { { 5 * MINUTE_MS, 5 * MINUTE_MS },
		      { 120 * MINUTE_MS, 60 * MINUTE_MS },
		      { 2880 * MINUTE_MS, 1440 * MINUTE_MS } };

	for (size_t i = 0; i < CL_ARRAY_LEN(tiers); i++) {
		const uint64_t period = time_ms / tiers[i].period_ms;

		if ((period + 1) * tiers[i].period_ms + tiers[i].age_ms <= s->now_ms &&
		    pr_number(before, "time_ms") / tiers[i].period_ms == period)
			return !application || pr_flag(before, "application");
	}
	return false;
}

/* The files go first, because the volume may have no room for the state. */
int pr_points_drop(struct pr_store *s, size_t count)
{
	char name[PR_LOG_NAME];

	for (; count && point_at(s, 0); count--) {
		pr_file_remove(s->dir, pr_log_name(UNDO, pr_number(point_at(s, 0), "id"), name));
		if (!has_expired(s, point_at(s, 0)) && !CL_MUTANT(673))
			pr_set(s->state, "dropped", pr_number(s->state, "dropped") + 1);
		json_array_remove(s->points, 0);
	}
	s->merge_id = 0;
	return pr_store_save(s);
}

/* A crash in pr_points_drop() leaves the oldest points listed without their files. */
static int dropped_forget(struct pr_store *s)
{
	char name[PR_LOG_NAME], byte;
	long len = 0;

	while (point_at(s, 1) && !len) {
		len = pr_file_read(s->dir, pr_log_name(UNDO, pr_number(point_at(s, 0), "id"), name),
				   0, &byte, 1);
		len = len ? len : pr_points_drop(s, 1);
	}
	return (int)MIN(len, 0);
}

/* Records beyond the stored length belong to a step that a crash has interrupted. */
int pr_points_open(struct pr_store *s)
{
	const uint64_t id = pr_number(newest(s), "id");
	struct cl_record record;
	int rc;

	unread.count = unread.bytes = 0;
	rc = dropped_forget(s);
	if (rc < 0 || !newest(s))
		return rc;
	pr_log_open(&s->undo, s->dir, UNDO, id, 0);
	while ((rc = pr_log_next(&s->undo, &record)) > 0)
		pr_ranges_add(&s->saved, record.disk, record.offset, record.len);
	if (rc == 0 && s->undo.at < pr_number(newest(s), "bytes")) {
		s->damaged = true;
		return pr_points_drop(s, SIZE_MAX);
	}
	rc = rc < 0 ? rc : pr_log_resume(&s->undo, s->dir, UNDO, id, s->undo.at);
	return rc < 0 ? rc : pr_points_sync(s);
}

/*
 * The difference is large, too, if the clock was set back. An old journal, as after a test
 * failover, gets only the points that thinning would keep.
 */
bool pr_point_is_due(const struct pr_store *s, const struct cl_record *commit, bool written)
{
	if (!newest(s))
		return true;
	if (is_surplus(s, newest(s), commit->len, commit->flags) && !CL_MUTANT(674))
		return false;
	return commit->flags ||
	       (written && commit->len - pr_number(newest(s), "time_ms") >= POINT_MS);
}

static int unread_append(struct pr_store *s)
{
	int rc = CL_MUTANT(659) ? 0 : pr_images_wait();

	for (struct cl_record *undo = unread.records;
	     rc == 0 && undo < unread.records + unread.count; undo++) {
		undo->payload_bytes =
			cl_is_zero(undo->payload, undo->len) ? 0 : (uint32_t)undo->len;
		rc = pr_log_append(&s->undo, undo);
	}
	unread.count = unread.bytes = 0;
	return rc;
}

int pr_points_sync(struct pr_store *s)
{
	int rc = unread_append(s);

	if (rc == 0 && newest(s) && s->undo.at != pr_number(newest(s), "bytes") && !CL_MUTANT(652))
		rc = pr_log_sync(&s->undo);
	if (rc == 0)
		pr_set(newest(s), "bytes", s->undo.at);
	return rc;
}

int pr_point_add(struct pr_store *s)
{
	const uint64_t id = pr_number(s->state, "last_point") + 1;
	json_auto_t *point = json_pack("{s:O s:O}", "time_ms", pr_get(s->state, "time_ms"),
				       "application", pr_get(s->state, "application"));
	json_auto_t *head = json_pack("{s:O s:O}", "manifest", pr_get(s->state, "manifest"),
				      "position", pr_get(s->state, "position"));
	CL_CLEANUP_FREE char *text =
		json_object_update(head, point) < 0 ? NULL : json_dumps(head, JSON_COMPACT);
	int rc;

	if (!text || strlen(text) > CL_RECORD_MAX)
		return pr_fail(-EBADMSG, "the VM's description is too large");
	rc = pr_log_resume(&s->undo, s->dir, UNDO, id, 0);
	rc = rc < 0 ? rc
		    : pr_log_append(&s->undo,
				    &(struct cl_record){ .kind = CL_RECORD_MANIFEST,
							 .payload = text,
							 .payload_bytes = (uint32_t)strlen(text) });
	pr_ranges_clear(&s->saved);
	pr_set(s->state, "last_point", id);
	pr_set(point, "id", id);
	json_array_append(s->points, point);
	return rc < 0 ? rc : pr_points_sync(s);
}

int pr_points_preserve(struct pr_store *s, const struct cl_record *write)
{
	struct cl_record undo = { .kind = CL_RECORD_WRITE,
				  .disk = write->disk,
				  .offset = write->offset / PR_BLOCK * PR_BLOCK };
	struct pr_image *image;
	int rc = pr_store_image(s, write->disk, &image);

	while (rc == 0 && newest(s) &&
	       (undo.len = pr_ranges_claim(&s->saved, undo.disk, &undo.offset,
					   MIN(roundup(write->offset + write->len, PR_BLOCK),
					       pr_image_size(image))))) {
		undo.payload = unread.data + unread.bytes;
		rc = pr_image_read_later(image, undo.offset, unread.data + unread.bytes, undo.len);
		unread.records[unread.count++] = undo;
		unread.bytes += undo.len;
		if (rc == 0 && (unread.count == CL_ARRAY_LEN(unread.records) ||
				unread.bytes + CL_RECORD_MAX > sizeof(unread.data)))
			rc = unread_append(s);
	}
	return rc;
}

/* Passes on the blocks of a point's log that `covered` lacks, from *at until about `until`. */
static int undo_walk(struct pr_store *s, const json_t *point, uint64_t *at, uint64_t until,
		     struct pr_ranges *covered,
		     int (*write)(void *arg, const struct cl_record *record), void *arg)
{
	PR_LOG_AUTO log = { 0 };
	struct cl_record record, part;
	int rc = 0;

	pr_log_open(&log, s->dir, UNDO, pr_number(point, "id"), *at);
	while (rc == 0 && log.at < MIN(until, pr_number(point, "bytes")) &&
	       (rc = pr_log_expect(&log, &record)) == 0)
		for (part = record; rc == 0 && record.kind == CL_RECORD_WRITE &&
				    (part.len = pr_ranges_claim(covered, part.disk, &part.offset,
								record.offset + record.len));) {
			part.payload = record.payload ? (const uint8_t *)record.payload +
								(part.offset - record.offset)
						      : NULL;
			part.payload_bytes = record.payload ? (uint32_t)part.len : 0;
			rc = write ? write(arg, &part) : 0;
		}
	*at = log.at;
	return rc;
}

int pr_point_rewind(struct pr_store *s, size_t index,
		    int (*write)(void *arg, const struct cl_record *record), void *arg)
{
	struct pr_ranges covered = { 0 };
	int rc = 0;

	for (; rc == 0 && point_at(s, index); index++)
		rc = undo_walk(s, point_at(s, index), &(uint64_t){ 0 }, UINT64_MAX, &covered, write,
			       arg);
	pr_ranges_clear(&covered);
	return rc;
}

int pr_point_read(struct pr_store *s, size_t index, json_t **ret_point)
{
	PR_LOG_AUTO log = { 0 };
	struct cl_record record;
	int rc;

	pr_log_open(&log, s->dir, UNDO, pr_number(point_at(s, index), "id"), 0);
	rc = pr_log_expect(&log, &record);
	*ret_point = rc < 0 ? NULL : json_loadb(record.payload, record.payload_bytes, 0, NULL);
	return rc < 0 ? rc : pr_manifest_check(pr_get(*ret_point, "manifest"));
}

static int merged_append(void *arg, const struct cl_record *record)
{
	return CL_MUTANT(653) ? 0 : pr_log_append(arg, record);
}

static int merge_step(struct pr_store *s, size_t index)
{
	json_t *target = point_at(s, index - 1), *victim = point_at(s, index);
	const uint64_t id = pr_number(target, "id"), bytes = pr_number(target, "bytes"),
		       step = PR_LOG_BUFFER - 2 * CL_RECORD_MAX;
	char name[PR_LOG_NAME];
	int rc;

	if (s->merge_id != id) {
		s->merge_id = id;
		s->scanned = s->victim_at = 0;
		pr_ranges_clear(&s->covered);
		return pr_log_resume(&s->merged, s->dir, UNDO, id, bytes);
	}
	if (s->scanned < bytes)
		return undo_walk(s, target, &s->scanned, s->scanned + step, &s->covered, NULL,
				 NULL);
	if (s->victim_at < pr_number(victim, "bytes"))
		return undo_walk(s, victim, &s->victim_at, s->victim_at + step, &s->covered,
				 merged_append, &s->merged);
	rc = pr_log_sync(&s->merged);
	if (rc < 0)
		return rc;
	s->victim_at = 0;
	pr_set(target, "bytes", s->scanned = s->merged.at);
	pr_log_name(UNDO, pr_number(victim, "id"), name);
	json_array_remove(s->points, index);
	rc = pr_store_save(s);
	if (rc == 0)
		pr_file_remove(s->dir, name);
	return rc;
}

int pr_points_thin(struct pr_store *s)
{
	const size_t count = json_array_size(s->points);
	size_t index = 1;
	int rc;

	while (index + 1 < count &&
	       !is_surplus(s, point_at(s, index - 1), pr_number(point_at(s, index), "time_ms"),
			   pr_flag(point_at(s, index), "application")))
		index++;
	if (count > POINTS_MAX || (count > 1 && has_expired(s, point_at(s, 0))))
		rc = pr_points_drop(s, 1);
	else if (index + 1 < count)
		rc = merge_step(s, index);
	else
		return 0;
	if (rc == -EUCLEAN) {
		s->damaged = true;
		rc = pr_points_drop(s, index + 1);
	}
	return rc < 0 ? rc : 1;
}
