/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A disk's queue of requests, and its state; see blk.h.  A request's data becomes an iovec straight into guest memory. */
#include "vmm/devices/blk_int.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

static void release(struct vmm_blk_req *req)
{
	assert(req->busy);
	req->busy = false;
	req->blk->n_busy--;
}

void vmm_blk_written(struct vmm_blk *blk, const struct vmm_disk_req *disk_req)
{
	if (blk->disk->watch)
		blk->disk->watch->changed(blk->disk->watch, disk_req->offset_bytes, disk_req->len_bytes);
}

/* From the disk, on the I/O thread. */
static void on_done(struct vmm_disk_req *disk_req, int res)
{
	struct vmm_blk_req *req = (struct vmm_blk_req *)disk_req;
	struct vmm_blk *blk = req->blk;
	const struct vmm_mem *mem = blk->virtio.dev.host->mem;

	if (disk_req->op == VMM_DISK_READ) {
		/* The device wrote these pages, even if the request failed half-way. */
		for (unsigned i = 0; i < req->chain.n_in; i++) {
			const struct vmm_seg *s = &req->chain.segs[req->chain.n_out + i];

			vmm_mem_dirty(mem, s->gpa, s->len_bytes);
		}
	} else {
		vmm_blk_written(blk, disk_req);
	}
	/* After a reset the ring is gone: push would be refused, the status byte must not be written. */
	if (vmm_virtio_live(&blk->virtio))
		blk->protocol->finish(req, res);
	release(req);
	vmm_virtio_flush(&blk->virtio, blk->queue);
	vmm_virtio_idle(&blk->virtio);
	/* There may have been no free request before. */
	if (vmm_virtio_may_run(&blk->virtio) && (blk->n_busy == VMM_BLK_QUEUE_SIZE - 1 || (blk->wants_idle && !blk->n_busy)))
		vmm_blk_kick(blk);
}

void vmm_blk_data(struct vmm_blk_req *req, bool in, uint64_t skip_bytes, uint64_t len_bytes)
{
	const struct vmm_chain *c = &req->chain;
	unsigned first = in ? c->n_out : 0, n = in ? c->n_in : c->n_out;

	req->disk.iov = req->iov;
	req->disk.len_bytes = len_bytes;
	for (unsigned i = first; i < first + n && len_bytes; i++) {
		uint64_t len = c->segs[i].len_bytes;
		uint64_t off = skip_bytes < len ? skip_bytes : len;

		skip_bytes -= off;
		len -= off;
		if (len > len_bytes)
			len = len_bytes;
		len_bytes -= len;
		if (len)
			req->iov[req->disk.n_iov++] = (struct iovec){ c->segs[i].host + off, (size_t)len };
	}
}

