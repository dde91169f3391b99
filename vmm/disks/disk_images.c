/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs a disk from a VHDX or VHD.  images/ says where a range lies and what is to be written to
 * change that; here it is carried out on the disk below, which is what fences, waits and reports
 * errors.
 *
 *   read, write    go straight to the file where the image has a place for them.
 *   new block      the request waits, in order, while a job gives the block its place.
 *   discard, zero  when nothing is under way to the file: a place that a write still goes to must
 * not become another block's. flush          a job makes data and tables stable; it answers the
 * flushes that came before it began.
 *
 * One job at a time, and none without a request that waits for it: when the device has nothing in
 * flight, nothing is. While the node's lease is over, no step begins.  All on the I/O thread with
 * dev_lock held, but for open and settle.
 */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "common/cl_log.h"
#include "common/cl_meters.h"
#include "common/cl_time.h"
#include "images/chain.h"
#include "vmm/disks/disk_csv.h"
#include "vmm/disks/disk_image.h"
#include "vmm/disks/image_file.h"
#include "vmm/error.h"
#include "vmm/machine.h"
#include "vmm/vm_config.h"

#define ZERO_BYTES (64u << 10)
#define ZERO_IOVS  32u

struct image_disk;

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

struct queue {
	struct work *first, **last;
};

/* A part of a request. */
struct part {
	struct vmm_disk_req req; /* first */
	struct work *work;
	struct iovec iov[];
};

struct image_disk {
	struct vmm_disk disk; /* first */
	struct vmm *vm;
	enum img_format format;
	struct vmm_image_file below;
	struct img *img;
	bool keeps_id; /* an empty layer still stands on it */
	char parent_name[NAME_MAX + 1]; /* for people: what a new image says of its parent */
	struct queue fills, flushes, committed, ready;
	struct queue discards, behind; /* and what came after them */
	unsigned parts;		       /* under way to the file, of requests */
	bool job, commits, held;       /* held: its next step, until the node has a lease again */
	struct iovec zero_iov[VMM_DISK_ZERO_MAX / ZERO_BYTES];
	struct vmm_disk_req step;
	struct iovec step_iov[ZERO_IOVS];
	struct img_step what;
	uint64_t zeroed_bytes;
	int result;
	int ready_fd;
	struct vmm_io_item *ready_item;
	uint8_t *zeros;
};

static void job_start(struct image_disk *d);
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

static void on_ready(void *arg, uint32_t events)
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

static void on_part(struct vmm_disk_req *req, int res)
{
	struct part *p = (struct part *)req;
	struct work *w = p->work;

	if (res < 0 && w->res == 0)
		w->res = res;
	w->parts--;
	w->d->parts--;
	free(p);
	discards_go_on(w->d);
	work_look(w);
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
		if (req->op != VMM_DISK_READ && !e.writable) {
			put(&d->fills, w);
			job_start(d);
			return;
		}
		if (e.where == IMG_PARENT && offset < below && e.len_bytes > below - offset)
			e.len_bytes = below - offset;
		if (e.where == IMG_HERE)
			w->res = part_send(w, d->disk.file, e.len_bytes, e.file_offset_bytes);
		else if (e.where == IMG_PARENT && offset < below)
			w->res = part_send(w, d->disk.parent, e.len_bytes, offset);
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
	uint64_t first = (req->offset_bytes + block - 1) / block * block;

	if (first < end) {
		w->gone_at_bytes = first - req->offset_bytes;
		w->gone_bytes = img_discard(d->img, first, end - first);
	}
	if (req->op == VMM_DISK_DISCARD)
		w->at_bytes = req->len_bytes;
	req->iov = d->zero_iov;
	req->n_iov = VMM_DISK_ZERO_MAX / ZERO_BYTES;
	work_go_on(w);
}

