/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Disks of images, with many requests at once, on real files: what a guest wrote is there for its
 * reads, and for whoever opens the image later.  While the node's lease is over, nothing new is
 * written.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/cl_table_memory.h"
#include "images/chain.h"
#include "tests/unit/unit.h"
#include "vmm/disks/arrival.h"
#include "vmm/disks/disk_image.h"
#include "vmm/machine.h"
#include "vmm/vm_config.h"

#define DISK_BYTES (20u << 20)
#define ZONES	   20u
#define ZONE_BYTES (DISK_BYTES / ZONES)
#define SCATTERED  800u
#define REQUESTS   900u

struct slot {
	struct vmm_disk_req req; /* first */
	struct iovec iov[3];
	uint8_t *data;
	bool busy;
};

static struct vmm vm;
static struct vmm_uring *ring;
static struct slot slots[ZONES];
static uint8_t *shadow;
static unsigned n_done, n_wrong;
static bool fixed, arrives;
static uint64_t seed = 7;

static uint64_t any(uint64_t below)
{
	seed ^= seed << 13;
	seed ^= seed >> 7;
	seed ^= seed << 17;
	return seed % below;
}

static void on_done(struct vmm_disk_req *req, int res)
{
	struct slot *s = (struct slot *)req;

	n_done++;
	n_wrong += res != 0;
	if (req->op == VMM_DISK_READ)
		n_wrong += memcmp(s->data, shadow + req->offset_bytes, req->len_bytes) != 0;
	s->busy = false;
}

static void on_fenced(struct vmm_udisk *d)
{
	CU_FAIL("fenced");
}

/* A slot has a part of the disk to itself. */
static void request(struct vmm_disk *disk, unsigned i)
{
	static const enum vmm_disk_op ops[] = { VMM_DISK_READ,	  VMM_DISK_WRITE, VMM_DISK_WRITE,
						VMM_DISK_WRITE,	  VMM_DISK_FLUSH, VMM_DISK_ZERO,
						VMM_DISK_DISCARD, VMM_DISK_READ };
	struct slot *s = &slots[i];
	uint64_t in = any(ZONE_BYTES / 512), n = 1 + any(any(3) ? 40 : 600), cut;
	enum vmm_disk_op op = ops[any(disk->may_discard ? 8 : 5)];

	/* A discarded block reads as zeros, but where all blocks keep their place. */
	if (op == VMM_DISK_DISCARD && fixed)
		op = VMM_DISK_ZERO;
	if (op == VMM_DISK_DISCARD || (op == VMM_DISK_ZERO && any(2))) {
		in = 0;
		n = ZONE_BYTES / 512;
	}
	if (n > ZONE_BYTES / 512 - in)
		n = ZONE_BYTES / 512 - in;
	s->req = (struct vmm_disk_req){ .op = op,
					.offset_bytes = (uint64_t)i * ZONE_BYTES + in * 512,
					.len_bytes = n * 512,
					.iov = s->iov,
					.done = on_done };
	if (op == VMM_DISK_FLUSH)
		s->req.len_bytes = s->req.offset_bytes = 0;
	s->req.durable = op != VMM_DISK_READ && op != VMM_DISK_FLUSH && any(8) == 0;
	cut = any(n + 1) * 512;
	s->iov[0] = (struct iovec){ s->data, cut };
	s->iov[1] = (struct iovec){ s->data + cut, n * 512 - cut };
	s->req.n_iov = op <= VMM_DISK_WRITE ? 2 : 0;
	if (op == VMM_DISK_WRITE) {
		memset(s->data, (int)(1 + any(255)), n * 512);
		memcpy(shadow + s->req.offset_bytes, s->data, n * 512);
	} else if (op >= VMM_DISK_DISCARD) {
		memset(shadow + s->req.offset_bytes, 0, n * 512);
	}
	s->busy = true;
	if (disk->ops->submit(disk, &s->req) < 0) {
		n_wrong++;
		s->busy = false;
	}
	vmm_udisk_flush((struct vmm_udisk *)disk->file);
}

static unsigned busy(void)
{
	unsigned n = 0;

	for (unsigned i = 0; i < ZONES; i++)
		n += slots[i].busy;
	return n;
}

