/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vmm/disks/copier.c on real files, while a guest writes all the time: when both disks are said to be the same they are, with all that
 * the guest was told is written; and it goes on with the one that was decided on.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "images/chain.h"
#include "tests/unit/unit.h"
#include "vmm/disks/blocks.h"
#include "vmm/disks/copier.h"
#include "vmm/disks/disk_image.h"
#include "vmm/machine.h"
#include "vmm/vm_config.h"

#define DISK_BYTES ((24u << 20) + 4096u)
#define ZONES	   24u
#define ZONE_BYTES (1u << 20)

struct slot {
	struct vmm_disk_req req; /* first */
	struct iovec iov;
	uint8_t *data;
	bool busy;
};

static struct vmm vm;
static struct vmm_machine machine;
static struct vmm_blk blk;
static struct vmm_uring *ring;
static struct vmm_copier *copier;
static struct slot slots[ZONES];
static uint8_t *shadow;
static unsigned n_writes, n_kicks;

static unsigned in_flight(const struct vmm_dev *dev)
{
	unsigned n = 0;

	for (unsigned i = 0; i < ZONES; i++)
		n += slots[i].busy;
	return n;
}

static void on_kick(void *arg, struct vmm_dev *dev, unsigned queue)
{
	n_kicks++;
}

static const struct vmm_dev_ops dev_ops = { .in_flight = in_flight };
static const struct vmm_host host = { .kick = on_kick };

/* As devices/blk.c does it. */
static void on_done(struct vmm_disk_req *req, int res)
{
	struct slot *s = (struct slot *)req;

	CU_ASSERT_EQUAL(res, 0);
	if (blk.disk->watch)
		blk.disk->watch->changed(blk.disk->watch, req->offset_bytes, req->len_bytes);
	s->busy = false;
}

static void guest_writes(void)
{
	pthread_mutex_lock(&vm.dev_lock);
	for (unsigned i = 0; i < ZONES; i++) {
		struct slot *s = &slots[i];
		uint64_t in = (uint64_t)(rand() % 200) * 4096, len = (uint64_t)(1 + rand() % 50) * 4096;

		if (s->busy || rand() % 4 || (blk.disk->watch && blk.disk->watch->hold))
			continue;
		s->req = (struct vmm_disk_req){ .op = VMM_DISK_WRITE, .offset_bytes = (uint64_t)i * ZONE_BYTES + in, .len_bytes = len };
		s->iov = (struct iovec){ s->data, len };
		s->req.iov = &s->iov;
		s->req.n_iov = 1;
		s->req.done = on_done;
		s->req.durable = blk.disk->file != NULL; /* so its tables are written, too */
		memset(s->data, 1 + rand() % 255, len);
		memcpy(shadow + s->req.offset_bytes, s->data, len);
		s->busy = true;
		n_writes++;
		CU_ASSERT_EQUAL(blk.disk->ops->submit(blk.disk, &s->req), 0);
	}
	vmm_udisk_flush((struct vmm_udisk *)(blk.disk->file ? blk.disk->file : blk.disk));
	pthread_mutex_unlock(&vm.dev_lock);
	(void)poll(NULL, 0, 1);
}

static void guest_rests(void)
{
	bool quiet = false;

	while (!quiet) {
		(void)poll(NULL, 0, 2);
		pthread_mutex_lock(&vm.dev_lock);
		quiet = !in_flight(NULL);
		pthread_mutex_unlock(&vm.dev_lock);
	}
}

static void same_as_shadow(const char *path, bool same)
{
	uint8_t *data = malloc(DISK_BYTES);
	int fd = open(path, O_RDONLY);

	CU_ASSERT_EQUAL(read(fd, data, DISK_BYTES), DISK_BYTES);
	CU_ASSERT_EQUAL(memcmp(data, shadow, DISK_BYTES) == 0, same);
	close(fd);
	free(data);
}

static struct vmm_disk *file_open(const char *path, off_t size_bytes, int flags)
{
	struct vmm_config_disk *c = calloc(1, sizeof(*c));
	int fd = open(path, O_RDWR | flags, 0600);
	struct vmm_disk *disk = NULL;
	char *error = NULL;

	CU_ASSERT_EQUAL(ftruncate(fd, size_bytes), 0);
	close(fd);
	strcpy(c->file, path);
	CU_ASSERT_EQUAL_FATAL(vmm_disk_file_new(ring, c, NULL, &vm, &disk, &error), 0);
	CU_ASSERT_EQUAL(disk->ops->open(disk, 1, &error), 0);
	free(c);
	return disk;
}

