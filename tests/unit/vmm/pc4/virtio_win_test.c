/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the drivers of virtio-win assume beyond the virtio specification. */
#include "tests/unit/unit.h"
#include "tests/unit/vmm/guest.h"
#include "vmm/boot/bytes.h"
#include "vmm/devices/balloon.h"
#include "vmm/devices/blk.h"
#include "vmm/devices/net.h"
#include "vmm/devices/panic.h"
#include "vmm/devices/port.h"
#include "vmm/devices/rng.h"
#include "vmm/devices/tablet.h"

static struct vmm_disk disk = { .size_bytes = 1 << 20, .align_bytes = 512 };
static struct vmm_blk blk;

/* The INF files, and the library that all drivers share. */
static void library_check(struct vmm_virtio *vd)
{
	const uint8_t *cfg = vd->pci.cfg;
	unsigned types = 0;

	vmm_pci_pc4_set(&vd->pci);
	CU_ASSERT(vmm_le_get(cfg + 0x2c, 4) == 0x11001af4 && cfg[8] == 1 && cfg[0x3d]);
	for (const uint8_t *cap = cfg + cfg[0x34]; cap >= cfg + 0x40; cap = cfg + cap[1]) {
		if (cap[0] != 9)
			continue;
		CU_ASSERT_FALSE(types >> cap[3] & 1); /* the last one would win */
		CU_ASSERT(cap[8] % 4 == 0 && (cap[3] != 1 || cap[12] >= 56));
		types |= 1u << cap[3];
	}
	CU_ASSERT_EQUAL(types & 0x1e, 0x1e);
	CU_ASSERT_EQUAL(__builtin_popcount(vd->vops->queue_size), 1);
}

static void storage(void)
{
	guest_new();
	vmm_blk_init(&blk, &guest_host, "blk0", &disk, NULL);
	library_check(&blk.virtio);
	/* Without a seg_max, viostor sends longer chains than the vmm takes. */
	CU_ASSERT(blk.virtio.features & 4 && vmm_le_get(blk.virtio.config + 12, 4) >= 16);
	CU_ASSERT(vmm_le_get(blk.virtio.config + 12, 4) + 2 <= VMM_CHAIN_SEGS_MAX);
	vmm_blk_scsi_init(&blk, &guest_host, "blk0", &disk);
	library_check(&blk.virtio);
}

/* viostor reads the largest discard as blocks, not as sectors; the device takes 1 GiB at most. */
static void discard_limit(void)
{
	for (unsigned block = 512; block <= 4096; block *= 8) {
		struct vmm_disk thin = { .size_bytes = 1ull << 40,
					 .align_bytes = block,
					 .may_discard = true };

		guest_new();
		vmm_blk_init(&blk, &guest_host, "blk0", &thin, NULL);
		CU_ASSERT_EQUAL(vmm_le_get(blk.virtio.config + 36, 4) * block, 1u << 30);
	}
}

#define BUFFER 0x40000u
#define CONFIG 0x2000u

static size_t counted_bytes;
static unsigned calls;

static uint64_t driver_start(struct vmm_virtio *vd, uint32_t features, unsigned queues)
{
	library_check(vd);
	CU_ASSERT_EQUAL(vmm_pci_bus_add(&guest_pci, &vd->pci), 0);
	guest_driver(vmm_pci_bar(&vd->pci), 1, features, queues);
	counted_bytes = calls = 0;
	return vmm_pci_bar(&vd->pci);
}

/* Submits the chain at descriptor 0; returns the used length. */
static uint64_t submit(struct vmm_virtio *vd, unsigned queue)
{
	guest_avail(queue, 0, 0);
	vd->dev.ops->queue(&vd->dev, queue);
	CU_ASSERT_EQUAL(guest_used(queue), 1);
	return vmm_le_get(guest_ram + GUEST_USED(queue) + 8, 4);
}