static void settled(struct vmm_disk *disk)
{
	bool quiet = false;

	while (!quiet) {
		pthread_mutex_lock(&vm.dev_lock);
		quiet = !busy();
		vmm_udisk_flush((struct vmm_udisk *)disk->file);
		pthread_mutex_unlock(&vm.dev_lock);
		(void)poll(NULL, 0, quiet ? 0 : 2);
	}
}

static void play(struct vmm_disk *disk)
{
	for (unsigned n = 0; n < REQUESTS;) {
		pthread_mutex_lock(&vm.dev_lock);
		for (unsigned i = 0; i < ZONES; i++)
			if (!slots[i].busy && any(3)) {
				request(disk, i);
				n++;
			}
		pthread_mutex_unlock(&vm.dev_lock);
		(void)poll(NULL, 0, 1);
	}
	settled(disk);
}

/* New blocks need the tables, and those nothing touches without a lease. */
static void frozen(struct vmm_disk *disk, const char *path)
{
	struct stat before, after;
	unsigned waits;

	CU_ASSERT_EQUAL(stat(path, &before), 0);
	pthread_mutex_lock(&vm.dev_lock);
	vm.devs_frozen = true;
	for (unsigned i = 0; i < ZONES; i++)
		request(disk, i);
	pthread_mutex_unlock(&vm.dev_lock);
	(void)poll(NULL, 0, 100);
	pthread_mutex_lock(&vm.dev_lock);
	waits = busy();
	CU_ASSERT_EQUAL(stat(path, &after), 0);
	CU_ASSERT_EQUAL(after.st_size, before.st_size);
	vm.devs_frozen = false;
	disk->ops->thaw(disk);
	vmm_udisk_flush((struct vmm_udisk *)disk->file);
	pthread_mutex_unlock(&vm.dev_lock);
	CU_ASSERT(waits > 0);
	settled(disk);
}

/* Requests of each kind meet a disk whose backing files are not open yet. */
static void unbacked(struct vmm_disk *disk)
{
	char *error = NULL;

	CU_ASSERT(disk->backing_due_ms && disk->parent->state == VMM_DISK_CLOSED);
	for (bool all_wait = false; !all_wait; (void)poll(NULL, 0, 5)) {
		pthread_mutex_lock(&vm.dev_lock);
		all_wait = busy() == ZONES;
		for (unsigned i = 0; i < ZONES; i++) {
			n_wrong += disk->ops->is_hole(disk, (uint64_t)i * ZONE_BYTES, 512);
			if (!slots[i].busy)
				request(disk, i);
		}
		pthread_mutex_unlock(&vm.dev_lock);
	}
	CU_ASSERT_EQUAL_FATAL(vmm_arrival_disk_complete(disk, &error), 0);
	settled(disk);
}

static struct vmm_disk *open_disk(const char *path, char **ret_error)
{
	static struct vmm_config_disk c;
	struct vmm_disk *file = NULL, *disk = NULL;

	strcpy(c.file, path);
	CU_ASSERT_TRUE(vmm_disk_image_named(&c));
	CU_ASSERT_EQUAL_FATAL(vmm_disk_file_new(ring, &c, on_fenced, &vm, &file, ret_error), 0);
	if (vmm_disk_image_new(&vm, ring, &c, file, on_fenced, &disk, ret_error) < 0)
		return NULL;
	if (arrives)
		vmm_arrival_disk_defer(disk);
	if (disk->ops->open(disk, 1, ret_error) == 0)
		return disk;
	disk->ops->free(disk);
	return NULL;
}

static void compare(const char *path)
{
	uint8_t *data = malloc(DISK_BYTES);
	struct img_chain c;

	CU_ASSERT_EQUAL_FATAL(img_chain_open(&c, path, IMG_ANY, 0), 0);
	CU_ASSERT_EQUAL(img_read(c.links[0]->img, data, DISK_BYTES, 0), 0);
	CU_ASSERT_EQUAL(memcmp(data, shadow, DISK_BYTES), 0);
	img_chain_close(&c);
	free(data);
}

