/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vmm/devices/ahci.c and cdrom.c: a driver finds the drive, reads its disc, and takes its commands back; and what is nonsense. */
#include <errno.h>
#include <stdlib.h>

#include "tests/unit/unit.h"
#include "tests/unit/vmm/guest.h"
#include "vmm/boot/bytes.h"
#include "vmm/devices/ahci.h"

#define SLOT  1u
#define PORT  0x100u
#define LIST  0x10000u
#define FIS   0x11000u
#define TABLE 0x12000u
#define DATA  0x20000u
#define ISO_BYTES (200u * VMM_CDROM_BLOCK)

static struct vmm_ahci ahci;
static struct vmm_disk disk;
static struct vmm_disk_req *waiting;
static uint8_t buffer[VMM_AHCI_PIECE] __attribute__((aligned(4096)));
static uint64_t bar;

static int on_submit(struct vmm_disk *d, struct vmm_disk_req *req)
{
	CU_ASSERT_PTR_NULL_FATAL(waiting);
	CU_ASSERT_EQUAL(req->offset_bytes % d->align_bytes + req->len_bytes % d->align_bytes, 0);
	CU_ASSERT_TRUE(req->offset_bytes + req->len_bytes <= d->size_bytes);
	waiting = req;
	return 0;
}

static const struct vmm_disk_ops disk_ops = { .submit = on_submit };

/* Each block of the disc begins with its number. */
static void disk_answer(int res)
{
	struct vmm_disk_req *req = waiting;

	CU_ASSERT_PTR_NOT_NULL_FATAL(req);
	waiting = NULL;
	for (uint64_t at = 0; at < req->len_bytes; at += VMM_CDROM_BLOCK)
		vmm_le_put((uint8_t *)req->iov[0].iov_base + at, (req->offset_bytes + at) / VMM_CDROM_BLOCK, 4);
	req->done(req, res);
}

static uint32_t reg(uint32_t offset)
{
	return (uint32_t)guest_read(bar + offset, 4);
}

static void drive_new(unsigned align_bytes)
{
	guest_new();
	waiting = NULL;
	disk = (struct vmm_disk){ .ops = &disk_ops, .size_bytes = ISO_BYTES, .align_bytes = align_bytes, .readonly = true };
	vmm_ahci_init(&ahci, &guest_host, &disk, buffer);
	vmm_ahci_size_set(&ahci, disk.size_bytes);
	CU_ASSERT_EQUAL(vmm_pci_bus_add(&guest_pci, &ahci.pci), 0);
	bar = guest_cfg_read(SLOT, 0x24, 4);
	guest_cfg_write(SLOT, ahci.pci.msi_cap + 4, 4, 0xfee00000);
	guest_cfg_write(SLOT, ahci.pci.msi_cap + 12, 2, 0x41);
	guest_cfg_write(SLOT, ahci.pci.msi_cap + 2, 2, 1);
	guest_write(bar + 4, 4, 0x80000002);
	guest_write(bar + PORT + 0x00, 4, LIST);
	guest_write(bar + PORT + 0x08, 4, FIS);
	guest_write(bar + PORT + 0x14, 4, 0x40000003);
	guest_write(bar + PORT + 0x18, 4, 0x11);
}

/* In the third slot: data goes to two places, the first of 100 bytes. */
static void issue(uint8_t command, const uint8_t *cdb, uint32_t len)
{
	uint8_t *header = guest_ram + LIST + 3 * 32, *table = guest_ram + TABLE;

	memset(table, 0, 0x100);
	table[0] = 0x27;
	table[1] = 0x80;
	table[2] = command;
	if (cdb)
		memcpy(table + 0x40, cdb, VMM_CDROM_CDB_BYTES);
	vmm_le_put(table + 0x80, DATA, 8);
	vmm_le_put(table + 0x8c, 100 - 1, 4);
	vmm_le_put(table + 0x90, DATA + 100, 8);
	vmm_le_put(table + 0x9c, len > 100 ? len - 100 - 1 : 1, 4);
	memset(header, 0, 32);
	vmm_le_put(header + 2, 2, 2);
	vmm_le_put(header + 8, TABLE, 8);
	guest_write(bar + PORT + 0x38, 4, 1u << 3);
	ahci.dev.ops->queue(&ahci.dev, 0);
}

static uint32_t moved(void)
{
	return (uint32_t)vmm_le_get(guest_ram + LIST + 3 * 32 + 4, 4);
}

