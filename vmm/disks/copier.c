/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See copier.h.  A block is taken, read and written; if a write of the guest's to it ends meanwhile, it is marked again.  No two
 * copies of one block are under way: the older one could be written last.
 */
#include "vmm/disks/copier.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "common/cl_time.h"
#include "vmm/disks/blocks.h"
#include "vmm/disks/disk_image.h"
#include "vmm/disks/disk_uring.h"
#include "vmm/disks/limit.h"
#include "vmm/machine.h"

#define SLOTS	    4u
#define FEW_BYTES   (8u << 20) /* copied while the guest waits */
#define HOLE_BYTES  (64u << 20) /* passed over in one piece */
#define LOOK_NS	    2000000u
#define REST_NS	    100000000u
#define SHARE_NS    2500000u /* a guest that is held back waits for some of eight of these */
#define END_LOOK_US 5000

struct slot {
	struct vmm_disk_req req; /* first */
	struct vmm_copier *c;
	struct iovec iov;
	uint8_t *data;
	bool busy;
	bool offered; /* and busy: it was read, and waits for the reader */
};

/* All under dev_lock. */
struct vmm_copier {
	struct vmm_disk_watch watch; /* first */
	struct vmm *vm;
	int timer_fd;
	struct vmm_io_item *item;
	enum vmm_copier_state state;
	int error;
	unsigned disk;
	struct vmm_disk *from; /* the VM's disk, or the file of an image that moves */
	struct vmm_disk_watch guest_watch; /* then only this one is on the disk, to hold the guest */
	struct vmm_disk *to; /* NULL: an offer, with the next three */
	int wake_fd;
	bool patient; /* it may not hold the guest yet */
	bool near;
	bool converts;
	struct vmm_disk_waiter extension; /* of `to`, after an image's file has grown */
	bool extending;
	struct vmm_blocks blocks;
	struct slot slots[SLOTS];
	struct vmm_limit limit;
	uint64_t copied_bytes;
	uint64_t pass_bytes, before_bytes; /* left of this pass; what the one before began with */
	unsigned held_back;		   /* so many of eight */
};

static void timer_set(struct vmm_copier *c, uint64_t wait_ns)
{
	struct itimerspec t = { .it_value = { (time_t)(wait_ns / 1000000000u), (long)(wait_ns % 1000000000u) } };

	(void)timerfd_settime(c->timer_fd, 0, &t, NULL);
}

static struct vmm_dev *dev_of(const struct vmm_copier *c)
{
	return &c->vm->machine->blks[c->disk]->virtio.dev;
}

static void hold(struct vmm_copier *c, bool on)
{
	bool was = c->watch.hold;

	c->watch.hold = c->guest_watch.hold = on;
	if (was && !on)
		vmm_blk_kick(c->vm->machine->blks[c->disk]);
}

static void fail(struct vmm_copier *c, int err)
{
	if (c->state == VMM_COPIER_FAILED)
		return;
	c->state = VMM_COPIER_FAILED;
	c->error = err;
	hold(c, false);
}

static void wake(const struct vmm_copier *c)
{
	const uint64_t one = 1;

	(void)!write(c->wake_fd, &one, sizeof(one));
}

static uint64_t left(const struct vmm_copier *c)
{
	return c->blocks.marked * VMM_BLOCK_BYTES;
}

static bool any_busy(const struct vmm_copier *c)
{
	for (unsigned i = 0; i < SLOTS; i++)
		if (c->slots[i].busy)
			return true;
	return false;
}

static bool under_way(const struct vmm_copier *c, uint64_t offset, uint64_t len)
{
	for (unsigned i = 0; i < SLOTS; i++) {
		const struct vmm_disk_req *r = &c->slots[i].req;

		if (c->slots[i].busy && offset < r->offset_bytes + r->len_bytes && r->offset_bytes < offset + len)
			return true;
	}
	return false;
}

static void pump(struct vmm_copier *c);

static void submit(struct slot *s, struct vmm_disk *disk, enum vmm_disk_op op, void (*done)(struct vmm_disk_req *req, int res))
{
	int r;

	s->req.op = op;
	s->req.done = done;
	s->busy = true;
	r = disk->ops->submit(disk, &s->req);
	if (r < 0) {
		s->busy = false;
		fail(s->c, -r);
	}
}

