/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The bays' registers, and a disk that comes onto the bus and leaves it, as an operating system sees that. */
#include "tests/unit/vmm/guest.h"
#include "tests/unit/unit.h"

#include <errno.h>
#include <string.h>

#include "vmm/devices/blk.h"
#include "vmm/devices/net.h"

#define EVENTS (VMM_PORT_BAYS + VMM_BAYS_EVENTS)
#define EJECT  (VMM_PORT_BAYS + VMM_BAYS_EJECT)
#define SLOT   VMM_PCI_SLOT_BAY

static struct vmm_bays bays;
static unsigned ejected;

static void on_ejected(void *arg, unsigned bay)
{
	ejected |= 1u << bay;
}

static void fresh(void)
{
	guest_new();
	ejected = 0;
	vmm_bays_init(&bays, &guest_host, NULL, VMM_GSI_BAYS, on_ejected, NULL);
	guest_bus.bays = &bays;
}

static void test_events(void)
{
	fresh();
	vmm_bays_tell(&bays, VMM_BAYS_EVENT_LOOK(1));
	vmm_bays_tell(&bays, VMM_BAYS_EVENT_EJECT(0));
	CU_ASSERT_TRUE(guest_line[VMM_GSI_BAYS]);
	CU_ASSERT_EQUAL(guest_irqs, 2); /* an edge each */
	CU_ASSERT_EQUAL(guest_in(EVENTS, 1), 0x12);
	CU_ASSERT_FALSE(guest_line[VMM_GSI_BAYS]);
	CU_ASSERT_EQUAL(guest_in(EVENTS, 1), 0);
	guest_outp(EJECT, 1, 0xfe);
	CU_ASSERT_EQUAL(ejected, 6); /* there are no others */
	guest_outp(EVENTS, 1, 0xff);
	CU_ASSERT_EQUAL(ejected, 6);
	/* Without bays nobody is there. */
	guest_bus.bays = NULL;
	CU_ASSERT_EQUAL(guest_in(EVENTS, 1), 0xff);
	guest_outp(EJECT, 1, 1);
	CU_ASSERT_EQUAL(ejected, 6);
}

static void test_saved(void)
{
	uint8_t bytes[8];
	struct cl_writer w;
	struct cl_reader r;

	fresh();
	vmm_bays_tell(&bays, VMM_BAYS_EVENT_LOOK(0));
	cl_writer_init(&w, bytes, sizeof(bytes));
	bays.dev.ops->save(&bays.dev, &w);
	CU_ASSERT_EQUAL(cl_writer_done(&w), 4);
	fresh();
	cl_reader_init(&r, bytes, 4);
	CU_ASSERT_EQUAL(bays.dev.ops->restore(&bays.dev, &r), 0);
	bays.dev.ops->kick_all(&bays.dev);
	CU_ASSERT_TRUE(guest_line[VMM_GSI_BAYS]);
	CU_ASSERT_EQUAL(guest_in(EVENTS, 1), 1);
	for (unsigned i = 0; i < 4; i++) {
		uint8_t wrong[4];

		memcpy(wrong, bytes, 4);
		wrong[i] = 0x80;
		cl_reader_init(&r, wrong, 4);
		CU_ASSERT_EQUAL(bays.dev.ops->restore(&bays.dev, &r), -EBADMSG);
	}
}

static uint64_t now_ns = 1;

static uint64_t on_now(void)
{
	return now_ns;
}

static uint32_t timer_at(struct vmm_fixed *fixed, uint64_t seconds)
{
	uint32_t ticks = 0;

	now_ns = seconds * 1000000000;
	for (unsigned i = 0; i < 4; i++)
		ticks |= (uint32_t)vmm_fixed_read(fixed, VMM_FIXED_TIMER + i) << (8 * i);
	return ticks;
}

/* Across the first wrap, and after ten years of uptime. */
static void test_timer_wraps(void)
{
	static struct vmm_fixed fixed;
	uint32_t before;

	fresh();
	vmm_fixed_init(&fixed, &guest_host, VMM_GSI_SCI, on_now);
	before = timer_at(&fixed, 1199);
	CU_ASSERT_TRUE(timer_at(&fixed, 1200) < before);
	CU_ASSERT_EQUAL(timer_at(&fixed, 1200) - before, 3579545);
	CU_ASSERT_EQUAL(timer_at(&fixed, 315360000) - before,
			(uint32_t)((315360000ull - 1199) * 3579545));
}

