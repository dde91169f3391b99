/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk as virtio-blk (virtio 1.2, 5.2).  The chain was copied and checked by the queue; here its header is read once, and the
 * sector range is checked against the disk.  A request that makes no sense gets VIRTIO_BLK_S_IOERR or UNSUPP.
 */
#include "vmm/devices/blk_int.h"

#include <string.h>

#define TYPE_BLOCK 2u

#define F_SEG_MAX  (1ull << 2)
#define F_RO	   (1ull << 5)
#define F_BLK_SIZE (1ull << 6)
#define F_FLUSH	   (1ull << 9)
#define F_TOPOLOGY (1ull << 10)
#define F_DISCARD  (1ull << 13)
#define F_ZEROES   (1ull << 14)

#define T_IN	 0u
#define T_OUT	 1u
#define T_FLUSH	 4u
#define T_GET_ID 8u
#define T_DISCARD 11u
#define T_ZEROES  13u

#define S_OK	 0u
#define S_IOERR	 1u
#define S_UNSUPP 2u

#define SECTOR	   VMM_BLK_SECTOR
#define ID_BYTES   20u
#define HEADER	   16u
#define CFG_BYTES  32u
#define CFG_DISCARD_BYTES 60u /* with what follows, for disks that take discards */
#define DISCARD_SECTORS_MAX (1u << 21)
#define RANGE_BYTES 16u

static void reply(struct vmm_blk_req *req, uint8_t status, uint32_t written_bytes)
{
	struct vmm_blk *blk = req->blk;
	const struct vmm_mem *mem = blk->virtio.dev.host->mem;

	vmm_chain_write(&req->chain, mem, req->chain.in_bytes - 1, &status, 1);
	vmm_virtio_push(&blk->virtio, 0, req->chain.head, written_bytes + 1);
}

static bool range_ok(const struct vmm_blk *blk, uint64_t sector, uint64_t len_bytes)
{
	uint64_t size = blk->disk->size_bytes;
	unsigned align = blk->block_bytes;

	return len_bytes > 0 && len_bytes % align == 0 && sector <= size / SECTOR &&
	       sector * SECTOR % align == 0 && len_bytes <= size - sector * SECTOR;
}

static void id_write(struct vmm_blk_req *req)
{
	char id[ID_BYTES] = "gen-", digits[20];
	uint64_t g = *req->blk->generation;
	unsigned n = 0, len = 4;

	do {
		digits[n++] = (char)('0' + g % 10);
		g /= 10;
	} while (g);
	while (n && len < ID_BYTES)
		id[len++] = digits[--n];
	if (req->blk->serial[0])
		memcpy(id, req->blk->serial, ID_BYTES);
	len = req->chain.in_bytes - 1 < ID_BYTES ? req->chain.in_bytes - 1 : ID_BYTES;
	vmm_chain_write(&req->chain, req->blk->virtio.dev.host->mem, 0, id, len);
	reply(req, S_OK, len);
}

/* One range, as the driver was told (5.2.6): sector, number of sectors, flags. */
static bool range_get(struct vmm_blk_req *req, bool discard)
{
	const struct vmm_blk *blk = req->blk;
	uint8_t range[RANGE_BYTES];
	uint64_t sector;
	uint32_t n;

	if (!blk->disk->may_discard || blk->disk->readonly || req->chain.out_bytes != HEADER + RANGE_BYTES)
		return false;
	vmm_chain_read(&req->chain, HEADER, range, sizeof(range));
	memcpy(&sector, range, 8);
	memcpy(&n, range + 8, 4);
	req->disk.op = discard ? VMM_DISK_DISCARD : VMM_DISK_ZERO;
	req->disk.len_bytes = (uint64_t)n * SECTOR;
	req->disk.offset_bytes = sector * SECTOR;
	return range_ok(blk, sector, req->disk.len_bytes) && n <= (discard ? DISCARD_SECTORS_MAX : VMM_DISK_ZERO_MAX / SECTOR);
}

