/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the owner does while another operation is under way: the linker puts two functions of this file between the owner and its
 * file system, which hold a truncate or a write up.
 */
#include "tests/contract/csv_owner_contract.h"

#include "csv/owner/fs.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static pthread_mutex_t gate_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t gate_cond = PTHREAD_COND_INITIALIZER;
static bool gate_shut;
static unsigned gate_waiting;

static void gate_set(bool shut)
{
	pthread_mutex_lock(&gate_lock);
	gate_shut = shut;
	pthread_cond_broadcast(&gate_cond);
	pthread_mutex_unlock(&gate_lock);
}

static void gate_pass(void)
{
	pthread_mutex_lock(&gate_lock);
	gate_waiting++;
	pthread_cond_broadcast(&gate_cond);
	while (gate_shut)
		pthread_cond_wait(&gate_cond, &gate_lock);
	gate_waiting--;
	pthread_mutex_unlock(&gate_lock);
}

static void gate_reached(void)
{
	pthread_mutex_lock(&gate_lock);
	while (!gate_waiting)
		pthread_cond_wait(&gate_cond, &gate_lock);
	pthread_mutex_unlock(&gate_lock);
}

int __real_csv_fs_truncate(struct csv_fs_file *file, uint64_t size);
int __wrap_csv_fs_truncate(struct csv_fs_file *file, uint64_t size);
int __wrap_csv_fs_truncate(struct csv_fs_file *file, uint64_t size)
{
	gate_pass();
	return __real_csv_fs_truncate(file, size);
}

int __real_csv_fs_write(struct csv_fs_file *file, uint64_t off, const void *data, size_t len,
			bool *ret_changed);
int __wrap_csv_fs_write(struct csv_fs_file *file, uint64_t off, const void *data, size_t len,
			bool *ret_changed);
int __wrap_csv_fs_write(struct csv_fs_file *file, uint64_t off, const void *data, size_t len,
			bool *ret_changed)
{
	gate_pass();
	return __real_csv_fs_write(file, off, data, len, ret_changed);
}

/* An operation in a thread of its own. */
struct aside {
	uint32_t node;
	enum csv_rpc_op op;
	struct csv_rpc_msg m, r;
	void *buf;
	int32_t rc;
	pthread_t thread;
};

static void *aside_main(void *arg)
{
	static uint64_t seq = 1000;
	struct aside *a = arg;
	struct csv_rpc_hdr h = {.kind = CSV_RPC_REQUEST, .op = a->op, .term = term,
				.slot = 1 + a->node, .seq = ++seq};
	struct csv_peer peer = {a->node, 100 + a->node, true};

	a->rc = csv_owner_serve(owner, &peer, &h, &a->m, &a->r, a->buf);
	return NULL;
}

static int aside_start(struct aside *a, uint32_t node, enum csv_rpc_op op)
{
	a->node = node;
	a->op = op;
	CHECK(a->buf || !posix_memalign(&a->buf, 4096, CSV_BUF_BYTES));
	CHECK(!pthread_create(&a->thread, NULL, aside_main, a));
	return 0;
}

static struct aside side;

static int image_whole(struct csv_fh fh, uint64_t *ret_version)
{
	msg(fh, "");
	m.flags = CSV_SET_SIZE;
	m.attr.size = 4u << 20;
	CHECK(ask(1, CSV_OP_SETATTR) == 0);
	msg(fh, "");
	m.len = 4u << 20;
	CHECK(ask(1, CSV_OP_ZEROFILL) == 0);
	msg(fh, "");
	CHECK(ask(2, CSV_OP_PREPARE) == 0 && (r.flags & CSV_LAYOUT_WHOLE));
	*ret_version = r.version;
	return 0;
}

