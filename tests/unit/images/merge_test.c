/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * images/merge.h on files in memory. After every write the power fails, and the
 * chain must read as before. The merge must free what the overlay has discarded.
 */
#include "images/merge.h"

#include "images/bytes.h"
#include "tests/unit/images/sim_file.h"
#include "tests/unit/unit.h"

#define MIB	    ((uint64_t)1 << 20)
#define TABLE	    (3 * MIB) /* where vhdx_create.c has the block table */
#define CHUNK_BYTES (4096 * MIB)

struct layer {
	struct sim_file sim;
	enum img_format format;
	struct img *img;
};

int img_mutant;
static struct layer base, lower, upper;
static struct sim_file crashed, crashed_upper;
static uint64_t disk_bytes, release_bytes;
static uint8_t *expected, *seen;
static unsigned crashes, wrong, unmaps;

static void layer_open(struct layer *l, unsigned flags, const struct layer *parent)
{
	img_close(l->img);
	CU_ASSERT_EQUAL_FATAL(img_open(&l->sim.file, l->format, flags, &l->img), 0);
	if (parent)
		CU_ASSERT_EQUAL_FATAL(img_parent_set(l->img, parent->img), 0);
}

static void layer_new(struct layer *l, struct img_make make, const struct layer *parent)
{
	make.size_bytes = disk_bytes;
	make.parent = parent ? img_facts(parent->img) : NULL;
	make.parent_name = "parent";
	l->format = make.format;
	sim_new(&l->sim, disk_bytes + disk_bytes / 8 + 11 * MIB);
	CU_ASSERT_EQUAL_FATAL(img_create(&l->sim.file, &make), 0);
	if (make.format == IMG_RAW)
		l->sim.file.size_bytes = disk_bytes;
	layer_open(l, IMG_WRITE, parent);
}

static void layer_finish(struct layer *l)
{
	img_finish(l->img);
	CU_ASSERT_EQUAL_FATAL(img_run(l->img), 0);
	CU_ASSERT_EQUAL_FATAL(sim_flush(&l->sim.file), 0);
}

static struct img_make vhdx(enum img_kind kind, uint64_t block_bytes)
{
	return (struct img_make){ .format = IMG_VHDX,
				  .kind = kind,
				  .block_bytes = (uint32_t)block_bytes };
}

static void put(struct layer *l, uint64_t offset, uint64_t len, int value)
{
	memset(expected + offset, value, len);
	CU_ASSERT_EQUAL_FATAL(img_write(l->img, expected + offset, len, offset), 0);
}

static void trim(struct layer *l, uint64_t offset, uint64_t len)
{
	memset(expected + offset, 0, len);
	CU_ASSERT_EQUAL_FATAL(img_discard(l->img, offset, len), len);
}

/* As Hyper-V writes it: only this range of a present block of 1 MiB is in the finished file. */
static void partial_make(struct layer *l, uint64_t offset, uint64_t len)
{
	uint8_t *file = l->sim.now, *entry = file + TABLE + offset / MIB * 8;
	uint8_t *bitmap_entry = file + TABLE + CHUNK_BYTES / MIB * 8;
	uint8_t *block = file + img_le(entry, 8) / MIB * MIB;

	if (!img_le(bitmap_entry, 8)) {
		const uint64_t at = img_round_up(l->sim.file.size_bytes, MIB);

		img_le_put(bitmap_entry, 8, at | 6);
		l->sim.file.size_bytes = l->sim.stable_size = at + MIB;
	}
	entry[0] |= 7;
	memset(block, 0xee, MIB);
	memcpy(block + offset % MIB, expected + offset, len);
	memset(file + img_le(bitmap_entry, 8) / MIB * MIB + offset / 4096, 0xff, len / 4096);
	memcpy(l->sim.stable, file, l->sim.cap);
}

/* Whether the disk is as expected with this lower file, through the overlay or without it. */
static bool reads(struct sim_file *f, bool with_upper)
{
	struct img *below = NULL, *top = NULL;
	int r = img_open(&f->file, lower.format, 0, &below);

	if (r == 0 && base.img)
		r = img_parent_set(below, base.img);
	if (r == 0 && with_upper) {
		r = img_open(release_bytes ? &crashed_upper.file : &upper.sim.file, upper.format, 0,
			     &top);
		r = r < 0 ? r : img_parent_set(top, below);
	}
	/* The overlay's id promises the overlay's contents. */
	if (r == 0 && !memcmp(img_facts(below)->id, img_facts(upper.img)->id, IMG_GUID_BYTES))
		with_upper = false;
	r = r < 0 ? r : img_read(with_upper ? top : below, seen, disk_bytes, 0);
	img_close(top);
	img_close(below);
	return r == 0 && memcmp(seen, expected, disk_bytes) == 0;
}

static void power_fails(struct sim_file *f)
{
	if (wrong)
		return;
	crashes++;
	sim_crash(&lower.sim, &crashed);
	if (release_bytes)
		sim_crash(&upper.sim, &crashed_upper);
	wrong += !reads(&crashed, true);
}

