/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Offers a disk to a reader (copier.h). A write of the guest must not wait for a reader in another
 * process, so an offer does not mirror: it marks the written blocks, and offers them in a further
 * pass. A guest that writes faster than the reader reads is throttled. No block is offered twice at
 * the same time, because the reader could take the older piece last.
 */
#include "vmm/disks/copier_int.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "vmm/disks/blocks.h"

#define SLOTS	   4u
#define FEW_BYTES  (8u << 20)  /* copied while the guest waits */
#define HOLE_BYTES (64u << 20) /* passed over in one piece */
#define SHARE_NS   2500000u    /* a throttled guest waits for some of eight of these */

struct slot {
	struct vmm_disk_req req; /* first */
	struct vmm_offer *offer;
	struct iovec iov;
	bool busy;
	bool offered; /* and busy: the piece waits for the reader */
};

struct vmm_offer {
	struct vmm_disk_watch watch; /* first; on an image's file, if that is offered */
	struct vmm_copier *copier;
	struct vmm_disk *from;
	int wake_fd;
	bool patient; /* the guest may not be held yet */
	bool near;
	struct vmm_blocks blocks;
	struct slot slots[SLOTS];
	struct vmm_limit limit;
	uint64_t copied_bytes;
	uint64_t pass_bytes, before_bytes; /* left of this pass; what the one before began with */
	unsigned held_back;		   /* so many of eight */
};

static void reader_wake(const struct vmm_offer *o)
{
	const uint64_t one = 1;

	(void)!write(o->wake_fd, &one, sizeof(one));
}

static uint64_t left(const struct vmm_offer *o)
{
	return o->blocks.marked * o->blocks.block_bytes;
}

static bool is_busy(const struct vmm_offer *o, uint64_t offset, uint64_t len)
{
	for (const struct slot *s = o->slots; s < o->slots + SLOTS; s++)
		if (s->busy && offset < s->req.offset_bytes + s->req.len_bytes &&
		    s->req.offset_bytes < offset + len)
			return true;
	return false;
}

static void on_read(struct vmm_disk_req *req, int res)
{
	struct slot *s = (struct slot *)req;

	if (res < 0)
		copier_fail(s->offer->copier, -res);
	s->busy = s->offered = s->offer->copier->state != VMM_COPIER_FAILED;
	if (s->offered)
		reader_wake(s->offer);
}

static bool is_hole(const struct vmm_offer *o, uint64_t offset, uint64_t len)
{
	return o->from->ops->is_hole && o->from->ops->is_hole(o->from, offset, len);
}

/* Joins the holes that follow. Holes are not read, and count against no limit. */
static void hole_offer(struct vmm_offer *o, struct slot *s, uint64_t offset, uint64_t len)
{
	uint64_t next, next_len;

	while (len < HOLE_BYTES &&
	       vmm_blocks_take(&o->blocks, VMM_COPIER_PIECE_BYTES, &next, &next_len)) {
		if (next != offset + len || !is_hole(o, next, next_len) ||
		    is_busy(o, next, next_len)) {
			vmm_blocks_mark(&o->blocks, next, next_len);
			o->blocks.at = next / o->blocks.block_bytes;
			break;
		}
		len += next_len;
	}
	s->req = (struct vmm_disk_req){ .offset_bytes = offset, .len_bytes = len };
	on_read(&s->req, 0);
}

static void data_read(struct vmm_offer *o, struct slot *s, uint64_t offset, uint64_t len)
{
	int r;

	vmm_limit_take(&o->limit, cl_now_ns(), len);
	s->iov.iov_len = len;
	s->req = (struct vmm_disk_req){ .op = VMM_DISK_READ,
					.offset_bytes = offset,
					.len_bytes = len,
					.iov = &s->iov,
					.n_iov = 1,
					.done = on_read };
	s->busy = true;
	r = o->from->ops->submit(o->from, &s->req);
	if (r < 0)
		on_read(&s->req, r);
}

