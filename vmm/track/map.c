/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See map.h. */
#include "vmm/track/map.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "common/track/mutant.h"
#include "common/track/record.h"

#define SWEEP_MS	30000u
#define EPOCHS_AHEAD	4096u
#define IN_FLIGHT_MAX	32u
#define NARROW_SWEEP_MS 2000u

struct vmm_map_page {
	struct cl_track_page data;
	uint32_t number;
	struct vmm_heat heat;
	uint64_t stable[CL_TRACK_REGIONS]; /* hot in the file */
	uint64_t cooling[CL_TRACK_REGIONS];
	bool dirty, busy, unfilled, cools;
	LIST_ENTRY(vmm_map_page) list;
};

struct io {
	struct vmm_disk_req req; /* first */
	struct iovec iov;
	struct vmm_map *map;
	struct vmm_disk *disk;
	void (*done)(struct vmm_map *m, const struct io *io, int res);
	uint32_t page, ceiling;
	uint64_t hot[CL_TRACK_REGIONS];
};

void *vmm_track_alloc(size_t bytes)
{
	void *data = calloc(1, bytes);

	if (!data)
		abort();
	return data;
}

void *vmm_track_buffer(size_t bytes)
{
	void *data;

	if (posix_memalign(&data, CL_TRACK_PAGE, bytes))
		abort();
	return data;
}

static bool has_file(const struct vmm_map *m)
{
	return m->state == VMM_MAP_FILLING || m->state == VMM_MAP_STORED;
}

static struct vmm_map_page *page_get(struct vmm_map *m, uint32_t number)
{
	if (!m->pages[number]) {
		m->pages[number] = vmm_track_alloc(sizeof(struct vmm_map_page));
		m->pages[number]->number = number;
	}
	return m->pages[number];
}

/* Last in, first out: a page that the guest waits for overtakes those of a sweep. */
static void page_dirty(struct vmm_map *m, struct vmm_map_page *p)
{
	if (!has_file(m))
		return;
	if (p->dirty)
		LIST_REMOVE(p, list);
	p->dirty = true;
	LIST_INSERT_HEAD(&m->dirty, p, list);
}

void vmm_map_free(struct vmm_map *m)
{
	for (uint32_t i = 0; m->pages && i < m->header.pages; i++)
		free(m->pages[i]);
	free(m->pages);
	*m = (struct vmm_map){ .disks = m->disks };
}

static void on_io(struct vmm_disk_req *req, int res)
{
	struct io *io = (struct io *)req;
	struct vmm_map *m = io->map;

	m->in_flight--;
	io->disk->background--;
	if (res < 0 && io->disk == m->file && m->state != VMM_MAP_MEMORY) {
		m->state = VMM_MAP_FAILING;
		m->header.id = m->groups_left = 0;
	}
	io->done(m, io, res);
	free(io->iov.iov_base);
	free(io);
}

static struct io *io_new(struct vmm_map *m, enum vmm_disk_op op, uint32_t page, size_t count,
			 void (*done)(struct vmm_map *m, const struct io *io, int res))
{
	struct io *io = vmm_track_alloc(sizeof(*io));
	const size_t len = count * CL_TRACK_PAGE;

	*io = (struct io){ .iov = { len ? vmm_track_buffer(len) : NULL, len },
			   .map = m,
			   .done = done,
			   .page = page };
	io->req = (struct vmm_disk_req){ .op = op,
					 .offset_bytes = (uint64_t)page * CL_TRACK_PAGE,
					 .iov = &io->iov,
					 .n_iov = len != 0,
					 .len_bytes = len,
					 .durable = op == VMM_DISK_WRITE,
					 .done = on_io };
	return io;
}

static void io_submit(struct io *io, struct vmm_disk *disk)
{
	int rc;

	io->disk = disk;
	io->map->in_flight++;
	disk->background++;
	rc = disk->ops->submit(disk, &io->req);
	if (rc < 0)
		on_io(&io->req, rc);
}

/* Another disk may get the key of one that is gone. */
static void extents_prune(struct vmm_map *m)
{
	for (struct cl_track_extent *e = m->header.extents; e < m->header.extents + m->header.count;
	     e++) {
		unsigned i = 0;

		while (i < CL_TRACK_DISKS && m->keys[i] != e->key)
			i++;
		if (i == CL_TRACK_DISKS) {
			e->key = 0;
			m->header_dirty = true;
		}
	}
}

