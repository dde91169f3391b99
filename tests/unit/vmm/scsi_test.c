/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A disk on virtio-scsi, asked as Linux's sd asks.  Real drivers: t-scsi in the lab. */
#include "tests/unit/unit.h"
#include "tests/unit/vmm/scsi_guest.h"

#include <errno.h>

#include "vmm/devices/scsi_disk.h"

#define IN(len_bytes, ...)  scsi_command(0, (const uint8_t[16]){ __VA_ARGS__ }, false, len_bytes)
#define OUT(len_bytes, ...) scsi_command(0, (const uint8_t[16]){ __VA_ARGS__ }, true, len_bytes)
#define DATA_IS(at, bytes)  CU_ASSERT_EQUAL(memcmp(guest_ram + SCSI_DATA + (at), bytes, sizeof(bytes) - 1), 0)

static unsigned response(void)
{
	return guest_ram[SCSI_REPLY + 11];
}

/* 0: GOOD. */
static uint32_t sense(void)
{
	const uint8_t *r = guest_ram + SCSI_REPLY;

	CU_ASSERT_EQUAL(response(), 0);
	return r[10] ? (uint32_t)r[14] << 16 | (uint32_t)r[24] << 8 | r[25] : 0;
}

static uint32_t residual(void)
{
	uint32_t bytes;

	memcpy(&bytes, guest_ram + SCSI_REPLY + 4, 4);
	return bytes;
}

static void says_what_it_is(void)
{
	scsi_new(4096, true, false);
	IN(96, 0x12, 0, 0, 0, 96);
	CU_ASSERT_EQUAL(sense(), 0);
	CU_ASSERT_EQUAL(residual(), 60);
	DATA_IS(8, "HOLDFASTVIRTUAL DISK    1   ");
	IN(96, 0x12, 1, 0x80, 0, 96);
	DATA_IS(0, "\0\x80\0\4blk0");
	vmm_blk_serial_set(&scsi, "5a3c2b10000000000002");
	IN(96, 0x12, 1, 0x80, 0, 96);
	DATA_IS(3, "\0245a3c2b10000000000002");
	IN(96, 0x12, 1, 0x83, 0, 96);
	DATA_IS(8, "HOLDFAST5a3c2b10000000000002");
	vmm_blk_serial_set(&scsi, "");
	IN(8, 0x25);
	DATA_IS(0, "\0\0\0\xff\0\0\x10\0");
	IN(64, 0x1a, 0, 0x3f, 0, 64);
	DATA_IS(0, "\x17\0\x90\0\x08\x12\x04");
	IN(64, 0x5a, 0, 0x08, 0, 0, 0, 0, 0, 64);
	DATA_IS(0, "\0\x1a\0\x90\0\0\0\0\x08\x12\x04");
	IN(96, 0x12, 1, 0x89, 0, 96);
	CU_ASSERT_EQUAL(sense(), VMM_SCSI_BAD_FIELD);
	IN(8, 0x5e);
	CU_ASSERT_EQUAL(sense(), VMM_SCSI_BAD_OPCODE);
	OUT(4096, 0x2a, 0, 0, 0, 0, 0, 0, 0, 1);
	CU_ASSERT_EQUAL(sense(), VMM_SCSI_WRITE_PROTECTED);
	scsi_command(1, (const uint8_t[16]){ 0 }, false, 0);
	CU_ASSERT_EQUAL(response(), 3);
	CU_ASSERT_PTR_NULL(scsi_asked);
}

