/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The restic program judges what is written, and writes what is read. usage: [long] */
#include "tests/unit/protect/repository/fixture.h"

#define RESTIC "restic --no-cache --quiet "

static void image_save(const char *path, uint64_t offset)
{
	FILE *file = fopen(path, "w");

	CHECK(file && fseek(file, (long)offset, SEEK_SET) == 0);
	CHECK(fwrite(image, DISK_SIZE, 1, file) == 1 && fclose(file) == 0);
}

static void dump_compare(uint64_t offset)
{
	image_save("image", offset);
	OK(shell(RESTIC "--no-lock check --read-data"));
	OK(shell(RESTIC "--no-lock dump latest /" DISK " | tar -xO | cmp - image"));
}

static int foreign_read(void *unused, const struct pr_snapshot *snapshot)
{
	CL_CLEANUP_FREE void *data = NULL;
	size_t len;

	if (snapshot->manifest[0])
		return 0;
	CHECK(llabs((int64_t)snapshot->time_ms / 1000 - time(NULL)) < 3600);
	OK(pr_tree_file_read(repo, &snapshot->tree, "image", DISK_SIZE, &data, &len));
	CHECK(len == DISK_SIZE && !memcmp(data, image, len));
	return 1;
}

/* A reader and a writer stay open while restic moves their blobs. */
static void prune(struct pr_id *root)
{
	const struct pr_copy before = chunk_copy(1);
	static uint8_t data[DISK_SIZE];
	struct pr_disk_reader *reader;
	struct pr_disk_writer *writer;

	OK(shell("rm -f repo/snapshots/*"));
	data_fill(image, CHUNK, 50);
	backup(NULL, root);
	OK(pr_disk_reader_open(repo, root, DISK, &reader));
	OK(pr_disk_writer_open(repo, root, DISK, DISK_SIZE, &writer));
	OK(shell(RESTIC "prune --max-unused 0"));
	CHECK(access(pack_path(&before), F_OK) < 0);
	OK(pr_disk_reader_read(reader, 0, data, DISK_SIZE));
	OK(memcmp(data, image, DISK_SIZE));
	pr_disk_reader_close(reader);
	OK(commit(writer, root));
}

static void several_segments(void)
{
	const uint64_t offset = 3 * PR_SEGMENT_BYTES - 2 * CHUNK;
	struct pr_disk_writer *writer;
	struct pr_id root;

	fixture_reset();
	OK(pr_disk_writer_open(repo, NULL, DISK, offset + DISK_SIZE, &writer));
	OK(pr_disk_writer_write(writer, offset, image, DISK_SIZE));
	OK(commit(writer, &root));
	dump_compare(offset);
}

int main(int argc, char **argv)
{
	struct pr_id root;

	if (shell("command -v restic")) {
		puts("skipped: restic is missing");
		return 77;
	}
	setenv("RESTIC_REPOSITORY", "repo", 1);
	setenv("RESTIC_PASSWORD", PASSWORD, 1);
	setenv("RESTIC_FROM_PASSWORD", PASSWORD, 1);
	setenv("TZ", "Asia/Kolkata", 1);
	fixture_reset();
	config.pack_bytes = 0;
	OK(reopen("repo", true));
	backup(NULL, &root);
	prune(&root);
	dump_compare(0);

	OK(shell("ln -s image 'a \"link\"' && " RESTIC "backup image a*"));
	CHECK(pr_snapshots_each(repo, foreign_read, NULL) == 1);

	/* restic's own key costs seconds each time. */
	CHECK(reopen("copy", true) == -ENOENT);
	OK(argc > 1 ? shell(RESTIC "-r copy init") : pr_repo_create(&config));
	OK(shell(RESTIC "-r copy copy --from-repo repo"));
	OK(reopen("copy", true));
	CHECK(snapshots_count() == 2);
	OK(restore(&root, -1));
	CHECK(backup(&root, &root) == 0);
	if (argc > 1)
		several_segments();
	return 0;
}
