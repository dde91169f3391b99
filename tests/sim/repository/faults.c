/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Damage and its repair, a full target, and object lock. */
#include "protect/repository/disk.h"
#include "tests/sim/repository/simulator.h"

static void clean_expect(void)
{
	must(verify, 0);
	expect(!verified.faults && !verified.damaged_packs && !json_object_size(verified.problems),
	       "a verification still finds damage");
}

static void bit_flip(struct object *o)
{
	const unsigned bit = draw(8 * (unsigned)o->about.size_bytes);

	o->data[bit / 8] ^= 1u << bit % 8;
}

/* Each file in turn. A pack is also cut short, and lost. Odd cases are repaired by a copy. */
bool file_damaged(unsigned n)
{
	struct object *o = &targets->objects[n / 3];

	must(backup, KEPT);
	if (!o->data || (n % 3 && o->type != PR_OBJECT_PACK))
		return n / 3 < targets->count;
	if (n % 2)
		must(copy, 0);
	if (n % 3 == 0)
		bit_flip(o);
	else if (n % 3 == 1)
		o->about.size_bytes /= 2;
	else
		object_drop(o);
	must(verify, 0);
	expect(verified.faults, "a verification has missed damage");
	if (!json_object_size(verified.problems))
		must(backups_check, 0);
	if (n % 2)
		actors_run(&(struct actor){ .run = copy, .target = 1 }, 1);
	else
		must(backup, KEPT);
	must(backups_check, 0);
	must(prune, 0);
	clean_expect();
	settle();
	return true;
}

bool index_lost(unsigned n)
{
	history_make();
	for (unsigned i = object_count(PR_OBJECT_INDEX); i--;)
		if (n & 2)
			object_at(PR_OBJECT_INDEX, i)->about.size_bytes--;
		else
			object_drop(object_at(PR_OBJECT_INDEX, i));
	must(n & 1 ? verify : prune, 0);
	expect(!(n & 1) || (verified.faults && !json_object_size(verified.problems)),
	       "a lost index was not reported, or not rebuilt");
	settle();
	return n < 3;
}

bool index_played_back(unsigned n)
{
	struct object old;

	history_make();
	if (!object_at(PR_OBJECT_INDEX, n))
		return false;
	old = *object_at(PR_OBJECT_INDEX, n);
	old.data = memcpy(pr_alloc(old.about.size_bytes), old.data, old.about.size_bytes);
	must(prune, 0);
	if (object_find(targets, PR_OBJECT_INDEX, old.about.name)) {
		object_drop(&old);
		return true;
	}
	targets->objects[targets->count++] = old;
	must(backup, UNUSED | 0xa);
	must(verify, 0);
	expect(verified.faults && !json_object_size(verified.problems),
	       "an old index was not reported, or has harmed a backup");
	settle();
	return true;
}

bool snapshot_unreadable(unsigned n)
{
	uint64_t bytes;

	history_make();
	bytes = pack_bytes(targets);
	object_at(PR_OBJECT_SNAPSHOT, 0)->about.size_bytes--;
	expect(act(prune, 0) == -EBADMSG && pack_bytes(targets) == bytes,
	       "a prune has ignored an unreadable snapshot");
	return false;
}

/* Two simultaneous backups store the same chunks, and one pack rots unnoticed. */
bool duplicate_damaged(unsigned n)
{
	struct actor actors[] = { { .run = backup, .mask = 1, .request_ms = 500 },
				  { .run = backup, .mask = 1, .request_ms = 500 } };

	must(backups_check, 0);
	actors_run(actors, CL_ARRAY_LEN(actors));
	object_at(PR_OBJECT_PACK, n % object_count(PR_OBJECT_PACK))->data[20] ^= 1;
	must(prune, 0);
	must(backups_check, 0);
	return n < 23;
}

/* The second chunk of the second segment has data, and is stored first. */
static int disk_backup(struct actor *a, struct pr_repo *repo)
{
	CL_CLEANUP_FREE uint8_t *data = memset(pr_alloc(PR_CHUNK_BYTES), 1, PR_CHUNK_BYTES);
	const uint64_t at = PR_SEGMENT_BYTES + PR_CHUNK_BYTES;
	json_auto_t *manifest = json_object();
	struct pr_disk_writer *writer = NULL;
	PR_TREE_AUTO root = { 0 };
	const struct pr_snapshot_draft draft = {
		.root = &root, .hostname = "vm", .tags = "holdfast", .manifest = manifest
	};
	struct pr_id id;
	int rc = pr_repo_begin(repo);

	rc = rc < 0 ? rc : pr_blob_save(repo, PR_BLOB_DATA, data, PR_CHUNK_BYTES, &id);
	rc = rc < 0 ? rc : pr_repo_flush(repo);
	rc = rc < 0 ? rc : pr_disk_writer_open(repo, NULL, "disk-1", at + (1 << 20), &writer);
	rc = rc < 0 ? rc : pr_disk_writer_write(writer, at, data, PR_CHUNK_BYTES);
	rc = rc < 0 ? rc : pr_disk_writer_finish(writer, &root);
	pr_disk_writer_close(writer);
	return rc < 0 ? rc : pr_snapshot_commit(repo, &draft, &id);
}