static void discards_go_on(struct image_disk *d)
{
	struct queue behind;
	struct work *w;

	if (!d->discards.first || d->parts || d->job || d->fills.first || d->vm->devs_frozen)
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

static int image_submit(struct vmm_disk *disk, struct vmm_disk_req *req)
{
	struct image_disk *d = (struct image_disk *)disk;
	struct work *w = d->img ? calloc(1, sizeof(*w)) : NULL;

	if (!w)
		return d->img ? -ENOMEM : -EIO;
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

static bool step_begin(struct image_disk *d)
{
	switch (d->what.kind) {
	case IMG_STEP_WRITE:
		d->step_iov[0] = (struct iovec){ d->what.data, d->what.len_bytes };
		return step_send(d, d->disk.file, VMM_DISK_WRITE, 1, d->what.offset_bytes);
	case IMG_STEP_ZERO:
		return step_send(d, d->disk.file, VMM_DISK_WRITE,
				 zeros_iov(d, d->what.len_bytes - d->zeroed_bytes),
				 d->what.offset_bytes + d->zeroed_bytes);
	case IMG_STEP_FLUSH:
		return step_send(d, d->disk.file, VMM_DISK_FLUSH, 0, 0);
	case IMG_STEP_RESIZE:
		return end_send(d);
	default:
		return parent_send(d);
	}
}

static void job_end(struct image_disk *d, int res)
{
	/* The next job may begin below. */
	struct queue *from = d->commits ? &d->committed : &d->fills, done = *from;
	bool commits = d->commits;
	struct work *w;

	d->job = false;
	from->first = NULL;
	if (res < 0)
		cl_warning("image: %s: %s",
			   commits ? "its tables were not written" : "no new block",
			   d->below.file.error);
	while ((w = take(&done))) {
		w->res = w->res ? w->res : res;
		if (commits)
			answer(w);
		else
			work_go_on(w);
	}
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
			job_end(d, r);
			return;
		}
		if (step_begin(d))
			return;
	}
}

static void on_step(struct vmm_disk_req *req, int res)
{
	struct image_disk *d = step_of(req);

	if (res == 0 && d->what.kind == IMG_STEP_ZERO) {
		d->zeroed_bytes += req->len_bytes;
		if (d->zeroed_bytes < d->what.len_bytes && step_begin(d))
			return;
		res = d->result;
	}
	if (res == 0 && d->what.kind == IMG_STEP_RESIZE &&
	    d->below.file.size_bytes < d->what.offset_bytes)
		d->below.file.size_bytes = d->what.offset_bytes;
	d->result = res;
	job_go_on(d);
}

/* In turn, so that neither new blocks nor flushes wait for ever. */
static void job_start(struct image_disk *d)
{
	if (d->job || (!d->fills.first && !d->flushes.first))
		return;
	d->job = true;
	d->result = 0;
	d->commits = d->flushes.first && (!d->commits || !d->fills.first);
	if (d->commits) {
		d->committed = d->flushes;
		d->flushes.first = NULL;
		img_commit(d->img);
	} else {
		img_fill(d->img, d->fills.first->req->offset_bytes + d->fills.first->at_bytes);
	}
	job_go_on(d);
}

static void image_thaw(struct vmm_disk *disk)
{
	struct image_disk *d = (struct image_disk *)disk;

	if (d->held) {
		d->held = false;
		job_go_on(d);
	}
	discards_go_on(d);
}

/* ---- opening ---- */

static int image_failed(struct image_disk *d, int r, const char *what, char **ret_error)
{
	return vmm_error(ret_error, -r, "image: %s%s", what, d->below.file.error);
}

/* A file that clusterd made for a new disk is all zeros: it gets an image as large as fits, or one that stands on its parent. */
static int new_make(struct image_disk *d, bool *ret_made)
{
	enum { FIRST = 4096, LOOK = 4u << 20, HEAD = 4u << 20, BLOCK = 2u << 20 };
	const struct vmm_disk *parent = d->disk.parent;
	struct img_file *f = &d->below.file;
	struct img_make make = { .format = d->format,
				 .kind = parent ? IMG_DIFFERENCING : IMG_FIXED,
				 .block_bytes = BLOCK,
				 .parent_name = d->parent_name,
				 .sector_bytes = parent ? parent->align_bytes : d->disk.file->align_bytes };
	struct img_facts raw = { .format = IMG_RAW };
	uint64_t tables, size = f->size_bytes;
	uint8_t *buf;
	int r = 0;

	*ret_made = false;
	if (size < LOOK + HEAD + BLOCK || d->format != IMG_VHDX)
		return 0;
	buf = malloc(LOOK);
	if (!buf)
		return -ENOMEM;
	r = f->read(f, buf, FIRST, 0);
	if (r == 0 && buf[0] == 0 && memcmp(buf, buf + 1, FIRST - 1) == 0) {
		r = f->read(f, buf, LOOK, 0);
		*ret_made = r == 0 && memcmp(buf, buf + 1, LOOK - 1) == 0;
	}
	free(buf);
	if (r < 0 || !*ret_made)
		return r;
	/* An entry of 8 bytes for each block, and one more now and then. */
	tables = (size / BLOCK * 9 + (1u << 20)) >> 20 << 20;
	make.size_bytes = parent ? parent->size_bytes : (size - HEAD - tables) / BLOCK * BLOCK;
	make.parent = parent && parent->file ? img_facts(((const struct image_disk *)parent)->img) : &raw;
	return img_create(f, &make);
}