void vmm_map_forget(struct vmm_map *m, unsigned disk)
{
	m->keys[disk] = 0;
	extents_prune(m);
}

void vmm_map_open(struct vmm_map *m, struct vmm_disk *file)
{
	m->file = file;
	m->state = VMM_MAP_OPENING;
}

static void coverage_note(struct vmm_map *m)
{
	for (unsigned i = 0; i < CL_TRACK_DISKS; i++)
		m->was_covered[i] =
			m->keys[i] && (vmm_map_covers(m, i, m->keys[i]) || CL_MUTANT(679));
}

static unsigned beyond_bit(unsigned disk, uint64_t page)
{
	return (unsigned)((page + disk * 4099ull) % VMM_MAP_BEYOND);
}

static void beyond_note(struct vmm_map *m, unsigned disk, uint64_t offset, uint64_t len)
{
	const struct cl_track_extent *e = cl_track_extent(&m->header, m->keys[disk]);
	const uint64_t first = (offset >> m->header.shift) / CL_TRACK_BLOCKS,
		       last = ((offset + len - 1) >> m->header.shift) / CL_TRACK_BLOCKS;

	for (uint64_t page = first;
	     e && len && page <= last && page < first + 2ull * VMM_MAP_BEYOND; page++)
		if (page >= e->pages && !CL_MUTANT(680))
			m->beyond[beyond_bit(disk, page) / 8] |= 1u << beyond_bit(disk, page) % 8;
}

static void header_loaded(struct vmm_map *m, const struct io *io, int res)
{
	m->serial_busy = false;
	if (res < 0)
		return;
	m->state = VMM_MAP_MEMORY;
	if (!cl_track_header_decode(io->iov.iov_base, m->file->size_bytes, &m->header))
		return;
	m->state = VMM_MAP_STORED;
	m->flushed = true;
	m->epoch = m->stored_ceiling = m->header.ceiling;
	m->pages = vmm_track_alloc(m->header.pages * sizeof(void *));
	m->groups_left = howmany(m->header.pages, VMM_MAP_GROUP);
	memset(m->unloaded, true, m->groups_left);
	extents_prune(m);
	coverage_note(m);
}

static void group_loaded(struct vmm_map *m, const struct io *io, int res)
{
	m->serial_busy = false;
	if (!has_file(m))
		return;
	for (size_t i = !io->page; i < io->iov.iov_len / CL_TRACK_PAGE; i++) {
		const uint8_t *in = (uint8_t *)io->iov.iov_base + i * CL_TRACK_PAGE;
		struct vmm_map_page *p;

		if (cl_is_zero(in, CL_TRACK_PAGE))
			continue;
		p = page_get(m, io->page + (uint32_t)i);
		cl_track_page_decode(&m->header, p->number, in, m->epoch, &p->data);
		memcpy(p->stable, p->data.hot, sizeof(p->stable));
	}
	m->unloaded[io->page / VMM_MAP_GROUP] = false;
	m->groups_left--;
}

static void header_stored(struct vmm_map *m, const struct io *io, int res)
{
	m->serial_busy = false;
	if (!has_file(m))
		return;
	m->stored_ceiling = io->ceiling;
	m->state = VMM_MAP_STORED;
}

static void header_erased(struct vmm_map *m, const struct io *io, int res)
{
	m->serial_busy = false;
	m->erase_failed = res < 0;
	if (res == 0)
		m->state = VMM_MAP_MEMORY;
}

static void page_stored(struct vmm_map *m, const struct io *io, int res)
{
	struct vmm_map_page *p = m->pages[io->page];

	for (unsigned r = 0; r < CL_TRACK_REGIONS; r++)
		p->stable[r] = p->data.hot[r] & io->hot[r];
	m->unfilled -= p->unfilled;
	p->busy = p->unfilled = false;
}

/* Of these requests, one is in flight at a time. */
static struct io *serial_next(struct vmm_map *m)
{
	struct io *io = NULL;