/* False: nothing more can begin now. */
static bool slot_begin(struct vmm_offer *o, struct slot *s)
{
	uint64_t wait_ns = vmm_limit_wait_ns(&o->limit, cl_now_ns()), offset, len;

	if (wait_ns && o->copier->state == VMM_COPIER_COPYING) {
		copier_wake(o->copier, wait_ns);
		return false;
	}
	if (!vmm_blocks_take(&o->blocks, VMM_COPIER_PIECE_BYTES, &offset, &len))
		return false;
	if (is_busy(o, offset, len)) {
		vmm_blocks_mark(&o->blocks, offset, len);
		return false;
	}
	(is_hole(o, offset, len) ? hole_offer : data_read)(o, s, offset, len);
	o->pass_bytes -= MIN(o->pass_bytes, s->req.len_bytes);
	return o->copier->state != VMM_COPIER_FAILED;
}

/* If the guest has rewritten much of the last pass, it waits for a larger part of the next one. */
static void pass_next(struct vmm_offer *o)
{
	if (left(o) <= FEW_BYTES && o->patient) {
		o->near = true;
		o->pass_bytes = o->before_bytes = o->held_back = 0;
		copier_hold(o->copier, false);
		return;
	}
	if (left(o) <= FEW_BYTES) {
		o->copier->state = VMM_COPIER_HOLDING;
		return;
	}
	if (o->before_bytes && left(o) > o->before_bytes / 2 && o->held_back < 7)
		o->held_back++;
	o->pass_bytes = o->before_bytes = left(o);
}

void vmm_offer_run(struct vmm_offer *o)
{
	struct vmm_copier *c = o->copier;

	if (c->state > VMM_COPIER_HOLDING || c->vm->devs_frozen)
		return;
	if (c->state == VMM_COPIER_COPYING && (!o->pass_bytes || !left(o)))
		pass_next(o);
	if (o->patient && !o->pass_bytes)
		return;
	if (c->state == VMM_COPIER_HOLDING || o->held_back) {
		copier_hold(c, c->state == VMM_COPIER_HOLDING ||
				       cl_now_ns() / SHARE_NS % 8 < o->held_back);
		copier_wake(c, COPIER_HOLD_NS);
	}
	for (struct slot *s = o->slots; s < o->slots + SLOTS; s++)
		if (!s->busy && !slot_begin(o, s))
			break;
	if (c->state == VMM_COPIER_HOLDING && !left(o) && !is_busy(o, 0, UINT64_MAX) &&
	    copier_disk_idle(c)) {
		c->state = VMM_COPIER_SAME;
		reader_wake(o);
	}
}

static void file_changed(struct vmm_disk_watch *watch, uint64_t offset_bytes, uint64_t len_bytes)
{
	struct vmm_offer *o = (struct vmm_offer *)watch;

	if (vmm_blocks_grow(&o->blocks, offset_bytes + len_bytes) < 0)
		copier_fail(o->copier, ENOMEM);
	vmm_blocks_mark(&o->blocks, offset_bytes, len_bytes);
}

void vmm_offer_written(struct vmm_offer *o, uint64_t offset_bytes, uint64_t len_bytes)
{
	if (!o->from->holds_image)
		vmm_blocks_mark(&o->blocks, offset_bytes, len_bytes);
}

void vmm_offer_free(struct vmm_offer *o)
{
	if (!o)
		return;
	for (struct slot *s = o->slots; s < o->slots + SLOTS; s++)
		free(s->iov.iov_base);
	vmm_blocks_free(&o->blocks);
	free(o);
}

static struct vmm_offer *offer_new(uint64_t size_bytes)
{
	struct vmm_offer *o = calloc(1, sizeof(*o));
	int r = o ? vmm_blocks_init(&o->blocks, size_bytes) : -ENOMEM;

	for (unsigned i = 0; i < SLOTS && r == 0; i++) {
		o->slots[i].offer = o;
		r = posix_memalign(&o->slots[i].iov.iov_base, 4096, VMM_COPIER_PIECE_BYTES);
	}
	if (r == 0)
		return o;
	vmm_offer_free(o);
	return NULL;
}