static void on_written(struct vmm_disk_req *req, int res)
{
	struct slot *s = (struct slot *)req;

	s->busy = false;
	if (res < 0)
		fail(s->c, -res);
	else
		s->c->copied_bytes += req->len_bytes;
	pump(s->c);
}

static void on_read(struct vmm_disk_req *req, int res)
{
	struct slot *s = (struct slot *)req;

	s->busy = false;
	if (res < 0)
		fail(s->c, -res);
	if (s->c->state == VMM_COPIER_FAILED)
		return;
	if (s->c->to && s->c->to->file && !s->data[0] && memcmp(s->data, s->data + 1, req->len_bytes - 1) == 0) {
		req->n_iov = 0;
		submit(s, s->c->to, VMM_DISK_ZERO, on_written);
	} else if (s->c->to) {
		submit(s, s->c->to, VMM_DISK_WRITE, on_written);
	} else {
		s->busy = s->offered = true;
		wake(s->c);
	}
}

static void on_flushed(struct vmm_disk_req *req, int res)
{
	struct slot *s = (struct slot *)req;

	s->busy = false;
	if (res < 0)
		fail(s->c, -res);
	else if (s->c->state == VMM_COPIER_HOLDING)
		s->c->state = VMM_COPIER_SAME;
}

/* A raw target must get every byte, so only a reader and an image are told of holes. */
static bool is_hole(const struct vmm_copier *c, uint64_t offset, uint64_t len)
{
	return (!c->to || c->to->file) && c->from->ops->is_hole && c->from->ops->is_hole(c->from, offset, len);
}

/* Joins the holes that follow to one that was taken.  They are not read, and count against no limit. */
static void hole_begin(struct vmm_copier *c, struct slot *s, uint64_t offset, uint64_t len)
{
	uint64_t next, next_len;

	while (len < HOLE_BYTES && vmm_blocks_take(&c->blocks, VMM_COPIER_PIECE_BYTES, &next, &next_len)) {
		if (next != offset + len || !is_hole(c, next, next_len) || under_way(c, next, next_len)) {
			vmm_blocks_mark(&c->blocks, next, next_len);
			c->blocks.at = next / VMM_BLOCK_BYTES;
			break;
		}
		len += next_len;
	}
	c->pass_bytes = c->pass_bytes > len ? c->pass_bytes - len : 0;
	s->req = (struct vmm_disk_req){ .offset_bytes = offset, .len_bytes = len };
	if (c->to) {
		submit(s, c->to, VMM_DISK_ZERO, on_written);
	} else {
		s->busy = s->offered = true;
		wake(c);
	}
}

/* False: nothing more can begin now. */
static bool slot_begin(struct vmm_copier *c, struct slot *s)
{
	uint64_t now_ns = cl_now_ns(), wait_ns = vmm_limit_wait_ns(&c->limit, now_ns), offset, len;

	if (wait_ns && c->state == VMM_COPIER_COPYING) {
		timer_set(c, wait_ns);
		return false;
	}
	if (!vmm_blocks_take(&c->blocks, VMM_COPIER_PIECE_BYTES, &offset, &len))
		return false;
	if (under_way(c, offset, len)) {
		vmm_blocks_mark(&c->blocks, offset, len);
		return false;
	}
	if (is_hole(c, offset, len)) {
		hole_begin(c, s, offset, len);
		return c->state != VMM_COPIER_FAILED;
	}
	vmm_limit_take(&c->limit, now_ns, len);
	c->pass_bytes = c->pass_bytes > len ? c->pass_bytes - len : 0;
	s->iov = (struct iovec){ s->data, len };
	s->req = (struct vmm_disk_req){ .offset_bytes = offset, .len_bytes = len, .iov = &s->iov, .n_iov = 1 };
	submit(s, c->from, VMM_DISK_READ, on_read);
	return c->state != VMM_COPIER_FAILED;
}