/* With a firmware: a general-purpose event, on the line of the fixed hardware. */
static void test_general_event(void)
{
	static struct vmm_fixed fixed;
	const unsigned status = VMM_PORT_BAYS + VMM_BAYS_GPE_STATUS, enable = VMM_PORT_BAYS + VMM_BAYS_GPE_ENABLE;

	fresh();
	vmm_fixed_init(&fixed, &guest_host, VMM_GSI_SCI, on_now);
	vmm_bays_init(&bays, &guest_host, &fixed, VMM_GSI_BAYS, on_ejected, NULL);
	vmm_bays_tell(&bays, VMM_BAYS_EVENT_LOOK(0));
	CU_ASSERT_FALSE(guest_line[VMM_GSI_SCI]); /* nobody wants it yet */
	guest_outp(enable, 1, 0xff);
	CU_ASSERT_EQUAL(guest_in(enable, 1), 2);
	CU_ASSERT_TRUE(guest_line[VMM_GSI_SCI]);
	CU_ASSERT_EQUAL(guest_in(status, 1), 2);
	guest_outp(status, 1, 2);
	CU_ASSERT_FALSE(guest_line[VMM_GSI_SCI]);
	CU_ASSERT_EQUAL(guest_in(EVENTS, 1), 1);
	/* Each holds the line for itself. */
	vmm_bays_tell(&bays, VMM_BAYS_EVENT_EJECT(0));
	vmm_fixed_write(&fixed, VMM_FIXED_EVENT + 3, 1);
	vmm_fixed_power_button(&fixed);
	guest_outp(status, 1, 2);
	CU_ASSERT_TRUE(guest_line[VMM_GSI_SCI]);
	vmm_fixed_write(&fixed, VMM_FIXED_EVENT + 1, 1);
	CU_ASSERT_FALSE(guest_line[VMM_GSI_SCI]);
	CU_ASSERT_FALSE(guest_line[VMM_GSI_BAYS]);
}

static void test_bus(void)
{
	static struct vmm_blk blk;
	static const uint64_t generation = 1;
	static const struct vmm_disk_ops ops;
	struct vmm_disk disk = { .ops = &ops, .align_bytes = 512, .empty = true };
	uint8_t before[VMM_PCI_CFG_BYTES];

	fresh();
	vmm_blk_init(&blk, &guest_host, "blk0", &disk, &generation);
	CU_ASSERT_EQUAL(guest_cfg_read(SLOT, 0, 4), 0xffffffff);
	disk.size_bytes = 1 << 20;
	disk.readonly = true;
	vmm_blk_disk_changed(&blk);
	vmm_pci_bus_plug(&guest_pci, &blk.virtio.pci, SLOT);
	CU_ASSERT_EQUAL(guest_cfg_read(SLOT, 0, 4), 0x10421af4);
	/* It takes no part of memory before the guest has given it one. */
	CU_ASSERT_EQUAL(guest_cfg_read(SLOT, 4, 2) & 2, 0);
	CU_ASSERT_EQUAL(guest_cfg_read(SLOT, 0x10, 4), 0);
	CU_ASSERT_TRUE(blk.virtio.features & 1u << 5);
	/* What the guest has set is gone with it: the next one, or a migration's destination, finds a new device. */
	memcpy(before, blk.virtio.pci.cfg, sizeof(before));
	guest_cfg_write(SLOT, 0x10, 4, 0xc1000000);
	guest_cfg_write(SLOT, 4, 2, 2);
	guest_cfg_write(SLOT, 0x3c, 1, 7);
	guest_write(0xc1004000, 4, 0xfee00000);
	CU_ASSERT_EQUAL(blk.virtio.pci.vectors[0].address, 0xfee00000);
	vmm_pci_bus_unplug(&guest_pci, SLOT);
	CU_ASSERT_EQUAL(memcmp(before, blk.virtio.pci.cfg, sizeof(before)), 0);
	CU_ASSERT_EQUAL(blk.virtio.pci.vectors[0].address, 0);
	CU_ASSERT_EQUAL(guest_read(0xc1004000, 4), 0xffffffff);
	CU_ASSERT_EQUAL(guest_cfg_read(SLOT, 0, 4), 0xffffffff);
	disk.size_bytes = 0;
	disk.readonly = false;
	vmm_blk_disk_changed(&blk);
	CU_ASSERT_FALSE(blk.virtio.features & 1u << 5);
}

/* An empty place for a network becomes one, and another one after that. */
static void test_net(void)
{
	static const uint8_t mac[] = { 0x52, 0x54, 0, 1, 2, 3 }, none[6];
	static struct vmm_net net = { .pairs = 2 };

	fresh();
	vmm_net_init(&net, &guest_host, "net1");
	CU_ASSERT_FALSE(vmm_net_is(&net));
	vmm_net_change(&net, mac, 9000);
	CU_ASSERT_TRUE(vmm_net_is(&net));
	CU_ASSERT_EQUAL(memcmp(net.virtio.config, mac, 6), 0);
	CU_ASSERT_TRUE(net.virtio.features & 1u << 3);
	vmm_pci_bus_plug(&guest_pci, &net.virtio.pci, SLOT + VMM_BAY_NET - 1);
	CU_ASSERT_EQUAL(guest_cfg_read(SLOT + VMM_BAY_NET - 1, 0, 4), 0x10411af4);
	vmm_pci_bus_unplug(&guest_pci, SLOT + VMM_BAY_NET - 1);
	vmm_net_change(&net, none, 0);
	CU_ASSERT_FALSE(vmm_net_is(&net));
	CU_ASSERT_FALSE(net.virtio.features & 1u << 3);
}

UNIT_MAIN("bays", { "events", test_events }, { "saved", test_saved }, { "a general-purpose event", test_general_event }, { "the PM timer wraps", test_timer_wraps },
	  { "on the bus and off it", test_bus }, { "a network", test_net })