static void run(const char *path)
{
	struct vmm_disk *disk;
	char *error = NULL;

	n_done = n_wrong = 0;
	vm.io = NULL;
	CU_ASSERT_EQUAL_FATAL(vmm_io_new(&vm.dev_lock, &vm.io), 0);
	CU_ASSERT_EQUAL_FATAL(vmm_uring_new(vm.io, &ring), 0);
	disk = open_disk(path, &error);
	if (!disk)
		fprintf(stderr, "%s\n", error);
	CU_ASSERT_PTR_NOT_NULL_FATAL(disk);
	CU_ASSERT_EQUAL(disk->size_bytes, DISK_BYTES);
	CU_ASSERT_EQUAL_FATAL(vmm_io_start(vm.io, NULL), 0);
	if (arrives)
		unbacked(disk);
	frozen(disk, path);
	play(disk);
	CU_ASSERT_EQUAL(n_wrong, 0);
	CU_ASSERT(n_done >= REQUESTS);
	CU_ASSERT_EQUAL(disk->ops->settle(disk, &error), 0);
	compare(path);
	vmm_io_stop(vm.io);
	vmm_uring_free(ring);
	disk->ops->free(disk);
	vmm_io_free(vm.io);
}

static void image_make(const char *path, enum img_format format, const char *parent)
{
	struct img_make make = { .format = format,
				 .kind = parent ? IMG_DIFFERENCING : IMG_DYNAMIC,
				 .size_bytes = DISK_BYTES,
				 .block_bytes = 1 << 20,
				 .parent_name = parent };
	struct img_chain c = { 0 };
	struct img_posix f;

	if (parent) {
		CU_ASSERT_EQUAL_FATAL(img_chain_open(&c, parent, IMG_ANY, 0), 0);
		make.parent = img_facts(c.links[0]->img);
	}
	CU_ASSERT_EQUAL_FATAL(img_posix_open(&f, path, IMG_POSIX_NEW), 0);
	CU_ASSERT_EQUAL(img_create(&f.file, &make), 0);
	img_posix_close(&f);
	img_chain_close(&c);
}

static void begin(void)
{
	pthread_mutex_init(&vm.dev_lock, NULL);
	shadow = calloc(1, DISK_BYTES);
	for (unsigned i = 0; i < ZONES; i++)
		CU_ASSERT_EQUAL_FATAL(posix_memalign((void **)&slots[i].data, 4096, ZONE_BYTES), 0);
}

static void vhdx(void)
{
	begin();
	image_make("image_test.vhdx", IMG_VHDX, NULL);
	run("image_test.vhdx");
	run("image_test.vhdx");
}

/* What the parent has is there, and stays as it was. */
static void child(void)
{
	uint8_t *before = malloc(DISK_BYTES);

	memcpy(before, shadow, DISK_BYTES);
	image_make("image_test.avhdx", IMG_VHDX, "image_test.vhdx");
	arrives = true;
	run("image_test.avhdx");
	image_make("image_test.aqcow", IMG_QCOW2, "image_test.avhdx");
	run("image_test.aqcow");
	arrives = false;
	run("image_test.aqcow");
	(void)unlink("image_test.aqcow");
	memcpy(shadow, before, DISK_BYTES);
	compare("image_test.vhdx");
	free(before);
}

static void vhd(void)
{
	memset(shadow, 0, DISK_BYTES);
	image_make("image_test.vhd", IMG_VHD, NULL);
	run("image_test.vhd");
}

/* clusterd makes a new disk's file, all zeros; the image in it takes a little of that. */
static void new_file(void)
{
	int fd = open("image_test.vhdx", O_RDWR | O_CREAT | O_TRUNC, 0600);

	CU_ASSERT_EQUAL(ftruncate(fd, DISK_BYTES + (5 << 20)), 0);
	close(fd);
	memset(shadow, 0, DISK_BYTES);
	fixed = true;
	run("image_test.vhdx");
	(void)unlink("image_test.vhdx");
	(void)unlink("image_test.avhdx");
	(void)unlink("image_test.vhd");
}

static struct vmm_disk *file_of(const char *path, uint64_t size_bytes)
{
	static struct vmm_config_disk c;
	struct vmm_disk *file = NULL;
	char *error = NULL;
	int fd = open(path, O_RDWR | O_CREAT, 0600);

	CU_ASSERT_EQUAL_FATAL(posix_fallocate(fd, 0, (off_t)size_bytes), 0);
	close(fd);
	strcpy(c.file, path);
	CU_ASSERT_EQUAL_FATAL(vmm_disk_file_new(ring, &c, on_fenced, &vm, &file, &error), 0);
	CU_ASSERT_EQUAL_FATAL(file->ops->open(file, 1, &error), 0);
	return file;
}

