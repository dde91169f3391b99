/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the actors do, and the ledger of acknowledged backups that judges them. */
#include "tests/sim/repository/simulator.h"

#define CHUNK_WORDS 24u

const char *wrong;
struct pr_verify_result verified;

static struct entry {
	struct pr_id snapshot;
	unsigned mask; /* 0: forgotten */
	bool seen;
} ledger[256];
static size_t entries;

void expect(bool condition, const char *otherwise)
{
	if (!condition && !wrong)
		wrong = otherwise;
}

void world_reset(void)
{
	targets_reset();
	json_decref(cl_steal_ptr(verified.problems));
	entries = 0;
	now_ms = 20000 * PR_DAY_MS;
	wrong = NULL;
}

static void chunk_make(unsigned n, uint64_t data[CHUNK_WORDS], char name[2])
{
	for (unsigned i = 0; i < CHUNK_WORDS; i++)
		data[i] = pr_hash(n * 7919ul, &i, sizeof(i));
	name[0] = (char)('a' + n);
	name[1] = 0;
}

int backup(struct actor *a, struct pr_repo *repo)
{
	json_auto_t *manifest = json_object();
	PR_LOCK_AUTO *lock = NULL;
	PR_TREE_AUTO root = { 0 };
	int rc = pr_lock_write(repo, &lock);
	const struct pr_snapshot_draft draft = { .root = &root,
						 .time_ms = now_ms + a->skew_ms,
						 .hostname = "vm",
						 .tags = "holdfast",
						 .manifest = manifest,
						 .confirm = pr_lock_confirm,
						 .arg = lock };
	struct pr_id id;

	for (unsigned n = 0; rc == 0 && n < CHUNKS; n++) {
		uint64_t data[CHUNK_WORDS];
		char name[2];

		if (!(a->mask >> n & 1))
			continue;
		chunk_make(n, data, name);
		rc = pr_tree_file_add(repo, &root, name, data, sizeof(data));
	}
	rc = rc < 0 ? rc : pr_snapshot_commit(repo, &draft, &id);
	rc = rc < 0 ? rc : pr_lock_commit(lock, &id);
	if (rc == 0)
		ledger[entries++] = (struct entry){ .snapshot = id, .mask = a->mask };
	return rc;
}

static struct entry *entry_with(unsigned mask)
{
	for (size_t i = 0; i < entries; i++)
		if (ledger[i].mask == mask)
			return &ledger[i];
	return NULL;
}

static struct entry *entry_of(const struct pr_snapshot *snapshot)
{
	for (size_t i = 0; i < entries; i++)
		if (ledger[i].mask && pr_id_equal(&ledger[i].snapshot, &snapshot->original))
			return &ledger[i];
	return NULL;
}

int forget(struct actor *a, struct pr_repo *repo)
{
	struct entry *entry = entry_with(a->mask);

	if (!entry)
		return -ENOENT;
	entry->mask = 0;
	return pr_snapshot_forget(repo, &entry->snapshot);
}

static unsigned copies_count(struct pr_repo *repo, enum pr_blob_type type, const struct pr_id *id)
{
	struct pr_copy copies[PR_COPIES_MAX];
	const int count = pr_index_find(repo, type, id, copies);
	unsigned usable = 0;

	for (int i = 0; i < count; i++)
		usable += copies[i].usable;
	return usable;
}

static bool reads_correctly(struct pr_repo *repo, const struct pr_id *root, unsigned mask,
			    bool indexed)
{
	PR_TREE_AUTO tree = { 0 };
	bool good = (!indexed || copies_count(repo, PR_BLOB_TREE, root)) &&
		    pr_tree_load(repo, root, &tree) == 0;

	for (unsigned n = 0; good && n < CHUNKS; n++) {
		CL_CLEANUP_FREE void *stored = NULL;
		uint64_t data[CHUNK_WORDS];
		const struct pr_node *file;
		size_t len_bytes;
		char name[2];

		if (!(mask >> n & 1))
			continue;
		chunk_make(n, data, name);
		file = pr_tree_find(&tree, name);
		good = file && (!indexed || copies_count(repo, PR_BLOB_DATA, file->content)) &&
		       pr_blob_load(repo, PR_BLOB_DATA, file->content, &stored, &len_bytes) == 0 &&
		       len_bytes == sizeof(data) && !memcmp(stored, data, len_bytes);
	}
	return good;
}

