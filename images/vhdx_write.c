/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes a VHDX.  What is written, in this order:
 *
 *   a block gets a place     the file grows; zeros or the parent's data where it is not new; then
 * the table in memory names it. commit                   flush: data, length, and what the last
 * commit applied log: the changed pages of the table, as one entry that is a sequence of its own
 *                            flush: from here on a crash applies the entry
 *                            the pages, in place
 *   finish                   flush; both headers say that there is no log.
 *
 * The log has two halves, used in turn: while one entry is written, the last one stays whole.  A
 * block is never there in part after a write: the rest comes from the parent first, so no map of
 * sectors is ever written.
 */
#include "images/vhdx_int.h"

#include <errno.h>

#include "common/cl_types.h"

void vhdx_header_encode(const struct vhdx_header *h, uint8_t out[VHDX_SECTOR])
{
	memset(out, 0, VHDX_SECTOR);
	memcpy(out, "head", 4);
	img_le_put(out + 8, 8, h->sequence);
	memcpy(out + 16, h->file_write, 16);
	memcpy(out + 32, h->data_write, 16);
	memcpy(out + 48, h->log, 16);
	img_le_put(out + 66, 2, 1);
	img_le_put(out + 68, 4, h->log_bytes);
	img_le_put(out + 72, 8, h->log_offset);
	img_le_put(out + 4, 4, cl_crc32c(0, out, VHDX_SECTOR));
}

/* The next header, and where it belongs. */
static uint64_t header_next(struct vhdx *v, uint8_t out[VHDX_SECTOR])
{
	v->header.sequence++;
	v->slot = !v->slot;
	vhdx_header_encode(&v->header, out);
	return VHDX_HEADER_OFFSET * (1ull + v->slot);
}

int vhdx_header_write(struct vhdx *v)
{
	uint8_t bytes[VHDX_SECTOR];
	uint64_t offset = header_next(v, bytes);
	int r = img_file_write(v->img.file, bytes, sizeof(bytes), offset, "header");

	return r < 0 ? r : img_file_flush(v->img.file);
}

static int change_apply(void *arg, const uint8_t *data, uint64_t len_bytes, uint64_t offset_bytes)
{
	struct img_file *f = arg;

	if (offset_bytes > f->size_bytes || len_bytes > f->size_bytes - offset_bytes)
		return img_say(f, EBADMSG, "a log entry at offset %llu exceeds the file size %llu",
			       (unsigned long long)offset_bytes, (unsigned long long)f->size_bytes);
	return data ? f->write(f, data, len_bytes, offset_bytes)
		    : f->zero(f, len_bytes, offset_bytes);
}

static int log_apply(struct vhdx *v, const struct vhdx_log *log)
{
	struct img_file *f = v->img.file;
	int r = 0;

	if (f->size_bytes < log->last_offset)
		r = img_file_resize(f, log->last_offset);
	r = r < 0 ? r : vhdx_log_each(log, change_apply, f);
	return r < 0 ? r : img_file_flush(f);
}

static uint32_t reserve_crc(const struct vhdx_header *h)
{
	return cl_crc32c(0x52535256, h->file_write, 12);
}

/*
 * The note is part of the FileWriteGuid, which every program replaces before its first write ([MS-VHDX] 2.2.2).  So the note is
 * gone as soon as it could be wrong, also after Hyper-V, QEMU or an older release has had the file.
 */
void vhdx_reserve_note(struct vhdx_header *h, uint64_t fresh)
{
	img_le_put(h->file_write + 8, 4, img_min(fresh, UINT32_MAX));
	img_le_put(h->file_write + 12, 4, reserve_crc(h));
}

static uint64_t reserve_noted(const struct vhdx_header *h)
{
	return img_le(h->file_write + 12, 4) == reserve_crc(h) ? img_le(h->file_write + 8, 4) : UINT64_MAX;
}

/*
 * Behind the last structure may be what a crash left there: cut off, so that the file's new space
 * reads as zeros.  A file that cannot be cut has old bytes up to its end, or up to the noted reserve.
 */