/* A VM starts while the file is being cut: it does not get the blocks of before. */
static int start_beside_truncate(struct csv_fh fh)
{
	uint64_t version;

	if (image_whole(fh, &version))
		return 1;
	gate_set(true);
	memset(&side.m, 0, sizeof(side.m));
	side.m.fh = fh;
	side.m.flags = CSV_SET_SIZE;
	side.m.attr.size = 4096;
	CHECK(aside_start(&side, 1, CSV_OP_SETATTR) == 0);
	gate_reached();
	msg(fh, "");
	strcpy(m.vm, "vm");
	m.generation = 50;
	m.version = version;
	CHECK(ask(2, CSV_OP_XOPEN) == -ETIMEDOUT);
	gate_set(false);
	pthread_join(side.thread, NULL);
	CHECK(side.rc == 0 && side.r.attr.size == 4096);
	CHECK(ask(2, CSV_OP_XOPEN) == 0 && r.flags == CSV_LAYOUT_WHOLE && r.version != version);
	CHECK(ask(2, CSV_OP_XCLOSE) == 0);
	/* The same by chance, as the review found it. */
	for (unsigned i = 0; i < 40; i++) {
		if (image_whole(fh, &version))
			return 1;
		CHECK(aside_start(&side, 1, CSV_OP_SETATTR) == 0);
		usleep(i * 25);
		msg(fh, "");
		strcpy(m.vm, "vm");
		m.generation = 100 + i;
		m.version = version;
		CHECK(ask(2, CSV_OP_XOPEN) == 0);
		pthread_join(side.thread, NULL);
		CHECK(side.rc == -ETXTBSY || (side.rc == 0 && !(r.flags & CSV_LAYOUT_SAME)));
		CHECK(ask(2, CSV_OP_XCLOSE) == 0);
	}
	return 0;
}

/* The owner's own command for a node that is fenced meanwhile: no fence ends it. */
static int start_beside_late_write(struct csv_fh fh)
{
	uint64_t version;

	if (image_whole(fh, &version))
		return 1;
	msg(fh, "");
	strcpy(m.vm, "vm");
	m.generation = 200;
	CHECK(ask(2, CSV_OP_XOPEN) == 0);
	m.seq = r.seq;
	CHECK(ask(2, CSV_OP_LAYOUTRETURN) == 0); /* redirected */
	gate_set(true);
	memset(&side.m, 0, sizeof(side.m));
	side.m.fh = fh;
	side.m.data = "old";
	side.m.data_bytes = 3;
	side.m.generation = 200;
	strcpy(side.m.vm, "vm");
	CHECK(aside_start(&side, 2, CSV_OP_XWRITE) == 0);
	gate_reached();
	CHECK(csv_owner_member_gone(owner, 2, UINT64_MAX) == -EBUSY);
	m.generation = 201;
	CHECK(ask(1, CSV_OP_XOPEN) == -ETIMEDOUT);
	gate_set(false);
	pthread_join(side.thread, NULL);
	CHECK(csv_owner_member_gone(owner, 2, UINT64_MAX) == 0);
	CHECK(ask(1, CSV_OP_XOPEN) == 0);
	CHECK(ask(1, CSV_OP_XCLOSE) == 0);
	keys[2]++;
	CHECK(greet(2) == 0 && ask(2, CSV_OP_RECLAIM_DONE) == 0);
	return 0;
}

static int rename_ask(const char *from, const char *to, unsigned flags)
{
	msg((struct csv_fh){0}, from);
	snprintf(m.name2, sizeof(m.name2), "%s", to);
	m.flags = flags;
	return ask(1, CSV_OP_RENAME);
}

static int in_folder(struct csv_fh dir, const char *name, struct csv_fh *ret)
{
	msg(dir, name);
	m.mode = S_IFDIR | 0755;
	CHECK(ask(1, CSV_OP_MKDIR) == 0);
	*ret = r.attr.fh;
	return 0;
}

/* A folder with a disk somewhere below it keeps its name, too; others may be renamed. */
static int folders(struct csv_fh disk)
{
	const struct csv_fh root = {0};
	struct csv_fh top, mid, other, low;

	if (in_folder(root, "top", &top) || in_folder(top, "mid", &mid) || in_folder(mid, "low", &low) ||
	    in_folder(root, "other", &other))
		return 1;
	for (int i = 0; i < 40; i++) {
		char name[16];

		snprintf(name, sizeof(name), "f%d", i);
		msg(mid, name);
		CHECK(ask(1, CSV_OP_CREATE) == 0);
	}
	CHECK(rename_ask("top", "top2", 0) == 0 && rename_ask("top2", "top", 0) == 0);
	/* Moved into it while it is nobody's. */
	msg(disk, "");
	strcpy(m.vm, "a");
	CHECK(ask(1, CSV_OP_XDISOWN) == 0);
	msg(root, "disk");
	m.fh2 = low;
	strcpy(m.name2, "disk");
	CHECK(ask(1, CSV_OP_RENAME) == 0);
	msg(disk, "");
	strcpy(m.vm, "a");
	m.generation = 241;
	CHECK(ask(2, CSV_OP_XOPEN) == 0);
	CHECK(rename_ask("top", "top2", 0) == -ETXTBSY);
	CHECK(rename_ask("other", "top", 2 /* exchange */) == -ETXTBSY);
	CHECK(rename_ask("top", "other", 2) == -ETXTBSY);
	msg(disk, "");
	m.generation = 241;
	CHECK(ask(2, CSV_OP_XCLOSE) == 0);
	CHECK(rename_ask("top", "top2", 0) == -EBUSY);
	CHECK(rename_ask("other", "other2", 0) == 0);
	/* Inside it, what does not hold the disk is free. */
	msg(mid, "f7");
	m.fh2 = mid;
	strcpy(m.name2, "g7");
	CHECK(ask(1, CSV_OP_RENAME) == 0);
	msg(disk, "");
	strcpy(m.vm, "a");
	CHECK(ask(1, CSV_OP_XDISOWN) == 0);
	CHECK(rename_ask("top", "top2", 0) == 0);
	msg(low, "disk");
	m.fh2 = root;
	strcpy(m.name2, "disk");
	CHECK(ask(1, CSV_OP_RENAME) == 0);
	return 0;
}

