/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The witness's file: what is written is read, by others too; what is torn, foreign or missing is told apart. */
#include "quorum/quorum.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/unit/unit.h"

static const struct qrm_name name = { .cluster = { 1, 2, 3 }, .id = 0x77 };
static char folder[32], path[QRM_PATH_MAX];
static struct qrm_slot slots[CL_NODES_MAX + 1];
static char error[256];

static struct qrm_slot slot(uint64_t counter, uint64_t promised)
{
	return (struct qrm_slot){ .counter = counter, .promised = promised, .epoch = promised, .seq = 9, .hash = 5 };
}

static int put(uint8_t node, uint64_t counter, uint64_t promised)
{
	struct qrm_slot mine = slot(counter, promised);

	return qrm_exchange(&name, path, node, &mine, slots, error, sizeof(error));
}

/* The test's own folder: a witness that only this machine needs. */
static void begin(void)
{
	snprintf(folder, sizeof(folder), "./witness-XXXXXX");
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	CU_ASSERT_EQUAL_FATAL(qrm_share_make(&name, folder, true, error, sizeof(error)), 0);
	qrm_share_path(&name, folder, path);
}

static void end(void)
{
	qrm_share_remove(&name, folder);
	CU_ASSERT_EQUAL(rmdir(folder), 0);
}

static void scribble(size_t offset, uint8_t byte)
{
	int fd = open(path, O_WRONLY);

	CU_ASSERT_EQUAL(pwrite(fd, &byte, 1, (off_t)offset), 1);
	close(fd);
}

static void case_each_has_its_slot(void)
{
	begin();
	CU_ASSERT_EQUAL(qrm_exchange(&name, path, 1, NULL, slots, error, sizeof(error)), 0);
	CU_ASSERT_EQUAL(slots[1].counter, 0);
	CU_ASSERT_EQUAL(put(1, 1, 4), 0);
	CU_ASSERT_EQUAL(put(16, 1, 6), 0);
	CU_ASSERT_EQUAL(put(1, 2, 7), 0);
	CU_ASSERT_EQUAL(slots[1].promised, 7);
	CU_ASSERT_EQUAL(slots[1].seq, 9);
	CU_ASSERT_EQUAL(slots[16].promised, 6);
	end();
}

static void case_torn(void)
{
	begin();
	CU_ASSERT_EQUAL(put(2, 1, 4), 0);
	CU_ASSERT_EQUAL(put(2, 2, 5), 0);
	scribble(qrm_slot_offset(2, 2) + 300, 1);
	CU_ASSERT_EQUAL(qrm_exchange(&name, path, 1, NULL, slots, error, sizeof(error)), 0);
	CU_ASSERT_EQUAL(slots[2].promised, 4);
	scribble(qrm_slot_offset(2, 1) + 300, 1);
	CU_ASSERT_EQUAL(qrm_exchange(&name, path, 1, NULL, slots, error, sizeof(error)), -EBADMSG);
	end();
}

/* After a restart, or a write that never arrived, the write number skips one. */
static void case_skipped_write(void)
{
	begin();
	CU_ASSERT_EQUAL(put(2, 1, 3), 0);
	CU_ASSERT_EQUAL(put(2, 2, 4), 0);
	CU_ASSERT_EQUAL(put(2, 4, 5), 0);
	scribble(qrm_slot_offset(2, 4) + 300, 1);
	CU_ASSERT_EQUAL(qrm_exchange(&name, path, 1, NULL, slots, error, sizeof(error)), 0);
	CU_ASSERT(slots[2].promised >= 4);
	end();

	/* The skipped write arrives after all. */
	begin();
	CU_ASSERT_EQUAL(put(2, 2, 4), 0);
	CU_ASSERT_EQUAL(put(2, 4, 6), 0);
	CU_ASSERT_EQUAL(put(2, 3, 5), 0);
	CU_ASSERT_EQUAL(slots[2].promised, 6);
	end();
}

/* The advice for a mount table whose last line mounts the test's directory, plus suffix, as given. */
static const char *mount_problem(const char *suffix, const char *type, const char *options)
{
	const char *problem = NULL;
	char *real = realpath(folder, NULL);
	FILE *table = fopen(path, "w");

	CU_ASSERT_FATAL(real && table);
	fprintf(table, "/dev/root / ext4 rw 0 0\nsystemd-1 %s autofs rw 0 0\nserver %s%s %s %s 0 0\n", real, real, suffix, type, options);
	fclose(table);
	free(real);
	CU_ASSERT_EQUAL(qrm_mount_check(path, folder, &problem), 0);
	return problem ? problem : "";
}

