/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A hostile guest with a CD drive and a flash chip: registers, command lists that change while they are used, answers of the disk
 * and saved state as the input says.
 *
 * fuzz-sources: common/cl_types.c vmm/devices/crb.c vmm/devices/hotplug.c vmm/mem.c vmm/bus.c vmm/devices/clocks vmm/devices/bays.c vmm/devices/pci.c vmm/devices/pci_irq.c vmm/devices/serial.c vmm/devices/pm.c vmm/devices/q35.c vmm/devices/smm.c vmm/devices/fixed.c vmm/devices/fwcfg.c vmm/devices/cmos.c vmm/devices/genid.c vmm/devices/vga.c vmm/devices/vga_window.c vmm/devices/ps2.c vmm/devices/flash.c vmm/devices/ahci.c vmm/devices/storage/hba.c vmm/devices/cdrom.c common/cl_wire.c
 */
#include <errno.h>
#include <stdlib.h>

#include "tests/unit/vmm/guest.h"
#include "vmm/devices/ahci.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

#define LIST  0x10000u
#define TABLE 0x10400u
#define CHIP  0xffc00000u

static struct vmm_ahci ahci;
static struct vmm_flash flash;
static struct vmm_disk disk;
static struct vmm_disk_req *waiting;
static uint8_t buffer[VMM_AHCI_PIECE], chip[4 * VMM_FLASH_BLOCK];

static int on_submit(struct vmm_disk *d, struct vmm_disk_req *req)
{
	if (waiting || req->iov[0].iov_base != buffer || req->iov[0].iov_len != req->len_bytes || !req->len_bytes ||
	    req->len_bytes > sizeof(buffer) || req->offset_bytes % d->align_bytes || req->len_bytes % d->align_bytes ||
	    req->offset_bytes + req->len_bytes > d->size_bytes)
		abort();
	waiting = req;
	return 0;
}

static const struct vmm_disk_ops disk_ops = { .submit = on_submit };

static void disk_answer(int res)
{
	struct vmm_disk_req *req = waiting;

	waiting = NULL;
	if (req)
		req->done(req, res);
}

static void on_hide(void *arg, bool on)
{
}

static void on_store(void *arg)
{
	if (flash.first >= flash.end || flash.end > sizeof(chip))
		abort();
	flash.first = flash.end = 0;
}

/* There and back with one byte changed. */
static void move(struct vmm_dev *dev, uint64_t at, uint8_t bits)
{
	static uint8_t state[VMM_DEV_STATE_MAX];
	struct cl_writer w;
	struct cl_reader r;

	if (waiting)
		return; /* only a quiet device is saved */
	cl_writer_init(&w, state, sizeof(state));
	dev->ops->save(dev, &w);
	if (cl_writer_done(&w) <= 0)
		abort();
	state[at % w.pos] ^= bits;
	cl_reader_init(&r, state, w.pos);
	if (dev->ops->restore(dev, &r) == 0)
		dev->ops->kick_all(dev);
}

/* 12 bytes: what, where (4), value (7). */
static void step(const uint8_t *s)
{
	unsigned width = 1u << (s[0] >> 4 & 3);
	uint64_t value = 0;
	uint32_t where;

	memcpy(&where, s + 1, 4);
	memcpy(&value, s + 5, 7);
	switch (s[0] & 7) {
	case 0:
		guest_write(vmm_pci_bar(&ahci.pci) + (where & 0x1ff), width, value);
		break;
	case 1:
		(void)guest_read(vmm_pci_bar(&ahci.pci) + (where & 0x1ff), width);
		break;
	case 2: /* headers and tables */
		(void)vmm_mem_write(&guest_mem, LIST + (where & 0xfff), &value, 7);
		break;
	case 3:
		ahci.dev.ops->queue(&ahci.dev, 0);
		break;
	case 4:
		disk_answer(where & 1 ? -EIO : 0);
		break;
	case 5:
		guest_write(CHIP + where % sizeof(chip), width, value);
		(void)guest_read(CHIP + where % sizeof(chip), width);
		break;
	case 6:
		move(where & 1 ? &ahci.dev : &flash.dev, value, s[11]);
		break;
	case 7:
		ahci.dev.quiesced = where & 1;
		guest_cfg_write(1, where >> 8 & 0xff, width, (uint32_t)value);
		break;
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	guest_machine_version = 5 + len / 2 % 2;
	guest_new();
	guest_host.flash_hide = on_hide;
	waiting = NULL;
	disk = (struct vmm_disk){ .ops = &disk_ops, .size_bytes = len / 4 % 3 ? 1 << 20 : 1 << 30, .align_bytes = len % 2 ? 512 : 4096, .readonly = true };
	vmm_ahci_init(&ahci, &guest_host, &disk, buffer);
	vmm_ahci_size_set(&ahci, disk.size_bytes);
	(void)vmm_pci_bus_add(&guest_pci, &ahci.pci);
	vmm_flash_init(&flash, &guest_host, CHIP, chip, sizeof(chip), on_store, NULL);
	guest_bus.flash = &flash;
	/* A driver that is about to send a command of 12 bytes. */
	guest_write(vmm_pci_bar(&ahci.pci) + 0x100, 4, LIST);
	guest_write(vmm_pci_bar(&ahci.pci) + 0x118, 4, 0x11);
	guest_ram[LIST + 2] = 2;
	guest_ram[LIST + 9] = TABLE >> 8 & 0xff;
	guest_ram[LIST + 10] = TABLE >> 16;
	memcpy(guest_ram + TABLE, "\x27\x80\xa0", 3);
	for (; len >= 12; data += 12, len -= 12)
		step(data);
	ahci.dev.quiesced = true;
	while (waiting)
		disk_answer(0);
	if (ahci.dev.ops->in_flight(&ahci.dev))
		abort();
	return 0;
}