static bool start(struct vmm_blk_req *req)
{
	struct vmm_blk *blk = req->blk;
	uint32_t type;
	uint64_t sector;
	uint8_t header[HEADER];
	bool durable = !(blk->virtio.driver_features & F_FLUSH);

	vmm_chain_read(&req->chain, 0, header, sizeof(header));
	memcpy(&type, header, 4);
	memcpy(&sector, header + 8, 8);
	switch (type) {
	case T_IN:
	case T_OUT:
		req->disk.op = type == T_IN ? VMM_DISK_READ : VMM_DISK_WRITE;
		if (type == T_IN)
			vmm_blk_data(req, true, 0, req->chain.in_bytes - 1);
		else
			vmm_blk_data(req, false, HEADER, req->chain.out_bytes - HEADER);
		if (!range_ok(blk, sector, req->disk.len_bytes) ||
		    (type == T_OUT && blk->disk->readonly)) {
			reply(req, S_IOERR, 0);
			return false;
		}
		req->disk.offset_bytes = sector * SECTOR;
		req->disk.durable = durable && type == T_OUT;
		break;
	case T_FLUSH:
		req->disk.op = VMM_DISK_FLUSH;
		break;
	case T_DISCARD:
	case T_ZEROES:
		if (!range_get(req, type == T_DISCARD)) {
			reply(req, blk->disk->may_discard ? S_IOERR : S_UNSUPP, 0);
			return false;
		}
		req->disk.durable = durable;
		break;
	case T_GET_ID:
		id_write(req);
		return false;
	default:
		reply(req, S_UNSUPP, 0);
		return false;
	}
	return true;
}

static void finish(struct vmm_blk_req *req, int res)
{
	reply(req, res == 0 ? S_OK : S_IOERR, res == 0 && req->disk.op == VMM_DISK_READ ? (uint32_t)req->disk.len_bytes : 0);
}

/* 5.2.4 */
static void describe(struct vmm_blk *blk, bool resized)
{
	const uint32_t seg_max_le = VMM_BLK_SEG_MAX;
	const uint64_t capacity_le = blk->size_told / SECTOR;
	/* viostor takes this limit for a number of blocks.  The device accepts DISCARD_SECTORS_MAX with any block size. */
	const uint32_t discard_max_le = blk->block_bytes > SECTOR ? DISCARD_SECTORS_MAX / (VMM_BLK_BLOCK_MAX / SECTOR) : DISCARD_SECTORS_MAX;

	if (blk->disk->may_discard)
		memcpy(blk->virtio.config + 36, &discard_max_le, 4);
	memcpy(blk->virtio.config, &capacity_le, 8);
	memcpy(blk->virtio.config + 12, &seg_max_le, 4);
	memcpy(blk->virtio.config + 20, &blk->block_bytes, 4);
	if (blk->emulates_512) { /* the exponent, and the smallest efficient request */
		blk->virtio.config[24] = vmm_blk_physical_shift(blk);
		blk->virtio.config[26] = (uint8_t)(1u << vmm_blk_physical_shift(blk));
	}
	if (resized)
		vmm_virtio_config_changed(&blk->virtio);
}

static void offer(struct vmm_blk *blk)
{
	const uint32_t alignment = blk->geometry ? VMM_BLK_DISCARD_BYTES / SECTOR : 1;
	const uint32_t limits_le[] = { DISCARD_SECTORS_MAX, 1, alignment, VMM_DISK_ZERO_MAX / SECTOR, 1, 1 };
	const struct vmm_disk *disk = blk->disk;

	blk->virtio.features &= ~(F_RO | F_DISCARD | F_ZEROES);
	if (blk->emulates_512)
		blk->virtio.features |= F_TOPOLOGY;
	if (disk->readonly)
		blk->virtio.features |= F_RO;
	if (disk->may_discard && !disk->readonly)
		blk->virtio.features |= F_DISCARD | F_ZEROES;
	memset(blk->virtio.config, 0, CFG_DISCARD_BYTES);
	if (disk->may_discard) /* the last one is a byte: zeroed ranges may lose their place */
		memcpy(blk->virtio.config + 36, limits_le, sizeof(limits_le));
	blk->virtio.config_bytes = disk->may_discard ? CFG_DISCARD_BYTES : CFG_BYTES;
}

static const struct vmm_blk_protocol protocol = {
	.virtio = { .type = TYPE_BLOCK, .queue_size = VMM_BLK_QUEUE_SIZE, .n_queues = 1, .features = F_SEG_MAX | F_BLK_SIZE | F_FLUSH,
		    .queue = vmm_blk_queue, .in_flight = vmm_blk_in_flight, .save = vmm_blk_save, .restore = vmm_blk_restore },
	.out_bytes = HEADER,
	.in_bytes = 1,
	.start = start,
	.finish = finish,
	.offer = offer,
	.describe = describe,
};

void vmm_blk_init(struct vmm_blk *blk, const struct vmm_host *host, const char *name, struct vmm_disk *disk, const uint64_t *generation)
{
	blk->generation = generation;
	vmm_blk_setup(blk, host, name, &protocol, disk);
}
