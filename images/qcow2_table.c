/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The tables of a qcow2 image. An L2 table is kept as runs, so its memory depends on what was
 * written and not on the range that it describes.
 *
 * Each sector of an overlay's tables has two checksums, and must match one of them. A page is thus
 * validated when it is read, and an open need not read them all.
 */
#include <errno.h>

#include "common/cl_types.h"
#include "common/track/record.h"
#include "images/qcow2_int.h"

#define L2_ZERO	    1ull
#define OLD_SUMS_AT (QCOW2_SECTORS * 4)
#define TAG_AT	    (QCOW2_SECTORS * 8)

/* The keys of L2 tables are odd, and those of L1 pages even. */
static uint64_t table_key(uint64_t table)
{
	return table * 2 + 1;
}

static uint64_t l1_key(uint64_t table)
{
	return table / QCOW2_L1_ENTRIES * 2;
}

static bool is_table(uint64_t key)
{
	return key & 1;
}

uint64_t qcow2_table_number(const struct qcow2_page *t)
{
	return t->page.key / 2;
}

struct qcow2_page *qcow2_table(const struct qcow2 *q, uint64_t table)
{
	return (struct qcow2_page *)img_page_find(&q->img, table_key(table));
}

struct qcow2_page *qcow2_table_new(struct qcow2 *q, uint64_t table)
{
	return (struct qcow2_page *)img_page_new(&q->img, table_key(table),
						 sizeof(struct qcow2_page), 0);
}

struct qcow2_page *qcow2_l1_page(const struct qcow2 *q, uint64_t table)
{
	return (struct qcow2_page *)img_page_find(&q->img, l1_key(table));
}

static uint64_t l1_entry(const struct qcow2_page *p, uint64_t table)
{
	return img_be((const uint8_t *)p->page.data + table % QCOW2_L1_ENTRIES * 8, 8) &
	       QCOW2_OFFSET_MASK;
}

static uint64_t l1_sums_offset(const struct qcow2 *q, uint64_t key)
{
	return q->l1_offset + qcow2_l1_pages(q->n_tables) * QCOW2_CLUSTER + key / 2 * QCOW2_BLOCK;
}

uint64_t qcow2_page_offset(const struct qcow2 *q, const struct qcow2_page *p)
{
	return is_table(p->page.key) ? p->place_bytes
				     : q->l1_offset + p->page.key / 2 * QCOW2_CLUSTER;
}

uint64_t qcow2_sums_offset(const struct qcow2 *q, const struct qcow2_page *p)
{
	return is_table(p->page.key) ? p->place_bytes + QCOW2_CLUSTER
				     : l1_sums_offset(q, p->page.key);
}

uint64_t qcow2_table_next(const struct qcow2 *q, uint64_t table, uint64_t end)
{
	for (const struct qcow2_page *p = NULL; table < end; table++) {
		if (!p || table % QCOW2_L1_ENTRIES == 0)
			p = qcow2_l1_page(q, table);
		/* A new table has no entry before its commit, and pins the page. */
		if (!p || l1_entry(p, table) || (p->page.pins && qcow2_table(q, table)))
			break;
	}
	return table;
}

/* ---- runs ---- */

