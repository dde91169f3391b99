/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs a disk from a VHDX or VHD.  images/ says where a range lies and what is to be written to
 * change that; here it is carried out on the disk below, which is what fences, waits and reports
 * errors.
 *
 *   read, write    go straight to the file where the image has a place for them.
 *   new block      the request waits, in order, while a job gives the block its place.
 *   extension      that job is given up, and begins again when the file is longer.  The owner may be
 *                  away for minutes, so flushes and discards pass the waiting writes.
 *   discard, zero  when nothing is under way to the file: a place that a write still goes to must
 *                  not become another block's.
 *   flush          a job makes data and tables stable; it answers the flushes that came before it began.
 *   compaction     jobs without a request (compaction.h).  A block moves when its I/O has ended.
 *
 * One job at a time.  When the device has nothing in flight and the disk is not compacting,
 * nothing is. While the node's lease is over, no step begins.  All on the I/O thread with
 * dev_lock held.
 */
#include "vmm/disks/requests_images.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/cl_log.h"
#include "common/cl_meters.h"
#include "common/cl_time.h"
#include "vmm/machine.h"
#include "vmm/vm_config.h"

/* A request of the guest, or of a child's. */
struct work {
	struct image_disk *d;
	struct vmm_disk_req *req;
	struct work *next;
	uint64_t at_bytes;		    /* up to here it was given to the file */
	unsigned parts;			    /* under way there */
	bool waits;			    /* in a list */
	uint64_t gone_at_bytes, gone_bytes; /* a part that needs nothing more */
	int res;
};

/* A part of a request. */
struct part {
	struct vmm_disk_req req; /* first */
	struct work *work;
	LIST_ENTRY(part) link;
	uint64_t disk_offset_bytes;
	bool outdated;
	struct iovec iov[];
};

static void job_start(struct image_disk *d);
static void job_go_on(struct image_disk *d);
static void work_go_on(struct work *w);
static void discards_go_on(struct image_disk *d);

static void put(struct queue *q, struct work *w)
{
	if (!q->first)
		q->last = &q->first;
	w->next = NULL;
	w->waits = true;
	*q->last = w;
	q->last = &w->next;
}

static struct work *take(struct queue *q)
{
	struct work *w = q->first;

	if (w) {
		q->first = w->next;
		w->waits = false;
	}
	return w;
}

/* Never from inside submit(): the answer comes from the I/O thread's next round. */
static void answer(struct work *w)
{
	uint64_t one = 1;

	put(&w->d->ready, w);
	(void)!write(w->d->ready_fd, &one, sizeof(one));
}

void vmm_image_ready(void *arg, uint32_t events)
{
	struct image_disk *d = arg;
	struct work *w;
	uint64_t count;

	(void)!read(d->ready_fd, &count, sizeof(count));
	while ((w = take(&d->ready))) {
		struct vmm_disk_req *req = w->req;
		int res = w->res;

		if (res == 0 && d->disk.meters && req->op <= VMM_DISK_FLUSH)
			cl_meter_add(&d->disk.meters[req->op], req->len_bytes,
				     cl_now_ns() - req->begin_ns);
		free(w);
		req->done(req, res);
	}
}

/* After each thing that happened to it: is that all? */
static void work_look(struct work *w)
{
	bool all = w->at_bytes == w->req->len_bytes || w->res < 0;

	if (!all || w->parts || w->waits)
		return;
	if (w->res == 0 && w->req->op != VMM_DISK_READ && w->req->durable) {
		put(&w->d->flushes, w);
		job_start(w->d);
		return;
	}
	answer(w);
}

/* Whoever copies the file hears of each write to it, data or table. */
static void watch_tell(const struct image_disk *d, const struct vmm_disk_req *req)
{
	struct vmm_disk_watch *watch = d->disk.file->watch;

	if (watch && req->op == VMM_DISK_WRITE)
		watch->changed(watch, req->offset_bytes, req->len_bytes);
}

static bool is_moving(const struct image_disk *d, uint64_t offset_bytes)
{
	return d->compaction.moving && offset_bytes - d->compaction.offset_bytes < img_facts(d->img)->block_bytes;
}

static void on_part(struct vmm_disk_req *req, int res)
{
	struct part *p = (struct part *)req;
	struct work *w = p->work;

	watch_tell(w->d, req);
	if (res < 0 && w->res == 0)
		w->res = res;
	LIST_REMOVE(p, link);
	if (is_moving(w->d, p->disk_offset_bytes) && --w->d->move_waits == 0)
		job_go_on(w->d);
	w->parts--;
	w->d->parts--;
	w->d->outdated_parts -= p->outdated;
	free(p);
	discards_go_on(w->d);
	work_look(w);
}