static struct vmm_disk *disk_new(const char *path)
{
	return file_open(path, DISK_BYTES, O_CREAT | O_TRUNC);
}

static struct vmm_copier_progress look(void)
{
	struct vmm_copier_progress p;

	vmm_copier_look(copier, &p);
	return p;
}

static void begin(void)
{
	vm.machine = &machine;
	machine.blks[0] = &blk;
	blk.virtio.dev.ops = &dev_ops;
	blk.virtio.dev.host = &host;
	pthread_mutex_init(&vm.dev_lock, NULL);
	shadow = calloc(1, DISK_BYTES);
	for (unsigned i = 0; i < ZONES; i++)
		CU_ASSERT_EQUAL_FATAL(posix_memalign((void **)&slots[i].data, 4096, ZONE_BYTES), 0);
	CU_ASSERT_EQUAL_FATAL(vmm_io_new(&vm.dev_lock, &vm.io), 0);
	CU_ASSERT_EQUAL_FATAL(vmm_uring_new(vm.io, &ring), 0);
	CU_ASSERT_EQUAL_FATAL(vmm_copier_new(&vm, 0, &copier), 0);
	vm.disks[0] = blk.disk = disk_new("copier_test.a");
	vm.n_disks = 1;
	CU_ASSERT_EQUAL_FATAL(vmm_io_start(vm.io, NULL), 0);
}

static void moves_while_it_writes(void)
{
	struct vmm_disk *to, *old;

	begin();
	to = disk_new("copier_test.b");
	for (unsigned i = 0; i < 50; i++)
		guest_writes();
	vmm_copier_begin(copier, to, 0);
	for (n_writes = 0; look().state != VMM_COPIER_SAME;)
		guest_writes();
	CU_ASSERT(n_writes > 0);
	CU_ASSERT(look().copied_bytes >= DISK_BYTES);
	CU_ASSERT_EQUAL(look().left_bytes, 0);
	same_as_shadow("copier_test.a", true);
	same_as_shadow("copier_test.b", true);
	n_writes = n_kicks = 0;
	guest_writes();
	CU_ASSERT_EQUAL(n_writes, 0); /* it waits */
	old = vmm_copier_end(copier, true);
	CU_ASSERT_EQUAL(n_kicks, 1);
	CU_ASSERT_PTR_EQUAL(vm.disks[0], to);
	CU_ASSERT_PTR_EQUAL(blk.disk, to);
	while (n_writes < 20)
		guest_writes();
	guest_rests();
	same_as_shadow("copier_test.b", true);
	same_as_shadow("copier_test.a", false);
	old->ops->free(old);
}

static void stays_where_it_is(void)
{
	struct vmm_disk *to = disk_new("copier_test.a"), *mine = vm.disks[0];

	for (unsigned same = 0; same < 2; same++) {
		vmm_copier_begin(copier, to, same ? 0 : 1);
		while (same ? look().state != VMM_COPIER_SAME : !look().copied_bytes)
			guest_writes();
		CU_ASSERT(same || look().left_bytes > 0); /* 1 MB a second */
		CU_ASSERT_PTR_EQUAL(vmm_copier_end(copier, false), to);
		CU_ASSERT_PTR_EQUAL(vm.disks[0], mine);
		for (n_writes = 0; n_writes < 20;)
			guest_writes();
		guest_rests();
		same_as_shadow("copier_test.b", true);
	}
	to->ops->free(to);
}

static void pieces_take(uint8_t *copy)
{
	struct vmm_disk_req *piece;

	while ((piece = vmm_copier_piece(copier))) {
		memcpy(copy + piece->offset_bytes, piece->iov->iov_base, piece->len_bytes);
		vmm_copier_piece_done(copier, piece);
	}
}

