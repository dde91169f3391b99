/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See primary.h. */
#include "tests/sim/protect/primary.h"

#define WRITE_SECTORS 8u

struct vmm_capture capture;
struct vmm_disk *disks[CL_TRACK_DISKS];
static const uint32_t keys[CL_TRACK_DISKS] = { 1, 2 };

static struct device {
	struct vmm_disk disk; /* first */
	uint8_t bytes[SECTORS * SECTOR], stable[SECTORS * SECTOR];
	bool discarded[SECTORS];
} devices[DISKS + 1], *const map_file = &devices[DISKS];

static struct io {
	struct device *device;
	struct vmm_disk_req *req;
	bool performed;
	unsigned delay; /* of the completion, in steps */
} ios[256];

static struct write {
	struct vmm_disk_req req; /* first */
	struct iovec iov;
	unsigned disk;
	bool busy;
	uint32_t data[WRITE_SECTORS][SECTOR / 4];
} writes[4];

unsigned hot_spot;
bool slow_reads;
static unsigned n_ios, stamp;
static bool powerless;

static int submit(struct vmm_disk *disk, struct vmm_disk_req *req)
{
	ios[n_ios++] = (struct io){ (struct device *)disk, req, false, 0 };
	return 0;
}

static bool is_hole(const struct vmm_disk *disk, uint64_t offset, uint64_t len)
{
	return cl_is_zero(((const struct device *)disk)->bytes + offset, len);
}

static void perform(struct device *d, const struct vmm_disk_req *req)
{
	uint8_t *at = d->bytes + req->offset_bytes;

	if (req->op == VMM_DISK_READ) {
		memcpy(req->iov->iov_base, at, req->len_bytes);
		return;
	}
	memcpy(at, req->op == VMM_DISK_WRITE ? req->iov->iov_base : pr_zeros, req->len_bytes);
	memset(d->discarded + req->offset_bytes / SECTOR, req->op == VMM_DISK_DISCARD,
	       req->len_bytes / SECTOR);
	if (req->op == VMM_DISK_FLUSH && !powerless)
		memcpy(d->stable, d->bytes, d->disk.size_bytes);
	if (req->durable && !powerless)
		memcpy(d->stable + req->offset_bytes, at, req->len_bytes);
}

void primary_step(void)
{
	struct io *slot = &ios[pick(MAX(n_ios, 1))], io = *slot;

	if (n_ios && !io.performed) {
		slot->performed = !slow_reads || io.req->op != VMM_DISK_READ ||
				  io.device == map_file || !pick(20);
		if (slot->performed)
			perform(io.device, io.req);
	} else if (n_ios && io.delay) {
		slot->delay--;
	} else if (n_ios) {
		*slot = ios[--n_ios];
		io.req->done(io.req, 0);
	}
	vmm_capture_run(&capture);
}

void primary_quiesce(void)
{
	do
		primary_step();
	while (n_ios);
}

static void on_done(struct vmm_disk_req *req, int res)
{
	((struct write *)req)->busy = false;
}

/* A guest may change its buffer while the write is in flight. */
void primary_guest_write(void)
{
	struct write *w = &writes[pick(CL_ARRAY_LEN(writes))];
	const size_t len = (1 + pick(WRITE_SECTORS)) * SECTOR;

	stamp++;
	for (unsigned i = 0; i < WRITE_SECTORS; i++)
		w->data[i][0] = stamp;
	if (w->busy)
		return;
	if (!pick(8))
		hot_spot = pick(SECTORS);
	w->busy = true;
	w->disk = pick(DISKS);
	w->iov = (struct iovec){ w->data, len };
	w->req = (struct vmm_disk_req){ .op = pick(20)	? VMM_DISK_WRITE
					      : pick(2) ? VMM_DISK_ZERO
							: VMM_DISK_DISCARD,
					.iov = &w->iov,
					.n_iov = 1,
					.len_bytes = len,
					.done = on_done,
					.offset_bytes = (hot_spot + pick(16)) * SECTOR %
							(disks[w->disk]->size_bytes - len) };
	vmm_capture_submit(&capture, w->disk, &w->req);
}