/* True if the disk has the request now; else it was answered. */
static bool start(struct vmm_blk_req *req)
{
	struct vmm_blk *blk = req->blk;
	struct vmm_disk *disk;
	int r;

	req->reservation = false;
	req->disk.n_iov = 0;
	req->disk.len_bytes = 0;
	req->disk.durable = false;
	req->disk.offset_bytes = 0;
	req->pad_bytes = 0;
	if (!blk->protocol->start(req))
		return false;
	if (req->reservation)
		return true;
	disk = blk->share && req->disk.op == VMM_DISK_WRITE ? blk->share->writer : blk->disk;
	r = vmm_host_submit(blk->dev.host, disk, &req->disk);
	if (r < 0)
		blk->protocol->finish(req, r);
	return r == 0;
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

void vmm_blk_queue(struct vmm_virtio *vd, unsigned i)
{
	struct vmm_blk *blk = (struct vmm_blk *)vd;
	struct vmm_virtq *q = &vd->queues[i];
	const struct vmm_mem *mem = vd->dev.host->mem;
	bool answered = false, full = false;

	do {
		vmm_virtq_notify_set(q, mem, false);
		for (;;) {
			struct vmm_disk_gate *gate = blk->disk->gate;
			bool held = (blk->disk->watch && blk->disk->watch->hold) || (blk->share && blk->share->hold) ||
				    (blk->wants_idle && !blk->before_reset) || vd->dev.host->disks_held;
			struct vmm_blk_req *req = held || (gate && !gate->may_take(gate)) ? NULL : req_take(blk);

			full = !req;
			if (full)
				break; /* on_done(), or the gate, comes back */
			if (!vmm_virtio_pop(vd, i, &req->chain)) {
				release(req);
				break;
			}
			if (blk->wants_idle)
				blk->before_reset--;
			if (req->chain.out_bytes < blk->protocol->out_bytes || req->chain.in_bytes < blk->protocol->in_bytes) {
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

unsigned vmm_blk_in_flight(const struct vmm_virtio *vd)
{
	return ((const struct vmm_blk *)vd)->n_busy;
}

void vmm_blk_save(struct vmm_virtio *vd, struct cl_writer *w)
{
	const struct vmm_blk *blk = (const struct vmm_blk *)vd;

	if (blk->share) {
		cl_write_u8(w, blk->share->informed);
		cl_write_u8(w, blk->share->reported);
	}
	cl_write_u64(w, blk->size_told);
	/* Without this field the block size is 512: older vmms neither write nor expect it. */
	if (blk->block_bytes != VMM_BLK_SECTOR)
		cl_write_u32(w, blk->block_bytes);
}

#define OLD_MAP_BYTES (8u + 8u + 32768u) /* the ID of a backup, the size of the disk, a bitmap */

static bool block_ok(uint32_t block_bytes)
{
	return block_bytes == VMM_BLK_SECTOR || block_bytes == VMM_BLK_BLOCK_MAX;
}

int vmm_blk_restore(struct vmm_virtio *vd, struct cl_reader *r)
{
	struct vmm_blk *blk = (struct vmm_blk *)vd;

	if (blk->share) {
		const bool informed = cl_read_u8(r);
		const uint8_t reported = cl_read_u8(r);

		blk->share->informed |= informed;
		blk->share->reported = informed ? reported : blk->share->attentions;
	}
	blk->size_promised = cl_read_u64(r);
	/* Until vmm_blk_size_set() finds that the disk has grown meanwhile. */
	blk->size_told = blk->size_promised;
	blk->protocol->describe(blk, false);
	blk->block_promised = blk->size_promised ? VMM_BLK_SECTOR : 0; /* 0: no guest has seen it */
	if (cl_reader_left(r))
		blk->block_promised = cl_read_u32(r);
	/* A vmm up to level 9 appends its own map for `vm backup`.  No backup continues from that map. */
	if (cl_reader_left(r))
		(void)cl_read_ref(r, OLD_MAP_BYTES);
	/* An empty bay has no driver: nobody could have begun one. */
	if (blk->disk->empty && (vd->status || blk->size_promised))
		return -EBADMSG;
	return r->bad || blk->size_promised % VMM_BLK_SECTOR || (blk->block_promised && !block_ok(blk->block_promised)) ? -EBADMSG
										       : 0;
}

bool vmm_blk_size_set(struct vmm_blk *blk, uint64_t size_bytes, unsigned align_bytes)
{
	uint32_t block_bytes = align_bytes > VMM_BLK_SECTOR ? align_bytes : VMM_BLK_SECTOR;
	uint64_t before = blk->size_told;

	if (blk->block_promised) {
		/* The guest keeps what it was told; a coarser disk cannot do that. */
		if (block_bytes > blk->block_promised)
			return false;
		block_bytes = blk->block_promised;
	}
	blk->block_bytes = block_bytes;
	blk->size_told = size_bytes - size_bytes % VMM_BLK_SECTOR;
	/* Where it was 0, no guest has seen it. */
	blk->protocol->describe(blk, before && before != blk->size_told);
	return true;
}

void vmm_blk_serial_set(struct vmm_blk *blk, const char *serial)
{
	memset(blk->serial, 0, sizeof(blk->serial));
	for (unsigned i = 0; i < VMM_DISK_SERIAL_MAX && serial[i]; i++)
		blk->serial[i] = serial[i];
}

void vmm_blk_disk_changed(struct vmm_blk *blk)
{
	if (blk->protocol->offer)
		blk->protocol->offer(blk);
	blk->size_told = blk->size_promised = 0;
	blk->block_promised = 0;
	blk->resized = blk->wants_idle = false;
	(void)vmm_blk_size_set(blk, blk->disk->size_bytes, vmm_disk_sector_bytes(blk->disk));
}

void vmm_blk_geometry_set(struct vmm_blk *blk, bool emulates_512)
{
	blk->geometry = true;
	blk->emulates_512 = emulates_512;
	vmm_blk_disk_changed(blk);
}

void vmm_blk_setup(struct vmm_blk *blk, const struct vmm_host *host, const char *name, const struct vmm_blk_protocol *protocol,
		   struct vmm_disk *disk)
{
	vmm_virtio_init(&blk->virtio, host, name, &protocol->virtio);
	blk->protocol = protocol;
	blk->queue = protocol->queue;
	blk->disk = disk;
	blk->share = NULL;
	blk->n_busy = 0;
	blk->cdrom = blk->counts = blk->geometry = blk->emulates_512 = false;
	for (unsigned i = 0; i < VMM_BLK_QUEUE_SIZE; i++) {
		blk->reqs[i].busy = false;
		blk->reqs[i].blk = blk;
		blk->reqs[i].disk.done = on_done;
	}
	vmm_blk_disk_changed(blk);
}