/* Twice the guest gets a new file while it has the disk: first above a raw one, then above an image. */
static void checkpoints(void)
{
	struct vmm_disk *disk;
	char *error = NULL;
	uint8_t *before = malloc(DISK_BYTES), *data = malloc(DISK_BYTES);
	int fd = open("image_test.raw", O_RDWR | O_CREAT | O_TRUNC, 0600);

	for (unsigned i = 0; i < DISK_BYTES; i++)
		shadow[i] = (uint8_t)(i / 512 * 7);
	memcpy(before, shadow, DISK_BYTES);
	CU_ASSERT_EQUAL(write(fd, shadow, DISK_BYTES), DISK_BYTES);
	fixed = false;
	n_done = n_wrong = 0;
	CU_ASSERT_EQUAL_FATAL(vmm_io_new(&vm.dev_lock, &vm.io), 0);
	CU_ASSERT_EQUAL_FATAL(vmm_uring_new(vm.io, &ring), 0);
	disk = file_of("image_test.raw", DISK_BYTES);
	CU_ASSERT_EQUAL_FATAL(vmm_io_start(vm.io, NULL), 0);
	for (unsigned i = 0; i < 2; i++) {
		struct vmm_disk *new = NULL, *file = file_of(i ? "image_test.2" : "image_test.1", DISK_BYTES + (20 << 20));
		int r = vmm_disk_image_push(&vm, file, i ? "2.aqcow" : "1.avhdx", disk, "image_test", &new, &error);

		if (r < 0)
			fprintf(stderr, "%s\n", error);
		CU_ASSERT_EQUAL_FATAL(r, 0);
		disk = new;
		play(disk);
		CU_ASSERT_EQUAL(n_wrong, 0);
	}
	CU_ASSERT(n_done >= 2 * REQUESTS);
	CU_ASSERT_EQUAL(pread(fd, data, DISK_BYTES, 0), DISK_BYTES);
	CU_ASSERT_EQUAL(memcmp(data, before, DISK_BYTES), 0);
	vmm_io_stop(vm.io);
	vmm_uring_free(ring);
	disk->ops->free(disk);
	vmm_io_free(vm.io);
	close(fd);
	free(before);
	free(data);
	(void)unlink("image_test.raw");
	(void)unlink("image_test.1");
	(void)unlink("image_test.2");
}

/* Stands in for csvd: the file grows only when the test says so. */
static struct vmm_disk_waiter *extension;
static uint64_t extension_bytes;

static int extend(struct vmm_disk *file, uint64_t size_bytes, struct vmm_disk_waiter *waiter)
{
	extension = size_bytes > file->size_bytes ? waiter : NULL;
	extension_bytes = size_bytes;
	return extension ? -EINPROGRESS : 0;
}

/* Slot i.  With `completes`, fails unless the request completes while nothing else is done. */
static void issue(struct vmm_disk *disk, unsigned i, enum vmm_disk_op op, unsigned zone, uint64_t len, bool completes)
{
	struct slot *s = &slots[i];
	bool waits = true;

	s->iov[0] = (struct iovec){ s->data, len };
	s->req = (struct vmm_disk_req){ .op = op, .offset_bytes = (uint64_t)zone * ZONE_BYTES, .len_bytes = len, .iov = s->iov,
					.n_iov = op <= VMM_DISK_WRITE, .done = on_done };
	if (op == VMM_DISK_WRITE)
		memset(s->data, (int)zone + 1, len);
	if (op != VMM_DISK_READ)
		memset(shadow + s->req.offset_bytes, op == VMM_DISK_WRITE ? (int)zone + 1 : 0, len);
	pthread_mutex_lock(&vm.dev_lock);
	s->busy = true;
	CU_ASSERT_EQUAL(disk->ops->submit(disk, &s->req), 0);
	vmm_udisk_flush((struct vmm_udisk *)disk->file);
	pthread_mutex_unlock(&vm.dev_lock);
	for (unsigned n = 0; completes && waits && n < 30000; n++) {
		(void)poll(NULL, 0, 1);
		pthread_mutex_lock(&vm.dev_lock);
		waits = s->busy;
		pthread_mutex_unlock(&vm.dev_lock);
	}
	CU_ASSERT_FATAL(!completes || !waits);
}