static int image_open(struct vmm_disk *disk, uint64_t generation, char **ret_error)
{
	struct image_disk *d = (struct image_disk *)disk;
	const struct img_facts *f;
	bool made;
	int r = disk->file->ops->open(disk->file, generation, ret_error);

	if (r == 0 && disk->parent)
		r = disk->parent->ops->open(disk->parent, generation, ret_error);
	if (r < 0)
		return r;
	img_close(d->img);
	d->img = NULL;
	vmm_image_file_init(&d->below, disk->file, d->below.grows, &d->vm->dev_lock);
	r = disk->readonly ? 0 : new_make(d, &made);
	r = r < 0 ? r
		  : img_open(&d->below.file, d->format, disk->readonly ? 0 : IMG_WRITE | (d->keeps_id ? IMG_SAME : 0), &d->img);
	d->keeps_id = false;
	/* A parent without an image is a raw disk, which has no id. */
	if (r == 0 && disk->parent && disk->parent->file)
		r = img_parent_set(d->img, ((struct image_disk *)disk->parent)->img);
	if (r < 0)
		return image_failed(d, r, "", ret_error);
	f = img_facts(d->img);
	if (f->kind != IMG_DIFFERENCING && disk->parent)
		return vmm_error(ret_error, EBADMSG, "image: it is %s; allowed for a checkpoint's: differencing", img_kind_name(f->kind));
	if (f->kind == IMG_DIFFERENCING && !disk->parent)
		return vmm_error(
			ret_error, EOPNOTSUPP,
			"image: it has a parent; allowed on a volume: none (hfimg convert)");
	if (disk->file->align_bytes > f->sector_bytes)
		return vmm_error(ret_error, EINVAL,
				 "image: a disk with sectors of %u bytes in a file that takes %u; "
				 "allowed: 4096 in both",
				 f->sector_bytes, disk->file->align_bytes);
	disk->size_bytes = f->size_bytes;
	disk->align_bytes = f->sector_bytes;
	disk->generation = generation;
	disk->state = VMM_DISK_OPEN;
	return 0;
}

static int image_prepare(struct vmm_disk *disk, char **ret_error)
{
	int r = disk->file->ops->prepare ? disk->file->ops->prepare(disk->file, ret_error) : 0;

	return r == 0 && disk->parent && disk->parent->ops->prepare ? disk->parent->ops->prepare(disk->parent, ret_error) : r;
}

static int image_grow(struct vmm_disk *disk, char **ret_error)
{
	return disk->file->ops->grow ? disk->file->ops->grow(disk->file, ret_error) : 0;
}

static int image_settle(struct vmm_disk *disk, char **ret_error)
{
	struct image_disk *d = (struct image_disk *)disk;
	int r = 0;

	if (d->img && !disk->readonly) {
		assert(!d->job);
		img_commit(d->img);
		r = img_run(d->img);
	}
	return r < 0 ? image_failed(d, r, "its tables cannot be written: ", ret_error) : 0;
}

static void image_free(struct vmm_disk *disk)
{
	struct image_disk *d = (struct image_disk *)disk;

	img_close(d->img);
	if (disk->file)
		disk->file->ops->free(disk->file);
	if (disk->parent)
		disk->parent->ops->free(disk->parent);
	vmm_io_del(d->ready_item);
	if (d->ready_fd >= 0)
		close(d->ready_fd);
	free(d->zeros);
	free(d);
}

static const struct vmm_disk_ops image_ops = {
	.open = image_open,
	.prepare = image_prepare,
	.grow = image_grow,
	.settle = image_settle,
	.thaw = image_thaw,
	.submit = image_submit,
	.free = image_free,
};

static enum img_format format_of(const struct vmm_config_disk *c)
{
	return img_format_named(c->file[0] ? c->file : c->path);
}

bool vmm_disk_image_named(const struct vmm_config_disk *c)
{
	return format_of(c) != IMG_RAW;
}

static int one_new(struct vmm *vm, enum img_format format, struct vmm_disk *file, bool grows,
		   struct vmm_disk **ret_disk, char **ret_error)
{
	struct image_disk *d = calloc(1, sizeof(*d));
	int r;