/* With a busy guest, an idle one, and a busy one again: each time the reader has the disk as it is while the guest waits. */
static void is_offered_to_a_reader(void)
{
	uint8_t *copy = malloc(DISK_BYTES);
	int wake_fd = eventfd(0, EFD_NONBLOCK);

	for (unsigned round = 1; round <= 3; round++) {
		memset(copy, 0xee, DISK_BYTES);
		CU_ASSERT_EQUAL(vmm_copier_offer(copier, wake_fd, 0), 0);
		for (; !look().near; pieces_take(copy))
			if (round != 2)
				guest_writes();
		for (n_writes = 0; round != 2 && n_writes < 50; pieces_take(copy))
			guest_writes();
		CU_ASSERT_EQUAL(look().state, VMM_COPIER_COPYING);
		vmm_copier_finish(copier);
		for (; look().state != VMM_COPIER_SAME; pieces_take(copy))
			if (round != 2)
				guest_writes();
		CU_ASSERT_EQUAL(memcmp(copy, shadow, DISK_BYTES), 0);
		CU_ASSERT(round != 2 || look().copied_bytes == DISK_BYTES);
		CU_ASSERT_PTR_NULL(vmm_copier_end(copier, false));
		for (n_writes = 0; n_writes < 10;)
			guest_writes();
		guest_rests();
	}
	/* A reader that takes nothing does not keep it from ending. */
	CU_ASSERT_EQUAL(vmm_copier_offer(copier, wake_fd, 0), 0);
	while (!vmm_copier_piece(copier))
		guest_writes();
	CU_ASSERT_PTR_NULL(vmm_copier_end(copier, false));
	guest_rests();
	close(wake_fd);
	free(copy);
}

/* An empty dynamic VHDX in a file of that size, as on a volume. */
static struct vmm_disk *image_new(const char *path, off_t file_bytes)
{
	static const struct vmm_config_disk on_volume = { .path = "a.vhdx" };
	struct img_make make = { .format = IMG_VHDX, .kind = IMG_DYNAMIC, .size_bytes = DISK_BYTES, .block_bytes = ZONE_BYTES };
	struct vmm_disk *file, *disk = NULL;
	struct img_posix f;
	char *error = NULL;

	CU_ASSERT_FATAL(img_posix_open(&f, path, IMG_POSIX_NEW) == 0 && img_create(&f.file, &make) == 0);
	img_posix_close(&f);
	file = file_open(path, file_bytes, 0);
	pthread_mutex_lock(&vm.dev_lock);
	CU_ASSERT_EQUAL(vmm_disk_image_new(&vm, ring, &on_volume, file, NULL, &disk, &error), 0);
	pthread_mutex_unlock(&vm.dev_lock);
	CU_ASSERT_EQUAL_FATAL(disk->ops->open(disk, 1, &error), 0);
	return disk;
}

static void image_is_shadow(const char *path, bool same)
{
	uint8_t *data = malloc(DISK_BYTES);
	struct img_chain c;

	CU_ASSERT_EQUAL_FATAL(img_chain_open(&c, path, IMG_VHDX, 0), 0);
	CU_ASSERT_EQUAL(img_read(c.links[0]->img, data, DISK_BYTES, 0), 0);
	CU_ASSERT_EQUAL(memcmp(data, shadow, DISK_BYTES) == 0, same);
	img_chain_close(&c);
	free(data);
}

static void disk_free(struct vmm_disk *disk)
{
	pthread_mutex_lock(&vm.dev_lock);
	disk->ops->free(disk);
	pthread_mutex_unlock(&vm.dev_lock);
}

/* The guest begins when the tables have been copied, so they change afterwards. */
static void an_image_moves(void)
{
	const off_t roomy = 40 << 20, tight = 8 << 20;
	struct vmm_disk *raw = vm.disks[0], *image = image_new("copier_test.old", roomy);
	uint8_t *raw_shadow = shadow;

	shadow = calloc(1, DISK_BYTES);
	vm.disks[0] = blk.disk = image;
	vmm_copier_begin(copier, file_open("copier_test.new", roomy, O_CREAT | O_TRUNC), 40);
	while (look().copied_bytes < (uint64_t)tight)
		(void)poll(NULL, 0, 1);
	while (look().state != VMM_COPIER_SAME)
		guest_writes();
	image_is_shadow("copier_test.new", true);
	disk_free(vmm_copier_end(copier, true));
	for (n_writes = 0; n_writes < 20;)
		guest_writes();
	guest_rests();
	image_is_shadow("copier_test.new", true);
	image_is_shadow("copier_test.old", false);
	disk_free(image);

	/* Its file grows during the copy; and then it has grown before the next one. */
	memset(shadow, 0, DISK_BYTES);
	vm.disks[0] = blk.disk = image = image_new("copier_test.old", tight);
	for (unsigned i = 0; i < 2; i++) {
		vmm_copier_begin(copier, file_open("copier_test.new", tight, O_TRUNC), 40);
		while (look().state < VMM_COPIER_SAME)
			guest_writes();
		CU_ASSERT_EQUAL(look().error, 0);
		image_is_shadow("copier_test.new", true);
		disk_free(vmm_copier_end(copier, false));
		while (vmm_disk_file_bytes(image) <= (uint64_t)tight) {
			guest_writes();
			guest_rests();
		}
		image_is_shadow("copier_test.old", true);
	}
	disk_free(image);
	free(shadow);
	shadow = raw_shadow;
	vm.disks[0] = blk.disk = raw;

	/* A raw disk needs a target of its own size, and a failed copy never replaces the disk. */
	vmm_copier_begin(copier, file_open("copier_test.new", tight, O_TRUNC), 1);
	CU_ASSERT_EQUAL(look().error, EFBIG);
	disk_free(vmm_copier_end(copier, true));
	CU_ASSERT_PTR_EQUAL(vm.disks[0], raw);
	(void)unlink("copier_test.old");
	(void)unlink("copier_test.new");
}