static void extension_end(struct vmm_disk *disk, int res)
{
	pthread_mutex_lock(&vm.dev_lock);
	CU_ASSERT(disk->extension_ms && vmm_disk_image_busy(disk) && slots[0].busy);
	if (res == 0) {
		CU_ASSERT_EQUAL(truncate("image_test.vhdx", (off_t)extension_bytes), 0);
		disk->file->size_bytes = extension_bytes;
	}
	extension->done(extension, res);
	vmm_udisk_flush((struct vmm_udisk *)disk->file);
	pthread_mutex_unlock(&vm.dev_lock);
	settled(disk);
	CU_ASSERT(!disk->extension_ms && !extension);
}

static void owner_away(void)
{
	static struct vmm_disk_ops ops;
	struct vmm_disk *disk;
	char *error = NULL;

	memset(shadow, 0, DISK_BYTES);
	n_wrong = 0;
	image_make("image_test.vhdx", IMG_VHDX, NULL);
	CU_ASSERT_EQUAL_FATAL(vmm_io_new(&vm.dev_lock, &vm.io), 0);
	CU_ASSERT_EQUAL_FATAL(vmm_uring_new(vm.io, &ring), 0);
	disk = open_disk("image_test.vhdx", &error);
	CU_ASSERT_PTR_NOT_NULL_FATAL(disk);
	CU_ASSERT_EQUAL_FATAL(vmm_io_start(vm.io, NULL), 0);
	/* Zeros over a hole allocate nothing. */
	issue(disk, 0, VMM_DISK_ZERO, 9, 4096, true);
	CU_ASSERT_EQUAL(img_facts(vmm_disk_image_img(disk))->blocks_here, 0);
	for (unsigned zone = 0; zone < 3; zone++)
		issue(disk, 0, VMM_DISK_WRITE, zone, 4096, true);
	ops = *disk->file->ops;
	ops.extend = extend;
	disk->file->ops = &ops;

	/* A flush passes the waiting write, and makes the earlier writes stable.  A discard of its range does not pass. */
	issue(disk, 0, VMM_DISK_WRITE, 5, 4096, false);
	issue(disk, 1, VMM_DISK_FLUSH, 0, 0, true);
	memset(shadow + 5 * ZONE_BYTES, 0, 4096);
	compare("image_test.vhdx");
	issue(disk, 1, VMM_DISK_DISCARD, 5, ZONE_BYTES, false);
	issue(disk, 2, VMM_DISK_FLUSH, 0, 0, true);
	CU_ASSERT_TRUE(slots[1].busy);
	extension_end(disk, 0);
	issue(disk, 1, VMM_DISK_READ, 5, 4096, true);
	issue(disk, 1, VMM_DISK_FLUSH, 0, 0, true);
	issue(disk, 0, VMM_DISK_WRITE, 6, 4096, true); /* into the freed place */

	/* Another discard passes, and so does a read behind it.  After a refusal the write takes the freed place. */
	issue(disk, 0, VMM_DISK_WRITE, 7, 4096, false);
	issue(disk, 1, VMM_DISK_DISCARD, 1, ZONE_BYTES, false);
	issue(disk, 2, VMM_DISK_READ, 2, 4096, true);
	issue(disk, 3, VMM_DISK_FLUSH, 0, 0, true);
	CU_ASSERT_FALSE(slots[1].busy);
	extension_end(disk, -ENOSPC);
	issue(disk, 1, VMM_DISK_FLUSH, 0, 0, true);
	compare("image_test.vhdx");
	CU_ASSERT_EQUAL(img_facts(vmm_disk_image_img(disk))->blocks_here, 4);
	CU_ASSERT_EQUAL(n_wrong, 0);
	vmm_io_stop(vm.io);
	vmm_uring_free(ring);
	disk->ops->free(disk);
	vmm_io_free(vm.io);
	(void)unlink("image_test.vhdx");
}

