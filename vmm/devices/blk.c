/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * virtio-blk requests.  The chain was copied and checked by the queue; here its
 * header is read once, the sector range is checked against the disk, and the
 * data part becomes an iovec straight into guest memory.  A request that makes no
 * sense gets VIRTIO_BLK_S_IOERR or UNSUPP; one without room for a status byte breaks the
 * device.
 */
#include "vmm/devices/blk.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#define TYPE_BLOCK 2u

#define F_SEG_MAX  (1ull << 2)
#define F_RO	   (1ull << 5)
#define F_BLK_SIZE (1ull << 6)
#define F_FLUSH	   (1ull << 9)
#define F_DISCARD  (1ull << 13)
#define F_ZEROES   (1ull << 14)

#define T_IN	 0u
#define T_OUT	 1u
#define T_FLUSH	 4u
#define T_GET_ID 8u
#define T_DISCARD 11u
#define T_ZEROES  13u

#define S_OK	 0u
#define S_IOERR	 1u
#define S_UNSUPP 2u

#define SECTOR	   512u
#define ID_BYTES   20u
#define HEADER	   16u
#define CFG_BYTES  32u
#define CFG_DISCARD_BYTES 60u /* with what follows, for disks that take discards */
#define DISCARD_SECTORS_MAX (1u << 21)
#define RANGE_BYTES 16u
#define SEG_MAX	   (VMM_BLK_QUEUE_SIZE - 2)

static void finish(struct vmm_blk_req *req, uint8_t status, uint32_t written_bytes)
{
	struct vmm_blk *blk = req->blk;
	const struct vmm_mem *mem = blk->virtio.dev.host->mem;

	vmm_chain_write(&req->chain, mem, req->chain.in_bytes - 1, &status, 1);
	vmm_virtio_push(&blk->virtio, 0, req->chain.head, written_bytes + 1);
}

static void release(struct vmm_blk_req *req)
{
	assert(req->busy);
	req->busy = false;
	req->blk->n_busy--;
}

/* From the disk, on the I/O thread. */
static void on_done(struct vmm_disk_req *disk_req, int res)
{
	struct vmm_blk_req *req = (struct vmm_blk_req *)disk_req;
	struct vmm_blk *blk = req->blk;
	const struct vmm_mem *mem = blk->virtio.dev.host->mem;
	uint32_t written = 0;

	if (disk_req->op != VMM_DISK_READ)
		vmm_changes_mark(&blk->changes, disk_req->offset_bytes, disk_req->len_bytes);
	if (blk->disk->watch && disk_req->op != VMM_DISK_READ)
		blk->disk->watch->changed(blk->disk->watch, disk_req->offset_bytes, disk_req->len_bytes);
	if (disk_req->op == VMM_DISK_READ) {
		/* The device wrote these pages, even if the request failed half-way. */
		for (unsigned i = 0; i < req->chain.n_in; i++) {
			const struct vmm_seg *s = &req->chain.segs[req->chain.n_out + i];

			vmm_mem_dirty(mem, s->gpa, s->len_bytes);
		}
		written = res == 0 ? (uint32_t)disk_req->len_bytes : 0;
	}
	/* After a reset the ring is gone: push would be refused, the status byte must not be written. */
	if (vmm_virtio_live(&blk->virtio))
		finish(req, res == 0 ? S_OK : S_IOERR, written);
	release(req);
	vmm_virtio_flush(&blk->virtio, 0);
	vmm_virtio_idle(&blk->virtio);
	/* There may have been no free request before. */
	if (vmm_virtio_may_run(&blk->virtio) && blk->n_busy == VMM_BLK_QUEUE_SIZE - 1)
		blk->virtio.dev.host->kick(blk->virtio.dev.host->arg, &blk->virtio.dev, 0);
}