	if (!d) {
		file->ops->free(file);
		return vmm_error(ret_error, ENOMEM, "image: out of memory");
	}
	d->disk.ops = &image_ops;
	d->disk.file = file;
	d->disk.readonly = file->readonly;
	d->disk.align_bytes = 512;
	d->vm = vm;
	d->format = format;
	d->disk.may_discard = format == IMG_VHDX && !file->readonly;
	d->below.grows = grows;
	d->ready_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	r = d->ready_fd < 0					   ? -errno
	    : posix_memalign((void **)&d->zeros, 4096, ZERO_BYTES) ? -ENOMEM
								   : 0;
	if (r == 0) {
		memset(d->zeros, 0, ZERO_BYTES);
		for (unsigned i = 0; i < VMM_DISK_ZERO_MAX / ZERO_BYTES; i++)
			d->zero_iov[i] = (struct iovec){ d->zeros, ZERO_BYTES };
		r = vmm_io_add(vm->io, d->ready_fd, EPOLLIN, on_ready, d, &d->ready_item);
	}
	if (r < 0) {
		image_free(&d->disk);
		return vmm_error(ret_error, -r, "image: %s", strerror(-r));
	}
	*ret_disk = &d->disk;
	return 0;
}

/* Below the image that is there: its parent, read only, and the parent's. */
static int parents_new(struct vmm *vm, struct vmm_uring *ring, const struct vmm_config_disk *c,
		       void (*on_fenced)(struct vmm_udisk *d), struct vmm_disk *child,
		       char **ret_error)
{
	enum img_format format = format_of(c);
	struct vmm_config_disk *p = calloc(1, sizeof(*p));
	struct img_chain chain;
	int r = p ? img_chain_open(&chain, c->file, format, 0) : -ENOMEM;

	if (r < 0) {
		free(p);
		/* A new file has no image yet; what else is wrong open() finds again. */
		return r == -EBADMSG ? 0
				     : vmm_error(ret_error, -r, "disk %s",
						 r == -ENOMEM ? c->file : chain.error);
	}
	for (unsigned i = 1; i < chain.n && r == 0; i++) {
		struct vmm_disk *file = NULL;

		strcpy(p->file, chain.links[i]->path);
		p->readonly = true;
		r = vmm_disk_file_new(ring, p, on_fenced, vm, &file, ret_error);
		r = r < 0 ? r : one_new(vm, format, file, false, &child->parent, ret_error);
		child = child->parent;
	}
	img_chain_close(&chain);
	free(p);
	return r;
}

static void parent_name_set(struct image_disk *d, const char *path)
{
	const char *slash = strrchr(path, '/');

	(void)snprintf(d->parent_name, sizeof(d->parent_name), "%s", slash ? slash + 1 : path);
}

/*
 * On a volume the configuration says which they are, never the image.  The guest is offered what it was when it started on the lowest
 * one alone: a checkpoint may have been taken since, and now it moves here.
 */
static int volume_parents_new(struct vmm *vm, struct vmm_uring *ring, const struct vmm_config_disk *c, struct vmm_disk *child,
			      char **ret_error)
{
	struct vmm_config_disk *p = calloc(1, sizeof(*p));
	struct vmm_disk *top = child;
	int r = p ? 0 : vmm_error(ret_error, ENOMEM, "disk %s: out of memory", c->path);

	for (unsigned i = 0; i < c->n_parents && r == 0; i++) {
		struct vmm_disk *file = NULL;

		strcpy(p->volume, c->volume);
		strcpy(p->path, c->parents[i]);
		top->may_discard = format_of(p) == IMG_VHDX;
		p->readonly = true;
		if (!child->file)
			r = vmm_error(ret_error, EINVAL, "disk %s: a raw disk has no parent", c->parents[i - 1]);
		else
			r = vmm_disk_csv_new(vm->machine->csv, ring, p, &file, ret_error);
		if (r == 0 && vmm_disk_image_named(p))
			r = one_new(vm, format_of(p), file, false, &child->parent, ret_error);
		else
			child->parent = file;
		if (child->file)
			parent_name_set((struct image_disk *)child, c->parents[i]);
		child = r == 0 ? child->parent : child;
	}
	free(p);
	return r;
}