/* Two rounds of one sector in every 32 GiB.  Returns the peak of the tables' memory. */
static uint64_t scatter(struct vmm_disk *disk, enum vmm_disk_op op, void (*done)(struct vmm_disk_req *req, int res))
{
	uint64_t peak = 0;

	for (uint64_t n = 0; n < SCATTERED; (void)usleep(100)) {
		pthread_mutex_lock(&vm.dev_lock);
		for (struct slot *s = slots; s < slots + ZONES && n < SCATTERED; s++) {
			if (s->busy)
				continue;
			s->iov[0] = (struct iovec){ s->data, 512 };
			s->req = (struct vmm_disk_req){ .op = op, .offset_bytes = n % (SCATTERED / 2) << 35 | n / (SCATTERED / 2) << 20,
							.len_bytes = 512, .iov = s->iov, .n_iov = 1, .done = done };
			*(uint64_t *)s->data = op == VMM_DISK_WRITE ? ~s->req.offset_bytes : 0;
			s->busy = disk->ops->submit(disk, &s->req) == 0;
			n++;
		}
		vmm_udisk_flush((struct vmm_udisk *)disk->file);
		if (peak < img_tables_use(vmm_disk_image_img(disk)).bytes)
			peak = img_tables_use(vmm_disk_image_img(disk)).bytes;
		pthread_mutex_unlock(&vm.dev_lock);
	}
	settled(disk);
	return peak;
}

static void on_scattered(struct vmm_disk_req *req, int res)
{
	struct slot *s = (struct slot *)req;

	n_done += res == 0;
	n_wrong += res == 0 && *(uint64_t *)s->data != ~req->offset_bytes;
	s->busy = false;
}

/* 64 TiB with the cache of a small disk: pages are committed without a flush, evicted, and read again. */
static void large_overlay(void)
{
	const struct img_make make = { .format = IMG_QCOW2, .kind = IMG_DIFFERENCING, .size_bytes = 64ull << 40, .zeroed = true,
				       .parent = &(struct img_facts){ .format = IMG_RAW }, .parent_name = "image_test.raw" };
	const uint64_t limit = cl_table_cache_bytes(DISK_BYTES) + ZONES * (17u << 10);
	struct vmm_disk *disk;
	struct img_posix f;
	char *error = NULL;

	CU_ASSERT_FATAL(img_posix_open(&f, "image_test.raw", IMG_POSIX_NEW) == 0 && f.file.resize(&f.file, DISK_BYTES) == 0);
	img_posix_close(&f);
	CU_ASSERT_FATAL(img_posix_open(&f, "image_test.aqcow", IMG_POSIX_NEW) == 0 && img_create(&f.file, &make) == 0);
	img_posix_close(&f);
	CU_ASSERT_EQUAL_FATAL(vmm_io_new(&vm.dev_lock, &vm.io), 0);
	CU_ASSERT_EQUAL_FATAL(vmm_uring_new(vm.io, &ring), 0);
	disk = open_disk("image_test.aqcow", &error);
	CU_ASSERT_PTR_NOT_NULL_FATAL(disk);
	disk->size_bytes = DISK_BYTES;
	CU_ASSERT_EQUAL_FATAL(vmm_io_start(vm.io, NULL), 0);
	n_done = n_wrong = 0;
	CU_ASSERT(scatter(disk, VMM_DISK_WRITE, on_scattered) <= limit);
	CU_ASSERT(scatter(disk, VMM_DISK_READ, on_scattered) <= limit);
	CU_ASSERT_EQUAL(n_done, 2 * SCATTERED);
	CU_ASSERT_EQUAL(disk->ops->settle(disk, &error), 0);

	/* A damaged page of the L1 table fails the two reads that need it, and is reported. */
	f.fd = open("image_test.aqcow", O_WRONLY);
	CU_ASSERT(pwrite(f.fd, (char[512]){ 0 }, 512, 16384) == 512 && fsync(f.fd) == 0 && close(f.fd) == 0);
	CU_ASSERT_EQUAL_FATAL(disk->ops->open(disk, 2, &error), 0);
	(void)scatter(disk, VMM_DISK_READ, on_scattered);
	CU_ASSERT(n_done == 3 * SCATTERED - 2 && n_wrong == 0 && disk->file->error == EBADMSG);
	vmm_io_stop(vm.io);
	vmm_uring_free(ring);
	disk->ops->free(disk);
	vmm_io_free(vm.io);
	(void)unlink("image_test.aqcow");
	(void)unlink("image_test.raw");
}

UNIT_MAIN("vmm: disks of images", { "vhdx", vhdx }, { "a child", child }, { "vhd", vhd },
	  { "a new file", new_file }, { "checkpoints while it is used", checkpoints }, { "the owner is away", owner_away },
	  { "a large overlay", large_overlay })