/* If much of what a pass has copied was written again meanwhile, the guest waits for a larger part of the next one. */
static void pass_next(struct vmm_copier *c)
{
	if (left(c) <= FEW_BYTES && c->patient) {
		c->near = true;
		c->pass_bytes = c->before_bytes = c->held_back = 0;
		hold(c, false);
		return;
	}
	if (left(c) <= FEW_BYTES) {
		c->state = VMM_COPIER_HOLDING;
		return;
	}
	if (c->before_bytes && left(c) > c->before_bytes / 2 && c->held_back < 7)
		c->held_back++;
	c->pass_bytes = c->before_bytes = left(c);
}

static void on_extended(struct vmm_disk_waiter *waiter, int res)
{
	struct vmm_copier *c = (struct vmm_copier *)((uint8_t *)waiter - offsetof(struct vmm_copier, extension));

	c->extending = false;
	if (res < 0)
		fail(c, -res);
	timer_set(c, 1);
}

/* The machine watches only its own disks for a renewed lease and a full volume. */
static void target_tend(struct vmm_copier *c)
{
	if (c->to->file && !c->vm->devs_frozen)
		c->to->ops->thaw(c->to);
	if (vmm_disk_io(c->to)->no_space)
		fail(c, ENOSPC);
}

/* Keeps the copy at least as long as the image's file.  Both grow by zeros, so only written blocks need a copy. */
static bool target_fits(struct vmm_copier *c)
{
	uint64_t size_bytes = vmm_disk_file_bytes(c->vm->disks[c->disk]);
	int r;

	if (c->converts) {
		timer_set(c, REST_NS);
		target_tend(c);
		return c->state != VMM_COPIER_FAILED;
	}
	if (!c->to || !c->to->ops->extend)
		return true;
	if (c->extending)
		return false;
	r = c->to->ops->extend(c->to, size_bytes > c->blocks.size_bytes ? size_bytes : c->blocks.size_bytes, &c->extension);
	c->extending = r == -EINPROGRESS;
	if (r < 0 && !c->extending)
		fail(c, -r);
	return r == 0;
}

static void pump(struct vmm_copier *c)
{
	bool looks;

	if (c->state != VMM_COPIER_COPYING && c->state != VMM_COPIER_HOLDING)
		return;
	if (c->vm->devs_frozen) {
		timer_set(c, REST_NS);
		return;
	}
	if (!target_fits(c)) {
		hold(c, c->state == VMM_COPIER_HOLDING);
		return;
	}
	if (c->state == VMM_COPIER_COPYING && (!c->pass_bytes || !left(c)))
		pass_next(c);
	if (c->patient && !c->pass_bytes) {
		timer_set(c, REST_NS);
		return;
	}
	looks = c->state == VMM_COPIER_HOLDING || c->held_back;
	if (looks) {
		hold(c, c->state == VMM_COPIER_HOLDING || cl_now_ns() / SHARE_NS % 8 < c->held_back);
		timer_set(c, LOOK_NS); /* its last requests end without a word to us */
	}
	for (unsigned i = 0; i < SLOTS; i++)
		if (!c->slots[i].busy && !slot_begin(c, &c->slots[i]))
			break;
	if (c->state != VMM_COPIER_HOLDING || left(c) || any_busy(c) || dev_of(c)->ops->in_flight(dev_of(c)) ||
	    c->vm->disks[c->disk]->compacting || c->vm->disks[c->disk]->background || vmm_disk_image_busy(c->vm->disks[c->disk]))
		return;
	if (c->to) {
		c->slots[0].req = (struct vmm_disk_req){ 0 };
		submit(&c->slots[0], c->to, VMM_DISK_FLUSH, on_flushed);
	} else {
		c->state = VMM_COPIER_SAME;
		wake(c);
	}
}

static void on_timer(void *arg, uint32_t events)
{
	struct vmm_copier *c = arg;
	uint64_t count;

	(void)!read(c->timer_fd, &count, sizeof(count));
	pump(c);
}

static void changed(struct vmm_disk_watch *watch, uint64_t offset_bytes, uint64_t len_bytes)
{
	struct vmm_copier *c = (struct vmm_copier *)watch;

	if ((c->to || c->from->holds_image) && vmm_blocks_grow(&c->blocks, offset_bytes + len_bytes) < 0)
		fail(c, ENOMEM);
	vmm_blocks_mark(&c->blocks, offset_bytes, len_bytes);
}

