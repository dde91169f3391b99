/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The witness's file as bytes (docs/formats/witness.md).  Whoever reaches the share can write it: what is not exactly of
 * this witness is refused, and a slot counts as it was before when its newest copy is torn.
 */
#include <errno.h>
#include <string.h>

#include "common/cl_wire.h"
#include "quorum/quorum.h"

#define VERSION	    1u
#define CRC_AT	    (QRM_BLOCK - 4u)
#define TABLE_AT    446u /* of partitions, in the first sector of a disk */
#define NUMBERS_MAX (UINT64_MAX / 2) /* adding one to what is beyond would wrap, one day */

static const char magic_header[8] = "HFWITNES", magic_slot[8] = "HFWSLOT1", magic_copy[8] = "HFWCOPY1";

static void begin(struct cl_writer *w, const struct qrm_name *name, const char magic[8], uint8_t block[QRM_BLOCK])
{
	memset(block, 0, QRM_BLOCK);
	cl_writer_init(w, block, CRC_AT);
	cl_write_bytes(w, magic, 8);
	cl_write_u32(w, VERSION);
	cl_write_bytes(w, name->cluster, sizeof(name->cluster));
	cl_write_u64(w, name->id);
}

static void seal(uint8_t block[QRM_BLOCK])
{
	struct cl_writer w;

	cl_writer_init(&w, block + CRC_AT, 4);
	cl_write_u32(&w, cl_crc32c(0, block, CRC_AT));
}

/*
 * A LUN must not look empty to whoever looks for one: the header is a table of one partition, too, of the type for what is no
 * file system.
 */
static void table_write(uint8_t block[QRM_BLOCK])
{
	struct cl_writer w;

	cl_writer_init(&w, block + TABLE_AT, 66);
	cl_write_u32(&w, 0); /* not bootable; first sector in the old way of counting */
	cl_write_u32(&w, 0xdau);
	cl_write_u32(&w, 1);
	cl_write_u32(&w, QRM_IMAGE_BYTES / 512u - 1u);
	block[510] = 0x55;
	block[511] = 0xaa;
}

void qrm_header_write(const struct qrm_name *name, uint8_t block[QRM_BLOCK])
{
	struct cl_writer w;

	begin(&w, name, magic_header, block);
	table_write(block);
	seal(block);
}

void qrm_slot_write(const struct qrm_name *name, uint8_t node, const struct qrm_slot *slot, uint8_t block[QRM_BLOCK])
{
	struct cl_writer w;

	begin(&w, name, magic_slot, block);
	cl_write_u8(&w, node);
	cl_write_u8(&w, slot->held);
	cl_write_u64(&w, slot->counter);
	cl_write_u64(&w, slot->promised);
	cl_write_u64(&w, slot->epoch);
	cl_write_u64(&w, slot->seq);
	cl_write_u64(&w, slot->hash);
	seal(block);
}

uint64_t qrm_disk_key(const struct qrm_name *name, uint8_t node)
{
	return 0xc6ull << 56 | (name->id & 0xffffffffffffull) << 8 | node;
}

size_t qrm_slot_offset(uint8_t node, uint64_t counter)
{
	return QRM_BLOCK * (1u + (size_t)(node - 1u) * QRM_COPIES + counter % QRM_COPIES);
}

/* 0, -EBADMSG, or -ESTALE: whole, and of another witness. */
static int open_block(struct cl_reader *r, const struct qrm_name *name, const char magic[8], const uint8_t *block)
{
	uint8_t cluster[CL_UUID_BYTES], seen[8];
	uint64_t id;

	cl_reader_init(r, block + CRC_AT, 4);
	if (cl_read_u32(r) != cl_crc32c(0, block, CRC_AT))
		return -EBADMSG;
	cl_reader_init(r, block, CRC_AT);
	cl_read_bytes(r, seen, sizeof(seen));
	if (memcmp(seen, magic, sizeof(seen)) != 0 || cl_read_u32(r) != VERSION)
		return -EBADMSG;
	cl_read_bytes(r, cluster, sizeof(cluster));
	id = cl_read_u64(r);
	return id == name->id && memcmp(cluster, name->cluster, sizeof(cluster)) == 0 ? 0 : -ESTALE;
}

