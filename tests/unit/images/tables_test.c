/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Thin images at real size: what an open and a first write cost, and what damage to a table does.
 */
#include "common/cl_types.h"
#include "images/bytes.h"
#include "tests/unit/images/sim_file.h"
#include "tests/unit/unit.h"

#define MIB	((uint64_t)1 << 20)
#define GIB	((uint64_t)1 << 30)
#define TIB	((uint64_t)1 << 40)
#define CLUSTER 16384u
#define WRITE	4096u

static struct sim_file disk, crashed;
static struct img *img;
static enum img_format format;
static uint64_t read_bytes, written_bytes;
static uint8_t data[2 * MIB];
static unsigned crashes, wrong;

static int read_count(struct img_file *f, void *to, size_t len, uint64_t offset)
{
	read_bytes += len;
	return sim_read(f, to, len, offset);
}

static void write_count(struct sim_file *f)
{
	written_bytes += f->changes[f->n_changes - 1].len;
}

static void reopen(unsigned flags)
{
	img_close(img);
	read_bytes = written_bytes = 0;
	CU_ASSERT_EQUAL_FATAL(img_open(&disk.file, format, flags, &img), 0);
}

/* The file keeps its size, as on a volume while the reserve lasts. No parent is open. */
static void begin(enum img_format f, uint64_t size_bytes, uint64_t file_mib)
{
	const struct img_make make = { .format = f,
				       .kind = f == IMG_QCOW2 ? IMG_DIFFERENCING : IMG_DYNAMIC,
				       .size_bytes = size_bytes,
				       .parent = &(struct img_facts){ .format = IMG_RAW },
				       .parent_name = "base.img",
				       .zeroed = true };

	format = f;
	memset(data, 0x5a, sizeof(data));
	sim_new(&disk, file_mib * MIB);
	disk.file.size_bytes = disk.stable_size = disk.cap;
	disk.file.resize = NULL;
	disk.file.read = read_count;
	disk.on_change = write_count;
	CU_ASSERT_EQUAL_FATAL(img_create(&disk.file, &make), 0);
	reopen(IMG_WRITE | IMG_LAZY);
}

static void end(void)
{
	img_close(img);
	img = NULL;
	sim_free(&disk);
}

static void run(void (*job)(struct img *img))
{
	job(img);
	CU_ASSERT_EQUAL_FATAL(img_run(img), 0);
}

/* Returns the bytes that reached the file. */
static uint64_t put(uint64_t offset, uint64_t len)
{
	const uint64_t before = written_bytes;

	CU_ASSERT_EQUAL_FATAL(img_write(img, data, len, offset), 0);
	return written_bytes - before;
}

/* 0: that write is there, and its neighbour is the parent's; 1: it is not; or the refusal. */
static int look(struct sim_file *f, unsigned flags, uint64_t offset)
{
	struct img *reader = NULL;
	struct img_extent e = { 0 };
	int r = img_open(&f->file, format, flags, &reader);

	r = r < 0 ? r : img_tables_load(reader, offset, false);
	if (r == 0)
		img_map(reader, offset, 2 * WRITE, &e);
	img_close(reader);
	return r < 0 ? r
		     : e.where != IMG_HERE || e.len_bytes != WRITE ||
			       memcmp(f->now + e.file_offset_bytes, data, WRITE) != 0;
}

static void open_cost(void)
{
	static const uint64_t sizes[] = { 100 * GIB, 4 * TIB, 64 * TIB };

	for (unsigned i = 0; i < CL_ARRAY_LEN(sizes); i++) {
		begin(IMG_QCOW2, sizes[i], 48);
		put(sizes[i] - 2 * WRITE, WRITE);
		run(img_commit);
		reopen(IMG_WRITE | IMG_LAZY);
		CU_ASSERT(read_bytes == 4096 && written_bytes == 4096);
		CU_ASSERT_EQUAL(look(&disk, IMG_LAZY, sizes[i] - 2 * WRITE), 0);
		end();
		begin(IMG_VHDX, sizes[i], 16);
		reopen(IMG_WRITE | IMG_LAZY);
		CU_ASSERT(read_bytes < MIB + MIB / 4); /* the log, and one window of the table */
		end();
	}
}