static int root_take(void *root, const struct pr_snapshot *snapshot)
{
	*(struct pr_id *)root = snapshot->tree;
	return 0;
}

/* A restore that has its lock before the backup is deleted must succeed. */
int restore(struct actor *a, struct pr_repo *repo)
{
	const struct entry *entry = entry_with(a->mask);
	struct pr_lock *lock;
	struct pr_id root;

	if (!entry || pr_snapshot_read(repo, &entry->snapshot, root_take, &root) < 0)
		return -ENOENT;
	lock = pr_lock_read(repo, &root);
	if (entry->mask)
		expect(reads_correctly(repo, &root, a->mask, false), "a restore has failed");
	pr_lock_release(&lock);
	return 0;
}

int prune(struct actor *a, struct pr_repo *repo)
{
	struct pr_prune_result result;

	return pr_prune(repo, &(struct pr_prune_options){ .patience_ms = a->patience_ms }, &result);
}

static int snapshot_mark(void *survey, const struct pr_snapshot *snapshot)
{
	return pr_survey_mark(survey, &snapshot->tree, false);
}

/* Like restic, this reads no notes, and never looks at its lock again. */
static int unused_delete(struct pr_repo *repo)
{
	struct pr_survey s = { .repo = repo, .notes = &(struct pr_notes){ .records = NULL } };
	int rc = pr_snapshots_each(repo, snapshot_mark, &s);

	rc = rc < 0 ? rc : pr_survey_take(&s);
	for (size_t i = 0; i < s.pack_count; i++)
		s.packs[i].leaving = !s.packs[i].live_bytes;
	rc = rc < 0 ? rc : pr_survey_reindex(&s, NULL, false);
	for (size_t i = 0; rc == 0 && i < s.pack_count; i++)
		if (s.packs[i].leaving)
			rc = pr_backend_remove(pr_repo_backend(repo), PR_OBJECT_PACK,
					       pr_id_text(&s.packs[i].id));
	pr_survey_clear(&s);
	return rc;
}

/* `restic unlock`, and then `restic prune`. */
int restic_prune(struct actor *a, struct pr_repo *repo)
{
	json_auto_t *json = json_pack("{s:b}", "exclusive", 1);
	struct pr_id lock;
	int rc;

	for (unsigned n = object_count(PR_OBJECT_LOCK); n--;)
		if (object_at(PR_OBJECT_LOCK, n)->about.time_ms + 30 * PR_MINUTE_MS <
		    now_ms + a->skew_ms)
			object_drop(object_at(PR_OBJECT_LOCK, n));
	rc = pr_repo_json_save(repo, PR_OBJECT_LOCK, json, &lock);
	if (rc < 0)
		return rc;
	rc = object_count(PR_OBJECT_LOCK) > 1 ? -EBUSY : unused_delete(repo);
	(void)pr_backend_remove(pr_repo_backend(repo), PR_OBJECT_LOCK, pr_id_text(&lock));
	return rc;
}

int verify(struct actor *a, struct pr_repo *repo)
{
	json_decref(verified.problems);
	return pr_verify(repo, &(struct pr_verify_options){ 0 }, &verified);
}

int copy(struct actor *a, struct pr_repo *repo)
{
	struct pr_repo *to = repo_open(!a->target);
	struct pr_copy_result result;
	const int rc = to ? pr_snapshots_copy(repo, to, NULL, NULL, &result) : -EIO;

	repo_close(to);
	return rc;
}