static void a_driver_finds_it(void)
{
	static const uint8_t capacity[VMM_CDROM_CDB_BYTES] = { 0x25 }, inquiry[VMM_CDROM_CDB_BYTES] = { 0x12, [4] = 36 };

	drive_new(512);
	CU_ASSERT_EQUAL(guest_cfg_read(SLOT, 8, 4) >> 8, 0x010601);
	CU_ASSERT_EQUAL(reg(PORT + 0x24), 0xeb140101);
	CU_ASSERT_EQUAL(reg(PORT + 0x28) & 0xf, 3);
	issue(0xa1, NULL, 512);
	CU_ASSERT_EQUAL(moved(), 512);
	CU_ASSERT_EQUAL(guest_ram[DATA + 1] & 0x1f, 5);
	CU_ASSERT_EQUAL(guest_ram[FIS + 0x20], 0x5f);
	CU_ASSERT_EQUAL(reg(PORT + 0x38), 0);
	CU_ASSERT_EQUAL(guest_msi_data, 0x41);
	CU_ASSERT_EQUAL(reg(8), 1);
	guest_write(bar + PORT + 0x10, 4, 3);
	guest_write(bar + 8, 4, 1);
	CU_ASSERT_EQUAL(reg(8), 0);
	issue(0xa0, inquiry, 36);
	CU_ASSERT_EQUAL(guest_ram[DATA], 5);
	CU_ASSERT_EQUAL(memcmp(guest_ram + DATA + 8, "HOLDFAST", 8), 0);
	issue(0xa0, capacity, 8);
	CU_ASSERT_EQUAL(moved(), 8);
	CU_ASSERT_EQUAL(guest_ram[DATA + 3], 199);
	CU_ASSERT_EQUAL(guest_ram[DATA + 6], 8);
}

static void it_reads(void)
{
	static const uint8_t read[VMM_CDROM_CDB_BYTES] = { 0x28, [5] = 7, [8] = 100 }, past[VMM_CDROM_CDB_BYTES] = { 0x28, [5] = 199, [8] = 2 };
	static const uint8_t sense[VMM_CDROM_CDB_BYTES] = { 0x03, [4] = 18 };

	for (unsigned align = 512; align <= 4096; align *= 8) {
		drive_new(align);
		issue(0xa0, read, 100 * VMM_CDROM_BLOCK);
		disk_answer(0);
		CU_ASSERT_EQUAL(reg(PORT + 0x38), 8); /* a piece is not all */
		disk_answer(0);
		CU_ASSERT_EQUAL(reg(PORT + 0x38), 0);
		CU_ASSERT_EQUAL(moved(), 100 * VMM_CDROM_BLOCK);
		for (unsigned i = 0; i < 100; i++)
			CU_ASSERT_EQUAL(vmm_le_get(guest_ram + DATA + i * VMM_CDROM_BLOCK, 4), 7 + i);
	}
	issue(0xa0, past, 4096);
	CU_ASSERT_PTR_NULL(waiting);
	CU_ASSERT_EQUAL(reg(PORT + 0x20), 0x5451);
	CU_ASSERT_EQUAL(reg(PORT + 0x38), 8);
	ahci.dev.ops->queue(&ahci.dev, 0); /* no more until the driver has seen it */
	CU_ASSERT_EQUAL(reg(PORT + 0x38), 8);
	guest_write(bar + PORT + 0x18, 4, 0x10);
	guest_write(bar + PORT + 0x18, 4, 0x11);
	issue(0xa0, sense, 18);
	CU_ASSERT_EQUAL(guest_ram[DATA + 2], 5);
	CU_ASSERT_EQUAL(guest_ram[DATA + 12], 0x21);
	issue(0xa0, read, 4096);
	disk_answer(-EIO);
	CU_ASSERT_EQUAL(reg(PORT + 0x20), 0x3451);
}

/* A driver that stops the port waits until nothing comes any more. */
static void taken_back(void)
{
	static const uint8_t read[VMM_CDROM_CDB_BYTES] = { 0x28, [8] = 1 };

	drive_new(512);
	issue(0xa0, read, VMM_CDROM_BLOCK);
	guest_write(bar + PORT + 0x18, 4, 0x10);
	CU_ASSERT_EQUAL(reg(PORT + 0x18) & 0x8000, 0x8000);
	memset(guest_ram + DATA, 0x77, 16);
	disk_answer(0);
	CU_ASSERT_EQUAL(reg(PORT + 0x18) & 0x8000, 0);
	CU_ASSERT_EQUAL(guest_ram[DATA], 0x77);
	CU_ASSERT_EQUAL(moved(), 0);
}

/* Windows removes a drive whose port still runs after a link reset. */
static void link_reset(void)
{
	static const uint8_t read[VMM_CDROM_CDB_BYTES] = { 0x28, [8] = 1 };

	drive_new(512);
	issue(0xa0, read, VMM_CDROM_BLOCK);
	guest_write(bar + PORT + 0x18, 4, 0x10);
	guest_write(bar + PORT + 0x2c, 4, 1);
	guest_write(bar + PORT + 0x2c, 4, 0);
	CU_ASSERT_EQUAL(reg(PORT + 0x18) & 0x8000, 0);
	memset(guest_ram + DATA, 0x77, 16);
	disk_answer(0);
	CU_ASSERT_EQUAL(guest_ram[DATA], 0x77);
}