	if (m->state == VMM_MAP_OPENING) {
		io = io_new(m, VMM_DISK_READ, 0, 1, header_loaded);
	} else if (m->state == VMM_MAP_FAILING && !m->erase_failed) {
		io = io_new(m, VMM_DISK_WRITE, 0, 1, header_erased);
		memset(io->iov.iov_base, 0, CL_TRACK_PAGE);
	} else if (m->groups_left) {
		uint32_t first;

		while (!m->unloaded[m->group_wanted])
			m->group_wanted = (m->group_wanted + 1) % sizeof(m->unloaded);
		first = m->group_wanted * VMM_MAP_GROUP;
		io = io_new(m, VMM_DISK_READ, first, MIN(VMM_MAP_GROUP, m->header.pages - first),
			    group_loaded);
	} else if (has_file(m) && m->header_dirty && !m->unfilled) {
		io = io_new(m, VMM_DISK_WRITE, 0, 1, header_stored);
		cl_track_header_encode(&m->header, io->iov.iov_base);
		io->ceiling = m->header.ceiling;
		m->header_dirty = false;
	}
	return io;
}

void vmm_map_run(struct vmm_map *m)
{
	struct io *io = m->serial_busy ? NULL : serial_next(m);

	if (io) {
		m->serial_busy = true;
		io_submit(io, m->file);
	}
	for (struct vmm_map_page *p = LIST_FIRST(&m->dirty), *next;
	     p && has_file(m) && m->in_flight < IN_FLIGHT_MAX; p = next) {
		next = LIST_NEXT(p, list);
		if (p->busy)
			continue;
		LIST_REMOVE(p, list);
		p->dirty = false;
		p->busy = true;
		io = io_new(m, VMM_DISK_WRITE, p->number, 1, page_stored);
		cl_track_page_encode(&m->header, p->number, &p->data, io->iov.iov_base);
		memcpy(io->hot, p->data.hot, sizeof(io->hot));
		io_submit(io, m->file);
	}
}

static struct cl_track_page *page_to_fill(struct vmm_map *m, uint32_t number)
{
	struct vmm_map_page *p = page_get(m, number);

	m->unfilled += !p->unfilled;
	p->unfilled = true;
	page_dirty(m, p);
	return &p->data;
}

/* Adds page `index` of a disk in a map whose blocks are 2^shift bytes. */
static void page_carry(struct vmm_map *m, const struct cl_track_extent *to, uint32_t index,
		       unsigned shift, const struct cl_track_page *page)
{
	if (shift == m->header.shift && index < to->pages) {
		*page_to_fill(m, to->first + index) = *page;
		return;
	}
	for (unsigned k = 0; k < CL_TRACK_BLOCKS; k++) {
		const uint64_t old = (uint64_t)index * CL_TRACK_BLOCKS + k,
			       hot = cl_track_is_hot(page, k);

		for (uint64_t block = old << shift >> m->header.shift;
		     (page->stamps[k] || hot) && block << m->header.shift < (old + 1) << shift &&
		     block / CL_TRACK_BLOCKS < to->pages;
		     block++) {
			struct cl_track_page *p =
				page_to_fill(m, to->first + (uint32_t)(block / CL_TRACK_BLOCKS));
			const unsigned at = block % CL_TRACK_BLOCKS;

			p->stamps[at] = MAX(p->stamps[at], page->stamps[k]);
			p->hot[at / CL_TRACK_REGION_BLOCKS] |= hot << at % CL_TRACK_REGION_BLOCKS;
		}
	}
}

/* Whether the guest may have written, unrecorded, to that page of the new map. */
static bool is_unknown(const struct vmm_map *m, const struct vmm_map *old, unsigned disk,
		       uint64_t page)
{
	const uint64_t end = (((page + 1) << m->header.shift) - 1) >> old->header.shift;

	if (!old->was_covered[disk] || old->keys[disk] != m->keys[disk])
		return true;
	for (uint64_t i = page << m->header.shift >> old->header.shift; i <= end; i++)
		if (old->beyond[beyond_bit(disk, i) / 8] >> beyond_bit(disk, i) % 8 & 1)
			return true;
	return false;
}

/* What the old map did not cover counts as changed, unless it is new space that nobody has written.
 */
static void extent_carry(struct vmm_map *m, const struct vmm_map *old, unsigned disk)
{
	const struct cl_track_extent *to = cl_track_extent(&m->header, m->keys[disk]);
	const struct cl_track_extent *from = old->keys[disk] == m->keys[disk]
						     ? cl_track_extent(&old->header, m->keys[disk])
						     : NULL;
	const uint64_t covered = from ? from->pages : 0;

	for (uint32_t i = 0; to && i < covered && !CL_MUTANT(642); i++)
		if (old->pages[from->first + i])
			page_carry(m, to, i, old->header.shift, &old->pages[from->first + i]->data);
	for (uint64_t i = covered << old->header.shift >> m->header.shift;
	     to && i < to->pages && !CL_MUTANT(641); i++) {
		struct cl_track_page *p;

		if (!is_unknown(m, old, disk, i))
			continue;
		p = page_to_fill(m, to->first + (uint32_t)i);
		memset(p->hot, 0xff, sizeof(p->hot));
		for (unsigned k = 0; k < CL_TRACK_BLOCKS; k++)
			p->stamps[k] = m->epoch;
	}
}