static void ignored(struct vmm_disk_watch *watch, uint64_t offset_bytes, uint64_t len_bytes)
{
}

/* ---- for who has it copied ------------------------------------------------------------------ */

static void buffers_free(struct vmm_copier *c)
{
	for (unsigned i = 0; i < SLOTS; i++) {
		free(c->slots[i].data);
		c->slots[i].data = NULL;
	}
	vmm_blocks_free(&c->blocks);
}

static int buffers_new(struct vmm_copier *c, uint64_t size_bytes)
{
	int r = vmm_blocks_init(&c->blocks, size_bytes);

	for (unsigned i = 0; i < SLOTS && r == 0; i++) {
		c->slots[i].c = c;
		r = posix_memalign((void **)&c->slots[i].data, 4096, VMM_COPIER_PIECE_BYTES) ? -ENOMEM : 0;
	}
	if (r < 0)
		buffers_free(c);
	return r;
}

static int begin(struct vmm_copier *c, struct vmm_disk *to, const struct vmm_changes *only, uint32_t mbps, bool of_file)
{
	struct vmm_disk *disk = c->vm->disks[c->disk];
	uint64_t offset, len, size_bytes;
	int r;

	pthread_mutex_lock(&c->vm->dev_lock);
	size_bytes = of_file ? vmm_disk_file_bytes(disk) : disk->size_bytes;
	pthread_mutex_unlock(&c->vm->dev_lock);
	r = buffers_new(c, size_bytes);
	if (r < 0)
		return r;
	if (!only)
		vmm_blocks_mark(&c->blocks, 0, c->blocks.size_bytes);
	pthread_mutex_lock(&c->vm->dev_lock);
	if (of_file && vmm_disk_file_bytes(disk) < size_bytes) { /* compacted while the lock was free */
		pthread_mutex_unlock(&c->vm->dev_lock);
		buffers_free(c);
		return begin(c, to, only, mbps, of_file);
	}
	for (uint32_t at = 0; only && vmm_changes_next(only, &at, &offset, &len);)
		vmm_blocks_mark(&c->blocks, offset, len);
	c->from = of_file && disk->file ? disk->file : disk;
	c->to = to;
	c->patient = !to;
	c->near = false;
	c->error = 0;
	c->copied_bytes = c->before_bytes = 0;
	c->held_back = 0;
	vmm_limit_set(&c->limit, 0, mbps);
	c->state = VMM_COPIER_COPYING;
	disk->watch = &c->guest_watch;
	c->from->watch = &c->watch;
	if (of_file && disk->file)
		changed(&c->watch, size_bytes, vmm_disk_file_bytes(disk) - size_bytes); /* growth while the lock was free */
	else if (to && disk->size_bytes != to->size_bytes)
		fail(c, EFBIG);
	c->pass_bytes = left(c);
	timer_set(c, 1);
	pthread_mutex_unlock(&c->vm->dev_lock);
	return 0;
}

int vmm_copier_begin(struct vmm_copier *c, struct vmm_disk *to, uint32_t mbps)
{
	c->converts = false;
	return begin(c, to, NULL, mbps, true);
}

int vmm_copier_convert(struct vmm_copier *c, struct vmm_disk *to, uint32_t mbps)
{
	c->converts = true;
	return begin(c, to, NULL, mbps, false);
}

int vmm_copier_offer(struct vmm_copier *c, const struct vmm_changes *only, int wake_fd, uint32_t mbps)
{
	c->wake_fd = wake_fd;
	c->converts = false;
	return begin(c, NULL, only, mbps, false);
}

int vmm_copier_offer_file(struct vmm_copier *c, int wake_fd, uint32_t mbps)
{
	c->wake_fd = wake_fd;
	c->converts = false;
	return begin(c, NULL, NULL, mbps, true);
}

struct vmm_disk_req *vmm_copier_piece(struct vmm_copier *c)
{
	struct slot *first = NULL;

