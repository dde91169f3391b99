/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Disks and the index against a model, in a healthy repository. usage: [ROUNDS] */
#include <sys/wait.h>

#include "tests/unit/protect/repository/fixture.h"

#define MODEL_BYTES (12 * CHUNK)

static uint8_t model[MODEL_BYTES], data[MODEL_BYTES];

static uint64_t below(uint64_t limit)
{
	return (uint64_t)random() % limit;
}

/* The model is the end of the disk, from `base` on. */
static void model_step(struct pr_disk_writer *writer, uint64_t base, uint64_t size)
{
	const uint64_t byte = below(size), at = byte - byte % CHUNK, len = MIN(CHUNK, size - at);
	const uint64_t kind = below(8), part = MIN(CHUNK, size - byte);

	if (kind < 4) {
		data_fill(model + at, len, below(20));
		OK(pr_disk_writer_write(writer, base + at, model + at, len));
	} else if (kind < 6) {
		memset(model + at, 0, len);
		OK(pr_disk_writer_write(writer, base + at, kind == 4 ? NULL : model + at, len));
	} else {
		OK(pr_disk_writer_read(writer, base + byte, data, part));
		OK(memcmp(data, model + byte, part));
	}
	CHECK(pr_disk_writer_is_zero(writer, base + at) == !memcmp(model + at, pr_zeros, len));
}

static void model_compare(const struct pr_id *root, uint64_t base, uint64_t size)
{
	struct pr_disk_reader *reader;
	bool zero;

	OK(pr_disk_reader_open(repo, root, DISK, &reader));
	OK(pr_disk_reader_read(reader, base, data, size));
	OK(memcmp(data, model, size));
	CHECK(pr_disk_reader_read(reader, base + 1, data, size) == -EINVAL);
	for (uint64_t at = 0; at < size;) {
		const int64_t len = pr_disk_reader_extent(reader, base + at, UINT64_MAX, &zero);

		CHECK(len > 0);
		for (const uint64_t end = at + (uint64_t)len; at < end; at += CHUNK)
			CHECK(zero == !memcmp(model + at, pr_zeros, MIN(CHUNK, size - at)));
	}
	pr_disk_reader_close(reader);
}

/* The disk grows and shrinks across the end of a segment. */
static void random_backups(unsigned rounds)
{
	const uint64_t base = 2 * PR_SEGMENT_BYTES - MODEL_BYTES / 2;
	struct pr_id root;

	fixture_reset();
	config.pack_bytes = 2 * CHUNK;
	config.index_blobs = 4;
	for (unsigned round = 0; round < rounds; round++) {
		const uint64_t size = round % 3 ? 1 + below(MODEL_BYTES) : (7 + below(6)) * CHUNK;
		struct pr_disk_writer *writer;
		PR_TREE_AUTO progress = { 0 };

		OK(reopen("repo", round % 4));
		memset(model + size, 0, MODEL_BYTES - size);
		OK(pr_disk_writer_open(repo, round ? &root : NULL, DISK, base + size, &writer));
		for (unsigned step = 0; step < (round % 3 ? 3 : 50); step++) {
			model_step(writer, base, size);
			if (step == 40)
				OK(pr_disk_writer_finish(writer, &progress));
		}
		OK(commit(writer, &root));
		model_compare(&root, base, size);
	}
	CHECK(snapshots_count() == rounds);
}

/* The two segments with data share their place in the writer's and the reader's memory. */
static void large_disk(uint64_t size)
{
	const uint64_t last = size - CHUNK, other = last - 64 * PR_SEGMENT_BYTES;
	struct pr_disk_reader *before, *after;
	struct pr_disk_writer *writer;
	struct pr_id first, second;
	bool flag;

	fixture_reset();
	OK(pr_disk_writer_open(repo, NULL, DISK, size, &writer));
	OK(pr_disk_writer_write(writer, 0, NULL, size));
	OK(pr_disk_writer_write(writer, last, image, CHUNK));
	OK(pr_disk_writer_write(writer, other, image + CHUNK, CHUNK));
	OK(commit(writer, &first));
	OK(reopen("repo", true));
	OK(pr_disk_writer_open(repo, &first, DISK, size, &writer));
	OK(pr_disk_writer_write(writer, last, image + CHUNK, CHUNK));
	OK(commit(writer, &second));
	CHECK(repo->counters.new_blobs == 2); /* the disk's tree and the root */

	OK(pr_disk_reader_open(repo, &first, DISK, &before));
	OK(pr_disk_reader_open(repo, &second, DISK, &after));
	CHECK(pr_disk_reader_extent(after, 0, size, &flag) == (int64_t)other && flag);
	CHECK(pr_disk_reader_changes(after, before, 0, size, &flag) == (int64_t)last && !flag);
	CHECK(pr_disk_reader_changes(after, before, last, size, &flag) == CHUNK && flag);
	OK(pr_disk_reader_read(before, last, data, CHUNK));
	OK(pr_disk_reader_read(after, other, data + CHUNK, CHUNK));
	OK(memcmp(data, image, 2 * CHUNK));
	pr_disk_reader_close(before);
	pr_disk_reader_close(after);
}

static int chunk_compare(void *reader, size_t chunk)
{
	CL_CLEANUP_FREE uint8_t *read = pr_alloc_raw(CHUNK);

	OK(pr_disk_reader_read(reader, chunk * CHUNK + 1, read, CHUNK - 1));
	OK(memcmp(read, image + chunk % 5 * CHUNK + 1, CHUNK - 1));
	return 0;
}

