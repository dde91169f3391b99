/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk is written, flushed, discarded and compacted at random.  After every change of its file the power
 * fails: the image must open, and each sector must be what it was at the last flush that was done,
 * or what was written since.
 * With CRASHED_IMAGES=FOLDER some of these files are kept there, for other readers (interchange-test.sh).
 */
#include "tests/unit/images/sim_file.h"
#include "tests/unit/unit.h"

#define DISK_BYTES (4u << 20)
#define SECTORS	   (DISK_BYTES / SIM_SECTOR)
#define FILE_CAP   (16u << 20)
#define KEPT_BYTES (12u << 20)
#define LATER_MAX  24u
#define KEEP_EVERY 17u

/* A sector holds its number and its version in each 16 bytes; version 0: zeros. */
struct sector {
	uint32_t flushed, now;
	uint32_t later[LATER_MAX]; /* versions since that flush */
	uint32_t n_later;
};

static struct sector sectors[SECTORS];
static uint32_t version;
static struct sim_file disk, after, parent_file;
static struct img *parent;
static enum img_format format;
static unsigned crashes, lost, moves, trims;
static char why[400];

static void sector_fill(uint8_t *out, uint64_t sector, uint32_t v)
{
	uint64_t words[2] = { v ? sector : 0, v };

	for (unsigned i = 0; i < SIM_SECTOR; i += 16)
		memcpy(out + i, words, 16);
}

static bool allowed(uint64_t i, const uint8_t *data)
{
	const struct sector *s = &sectors[i];
	uint8_t expected[SIM_SECTOR];
	uint32_t v;

	memcpy(&v, data + 8, 4);
	sector_fill(expected, i, v);
	if (memcmp(expected, data, SIM_SECTOR) != 0)
		return false;
	for (uint32_t k = 0; k < s->n_later; k++)
		if (s->later[k] == v)
			return true;
	return v == s->flushed;
}

static int disk_check(struct img *img, bool last)
{
	static uint8_t data[DISK_BYTES];
	int r = img_read(img, data, sizeof(data), 0);

	for (uint64_t i = 0; i < SECTORS && r == 0; i++) {
		bool good = allowed(i, data + i * SIM_SECTOR);

		if (last && good) {
			uint32_t v;

			memcpy(&v, data + i * SIM_SECTOR + 8, 4);
			good = v == sectors[i].now;
		}
		if (!good) {
			uint64_t seen[2];

			memcpy(seen, data + i * SIM_SECTOR, 16);
			snprintf(why, sizeof(why),
				 "sector %llu: sector %llu version %llu; flushed %u, now %u",
				 (unsigned long long)i, (unsigned long long)seen[0],
				 (unsigned long long)seen[1], sectors[i].flushed, sectors[i].now);
			r = -EILSEQ;
		}
	}
	return r;
}

static int look(struct sim_file *f, unsigned flags)
{
	struct img *img = NULL;
	int r = img_open(&f->file, format, flags, &img);

	if (r == 0 && parent)
		r = img_parent_set(img, parent);
	if (r == 0)
		r = disk_check(img, false);
	else
		snprintf(why, sizeof(why), "it does not open: %s", f->file.error);
	img_close(img);
	return r;
}

static void keep(const struct sim_file *f)
{
	static unsigned number;
	const char *folder = getenv("CRASHED_IMAGES");
	char path[512];
	FILE *out;

	if (!folder || parent || crashes % KEEP_EVERY)
		return;
	snprintf(path, sizeof(path), "%s/%u.%s", folder, number++, format == IMG_VHDX ? "vhdx" : "vhd");
	out = fopen(path, "wb");
	CU_ASSERT_FATAL(out && fwrite(f->now, f->file.size_bytes, 1, out) == 1 && fclose(out) == 0);
}

/* Reads without writing; then opens it for writing, which may itself be cut short; then reads
 * again. */
static void power_fails(struct sim_file *f)
{
	static struct sim_file again;
	struct img *img = NULL;
	int r;

	if (lost)
		return;
	crashes++;
	if (!again.now)
		sim_new(&again, FILE_CAP);
	sim_crash(f, &after);
	keep(&after);
	r = look(&after, 0);
	if (r == 0 && crashes % 4 == 0) {
		after.fail_at = 1 + sim_random(12);
		after.n_calls = 0;
		(void)img_open(&after.file, format, IMG_WRITE, &img);
		img_close(img);
		after.fail_at = 0;
		sim_crash(&after, &again);
		for (unsigned i = 0; i < after.n_changes; i++)
			free(after.changes[i].data);
		after.n_changes = 0;
		r = look(&again, crashes % 8 ? 0 : IMG_WRITE);
		for (unsigned i = 0; i < again.n_changes; i++)
			free(again.changes[i].data);
		again.n_changes = 0;
	}
	if (r < 0) {
		lost++;
		fprintf(stderr, "crash %u: %s\n", crashes, why);
	}
}