static int begin(struct vmm_copier *c, int wake_fd, uint32_t mbps, bool of_file)
{
	struct vmm_disk *disk = c->vm->disks[c->disk];
	uint64_t size_bytes;
	struct vmm_offer *o;

	pthread_mutex_lock(&c->vm->dev_lock);
	size_bytes = of_file ? vmm_disk_file_bytes(disk) : disk->size_bytes;
	pthread_mutex_unlock(&c->vm->dev_lock);
	o = offer_new(size_bytes);
	if (!o)
		return -ENOMEM;
	vmm_blocks_mark(&o->blocks, 0, size_bytes);
	pthread_mutex_lock(&c->vm->dev_lock);
	if (of_file && vmm_disk_file_bytes(disk) < size_bytes) { /* compacted meanwhile */
		pthread_mutex_unlock(&c->vm->dev_lock);
		vmm_offer_free(o);
		return begin(c, wake_fd, mbps, of_file);
	}
	o->copier = c;
	o->from = of_file ? disk->file : disk;
	o->wake_fd = wake_fd;
	o->patient = true;
	vmm_limit_set(&o->limit, 0, mbps);
	c->offer = o;
	c->state = VMM_COPIER_COPYING;
	disk->watch = &c->watch;
	if (of_file) {
		o->watch.changed = file_changed;
		o->from->watch = &o->watch;
		/* The file may have grown while the lock was free. */
		file_changed(&o->watch, size_bytes, vmm_disk_file_bytes(disk) - size_bytes);
	}
	o->pass_bytes = left(o);
	copier_wake(c, 0);
	pthread_mutex_unlock(&c->vm->dev_lock);
	return 0;
}

int vmm_copier_offer(struct vmm_copier *c, int wake_fd, uint32_t mbps)
{
	return begin(c, wake_fd, mbps, false);
}

int vmm_copier_offer_file(struct vmm_copier *c, int wake_fd, uint32_t mbps)
{
	return begin(c, wake_fd, mbps, true);
}

struct vmm_disk_req *vmm_copier_piece(struct vmm_copier *c)
{
	struct slot *first = NULL;

	pthread_mutex_lock(&c->vm->dev_lock);
	for (struct slot *s = c->offer->slots; s < c->offer->slots + SLOTS; s++)
		if (s->offered && (!first || s->req.offset_bytes < first->req.offset_bytes))
			first = s;
	pthread_mutex_unlock(&c->vm->dev_lock);
	return first ? &first->req : NULL;
}

void vmm_copier_piece_done(struct vmm_copier *c, struct vmm_disk_req *piece)
{
	struct slot *s = (struct slot *)piece;

	pthread_mutex_lock(&c->vm->dev_lock);
	s->busy = s->offered = false;
	c->offer->copied_bytes += piece->len_bytes;
	copier_wake(c, 0);
	pthread_mutex_unlock(&c->vm->dev_lock);
}

/* One more pass first, at full speed: the guest waits only for what it writes during that one. */
void vmm_copier_finish(struct vmm_copier *c)
{
	struct vmm_offer *o = c->offer;

	pthread_mutex_lock(&c->vm->dev_lock);
	o->patient = false;
	if (o->from->holds_image) /* the image's log records the length of the file */
		file_changed(&o->watch, vmm_disk_file_bytes(c->vm->disks[c->disk]) - 1, 1);
	o->pass_bytes = left(o);
	vmm_limit_set(&o->limit, 0, 0);
	copier_wake(c, 0);
	pthread_mutex_unlock(&c->vm->dev_lock);
}

void vmm_offer_look(const struct vmm_offer *o, struct vmm_copier_progress *progress)
{
	progress->copied_bytes = o->copied_bytes;
	progress->left_bytes = left(o);
	progress->near = o->near;
}

bool vmm_offer_stop(struct vmm_offer *o)
{
	o->from->watch = NULL;
	for (struct slot *s = o->slots; s < o->slots + SLOTS; s++)
		if (s->offered)
			s->busy = s->offered = false;
	return !is_busy(o, 0, UINT64_MAX);
}