/* Builds the data part: of the in segments without the status byte, or of the out ones without the header. */
static void iov_build(struct vmm_blk_req *req, bool in)
{
	const struct vmm_chain *c = &req->chain;
	uint64_t skip = in ? 0 : HEADER;
	uint64_t left = in ? c->in_bytes - 1 : c->out_bytes - HEADER;
	unsigned first = in ? c->n_out : 0, n = in ? c->n_in : c->n_out;

	req->disk.iov = req->iov;
	req->disk.n_iov = 0;
	req->disk.len_bytes = left;
	for (unsigned i = first; i < first + n && left; i++) {
		uint64_t len = c->segs[i].len_bytes;
		uint64_t off = skip < len ? skip : len;

		skip -= off;
		len -= off;
		if (len > left)
			len = left;
		left -= len;
		if (len)
			req->iov[req->disk.n_iov++] =
				(struct iovec){ c->segs[i].host + off, (size_t)len };
	}
}

static bool range_ok(const struct vmm_blk *blk, uint64_t sector, uint64_t len_bytes)
{
	uint64_t size = blk->disk->size_bytes;
	unsigned align = blk->block_bytes;

	return len_bytes > 0 && len_bytes % align == 0 && sector <= size / SECTOR &&
	       sector * SECTOR % align == 0 && len_bytes <= size - sector * SECTOR;
}

static void id_write(struct vmm_blk_req *req)
{
	char id[ID_BYTES] = "gen-", digits[20];
	uint64_t g = *req->blk->generation;
	unsigned n = 0, len = 4;

	do {
		digits[n++] = (char)('0' + g % 10);
		g /= 10;
	} while (g);
	while (n && len < ID_BYTES)
		id[len++] = digits[--n];
	len = req->chain.in_bytes - 1 < ID_BYTES ? req->chain.in_bytes - 1 : ID_BYTES;
	vmm_chain_write(&req->chain, req->blk->virtio.dev.host->mem, 0, id, len);
	finish(req, S_OK, len);
}

/* One range, as the driver was told (5.2.6): sector, number of sectors, flags. */
static bool range_get(struct vmm_blk_req *req, bool discard)
{
	const struct vmm_blk *blk = req->blk;
	uint8_t range[RANGE_BYTES];
	uint64_t sector;
	uint32_t n;

	if (!blk->disk->may_discard || blk->disk->readonly || req->chain.out_bytes != HEADER + RANGE_BYTES)
		return false;
	vmm_chain_read(&req->chain, HEADER, range, sizeof(range));
	memcpy(&sector, range, 8);
	memcpy(&n, range + 8, 4);
	req->disk.op = discard ? VMM_DISK_DISCARD : VMM_DISK_ZERO;
	req->disk.len_bytes = (uint64_t)n * SECTOR;
	req->disk.offset_bytes = sector * SECTOR;
	return range_ok(blk, sector, req->disk.len_bytes) && n <= (discard ? DISCARD_SECTORS_MAX : VMM_DISK_ZERO_MAX / SECTOR);
}

/* True if the disk has the request now; else it was answered. */
static bool start(struct vmm_blk_req *req)
{
	struct vmm_blk *blk = req->blk;
	uint32_t type;
	uint64_t sector;
	uint8_t header[HEADER];
	bool durable = !(blk->virtio.driver_features & F_FLUSH);

	vmm_chain_read(&req->chain, 0, header, sizeof(header));
	memcpy(&type, header, 4);
	memcpy(&sector, header + 8, 8);
	req->disk.n_iov = 0;
	req->disk.len_bytes = 0;
	req->disk.durable = false;
	req->disk.offset_bytes = 0;
	switch (type) {
	case T_IN:
	case T_OUT:
		req->disk.op = type == T_IN ? VMM_DISK_READ : VMM_DISK_WRITE;
		iov_build(req, type == T_IN);
		if (!range_ok(blk, sector, req->disk.len_bytes) ||
		    (type == T_OUT && blk->disk->readonly)) {
			finish(req, S_IOERR, 0);
			return false;
		}
		req->disk.offset_bytes = sector * SECTOR;
		req->disk.durable = durable && type == T_OUT;
		break;
	case T_FLUSH:
		req->disk.op = VMM_DISK_FLUSH;
		break;
	case T_DISCARD:
	case T_ZEROES:
		if (!range_get(req, type == T_DISCARD)) {
			finish(req, blk->disk->may_discard ? S_IOERR : S_UNSUPP, 0);
			return false;
		}
		req->disk.durable = durable;
		break;
	case T_GET_ID:
		id_write(req);
		return false;
	default:
		finish(req, S_UNSUPP, 0);
		return false;
	}
	if (blk->disk->ops->submit(blk->disk, &req->disk) < 0) {
		finish(req, S_IOERR, 0);
		return false;
	}
	return true;
}