static void netkvm(void)
{
	static struct vmm_net net = { .pairs = 2 };

	guest_new();
	vmm_net_init(&net, &guest_host, "net0");
	CU_ASSERT_EQUAL(guest_read(driver_start(&net.virtio, 1 << 17 | 1 << 22, 5) + CONFIG + 6, 2),
			1);
	CU_ASSERT(net.virtio.pci.n_vectors >= 5); /* or only one queue pair is used */
	/* The parts of a command are padded, and any length but 1 is a failure. */
	guest_put(BUFFER, 4 | 2ull << 32, 8);
	guest_desc(4, 0, BUFFER, 2, 1, 1);
	guest_desc(4, 1, BUFFER + 4, 2, 1, 2);
	guest_desc(4, 2, BUFFER + 8, 1, 2, 0);
	CU_ASSERT(submit(&net.virtio, 4) == 1 && net.active == 2);
}

static bool on_discard(void *host, size_t len_bytes)
{
	counted_bytes += len_bytes;
	return ++calls;
}

static void balloon(void)
{
	static struct vmm_balloon b;

	guest_new();
	guest_mem.discard = on_discard;
	vmm_balloon_init(&b, &guest_host);
	(void)driver_start(&b.virtio, 2, 3);
	CU_ASSERT(guest_kicks >= 3); /* the driver's first kick precedes DRIVER_OK */
	/* Page numbers have 64 bits. */
	for (unsigned i = 0; i < 16; i++)
		guest_put(BUFFER + 8 * i, 100 + i, 8);
	guest_desc(0, 0, BUFFER, 16 * 8, 0, 0);
	(void)submit(&b.virtio, 0);
	CU_ASSERT(calls == 1 && counted_bytes == 16ul * VMM_PAGE_SIZE);
}

static void on_output(void *arg, const uint8_t *data, size_t len_bytes)
{
	counted_bytes += len_bytes;
}

static void vioserial(void)
{
	static const struct vmm_port_ops ops = { .out = on_output };
	static struct vmm_port port;

	guest_new();
	vmm_port_init(&port, &guest_host, "agent", &ops, NULL);
	(void)driver_start(&port.virtio, 2, 4);
	/* A port gets a name only with multiport, and only below max_nr_ports. */
	CU_ASSERT(port.virtio.features & 2 && port.virtio.config[4]);
	/* The driver spins until a control message is used, even with no buffer for the answer. */
	guest_put(BUFFER, UINT32_MAX | 1ull << 48, 8);
	guest_desc(3, 0, BUFFER, 8, 0, 0);
	(void)submit(&port.virtio, 3);
	CU_ASSERT_EQUAL(port.news, VMM_PORT_NEWS_ADD);
	guest_desc(1, 0, BUFFER, 128 * VMM_PAGE_SIZE, 0, 0);
	(void)submit(&port.virtio, 1);
	CU_ASSERT_EQUAL(counted_bytes, 128ul * VMM_PAGE_SIZE);
}

static void viorng(void)
{
	static struct vmm_rng rng;

	guest_new();
	vmm_rng_init(&rng, &guest_host, explicit_bzero);
	(void)driver_start(&rng.virtio, 0, 1);
	guest_desc(0, 0, BUFFER, VMM_PAGE_SIZE, 2, 0);
	CU_ASSERT_EQUAL(submit(&rng.virtio, 0), VMM_RNG_CHUNK);
}

/* The configuration is accessed byte by byte, and an axis needs a maximum. */
static void vioinput(void)
{
	static struct vmm_tablet tablet;
	uint64_t config;

	guest_new();
	vmm_tablet_init(&tablet, &guest_host);
	config = driver_start(&tablet.virtio, 0, 2) + CONFIG;
	guest_write(config, 1, 0x12);
	guest_write(config + 1, 1, 1);
	CU_ASSERT(guest_read(config + 2, 1) == 20 && guest_read(config + 13, 1) == 0x7f);
}

static void pvpanic(void)
{
	static struct vmm_panic panic;

	guest_new();
	vmm_panic_init(&panic, &guest_host, NULL, NULL);
	CU_ASSERT_EQUAL(vmm_pci_bus_add(&guest_pci, &panic.pci), 0);
	CU_ASSERT(guest_read(vmm_pci_bar(&panic.pci), 1) & 1); /* or the driver does not start */
}

UNIT_MAIN("virtio-win", { "viostor and vioscsi", storage }, { "NetKVM", netkvm },
	  { "balloon", balloon }, { "vioserial", vioserial }, { "viorng", viorng },
	  { "vioinput", vioinput }, { "pvpanic", pvpanic }, { "discard limit", discard_limit })