bool ranges_named(unsigned n)
{
	const char *snapshot;

	must(disk_backup, 0);
	snapshot = object_at(PR_OBJECT_SNAPSHOT, 0)->about.name;
	object_at(PR_OBJECT_PACK, 0)->data[20] ^= 1;
	must(backup, KEPT);
	targets->read_only = n;
	must(verify, 0);
	expect(json_object_size(verified.problems) == 1 &&
		       pr_is(verified.problems, snapshot,
			     "damaged: disk-1 bytes 1074003968-1074266111"),
	       "a verification has named other backups or ranges");
	return !n;
}

/* Beside a backup, the verification reads one pack at a time and pauses. */
bool verification_interrupted(unsigned n)
{
	struct actor actors[] = { { .run = verify, .start_ms = 9000, .request_ms = 500, .cut = 12 },
				  { .run = backup, .mask = KEPT, .cut = 2 } };
	unsigned reads = 0;

	history_make();
	actors_run(actors, CL_ARRAY_LEN(actors));
	expect(actors->rc < 0 && actors->slept_ms, "a verification has not yielded");
	clean_expect();
	for (unsigned i = 0; object_at(PR_OBJECT_PACK, i); i++) {
		expect(object_at(PR_OBJECT_PACK, i)->reads, "a pack was not verified");
		reads += object_at(PR_OBJECT_PACK, i)->reads;
	}
	expect(verified.resumed && reads <= object_count(PR_OBJECT_PACK) + 1,
	       "a verification has started again");
	return false;
}

/* Every pack of chunks is partly used, so only repacking frees them. */
bool target_full(unsigned n)
{
	must(backup, 0xffff);
	must(backup, 0x7777);
	targets->pack_space_bytes = pack_bytes(targets);
	expect(act(backup, 1) == -ENOSPC, "a backup fits on a full target");
	must(forget, 0xffff);
	settle();
	return false;
}

#define LOCK_MS (8 * PR_DAY_MS)

/* Hides what a thief could delete before the period has ended, and checks the backups. */
static void theft_check(void)
{
	static uint8_t *stolen[OBJECTS_MAX];

	for (size_t i = 0; i < targets->count; i++)
		if (targets->objects[i].until_ms < now_ms + LOCK_MS - PR_MINUTE_MS)
			stolen[i] = cl_steal_ptr(targets->objects[i].data);
	must(backups_check, 0);
	for (size_t i = 0; i < targets->count; i++)
		if (stolen[i])
			targets->objects[i].data = cl_steal_ptr(stolen[i]);
}

static int daily(struct actor *a, struct pr_repo *repo)
{
	int rc = pr_object_lock_advance(repo);
	struct pr_survey s = { .repo = repo, .notes = &(struct pr_notes){ .records = NULL } };

	rc = rc < 0 ? rc : prune(a, repo);
	rc = rc < 0 ? rc : pr_survey_take(&s);
	expect(s.pack_count == s.present_count, "the index lists a deleted pack");
	pr_survey_clear(&s);
	return rc;
}

static int intrusion_undo(struct actor *a, struct pr_repo *repo)
{
	struct pr_id id;

	pr_id_parse(object_at(PR_OBJECT_SNAPSHOT, 0)->about.name, &id);
	expect(pr_snapshot_forget(repo, &id) == 1, "a locked snapshot was removed");
	return pr_deletions_cancel(repo);
}

/* One old backup is kept. Others come and go for a week, and then the job ends. */
bool object_lock(unsigned n)
{
	unsigned object_days = 0;

	targets->lock_ms = LOCK_MS;
	must(backup, KEPT);
	must(intrusion_undo, 0);
	for (unsigned day = 0; day < 50 && !wrong; day++) {
		now_ms += PR_DAY_MS;
		if (day < 6)
			must(backup, 0x181u << day);
		if (day && day <= 6)
			must(forget, 0x181u << (day - 1));
		theft_check();
		must(daily, 0);
		object_days += object_count(PR_OBJECT_PACK) + object_count(PR_OBJECT_INDEX) +
			       object_count(PR_OBJECT_SNAPSHOT);
	}
	expect(targets->retains < object_days / 2, "too many requests extend the object lock");
	expect(object_count(PR_OBJECT_NOTE) == 1, "notes pile up");
	settle();
	return false;
}