static int end_set(struct vhdx *v, uint64_t noted)
{
	struct img_file *f = v->img.file;
	uint64_t end = v->space.end, last = vhdx_entry(v, v->n_blocks - 1);
	uint64_t units = v->img.facts.block_bytes / IMG_MIB, last_end = (last >> 20) + units;
	int r = 0;

	if (!v->img.space) /* the last structure is not known */
		end = (f->size_bytes + IMG_MIB - 1) / IMG_MIB;
	/* A last block that was cut becomes whole. */
	if ((last & 7) >= VHDX_PRESENT && last_end > end)
		end = last_end;
	v->fresh = img_min(noted, (f->size_bytes + IMG_MIB - 1) / IMG_MIB);
	if (f->resize && (v->img.facts.kind != IMG_FIXED || f->size_bytes < end * IMG_MIB))
		r = f->resize(f, end * IMG_MIB);
	if (r < 0)
		return r;
	if (f->size_bytes == end * IMG_MIB)
		v->fresh = img_min(v->fresh, end);
	if (v->img.flags & IMG_UNZEROED)
		v->fresh = UINT64_MAX;
	v->space.n = img_min(v->space.n, f->size_bytes / IMG_MIB);
	r = img_space_grow(&v->space, f->size_bytes / IMG_MIB);
	if (r == 0 && (last & 7) >= VHDX_PRESENT)
		img_space_cover(&v->space, last >> 20, units);
	/* The log says how long the file surely is. */
	return r < 0 ? r : img_file_flush(f);
}

/* An empty log has one entry without a change. */
static int log_begin(struct vhdx *v)
{
	struct img_file *f = v->img.file;
	size_t len;
	int r;

	f->random(v->header.log, 16);
	v->log_sequence = 1;
	v->log_half = 0;
	len = vhdx_log_entry(v->entry, &v->header, 0, v->log_sequence, 0, NULL, NULL, f->size_bytes,
			     f->size_bytes);
	r = img_file_write(f, v->entry, len, v->header.log_offset, "log");
	r = r < 0 ? r : img_file_flush(f);
	r = r < 0 ? r : vhdx_header_write(v);
	return r < 0 ? r : vhdx_header_write(v);
}

int vhdx_session_open(struct vhdx *v)
{
	const uint64_t noted = reserve_noted(&v->header);
	struct img_file *f = v->img.file;
	int r;

	v->images = img_alloc(f, VHDX_PAGES_MAX, VHDX_SECTOR);
	v->entry = img_alloc(f, VHDX_PAGES_MAX + 1, VHDX_SECTOR);
	v->copy.buf =
		v->img.facts.kind == IMG_DIFFERENCING ? img_alloc(f, 1, IMG_COPY_BYTES) : NULL;
	if (!v->images || !v->entry || (!v->copy.buf && v->img.facts.kind == IMG_DIFFERENCING))
		return -ENOMEM;
	if (!IMG_MUTANT(21))
		f->random(v->header.file_write, 16);
	if (!(v->img.flags & IMG_SAME))
		f->random(v->header.data_write, 16);
	memcpy(v->img.facts.id, v->header.data_write, 16);
	r = vhdx_header_write(v);
	if (r == 0 && v->log.ring)
		r = log_apply(v, &v->log);
	f->free(v->log.ring);
	v->log.ring = NULL;
	memset(v->header.log, 0, 16);
	r = r < 0 ? r : vhdx_header_write(v);
	r = r < 0 ? r : end_set(v, noted);
	return r < 0 ? r : log_begin(v);
}

int vhdx_id_renew(struct img *img, const uint8_t id[IMG_GUID_BYTES])
{
	struct vhdx *v = (struct vhdx *)img;
	int r;

	memcpy(v->header.data_write, id, IMG_GUID_BYTES);
	memcpy(img->facts.id, id, IMG_GUID_BYTES);
	r = vhdx_header_write(v);
	return r < 0 ? r : vhdx_header_write(v);
}

void vhdx_fill(struct img *img, uint64_t offset_bytes)
{
	struct vhdx *v = (struct vhdx *)img;

	v->block = offset_bytes / img->facts.block_bytes;
	v->phase = VHDX_FILL_SPACE;
}

