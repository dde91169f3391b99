/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A file system that is really full: the reserve, and the store that lives on it.  Needs root (a tmpfs in a
 * mount namespace of its own); without, only the judgement is tested.
 */
#include "clusterd/store/space.h"
#include "clusterd/store/store_sqlite.h"
#include "tests/unit/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#define FS_BYTES "48m"
#define WAIT_MS	 60000

static const uint8_t uuid[CL_UUID_BYTES] = { 1, 2, 3 };
static char dir[64] = "/tmp/hf-space-XXXXXX", path[200], filler[96], reserve[200];
static struct cd_loop_calls *calls;
static struct cd_store *store;
static uint64_t durable;
static unsigned troubles, wells;

static void judged(void)
{
	CU_ASSERT_EQUAL(cd_space_judge(CORE_SPACE_OK, 89, true), CORE_SPACE_OK);
	CU_ASSERT_EQUAL(cd_space_judge(CORE_SPACE_OK, 90, true), CORE_SPACE_LOW);
	/* Taken back not before 88, so that it does not come and go with each file. */
	CU_ASSERT_EQUAL(cd_space_judge(CORE_SPACE_LOW, 88, true), CORE_SPACE_LOW);
	CU_ASSERT_EQUAL(cd_space_judge(CORE_SPACE_LOW, 87, true), CORE_SPACE_OK);
	CU_ASSERT_EQUAL(cd_space_judge(CORE_SPACE_NONE, 88, true), CORE_SPACE_LOW);
	CU_ASSERT_EQUAL(cd_space_judge(CORE_SPACE_OK, 10, false), CORE_SPACE_NONE);
}

static bool begin(void)
{
	char options[32] = "size=" FS_BYTES;
	static bool mounted;

	if (geteuid() != 0)
		return false;
	if (mounted)
		return true;
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(dir));
	if (unshare(CLONE_NEWNS) < 0 || mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
	    mount("tmpfs", dir, "tmpfs", 0, options) < 0) {
		printf("(no tmpfs: %s) ", strerror(errno));
		return false;
	}
	snprintf(path, sizeof(path), "%s/state.db", dir);
	snprintf(filler, sizeof(filler), "%s/filler", dir);
	snprintf(reserve, sizeof(reserve), "%s/" CD_RESERVE_NAME, dir);
	return mounted = true;
}

/* All of it but so many bytes. */
static void fill(size_t leave)
{
	static char block[4096];
	int fd = open(filler, O_WRONLY | O_CREAT | O_APPEND, 0600);
	struct stat st;

	CU_ASSERT_FATAL(fd >= 0);
	while (write(fd, block, sizeof(block)) > 0)
		;
	CU_ASSERT_EQUAL(errno, ENOSPC);
	CU_ASSERT_EQUAL_FATAL(fstat(fd, &st), 0);
	CU_ASSERT_EQUAL(ftruncate(fd, st.st_size - (off_t)leave), 0);
	close(fd);
}

static void given_and_made_anew(void)
{
	struct cd_space space;
	struct stat st;

	if (!begin())
		return;
	CU_ASSERT_EQUAL(cd_space_look(dir, CORE_SPACE_OK, &space), 0);
	CU_ASSERT_EQUAL(space.space, CORE_SPACE_OK);
	CU_ASSERT_EQUAL_FATAL(stat(reserve, &st), 0);
	CU_ASSERT_TRUE((uint64_t)st.st_blocks * 512 >= CD_RESERVE_BYTES);
	fill(1 << 20);
	CU_ASSERT_EQUAL(cd_space_look(dir, CORE_SPACE_OK, &space), 0);
	CU_ASSERT_EQUAL(space.space, CORE_SPACE_LOW);
	CU_ASSERT_TRUE(cd_space_give(dir));
	CU_ASSERT_FALSE(cd_space_give(dir));
	/* What was given up is not taken back at once: it is needed. */
	CU_ASSERT_EQUAL(cd_space_look(dir, CORE_SPACE_LOW, &space), 0);
	CU_ASSERT_EQUAL(space.space, CORE_SPACE_NONE);
	CU_ASSERT_NOT_EQUAL(stat(reserve, &st), 0);
	unlink(filler);
	CU_ASSERT_EQUAL(cd_space_look(dir, CORE_SPACE_NONE, &space), 0);
	CU_ASSERT_EQUAL(space.space, CORE_SPACE_OK);
	CU_ASSERT_EQUAL(stat(reserve, &st), 0);
}

static void on_durable(void *arg, uint64_t op)
{
	durable = op;
}

