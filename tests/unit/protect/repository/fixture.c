/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See fixture.h. */
#include "tests/unit/protect/repository/fixture.h"

#include <fcntl.h>
#include <stdarg.h>
#include <sys/stat.h>

#define MANIFEST "{\"name\":\"a, \\\"b\\\" \xc3\xbc\"}"
#define TIME_MS	 1800000000123

struct pr_repo_config config;
struct pr_repo *repo;
uint8_t image[DISK_SIZE];
int core_mutant;

static char top[] = "/tmp/repository-test-XXXXXX";

void check_fail(const char *file, int line, const char *condition)
{
	fprintf(stderr, "%s:%d: failed%s: %s (last error: %s)\n", file, line,
		core_mutant ? " with a planted bug" : "", condition, pr_error);
	_exit(1);
}

int shell(const char *format, ...)
{
	char command[1024];
	va_list args;

	va_start(args, format);
	vsnprintf(command, sizeof(command), format, args);
	va_end(args);
	return system(command);
}

static void all_close(void)
{
	pr_repo_close(cl_steal_ptr(repo));
	pr_backend_close(cl_steal_ptr(config.backend));
}

static void top_remove(void)
{
	all_close();
	OK(shell("rm -rf %s", top));
}

int reopen(const char *directory, bool keep_cache)
{
	char location[128];

	all_close();
	if (!keep_cache)
		OK(shell("rm -rf cache"));
	snprintf(location, sizeof(location), "%s/%s", top, directory);
	OK(pr_backend_open(&(struct pr_backend_config){ .location = location,
							.create = !mkdir(location, 0700) },
			   &config.backend));
	return pr_repo_open(&config, &repo);
}

void fixture_reset(void)
{
	if (!config.password) {
		CHECK(mkdtemp(top) && chdir(top) == 0);
		atexit(top_remove);
	}
	all_close();
	OK(shell("rm -rf %s/*", top));
	config = (struct pr_repo_config){ .password = PASSWORD,
					  .cache = "cache",
					  .random_password = true,
					  .pack_bytes = CHUNK / 4 };
	CHECK(reopen("repo", true) == -ENOENT);
	OK(pr_repo_create(&config));
	OK(reopen("repo", true));
	for (size_t at = 0; at < DISK_SIZE; at += CHUNK)
		data_fill(image + at, MIN(CHUNK, DISK_SIZE - at), at / CHUNK);
	memset(image + 4 * CHUNK, 0, CHUNK);
}

void data_fill(void *data, size_t len_bytes, uint64_t seed)
{
	uint64_t state = pr_hash(seed, "", 0);

	memset(data, 'x', len_bytes);
	for (size_t at = 0; at + 8 <= (seed % 2 ? len_bytes : len_bytes / 2); at += 8) {
		state ^= state << 13;
		state ^= state >> 7;
		state ^= state << 17;
		memcpy((char *)data + at, &state, 8);
	}
}

void bit_flip(const char *path, long offset)
{
	CL_CLEANUP_CLOSE int fd = chmod(path, 0600) < 0 ? -1 : open(path, O_RDWR);
	const off_t at = lseek(fd, offset, offset < 0 ? SEEK_END : SEEK_SET);
	uint8_t byte;

	CHECK(pread(fd, &byte, 1, at) == 1);
	byte ^= 4;
	CHECK(pwrite(fd, &byte, 1, at) == 1);
}

const char *first_match(const char *pattern)
{
	static char path[256];
	glob_t found;

	OK(glob(pattern, 0, NULL, &found));
	snprintf(path, sizeof(path), "%s", found.gl_pathv[0]);
	globfree(&found);
	return path;
}

const char *pack_path(const struct pr_copy *copy)
{
	static char path[8 + PR_OBJECT_PATH] = "repo/";

	pr_object_path(path + strlen("repo/"), PR_OBJECT_PACK, pr_id_text(&copy->pack));
	return path;
}

struct pr_copy chunk_copy(unsigned chunk)
{
	struct pr_copy copies[PR_COPIES_MAX];
	struct pr_id id;

	pr_sha256(image + chunk * CHUNK, CHUNK, &id);
	CHECK(pr_index_find(repo, PR_BLOB_DATA, &id, copies) > 0);
	return copies[0];
}

static int root_note(void *root, const struct pr_snapshot *snapshot)
{
	*(struct pr_id *)root = snapshot->tree;
	return 0;
}

int commit(struct pr_disk_writer *writer, struct pr_id *ret_root)
{
	json_auto_t *manifest = json_loads(MANIFEST, 0, NULL);
	PR_TREE_AUTO root = { 0 };
	const struct pr_snapshot_draft draft = { .root = &root,
						 .time_ms = TIME_MS,
						 .hostname = "web",
						 .tags = "holdfast,job=nightly",
						 .manifest = manifest };
	int rc = pr_disk_writer_finish(writer, &root);
	struct pr_id id;

	pr_disk_writer_close(writer);
	rc = rc < 0 ? rc : pr_snapshot_commit(repo, &draft, &id);
	return rc < 0 ? rc : pr_snapshot_read(repo, &id, root_note, ret_root);
}

uint64_t backup(const struct pr_id *parent, struct pr_id *ret_root)
{
	uint64_t offset = 0, len, written = parent ? 0 : DISK_SIZE;
	struct pr_disk_writer *writer;

	OK(pr_repo_begin(repo));
	OK(pr_disk_writer_open(repo, parent, DISK, DISK_SIZE, &writer));
	OK(pr_disk_writer_write(writer, 0, image, written));
	while (pr_disk_writer_missing(writer, offset, &offset, &len)) {
		OK(pr_disk_writer_write(writer, offset, image + offset, len));
		written += len;
	}
	OK(commit(writer, ret_root));
	return written;
}

int restore(const struct pr_id *root, int lost_chunk)
{
	static uint8_t data[DISK_SIZE];
	struct pr_disk_reader *reader;
	int rc = pr_disk_reader_open(repo, root, DISK, &reader);

	if (rc < 0)
		return rc;
	CHECK(pr_disk_reader_size(reader) == DISK_SIZE);
	memset(data, 0xee, DISK_SIZE);
	rc = pr_disk_reader_read(reader, 0, data, DISK_SIZE);
	pr_disk_reader_close(reader);
	for (size_t at = 0; at < DISK_SIZE; at += CHUNK)
		OK(memcmp(data + at, (int)(at / CHUNK) == lost_chunk ? pr_zeros : image + at,
			  MIN(CHUNK, DISK_SIZE - at)));
	return rc;
}

static int snapshot_count(void *count, const struct pr_snapshot *snapshot)
{
	if (!snapshot->manifest[0])
		return 0;
	OK(strcmp(snapshot->manifest, MANIFEST));
	CHECK(snapshot->time_ms == TIME_MS && !strcmp(snapshot->hostname, "web"));
	CHECK(pr_snapshot_has_tag(snapshot, "job=nightly") &&
	      !pr_snapshot_has_tag(snapshot, "job"));
	++*(unsigned *)count;
	return 0;
}

unsigned snapshots_count(void)
{
	unsigned count = 0;

	OK(pr_snapshots_each(repo, snapshot_count, &count));
	return count;
}