int qrm_header_check(const struct qrm_name *name, const uint8_t block[QRM_BLOCK])
{
	struct cl_reader r;

	return open_block(&r, name, magic_header, block);
}

/* 1: there is one; 0: none was ever written; -EBADMSG. */
static int copy_read(const struct qrm_name *name, uint8_t node, const uint8_t *block, struct qrm_slot *slot)
{
	static const uint8_t none[8];
	struct cl_reader r;
	uint8_t held;

	if (memcmp(block, none, sizeof(none)) == 0)
		return 0;
	if (open_block(&r, name, magic_slot, block) || cl_read_u8(&r) != node)
		return -EBADMSG;
	held = cl_read_u8(&r);
	slot->held = held == 1;
	slot->counter = cl_read_u64(&r);
	slot->promised = cl_read_u64(&r);
	slot->epoch = cl_read_u64(&r);
	slot->seq = cl_read_u64(&r);
	slot->hash = cl_read_u64(&r);
	if (held > 1 || !slot->counter || slot->counter >= NUMBERS_MAX || slot->promised >= NUMBERS_MAX ||
	    slot->epoch > slot->promised || slot->seq >= NUMBERS_MAX)
		return -EBADMSG;
	return 1;
}

static uint64_t counter_in(const struct qrm_name *name, uint8_t node, const uint8_t *block)
{
	struct qrm_slot slot;

	return copy_read(name, node, block, &slot) > 0 ? slot.counter : 0;
}

bool qrm_slot_replaces_newest(const struct qrm_name *name, uint8_t node, uint64_t counter, const void *image)
{
	const uint8_t *bytes = image;

	return counter_in(name, node, bytes + qrm_slot_offset(node, counter)) >
	       counter_in(name, node, bytes + qrm_slot_offset(node, counter + 1));
}

int qrm_image_read(const struct qrm_name *name, const void *image, size_t len_bytes,
		   struct qrm_slot ret_slots[CL_NODES_MAX + 1])
{
	const uint8_t *bytes = image;
	int rc;

	memset(ret_slots, 0, sizeof(*ret_slots) * (CL_NODES_MAX + 1));
	if (len_bytes != QRM_IMAGE_BYTES)
		return -EBADMSG;
	rc = qrm_header_check(name, bytes);
	if (rc < 0)
		return rc;
	for (uint8_t node = 1; node <= CL_NODES_MAX; node++) {
		unsigned damaged = 0;

		for (unsigned copy = 0; copy < QRM_COPIES; copy++) {
			struct qrm_slot slot;

			rc = copy_read(name, node, bytes + qrm_slot_offset(node, copy), &slot);
			damaged += rc < 0;
			if (rc > 0 && slot.counter > ret_slots[node].counter)
				ret_slots[node] = slot;
		}
		if (damaged == QRM_COPIES)
			return -EBADMSG;
	}
	return 0;
}

void qrm_copy_write(const struct qrm_name *name, const struct qrm_copy *copy, uint8_t block[QRM_BLOCK])
{
	struct cl_writer w;

	begin(&w, name, magic_copy, block);
	cl_write_u64(&w, copy->number);
	cl_write_u32(&w, copy->len_bytes);
	cl_write_u32(&w, copy->crc);
	seal(block);
}

void qrm_copy_read(const struct qrm_name *name, const uint8_t block[QRM_BLOCK], struct qrm_copy *ret_copy)
{
	struct cl_reader r;

	memset(ret_copy, 0, sizeof(*ret_copy));
	if (open_block(&r, name, magic_copy, block))
		return;
	ret_copy->number = cl_read_u64(&r);
	ret_copy->len_bytes = cl_read_u32(&r);
	ret_copy->crc = cl_read_u32(&r);
	if (ret_copy->number >= NUMBERS_MAX || ret_copy->len_bytes > QRM_COPY_BYTES - QRM_BLOCK)
		ret_copy->number = 0;
}