static void on_trouble(void *arg, const char *text)
{
	if (text)
		troubles++;
	else
		wells++;
}

static void on_over(void *arg, const char *text)
{
	CU_FAIL("an I/O error where there is only no room");
}

static const struct cd_store_ops ops = { on_durable, on_trouble, on_over };

static void pump(bool (*until)(void))
{
	for (int i = 0; i < WAIT_MS / 10 && !until(); i++) {
		struct pollfd pfd = { .fd = cd_loop_calls_fd(calls), .events = POLLIN };

		poll(&pfd, 1, 10);
		cd_loop_calls_run(calls);
	}
	CU_ASSERT_FATAL(until());
}

static uint64_t op;

static bool all_durable(void)
{
	return durable == op;
}

static bool all_well(void)
{
	return durable == op && wells == troubles;
}

static bool in_trouble(void)
{
	return troubles > wells;
}

/* A promise of a few KiB. */
static void promise(void)
{
	static const char data[8192];
	struct log_out out = { .store = LOG_STORE_PROMISE, .data = data, .len_bytes = sizeof(data) };

	out.op = out.epoch = ++op;
	cd_store_write(store, &out);
}

static void the_store_goes_on(void)
{
	struct cd_space space;
	struct stat st;
	char *error = NULL;

	if (!begin())
		return;
	CU_ASSERT_EQUAL_FATAL(cd_loop_calls_new(&calls), 0);
	CU_ASSERT_EQUAL_FATAL(cd_store_open(path, uuid, 1, true, &store, &error), 0);
	CU_ASSERT_EQUAL_FATAL(cd_store_start(store, calls, &ops, NULL), 0);
	promise();
	pump(all_durable);
	CU_ASSERT_EQUAL(cd_space_look(dir, CORE_SPACE_OK, &space), 0);
	CU_ASSERT_EQUAL_FATAL(stat(reserve, &st), 0);
	fill(0);
	/* More than what the file has room for; told once, and written all the same. */
	for (int i = 0; i < 20; i++)
		promise();
	pump(all_well);
	CU_ASSERT_EQUAL(troubles, 1);
	CU_ASSERT_NOT_EQUAL(stat(reserve, &st), 0);
	/* The reserve is gone, too: it waits, and is told once of that. */
	fill(0);
	for (int i = 0; i < 20; i++)
		promise();
	pump(in_trouble);
	CU_ASSERT_TRUE(durable < op);
	unlink(filler);
	pump(all_well);
	CU_ASSERT_EQUAL(troubles, 2);
}

/* A node that was cut off with a full disk: it starts when there is room, however that came. */
static void opened_when_full(void)
{
	struct cd_store *again = NULL;
	struct cd_space space;
	struct stat st;
	char *error = NULL, copy[96], command[800];

	if (!begin())
		return;
	/* As a power cut leaves it: with a write-ahead log, and no index of it. */
	snprintf(copy, sizeof(copy), "%s/cut", dir);
	snprintf(command, sizeof(command), "mkdir %s && cp %s %s-wal %s/", copy, path, path, copy);
	CU_ASSERT_EQUAL_FATAL(system(command), 0);
	CU_ASSERT_EQUAL(cd_space_look(copy, CORE_SPACE_OK, &space), 0);
	fill(0);
	snprintf(path, sizeof(path), "%s/state.db", copy);
	snprintf(reserve, sizeof(reserve), "%s/" CD_RESERVE_NAME, copy);
	CU_ASSERT_EQUAL(stat(reserve, &st), 0);
	CU_ASSERT_EQUAL_FATAL(cd_store_open(path, uuid, 1, false, &again, &error), 0);
	CU_ASSERT_NOT_EQUAL(stat(reserve, &st), 0);
	cd_store_close(again);
	again = NULL;
	/* Without a reserve: no damage, no end, but "no room". */
	fill(0);
	CU_ASSERT_EQUAL(cd_store_open(path, uuid, 1, false, &again, &error), -ENOSPC);
	CU_ASSERT_PTR_NULL(again);
	CU_ASSERT_PTR_NOT_NULL_FATAL(error);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "no free space"));
	CU_ASSERT_PTR_NULL(strstr(error, "damaged"));
	free(error);
	unlink(filler);
	CU_ASSERT_EQUAL_FATAL(cd_store_open(path, uuid, 1, false, &again, &error), 0);
	cd_store_close(again);
	umount2(dir, MNT_DETACH);
	rmdir(dir);
}

UNIT_MAIN("space", { "judged", judged }, { "given and made anew", given_and_made_anew },
	  { "the store goes on", the_store_goes_on }, { "opened when full", opened_when_full })
