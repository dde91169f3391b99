/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An incomplete VHDX is filled, written and completed, with a power cut before each flush. A block
 * is then absent or correct, and a flushed write is never lost. The last block is a short one.
 */
#include <errno.h>

#include "tests/sim/images/file.h"
#include "tests/sim/images/world.h"

#define BLOCK	     (1ul << 20)
#define BLOCKS	     2u
#define LAST_BYTES   (8ul * SECTOR)
#define BACKUP_STAMP 1u /* the guest's stamps count up from there */

static struct {
	const char *violation;
	struct image_sim_counts *counts;
	int (*flush)(struct img_file *f);
	bool filled[BLOCKS];
	uint32_t written[BLOCKS], flushed[BLOCKS]; /* the stamps of each block's first sector */
} w;

static void need(bool condition, const char *otherwise)
{
	if (!condition && !w.violation)
		w.violation = otherwise;
}

static void block_check(const struct img *img, unsigned block)
{
	uint32_t first, second;
	struct img_extent e;

	img_map(img, block * BLOCK, LAST_BYTES, &e);
	if (e.where != IMG_HERE) {
		need(e.where == IMG_PARENT, "a block of the backup reads as zeros");
		need(!w.flushed[block], "a flushed write is lost");
		return;
	}
	first = file_stamp_get(&crashed_file, e.file_offset_bytes);
	second = file_stamp_get(&crashed_file, e.file_offset_bytes + SECTOR);
	need(first && second == BACKUP_STAMP, "a block is present without the backup's data");
	need(first >= w.flushed[block] && first <= w.written[block], "a flushed write is lost");
}

static int flush_with_cut(struct img_file *f)
{
	struct img *img = NULL;

	w.counts->crashes++;
	file_crash_begin();
	need(img_open(&crashed_file, IMG_VHDX, IMG_INCOMPLETE, &img) == 0,
	     "the image does not open");
	for (unsigned block = 0; img && block < BLOCKS; block++)
		block_check(img, block);
	img_close(img);
	file_crash_end(false);
	return w.flush(f);
}

/* The first write of a block is the copy from the backup. */
static void block_write(struct img *img, unsigned block)
{
	static uint32_t data[BLOCK / sizeof(uint32_t)];
	const size_t len = w.filled[block] ? SECTOR : block + 1 == BLOCKS ? LAST_BYTES : BLOCK;

	data[0] = ++w.written[block];
	data[SECTOR / sizeof(*data)] = BACKUP_STAMP;
	need(img_write(img, data, len, block * BLOCK) == 0, "a write fails");
	w.filled[block] = true;
	w.counts->writes++;
}

static void restore_run(struct img *img)
{
	int r = -ENODATA;

	while (r == -ENODATA && !w.violation) {
		block_write(img, (unsigned)draw(BLOCKS));
		if (draw(2)) {
			r = img_complete(img);
			continue;
		}
		img_commit(img);
		need(img_run(img) == 0, "a commit fails");
		memcpy(w.flushed, w.written, sizeof(w.flushed));
		w.counts->commits++;
	}
	need(r == 0, "the image cannot be completed");
}

const char *incomplete_sim_run(unsigned long seed, struct image_sim_counts *counts)
{
	static const struct img_facts backup;
	const struct img_make make = { .format = IMG_VHDX,
				       .kind = IMG_DIFFERENCING,
				       .size_bytes = (BLOCKS - 1) * BLOCK + LAST_BYTES,
				       .block_bytes = BLOCK,
				       .zeroed = true,
				       .parent = &backup,
				       .parent_name = IMG_PARENT_BACKUP };
	struct img *img = NULL;

	memset(&w, 0, sizeof(w));
	w.counts = counts;
	w.flush = live_file.flush;
	file_reset(seed);
	if (img_create(&live_file, &make) < 0 ||
	    img_open(&live_file, IMG_ANY, 0, &img) != -ENODATA ||
	    img_open(&live_file, IMG_VHDX, IMG_WRITE | IMG_INCOMPLETE, &img) < 0)
		return "an incomplete image must open only on request";
	live_file.flush = flush_with_cut;
	restore_run(img);
	live_file.flush = w.flush;
	img_close(img);
	img = NULL;
	need(img_open(&live_file, IMG_ANY, 0, &img) == 0 && img_facts(img)->kind == IMG_DYNAMIC,
	     "the completed image is no dynamic VHDX");
	img_close(img);
	return w.violation;
}