void vmm_image_parts_outdate(struct image_disk *d)
{
	struct part *p;

	LIST_FOREACH(p, &d->sent, link)
		p->outdated = true;
	d->outdated_parts = d->parts;
}

/* Of iov, len bytes from skip on; returns how many elements. */
static unsigned iov_cut(const struct iovec *iov, unsigned n, uint64_t skip, uint64_t len,
			struct iovec *out)
{
	unsigned k = 0;

	for (unsigned i = 0; i < n && len; i++) {
		uint64_t off = skip < iov[i].iov_len ? skip : iov[i].iov_len,
			 left = iov[i].iov_len - off;

		skip -= off;
		if (left > len)
			left = len;
		if (left)
			out[k++] = (struct iovec){ (uint8_t *)iov[i].iov_base + off, left };
		len -= left;
	}
	return k;
}

static int part_send(struct work *w, struct vmm_disk *to, uint64_t len, uint64_t offset)
{
	struct part *p = calloc(1, sizeof(*p) + w->req->n_iov * sizeof(struct iovec));
	int r;

	if (!p)
		return -ENOMEM;
	p->work = w;
	p->disk_offset_bytes = w->req->offset_bytes + w->at_bytes;
	p->req.op = w->req->op == VMM_DISK_READ ? VMM_DISK_READ : VMM_DISK_WRITE;
	p->req.offset_bytes = offset;
	p->req.len_bytes = len;
	p->req.iov = p->iov;
	p->req.n_iov = iov_cut(w->req->iov, w->req->n_iov, w->at_bytes, len, p->iov);
	p->req.done = on_part;
	w->parts++;
	w->d->parts++;
	r = to->ops->submit(to, &p->req);
	if (r < 0) {
		w->parts--;
		w->d->parts--;
		free(p);
	} else {
		LIST_INSERT_HEAD(&w->d->sent, p, link);
	}
	return r;
}

static void zeros_give(struct work *w, uint64_t len)
{
	uint64_t skip = w->at_bytes;

	for (unsigned i = 0; i < w->req->n_iov && len; i++) {
		const struct iovec *v = &w->req->iov[i];
		uint64_t off = skip < v->iov_len ? skip : v->iov_len,
			 n = v->iov_len - off < len ? v->iov_len - off : len;

		memset((uint8_t *)v->iov_base + off, 0, n);
		skip -= off;
		len -= n;
	}
}

/* Skips overlays without data at offset: each would cost a round of the event loop.  May shorten *len. */
static int backing_read(struct work *w, uint64_t *len, uint64_t offset)
{
	struct vmm_disk *from = w->d->disk.parent;

	for (; from->parent && ((struct image_disk *)from)->img; from = from->parent) {
		struct img_extent e;

		img_map(((struct image_disk *)from)->img, offset, *len, &e);
		if (e.where != IMG_PARENT || offset + e.len_bytes > from->parent->size_bytes)
			break;
		*len = e.len_bytes;
	}
	return part_send(w, from, *len, offset);
}

/* Gives to the file, or to the parent, what has a place; the first block without one stops a write.
 */
static void work_go_on(struct work *w)
{
	struct image_disk *d = w->d;
	const struct vmm_disk_req *req = w->req;

	while (w->at_bytes < req->len_bytes && w->res == 0) {
		uint64_t offset = req->offset_bytes + w->at_bytes,
			 below = d->disk.parent ? d->disk.parent->size_bytes : 0;
		uint64_t left = req->len_bytes - w->at_bytes;
		struct img_extent e;

		if (w->gone_bytes && w->at_bytes == w->gone_at_bytes) {
			w->at_bytes += w->gone_bytes;
			continue;
		}
		if (w->gone_bytes && w->at_bytes < w->gone_at_bytes)
			left = w->gone_at_bytes - w->at_bytes;
		img_map(d->img, offset, left, &e);
		/* Zeros over a hole need no block.  A conversion to a thin disk sends all free space this way. */
		if (req->op == VMM_DISK_ZERO && e.where != IMG_HERE && vmm_image_is_hole(&d->disk, offset, e.len_bytes)) {
			w->at_bytes += e.len_bytes;
			continue;
		}
		if ((req->op != VMM_DISK_READ && !e.writable) || is_moving(d, offset)) {
			put(&d->fills, w);
			job_start(d);
			return;
		}
		if (e.where == IMG_PARENT && offset < below && e.len_bytes > below - offset)
			e.len_bytes = below - offset;
		if (e.where == IMG_HERE)
			w->res = part_send(w, d->disk.file, e.len_bytes, e.file_offset_bytes);
		else if (e.where == IMG_PARENT && offset < below)
			w->res = backing_read(w, &e.len_bytes, offset);
		else
			zeros_give(w, e.len_bytes);
		w->at_bytes += e.len_bytes;
	}
	work_look(w);
}