static int proceed(struct img_merge *m, uint64_t offset_bytes)
{
	return 0;
}

/* Returns img_merge_truncation(). on_change: called for each change of a file, or NULL. */
static uint64_t merge(void (*on_change)(struct sim_file *f))
{
	static uint8_t buffer[IMG_MERGE_BUFFER_BYTES];
	struct img_merge m = { proceed, NULL, disk_bytes, NULL, buffer, release_bytes };

	layer_open(&lower, IMG_WRITE | IMG_SAME, base.img ? &base : NULL);
	layer_open(&upper, IMG_WRITE | IMG_SAME, &lower);
	CU_ASSERT_EQUAL_FATAL(img_merge_announce(upper.img, img_facts(lower.img)), 0);
	layer_open(&upper, release_bytes ? IMG_WRITE | IMG_SAME : 0, &lower);
	sim_new(&crashed_upper, upper.sim.cap);
	sim_new(&crashed, lower.sim.cap);
	upper.sim.on_change = lower.sim.on_change = on_change;
	m.upper = upper.img;
	m.lower = lower.img;
	CU_ASSERT_EQUAL_FATAL(img_merge_discards(&m), 0);
	CU_ASSERT_EQUAL_FATAL(img_merge_range(&m, 0, disk_bytes), 0);
	CU_ASSERT_EQUAL_FATAL(img_merge_compact(&m), 0);
	CU_ASSERT_EQUAL_FATAL(img_merge_finish(&m, img_facts(upper.img)->id), 0);
	CU_ASSERT_TRUE(reads(&lower.sim, false));
	if (on_change) {
		sim_crash(&lower.sim, &crashed);
		wrong += !reads(&crashed, false);
	}
	sim_free(&crashed);
	sim_free(&crashed_upper);
	return img_merge_truncation(&m);
}

static void begin(uint64_t mib)
{
	disk_bytes = mib * MIB;
	expected = calloc(1, disk_bytes);
	seen = malloc(disk_bytes);
	crashes = wrong = unmaps = 0;
}

static void end(void)
{
	struct layer *layers[] = { &upper, &lower, &base };

	for (unsigned i = 0; i < 3; i++) {
		img_close(layers[i]->img);
		sim_free(&layers[i]->sim);
		memset(layers[i], 0, sizeof(*layers[i]));
	}
	free(expected);
	free(seen);
}

static void overlays_make(void)
{
	begin(6);
	layer_new(&base, vhdx(IMG_DYNAMIC, MIB), NULL);
	put(&base, 0, 4 * MIB, 1);
	layer_finish(&base);
	layer_new(&lower, vhdx(IMG_DIFFERENCING, MIB), &base);
	put(&lower, 0, 8192, 2);
	put(&lower, MIB, 4096, 2);
	layer_finish(&lower);
	partial_make(&lower, 0, 8192);
	layer_open(&lower, 0, &base);
	layer_new(&upper, vhdx(IMG_DIFFERENCING, MIB), &lower);
	put(&upper, 4096, 8192, 3);	      /* partial over partial */
	trim(&upper, MIB, 2 * MIB);	      /* over a present block, and over the base's data */
	put(&upper, 3 * MIB + 4096, 4096, 3); /* partial over the base's data */
	put(&upper, 4 * MIB, 4096, 0);	      /* partial zeros over nothing */
	trim(&upper, 5 * MIB, MIB);	      /* never written */
	layer_finish(&upper);
	partial_make(&upper, 4096, 8192);
	partial_make(&upper, 3 * MIB + 4096, 4096);
	partial_make(&upper, 4 * MIB, 4096);
}

static void into_overlay(void)
{
	overlays_make();
	(void)merge(power_fails);
	CU_ASSERT(crashes > 10 && wrong == 0);
	CU_ASSERT_EQUAL(img_facts(lower.img)->blocks_here, 2);
	end();
}

static void qcow2_overlays(void)
{
	const struct img_make qcow2 = { .format = IMG_QCOW2, .kind = IMG_DIFFERENCING };

	begin(2);
	layer_new(&base, vhdx(IMG_DYNAMIC, MIB), NULL);
	put(&base, 0, MIB, 1);
	layer_finish(&base);
	layer_new(&lower, qcow2, &base);
	put(&lower, 4096, 65536, 2);
	layer_finish(&lower);
	layer_new(&upper, qcow2, &lower);
	put(&upper, 512, 4096, 3);	  /* over the base's sectors and the lower overlay's */
	trim(&upper, 16384, 131072);	  /* likewise */
	put(&upper, 32768 + 512, 512, 3); /* within the trimmed range */
	put(&upper, MIB, 4096, 0);	  /* zeros over nothing */
	layer_finish(&upper);
	(void)merge(power_fails);
	CU_ASSERT(crashes > 5 && wrong == 0);
	CU_ASSERT_EQUAL(img_facts(lower.img)->blocks_here, 2);
	end();
}