/* A driver that refills a low slot at once does not starve a higher one. */
static void in_turn(void)
{
	static const uint8_t read[VMM_CDROM_CDB_BYTES] = { 0x28, [8] = 1 };

	drive_new(512);
	issue(0xa0, read, VMM_CDROM_BLOCK);
	memcpy(guest_ram + LIST + 9 * 32, guest_ram + LIST + 3 * 32, 32);
	guest_write(bar + PORT + 0x38, 4, 1u << 9);
	disk_answer(0);
	issue(0xa0, read, VMM_CDROM_BLOCK);
	disk_answer(0);
	CU_ASSERT_EQUAL(reg(PORT + 0x38), 1u << 3);
}

/* Half of a command is done when the VM is paused: elsewhere it begins anew. */
static void it_moves(void)
{
	static const uint8_t read[VMM_CDROM_CDB_BYTES] = { 0x28, [8] = 100 };
	static uint8_t bytes[VMM_DEV_STATE_MAX];
	struct cl_writer w;
	struct cl_reader r;
	long len;

	drive_new(512);
	issue(0xa0, read, 100 * VMM_CDROM_BLOCK);
	ahci.dev.quiesced = true;
	disk_answer(0);
	CU_ASSERT_EQUAL(ahci.dev.ops->in_flight(&ahci.dev), 0);
	cl_writer_init(&w, bytes, sizeof(bytes));
	ahci.dev.ops->save(&ahci.dev, &w);
	len = cl_writer_done(&w);
	vmm_ahci_init(&ahci, &guest_host, &disk, buffer);
	vmm_ahci_size_set(&ahci, disk.size_bytes);
	guest_pci.funcs[SLOT] = NULL;
	CU_ASSERT_EQUAL(vmm_pci_bus_add(&guest_pci, &ahci.pci), 0);
	cl_reader_init(&r, bytes, (size_t)len - 1);
	CU_ASSERT_EQUAL(ahci.dev.ops->restore(&ahci.dev, &r), -EBADMSG);
	cl_reader_init(&r, bytes, (size_t)len);
	CU_ASSERT_EQUAL(ahci.dev.ops->restore(&ahci.dev, &r), 0);
	ahci.dev.ops->kick_all(&ahci.dev);
	ahci.dev.ops->queue(&ahci.dev, 0);
	disk_answer(0);
	disk_answer(0);
	CU_ASSERT_EQUAL(vmm_le_get(guest_ram + DATA + 99 * VMM_CDROM_BLOCK, 4), 99);
	CU_ASSERT_EQUAL(reg(PORT + 0x38), 0);
}

/* After a migration the guest may run before the image is open. */
static void held(void)
{
	static const uint8_t read[VMM_CDROM_CDB_BYTES] = { 0x28, [8] = 1 };
	struct vmm_disk_watch watch = { .hold = true };

	drive_new(512);
	disk.watch = &watch;
	issue(0xa0, read, VMM_CDROM_BLOCK);
	CU_ASSERT_EQUAL(ahci.dev.ops->in_flight(&ahci.dev), 0);
	disk.watch = NULL;
	guest_host.disks_held = true; /* for a checkpoint of fault tolerance */
	ahci.dev.ops->queue(&ahci.dev, 0);
	CU_ASSERT_EQUAL(ahci.dev.ops->in_flight(&ahci.dev), 0);
	guest_host.disks_held = false;
	ahci.dev.ops->queue(&ahci.dev, 0);
	disk_answer(0);
	CU_ASSERT_EQUAL(moved(), VMM_CDROM_BLOCK);
}

static void nonsense(void)
{
	static const uint8_t read[VMM_CDROM_CDB_BYTES] = { 0x28, [8] = 1 };

	drive_new(512);
	guest_write(bar + PORT + 4, 4, 0xffffffff); /* its list is no memory */
	issue(0xa0, read, VMM_CDROM_BLOCK);
	CU_ASSERT_EQUAL(reg(PORT + 0x20) & 1, 1);
	drive_new(512);
	issue(0xec, NULL, 512);
	CU_ASSERT_EQUAL(reg(PORT + 0x20), 0x0451);
	drive_new(512);
	issue(0xa0, read, VMM_CDROM_BLOCK);
	vmm_le_put(guest_ram + TABLE + 0x90, UINT64_MAX - 10, 8); /* meanwhile */
	disk_answer(0);
	CU_ASSERT_EQUAL(reg(PORT + 0x20) & 1, 1);
}

UNIT_MAIN("cdrom", { "a driver finds it", a_driver_finds_it }, { "it reads", it_reads }, { "taken back", taken_back },
	  { "link reset", link_reset }, { "in turn", in_turn }, { "it moves", it_moves }, { "held", held }, { "nonsense", nonsense })