void vhdx_commit(struct img *img, bool finish)
{
	struct vhdx *v = (struct vhdx *)img;

	img->changed = false;
	v->finishing = finish;
	v->page = 0;
	v->phase = VHDX_COMMIT_BEGIN;
	img_space_commit_begin(&v->space);
}

static void step(struct img_step *s, enum img_step_kind kind, void *data, uint64_t len_bytes,
		 uint64_t offset_bytes)
{
	*s = (struct img_step){ kind, data, offset_bytes, len_bytes };
}

/* Its own place, if the table still has one, else a free one, else one behind the end. */
static uint64_t place_find(struct vhdx *v, uint64_t block)
{
	const uint64_t e = vhdx_entry(v, block);

	if ((e & 7) && (e & 7) != VHDX_ZERO && e >> 20)
		return e >> 20;
	return img_space_find(&v->space, v->img.facts.block_bytes / IMG_MIB);
}

static uint64_t place_end_bytes(const struct vhdx *v, uint64_t place)
{
	return place * IMG_MIB + v->img.facts.block_bytes;
}

static bool needs_parent(const struct vhdx *v, uint64_t block)
{
	const uint64_t state = vhdx_entry(v, block) & 7;

	return state == VHDX_PARTIAL || (state == VHDX_ABSENT && v->img.facts.kind == IMG_DIFFERENCING);
}

static int place_take(struct vhdx *v, uint64_t place)
{
	const uint64_t units = v->img.facts.block_bytes / IMG_MIB;
	const int r = img_space_grow(&v->space, v->img.file->size_bytes / IMG_MIB);

	if (r < 0)
		return r;
	img_space_cover(&v->space, place, units);
	if (v->fresh < place + units)
		v->fresh = place + units;
	return 0;
}

static void place_set(struct vhdx *v, uint64_t block, uint64_t place)
{
	if ((vhdx_entry(v, block) & 7) < VHDX_PRESENT)
		v->img.facts.blocks_here++;
	vhdx_entry_set(v, block, place << 20 | VHDX_PRESENT);
}

/* An untouched place reads as zeros, like the block before.  So the table may name it before the write has ended. */
int vhdx_claim(struct img *img, uint64_t offset_bytes, uint64_t len_bytes, struct img_extent *ret_extent)
{
	struct vhdx *v = (struct vhdx *)img;
	const uint64_t block = offset_bytes / img->facts.block_bytes, place = place_find(v, block);
	const bool filling = v->phase != VHDX_IDLE && v->phase <= VHDX_FILL_END && v->block == block;
	int r;

	if (v->failed || (filling && !IMG_MUTANT(22)) || needs_parent(v, block) || (place < v->fresh && !IMG_MUTANT(23)) ||
	    place_end_bytes(v, place) > img->file->size_bytes)
		return -EAGAIN;
	r = place_take(v, place);
	if (r < 0)
		return r;
	place_set(v, block, place);
	vhdx_map(img, offset_bytes, len_bytes, ret_extent);
	return 0;
}

/* Runs again after a resize, because a claim may have taken the place meanwhile. */
static int fill_begin(struct vhdx *v, struct img_step *s)
{
	const uint64_t block_bytes = v->img.facts.block_bytes;
	struct img_range *covered = &v->img.covered;
	bool is_ready;
	int r;

	v->place = place_find(v, v->block);
	if (place_end_bytes(v, v->place) > v->img.file->size_bytes) {
		step(s, IMG_STEP_RESIZE, NULL, 0, place_end_bytes(v, v->place));
		return 0;
	}
	is_ready = v->place >= v->fresh || (vhdx_entry(v, v->block) & 7) == VHDX_PRESENT;
	r = place_take(v, v->place);
	if (r < 0)
		return r;
	covered->offset_bytes %= block_bytes;
	covered->len_bytes = img_min(covered->len_bytes, block_bytes - covered->offset_bytes);
	v->copy.offset_bytes = v->block * block_bytes;
	v->copy.len_bytes = vhdx_block_bytes(v, v->block);
	v->copy.file_offset_bytes = v->place * IMG_MIB;
	v->copy.done_bytes = v->copy.piece_bytes = 0;
	if (needs_parent(v, v->block))
		v->phase = !covered->offset_bytes && covered->len_bytes >= v->copy.len_bytes ? VHDX_FILL_DATA : VHDX_FILL_COPY;
	else
		v->phase = is_ready ? VHDX_FILL_END : VHDX_FILL_HEAD;
	return 0;
}