static struct vmm_blk_req *req_take(struct vmm_blk *blk)
{
	for (unsigned i = 0; i < VMM_BLK_QUEUE_SIZE; i++) {
		if (!blk->reqs[i].busy) {
			blk->reqs[i].busy = true;
			blk->n_busy++;
			return &blk->reqs[i];
		}
	}
	return NULL;
}

static void blk_queue(struct vmm_virtio *vd, unsigned i)
{
	struct vmm_blk *blk = (struct vmm_blk *)vd;
	struct vmm_virtq *q = &vd->queues[i];
	const struct vmm_mem *mem = vd->dev.host->mem;
	bool answered = false, full = false;

	do {
		vmm_virtq_notify_set(q, mem, false);
		for (;;) {
			struct vmm_disk_gate *gate = blk->disk->gate;
			bool held = blk->disk->watch && blk->disk->watch->hold;
			struct vmm_blk_req *req = held || (gate && !gate->may_take(gate)) ? NULL : req_take(blk);

			full = !req;
			if (full)
				break; /* on_done(), or the gate, comes back */
			if (!vmm_virtio_pop(vd, i, &req->chain)) {
				release(req);
				break;
			}
			if (req->chain.out_bytes < HEADER || req->chain.in_bytes < 1) {
				release(req);
				vmm_virtio_broken(vd);
				return;
			}
			if (!start(req)) {
				release(req);
				answered = true;
			} else if (gate) {
				gate->taken(gate, req->disk.op == VMM_DISK_DISCARD ? 0 : req->disk.len_bytes);
			}
		}
	} while (!full && vmm_virtio_may_run(vd) && vmm_virtq_notify_set(q, mem, true));
	if (answered)
		vmm_virtio_flush(vd, i);
}

static unsigned blk_in_flight(const struct vmm_virtio *vd)
{
	return ((const struct vmm_blk *)vd)->n_busy;
}

/* In sectors, as the guest reads it (5.2.4). */
static uint64_t capacity(const struct vmm_blk *blk)
{
	uint64_t le;

	memcpy(&le, blk->virtio.config, 8);
	return le;
}

static void blk_save(struct vmm_virtio *vd, struct cl_writer *w)
{
	const struct vmm_blk *blk = (const struct vmm_blk *)vd;

	cl_write_u64(w, capacity(blk) * SECTOR);
	/* Without this field the block size is 512: older vmms neither write nor expect it. */
	if (blk->block_bytes != SECTOR || blk->changes.since)
		cl_write_u32(w, blk->block_bytes);
	if (blk->changes.since)
		vmm_changes_save(&blk->changes, w);
}

static bool block_ok(uint32_t block_bytes)
{
	return block_bytes == SECTOR || block_bytes == VMM_BLK_BLOCK_MAX;
}