/* The first run that ends after that entry. */
static uint32_t run_index(const struct qcow2_page *t, uint32_t entry)
{
	const struct qcow2_run *runs = t->page.data;
	uint32_t low = 0, high = t->n_runs;

	while (low < high) {
		const uint32_t middle = (low + high) / 2;

		if (runs[middle].first + runs[middle].n <= entry)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static struct qcow2_run run_from(const struct qcow2 *q, struct qcow2_run run, uint32_t entry)
{
	const uint32_t skip = entry - run.first;

	run.host += run.host ? (uint64_t)skip << q->bits : 0;
	run.first = entry;
	run.n -= skip;
	return run;
}

struct qcow2_run qcow2_run_get(const struct qcow2 *q, const struct qcow2_page *t, uint32_t entry)
{
	const struct qcow2_run *runs = t->page.data;
	const uint32_t i = run_index(t, entry);
	const uint32_t next = i < t->n_runs ? runs[i].first : 1u << q->table_bits;

	if (i < t->n_runs && next <= entry)
		return run_from(q, runs[i], entry);
	return (struct qcow2_run){ .first = entry, .n = next - entry };
}

/* Appends to n runs, joining where possible; returns their new number. */
static uint32_t run_append(const struct qcow2 *q, struct qcow2_run *runs, uint32_t n,
			   struct qcow2_run run)
{
	struct qcow2_run *last = n ? &runs[n - 1] : NULL;

	if (!run.n || (!run.host && !run.zero))
		return n;
	if (last && last->first + last->n == run.first && last->data == run.data &&
	    last->zero == run.zero && !(run.host & QCOW2_PACKED) &&
	    run_from(q, *last, run.first).host == run.host) {
		last->n += run.n;
		return n;
	}
	runs[n] = run;
	return n + 1;
}

static int runs_reserve(struct qcow2 *q, struct qcow2_page *t, uint32_t n)
{
	const uint32_t cap = n + n / 4 + 2;
	void *runs;

	if (t->page.data && n <= t->cap_runs)
		return 0;
	runs = img_realloc(q->img.file, t->page.data, t->n_runs, cap, sizeof(struct qcow2_run));
	if (!runs)
		return -ENOMEM;
	img_page_weigh(&q->img, &t->page,
		       t->page.bytes + (cap - t->cap_runs) * sizeof(struct qcow2_run));
	t->page.data = runs;
	t->cap_runs = cap;
	return 0;
}

int qcow2_run_put(struct qcow2 *q, struct qcow2_page *t, struct qcow2_run run)
{
	/* The run that is replaced and its two neighbours become up to five runs. */
	const uint32_t at = run_index(t, run.first), end = run.first + run.n;
	const uint32_t low = at ? at - 1 : 0, high = (uint32_t)img_min(at + 2, t->n_runs);
	struct qcow2_run joined[5], *runs;
	uint32_t n = 0;

	if (runs_reserve(q, t, t->n_runs + 2) < 0)
		return -ENOMEM;
	runs = t->page.data;
	for (uint32_t i = low; i < high && runs[i].first < run.first; i++) {
		struct qcow2_run before = runs[i];

		before.n = (uint32_t)img_min(before.n, run.first - before.first);
		n = run_append(q, joined, n, before);
	}
	n = run_append(q, joined, n, run);
	for (uint32_t i = at; i < high; i++)
		if (runs[i].first + runs[i].n > end)
			n = run_append(q, joined, n,
				       runs[i].first < end ? run_from(q, runs[i], end) : runs[i]);
	memmove(runs + low + n, runs + high, (t->n_runs - high) * sizeof(*runs));
	memcpy(runs + low, joined, n * sizeof(*runs));
	t->n_runs += n - (high - low);
	return 0;
}

/* ---- pages in the file ---- */

/* A sector of zeros has the sum 0, so a blank L1 table is valid. */
static uint32_t sector_sum(uint64_t key, const uint8_t *page, unsigned sector)
{
	const uint8_t *bytes = page + sector * QCOW2_SECTOR;

	return cl_is_zero(bytes, QCOW2_SECTOR) ? 0
					       : cl_crc32c((uint32_t)key, bytes, QCOW2_SECTOR) | 1;
}

bool qcow2_page_encode(struct qcow2_page *p, uint8_t *out)
{
	const struct qcow2_run *runs = p->page.data;
	uint8_t *sums = out + QCOW2_CLUSTER;
	bool first_use = false;

	if (!is_table(p->page.key))
		memcpy(out, p->page.data, QCOW2_CLUSTER);
	for (uint32_t i = 0; i < p->n_runs; i++) {
		for (uint32_t k = 0; k < runs[i].n; k++) {
			uint8_t *entry = out + (runs[i].first + k) * 16;

			if (runs[i].host)
				img_be_put(entry, 8,
					   (runs[i].host + k * QCOW2_CLUSTER) | QCOW2_COPIED);
			img_be_put(entry + 8, 8, (uint64_t)runs[i].zero << 32 | runs[i].data);
		}
	}
	for (unsigned i = 0; i < QCOW2_SECTORS; i++) {
		const uint32_t old = p->sums[i];

		if (p->dirty >> i & 1)
			p->sums[i] = sector_sum(p->page.key, out, i);
		first_use |= !old && p->sums[i];
		img_be_put(sums + i * 4, 4, p->sums[i]);
		img_be_put(sums + OLD_SUMS_AT + i * 4, 4, IMG_MUTANT(3) ? p->sums[i] : old);
	}
	img_be_put(sums + TAG_AT, 8, p->page.key);
	p->dirty = 0;
	return first_use;
}

void qcow2_sums_seal(uint8_t *sums)
{
	memcpy(sums + OLD_SUMS_AT, sums, OLD_SUMS_AT);
}

static int sums_check(struct qcow2 *q, struct qcow2_page *p, const struct img_load *load,
		      const uint8_t *data)
{
	const uint8_t *sums = data + QCOW2_CLUSTER;

	if (is_table(load->key) && img_be(sums + TAG_AT, 8) != load->key)
		return img_say(q->img.file, EBADMSG,
			       "the L2 table at offset %llu is damaged: tag %llu; expected %llu",
			       (unsigned long long)p->place_bytes,
			       (unsigned long long)img_be(sums + TAG_AT, 8),
			       (unsigned long long)load->key);
	for (unsigned i = 0; i < QCOW2_SECTORS; i++) {
		const uint32_t expected = (uint32_t)img_be(sums + i * 4, 4);

		p->sums[i] = sector_sum(load->key, data, i);
		if (p->sums[i] != expected && p->sums[i] != img_be(sums + OLD_SUMS_AT + i * 4, 4))
			return img_say(
				q->img.file, EBADMSG,
				"the %s at offset %llu is damaged: checksum %08x; expected %08x",
				load->what, (unsigned long long)p->place_bytes + i * QCOW2_SECTOR,
				p->sums[i], expected);
	}
	return 0;
}

/* A table or data at [at, at + len) of the file. */
static int place_check(struct qcow2 *q, const char *what, uint64_t number, uint64_t at,
		       uint64_t len)
{
	struct img_file *f = q->img.file;

	if (at + len > f->size_bytes)
		return img_say(f, EBADMSG,
			       "%s %llu: offset %llu exceeds the file size %llu; the file may be "
			       "truncated",
			       what, (unsigned long long)number, (unsigned long long)at,
			       (unsigned long long)f->size_bytes);
	qcow2_used_extend(q, at + len);
	if (q->summed && (at % QCOW2_CLUSTER || at + len > q->end * QCOW2_CLUSTER ||
			  (at + len > q->l1_offset &&
			   at < q->l1_offset + qcow2_l1_clusters(q->n_tables) * QCOW2_CLUSTER)))
		return img_say(
			f, EBADMSG,
			"%s %llu: offset %llu; allowed: a cluster before offset %llu, outside "
			"the L1 table",
			what, (unsigned long long)number, (unsigned long long)at,
			(unsigned long long)q->end * QCOW2_CLUSTER);
	return 0;
}

/* The length of a compressed cluster is known only to the sector. */
static int packed_check(struct qcow2 *q, uint64_t cluster, uint64_t entry)
{
	const unsigned bits = 62 - (q->bits - 8);
	const uint64_t at = entry & ((1ull << bits) - 1),
		       len = ((entry & (QCOW2_PACKED - 1)) >> bits) * 512;

	if (q->overlay)
		return img_say(q->img.file, EBADMSG,
			       "cluster %llu is compressed; an overlay allows no compression",
			       (unsigned long long)cluster);
	return place_check(q, "cluster", cluster, at, (len > at % 512 ? len - at % 512 : 0) + 1);
}

static int entry_decode(struct qcow2 *q, uint64_t cluster, const uint8_t *bytes,
			struct qcow2_run *run)
{
	const uint64_t entry = img_be(bytes, 8);
	uint64_t len = 1ull << q->bits;

	if (entry & QCOW2_PACKED) {
		run->host = entry;
		run->data = QCOW2_ALL;
		return packed_check(q, cluster, entry);
	}
	run->host = entry & QCOW2_OFFSET_MASK;
	run->zero = q->extended ? (uint32_t)img_be(bytes + 8, 4) : entry & L2_ZERO ? QCOW2_ALL : 0;
	run->data = q->extended ? (uint32_t)img_be(bytes + 12, 4) : run->host ? ~run->zero : 0;
	if (run->data & run->zero || (run->data && !run->host) || (q->extended && run->host % len))
		return img_say(
			q->img.file, EBADMSG,
			"cluster %llu: offset %llu, data bitmap %08x, zero bitmap %08x; allowed: "
			"disjoint bitmaps, and data only in an aligned cluster",
			(unsigned long long)cluster, (unsigned long long)run->host, run->data,
			run->zero);
	if (!run->host)
		return 0;
	/* QEMU's files end with the last byte that was written. */
	if (!q->summed && !run->data) {
		qcow2_used_extend(q, run->host + len);
		run->host = 0;
		return 0;
	}
	if (!q->summed)
		len = img_min(len / 32 * (32 - __builtin_clz(run->data)),
			      q->img.facts.size_bytes - (cluster << q->bits));
	return place_check(q, "cluster", cluster, run->host, len);
}

static uint64_t table_entries(const struct qcow2 *q, uint64_t table)
{
	return img_min(1ull << q->table_bits, q->img.facts.blocks - (table << q->table_bits));
}

static uint64_t table_bytes(const struct qcow2 *q, uint64_t table)
{
	return q->summed ? QCOW2_CLUSTER + QCOW2_BLOCK
			 : table_entries(q, table) << (q->bits - q->table_bits);
}

static int table_decode(struct qcow2 *q, struct qcow2_page *t, const uint8_t *data)
{
	const uint64_t table = qcow2_table_number(t), n = table_entries(q, table);
	int r = 0;

	qcow2_used_extend(q, t->place_bytes + (1ull << q->bits));
	for (uint32_t i = 0; i < n && r == 0; i++) {
		struct qcow2_run run = { .first = i, .n = 1 };

		if (q->summed && !t->sums[i / (QCOW2_ENTRIES / QCOW2_SECTORS)])
			continue;
		r = entry_decode(q, (table << q->table_bits) + i,
				 data + (i << (q->bits - q->table_bits)), &run);
		r = r < 0 ? r : runs_reserve(q, t, t->n_runs + 1);
		if (r == 0)
			t->n_runs = run_append(q, t->page.data, t->n_runs, run);
	}
	return r;
}

static int l1_decode(struct qcow2 *q, struct qcow2_page *p, const uint8_t *data, size_t len)
{
	const uint64_t first = p->page.key / 2 * QCOW2_L1_ENTRIES;
	int r = 0;

	memcpy(p->page.data, data, len);
	for (uint64_t i = first; i < img_min(first + QCOW2_L1_ENTRIES, q->n_tables) && r == 0; i++)
		if (l1_entry(p, i))
			r = place_check(q, "L2 table", i, l1_entry(p, i), table_bytes(q, i));
	return r;
}

int qcow2_loaded(struct img *img, const struct img_load *load, const uint8_t *data)
{
	struct qcow2 *q = (struct qcow2 *)img;
	const bool table = is_table(load->key);
	struct qcow2_page *p = (struct qcow2_page *)img_page_new(img, load->key, sizeof(*p),
								 table ? 0 : QCOW2_CLUSTER);
	int r;

	if (!p)
		return -ENOMEM;
	p->place_bytes = load->parts[0].offset_bytes;
	r = q->summed ? sums_check(q, p, load, data) : 0;
	if (r == 0)
		r = table ? table_decode(q, p, data)
			  : l1_decode(q, p, data, load->parts[0].len_bytes);
	if (r < 0)
		img_page_free(img, &p->page);
	return r;
}

bool qcow2_l1_missing(const struct qcow2 *q, uint64_t table, struct img_load *ret_load)
{
	const uint64_t first = table - table % QCOW2_L1_ENTRIES;

	if (qcow2_l1_page(q, table))
		return false;
	*ret_load = (struct img_load){ .key = l1_key(table), .what = "L1 table" };
	ret_load->parts[0] = (struct img_range){ q->l1_offset + first * 8, QCOW2_CLUSTER };
	if (q->summed)
		ret_load->parts[1] =
			(struct img_range){ l1_sums_offset(q, ret_load->key), QCOW2_BLOCK };
	else
		ret_load->parts[0].len_bytes = img_min(QCOW2_L1_ENTRIES, q->n_tables - first) * 8;
	return true;
}

bool qcow2_missing(const struct img *img, uint64_t offset_bytes, bool to_change,
		   struct img_load *ret_load)
{
	const struct qcow2 *q = (const struct qcow2 *)img;
	const uint64_t table = offset_bytes >> q->bits >> q->table_bits;
	const struct qcow2_page *p;

	if (qcow2_table(q, table))
		return false;
	p = qcow2_l1_page(q, table);
	if (!p)
		return qcow2_l1_missing(q, table, ret_load);
	*ret_load = (struct img_load){ .key = table_key(table), .what = "L2 table" };
	ret_load->parts[0] = (struct img_range){ l1_entry(p, table), table_bytes(q, table) };
	return l1_entry(p, table) != 0;
}

/* ---- the map ---- */

static enum img_where where_absent(const struct qcow2 *q)
{
	return q->img.facts.kind == IMG_DIFFERENCING ? IMG_PARENT : IMG_ZERO;
}

/* To the end of the run, or of the subclusters that are alike. at: relative to the table. */
static struct img_extent piece_map(const struct qcow2 *q, const struct qcow2_page *t, uint64_t at)
{
	const struct qcow2_run run = qcow2_run_get(q, t, (uint32_t)(at >> q->bits));
	const uint64_t in = at & ((1ull << q->bits) - 1), sub = in >> (q->bits - 5);
	struct img_extent e = { .where = where_absent(q), .file_offset_bytes = run.host + in };
	uint32_t alike = ~(run.data | run.zero);

	if (run.data >> sub & 1) {
		e.where = run.host & QCOW2_PACKED ? IMG_PACKED : IMG_HERE;
		alike = run.data;
	} else if (run.zero >> sub & 1) {
		e.where = IMG_ZERO;
		alike = run.zero;
	}
	if (alike == QCOW2_ALL)
		e.len_bytes = ((uint64_t)run.n << q->bits) - in;
	else
		e.len_bytes =
			((sub + __builtin_ctzll(~((uint64_t)alike >> sub))) << (q->bits - 5)) - in;
	return e;
}

static struct img_extent table_map(const struct qcow2 *q, const struct qcow2_page *t, uint64_t at,
				   uint64_t len)
{
	struct img_extent e = piece_map(q, t, at);

	while (e.len_bytes < len && e.where != IMG_PACKED) {
		const struct img_extent next = piece_map(q, t, at + e.len_bytes);

		if (next.where != e.where ||
		    (e.where == IMG_HERE &&
		     next.file_offset_bytes != e.file_offset_bytes + e.len_bytes))
			break;
		e.len_bytes += next.len_bytes;
	}
	e.writable = e.where == IMG_HERE && q->img.flags & IMG_WRITE && !q->failed;
	return e;
}

void qcow2_map(const struct img *img, uint64_t offset_bytes, uint64_t len_bytes,
	       struct img_extent *ret_extent)
{
	const struct qcow2 *q = (const struct qcow2 *)img;
	const uint64_t span = 1ull << q->bits << q->table_bits;
	const uint64_t table = offset_bytes / span, in = offset_bytes % span;
	const struct qcow2_page *t = qcow2_table(q, table);
	const uint64_t end =
		img_min((offset_bytes + len_bytes - 1) / span + 1, table + QCOW2_L1_ENTRIES);
	const uint64_t next = t ? table : qcow2_table_next(q, table, end);
	struct img_extent e = { .where = IMG_UNLOADED, .len_bytes = span - in };

	if (t)
		e = table_map(q, t, in, img_min(len_bytes, span - in));
	else if (next > table)
		e = (struct img_extent){ .where = where_absent(q),
					 .len_bytes = next * span - offset_bytes };
	e.len_bytes = img_min(e.len_bytes, len_bytes);
	*ret_extent = e;
}