void vmm_map_move(struct vmm_map *m, struct vmm_disk *file, const uint32_t *keys, uint64_t id)
{
	uint64_t sizes[CL_TRACK_DISKS];
	struct vmm_map old = *m;

	*m = (struct vmm_map){
		.disks = old.disks, .header.id = id, .epoch = 1, .header_dirty = true
	};
	for (unsigned i = 0; i < CL_TRACK_DISKS; i++) {
		m->keys[i] = keys[i];
		sizes[i] = keys[i] ? m->disks[i]->size_bytes : 0;
	}
	cl_track_plan(&m->header, keys, sizes, CL_TRACK_DISKS);
	m->pages = vmm_track_alloc(m->header.pages * sizeof(void *));
	if (file && file->size_bytes / CL_TRACK_PAGE >= m->header.pages) {
		m->file = file;
		m->state = VMM_MAP_FILLING;
	}
	if (old.header.id) {
		m->header.id = old.header.id;
		m->epoch = old.epoch;
		for (unsigned i = 0; i < CL_TRACK_DISKS; i++)
			extent_carry(m, &old, i);
	}
	m->header.ceiling = m->epoch + EPOCHS_AHEAD;
	coverage_note(m);
	vmm_map_free(&old);
}

bool vmm_map_loaded(const struct vmm_map *m)
{
	return m->state != VMM_MAP_OPENING && m->state != VMM_MAP_FAILING && !m->groups_left;
}

bool vmm_map_covers(const struct vmm_map *m, unsigned disk, uint32_t key)
{
	const struct cl_track_extent *e = cl_track_extent(&m->header, key);

	return m->header.id && e && m->keys[disk] == key &&
	       (m->disks[disk]->size_bytes >> m->header.shift) / CL_TRACK_BLOCKS < e->pages;
}

/* The blocks of a range that the map covers, counted from the start of the file. */
static void blocks_of(const struct vmm_map *m, unsigned disk, uint64_t offset, uint64_t len,
		      uint64_t *ret_first, uint64_t *ret_end)
{
	const struct cl_track_extent *e = cl_track_extent(&m->header, m->keys[disk]);
	const uint64_t base = e ? (uint64_t)e->first * CL_TRACK_BLOCKS : 0;

	*ret_first = base + (offset >> m->header.shift);
	*ret_end = e && m->header.id ? base + MIN(((offset + len - 1) >> m->header.shift) + 1,
						  (uint64_t)e->pages * CL_TRACK_BLOCKS)
				     : 0;
}

/* The blocks from `block` to `end`, or to the end of that region. */
static bool blocks_heat(struct vmm_map *m, uint64_t block, uint64_t end)
{
	const uint32_t number = (uint32_t)(block / CL_TRACK_BLOCKS);
	const unsigned r = block % CL_TRACK_BLOCKS / CL_TRACK_REGION_BLOCKS;
	const uint64_t bits =
		(end - block < CL_TRACK_REGION_BLOCKS ? (1ull << (end - block)) - 1 : UINT64_MAX)
		<< block % CL_TRACK_REGION_BLOCKS;
	struct vmm_map_page *p;

	if (m->unloaded[number / VMM_MAP_GROUP]) {
		m->group_wanted = number / VMM_MAP_GROUP;
		return false;
	}
	p = page_get(m, number);
	if (bits & ~p->data.hot[r]) {
		vmm_heat_raise(&p->heat, m->mode, r, p->data.hot);
		page_dirty(m, p);
	}
	p->heat.touched[r] |= bits;
	p->cooling[r] &= CL_MUTANT(658) ? UINT64_MAX : ~bits;
	return !has_file(m) || !(bits & ~p->stable[r]) || CL_MUTANT(643);
}