static void vhd_table(void)
{
	uint8_t seen[WRITE];

	begin(IMG_VHD, 100 * GIB, 8);
	put(99 * GIB, WRITE);
	run(img_commit);
	reopen(IMG_WRITE | IMG_LAZY);
	CU_ASSERT(read_bytes < 4096);
	run(img_commit); /* without the table */
	memset(data, 0x33, WRITE);
	put(0, WRITE);
	run(img_commit);
	reopen(IMG_LAZY);
	CU_ASSERT(img_read(img, seen, WRITE, 99 * GIB) == 0 && seen[0] == 0x5a);
	CU_ASSERT(img_read(img, seen, WRITE, 0) == 0 && seen[0] == 0x33);
	memset(disk.now + 8192, 0, 4); /* a block on the header */
	CU_ASSERT_EQUAL(look(&disk, IMG_LAZY, 0), -EBADMSG);
	end();
}

/* The worst case: each write needs a new table, and is flushed. */
static void first_write_cost(void)
{
	const unsigned n = 100;
	uint64_t before;

	begin(IMG_QCOW2, 2 * TIB, 8);
	before = img_end_bytes(img);
	for (uint64_t i = 0; i < n; i++) {
		CU_ASSERT_EQUAL(put(i * 20 * GIB + 512, WRITE), WRITE);
		run(img_commit);
	}
	CU_ASSERT(read_bytes + written_bytes + img_end_bytes(img) - before <= n * (128u << 10));
	end();
}

static void reserve_remembered(void)
{
	begin(IMG_VHDX, GIB, 16);
	CU_ASSERT_EQUAL(put(0, WRITE), WRITE);
	run(img_finish);
	reopen(IMG_WRITE | IMG_LAZY);
	CU_ASSERT_EQUAL(put(2 * MIB, WRITE), WRITE);
	/* After a crash the reserve is zeroed, except for what the write covers. */
	reopen(IMG_WRITE | IMG_LAZY);
	CU_ASSERT_EQUAL(put(4 * MIB + WRITE, MIB), 2 * MIB);
	CU_ASSERT_EQUAL(put(6 * MIB, 2 * MIB), 2 * MIB);
	CU_ASSERT_EQUAL(img_read(img, data, 2 * WRITE, 4 * MIB), 0);
	CU_ASSERT(data[0] == 0 && data[WRITE] == 0x5a);
	end();
}

/* Each sector of metadata is zeroed, and each bit near its beginning is flipped. */
static void damage(void)
{
	const uint64_t offset = 17 * MIB;
	unsigned refused = 0;

	begin(IMG_QCOW2, GIB, 1);
	put(0, WRITE);
	put(16 * MIB, WRITE);
	run(img_commit);
	put(offset, WRITE);
	run(img_commit);
	for (uint8_t *at = disk.now; at < disk.now + img_end_bytes(img); at += SIM_SECTOR) {
		const bool is_used = at[0] || memcmp(at, at + 1, SIM_SECTOR - 1) != 0;
		const unsigned bits = at == disk.now ? 256 * 8 : is_used ? 32 * 8 : 1;
		uint8_t saved[SIM_SECTOR];

		memcpy(saved, at, SIM_SECTOR);
		for (unsigned bit = 0; bit <= bits && memcmp(saved, data, SIM_SECTOR) != 0; bit++) {
			int r;

			at[bit / 8] ^= 1u << bit % 8;
			if (bit == bits)
				memset(at, 0, SIM_SECTOR);
			disk.file.error[0] = 0;
			r = look(&disk, IMG_LAZY, offset);
			CU_ASSERT(r == 0 || (r < 0 && disk.file.error[0]));
			refused += r < 0;
			memcpy(at, saved, SIM_SECTOR);
		}
	}
	CU_ASSERT(refused > 2500);
	/* A table of zeros with checksums of zeros. The other table stays usable. */
	memset(disk.now + img_be(disk.now + CLUSTER + 8 + 1, 7), 0, 2 * CLUSTER);
	CU_ASSERT_EQUAL(look(&disk, IMG_LAZY, offset), -EBADMSG);
	CU_ASSERT_EQUAL(look(&disk, IMG_LAZY, 0), 0);
	CU_ASSERT_EQUAL(look(&disk, 0, 0), -EBADMSG);
	disk.file.size_bytes = img_end_bytes(img) - CLUSTER;
	CU_ASSERT_EQUAL(look(&disk, IMG_LAZY, 0), -EBADMSG);
	end();
}