/* The blocks that a range covers whole lose their place; the rest of a zeroed one is written. */
static void discard(struct work *w)
{
	struct image_disk *d = w->d;
	struct vmm_disk_req *req = w->req;
	uint64_t block = img_facts(d->img)->block_bytes, end = req->offset_bytes + req->len_bytes;
	/* A fixed VHD has no blocks. */
	uint64_t first = block ? (req->offset_bytes + block - 1) / block * block : end;

	if (first < end) {
		w->gone_at_bytes = first - req->offset_bytes;
		w->gone_bytes = img_discard(d->img, first, end - first);
		vmm_compaction_request(d);
	}
	if (req->op == VMM_DISK_DISCARD)
		w->at_bytes = req->len_bytes;
	req->iov = d->zero_iov;
	req->n_iov = VMM_DISK_ZERO_MAX / ZERO_BYTES;
	work_go_on(w);
}

/*
 * A write that waits for an extension holds no place, and maps its range again afterwards.  Only a discard of that range waits for it:
 * part of the write may be done, and change tracking takes the order of completion for the order of effect.
 */
static bool passes_fills(const struct image_disk *d, const struct vmm_disk_req *req)
{
	for (const struct work *w = d->fills.first; w; w = w->next)
		if (!d->disk.extension_ms || (req->offset_bytes < w->req->offset_bytes + w->req->len_bytes &&
					      w->req->offset_bytes < req->offset_bytes + req->len_bytes))
			return false;
	return true;
}

static void discards_go_on(struct image_disk *d)
{
	struct queue behind;
	struct work *w;

	if (!d->discards.first || d->parts || d->job || d->vm->devs_frozen || !passes_fills(d, d->discards.first->req))
		return;
	w = take(&d->discards);
	discard(w);
	if (d->discards.first) {
		discards_go_on(d);
		return;
	}
	behind = d->behind;
	d->behind.first = NULL;
	while ((w = take(&behind)))
		work_go_on(w);
}

int vmm_image_submit(struct vmm_disk *disk, struct vmm_disk_req *req)
{
	struct image_disk *d = (struct image_disk *)disk;
	struct work *w = d->img ? calloc(1, sizeof(*w)) : NULL;

	if (!w)
		return d->img ? -ENOMEM : -EIO;
	if (d->compaction.wanted)
		vmm_compaction_request(d);
	req->begin_ns = cl_now_ns();
	w->d = d;
	w->req = req;
	if (req->op == VMM_DISK_FLUSH) {
		put(&d->flushes, w);
		job_start(d);
	} else if (req->op == VMM_DISK_DISCARD || req->op == VMM_DISK_ZERO) {
		put(&d->discards, w);
		discards_go_on(d);
	} else if (d->discards.first) {
		put(&d->behind, w);
	} else {
		work_go_on(w);
	}
	return 0;
}

/* ---- jobs ---- */

static struct image_disk *step_of(struct vmm_disk_req *req)
{
	return (struct image_disk *)((uint8_t *)req - offsetof(struct image_disk, step));
}

static void on_step(struct vmm_disk_req *req, int res);

/* True: it is under way; else d->result has what came of it. */
static bool step_send(struct image_disk *d, struct vmm_disk *to, enum vmm_disk_op op,
		      unsigned n_iov, uint64_t offset)
{
	d->step = (struct vmm_disk_req){ .op = op,
					 .offset_bytes = offset,
					 .iov = d->step_iov,
					 .n_iov = n_iov,
					 .done = on_step };
	for (unsigned i = 0; i < n_iov; i++)
		d->step.len_bytes += d->step_iov[i].iov_len;
	d->result = to->ops->submit(to, &d->step);
	return d->result == 0;
}

static unsigned zeros_iov(struct image_disk *d, uint64_t len)
{
	unsigned n = 0;

	for (; len && n < ZERO_IOVS; n++) {
		d->step_iov[n] = (struct iovec){ d->zeros, len < ZERO_BYTES ? len : ZERO_BYTES };
		len -= d->step_iov[n].iov_len;
	}
	return n;
}