static void reads_and_writes(void)
{
	scsi_new(512, false, false);
	OUT(1024, 0x2a, 0x08, 0, 0, 0, 3, 0, 0, 2);
	CU_ASSERT_PTR_NOT_NULL_FATAL(scsi_asked);
	CU_ASSERT(scsi_asked->op == VMM_DISK_WRITE && scsi_asked->durable && scsi_asked->offset_bytes == 1536);
	CU_ASSERT(scsi_asked->n_iov == 1 && scsi_asked->iov[0].iov_base == guest_ram + SCSI_DATA && scsi_asked->iov[0].iov_len == 1024);
	CU_ASSERT_EQUAL(response(), SCSI_UNANSWERED);
	scsi_answer(0);
	CU_ASSERT(sense() == 0 && residual() == 0);
	IN(1024, 0x88, 0, 0, 0, 0, 0, 0, 0, 0x07, 0xff, 0, 0, 0, 1);
	CU_ASSERT_PTR_NOT_NULL_FATAL(scsi_asked);
	CU_ASSERT(scsi_asked->op == VMM_DISK_READ && scsi_asked->iov[0].iov_base == guest_ram + SCSI_DATA && scsi_asked->len_bytes == 512);
	scsi_answer(-EIO);
	CU_ASSERT_EQUAL(sense(), VMM_SCSI_READ_ERROR);
	IN(0, 0x35);
	CU_ASSERT_FATAL(scsi_asked && scsi_asked->op == VMM_DISK_FLUSH);
	scsi_answer(-EIO);
	CU_ASSERT_EQUAL(sense(), VMM_SCSI_WRITE_ERROR);
	IN(1024, 0x28, 0, 0, 0, 0x07, 0xff, 0, 0, 2);
	CU_ASSERT_EQUAL(sense(), VMM_SCSI_OUT_OF_RANGE);
	IN(512, 0x28, 0, 0, 0, 0, 0, 0, 0, 2);
	CU_ASSERT_EQUAL(response(), 1);
	IN(512, 0x2a, 0, 0, 0, 0, 0, 0, 0, 1); /* a write whose buffer is one for reading */
	CU_ASSERT_EQUAL(response(), 1);
	CU_ASSERT_PTR_NULL(scsi_asked);
}

static void unmaps(void)
{
	for (unsigned may = 0; may < 2; may++) {
		scsi_new(512, false, may);
		IN(32, 0x9e, 0x10, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 32);
		CU_ASSERT_EQUAL(guest_ram[SCSI_DATA + 14], may ? 0x80 : 0);
		memcpy(guest_ram + SCSI_DATA, "\0\x16\0\x10\0\0\0\0" "\0\0\0\0\0\0\0\x08" "\0\0\0\x10\0\0\0\0", 24);
		OUT(24, 0x42, 0, 0, 0, 0, 0, 0, 0, 24);
		CU_ASSERT(may || sense() == VMM_SCSI_BAD_OPCODE);
	}
	CU_ASSERT_FATAL(scsi_asked && scsi_asked->op == VMM_DISK_DISCARD);
	CU_ASSERT(scsi_asked->offset_bytes == 4096 && scsi_asked->len_bytes == 8192);
	scsi_answer(0);
	CU_ASSERT(sense() == 0 && residual() == 0);
}

/* Else the write could land after the guest has given it up, and over a newer one. */
static void an_abort_waits_for_the_disk(void)
{
	unsigned kicks;

	scsi_new(512, false, false);
	OUT(512, 0x2a, 0, 0, 0, 0, 0, 0, 0, 1);
	guest_desc(CONTROL, 0, 0x30000, 24, 1, 1);
	guest_desc(CONTROL, 1, 0x31000, 1, 2, 0);
	scsi_post(CONTROL);
	CU_ASSERT_EQUAL(guest_used(CONTROL), 0);
	kicks = guest_kicks;
	scsi_answer(0);
	CU_ASSERT_EQUAL(guest_kicks, kicks + 1);
	scsi.virtio.dev.ops->queue(&scsi.virtio.dev, REQUEST);
	CU_ASSERT_EQUAL(guest_used(CONTROL), 1);
}

static void reset_queue(void)
{
	guest_desc(CONTROL, 0, 0x30000, 24, 1, 1);
	guest_desc(CONTROL, 1, 0x31000, 1, 2, 0);
	guest_avail(CONTROL, scsi_avail[CONTROL]++, 0);
}

