/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See compare.h. The sets have one block for each unit, which takes 512 KiB for each TiB. */
#include "protect/jobs/compare.h"

#define UNIT_BYTES (256ul << 10)

static void units_add(struct pr_ranges *set, const struct pr_sync_disk *d, uint64_t offset,
		      uint64_t len_bytes)
{
	const uint64_t first = offset / UNIT_BYTES;
	uint64_t end;

	if (offset >= d->size || !len_bytes)
		return;
	end = howmany(offset + MIN(len_bytes, d->size - offset), UNIT_BYTES);
	pr_ranges_add(set, d->key, first * PR_BLOCK, (end - first) * PR_BLOCK);
}

void pr_compare_begin(struct pr_compare *c, struct pr_sync *sync)
{
	/* Without a position, the sync reads all that earlier attempts have not read. */
	c->judges = sync->position.epoch != 0;
	for (unsigned i = 0; c->judges && i < sync->n_disks; i++)
		pr_ranges_add(&sync->todo, sync->disks[i].key, 0, sync->disks[i].size);
}

void pr_compare_hear(struct pr_compare *c, const struct pr_sync *sync,
		     const struct cl_record *record)
{
	const struct pr_sync_disk *d = sync->disks;
	struct cl_reader r;

	c->judges &= sync->position.epoch != 0; /* the first cut may show the position to be void */
	if (!c->judges)
		return;
	while (d < sync->disks + sync->n_disks && d->key != record->disk)
		d++;
	if (d == sync->disks + sync->n_disks)
		return;
	if (record->kind == CL_RECORD_WRITE || record->kind == CL_RECORD_DISCARD)
		units_add(&c->announced, d, record->offset, record->len);
	if (record->kind != CL_RECORD_CHANGES)
		return;
	for (cl_reader_init(&r, record->payload, record->payload_bytes); cl_reader_left(&r);) {
		const uint64_t offset = cl_read_u64(&r), len = cl_read_u64(&r);

		units_add(&c->announced, d, offset, len);
	}
}

void pr_compare_differs(struct pr_compare *c, const struct pr_sync *sync, size_t disk,
			uint64_t offset, uint64_t len_bytes)
{
	if (c->judges && !sync->disks[disk].constant) /* no map covers a read-only disk */
		units_add(&c->differing, &sync->disks[disk], offset, len_bytes);
}

uint64_t pr_compare_end(struct pr_compare *c)
{
	struct cl_record run;
	uint64_t missed = 0;

	while (c->judges && pr_ranges_take(&c->differing, &run))
		for (uint64_t at = run.offset; at < run.offset + run.len; at += PR_BLOCK)
			missed += !pr_ranges_meet(&c->announced, run.disk, at, 1);
	pr_ranges_clear(&c->announced);
	pr_ranges_clear(&c->differing);
	return missed * UNIT_BYTES;
}