/* A disk keeps its one name while a VM has it, and while it is on record as one's; no second VM gets it. */
static int one_name(void)
{
	const struct csv_fh root = {0};
	struct csv_fh fh;
	uint64_t version;

	msg(root, "plain");
	CHECK(ask(1, CSV_OP_CREATE) == 0);
	msg(root, "disk");
	CHECK(ask(1, CSV_OP_CREATE) == 0);
	fh = r.attr.fh;
	/* Never a disk: may be moved and linked, and the link does not make it one. */
	CHECK(rename_ask("disk", "disk2", 0) == 0 && rename_ask("disk2", "disk", 0) == 0);
	msg(fh, "");
	strcpy(m.name2, "second");
	CHECK(ask(1, CSV_OP_LINK) == 0);
	if (image_whole(fh, &version))
		return 1;
	msg(fh, "");
	strcpy(m.vm, "a");
	m.generation = 241;
	CHECK(ask(2, CSV_OP_XOPEN) == 0);
	for (int open = 1; open >= 0; open--) {
		const int busy = open ? -ETXTBSY : -EBUSY;

		CHECK(rename_ask("disk", "disk2", 0) == busy);
		CHECK(rename_ask("second", "disk2", 0) == busy);
		CHECK(rename_ask("plain", "disk", 0) == busy);
		CHECK(rename_ask("plain", "disk", 2 /* exchange */) == busy);
		CHECK(rename_ask("disk", "plain", 2) == busy);
		msg(fh, "");
		strcpy(m.name2, "third");
		CHECK(ask(1, CSV_OP_LINK) == busy);
		/* By its second name, with whatever number: it is the disk of a. */
		msg(fh, "");
		strcpy(m.vm, "x");
		m.generation = 1000;
		CHECK(ask(1, CSV_OP_XOPEN) == -ETXTBSY);
		CHECK(ask(1, CSV_OP_XWHOSE) == 0 && !strcmp(r.vm, "a") && r.generation == 241);
		CHECK(ask(1, CSV_OP_XDISOWN) == (open ? -ETXTBSY : -EPERM));
		strcpy(m.vm, "a");
		m.generation = 34;
		CHECK(ask(1, CSV_OP_XOPEN) == -ESTALE);
		CHECK(ask(1, CSV_OP_XWHOSE) == 0 && r.generation == 241);
		m.generation = 241;
		if (open)
			CHECK(ask(2, CSV_OP_XCLOSE) == 0);
	}
	if (folders(fh))
		return 1;
	/* Given up by its name, it is a file like any other; a new VM begins with its own numbers. */
	msg(fh, "");
	strcpy(m.vm, "a");
	CHECK(ask(1, CSV_OP_XDISOWN) == 0);
	CHECK(rename_ask("disk", "disk2", 0) == 0);
	msg(fh, "");
	strcpy(m.vm, "x");
	m.generation = 3;
	CHECK(ask(1, CSV_OP_XOPEN) == 0 && ask(1, CSV_OP_XCLOSE) == 0);
	/* A stopped VM's disk may be deleted. */
	msg(root, "disk2");
	CHECK(ask(1, CSV_OP_UNLINK) == 0);
	return 0;
}

int under_way(struct csv_fh img)
{
	struct csv_fh fh;

	msg((struct csv_fh){0}, "img2");
	CHECK(ask(1, CSV_OP_CREATE) == 0);
	fh = r.attr.fh;
	if (start_beside_truncate(fh) || start_beside_late_write(fh) || one_name())
		return 1;
	msg(img, "");
	CHECK(ask(2, CSV_OP_OPEN) == 0);
	return 0;
}
