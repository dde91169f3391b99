/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads qcow2 (QEMU's docs/interop/qcow2.txt), the format of most images that are offered for
 * download.  Never writes it: no VM runs from it here.  Where each cluster is, is read when it is
 * opened.  A parent is qcow2 too: a raw one could be any file of the host that the image's maker
 * names.
 */
#include <errno.h>

#include "images/image_int.h"

#define CLUSTERS_MAX	(1ull << 30)
#define OFFSET_MASK	0x00fffffffffffe00ull
#define L2_ZERO		1ull
#define L2_PACKED	(1ull << 62)
#define FEATURE_DIRTY	1u
#define FEATURE_PACKING 8u /* the kind of compression is said */
#define HEADER_BYTES	112u
#define BACKING_FORMAT	0xe2792acau /* a header extension */

struct qcow2 {
	struct img img;	    /* first */
	uint64_t *clusters; /* as in the second-level tables */
	uint8_t *unpacked, *packed;
	uint64_t unpacked_cluster; /* + 1; 0: none */
	unsigned bits;
};

static void qcow2_map(const struct img *img, uint64_t offset_bytes, uint64_t len_bytes,
		      struct img_extent *ret_extent)
{
	const struct qcow2 *q = (const struct qcow2 *)img;
	uint64_t size = 1ull << q->bits, in = offset_bytes & (size - 1),
		 e = q->clusters[offset_bytes >> q->bits];

	*ret_extent = (struct img_extent){ .len_bytes = img_min(len_bytes, size - in) };
	ret_extent->file_offset_bytes = (e & OFFSET_MASK) + in;
	ret_extent->where = e & L2_PACKED			  ? IMG_PACKED
			    : e & L2_ZERO			  ? IMG_ZERO
			    : e & OFFSET_MASK			  ? IMG_HERE
			    : img->facts.kind == IMG_DIFFERENCING ? IMG_PARENT
								  : IMG_ZERO;
}

/* Its place and length share the entry: the length, in sectors, has as many bits as a cluster has
 * sectors. */
static int cluster_unpack(struct qcow2 *q, uint64_t cluster)
{
	struct img_file *f = q->img.file;
	unsigned bits = 62 - (q->bits - 8);
	uint64_t e = q->clusters[cluster], at = e & ((1ull << bits) - 1), size = 1ull << q->bits;
	uint64_t len = (((e & (L2_PACKED - 1)) >> bits) + 1) * 512 - at % 512;
	int r;

	if (q->unpacked_cluster == cluster + 1)
		return 0;
	q->unpacked_cluster = 0;
	if (at >= f->size_bytes)
		return img_say(f, EBADMSG,
			       "cluster %llu: offset %llu exceeds the file size %llu; the file may be truncated",
			       (unsigned long long)cluster, (unsigned long long)at,
			       (unsigned long long)f->size_bytes);
	len = img_min(len, f->size_bytes - at);
	r = img_file_read(f, q->packed, len, at, "compressed cluster");
	if (r == 0 && (!f->inflate || f->inflate(q->unpacked, size, q->packed, len) < 0))
		r = img_say(f, EBADMSG, "cluster %llu: decompression failed",
			    (unsigned long long)cluster);
	if (r == 0)
		q->unpacked_cluster = cluster + 1;
	return r;
}

static int qcow2_unpack(struct img *img, void *data, size_t len_bytes, uint64_t offset_bytes)
{
	struct qcow2 *q = (struct qcow2 *)img;
	int r = cluster_unpack(q, offset_bytes >> q->bits);

	if (r == 0)
		memcpy(data, q->unpacked + (offset_bytes & ((1ull << q->bits) - 1)), len_bytes);
	return r;
}

static void qcow2_free(struct img *img)
{
	struct qcow2 *q = (struct qcow2 *)img;

	img->file->free(q->clusters);
	img->file->free(q->unpacked);
	img->file->free(q->packed);
	img->file->free(q);
}

static const struct img_ops qcow2_ops = { .map = qcow2_map,
					  .unpack = qcow2_unpack,
					  .free = qcow2_free };

/* A raw backing file that a guest gave a qcow2 header must not be read as qcow2. */
static int parent_format_check(struct qcow2 *q, const uint8_t *h)
{
	struct img_file *file = q->img.file;
	uint64_t at = img_be(h + 4, 4) > 2 ? img_be(h + 100, 4) : 72;
	uint8_t e[16];

	while (at + sizeof(e) <= img_be(h + 8, 8) && at < q->img.facts.block_bytes) {
		int r = img_file_read(file, e, sizeof(e), at, "header extension");

		if (r < 0 || !img_be(e, 4))
			return r;
		if (img_be(e, 4) == BACKING_FORMAT && (img_be(e + 4, 4) != 5 || memcmp(e + 8, "qcow2", 5) != 0))
			return img_say(file, EOPNOTSUPP, "the backing file is not qcow2; convert the image with qemu-img");
		at += 8 + img_round_up(img_be(e + 4, 4), 8);
	}
	return 0;
}

static void used_extend(struct qcow2 *q, uint64_t end_bytes)
{
	if (q->img.facts.used_bytes < end_bytes)
		q->img.facts.used_bytes = img_min(end_bytes, q->img.file->size_bytes);
}

/* A truncated file lacks a part of some cluster.  The length of a compressed one is known only to the sector. */
static int cluster_check(struct qcow2 *q, uint64_t cluster, uint64_t e)
{
	struct img_file *f = q->img.file;
	unsigned bits = 62 - (q->bits - 8);
	uint64_t at = e & OFFSET_MASK, len = img_min(1ull << q->bits, q->img.facts.size_bytes - (cluster << q->bits));

	if (e & L2_PACKED) {
		at = e & ((1ull << bits) - 1);
		len = ((e & (L2_PACKED - 1)) >> bits) * 512;
		len = (len > at % 512 ? len - at % 512 : 0) + 1;
	}
	used_extend(q, at ? at + len : 0);
	if ((!(e & L2_PACKED) && (!at || e & L2_ZERO)) || at + len <= f->size_bytes)
		return 0;
	return img_say(f, EBADMSG, "cluster %llu: offset %llu exceeds the file size %llu; the "
				   "file may be truncated",
		       (unsigned long long)cluster, (unsigned long long)at, (unsigned long long)f->size_bytes);
}

/* Only to know where the image ends; reading needs no reference counts.  Snapshots may lie anywhere. */
static void refcounts_locate(struct qcow2 *q, const uint8_t *h)
{
	struct img_file *f = q->img.file;
	uint64_t at = img_be(h + 48, 8) & OFFSET_MASK, size = 1ull << q->bits;

	used_extend(q, img_be(h + 60, 4) ? f->size_bytes : at + img_be(h + 56, 4) * size);
	used_extend(q, (img_be(h + 40, 8) & OFFSET_MASK) + img_be(h + 36, 4) * 8);
	if (at + size > f->size_bytes || f->read(f, q->unpacked, size, at) < 0)
		return;
	for (uint64_t i = 0; i < size; i += 8)
		used_extend(q, (img_be(q->unpacked + i, 8) & OFFSET_MASK) + size);
}

static int parent_read(struct qcow2 *q, const uint8_t *h)
{
	struct img_facts *f = &q->img.facts;
	struct img_file *file = q->img.file;
	uint64_t at = img_be(h + 8, 8), len = img_be(h + 16, 4);
	char *name = f->parent_name;
	int r;

	if (!at)
		return 0;
	if (!len || len >= IMG_NAME_MAX)
		return img_say(file, EBADMSG, "invalid backing file name of %llu bytes",
			       (unsigned long long)len);
	r = img_file_read(file, name, len, at, "backing file name");
	for (uint64_t i = 0; i < len && r == 0; i++)
		if ((uint8_t)name[i] < 0x20)
			r = img_say(file, EBADMSG, "the backing file name is not valid text");
	if (r == 0 && name[0] == '/') {
		memcpy(f->parent_path, name, len + 1);
		name[0] = 0;
	}
	f->kind = IMG_DIFFERENCING;
	return r < 0 ? r : parent_format_check(q, h);
}

/* One second-level table describes as many clusters as entries fit into a cluster. */
static int clusters_read(struct qcow2 *q, uint64_t l1_offset, uint64_t l1_entries)
{
	struct img_file *f = q->img.file;
	uint64_t size = 1ull << q->bits, per_table = size / 8,
		 tables = (q->img.facts.blocks + per_table - 1) / per_table;
	uint8_t entry[8];
	int r = 0;

	if (l1_entries < tables)
		return img_say(f, EBADMSG, "the L1 table has %llu entries; expected %llu",
			       (unsigned long long)l1_entries, (unsigned long long)tables);
	for (uint64_t t = 0; t < tables && r == 0; t++) {
		uint64_t n = img_min(per_table, q->img.facts.blocks - t * per_table), at;

		r = img_file_read(f, entry, 8, l1_offset + t * 8, "L1 table");
		at = img_be(entry, 8) & OFFSET_MASK;
		if (r < 0 || !at)
			continue;
		used_extend(q, at + size);
		r = img_file_read(f, q->unpacked, n * 8, at, "L2 table");
		for (uint64_t i = 0; i < n && r == 0; i++) {
			uint64_t e = img_be(q->unpacked + i * 8, 8);

			q->clusters[t * per_table + i] = e;
			q->img.facts.blocks_here += (e & (L2_PACKED | OFFSET_MASK)) != 0;
			r = cluster_check(q, t * per_table + i, e);
		}
	}
	return r;
}

static int header_read(struct qcow2 *q)
{
	struct img_facts *f = &q->img.facts;
	struct img_file *file = q->img.file;
	uint8_t h[HEADER_BYTES];
	uint64_t version, features;
	int r = img_file_read(file, h, sizeof(h), 0, "header");

	if (r < 0)
		return r;
	version = img_be(h + 4, 4);
	features = version > 2 ? img_be(h + 72, 8) : 0;
	q->bits = (unsigned)img_be(h + 20, 4);
	f->format = IMG_QCOW2;
	f->kind = IMG_DYNAMIC;
	f->size_bytes = img_be(h + 24, 8);
	f->sector_bytes = f->physical_bytes = 512;
	if (memcmp(h, "QFI\xfb", 4) != 0)
		return img_say(file, EBADMSG, "no qcow2 signature");
	if (version < 2 || version > 3 || features & ~(uint64_t)(FEATURE_DIRTY | FEATURE_PACKING) ||
	    img_be(h + 32, 4) || (features & FEATURE_PACKING && h[104]))
		return img_say(file, EOPNOTSUPP,
			       "qcow2 version %llu, features %llx; allowed: 2 or 3, not "
			       "encrypted, zlib; convert the image with qemu-img",
			       (unsigned long long)version, (unsigned long long)features);
	if (q->bits < 9 || q->bits > 21 || !f->size_bytes || f->size_bytes % 512 ||
	    f->size_bytes >> q->bits >= CLUSTERS_MAX)
		return img_say(file, EBADMSG,
			       "a disk of %llu bytes, clusters of 2^%u; allowed: whole sectors, at "
			       "most 1 Gi clusters, "
			       "2^9 to 2^21",
			       (unsigned long long)f->size_bytes, q->bits);
	f->block_bytes = 1u << q->bits;
	f->blocks = (f->size_bytes + f->block_bytes - 1) / f->block_bytes;
	q->clusters = img_alloc(file, f->blocks, 8);
	q->unpacked = img_alloc(file, 1, f->block_bytes);
	q->packed = img_alloc(file, 2, f->block_bytes + 512ull);
	if (!q->clusters || !q->unpacked || !q->packed)
		return -ENOMEM;
	refcounts_locate(q, h);
	r = parent_read(q, h);
	return r < 0 ? r : clusters_read(q, img_be(h + 40, 8), img_be(h + 36, 4));
}

int img_qcow2_open(struct img_file *file, unsigned flags, struct img **ret_img)
{
	struct qcow2 *q;
	int r;

	if (flags & IMG_WRITE)
		return img_say(file, EROFS, "qcow2 images are read-only; convert the image to VHDX");
	q = img_alloc(file, 1, sizeof(*q));
	if (!q)
		return -ENOMEM;
	q->img.ops = &qcow2_ops;
	q->img.file = file;
	r = header_read(q);
	if (r < 0)
		qcow2_free(&q->img);
	else
		*ret_img = &q->img;
	return r;
}