static void later_add(uint64_t i, uint32_t v)
{
	struct sector *s = &sectors[i];

	if (s->n_later < LATER_MAX)
		s->later[s->n_later++] = v;
	s->now = v;
}

static int random_write(struct img *img)
{
	uint64_t first = sim_random(SECTORS), n = 1 + sim_random(sim_random(4) ? 16 : 300);
	uint8_t *data;
	int r;

	if (n > SECTORS - first)
		n = SECTORS - first;
	for (uint64_t i = first; i < first + n; i++)
		if (sectors[i].n_later == LATER_MAX)
			return 0;
	data = malloc(n * SIM_SECTOR);
	version++;
	for (uint64_t i = 0; i < n; i++) {
		later_add(first + i, version);
		sector_fill(data + i * SIM_SECTOR, first + i, version);
	}
	r = img_write(img, data, n * SIM_SECTOR, first * SIM_SECTOR);
	free(data);
	return r;
}

static void random_discard(struct img *img)
{
	uint64_t first = sim_random(4) << 20, n,
		 len = DISK_BYTES - first < 2u << 20 ? DISK_BYTES - first : 2u << 20;

	for (uint64_t i = first / SIM_SECTOR; i < (first + len) / SIM_SECTOR; i++)
		if (sectors[i].n_later == LATER_MAX)
			return;
	n = img_discard(img, first, len);
	for (uint64_t i = first / SIM_SECTOR; i < (first + n) / SIM_SECTOR; i++)
		later_add(i, 0);
}

static int commit(struct img *img, bool last)
{
	int r;

	last ? img_finish(img) : img_commit(img);
	r = img_run(img);
	for (uint64_t i = 0; i < SECTORS && r == 0; i++) {
		sectors[i].flushed = sectors[i].now;
		sectors[i].n_later = 0;
	}
	return r;
}

static int compact(struct img *img)
{
	uint64_t offset, size = disk.file.size_bytes, end;
	int r = commit(img, false);

	for (; r == 0 && img_move(img, &offset); moves++) {
		r = img_run(img);
		if (r == 0 && sim_random(2))
			r = random_write(img);
	}
	r = r < 0 ? r : commit(img, false);
	end = (img_end_bytes(img) + (1u << 20) - 1) >> 20 << 20;
	if (r < 0 || !disk.file.resize || end >= size)
		return r;
	img_trim(img, end);
	r = img_run(img);
	r = r < 0 ? r : disk.file.resize(&disk.file, end);
	r = r < 0 ? r : disk.file.flush(&disk.file);
	power_fails(&disk);
	img_truncated(img, end);
	trims++;
	return r;
}

/* The power fails for good: what is there then is the disk from now on. */
static int go_on(void)
{
	static uint8_t data[DISK_BYTES];
	struct img *img = NULL;
	int r;

	sim_crash(&disk, &after);
	for (unsigned i = 0; i < disk.n_changes; i++)
		free(disk.changes[i].data);
	disk.n_changes = 0;
	memcpy(disk.now, after.now, FILE_CAP);
	memcpy(disk.stable, after.now, FILE_CAP);
	disk.file.size_bytes = disk.stable_size = after.file.size_bytes;
	r = img_open(&disk.file, format, 0, &img);
	if (r == 0 && parent)
		r = img_parent_set(img, parent);
	r = r < 0 ? r : img_read(img, data, sizeof(data), 0);
	for (uint64_t i = 0; i < SECTORS && r == 0; i++) {
		memcpy(&sectors[i].now, data + i * SIM_SECTOR + 8, 4);
		sectors[i].flushed = sectors[i].now;
		sectors[i].n_later = 0;
	}
	img_close(img);
	return r;
}

static int session(unsigned writes, bool closed)
{
	struct img *img = NULL;
	int r = img_open(&disk.file, format, IMG_WRITE, &img);

	if (r == 0 && parent)
		r = img_parent_set(img, parent);
	for (unsigned i = 0; i < writes && r == 0 && !lost; i++) {
		uint64_t what = sim_random(10);

		if (what < 7)
			r = random_write(img);
		else if (what < 8)
			random_discard(img);
		else
			r = commit(img, false);
		if (what == 7 && format != IMG_VHD && sim_random(2))
			r = compact(img);
	}
	r = r < 0 ? r : disk_check(img, true);
	if (closed)
		r = r < 0 ? r : commit(img, true);
	if (r < 0 && !lost)
		fprintf(stderr, "%s %s\n", disk.file.error, why);
	img_close(img);
	return r < 0 || closed ? r : go_on();
}

