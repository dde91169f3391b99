/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See dma.h. */
#include "vmm/devices/storage/dma.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "vmm/devices/state.h"

#define DISCARD_STEP (1ull << 30)

void vmm_dma_controller_init(struct vmm_blk *blk, const char *name, const struct vmm_dev_ops *ops,
			     const struct vmm_blk_protocol *protocol, struct vmm_disk *disk)
{
	blk->dev = (struct vmm_dev){ .ops = ops, .host = blk->pci.host, .n_notify = 1 };
	memcpy(blk->dev.name, name, strlen(name));
	blk->protocol = protocol;
	blk->disk = disk;
	vmm_pci_pin_add(&blk->pci);
	vmm_blk_disk_changed(blk);
}

unsigned vmm_dma_in_flight(const struct vmm_dev *dev)
{
	return ((const struct vmm_blk *)dev)->n_busy;
}

void vmm_dma_cfg_written(struct vmm_pci_func *f, unsigned offset, unsigned len)
{
	vmm_blk_kick(VMM_DEVICE_OF(f, struct vmm_blk, pci));
}

const char *vmm_dma_serial(const struct vmm_blk *blk)
{
	return blk->serial[0] ? blk->serial : blk->dev.name;
}

void vmm_dma_text(uint8_t *out, size_t len_bytes, const char *text)
{
	for (size_t i = 0; i < len_bytes; i++)
		out[i] = *text ? (uint8_t)*text++ : ' ';
}

static bool may_continue(const struct vmm_blk *blk)
{
	return vmm_pci_is_master(&blk->pci) && !blk->disk->empty && vmm_dev_may_run(&blk->dev) &&
	       !(blk->disk->watch && blk->disk->watch->hold) && !blk->dev.host->disks_held;
}

bool vmm_dma_may_start(const struct vmm_blk *blk)
{
	struct vmm_disk_gate *gate = blk->disk->gate;

	return may_continue(blk) && (!gate || gate->may_take(gate));
}

bool vmm_dma_range(struct vmm_dma *req, uint64_t block, uint32_t count)
{
	const struct vmm_blk *blk = req->blk;
	uint64_t blocks = MIN(blk->size_told, blk->disk->size_bytes) / blk->block_bytes;

	req->disk.offset_bytes = block * blk->block_bytes;
	req->disk.len_bytes = (uint64_t)count * blk->block_bytes;
	return block <= blocks && count <= blocks - block;
}

/* 1: req->disk is the next piece; 0: there is none. */
static int discard_next(struct vmm_dma *req)
{
	req->disk.offset_bytes += req->disk.len_bytes;
	while (req->disk.offset_bytes >= req->discard_end) {
		uint64_t block;
		uint32_t count;

		if (req->list_at >= req->data_bytes || !req->blk->disk->may_discard)
			return 0;
		req->range_next(req, &block, &count);
		if (!vmm_dma_range(req, count ? block : 0, count))
			return -ERANGE;
		req->discard_end = req->disk.offset_bytes + req->disk.len_bytes;
	}
	req->disk.len_bytes = MIN(req->discard_end - req->disk.offset_bytes, DISCARD_STEP);
	return 1;
}

void vmm_dma_submit(struct vmm_dma *req)
{
	struct vmm_disk *disk = req->blk->disk;
	const enum vmm_disk_op op = req->disk.op;
	int rc = op == VMM_DISK_DISCARD ? discard_next(req) : 1;

	if (disk->readonly && op != VMM_DISK_READ && op != VMM_DISK_FLUSH)
		rc = -EROFS;
	req->disk.iov = req->iov;
	req->disk.n_iov = op == VMM_DISK_READ || op == VMM_DISK_WRITE ? req->n_segs : 0;
	if (rc > 0) {
		rc = vmm_host_submit(req->blk->dev.host, disk, &req->disk);
		req->busy = rc == 0;
	}
	if (!req->busy) {
		req->done(req, rc);
		return;
	}
	req->blk->n_busy++;
	if (disk->gate)
		disk->gate->taken(disk->gate, op == VMM_DISK_DISCARD ? 0 : req->disk.len_bytes);
}

static void segments_dirty(const struct vmm_dma *req)
{
	for (unsigned i = 0; i < req->n_segs; i++)
		vmm_mem_dirty(req->blk->dev.host->mem, req->gpa[i], req->iov[i].iov_len);
}

static void on_done(struct vmm_disk_req *disk_req, int res)
{
	struct vmm_dma *req = (struct vmm_dma *)disk_req;

	if (disk_req->op == VMM_DISK_READ)
		segments_dirty(req);
	else
		vmm_blk_written(req->blk, disk_req);
	req->busy = false;
	req->blk->n_busy--;
	/* A discard is a hint, so a pause or a reset drops its remaining ranges. */
	if (disk_req->op == VMM_DISK_DISCARD && res == 0 && !req->blk->wants_idle &&
	    may_continue(req->blk))
		vmm_dma_submit(req);
	else
		req->done(req, res);
}

void vmm_dma_begin(struct vmm_dma *req, struct vmm_blk *blk, enum vmm_disk_op op,
		   void (*done)(struct vmm_dma *req, int res))
{
	req->disk = (struct vmm_disk_req){ .op = op, .done = on_done };
	req->blk = blk;
	req->done = done;
	req->n_segs = 0;
	req->data_bytes = req->list_at = req->discard_end = 0;
}

bool vmm_dma_add(struct vmm_dma *req, uint64_t gpa, uint64_t len_bytes)
{
	const struct vmm_mem *mem = req->blk->dev.host->mem;
	void *host = req->disk.op == VMM_DISK_READ ? vmm_mem_ptr_w(mem, gpa, len_bytes)
						   : (void *)vmm_mem_ptr(mem, gpa, len_bytes);
	unsigned n = req->n_segs;

	if (!host || n == VMM_DMA_SEGS_MAX)
		return false;
	req->data_bytes += len_bytes;
	if (n && req->gpa[n - 1] + req->iov[n - 1].iov_len == gpa &&
	    vmm_mem_ptr(mem, req->gpa[n - 1], req->iov[n - 1].iov_len + len_bytes)) {
		req->iov[n - 1].iov_len += len_bytes;
		return true;
	}
	req->gpa[n] = gpa;
	req->iov[req->n_segs++] = (struct iovec){ host, len_bytes };
	return true;
}

void vmm_dma_copy(const struct vmm_dma *req, uint64_t offset, void *data, size_t len_bytes)
{
	const struct vmm_mem *mem = req->blk->dev.host->mem;
	uint8_t *at = data;

	for (unsigned i = 0; i < req->n_segs && len_bytes; i++) {
		size_t skip = MIN(offset, req->iov[i].iov_len);
		size_t n = MIN(len_bytes, req->iov[i].iov_len - skip);

		if (req->disk.op == VMM_DISK_READ)
			(void)vmm_mem_write(mem, req->gpa[i] + skip, at, n);
		else
			(void)vmm_mem_read(mem, req->gpa[i] + skip, at, n);
		offset -= skip;
		at += n;
		len_bytes -= n;
	}
}
