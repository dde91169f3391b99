/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See patches.h. */
#include "protect/engine/patches.h"

#include <search.h>

#define SECTOR_BYTES 512ul

/* The written sectors of one chunk. */
struct pr_patch {
	size_t disk;
	uint64_t offset;
	size_t written_bytes, memory_bytes;
	TAILQ_ENTRY(pr_patch) list;
	struct block {
		uint8_t *data;	 /* NULL: the written sectors are zeros */
		uint8_t written; /* a bit for each sector */
	} blocks[];
};

static int by_place(const void *left, const void *right)
{
	const struct pr_patch *a = left, *b = right;

	if (a->disk != b->disk)
		return a->disk < b->disk ? -1 : 1;
	return (a->offset > b->offset) - (a->offset < b->offset);
}

static struct pr_patch *patch_find(const struct pr_patches *p, size_t disk, uint64_t offset)
{
	const struct pr_patch key = { .disk = disk, .offset = offset };
	struct pr_patch **found = tfind(&key, &p->tree, by_place);

	return found ? *found : NULL;
}

/* Finds or adds the patch, and makes it the newest. */
static struct pr_patch *patch_get(struct pr_patches *p, size_t disk, uint64_t offset)
{
	struct pr_patch *patch = patch_find(p, disk, offset);
	const size_t bytes = sizeof(*patch) + p->sync->grain / PR_BLOCK * sizeof(struct block);

	if (!p->tree)
		TAILQ_INIT(&p->by_age);
	if (patch) {
		TAILQ_REMOVE(&p->by_age, patch, list);
	} else {
		patch = pr_alloc(bytes);
		*patch = (struct pr_patch){ .disk = disk, .offset = offset, .memory_bytes = bytes };
		p->bytes += bytes;
		if (!tsearch(patch, &p->tree, by_place))
			abort();
	}
	TAILQ_INSERT_TAIL(&p->by_age, patch, list);
	return patch;
}

static void patch_drop(struct pr_patches *p, struct pr_patch *patch)
{
	if (!patch)
		return;
	TAILQ_REMOVE(&p->by_age, patch, list);
	tdelete(patch, &p->tree, by_place);
	for (size_t i = 0; i < p->sync->grain / PR_BLOCK; i++)
		free(patch->blocks[i].data);
	p->bytes -= patch->memory_bytes;
	free(patch);
}

void pr_patches_clear(struct pr_patches *p)
{
	while (p->tree)
		patch_drop(p, TAILQ_FIRST(&p->by_age));
}

static uint8_t sector_bit(size_t at)
{
	return (uint8_t)(1u << at % PR_BLOCK / SECTOR_BYTES);
}

/* at: in the chunk. data NULL: zeros. */
static void sector_put(struct pr_patches *p, struct pr_patch *patch, size_t at, const uint8_t *data)
{
	struct block *block = &patch->blocks[at / PR_BLOCK];

	if (data && !block->data) {
		block->data = pr_alloc(PR_BLOCK);
		patch->memory_bytes += PR_BLOCK;
		p->bytes += PR_BLOCK;
	}
	if (block->data)
		memcpy(block->data + at % PR_BLOCK, data ? data : pr_zeros, SECTOR_BYTES);
	if (!(block->written & sector_bit(at)) || CL_MUTANT(791))
		patch->written_bytes += SECTOR_BYTES;
	block->written |= sector_bit(at);
}

static int oldest_apply(struct pr_patches *p)
{
	static uint8_t chunk[CL_RECORD_MAX];
	struct pr_patch *patch = TAILQ_FIRST(&p->by_age);
	const size_t len = MIN(p->sync->grain, p->sync->disks[patch->disk].size - patch->offset);
	int rc = patch->written_bytes < len ? p->read(patch->disk, patch->offset, chunk, len) : 0;

	for (size_t at = 0; at < len; at += SECTOR_BYTES) {
		const struct block *block = &patch->blocks[at / PR_BLOCK];

		if (block->written & sector_bit(at))
			memcpy(chunk + at, block->data ? block->data + at % PR_BLOCK : pr_zeros,
			       SECTOR_BYTES);
	}
	rc = rc < 0 ? rc : p->write(patch->disk, patch->offset, chunk, len);
	patch_drop(p, patch);
	return rc;
}

int pr_patches_apply(struct pr_patches *p)
{
	int rc = 0;

	while (rc == 0 && p->tree)
		rc = oldest_apply(p);
	return rc;
}

static int stream_give_up(struct pr_patches *p)
{
	pr_patches_clear(p);
	if (CL_MUTANT(792))
		return 0;
	return pr_sync_from_feed(p->sync, &(struct cl_record){ .kind = CL_RECORD_LOST });
}

static int limit_keep(struct pr_patches *p, bool freezing)
{
	const struct pr_sync *s = p->sync;
	const bool last_pass = freezing || (s->throttle_after && s->passes >= s->throttle_after);
	int rc = 0;

	while (rc == 0 && p->bytes > p->limit_bytes * (freezing ? 2 : 1))
		rc = last_pass ? oldest_apply(p) : stream_give_up(p);
	return rc == -EBADMSG ? stream_give_up(p) : rc;
}

static void write_keep(struct pr_patches *p, size_t disk, const struct cl_record *write)
{
	const struct pr_sync *s = p->sync;
	const uint64_t end = write->offset + write->len;
	const uint8_t *data = write->payload;

	for (uint64_t chunk = write->offset - write->offset % s->grain; chunk < end;
	     chunk += s->grain) {
		struct pr_patch *patch;

		/* A read that has not been requested yet will see this write. */
		if (s->phase < PR_SYNC_STREAM &&
		    (pr_ranges_meet(&s->todo, write->disk, chunk, 1) || CL_MUTANT(793)))
			continue;
		patch = patch_get(p, disk, chunk);
		for (uint64_t at = MAX(chunk, write->offset); at < MIN(chunk + s->grain, end);
		     at += SECTOR_BYTES)
			sector_put(p, patch, at - chunk, data ? data + (at - write->offset) : NULL);
	}
}

int pr_patches_take(struct pr_patches *p, size_t disk, const struct cl_record *record,
		    bool freezing)
{
	if (record->kind == CL_RECORD_READ) {
		/* The read has the earlier writes, and those that the feed has lost. */
		for (uint64_t at = 0; at < record->len && !CL_MUTANT(794); at += p->sync->grain)
			patch_drop(p, patch_find(p, disk, record->offset + at));
		return p->write(disk, record->offset, record->payload, record->len);
	}
	if (!p->sync->streams)
		return 0;
	write_keep(p, disk, record);
	return limit_keep(p, freezing);
}