/* keeps_size: a file that was made as large as the image may become, as on a volume. */
static void run(enum img_format f, enum img_kind kind, bool keeps_size, unsigned sessions)
{
	struct img_make make = { .format = f,
				 .kind = kind,
				 .size_bytes = DISK_BYTES,
				 .block_bytes = f == IMG_VHDX ? 1u << 20 : 512u << 10 };

	format = f;
	memset(sectors, 0, sizeof(sectors));
	lost = crashes = 0;
	sim_new(&disk, FILE_CAP);
	sim_new(&after, FILE_CAP);
	if (keeps_size) {
		disk.file.resize = after.file.resize = NULL;
		disk.file.size_bytes = disk.stable_size = KEPT_BYTES;
	}
	if (kind == IMG_DIFFERENCING) {
		make.parent = img_facts(parent);
		make.parent_name = "p";
		for (uint64_t i = 0; i < SECTORS; i++)
			sectors[i].flushed = sectors[i].now = 1;
	}
	CU_ASSERT_EQUAL(img_create(&disk.file, &make), 0);
	disk.on_change = power_fails;
	for (unsigned i = 0; i < sessions; i++)
		CU_ASSERT_EQUAL(session(i % 2 ? 45 : 4 + (unsigned)sim_random(10), i % 2), 0);
	CU_ASSERT_EQUAL(lost, 0);
	CU_ASSERT(crashes > 30);
	sim_free(&disk);
	sim_free(&after);
}

static void parent_make(enum img_format f)
{
	struct img_make make = { .format = f, .kind = IMG_DYNAMIC, .size_bytes = DISK_BYTES };
	uint8_t *data = malloc(DISK_BYTES);

	version = 1;
	for (uint64_t i = 0; i < SECTORS; i++)
		sector_fill(data + i * SIM_SECTOR, i, 1);
	sim_new(&parent_file, FILE_CAP);
	CU_ASSERT_EQUAL_FATAL(img_create(&parent_file.file, &make), 0);
	CU_ASSERT_EQUAL_FATAL(img_open(&parent_file.file, f, IMG_WRITE, &parent), 0);
	CU_ASSERT_EQUAL(img_write(parent, data, DISK_BYTES, 0), 0);
	img_finish(parent);
	CU_ASSERT_EQUAL(img_run(parent), 0);
	free(data);
}

static void parent_end(void)
{
	img_close(parent);
	parent = NULL;
	sim_free(&parent_file);
}

static void vhdx_dynamic(void)
{
	run(IMG_VHDX, IMG_DYNAMIC, false, 4);
	run(IMG_VHDX, IMG_DYNAMIC, true, 4);
	CU_ASSERT(moves > 0 && trims > 0);
}

static void vhdx_fixed(void)
{
	run(IMG_VHDX, IMG_FIXED, false, 2);
}

static void vhdx_differencing(void)
{
	parent_make(IMG_VHDX);
	run(IMG_VHDX, IMG_DIFFERENCING, false, 4);
	parent_end();
}

static void qcow2_overlay(void)
{
	moves = 0;
	parent_make(IMG_VHDX);
	run(IMG_QCOW2, IMG_DIFFERENCING, false, 3);
	CU_ASSERT(moves > 0);
	parent_end();
}

static void vhd_dynamic(void)
{
	run(IMG_VHD, IMG_DYNAMIC, false, 4);
	run(IMG_VHD, IMG_DYNAMIC, true, 4);
}

static void vhd_fixed(void)
{
	run(IMG_VHD, IMG_FIXED, false, 2);
}

static void vhd_differencing(void)
{
	parent_make(IMG_VHD);
	run(IMG_VHD, IMG_DIFFERENCING, false, 4);
	parent_end();
}

UNIT_MAIN("images: power failures", { "vhdx dynamic", vhdx_dynamic }, { "vhdx fixed", vhdx_fixed },
	  { "vhdx differencing", vhdx_differencing }, { "qcow2 overlay", qcow2_overlay }, { "vhd dynamic", vhd_dynamic },
	  { "vhd fixed", vhd_fixed }, { "vhd differencing", vhd_differencing })