static bool parent_send(struct image_disk *d)
{
	uint64_t size = d->disk.parent->size_bytes, len = d->what.len_bytes, there = 0;

	if (d->what.offset_bytes < size)
		there = size - d->what.offset_bytes < len ? size - d->what.offset_bytes : len;
	memset((uint8_t *)d->what.data + there, 0, len - there);
	d->step_iov[0] = (struct iovec){ d->what.data, there };
	d->result = 0;
	return there && step_send(d, d->disk.parent, VMM_DISK_READ, 1, d->what.offset_bytes);
}

/* A file becomes longer when its new end is written; a device is full there, and the disk below
 * waits until it is not. */
static bool end_send(struct image_disk *d)
{
	unsigned align = d->disk.file->align_bytes;

	d->step_iov[0] = (struct iovec){ d->zeros, align };
	return step_send(d, d->disk.file, VMM_DISK_WRITE, 1,
			 (d->what.offset_bytes + align - 1) / align * align - align);
}

/* After a refusal the write finds the device full, which pauses the guest until a later extension succeeds. */
static void on_extended(struct vmm_disk_waiter *waiter, int res)
{
	struct image_disk *d = (struct image_disk *)((uint8_t *)waiter - offsetof(struct image_disk, extension));

	if (res < 0)
		cl_warning("image: cannot extend the file beyond %llu bytes: %s", (unsigned long long)d->disk.file->size_bytes, strerror(-res));
	d->disk.extension_ms = 0;
	d->extension_refused = res < 0;
	job_start(d);
}

/* True: the file must be extended first, and the job was given up.  It has changed nothing before this step. */
static bool extension_await(struct image_disk *d)
{
	struct vmm_disk *file = d->disk.file;

	d->extension = (struct vmm_disk_waiter){ .done = on_extended };
	if (!file->ops->extend || d->extension_refused || file->ops->extend(file, d->what.offset_bytes, &d->extension) != -EINPROGRESS)
		return false;
	(void)img_next(d->img, -EAGAIN, &d->what);
	d->disk.extension_ms = cl_now_ms();
	d->job = false;
	job_start(d);
	discards_go_on(d);
	return true;
}

/* The file may have grown by more than was asked for, and a VHD's footer belongs at its real end. */
static void resize_end(struct image_disk *d, int res)
{
	struct vmm_disk *file = d->disk.file;
	uint64_t size = d->what.offset_bytes;

	if (file->truncated_bytes) {
		img_truncated(d->img, file->truncated_bytes);
		file->truncated_bytes = 0;
		d->compaction.unconfirmed = false;
	}
	d->extension_refused = false;
	if (file->ops->extend) {
		(void)file->ops->extend(file, 0, NULL);
		size = file->size_bytes > size ? file->size_bytes : size;
	}
	if (res == 0 && d->below.file.size_bytes < size)
		d->below.file.size_bytes = size;
}

static bool step_begin(struct image_disk *d)
{
	switch (d->what.kind) {
	case IMG_STEP_WRITE:
		d->step_iov[0] = (struct iovec){ d->what.data, d->what.len_bytes };
		return step_send(d, d->disk.file, VMM_DISK_WRITE, 1, d->what.offset_bytes);
	case IMG_STEP_READ:
		d->step_iov[0] = (struct iovec){ d->what.data, d->what.len_bytes };
		return step_send(d, d->disk.file, VMM_DISK_READ, 1, d->what.offset_bytes);
	case IMG_STEP_ZERO:
		return step_send(d, d->disk.file, VMM_DISK_WRITE,
				 zeros_iov(d, d->what.len_bytes - d->zeroed_bytes),
				 d->what.offset_bytes + d->zeroed_bytes);
	case IMG_STEP_FLUSH:
		return step_send(d, d->disk.file, VMM_DISK_FLUSH, 0, 0);
	case IMG_STEP_RESIZE:
		return extension_await(d) || end_send(d);
	default:
		return parent_send(d);
	}
}

/* Not for a VHD, whose footer must stay at the end of the file. */
static void reserve_keep(struct image_disk *d)
{
	const struct img_facts *f = img_facts(d->img);
	struct vmm_disk *file = d->disk.file;

	if (d->format == IMG_VHDX && file->ops->extend_ahead)
		file->ops->extend_ahead(file, d->tables_bytes + f->blocks_here * f->block_bytes +
			vmm_reserve_next(&d->reserve, f->block_bytes, (f->blocks - f->blocks_here) * f->block_bytes, cl_now_ms()));
	if (d->reserve.current_bytes > VMM_RESERVE_MIN_BYTES)
		vmm_compaction_request(d);
}