static void map_erase(void)
{
	memset(map_file->bytes, 0, map_file->disk.size_bytes);
	memset(map_file->stable, 0, map_file->disk.size_bytes);
}

void primary_feed_close(void)
{
	ios->delay = pick(100); /* a request may outlast the reconnection */
	while (capture.feeds->map && !vmm_feed_close(capture.feeds))
		primary_step();
}

static void vmm_end(void)
{
	powerless = true;
	primary_feed_close();
	primary_quiesce();
	vmm_map_free(&capture.map);
	vmm_capture_init(&capture, disks);
	powerless = false;
}

void primary_power_cut(bool edited)
{
	for (struct device *d = devices; d <= map_file; d++)
		for (size_t at = 0; at < d->disk.size_bytes; at += SECTOR)
			if (pick(2))
				memcpy(d->stable + at, d->bytes + at, SECTOR);
	vmm_end();
	if (edited) {
		devices->stable[pick(100) * SECTOR]++;
		map_erase();
	}
	for (struct device *d = devices; d <= map_file; d++)
		memcpy(d->bytes, d->stable, d->disk.size_bytes);
	memcpy(capture.map.keys, keys, sizeof(keys));
	vmm_map_open(&capture.map, &map_file->disk);
}

void primary_reset(void)
{
	static const struct vmm_disk_ops ops = { .submit = submit, .is_hole = is_hole };

	if (disks[0])
		vmm_end();
	memset(devices, 0, sizeof(devices));
	for (unsigned i = 0; i <= DISKS; i++)
		devices[i].disk = (struct vmm_disk){ .ops = &ops,
						     .state = VMM_DISK_OPEN,
						     .size_bytes = (i ? 200 : 800) * SECTOR,
						     .align_bytes = SECTOR };
	for (unsigned i = 0; i < DISKS; i++)
		disks[i] = &devices[i].disk;
	vmm_capture_init(&capture, disks);
	stamp = hot_spot = 0;
}

void primary_grow(void)
{
	disks[0]->size_bytes = MIN(disks[0]->size_bytes + 200 * SECTOR, SECTORS * SECTOR);
	hot_spot = (unsigned)(disks[0]->size_bytes / SECTOR) - 30;
}

void primary_feed_open(bool new_map)
{
	while (!vmm_map_loaded(&capture.map))
		primary_step();
	if (capture.map.state == VMM_MAP_MEMORY || new_map) {
		const bool first = !capture.map.header.id;
		/* As for `vm backup` below level 10. The next reader moves that map to a file. */
		const bool in_memory = first && !pick(4);

		primary_quiesce();
		map_erase();
		vmm_map_move(&capture.map, in_memory ? NULL : &map_file->disk, keys, ++stamp);
		if (first) { /* another reader may have advanced the new map beyond the old one */
			capture.map.epoch += stamp;
			capture.map.header.ceiling += stamp;
		}
	}
	vmm_feed_open(capture.feeds, &capture.map, keys);
	capture.feeds->limit_bytes = 40000;
}

void primary_picture(struct picture *ret, bool exact)
{
	for (unsigned d = 0; d < DISKS; d++)
		for (size_t i = 0; i < SECTORS; i++) {
			memcpy(&ret->at[d][i], devices[d].bytes + i * SECTOR, sizeof(uint32_t));
			ret->at[d][i] |= devices[d].discarded[i] && !exact ? ANY : 0;
		}
	for (const struct write *w = writes; w < writes + CL_ARRAY_LEN(writes); w++)
		if (w->busy)
			memset(&ret->at[w->disk][w->req.offset_bytes / SECTOR], 0xff,
			       w->req.len_bytes / SECTOR * sizeof(uint32_t));
}