int vmm_map_intend(struct vmm_map *m, unsigned disk, uint64_t offset, uint64_t len)
{
	uint64_t block, end;
	bool ready = true;

	if (m->state == VMM_MAP_OPENING || m->state == VMM_MAP_FAILING)
		return m->erase_failed ? -EIO : -EAGAIN;
	beyond_note(m, disk, offset, len);
	for (blocks_of(m, disk, offset, len, &block, &end); block < end;
	     block = (block | (CL_TRACK_REGION_BLOCKS - 1)) + 1)
		ready &= blocks_heat(m, block, end);
	return ready ? 0 : -EAGAIN;
}

void vmm_map_stamp(struct vmm_map *m, unsigned disk, uint64_t offset, uint64_t len)
{
	uint64_t block, end;

	if (CL_MUTANT(795) && !has_file(m))
		return;
	for (blocks_of(m, disk, offset, len, &block, &end); block < end;
	     block++, m->written_blocks++)
		m->pages[block / CL_TRACK_BLOCKS]->data.stamps[block % CL_TRACK_BLOCKS] = m->epoch;
}

uint32_t vmm_map_cut(struct vmm_map *m)
{
	if (!vmm_map_loaded(m) || !m->header.id || !m->flushed)
		return 0;
	if (m->header.ceiling - m->epoch < EPOCHS_AHEAD / 2) {
		m->header.ceiling = m->epoch + EPOCHS_AHEAD;
		m->header_dirty = true;
	}
	return has_file(m) && m->epoch >= m->stored_ceiling ? 0 : ++m->epoch;
}

static const struct cl_track_page *page_find(void *arg, uint32_t number)
{
	const struct vmm_map_page *p = ((struct vmm_map *)arg)->pages[number];

	return p ? &p->data : NULL;
}

uint64_t vmm_map_changes(struct vmm_map *m, unsigned disk, uint64_t since, uint64_t offset,
			 struct cl_writer *w)
{
	const struct cl_track_query q = { &m->header,	 page_find, m,
					  m->keys[disk], since,	    m->disks[disk]->size_bytes };

	return cl_track_changes(&q, offset, w);
}

static void disk_flushed(struct vmm_map *m, const struct io *io, int res)
{
	m->flushes--;
	m->sweep_failed |= res < 0;
	m->flushed |= !m->flushes && !m->sweep_failed;
}

static void sweep_end(struct vmm_map *m)
{
	m->sweeping = false;
	for (uint32_t i = 0; !m->sweep_failed && i < m->header.pages; i++) {
		struct vmm_map_page *p = m->pages[i];

		if (!p || !p->cools)
			continue;
		for (unsigned r = 0; r < CL_TRACK_REGIONS; r++) {
			p->data.hot[r] &= ~p->cooling[r];
			p->stable[r] &= p->data.hot[r];
		}
		p->cools = false;
		page_dirty(m, p);
	}
}

static void cooling_select(struct vmm_map *m)
{
	uint64_t misses = 0;

	for (uint32_t i = 0; i < m->header.pages; i++)
		misses += m->pages[i] ? vmm_heat_misses(&m->pages[i]->heat) : 0;
	if (m->mode != VMM_HEAT_NARROW)
		m->mode = vmm_heat_mode(misses, m->written_blocks);
	m->written_blocks = 0;
	for (uint32_t i = 0; i < m->header.pages; i++) {
		struct vmm_map_page *p = m->pages[i];

		if (p && !cl_is_zero(p->data.hot, sizeof(p->data.hot))) {
			p->cools = vmm_heat_sweep(&p->heat, m->mode, p->data.hot, p->cooling);
			m->sweeping |= p->cools;
		}
	}
}

bool vmm_map_sweep(struct vmm_map *m, uint64_t now_ms, bool migrating)
{
	if (m->sweeping && !m->flushes)
		sweep_end(m);
	if (m->sweeping || (now_ms < m->sweep_ms && (!migrating || m->mode == VMM_HEAT_NARROW)))
		return false;
	m->sweep_ms = now_ms + (migrating ? NARROW_SWEEP_MS : SWEEP_MS);
	m->mode = migrating ? VMM_HEAT_NARROW : VMM_HEAT_NORMAL;
	m->sweep_failed = m->erase_failed = false;
	if (!m->header.id)
		return false;
	m->sweeping = !m->flushed;
	cooling_select(m);
	for (unsigned i = 0; m->sweeping && i < CL_TRACK_DISKS && !(CL_MUTANT(644) && m->flushed);
	     i++)
		if (m->keys[i]) {
			m->flushes++;
			io_submit(io_new(m, VMM_DISK_FLUSH, 0, 0, disk_flushed), m->disks[i]);
		}
	return true;
}