/* Requests go first: the next job of the compaction begins only if none needs a job. */
static void compaction_job_end(struct image_disk *d, int res)
{
	struct queue waited = d->fills;
	struct work *w;

	if (res < 0)
		cl_warning("image: cannot compact the file: %s", strerror(-res));
	vmm_compaction_end(d, res);
	d->fills.first = NULL;
	while ((w = take(&waited)))
		work_go_on(w);
	d->job = d->disk.compacting = false;
	job_start(d);
	discards_go_on(d);
}

static void compaction_job_start(struct image_disk *d)
{
	struct part *p;

	if (!vmm_compaction_begin(d))
		return;
	d->job = d->disk.compacting = true;
	d->result = 0;
	LIST_FOREACH(p, &d->sent, link)
		d->move_waits += is_moving(d, p->disk_offset_bytes);
	if (!d->move_waits)
		job_go_on(d);
}

static void job_end(struct image_disk *d, int res)
{
	struct queue *from = d->commits ? &d->committed : &d->fills, done = *from;
	bool commits = d->commits;
	struct work *w;

	from->first = NULL;
	if (!commits && d->extension_refused) { /* a discard has freed a place meanwhile */
		d->extension_refused = false;
		(void)d->disk.file->ops->extend(d->disk.file, 0, NULL);
	}
	if (res == 0 && !commits)
		reserve_keep(d);
	if (res < 0)
		cl_warning("image: %s: %s",
			   commits ? "cannot write the metadata" : "cannot allocate a block",
			   d->below.file.error);
	while ((w = take(&done))) {
		w->res = w->res ? w->res : res;
		if (commits)
			answer(w);
		else
			work_go_on(w);
	}
	d->job = false;
	job_start(d);
	discards_go_on(d);
}

/* Until a step is under way, or the job is done. */
static void job_go_on(struct image_disk *d)
{
	for (;;) {
		int r;

		if (d->vm->devs_frozen) {
			d->held = true;
			return;
		}
		r = img_next(d->img, d->result, &d->what);
		d->result = 0;
		d->zeroed_bytes = 0;
		if (r < 0 || d->what.kind == IMG_STEP_DONE) {
			(d->disk.compacting ? compaction_job_end : job_end)(d, r);
			return;
		}
		if (step_begin(d))
			return;
	}
}

static void on_step(struct vmm_disk_req *req, int res)
{
	struct image_disk *d = step_of(req);

	watch_tell(d, req);
	if (res == 0 && d->what.kind == IMG_STEP_ZERO) {
		d->zeroed_bytes += req->len_bytes;
		if (d->zeroed_bytes < d->what.len_bytes && step_begin(d))
			return;
		res = d->result;
	}
	if (d->what.kind == IMG_STEP_RESIZE)
		resize_end(d, res);
	d->result = res;
	job_go_on(d);
}

/* In turn, so that neither new blocks nor flushes wait for ever. */
static void job_start(struct image_disk *d)
{
	const bool fills = d->fills.first && !d->disk.extension_ms;

	if (d->job)
		return;
	if (!fills && !d->flushes.first) {
		if (!d->fills.first)
			compaction_job_start(d);
		return;
	}
	d->job = true;
	d->result = 0;
	d->commits = d->flushes.first && (!d->commits || !fills);
	if (d->commits) {
		d->committed = d->flushes;
		d->flushes.first = NULL;
		img_commit(d->img);
	} else {
		img_fill(d->img, d->fills.first->req->offset_bytes + d->fills.first->at_bytes);
	}
	job_go_on(d);
}

bool vmm_image_tick(struct vmm_disk *disk)
{
	struct image_disk *d = (struct image_disk *)disk;

	if (!d->compaction.due_ms && !d->compaction.step)
		return false;
	job_start(d);
	return true;
}

void vmm_image_thaw(struct vmm_disk *disk)
{
	struct image_disk *d = (struct image_disk *)disk;

	if (d->held) {
		d->held = false;
		job_go_on(d);
	}
	discards_go_on(d);
}

bool vmm_image_is_hole(const struct vmm_disk *disk, uint64_t offset, uint64_t len)
{
	for (; disk && disk->ops->is_hole && offset + len <= disk->size_bytes; disk = disk->parent) {
		const struct img *img = ((const struct image_disk *)disk)->img;
		struct img_extent e = { 0 };

		if (img)
			img_map(img, offset, len, &e);
		if (e.len_bytes != len || e.where != IMG_PARENT)
			return e.len_bytes == len && e.where == IMG_ZERO;
	}
	return false;
}