int vmm_disk_image_push(struct vmm *vm, struct vmm_disk *file, struct vmm_disk *below, const char *name, struct vmm_disk **ret_disk,
			char **ret_error)
{
	struct vmm_disk *disk = NULL;
	char *ignored = NULL;
	int r;

	pthread_mutex_lock(&vm->dev_lock);
	r = one_new(vm, IMG_VHDX, file, false, &disk, ret_error);
	pthread_mutex_unlock(&vm->dev_lock);
	if (r < 0)
		return r;
	parent_name_set((struct image_disk *)disk, name);
	disk->may_discard = below->may_discard; /* its guest was told so */
	disk->parent = below;
	r = below->ops->settle ? below->ops->settle(below, ret_error) : 0;
	below->readonly = true;
	r = r < 0 ? r : disk->ops->open(disk, below->generation, ret_error);
	if (r == 0 && (disk->size_bytes != below->size_bytes || disk->align_bytes != below->align_bytes))
		r = vmm_error(ret_error, EINVAL, "the new file has a disk of %llu bytes, and it had %llu", (unsigned long long)disk->size_bytes,
			      (unsigned long long)below->size_bytes);
	if (r == 0) {
		*ret_disk = disk;
		return 0;
	}
	below->readonly = false;
	if (below->file && below->ops->open(below, below->generation, &ignored) < 0) {
		free(ignored);
		vmm_stop(vm, VMM_EXIT_ERROR); /* it cannot go on with either */
	}
	disk->parent = disk->file = NULL;
	pthread_mutex_lock(&vm->dev_lock);
	image_free(disk);
	pthread_mutex_unlock(&vm->dev_lock);
	return r;
}

const struct img *vmm_disk_image_img(const struct vmm_disk *disk)
{
	return ((const struct image_disk *)disk)->img;
}

/* The topmost layer is emptied on the disk first: whoever starts with it finds what the guest writes below. */
static int top_pop(struct vmm *vm, unsigned number, char **ret_error)
{
	struct vmm_disk *top = vm->disks[number], *below = top->parent, *file = below->file ? below->file : below;
	struct image_disk *d = (struct image_disk *)top;
	int r;

	img_forget(d->img);
	img_finish(d->img);
	r = img_run(d->img);
	if (r < 0)
		return image_failed(d, r, "it cannot be emptied: ", ret_error);
	below->readonly = file->readonly = false;
	below->may_discard = top->may_discard;
	if (below->file)
		((struct image_disk *)below)->keeps_id = true;
	r = below->ops->open(below, top->generation, ret_error);
	if (r < 0)
		return r;
	pthread_mutex_lock(&vm->dev_lock);
	below->meters = top->meters;
	below->gate = top->gate;
	vm->disks[number] = vm->machine->blks[number]->disk = below;
	strcpy(((struct vmm_config_disk *)&vm->config->disks[number])->path, vmm_disk_csv_path(file));
	pthread_mutex_unlock(&vm->dev_lock);
	return 0;
}

int vmm_disk_image_pop(struct vmm *vm, unsigned number, struct vmm_disk *upper, char **ret_error)
{
	struct vmm_disk *top = vm->disks[number], *child = top, *file = upper->file;
	int r;

	if (upper == top) {
		r = top_pop(vm, number, ret_error);
	} else {
		while (child->parent != upper)
			child = child->parent;
		pthread_mutex_lock(&vm->dev_lock);
		child->parent = upper->parent;
		pthread_mutex_unlock(&vm->dev_lock);
		r = top->ops->open(top, top->generation, ret_error); /* all tables are read anew */
	}
	if (r < 0)
		return r;
	pthread_mutex_lock(&vm->dev_lock);
	upper->parent = upper->file = NULL;
	image_free(upper);
	pthread_mutex_unlock(&vm->dev_lock);
	vmm_disk_csv_close(file);
	return 0;
}

int vmm_disk_image_new(struct vmm *vm, struct vmm_uring *ring, const struct vmm_config_disk *c,
		       struct vmm_disk *file, void (*on_fenced)(struct vmm_udisk *d),
		       struct vmm_disk **ret_disk, char **ret_error)
{
	struct vmm_disk *disk = NULL;
	int r = one_new(vm, format_of(c), file, c->file[0] && !c->readonly, &disk, ret_error);

	if (r == 0 && c->file[0])
		r = parents_new(vm, ring, c, on_fenced, disk, ret_error);
	else if (r == 0 && c->n_parents)
		r = volume_parents_new(vm, ring, c, disk, ret_error);
	if (r < 0 && disk)
		image_free(disk);
	else if (r == 0)
		*ret_disk = disk;
	return r;
}