int act(int (*run)(struct actor *a, struct pr_repo *repo), unsigned mask)
{
	struct actor a = { .run = run, .mask = mask };

	actors_run(&a, 1);
	return a.rc;
}

void must(int (*run)(struct actor *a, struct pr_repo *repo), unsigned mask)
{
	static char error[sizeof(pr_error)];

	if (act(run, mask) < 0 && !wrong)
		wrong = memcpy(error, pr_error, sizeof(error));
}

static int snapshot_check(void *repo, const struct pr_snapshot *snapshot)
{
	struct entry *entry = entry_of(snapshot);

	if (!entry)
		return 0;
	expect(!entry->seen, "a backup was copied twice");
	expect(reads_correctly(repo, &snapshot->tree, entry->mask, true), "a backup has lost data");
	entry->seen = true;
	return 0;
}

int backups_check(struct actor *a, struct pr_repo *repo)
{
	int rc = pr_repo_begin(repo);

	rc = rc < 0 ? rc : pr_snapshots_each(repo, snapshot_check, repo);
	for (size_t i = 0; i < entries; i++) {
		expect(ledger[i].seen || !ledger[i].mask, "a backup is gone");
		ledger[i].seen = false;
	}
	return rc;
}

static int stray_forget(void *repo, const struct pr_snapshot *snapshot)
{
	return entry_of(snapshot) ? 0 : pr_snapshot_forget(repo, &snapshot->id);
}

struct stock {
	size_t packs, blobs[2];
};

static int stock_add(void *arg, const struct pr_pack *pack)
{
	struct stock *stock = arg;

	stock->packs++;
	for (size_t i = 0; i < pack->count; i++)
		stock->blobs[pack->blobs[i].type]++;
	return 0;
}

/* One copy of each chunk and of the manifest, two of each tree, and nothing else. */
static bool is_minimal(struct pr_repo *repo)
{
	PR_IDS_AUTO files = { 0 };
	struct stock stock = { 0 };
	size_t trees = 0;
	unsigned chunks = 0;
	int rc = pr_ids_list(repo, PR_OBJECT_INDEX, &files);

	for (size_t i = 0; rc == 0 && i < files.count; i++)
		rc = pr_index_file_read(repo, &files.ids[i], stock_add, &stock);
	for (size_t i = 0; i < entries; i++) {
		chunks |= ledger[i].mask;
		trees += ledger[i].mask && entry_with(ledger[i].mask) == &ledger[i];
	}
	return rc == 0 && stock.packs == object_count(PR_OBJECT_PACK) &&
	       stock.blobs[PR_BLOB_DATA] == (size_t)__builtin_popcount(chunks) + !!chunks &&
	       stock.blobs[PR_BLOB_TREE] == 2 * trees && !object_count(PR_OBJECT_LOCK);
}

static int settling(struct actor *a, struct pr_repo *repo)
{
	int rc = backups_check(a, repo);

	rc = rc < 0 ? rc : pr_snapshots_each(repo, stray_forget, repo);
	for (unsigned round = 0; rc == 0 && round < 3; round++) {
		if (is_minimal(repo))
			return round ? backups_check(a, repo) : 0;
		rc = prune(a, repo);
	}
	return rc < 0 ? rc : pr_fail(-EIO, "prunes leave too much or too little");
}

void settle(void)
{
	now_ms += PR_HOUR_MS;
	must(settling, 0);
}

static int history_write(struct actor *a, struct pr_repo *repo)
{
	struct actor first = { .mask = KEPT | 0xa }, unused = { .mask = UNUSED };
	int rc = backup(&first, repo);

	rc = rc < 0 ? rc : backup(&unused, repo);
	rc = rc < 0 ? rc : backup(a, repo);
	rc = rc < 0 ? rc : forget(&first, repo);
	return rc < 0 ? rc : forget(&unused, repo);
}

void history_make(void)
{
	must(history_write, KEPT);
	now_ms += PR_DAY_MS;
}