/* Without a lease nobody writes, to either disk. */
static void waits_for_its_lease(void)
{
	struct vmm_disk *to = disk_new("copier_test.a");
	uint64_t before;

	pthread_mutex_lock(&vm.dev_lock);
	vm.devs_frozen = true;
	pthread_mutex_unlock(&vm.dev_lock);
	vmm_copier_begin(copier, to, 0);
	(void)poll(NULL, 0, 50);
	before = look().copied_bytes;
	CU_ASSERT_EQUAL(before, 0);
	pthread_mutex_lock(&vm.dev_lock);
	vm.devs_frozen = false;
	pthread_mutex_unlock(&vm.dev_lock);
	while (look().state != VMM_COPIER_SAME)
		(void)poll(NULL, 0, 1);
	same_as_shadow("copier_test.a", true);
	CU_ASSERT_PTR_EQUAL(vmm_copier_end(copier, false), to);
	vmm_io_stop(vm.io);
	vmm_copier_free(copier);
	vmm_uring_free(ring);
	to->ops->free(to);
	vm.disks[0]->ops->free(vm.disks[0]);
	vmm_io_free(vm.io);
	(void)unlink("copier_test.a");
	(void)unlink("copier_test.b");
}

static void blocks(void)
{
	uint64_t at, len;
	struct vmm_blocks b;

	CU_ASSERT_EQUAL(vmm_blocks_init(&b, 200 * VMM_BLOCK_BYTES + 512), 0);
	CU_ASSERT_FALSE(vmm_blocks_take(&b, VMM_BLOCK_BYTES, &at, &len));
	vmm_blocks_mark(&b, 200 * VMM_BLOCK_BYTES, UINT64_MAX);
	vmm_blocks_mark(&b, VMM_BLOCK_BYTES - 1, 2);
	vmm_blocks_mark(&b, 1, 0);
	vmm_blocks_mark(&b, UINT64_MAX, 1);
	CU_ASSERT_EQUAL(b.marked, 3);
	CU_ASSERT_TRUE(vmm_blocks_take(&b, UINT64_MAX, &at, &len));
	CU_ASSERT_EQUAL(at, 0);
	CU_ASSERT_EQUAL(len, 2 * VMM_BLOCK_BYTES);
	CU_ASSERT_TRUE(vmm_blocks_take(&b, 1, &at, &len));
	CU_ASSERT_EQUAL(at, 200 * VMM_BLOCK_BYTES);
	CU_ASSERT_EQUAL(len, 512);
	CU_ASSERT_FALSE(vmm_blocks_take(&b, 1, &at, &len));
	vmm_blocks_mark(&b, 70 * VMM_BLOCK_BYTES, 1); /* behind where it is: from the beginning again */
	CU_ASSERT_TRUE(vmm_blocks_take(&b, 1, &at, &len));
	CU_ASSERT_EQUAL(at, 70 * VMM_BLOCK_BYTES);
	vmm_blocks_free(&b);
}

UNIT_MAIN("vmm: a disk is copied while its guest writes", { "blocks", blocks }, { "moves while it writes", moves_while_it_writes },
	  { "stays where it is", stays_where_it_is }, { "is offered to a reader", is_offered_to_a_reader },
	  { "an image moves", an_image_moves }, { "waits for its lease", waits_for_its_lease })