static int blk_restore(struct vmm_virtio *vd, struct cl_reader *r)
{
	struct vmm_blk *blk = (struct vmm_blk *)vd;
	uint64_t capacity_le;

	blk->size_promised = cl_read_u64(r);
	/* Until vmm_blk_size_set() finds that the disk has grown meanwhile. */
	capacity_le = blk->size_promised / SECTOR;
	memcpy(vd->config, &capacity_le, 8);
	blk->block_promised = blk->size_promised ? SECTOR : 0; /* 0: no guest has seen it */
	if (cl_reader_left(r))
		blk->block_promised = cl_read_u32(r);
	/* A reboot loads the state of before the first backup: what is tracked stays. */
	if (cl_reader_left(r))
		vmm_changes_restore(&blk->changes, r);
	/* An empty bay has no driver: nobody could have begun one. */
	if (blk->disk->empty && (vd->status || blk->size_promised))
		return -EBADMSG;
	return r->bad || blk->size_promised % SECTOR || (blk->block_promised && !block_ok(blk->block_promised)) ? -EBADMSG
										       : 0;
}

static const struct vmm_virtio_ops blk_ops = {
	.type = TYPE_BLOCK,
	.queue_size = VMM_BLK_QUEUE_SIZE,
	.n_queues = 1,
	.features = F_SEG_MAX | F_BLK_SIZE | F_FLUSH,
	.queue = blk_queue,
	.in_flight = blk_in_flight,
	.save = blk_save,
	.restore = blk_restore,
};

bool vmm_blk_size_set(struct vmm_blk *blk, uint64_t size_bytes, unsigned align_bytes)
{
	uint64_t capacity_le = size_bytes / SECTOR, before = capacity(blk);
	uint32_t block_le = align_bytes > SECTOR ? align_bytes : SECTOR, seg_max_le = SEG_MAX;

	if (blk->block_promised) {
		/* The guest keeps what it was told; a coarser disk cannot do that. */
		if (block_le > blk->block_promised)
			return false;
		block_le = blk->block_promised;
	}
	blk->block_bytes = block_le;
	memcpy(blk->virtio.config, &capacity_le, 8);
	memcpy(blk->virtio.config + 12, &seg_max_le, 4);
	memcpy(blk->virtio.config + 20, &block_le, 4);
	/* Where it was 0, no guest has seen it. */
	if (before && before != capacity_le)
		vmm_virtio_config_changed(&blk->virtio);
	return true;
}

void vmm_blk_disk_changed(struct vmm_blk *blk)
{
	const uint32_t limits_le[] = { DISCARD_SECTORS_MAX, 1, 1, VMM_DISK_ZERO_MAX / SECTOR, 1, 1 };
	const struct vmm_disk *disk = blk->disk;

	blk->virtio.features &= ~(F_RO | F_DISCARD | F_ZEROES);
	if (disk->readonly)
		blk->virtio.features |= F_RO;
	if (disk->may_discard && !disk->readonly)
		blk->virtio.features |= F_DISCARD | F_ZEROES;
	memset(blk->virtio.config, 0, CFG_DISCARD_BYTES);
	if (disk->may_discard) /* the last one is a byte: zeroed ranges may lose their place */
		memcpy(blk->virtio.config + 36, limits_le, sizeof(limits_le));
	blk->virtio.config_bytes = disk->may_discard ? CFG_DISCARD_BYTES : CFG_BYTES;
	blk->size_promised = 0;
	blk->block_promised = 0;
	blk->changes.since = 0;
	(void)vmm_blk_size_set(blk, blk->disk->size_bytes, blk->disk->align_bytes);
}

void vmm_blk_init(struct vmm_blk *blk, const struct vmm_host *host, const char *name,
		  struct vmm_disk *disk, const uint64_t *generation)
{
	vmm_virtio_init(&blk->virtio, host, name, &blk_ops);
	blk->disk = disk;
	blk->generation = generation;
	blk->n_busy = 0;
	for (unsigned i = 0; i < VMM_BLK_QUEUE_SIZE; i++) {
		blk->reqs[i].busy = false;
		blk->reqs[i].blk = blk;
		blk->reqs[i].disk.done = on_done;
	}
	vmm_blk_disk_changed(blk);
}
