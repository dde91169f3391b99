/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See file.h. */
#include "tests/sim/images/file.h"

#include <assert.h>
#include <stdlib.h>

#include "common/track/record.h"

#define SECTORS	    (1u << 17)
#define CHANGES_MAX (1u << 18)
#define POOL_MAX    (1u << 15)
#define IN_POOL	    (1u << 31)
#define RESIZE	    UINT32_MAX

static uint32_t live[SECTORS], stable[SECTORS], stable_sectors, high;
static uint8_t pool[POOL_MAX][SECTOR];
static struct change {
	uint32_t sector, value; /* or RESIZE, and the new number of sectors */
	uint32_t undo;
} changes[CHANGES_MAX];
static size_t n_pool, n_changes;
static uint64_t state;

uint64_t draw(uint64_t below)
{
	state = state * 6364136223846793005ull + 1442695040888963407ull;
	return (state >> 33) % below;
}

static void change_add(uint32_t sector, uint32_t value)
{
	assert(n_changes < CHANGES_MAX);
	changes[n_changes++] = (struct change){ sector, value, 0 };
}

uint32_t file_stamp_get(const struct img_file *f, uint64_t offset_bytes)
{
	return offset_bytes < f->size_bytes
		       ? (f == &live_file ? live : stable)[offset_bytes / SECTOR]
		       : UINT32_MAX;
}

void file_stamp_put(uint64_t offset_bytes, uint32_t stamp)
{
	const uint32_t sector = (uint32_t)(offset_bytes / SECTOR);

	assert(offset_bytes < live_file.size_bytes);
	if (live[sector] != stamp)
		change_add(sector, stamp);
	live[sector] = stamp;
}

static void sector_read(const struct img_file *f, uint64_t offset, uint8_t *out)
{
	const uint32_t value = file_stamp_get(f, offset);

	assert(offset < f->size_bytes);
	if (value & IN_POOL) {
		memcpy(out, pool[value - IN_POOL], SECTOR);
	} else {
		memset(out, 0, SECTOR);
		memcpy(out, &value, sizeof(value));
	}
}

static int file_read(struct img_file *f, void *data, size_t len, uint64_t offset)
{
	for (size_t done = 0, n; done < len; done += n) {
		const size_t in = (offset + done) % SECTOR;
		uint8_t bytes[SECTOR], *to = (uint8_t *)data + done;

		n = len - done < SECTOR - in ? len - done : SECTOR - in;
		sector_read(f, offset + done, n == SECTOR ? to : bytes);
		if (n < SECTOR)
			memcpy(to, bytes + in, n);
	}
	return 0;
}

static int file_write(struct img_file *f, const void *data, size_t len, uint64_t offset)
{
	assert(offset % SECTOR == 0);
	for (size_t done = 0; done < len; done += SECTOR) {
		uint8_t *bytes = pool[n_pool];
		uint32_t value;

		sector_read(f, offset + done, bytes);
		memcpy(bytes, (const uint8_t *)data + done,
		       len - done < SECTOR ? len - done : SECTOR);
		memcpy(&value, bytes, sizeof(value));
		if (value & IN_POOL || !cl_is_zero(bytes + sizeof(value), SECTOR - sizeof(value)))
			value = IN_POOL + (uint32_t)n_pool++;
		assert(n_pool < POOL_MAX);
		file_stamp_put(offset + done, value);
	}
	return 0;
}

static int file_zero(struct img_file *f, uint64_t len, uint64_t offset)
{
	for (uint64_t done = 0; done < len; done += SECTOR)
		file_stamp_put(offset + done, 0);
	return 0;
}

size_t file_flush_begin(void)
{
	return n_changes;
}

void file_flush_end(size_t mark)
{
	for (size_t i = 0; i < mark; i++)
		*(changes[i].sector == RESIZE ? &stable_sectors : &stable[changes[i].sector]) =
			changes[i].value;
	n_changes -= mark;
	memmove(changes, changes + mark, n_changes * sizeof(*changes));
}

static int file_flush(struct img_file *f)
{
	file_flush_end(n_changes);
	return 0;
}

/* As on a volume, the file gets a reserve, and an image cannot shorten it. */
static int file_resize(struct img_file *f, uint64_t size)
{
	if (size <= f->size_bytes)
		return 0;
	f->size_bytes = size + (draw(4) << 20);
	assert(f->size_bytes / SECTOR <= SECTORS);
	change_add(RESIZE, (uint32_t)(f->size_bytes / SECTOR));
	if (high < f->size_bytes / SECTOR)
		high = (uint32_t)(f->size_bytes / SECTOR);
	return 0;
}

void file_truncate(uint64_t size_bytes)
{
	size_t n = 0;

	live_file.size_bytes = size_bytes;
	stable_sectors = (uint32_t)(size_bytes / SECTOR);
	memset(stable + stable_sectors, 0, (high - stable_sectors) * sizeof(*stable));
	memset(live + stable_sectors, 0, (high - stable_sectors) * sizeof(*live));
	for (size_t i = 0; i < n_changes; i++)
		if (changes[i].sector < stable_sectors)
			changes[n++] = changes[i];
	n_changes = n;
}

static void file_random(void *data, size_t len)
{
	for (size_t i = 0; i < len; i++)
		((uint8_t *)data)[i] = (uint8_t)draw(256);
}

struct img_file crashed_file = { .read = file_read, .alloc = calloc, .free = free };
struct img_file live_file = { .read = file_read,
			      .write = file_write,
			      .zero = file_zero,
			      .flush = file_flush,
			      .resize = file_resize,
			      .alloc = calloc,
			      .free = free,
			      .random = file_random };

void file_reset(uint64_t seed)
{
	file_truncate(0);
	n_pool = high = 0;
	state = seed * 0x9e3779b97f4a7c15ull;
}

void file_crash_begin(void)
{
	const uint64_t quarters = draw(5);

	crashed_file.size_bytes = (uint64_t)stable_sectors * SECTOR;
	for (struct change *c = changes; c < changes + n_changes; c++) {
		const bool survives = draw(4) < quarters;

		if (c->sector != RESIZE) {
			c->undo = stable[c->sector];
			stable[c->sector] = survives ? c->value : c->undo;
		} else if (survives) {
			crashed_file.size_bytes = (uint64_t)c->value * SECTOR;
		}
	}
}

void file_crash_end(bool for_good)
{
	if (for_good) {
		n_changes = 0;
		memcpy(live, stable, high * sizeof(*live));
		file_truncate(crashed_file.size_bytes);
	}
	for (size_t i = n_changes; i--;)
		if (changes[i].sector != RESIZE)
			stable[changes[i].sector] = changes[i].undo;
}