	pthread_mutex_lock(&c->vm->dev_lock);
	for (struct slot *s = c->slots; s < c->slots + SLOTS; s++)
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
	c->copied_bytes += piece->len_bytes;
	timer_set(c, 1);
	pthread_mutex_unlock(&c->vm->dev_lock);
}

/* One more pass first, at full speed: the guest waits only for what it writes during that one. */
void vmm_copier_finish(struct vmm_copier *c)
{
	pthread_mutex_lock(&c->vm->dev_lock);
	c->patient = false;
	if (c->from->holds_image) /* the image's log records the length of the file */
		changed(&c->watch, vmm_disk_file_bytes(c->vm->disks[c->disk]) - 1, 1);
	c->pass_bytes = left(c);
	vmm_limit_set(&c->limit, 0, 0);
	timer_set(c, 1);
	pthread_mutex_unlock(&c->vm->dev_lock);
}

void vmm_copier_look(struct vmm_copier *c, struct vmm_copier_progress *ret_progress)
{
	pthread_mutex_lock(&c->vm->dev_lock);
	*ret_progress = (struct vmm_copier_progress){ c->state, c->copied_bytes, left(c), c->error, c->near };
	pthread_mutex_unlock(&c->vm->dev_lock);
}

/* What waits for the reader, or for the other disk's volume, waits no more. */
static void slots_await(struct vmm_copier *c, struct vmm_disk *unused)
{
	for (struct slot *s = c->slots; s < c->slots + SLOTS; s++)
		if (s->offered)
			s->busy = s->offered = false;
	while (any_busy(c) || (unused && vmm_disk_image_busy(unused))) {
		if (c->converts)
			target_tend(c);
		if (unused && (vmm_disk_io(unused)->state == VMM_DISK_BLOCKED || vmm_disk_io(unused)->no_space))
			vmm_udisk_fail((struct vmm_udisk *)vmm_disk_io(unused), -ECANCELED);
		pthread_mutex_unlock(&c->vm->dev_lock);
		(void)usleep(END_LOOK_US);
		pthread_mutex_lock(&c->vm->dev_lock);
	}
}

struct vmm_disk *vmm_copier_end(struct vmm_copier *c, bool switch_over)
{
	struct vmm *vm = c->vm;
	struct vmm_disk *old, *to;

	pthread_mutex_lock(&vm->dev_lock);
	old = vm->disks[c->disk];
	to = c->to;
	old->watch = c->from->watch = NULL;
	if (to && to->ops->extend)
		(void)to->ops->extend(to, 0, NULL);
	c->extending = false;
	if (switch_over && c->state == VMM_COPIER_SAME && old->file && !c->converts) {
		to = vmm_disk_image_switch(old, to);
	} else if (switch_over && c->state == VMM_COPIER_SAME) {
		to->gate = old->gate;
		to->meters = old->meters;
		to->readonly = old->readonly;
		to->may_discard = old->may_discard;
		vm->disks[c->disk] = vm->machine->blks[c->disk]->disk = to;
		to = old;
	} else {
		fail(c, ECANCELED);
	}
	hold(c, false);
	slots_await(c, to);
	c->state = VMM_COPIER_IDLE;
	pthread_mutex_unlock(&vm->dev_lock);
	buffers_free(c);
	return to;
}

/* ---- with the VM ---------------------------------------------------------------------------- */

int vmm_copier_new(struct vmm *vm, unsigned disk, struct vmm_copier **ret_copier)
{
	struct vmm_copier *c = calloc(1, sizeof(*c));
	int r;

	if (!c)
		return -ENOMEM;
	c->vm = vm;
	c->disk = disk;
	c->watch.changed = changed;
	c->guest_watch.changed = ignored;
	c->extension.done = on_extended;
	c->timer_fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
	r = c->timer_fd < 0 ? -errno : vmm_io_add(vm->io, c->timer_fd, EPOLLIN, on_timer, c, &c->item);
	if (r < 0) {
		vmm_copier_free(c);
		return r;
	}
	*ret_copier = c;
	return 0;
}

void vmm_copier_free(struct vmm_copier *c)
{
	if (!c)
		return;
	vmm_io_del(c->item);
	if (c->timer_fd >= 0)
		close(c->timer_fd);
	buffers_free(c);
	free(c);
}