static void power_fails(struct sim_file *f)
{
	for (unsigned i = 0; i < 3; i++, crashes++) {
		sim_crash(f, &crashed);
		wrong += look(&crashed, 0, 0) != 0 || look(&crashed, IMG_LAZY, 33 * GIB) != 0;
	}
}

/* Growth moves the L1 table. So does the repair after QEMU has cleared the dirty bit. */
static void changes_with_power_cuts(void)
{
	begin(IMG_QCOW2, 40 * GIB, 4);
	put(0, WRITE);
	put(33 * GIB, WRITE);
	run(img_finish);
	disk.file.size_bytes = disk.stable_size = img_end_bytes(img);
	disk.file.resize = sim_resize;
	sim_new(&crashed, disk.cap);
	disk.on_change = power_fails;
	reopen(IMG_WRITE | IMG_LAZY);
	CU_ASSERT_EQUAL(img_resize(img, 39 * GIB), -EINVAL);
	CU_ASSERT_EQUAL(img_resize(img, 65 * TIB), -EINVAL);
	CU_ASSERT_EQUAL(img_resize(img, 200 * GIB), 0);
	disk.stable[79] = disk.now[79] &= 0xfe;
	reopen(IMG_WRITE | IMG_LAZY);
	CU_ASSERT(disk.stable[79] & 1);
	put(199 * GIB, WRITE);
	run(img_finish);
	CU_ASSERT_EQUAL(look(&disk, 0, 199 * GIB), 0);
	CU_ASSERT(crashes > 50 && wrong == 0);
	sim_free(&crashed);
	end();
}

/* The gaps are those of an earlier writer, and none is large enough for a table. */
static void compaction(void)
{
	uint64_t offset;

	begin(IMG_QCOW2, GIB, 40);
	for (uint64_t at = 0; at < 36 * MIB; at += MIB)
		put(at, MIB);
	put(500 * MIB, WRITE);
	for (uint64_t at = 0; at < 36 * MIB; at += 2 * CLUSTER)
		CU_ASSERT_EQUAL(img_discard(img, at, CLUSTER), CLUSTER);
	run(img_commit);
	reopen(IMG_WRITE | IMG_LAZY);
	CU_ASSERT_TRUE(img_has_gaps(img));
	while (img_move(img, &offset))
		CU_ASSERT_FATAL(img_run(img) == 0 && sim_flush(&disk.file) == 0);
	run(img_commit);
	CU_ASSERT(!img_has_gaps(img) && img_end_bytes(img) < 19 * MIB);
	CU_ASSERT_EQUAL(look(&disk, 0, 500 * MIB), 0);
	end();
}

UNIT_MAIN("images: tables", { "the cost of an open", open_cost },
	  { "the cost of a first write", first_write_cost },
	  { "an untouched reserve", reserve_remembered }, { "damage", damage },
	  { "growth and repair, with power cuts", changes_with_power_cuts },
	  { "the table of a VHD", vhd_table }, { "compaction", compaction })