/* vioscsi repeats a write as soon as it has sent the reset; the old write must not land later. */
static void no_request_overtakes_a_reset(void)
{
	struct vmm_dev *dev = &scsi.virtio.dev;
	unsigned kicks;

	scsi_new(512, false, false);
	OUT(512, 0x2a, 0, 0, 0, 0, 0, 0, 0, 1);
	reset_queue(); /* its notification is late */
	dev->ops->queue(dev, REQUEST);
	OUT(512, 0x2a, 0, 0, 0, 0, 0, 0, 0, 1);
	OUT(512, 0x2a, 0, 0, 0, 0, 0, 0, 0, 1);
	CU_ASSERT_FATAL(scsi.n_busy == 1 && guest_used(CONTROL) == 0);
	scsi_answer(0);
	dev->ops->queue(dev, REQUEST);
	CU_ASSERT(guest_used(CONTROL) == 1 && guest_used(REQUEST) == 1 && scsi.n_busy == 2);

	/* A request that is already queued starts at once. */
	reset_queue();
	OUT(512, 0x2a, 0, 0, 0, 0, 0, 0, 0, 1);
	CU_ASSERT(guest_used(CONTROL) == 1 && scsi.n_busy == 3);

	/* The last request before the reset needs no disk. */
	scsi_new(512, false, false);
	reset_queue();
	kicks = guest_kicks;
	IN(8, 0x25);
	CU_ASSERT(guest_used(REQUEST) == 1 && guest_kicks == kicks + 1);
	dev->ops->queue(dev, REQUEST);
	CU_ASSERT_EQUAL(guest_used(CONTROL), 1);
}

static void grows(void)
{
	scsi_new(512, false, false);
	guest_desc(EVENT, 0, 0x30000, 16, 2, 0);
	scsi_post(EVENT);
	CU_ASSERT_EQUAL(guest_used(EVENT), 0);
	CU_ASSERT_TRUE(vmm_blk_size_set(&scsi, 3ull << 40, 512));
	scsi.virtio.dev.ops->queue(&scsi.virtio.dev, EVENT);
	CU_ASSERT_EQUAL(memcmp(guest_ram + 0x30000, "\3\0\0\0\1\0\0\0\0\0\0\0\x2a\x09\0\0", 16), 0);
	IN(8, 0x25);
	DATA_IS(0, "\xff\xff\xff\xff");
}

static void is_a_cd_drive(void)
{
	scsi_new(4096, true, false);
	scsi.cdrom = true;
	IN(96, 0x12, 0, 0, 0, 96);
	DATA_IS(0, "\5\x80");
	IN(8, 0x25);
	DATA_IS(0, "\0\0\1\xff\0\0\x08\0");
	IN(16, 0xa0, 0, 0, 0, 0, 0, 0, 0, 0, 16);
	DATA_IS(0, "\0\0\0\x08");
	IN(4096, 0x28, 0, 0, 0, 0, 3, 0, 0, 2); /* halves of two of the disk's blocks */
	CU_ASSERT_PTR_NOT_NULL_FATAL(scsi_asked);
	CU_ASSERT(scsi_asked->offset_bytes == 4096 && scsi_asked->len_bytes == 8192 && scsi_asked->n_iov == 3);
	CU_ASSERT(scsi_asked->iov[1].iov_base == guest_ram + SCSI_DATA && scsi_asked->iov[1].iov_len == 4096);
	scsi_answer(0);
	CU_ASSERT(sense() == 0 && residual() == 0);
	IN(4096, 0x28, 0, 0, 0, 1, 0xff, 0, 0, 2);
	CU_ASSERT_EQUAL(sense(), VMM_SCSI_OUT_OF_RANGE);
	OUT(2048, 0x2a, 0, 0, 0, 0, 0, 0, 0, 1);
	CU_ASSERT_EQUAL(sense(), VMM_SCSI_BAD_OPCODE);
}

UNIT_MAIN("scsi", { "says what it is", says_what_it_is }, { "reads and writes", reads_and_writes }, { "unmaps", unmaps },
	  { "no request overtakes a reset", no_request_overtakes_a_reset },
	  { "an abort waits for the disk", an_abort_waits_for_the_disk }, { "grows", grows }, { "is a CD drive", is_a_cd_drive })