/* Several threads share a reader and its read-ahead, which is still at work at the end. */
static void parallel_reads(size_t chunks)
{
	struct pr_disk_writer *writer;
	struct pr_disk_reader *reader;
	struct pr_id root;

	fixture_reset();
	OK(pr_disk_writer_open(repo, NULL, DISK, chunks * CHUNK, &writer));
	for (size_t i = 0; i < chunks; i++)
		OK(pr_disk_writer_write(writer, i * CHUNK, image + i % 5 * CHUNK, CHUNK));
	OK(commit(writer, &root));
	CHECK(repo->counters.stored_bytes < 4 * CHUNK);
	OK(pr_disk_reader_open(repo, &root, DISK, &reader));
	OK(pr_threads_each(4, chunks * 2 / 3, chunk_compare, reader));
	pr_disk_reader_close(reader);
}

static void requests(void)
{
	struct pr_id root;
	uint64_t gets;

	fixture_reset();
	config.pack_bytes = 0;
	OK(reopen("repo", true));
	backup(NULL, &root);
	CHECK(snapshots_count() == 1);
	OK(reopen("repo", true));
	gets = config.backend->counters.gets;
	CHECK(snapshots_count() == 1);
	OK(restore(&root, -1));
	CHECK(config.backend->counters.gets - gets == 4); /* three trees, and all chunks at once */
}

/* No flush: the periodic index files alone keep the chunks. */
static void interrupted_backup(void)
{
	struct pr_disk_writer *writer;
	PR_TREE_AUTO unused = { 0 };
	struct pr_id root;

	fixture_reset();
	config.index_blobs = 1;
	OK(reopen("repo", true));
	OK(pr_disk_writer_open(repo, NULL, DISK, DISK_SIZE, &writer));
	OK(pr_disk_writer_write(writer, 0, image, DISK_SIZE));
	OK(pr_disk_writer_finish(writer, &unused));
	pr_disk_writer_close(writer);
	OK(reopen("repo", false));
	CHECK(snapshots_count() == 0);
	backup(NULL, &root);
	CHECK(repo->counters.stored_bytes < CHUNK / 8);
	OK(restore(&root, -1));
}

/* Every eighth ID begins alike, so that equal fences span pages. */
static struct pr_id blob_id(uint32_t number)
{
	struct pr_id id;

	data_fill(&id, sizeof(id), 2 * number + 1);
	if (number % 8 == 0)
		memset(&id, (int)(number % 64), 4);
	return id;
}

static void index_merges(void)
{
	enum { FILES = 12, BLOBS = 1400, REMOVED = 2 };
	static struct pr_blob blobs[BLOBS];
	struct pr_copy copies[PR_COPIES_MAX];
	PR_BUFFER_AUTO queries = { 0 };
	struct pr_id file;

	fixture_reset();
	for (uint32_t i = 0; i < FILES; i++) {
		for (uint32_t j = 0; j < BLOBS; j++) {
			const struct pr_query query = { blob_id(i * BLOBS + j), i };

			blobs[j] =
				(struct pr_blob){ .id = query.id, .offset = j * 40, .length = 40 };
			pr_buffer_add(&queries, &query, sizeof(query));
		}
		OK(pr_index_file_write(repo, &(struct pr_pack){ blob_id(i), blobs, BLOBS }, 1,
				       i == REMOVED ? &file : NULL));
		if (i == 7)
			OK(pr_backend_remove(config.backend, PR_OBJECT_INDEX, pr_id_text(&file)));
		OK(pr_repo_begin(repo));
	}
	OK(shell("test $(ls cache/*/index-* | wc -l) -le 5"));
	OK(reopen("repo", true));
	for (uint32_t n = 0; n < FILES * BLOBS; n += 13) {
		const struct pr_id id = blob_id(n), pack = blob_id(n / BLOBS);

		CHECK(pr_index_find(repo, PR_BLOB_TREE, &id, copies) == 0);
		CHECK(pr_index_find(repo, PR_BLOB_DATA, &id, copies) == (n / BLOBS != REMOVED));
		CHECK(n / BLOBS == REMOVED ||
		      (pr_id_equal(&copies->pack, &pack) && copies->blob.offset == n % BLOBS * 40));
	}
	OK(pr_index_subtract(repo, PR_BLOB_DATA, true, &queries));
	CHECK(pr_buffer_count(&queries, struct pr_query) == BLOBS);
	for (size_t i = 0; i < BLOBS; i++)
		CHECK(((struct pr_query *)queries.data)[i].tag == REMOVED);
}

/* Processes race to create a repository, and then share it and the cache. */
static void concurrent_processes(void)
{
	enum { PROCESSES = 3, WON = 7 };
	int status, winners = 0;
	struct pr_id root;

	fixture_reset();
	config.index_blobs = 1;
	CHECK(reopen("new", true) == -ENOENT);
	for (unsigned i = 0; i < PROCESSES; i++) {
		if (fork())
			continue;
		status = pr_repo_create(&config);
		CHECK(status == 0 || status == -EEXIST);
		OK(reopen("new", true));
		data_fill(image, CHUNK, 100 + i);
		backup(NULL, &root);
		OK(restore(&root, -1));
		_exit(status ? 0 : WON);
	}
	while (wait(&status) > 0) {
		CHECK(status == 0 || WEXITSTATUS(status) == WON);
		winners += status != 0;
	}
	OK(reopen("new", true));
	CHECK(winners == 1 && snapshots_count() == PROCESSES);
	OK(shell("test $(ls new/keys | wc -l) = 2"));
}

int main(int argc, char **argv)
{
	random_backups(argc > 1 ? (unsigned)atoi(argv[1]) : 5);
	large_disk(argc > 1 ? PR_DISK_BYTES_MAX : 1ul << 40);
	parallel_reads(argc > 1 ? 600 : 40);
	requests();
	interrupted_backup();
	index_merges();
	concurrent_processes();
	return 0;
}
