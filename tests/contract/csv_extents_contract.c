/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Thin disks grow to 64 TiB by the owner's own GROW and SHRINK, on a real XFS in a sparse file: in
 * bursts with truncations, and then in free space that has only pieces of 256 MiB.  The blocks are
 * allocated but not zeroed; tests/operations/files/space.py runs a guest on a fragmented file.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/cl_growth.h"
#include "csv/owner/fs_priv.h"
#include "csv/owner/owner_priv.h"
#include "csv/rpc/buf.h"
#include "tests/contract/check.h"

#define MIB	    (1ull << 20)
#define TIB	    (1ull << 40)
#define FILE_BYTES  (64 * TIB + 512 * MIB) /* with its block table */
#define PIECE_BYTES (256 * MIB)

static struct csv_owner *owner;
static const struct csv_peer peer = { .node = 1, .instance = 1, .xwrite = true };
static struct csv_rpc_msg reply;
static bool level_10 = true;
static unsigned warnings;

// NOLINTBEGIN: the linker's name
int __wrap_csv_fs_grow(struct csv_fs_file *file, uint64_t size, uint64_t step, uint64_t *ret_size);
int __wrap_csv_fs_grow(struct csv_fs_file *file, uint64_t size, uint64_t step, uint64_t *ret_size)
{
	*ret_size = size;
	return ftruncate(file->direct, (off_t)size) ? -errno : 0;
}
// NOLINTEND

static bool at_r4(void *arg)
{
	return level_10;
}

static void on_warning(void *arg, const char *state, const char *text)
{
	warnings++;
}

static void on_change(void *arg, const char *trouble)
{
}

static int ask(enum csv_rpc_op op, struct csv_rpc_msg request)
{
	static uint64_t seq;
	const struct csv_rpc_hdr header = { .op = op, .term = 1, .slot = 1, .seq = ++seq };

	request.generation = 1;
	request.vm[0] = 'a';
	return csv_owner_serve(owner, &peer, &header, &request, &reply,
			       csv_thread_buf(CSV_BUF_DATA));
}

static int disk_new(char name, struct csv_fh *ret)
{
	CHECK(ask(CSV_OP_CREATE, (struct csv_rpc_msg){ .name = { name }, .mode = S_IFREG }) == 0);
	*ret = reply.attr.fh;
	return ask(CSV_OP_XOPEN, (struct csv_rpc_msg){ .fh = *ret });
}

static int grow(struct csv_fh fh, uint64_t size)
{
	return ask(CSV_OP_GROW, (struct csv_rpc_msg){ .fh = fh,
						      .len = cl_growth_allocation(size),
						      .flags = CSV_GROW_RESERVE });
}

static int shrink(struct csv_fh fh, uint64_t size)
{
	CHECK(ask(CSV_OP_SHRINK, (struct csv_rpc_msg){ .fh = fh }) == 0);
	return ask(CSV_OP_SHRINK, (struct csv_rpc_msg){ .fh = fh, .len = size, .seq = reply.seq });
}

/* As a layout counts them, with neighbors joined; 0 if the file has a hole. */
static unsigned extents(struct csv_fh fh)
{
	struct csv_wire_extent e = { 0 };
	struct csv_fs_file *file;
	unsigned n = 0;
	uint64_t at;

	if (csv_fs_file_open(owner->fs, fh, &file))
		return 0;
	for (at = 0; at < FILE_BYTES; at += e.len) {
		const uint64_t end = e.dev_off + e.len;

		if (csv_fs_extent(file, at, FILE_BYTES, &e) < 0)
			break;
		n += e.dev_off != end;
	}
	csv_fs_file_close(file);
	printf("%llu GiB in %u extents\n", (unsigned long long)at >> 30, n);
	return at < FILE_BYTES ? 0 : n;
}

