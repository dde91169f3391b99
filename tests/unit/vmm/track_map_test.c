/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the change map of a terabyte disk costs: its own writes, and what a crash reads again. */
#undef NDEBUG
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/track/record.h"
#include "vmm/track/map.h"

#define TIB   (1ull << 40)
#define SMALL 4096ull

static const uint32_t keys[CL_TRACK_DISKS] = { 1 };
static struct vmm_disk disk, file, *disks[CL_TRACK_DISKS] = { &disk };
static struct vmm_disk_req *queue[128];
static uint8_t *stored;
static struct vmm_map map = { .disks = disks };
static uint64_t now_ms, map_writes, guest_writes;
static unsigned queued;
static bool migrating;

static int submit(struct vmm_disk *to, struct vmm_disk_req *req)
{
	if (req->op == VMM_DISK_WRITE)
		memcpy(stored + req->offset_bytes, req->iov->iov_base, req->len_bytes);
	if (req->op == VMM_DISK_READ)
		memcpy(req->iov->iov_base, stored + req->offset_bytes, req->len_bytes);
	map_writes += req->op == VMM_DISK_WRITE;
	queue[queued++] = req;
	return 0;
}

static void settle(void)
{
	for (vmm_map_run(&map); queued; vmm_map_run(&map)) {
		struct vmm_disk_req *req = queue[--queued];

		req->done(req, 0);
	}
}

static void resize(uint64_t size)
{
	static const struct vmm_disk_ops ops = { .submit = submit };

	disk = (struct vmm_disk){ .ops = &ops, .size_bytes = size };
	file = (struct vmm_disk){ .ops = &ops,
				  .size_bytes = (uint64_t)CL_TRACK_PAGES_MAX * CL_TRACK_PAGE };
	free(stored);
	stored = vmm_track_alloc(file.size_bytes);
	vmm_map_move(&map, &file, keys, ++now_ms);
	settle();
}

static void begin(uint64_t size)
{
	vmm_map_free(&map);
	resize(size);
}

/* Returns the writes to the map for each one of the guest. */
static double run(unsigned seconds, unsigned per_second, uint64_t (*place)(void), uint64_t len)
{
	map_writes = 0;
	for (unsigned s = 0; s < seconds; s++) {
		for (unsigned i = 0; i < per_second; i++, guest_writes++) {
			const uint64_t offset = place();

			while (vmm_map_intend(&map, 0, offset, len) < 0)
				settle();
			vmm_map_stamp(&map, 0, offset, len);
		}
		vmm_map_sweep(&map, now_ms += 1000, migrating);
		settle();
	}
	return (double)map_writes / (seconds * per_second + 1);
}

static const struct cl_track_page *page_read(void *unused, uint32_t number)
{
	const uint8_t *bytes = stored + (size_t)number * CL_TRACK_PAGE;
	static struct cl_track_page page;

	if (cl_is_zero(bytes, CL_TRACK_PAGE))
		return NULL;
	cl_track_page_decode(&map.header, number, bytes, map.header.ceiling, &page);
	return &page;
}

/* By the file, as after a crash. */
static uint64_t changed(uint64_t since, uint64_t from, uint64_t end)
{
	const struct cl_track_query query = { &map.header, page_read, NULL, 1, since, end };
	uint8_t ranges[CL_TRACK_CHANGES_BYTES];
	uint64_t bytes = 0;
	struct cl_writer w;
	struct cl_reader r;

	while (from < end) {
		cl_writer_init(&w, ranges, sizeof(ranges));
		from = cl_track_changes(&query, from, &w);
		for (cl_reader_init(&r, ranges, w.pos); cl_reader_left(&r);
		     bytes += cl_read_u64(&r))
			(void)cl_read_u64(&r);
	}
	return bytes;
}

static void expect(const char *load, double writes, double writes_max, double percent_max)
{
	const double percent = 100.0 * (double)changed(map.epoch + 1, 0, disk.size_bytes) /
			       (double)disk.size_bytes;

	printf("%s: %.3f writes to the map for each write; %.2f %% read again\n", load, writes,
	       percent);
	fflush(stdout);
	assert(writes <= writes_max && percent <= percent_max);
}

static uint64_t any(uint64_t count)
{
	static unsigned seed;

	return (uint64_t)rand_r(&seed) % count;
}