static void case_mount_options(void)
{
	const char *problem;

	begin();
	CU_ASSERT_PTR_NOT_NULL(strstr(mount_problem("", "cifs", "rw,vers=3.1.1,cache=none"), "nolease"));
	CU_ASSERT_PTR_NOT_NULL(strstr(mount_problem("", "smb3", "rw,username=nolease"), "nolease"));
	CU_ASSERT_STRING_EQUAL(mount_problem("", "cifs", "rw,vers=3.1.1,nolease,soft"), "");
	CU_ASSERT_PTR_NOT_NULL(strstr(mount_problem("", "nfs4", "rw,vers=4.0,hard"), "NFS 4.0"));
	CU_ASSERT_STRING_EQUAL(mount_problem("", "nfs4", "rw,vers=4.1,hard"), "");
	CU_ASSERT_STRING_EQUAL(mount_problem("", "nfs", "rw,vers=3,mountvers=3"), "");
	CU_ASSERT_STRING_EQUAL(mount_problem("2", "cifs", "rw"), "");
	CU_ASSERT_STRING_EQUAL(mount_problem("/below", "cifs", "rw"), "");
	CU_ASSERT_EQUAL(qrm_mount_check("./no-table", folder, &problem), -ENOENT);
	end();
}

static void case_foreign(void)
{
	struct qrm_name other = name;
	struct qrm_slot mine = slot(1, 1);

	begin();
	other.cluster[0]++;
	CU_ASSERT_EQUAL(qrm_exchange(&other, path, 1, &mine, slots, error, sizeof(error)), -ESTALE);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "another witness"));
	CU_ASSERT_EQUAL(qrm_exchange(&name, path, 1, NULL, slots, error, sizeof(error)), 0);
	CU_ASSERT_EQUAL(slots[1].counter, 0); /* nothing was written to it */
	CU_ASSERT_EQUAL(qrm_share_make(&name, folder, true, error, sizeof(error)), -EEXIST);
	CU_ASSERT_EQUAL(qrm_exchange(&name, "./nowhere", 1, NULL, slots, error, sizeof(error)), -ENOENT);
	end();
}

/* A LUN, here a file: an empty one becomes a witness, a witness does not become another, and it can be given back. */
static void case_disk(void)
{
	struct qrm_name other = name;

	begin();
	other.id++;
	CU_ASSERT_EQUAL(qrm_disk_make(&other, path, error, sizeof(error)), -ESTALE);
	qrm_disk_remove(&other, path);
	CU_ASSERT_EQUAL(put(3, 1, 4), 0);
	qrm_disk_remove(&name, path);
	CU_ASSERT_EQUAL(put(3, 2, 5), -EBADMSG);
	CU_ASSERT_EQUAL(qrm_disk_make(&other, path, error, sizeof(error)), 0);
	CU_ASSERT_EQUAL(qrm_exchange(&other, path, 1, NULL, slots, error, sizeof(error)), 0);
	CU_ASSERT_EQUAL(slots[3].counter, 0);
	end();
}

/* What a node leaves there of the log: the newest whole one is read, and the one before it. */
static void case_copies(void)
{
	static char big[QRM_COPY_BYTES];
	void *bytes;
	size_t len;

	begin();
	CU_ASSERT_EQUAL(qrm_disk_copy_put(&name, path, "one", 3), -EFBIG); /* the file of a share has no room */
	CU_ASSERT_EQUAL(truncate(path, 32 << 20), 0);
	CU_ASSERT_EQUAL(qrm_disk_copy_get(&name, path, false, &bytes, &len), -ENODATA);
	CU_ASSERT_EQUAL(qrm_disk_copy_put(&name, path, "one", 3), 0);
	CU_ASSERT_EQUAL(qrm_disk_copy_put(&name, path, "three", 5), 0);
	CU_ASSERT_EQUAL_FATAL(qrm_disk_copy_get(&name, path, false, &bytes, &len), 0);
	CU_ASSERT_EQUAL(len, 5);
	CU_ASSERT_EQUAL(memcmp(bytes, "three", 5), 0);
	free(bytes);
	CU_ASSERT_EQUAL_FATAL(qrm_disk_copy_get(&name, path, true, &bytes, &len), 0);
	CU_ASSERT_EQUAL(memcmp(bytes, "one", 3), 0);
	free(bytes);
	CU_ASSERT_EQUAL(qrm_disk_copy_put(&name, path, big, sizeof(big)), -EFBIG);
	/* Torn: only the other is left. */
	scribble(QRM_COPY_AT + QRM_BLOCK, 'x');
	scribble(QRM_COPY_AT + QRM_COPY_BYTES + QRM_BLOCK, 'x');
	CU_ASSERT_EQUAL(qrm_disk_copy_get(&name, path, false, &bytes, &len), -ENODATA);
	CU_ASSERT_EQUAL(qrm_disk_copy_get(&name, path, true, &bytes, &len), -ENODATA);
	CU_ASSERT_EQUAL(put(1, 1, 4), 0);
	end();
}

/* A folder that every node has for itself would be a witness for each. */
static void case_not_shared(void)
{
	CU_ASSERT_EQUAL(qrm_share_make(&name, "/dev/shm", false, error, sizeof(error)), -EXDEV);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "tmpfs"));
}

UNIT_MAIN("witness", { "each node has its slot", case_each_has_its_slot }, { "a torn write", case_torn },
	  { "a skipped write", case_skipped_write }, { "mount options", case_mount_options },
	  { "another's, or none", case_foreign },
	  { "on a LUN", case_disk }, { "copies of the log", case_copies }, { "a folder of one node", case_not_shared })