/* Four to eight bursts for each allocation unit, and now and then a trim of 5 %. */
static int bursts(const struct csv_fh disks[2])
{
	unsigned count;

	for (uint64_t size = PIECE_BYTES, n = 1; size < FILE_BYTES; n++) {
		size += (size / 4096 / PIECE_BYTES + 1) * PIECE_BYTES;
		for (unsigned i = 0; i < 2; i++) {
			CHECK(grow(disks[i], size + PIECE_BYTES) == 0);
			CHECK(shrink(disks[i], n % 1000 ? size : size / 20 / MIB * 19 * MIB) == 0);
		}
	}
	count = extents(disks[0]);
	CHECK(count && count < 8000);
	return 0;
}

/* Both disks keep every other piece.  A third one meets the limit of level 9, and then passes it.
 */
static int aged(const struct csv_fh disks[2])
{
	struct csv_fh third;
	uint64_t size = 0;
	int rc = 0;

	for (unsigned i = 0; i < 2; i++) {
		const int fd = csv_fs_fd(owner->fs, disks[i], O_RDWR);

		for (uint64_t at = 0; at < FILE_BYTES; at += 2 * PIECE_BYTES)
			CHECK(fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)at,
					PIECE_BYTES) == 0);
		close(fd);
	}
	CHECK(disk_new('c', &third) == 0 && !warnings);
	for (level_10 = false; !rc; size = rc ? size : reply.len)
		rc = grow(third, size + 1);
	CHECK(rc == -EFBIG && warnings == 3);
	for (level_10 = true; size < FILE_BYTES; size = reply.len)
		CHECK(grow(third, size + 1) == 0);
	CHECK(extents(third) > 200000 && warnings == 3);
	return 0;
}

/* The device detaches itself when this process ends. */
static bool loop_new(int image, uint64_t offset, char *ret_path, size_t cap_bytes)
{
	const struct loop_config config = { .fd = (uint32_t)image,
					    .info = { .lo_offset = offset,
						      .lo_flags = LO_FLAGS_AUTOCLEAR } };
	const int control = open("/dev/loop-control", O_RDWR);
	int rc;

	do {
		(void)snprintf(ret_path, cap_bytes, "/dev/loop%d",
			       ioctl(control, LOOP_CTL_GET_FREE));
		rc = ioctl(open(ret_path, O_RDWR), LOOP_CONFIGURE, &config);
	} while (rc < 0 && errno == EBUSY);
	return rc == 0;
}

int main(void)
{
	static _Alignas(4096) uint8_t block[CSV_LUN_BLOCK];
	struct csv_owner_config config = { .volume = "extents",
					   .node = 1,
					   .prkey = 1,
					   .term = 1,
					   .changed = on_change,
					   .warn = on_warning,
					   .at_r4 = at_r4 };
	const int image = memfd_create("lun", 0);
	char error[CSV_LUN_TEXT_MAX], command[256];
	struct csv_fh disks[2];
	struct csv_lun *lun;
	bool active;

	if (ftruncate(image, 130 * TIB) ||
	    !loop_new(image, 0, config.device, sizeof(config.device)) ||
	    !loop_new(image, CSV_LUN_DATA_OFF, config.data_device, sizeof(config.data_device))) {
		printf("SKIP: needs root and loop devices\n");
		return 77;
	}
	csv_term_encode(&(struct csv_term){ .state = CSV_TERM_RELEASED }, block);
	CHECK(csv_lun_open(config.device, &lun, error) == 0);
	CHECK(csv_lun_block_write(lun, CSV_LUN_BLOCK_TERM, block) == 0);
	csv_lun_close(lun);
	(void)snprintf(command, sizeof(command), "mkfs.xfs -qK -m reflink=0 -l size=64m %s",
		       config.data_device);
	CHECK(system(command) == 0); // NOLINT: a fixed command
	CHECK(csv_owner_start(&config, &owner, error) == 0);
	CHECK(csv_owner_hello(owner, &peer, 1, 1, &(struct csv_recall_sink){ 0 }, &active) == 0);
	CHECK(ask(CSV_OP_RECLAIM_DONE, (struct csv_rpc_msg){ 0 }) == 0);
	CHECK(disk_new('a', disks) == 0 && disk_new('b', disks + 1) == 0);
	CHECK(bursts(disks) == 0 && aged(disks) == 0);
	CHECK(csv_owner_release(owner, error) == 0);
	csv_owner_free(owner);
	printf("ok\n");
	return 0;
}
