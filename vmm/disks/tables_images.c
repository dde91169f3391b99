/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the tables of a running image on demand, and keeps those of a chain within their memory
 * limit. On the I/O thread with dev_lock held.
 */
#include <errno.h>
#include <stdlib.h>

#include "common/cl_log.h"
#include "common/cl_table_memory.h"
#include "vmm/disks/disk_image.h"
#include "vmm/disks/requests_images.h"

struct table_part {
	struct vmm_disk_req req; /* first */
	struct iovec iov;
	struct table_read *read;
};

/* One page on its way, for all who need it. */
struct table_read {
	LIST_ENTRY(table_read) link;
	struct image_disk *d;
	uint64_t opens; /* of the disk at the beginning; a later image does not take the page */
	struct img_load load;
	struct table_part parts[2];
	unsigned in_flight;
	int res;
	uint8_t *data;
	struct vmm_disk_waiter **waiters;
	size_t n_waiters;
};

/* The file with the most evictable pages loses one, so a busy file cannot displace the others. */
void vmm_image_tables_limit(struct image_disk *d)
{
	for (;;) {
		uint64_t bytes = 0, most = 0;
		struct img *victim = NULL;

		for (struct vmm_disk *l = &d->disk; l && l->file; l = l->parent) {
			const struct image_disk *layer = (struct image_disk *)l;
			struct img *img = layer->blocking ? NULL : layer->img;
			const struct img_table_use use =
				img ? img_tables_use(img) : (struct img_table_use){ 0 };

			bytes += use.bytes;
			if (use.evictable_bytes > most) {
				most = use.evictable_bytes;
				victim = img;
			}
		}
		if (!victim || bytes <= cl_table_cache_bytes(d->disk.size_bytes))
			return;
		img_tables_evict(victim);
	}
}

/* Only the requests that need a damaged page fail, and the page is never written. */
static int page_take(struct table_read *t)
{
	struct image_disk *d = t->d;
	const int r = img_loaded(d->img, &t->load, t->data);

	if (r == 0)
		return 0;
	if (d->damaged_key != t->load.key + 1)
		cl_error("image: %s; run hfimg check on the disk's files", d->below.file.error);
	d->damaged_key = t->load.key + 1;
	vmm_udisk_error_note((struct vmm_udisk *)d->disk.file, &t->parts[0].req, r);
	return -EIO;
}

static void read_free(struct table_read *t)
{
	free(t->waiters);
	free(t->data);
	free(t);
}

static void on_part(struct vmm_disk_req *req, int res)
{
	struct table_read *t = ((struct table_part *)req)->read;

	t->res = t->res ? t->res : res;
	if (--t->in_flight)
		return;
	LIST_REMOVE(t, link);
	if (t->res == 0 && t->opens == t->d->opens)
		t->res = page_take(t);
	for (size_t i = 0; i < t->n_waiters; i++)
		t->waiters[i]->done(t->waiters[i], t->res);
	vmm_image_tables_limit(t->d);
	read_free(t);
}

static int waiter_add(struct table_read *t, struct vmm_disk_waiter *waiter)
{
	struct vmm_disk_waiter **waiters =
		reallocarray(t->waiters, t->n_waiters + 1, sizeof(void *));

	if (!waiters)
		return -ENOMEM;
	t->waiters = waiters;
	t->waiters[t->n_waiters++] = waiter;
	return -EINPROGRESS;
}

static void part_send(struct table_read *t, unsigned i)
{
	const struct img_range *ranges = t->load.parts;
	struct vmm_disk *file = t->d->disk.file;
	struct table_part *p = &t->parts[i];

	p->read = t;
	p->iov = (struct iovec){ t->data + i * ranges[0].len_bytes, ranges[i].len_bytes };
	p->req = (struct vmm_disk_req){ .op = VMM_DISK_READ,
					.offset_bytes = ranges[i].offset_bytes,
					.len_bytes = ranges[i].len_bytes,
					.iov = &p->iov,
					.n_iov = 1,
					.done = on_part };
	t->res = file->ops->submit(file, &p->req);
	t->in_flight += t->res == 0;
}

int vmm_image_page_read(struct image_disk *d, const struct img_load *load,
			struct vmm_disk_waiter *waiter)
{
	struct table_read *t;
	int r;

	for (t = LIST_FIRST(&d->table_reads); t; t = LIST_NEXT(t, link))
		if (t->load.key == load->key)
			return waiter_add(t, waiter);
	t = malloc(sizeof(*t));
	if (!t)
		return -ENOMEM;
	*t = (struct table_read){ .d = d, .opens = d->opens, .load = *load, .res = -ENOMEM };
	if (!posix_memalign((void **)&t->data, 4096, img_load_bytes(load)) &&
	    waiter_add(t, waiter) == -EINPROGRESS)
		part_send(t, 0);
	if (t->res == 0 && load->parts[1].len_bytes)
		part_send(t, 1);
	if (t->in_flight) {
		LIST_INSERT_HEAD(&d->table_reads, t, link);
		return -EINPROGRESS;
	}
	r = t->res;
	read_free(t);
	return r;
}

int vmm_image_tables_need(struct image_disk *d, uint64_t offset_bytes, bool to_change,
			  struct vmm_disk_waiter *waiter)
{
	struct img_load load;

	return img_missing(d->img, offset_bytes, to_change, &load)
		       ? vmm_image_page_read(d, &load, waiter)
		       : 0;
}

int vmm_disk_image_map(struct vmm_disk *disk, uint64_t offset_bytes, uint64_t len_bytes,
		       struct img_extent *ret_extent, struct vmm_disk_waiter *waiter)
{
	struct image_disk *d = (struct image_disk *)disk;

	if (!d->img)
		return -EIO;
	img_map(d->img, offset_bytes, len_bytes, ret_extent);
	if (ret_extent->where != IMG_UNLOADED)
		return 0;
	return waiter ? vmm_image_tables_need(d, offset_bytes, false, waiter) : -EAGAIN;
}

int vmm_image_hole_find(struct vmm_disk *disk, uint64_t offset, uint64_t *len,
			struct vmm_disk_waiter *waiter)
{
	for (; disk && offset < disk->size_bytes; disk = disk->parent) {
		struct img_extent e;
		int r;

		if (*len > disk->size_bytes - offset)
			*len = disk->size_bytes - offset;
		if (!disk->file)
			return 0;
		r = vmm_disk_image_map(disk, offset, *len, &e, waiter);
		if (r < 0)
			return r;
		*len = e.len_bytes;
		if (e.where != IMG_PARENT || disk->backing_due_ms)
			return e.where == IMG_ZERO;
	}
	return disk != NULL;
}

bool vmm_image_is_hole(const struct vmm_disk *disk, uint64_t offset, uint64_t len)
{
	for (uint64_t piece; len; offset += piece, len -= piece) {
		piece = len;
		if (vmm_image_hole_find((struct vmm_disk *)disk, offset, &piece, NULL) != 1)
			return false;
	}
	return true;
}