static uint64_t in_order(void)
{
	return guest_writes << 18;
}

static uint64_t thousandth(void)
{
	return any(disk.size_bytes / 1000 / SMALL) * SMALL;
}

static uint64_t every_thousandth(void)
{
	return 1000 * thousandth();
}

static uint64_t anywhere(void)
{
	return any(disk.size_bytes / SMALL) * SMALL;
}

static uint64_t odd_place(void)
{
	return 1234567 * SMALL;
}

static void steady(const char *load, uint64_t size, uint64_t (*place)(void), double percent_max)
{
	const unsigned rate = (unsigned)(5000 * size / TIB) + 200;

	begin(size);
	run(420, rate, place, SMALL);
	expect(load, run(90, rate, place, SMALL), 0.05, percent_max);
}

/* Above 1 TiB the blocks are larger. */
static void history_survives_resizing(void)
{
	uint64_t id;

	begin(TIB);
	id = map.header.id;
	run(1, 1, odd_place, SMALL);
	run(700, 0, odd_place, 0);
	for (unsigned i = 0; i < 2; i++) {
		resize(i ? TIB / 2 : TIB + TIB / 16);
		assert(map.header.id == id && changed(1, 0, TIB / 2) == 16 * SMALL);
		assert(changed(1, odd_place(), odd_place() + SMALL) == SMALL);
		assert(i || changed(1, TIB + TIB / 32, disk.size_bytes) == 0);
	}
}

static uint64_t new_place(void)
{
	return TIB / 32;
}

/* Of new space, only the pages that the guest has written before the map was moved are compared. */
static void growth_changes_nothing(void)
{
	begin(TIB / 64);
	disk.size_bytes = TIB / 16;
	run(1, 1, new_place, SMALL);
	resize(disk.size_bytes);
	assert(changed(1, new_place(), new_place() + SMALL) == SMALL);
	assert(changed(1, 0, disk.size_bytes) == (uint64_t)CL_TRACK_BLOCKS << map.header.shift);
}

static uint64_t last_sector(void)
{
	return disk.size_bytes - 512;
}

/* The last block is incomplete. Another disk in the same slot has no history. */
static void end_of_a_disk(void)
{
	begin(TIB + 512);
	run(1, 1, last_sector, 512);
	run(700, 0, last_sector, 0);
	assert(changed(1, 0, TIB) == 0 && changed(1, TIB, disk.size_bytes) == 512);
	vmm_map_forget(&map, 0);
	assert(!vmm_map_covers(&map, 0, keys[0]) && changed(1, 0, TIB) == TIB);
}

static void reopen(void)
{
	vmm_map_free(&map);
	map = (struct vmm_map){ .disks = disks };
	vmm_map_open(&map, &file);
	settle();
}

/* Epochs never wrap: a map that has passed 2^31 is dropped at the next start. Its readers then see
 * another ID, and compare the whole disk. */
static void epochs_end(void)
{
	struct cl_track_header header;

	begin(TIB / 1024);
	header = map.header;
	header.ceiling = INT32_MAX - 10;
	cl_track_header_encode(&header, stored);
	reopen();
	assert(map.header.id == header.id && map.epoch == header.ceiling);
	for (unsigned tries = 0; map.epoch < INT32_MAX + 10u; tries++) {
		assert(tries < 100);
		(void)vmm_map_cut(&map);
		settle();
	}
	reopen();
	assert(!map.header.id && !vmm_map_cut(&map));
}

int main(void)
{
	const uint64_t size = getenv("ALL_POINTS") ? TIB : getenv("FEWER") ? TIB / 128 : TIB / 16;

	begin(TIB);
	expect("in order, 100 MiB/s", run(300, 400, in_order, 1 << 18), 0.05, 1);
	steady("a contiguous thousandth", size, thousandth, 1);
	steady("every thousandth block", size, every_thousandth, 1);
	steady("the whole disk", size, anywhere, 100);
	migrating = true;
	expect("the same, migrating", run(8, (unsigned)(2000 * size / TIB), anywhere, SMALL), 10,
	       2);
	migrating = false;
	run(700, 0, anywhere, 0);
	expect("idle", run(60, 0, anywhere, 0), 0, 0);
	history_survives_resizing();
	growth_changes_nothing();
	end_of_a_disk();
	epochs_end();
	vmm_map_free(&map);
	return 0;
}