/* A place with old data: zeros, the write, and zeros again.  The table names the place only afterwards. */
static void fill_around(struct vhdx *v, struct img_step *s)
{
	const struct img_range *covered = &v->img.covered;
	const uint64_t bounds[] = { 0, covered->offset_bytes, covered->offset_bytes + covered->len_bytes, v->img.facts.block_bytes };
	const uint64_t *part = &bounds[v->phase - VHDX_FILL_HEAD];

	if (part[0] < part[1] && !(IMG_MUTANT(24) && v->phase == VHDX_FILL_DATA))
		step(s, v->phase == VHDX_FILL_DATA ? IMG_STEP_DATA : IMG_STEP_ZERO, NULL, part[1] - part[0], v->place * IMG_MIB + part[0]);
	v->phase = v->phase == VHDX_FILL_TAIL ? VHDX_FILL_END : v->phase + 1;
}

/* Copies the next changed pages: what is changed from now on belongs to the next commit. */
static void pages_take(struct vhdx *v, struct img_step *s)
{
	v->n_changed = 0;
	for (; v->page < v->n_pages && v->n_changed < VHDX_PAGES_MAX; v->page++) {
		uint8_t *to = v->images + (size_t)v->n_changed * VHDX_SECTOR;

		if (!v->dirty[v->page])
			continue;
		v->dirty[v->page] = 0;
		vhdx_page_encode(v, v->page, to);
		v->pages[v->n_changed++] = v->bat_offset + v->page * VHDX_SECTOR;
	}
	v->stable_bytes = v->trim_bytes ? v->trim_bytes : v->img.file->size_bytes;
	v->phase = v->n_changed ? VHDX_COMMIT_LOG : VHDX_FINISH_FLUSHED;
	step(s, IMG_STEP_FLUSH, NULL, 0, 0);
}

uint64_t vhdx_log_compose(struct vhdx *v, size_t *ret_len_bytes)
{
	uint32_t at;

	v->log_half = !v->log_half;
	at = v->log_half * (v->header.log_bytes / 2);
	*ret_len_bytes =
		vhdx_log_entry(v->entry, &v->header, at, ++v->log_sequence, v->n_changed, v->images,
			       v->pages, v->stable_bytes, img_end_bytes(&v->img));
	return v->header.log_offset + at;
}

static void log_write(struct vhdx *v, struct img_step *s)
{
	size_t len;
	uint64_t at = vhdx_log_compose(v, &len);

	v->phase = VHDX_COMMIT_LOGGED;
	step(s, IMG_STEP_WRITE, v->entry, len, at);
}

static void page_apply(struct vhdx *v, struct img_step *s)
{
	bool more = false;

	if (v->applied < v->n_changed) {
		step(s, IMG_STEP_WRITE, v->images + (size_t)v->applied * VHDX_SECTOR, VHDX_SECTOR,
		     v->pages[v->applied]);
		v->applied++;
		return;
	}
	for (uint64_t i = v->page; i < v->n_pages && !more; i++)
		more = v->dirty[i];
	/* A finish flushes once more before it gives up the log. */
	v->phase = more || v->finishing ? VHDX_COMMIT_BEGIN : VHDX_FINISH_END;
}

static void header_step(struct vhdx *v, struct img_step *s)
{
	uint64_t offset = header_next(v, v->entry);

	step(s, IMG_STEP_WRITE, v->entry, VHDX_SECTOR, offset);
}

