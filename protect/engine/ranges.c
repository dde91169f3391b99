/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See ranges.h. */
#include "protect/engine/ranges.h"

#define LEAF_BLOCKS 32768u
#define LEAF_BYTES  (LEAF_BLOCKS / 8)

struct leaf {
	uint64_t *bits; /* NULL: count says whether it is empty or full */
	uint32_t count;
};

struct pr_ranges_disk {
	struct pr_ranges_disk *next;
	uint32_t key;
	uint64_t first; /* no block before it is in the set */
	size_t n_leaves;
	struct leaf *leaves;
};

static struct pr_ranges_disk *disk_get(struct pr_ranges *r, uint32_t key, size_t n_leaves)
{
	struct pr_ranges_disk **at = &r->disks, *d;

	while (*at && (*at)->key < key)
		at = &(*at)->next;
	if (!*at || (*at)->key != key) {
		d = pr_alloc(sizeof(*d));
		*d = (struct pr_ranges_disk){ .next = *at, .key = key };
		*at = d;
	}
	d = *at;
	if (!d->leaves || d->n_leaves < n_leaves) {
		struct leaf *leaves = pr_alloc(2 * n_leaves * sizeof(*leaves));

		if (d->leaves)
			memcpy(leaves, d->leaves, d->n_leaves * sizeof(*leaves));
		free(d->leaves);
		d->leaves = leaves;
		d->n_leaves = 2 * n_leaves;
	}
	return d;
}

/* The bits from this block to the end of its word. */
static uint64_t bits_from(const struct pr_ranges_disk *d, uint64_t block)
{
	const struct leaf *l =
		block / LEAF_BLOCKS < d->n_leaves ? &d->leaves[block / LEAF_BLOCKS] : NULL;

	return !l || !l->count ? 0 : l->bits ? l->bits[block % LEAF_BLOCKS / 64] >> block % 64 : 1;
}

/* One block, or the 64 blocks of a word. change: what that adds to the count. */
static void flip(struct pr_ranges *r, struct pr_ranges_disk *d, uint64_t block, int change)
{
	struct leaf *l = &d->leaves[block / LEAF_BLOCKS];

	if (!l->bits)
		l->bits = memset(pr_alloc(LEAF_BYTES), l->count ? 0xff : 0, LEAF_BYTES);
	l->bits[block % LEAF_BLOCKS / 64] ^= abs(change) == 64 ? UINT64_MAX : 1ull << block % 64;
	l->count += (uint32_t)change;
	r->blocks += (uint64_t)change;
	if (l->count % LEAF_BLOCKS == 0)
		free(cl_steal_ptr(l->bits));
}

void pr_ranges_add(struct pr_ranges *r, uint32_t key, uint64_t offset, uint64_t len)
{
	const uint64_t end = howmany(offset + len, PR_BLOCK);
	struct pr_ranges_disk *d = disk_get(r, key, end / LEAF_BLOCKS + 1);

	d->first = MIN(d->first, offset / PR_BLOCK);
	for (uint64_t block = offset / PR_BLOCK; len && block < end; block++) {
		struct leaf *l = &d->leaves[block / LEAF_BLOCKS];

		if (block % LEAF_BLOCKS == 0 && end - block >= LEAF_BLOCKS) {
			r->blocks += LEAF_BLOCKS - l->count;
			l->count = LEAF_BLOCKS;
			free(cl_steal_ptr(l->bits));
			block += LEAF_BLOCKS - 1;
		} else if (!(bits_from(d, block) & 1)) {
			flip(r, d, block, 1);
		}
	}
}

bool pr_ranges_meet(const struct pr_ranges *r, uint32_t key, uint64_t offset, uint64_t len)
{
	for (const struct pr_ranges_disk *d = r->disks; d; d = d->next)
		for (uint64_t block = offset / PR_BLOCK;
		     d->key == key && block * PR_BLOCK < offset + len; block++)
			if (bits_from(d, block) & 1)
				return true;
	return false;
}

bool pr_ranges_take(struct pr_ranges *r, struct cl_record *ret_range)
{
	for (struct pr_ranges_disk *d = r->disks; d && r->blocks; d = d->next) {
		while (d->first / LEAF_BLOCKS < d->n_leaves && !bits_from(d, d->first))
			d->first =
				(d->first |
				 (d->leaves[d->first / LEAF_BLOCKS].count ? 63 : LEAF_BLOCKS - 1)) +
				1;
		if (!bits_from(d, d->first))
			continue;
		d->first += (unsigned)__builtin_ctzll(bits_from(d, d->first));
		*ret_range = (struct cl_record){ .disk = d->key, .offset = d->first * PR_BLOCK };
		do {
			const bool word = bits_from(d, d->first) == UINT64_MAX &&
					  CL_RECORD_MAX >= 64 * PR_BLOCK;
			const unsigned blocks = word ? 64 : 1;

			flip(r, d, d->first, -(int)blocks);
			d->first += blocks;
			ret_range->len += blocks * PR_BLOCK;
		} while (bits_from(d, d->first) & 1 && d->first % (CL_RECORD_MAX / PR_BLOCK));
		return true;
	}
	return false;
}

uint64_t pr_ranges_claim(struct pr_ranges *r, uint32_t key, uint64_t *at, uint64_t end)
{
	uint64_t len = 0;

	while (*at < end && pr_ranges_meet(r, key, *at, 1))
		*at += PR_BLOCK;
	while (*at + len < end && len < CL_RECORD_MAX && !pr_ranges_meet(r, key, *at + len, 1))
		len = MIN(len + PR_BLOCK, end - *at);
	pr_ranges_add(r, key, *at, len);
	return len;
}

void pr_ranges_move(struct pr_ranges *to, struct pr_ranges *from)
{
	const struct pr_ranges other = *to;
	struct cl_record range;

	if (to->blocks < from->blocks) {
		*to = *from;
		*from = other;
	}
	while (pr_ranges_take(from, &range))
		pr_ranges_add(to, range.disk, range.offset, range.len);
}

void pr_ranges_clear(struct pr_ranges *r)
{
	for (struct pr_ranges_disk *d = r->disks, *next; d; d = next) {
		next = d->next;
		for (size_t i = 0; i < d->n_leaves; i++)
			free(d->leaves[i].bits);
		free(d->leaves);
		free(d);
	}
	*r = (struct pr_ranges){ 0 };
}
