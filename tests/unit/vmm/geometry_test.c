/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sector and discard sizes on each bus, before and from machine version 5. */
#include "tests/unit/unit.h"
#include "tests/unit/vmm/scsi_guest.h"
#include "vmm/devices/scsi_disk.h"
#include "vmm/devices/storage/sata.h"

#define ASK(...) scsi_command(0, (const uint8_t[16]){ __VA_ARGS__ }, false, 64)
#define DATA_IS(at, bytes)                                                                         \
	CU_ASSERT_EQUAL(memcmp(guest_ram + SCSI_DATA + (at), bytes, sizeof(bytes) - 1), 0)
#define BLOCKS (SCSI_DISK_BYTES / 512)

/* 0: GOOD.  A status other than CHECK CONDITION is returned as it is. */
static uint32_t sense(void)
{
	const uint8_t *r = guest_ram + SCSI_REPLY;

	CU_ASSERT_EQUAL(r[11], 0);
	return r[10] == 2 ? (uint32_t)r[14] << 16 | (uint32_t)r[24] << 8 | r[25] : r[10];
}

static void older_scsi_disk(void)
{
	scsi_new(512, false, true);
	ASK(0x12, 1, 0x00, 0, 64);
	DATA_IS(3, "\5\0\x80\x83\xb0\xb2");
	ASK(0x12, 1, 0xb0, 0, 64);
	DATA_IS(28, "\0\0\0\0\0");
	ASK(0x12, 1, 0xb1, 0, 64);
	CU_ASSERT_EQUAL(sense(), VMM_SCSI_BAD_FIELD);
	ASK(0x2f, 0, 0, 0, 0, 0, 0, 0, 1);
	CU_ASSERT_EQUAL(sense(), VMM_SCSI_BAD_OPCODE);
}

static void scsi_pages(void)
{
	scsi_new(512, false, true);
	vmm_blk_geometry_set(&scsi, true);
	ASK(0x12, 1, 0x00, 0, 64);
	DATA_IS(3, "\6\0\x80\x83\xb0\xb1\xb2");
	ASK(0x12, 1, 0xb0, 0, 64);
	DATA_IS(6, "\0\x08");
	DATA_IS(28, "\0\0\0\x80\x80\0\0\0");
	ASK(0x12, 1, 0xb1, 0, 64);
	DATA_IS(1, "\xb1\0\x3c\0\1");
	ASK(0x9e, 0x10, [13] = 32);
	DATA_IS(8, "\0\0\2\0\0\3");

	scsi_new(4096, false, true);
	vmm_blk_geometry_set(&scsi, true);
	ASK(0x12, 1, 0xb0, 0, 64);
	DATA_IS(28, "\0\0\0\x10");
	ASK(0x9e, 0x10, [13] = 32);
	DATA_IS(8, "\0\0\x10\0\0\0");
}

static void scsi_verify(void)
{
	static const struct {
		uint8_t opcode, block_end, count_end;
	} sizes[] = { { 0x2f, 5, 8 }, { 0xaf, 5, 9 }, { 0x8f, 9, 13 } };
	struct vmm_blk_share share = { .access = CL_PR_READ };

	scsi_new(512, true, false);
	vmm_blk_geometry_set(&scsi, false);
	for (size_t i = 0; i < CL_ARRAY_LEN(sizes); i++) {
		uint8_t cdb[16] = { sizes[i].opcode };

		cdb[sizes[i].block_end - 1] = (BLOCKS - 1) >> 8;
		cdb[sizes[i].block_end] = (BLOCKS - 1) & 0xff;
		for (uint8_t count = 0; count <= 2; count++) {
			cdb[sizes[i].count_end] = count;
			scsi_command(0, cdb, false, 0);
			CU_ASSERT_EQUAL(sense(), count == 2 ? VMM_SCSI_OUT_OF_RANGE : 0);
		}
		cdb[1] = 2; /* BYTCHK */
		scsi_command(0, cdb, false, 0);
		CU_ASSERT_EQUAL(sense(), VMM_SCSI_BAD_FIELD);
	}
	scsi.share = &share;
	ASK(0x2f, [8] = 1);
	CU_ASSERT_EQUAL(sense(), 0);
	share.access = CL_PR_READ - 1; /* another initiator has exclusive access */
	ASK(0x2f, [8] = 1);
	CU_ASSERT_EQUAL(sense(), CL_PR_CONFLICT);
	CU_ASSERT_PTR_NULL(scsi_asked);
}

static void virtio_blk(void)
{
	static const uint64_t generation = 1, topology = 1u << 10;
	static struct vmm_blk blk;

	scsi_new(512, false, true);
	vmm_blk_init(&blk, &guest_host, "blk1", &scsi_disk, &generation);
	CU_ASSERT(blk.virtio.config[44] == 1 && !(blk.virtio.features & topology));
	vmm_blk_geometry_set(&blk, false);
	CU_ASSERT(blk.virtio.config[44] == 128 && !(blk.virtio.features & topology));
	vmm_blk_geometry_set(&blk, true);
	CU_ASSERT(blk.virtio.features & topology);
	CU_ASSERT_EQUAL(memcmp(blk.virtio.config + 20, "\0\2\0\0\3\0\x08\0", 8), 0);
}

static void sata(void)
{
	static struct vmm_sata disk;
	uint16_t words[VMM_SATA_PAGE / 2];

	scsi_new(512, false, true);
	vmm_sata_init(&disk, &guest_host, "blk1", &scsi_disk);
	vmm_sata_identify(&disk, (uint8_t *)words);
	CU_ASSERT(words[106] == 0x4000 && words[209] == 0);
	vmm_blk_geometry_set(&disk.blk, true);
	vmm_sata_identify(&disk, (uint8_t *)words);
	CU_ASSERT(words[106] == 0x6003 && words[209] == 0x4000);
}

UNIT_MAIN("disk geometry", { "an older SCSI disk is unchanged", older_scsi_disk },
	  { "SCSI pages", scsi_pages }, { "SCSI VERIFY", scsi_verify },
	  { "virtio-blk", virtio_blk }, { "SATA", sata })