static int advance(struct vhdx *v, struct img_step *s)
{
	switch (v->phase) {
	case VHDX_IDLE:
		step(s, IMG_STEP_DONE, NULL, 0, 0);
		break;
	case VHDX_FILL_SPACE:
		return fill_begin(v, s);
	case VHDX_FILL_HEAD:
	case VHDX_FILL_DATA:
	case VHDX_FILL_TAIL:
		fill_around(v, s);
		break;
	case VHDX_FILL_COPY:
		if (vhdx_missing(&v->img, v->copy.offset_bytes, false, &v->load))
			step(s, IMG_STEP_LOAD, &v->load, 0, 0);
		else if (!img_copy_next(&v->img, &v->copy, s))
			v->phase = VHDX_FILL_END;
		break;
	case VHDX_MOVE:
		vhdx_move_next(v, s);
		break;
	case VHDX_FILL_END:
		place_set(v, v->block, v->place);
		v->phase = VHDX_IDLE;
		break;
	case VHDX_COMMIT_BEGIN:
		pages_take(v, s);
		break;
	case VHDX_COMMIT_LOG:
		log_write(v, s);
		break;
	case VHDX_COMMIT_LOGGED:
		v->applied = 0;
		v->phase = VHDX_COMMIT_APPLY;
		step(s, IMG_STEP_FLUSH, NULL, 0, 0);
		break;
	case VHDX_COMMIT_APPLY:
		page_apply(v, s);
		break;
	case VHDX_FINISH_FLUSHED:
		v->phase = VHDX_FINISH_END;
		if (!v->finishing)
			break;
		memset(v->header.log, 0, 16);
		vhdx_reserve_note(&v->header, v->fresh);
		v->img.flags &= ~IMG_WRITE;
		v->phase = VHDX_FINISH_HEADER;
		header_step(v, s);
		break;
	case VHDX_FINISH_HEADER:
		v->phase = VHDX_FINISH_AGAIN;
		step(s, IMG_STEP_FLUSH, NULL, 0, 0);
		break;
	case VHDX_FINISH_AGAIN:
		v->phase = VHDX_FINISH_END;
		header_step(v, s);
		break;
	case VHDX_FINISH_END:
		img_space_commit_done(&v->space);
		v->trim_bytes = 0;
		v->phase = VHDX_IDLE;
		break;
	}
	return 0;
}

static int fail(struct vhdx *v, int result)
{
	if (v->phase > VHDX_FILL_END)
		v->failed = true;
	else if (v->phase > VHDX_FILL_SPACE && (vhdx_entry(v, v->block) >> 20) != v->place)
		img_space_put_back(&v->space, v->place, v->img.facts.block_bytes / IMG_MIB);
	v->phase = VHDX_IDLE;
	return result;
}

int vhdx_next(struct img *img, int result, struct img_step *ret_step)
{
	static const enum img_step_kind none = (enum img_step_kind) - 1;
	struct vhdx *v = (struct vhdx *)img;

	if (v->failed)
		return img_say(img->file, EIO,
			       "an earlier metadata update failed; reopen the image");
	ret_step->kind = none;
	while (result == 0 && ret_step->kind == none)
		result = advance(v, ret_step);
	return result < 0 ? fail(v, result) : 0;
}

int vhdx_drop(struct img *img, uint64_t offset_bytes, uint64_t len_bytes, enum img_where to, uint64_t *ret_bytes)
{
	struct vhdx *v = (struct vhdx *)img;
	const uint64_t block = offset_bytes / img->facts.block_bytes, e = vhdx_entry(v, block);

	if ((e & 7) >= VHDX_PRESENT) {
		img_space_give_up(&v->space, e >> 20, img->facts.block_bytes / IMG_MIB);
		img->facts.blocks_here--;
	}
	if (to == IMG_PARENT && e != VHDX_ABSENT)
		vhdx_entry_set(v, block, VHDX_ABSENT);
	/* A place that an unmapped block keeps stays its own. */
	if (to == IMG_ZERO && ((e & 7) >= VHDX_PRESENT || needs_parent(v, block)))
		vhdx_entry_set(v, block, VHDX_ZERO);
	*ret_bytes = vhdx_block_bytes(v, block);
	return 0;
}