/* Returns the number of power cuts that lost data. */
static unsigned release_run(struct img_make overlay)
{
	struct img_extent e;

	begin(3);
	layer_new(&lower, vhdx(IMG_DYNAMIC, MIB), NULL);
	put(&lower, 0, MIB, 1);
	layer_finish(&lower);
	layer_new(&upper, overlay, &lower);
	trim(&upper, 0, MIB);
	put(&upper, MIB + 512, 4096, 2);
	put(&upper, 2 * MIB + 512, 4096, 3);
	layer_finish(&upper);
	release_bytes = 4096;
	(void)merge(power_fails);
	release_bytes = 0;
	layer_open(&upper, 0, NULL);
	img_map(upper.img, MIB + 512, 4096, &e);
	CU_ASSERT_EQUAL(e.where, IMG_PARENT);
	end();
	return wrong;
}

static void releases(void)
{
	const struct img_make qcow2 = { .format = IMG_QCOW2, .kind = IMG_DIFFERENCING };

	CU_ASSERT_EQUAL(release_run(qcow2), 0);
	CU_ASSERT_EQUAL(release_run(vhdx(IMG_DIFFERENCING, MIB)), 0);
	img_mutant = 30; /* the overlay forgets what is not stable below */
	CU_ASSERT(release_run(qcow2) > 0);
	img_mutant = 0;
}

static int flush_skip(struct img_file *file)
{
	return 0;
}

/* The planted fault: without its flushes, the merge must be caught. */
static void planted(void)
{
	overlays_make();
	lower.sim.file.flush = flush_skip;
	(void)merge(power_fails);
	CU_ASSERT(wrong > 0);
	end();
}

/* Two blocks of the overlay make one of the base, and the new data takes the freed place. */
static void into_larger_blocks(void)
{
	uint64_t end_bytes;

	begin(8);
	layer_new(&lower, vhdx(IMG_DYNAMIC, 2 * MIB), NULL);
	put(&lower, 2 * MIB, 4 * MIB, 1);
	layer_finish(&lower);
	end_bytes = img_end_bytes(lower.img);
	layer_new(&upper, vhdx(IMG_DIFFERENCING, MIB), &lower);
	put(&upper, 0, 4096, 2);
	trim(&upper, 2 * MIB, 3 * MIB);
	trim(&upper, 7 * MIB, MIB);
	layer_finish(&upper);
	(void)merge(power_fails);
	CU_ASSERT(crashes > 5 && wrong == 0);
	CU_ASSERT_EQUAL(img_facts(lower.img)->blocks_here, 2);
	CU_ASSERT_EQUAL(img_end_bytes(lower.img), end_bytes);
	end();
}

/* A target that accepts an unmap and does nothing. */
static void unmap(struct img_file *file, uint64_t len_bytes, uint64_t offset_bytes)
{
	unmaps++;
}

static void into_raw(void)
{
	begin(4);
	layer_new(&lower, (struct img_make){ .format = IMG_RAW }, NULL);
	put(&lower, MIB, 4096, 1);
	layer_finish(&lower);
	lower.sim.file.unmap = unmap;
	layer_new(&upper, vhdx(IMG_DIFFERENCING, MIB), &lower);
	trim(&upper, 0, 3 * MIB);
	put(&upper, 3 * MIB, MIB, 0);
	layer_finish(&upper);
	CU_ASSERT_EQUAL(merge(power_fails), 0);
	CU_ASSERT(crashes == 1 && wrong == 0); /* only the range with data was written */
	CU_ASSERT_EQUAL(unmaps, 3);
	end();
}

static void base_shrinks(void)
{
	uint64_t size;

	begin(80);
	layer_new(&lower, vhdx(IMG_DYNAMIC, 16 * MIB), NULL);
	for (uint64_t at = 0; at < disk_bytes; at += 16 * MIB)
		put(&lower, at, 4096, 1);
	layer_finish(&lower);
	layer_new(&upper, vhdx(IMG_DIFFERENCING, 2 * MIB), &lower);
	trim(&upper, 0, 64 * MIB);
	layer_finish(&upper);
	lower.sim.file.size_bytes = lower.sim.cap;
	lower.sim.file.resize = NULL; /* as on a volume, where an open truncates nothing */
	size = merge(NULL);
	CU_ASSERT_EQUAL(img_end_bytes(lower.img), (4 + 16) * MIB);
	CU_ASSERT_EQUAL_FATAL(size, 80 * MIB); /* with a reserve, in steps of 16 MiB */
	lower.sim.file.size_bytes = size;
	CU_ASSERT_TRUE(reads(&lower.sim, false));
	end();
}

UNIT_MAIN("images: merge", { "into an overlay, with partial blocks", into_overlay },
	  { "qcow2 overlays", qcow2_overlays }, { "a planted fault", planted },
	  { "into larger blocks", into_larger_blocks }, { "into a raw disk", into_raw },
	  { "the overlay records the progress", releases }, { "a base shrinks", base_shrinks })
