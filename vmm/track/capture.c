/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See capture.h. */
#include "vmm/track/capture.h"

#include <errno.h>
#include <stdlib.h>

#include "common/track/mutant.h"

#define STALLED_MS 5000u /* a reader that takes nothing for this long throttles no guest */

struct vmm_capture_write {
	struct vmm_disk_req req; /* first */
	struct vmm_disk_req *guest;
	struct vmm_capture *capture;
	TAILQ_ENTRY(vmm_capture_write) list;
	struct vmm_feed_data *data;
	struct iovec iov;
	unsigned disk;
	bool followed;
};

void vmm_capture_init(struct vmm_capture *c, struct vmm_disk **disks)
{
	*c = (struct vmm_capture){ .map.disks = disks };
	TAILQ_INIT(&c->waiting);
	TAILQ_INIT(&c->flying);
}

static void landed(struct vmm_capture *c, struct vmm_capture_write *w)
{
	TAILQ_REMOVE(&c->flying, w, list);
	c->uncopied -= !w->followed;
	c->copy_bytes -= w->iov.iov_len;
	vmm_feed_data_put(w->data);
}

static void answer(struct vmm_capture_write *w, int res)
{
	struct vmm_disk_req *guest = w->guest;

	free(w);
	guest->done(guest, res);
}

static void on_written(struct vmm_disk_req *req, int res)
{
	struct vmm_capture_write *w = (struct vmm_capture_write *)req;
	struct vmm_capture *c = w->capture;

	vmm_map_stamp(&c->map, w->disk, w->guest->offset_bytes, w->guest->len_bytes);
	for (struct vmm_feed *f = c->feeds; f < c->feeds + VMM_FEEDS; f++)
		if (f->map)
			vmm_feed_written(f, w->disk, w->guest, w->data, res);
	landed(c, w);
	answer(w, res);
}

/* A followed write may outlast its reader and reach the next one, so any write waits for it. */
static bool overlaps(const struct vmm_capture *c, const struct vmm_capture_write *w)
{
	for (const struct vmm_capture_write *o = TAILQ_FIRST(&c->flying); o;
	     o = TAILQ_NEXT(o, list))
		if ((w->followed || (o->followed && !CL_MUTANT(669))) && o->disk == w->disk &&
		    o->req.offset_bytes < w->req.offset_bytes + w->req.len_bytes &&
		    w->req.offset_bytes < o->req.offset_bytes + o->req.len_bytes)
			return !CL_MUTANT(647);
	return false;
}

static bool needs_copy(const struct vmm_capture_write *w)
{
	return w->followed && w->req.op == VMM_DISK_WRITE && w->req.len_bytes <= VMM_FEED_BYTES;
}

/* 0, -EAGAIN or -EIO. */
static int admit(struct vmm_capture *c, struct vmm_capture_write *w)
{
	const int rc = vmm_map_intend(&c->map, w->disk, w->req.offset_bytes, w->req.len_bytes);

	if (rc < 0)
		return rc;
	w->followed = false;
	for (const struct vmm_feed *f = c->feeds; f < c->feeds + VMM_FEEDS; f++) {
		w->followed |= f->mode >= CL_CUT_FOLLOW;
		if (f->mode == CL_CUT_THROTTLE && f->write_bytes >= f->limit_bytes / 2 &&
		    !c->draining && c->now_ms - f->progress_ms < STALLED_MS)
			return -EAGAIN;
	}
	return (needs_copy(w) && c->copy_bytes + w->req.len_bytes > VMM_FEED_BYTES) ||
			       overlaps(c, w)
		       ? -EAGAIN
		       : 0;
}

static int start(struct vmm_capture *c, struct vmm_capture_write *w)
{
	struct vmm_disk *disk = c->map.disks[w->disk];
	int rc;

	if (needs_copy(w)) {
		w->data = vmm_feed_data_new(w->req.len_bytes);
		w->iov.iov_base = w->data->bytes;
		for (const struct iovec *v = w->req.iov; v < w->req.iov + w->req.n_iov; v++) {
			memcpy(w->data->bytes + w->iov.iov_len, v->iov_base, v->iov_len);
			w->iov.iov_len += v->iov_len;
		}
		w->req.iov = CL_MUTANT(648) ? w->req.iov : &w->iov;
		w->req.n_iov = 1;
	}
	c->copy_bytes += w->iov.iov_len;
	c->uncopied += !w->followed;
	TAILQ_INSERT_TAIL(&c->flying, w, list);
	rc = disk->ops->submit(disk, &w->req);
	if (rc < 0)
		landed(c, w);
	return rc;
}

int vmm_capture_submit(struct vmm_capture *c, unsigned disk, struct vmm_disk_req *req)
{
	struct vmm_capture_write *w = vmm_track_alloc(sizeof(*w));
	int rc;

	*w = (struct vmm_capture_write){ .req = *req, .guest = req, .capture = c, .disk = disk };
	w->req.done = on_written;
	if (!TAILQ_EMPTY(&c->waiting) || admit(c, w) < 0) {
		TAILQ_INSERT_TAIL(&c->waiting, w, list);
		return 0;
	}
	rc = start(c, w);
	if (rc < 0)
		free(w);
	return rc;
}

void vmm_capture_run(struct vmm_capture *c)
{
	struct vmm_capture_write *w, *next;

	if (!c->draining && vmm_map_sweep(&c->map, c->now_ms, c->migrating))
		for (w = TAILQ_FIRST(&c->flying); w; w = TAILQ_NEXT(w, list))
			(void)vmm_map_intend(&c->map, w->disk, w->req.offset_bytes,
					     w->req.len_bytes);
	for (w = TAILQ_FIRST(&c->waiting); w; w = next) {
		int rc = admit(c, w);

		next = TAILQ_NEXT(w, list);
		if (rc == -EAGAIN)
			continue;
		TAILQ_REMOVE(&c->waiting, w, list);
		rc = rc < 0 ? rc : start(c, w);
		if (rc < 0)
			answer(w, rc);
	}
	if (!c->draining || !TAILQ_EMPTY(&c->waiting))
		vmm_map_run(&c->map);
}
