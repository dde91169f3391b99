/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A hostile guest: port and memory accesses, ring contents, disk answers and saved state as the input
 * says, against every device model.  The devices start with a driver that got to DRIVER_OK, so that the
 * fuzzer is in the queues at once.
 *
 * fuzz-sources: common/cl_types.c vmm/devices/crb.c vmm/devices/hotplug.c vmm/mem.c vmm/bus.c vmm/devices/clocks vmm/devices/virtq.c vmm/devices/pci.c vmm/devices/pci_irq.c vmm/devices/virtio.c vmm/devices/virtio_pci.c vmm/devices/serial.c vmm/devices/pm.c vmm/devices/q35.c vmm/devices/smm.c vmm/devices/fixed.c vmm/devices/fwcfg.c vmm/devices/cmos.c vmm/devices/blk.c vmm/devices/blk_virtio.c vmm/devices/blk_scsi.c vmm/devices/cdrom.c vmm/devices/scsi_disk.c vmm/devices/net.c vmm/devices/net_header.c vmm/devices/console.c vmm/devices/rng.c vmm/devices/balloon.c vmm/devices/port.c vmm/devices/panic.c vmm/devices/watchdog.c vmm/devices/genid.c vmm/devices/flash.c common/cl_wire.c vmm/devices/bays.c vmm/devices/vga.c vmm/devices/vga_window.c vmm/devices/ps2.c vmm/devices/tablet.c vmm/display/screen.c
 */
#include <errno.h>
#include <stdlib.h>

#include "tests/unit/vmm/guest.h"
#include "vmm/devices/balloon.h"
#include "vmm/devices/blk.h"
#include "vmm/devices/console.h"
#include "vmm/devices/net.h"
#include "vmm/devices/panic.h"
#include "vmm/devices/port.h"
#include "vmm/devices/rng.h"
#include "vmm/devices/tablet.h"
#include "vmm/display/screen.h"
#include "vmm/devices/watchdog.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

#define SLOTS 7u
#define BAY_GPA (VMM_GPA_PCI + 0xf00000u)
#define DEVS  (SLOTS + 1) /* and one in a bay */

static struct vmm_blk blk, hot;
static struct vmm_bays bays;
static struct vmm_net net;
static struct vmm_console console;
static struct vmm_rng rng;
static struct vmm_balloon balloon;
static struct vmm_tablet tablet;
static struct vmm_vga vga;
static struct vmm_ps2 ps2;
static uint8_t video[VMM_VIDEO_FILE_BYTES]; /* what a viewer's process sees */
static struct vmm_port port;
static struct vmm_fwcfg fwcfg;
static struct vmm_cmos cmos;
static struct vmm_q35 q35;
static struct vmm_fixed fixed;
static struct vmm_virtio *const devs[DEVS] = { &blk.virtio, &net.virtio, &console.virtio,
						&rng.virtio, &balloon.virtio, &tablet.virtio, &port.virtio, &hot.virtio };
static struct vmm_panic panic;
static struct vmm_watchdog dog;
static struct vmm_genid genid;
static struct vmm_disk disk, hot_disk;
static struct vmm_disk_req *waiting[2 * VMM_BLK_QUEUE_SIZE];
static unsigned n_waiting;
static uint64_t generation = 1;

static int on_submit(struct vmm_disk *d, struct vmm_disk_req *req)
{
	if (n_waiting == 2 * VMM_BLK_QUEUE_SIZE || (d == &hot_disk && d->empty))
		abort(); /* more in flight than the devices admit, or to nothing */
	waiting[n_waiting++] = req;
	return 0;
}

static const struct vmm_disk_ops disk_ops = { .submit = on_submit };

/* What a back end does with the buffers it was given. */
static void disk_answer(unsigned i, int res)
{
	struct vmm_disk_req *req;

	if (!n_waiting)
		return;
	i %= n_waiting;
	req = waiting[i];
	waiting[i] = waiting[--n_waiting];
	for (unsigned v = 0; v < req->n_iov; v++) {
		uint8_t *p = req->iov[v].iov_base;

		if (p < guest_ram || req->iov[v].iov_len > (size_t)(guest_ram + GUEST_RAM_BYTES - p))
			abort();
		if (req->op == VMM_DISK_READ && req->iov[v].iov_len)
			p[0] = p[req->iov[v].iov_len - 1] = 0x55;
	}
	req->done(req, res);
}

/* What reaches the host's kernel: all of it the driver's memory, and a header that stays within the frame. */
static int on_tx(void *arg, unsigned pair, const struct iovec *iov, unsigned n, size_t len)
{
	const struct vmm_net_header *h = iov[0].iov_base;
	size_t sum = iov[0].iov_len;

	for (unsigned i = 1; i < n; i++) {
		const uint8_t *p = iov[i].iov_base;

		if (p < guest_ram || iov[i].iov_len > (size_t)(guest_ram + GUEST_RAM_BYTES - p))
			abort();
		sum += iov[i].iov_len;
	}
	if (sum != len || len > VMM_NET_PACKET_MAX || h->hdr_len_le > len - VMM_NET_HDR_BYTES ||
	    (h->flags && (size_t)h->csum_start_le + h->csum_offset_le + 2 > len - VMM_NET_HDR_BYTES) ||
	    (h->gso_type && (!h->flags || !h->gso_size_le)))
		abort();
	return len % 7 == 3 ? -EAGAIN : 0;
}

static void on_ready(void *arg)
{
}

static void on_rx_ready(void *arg, unsigned pair)
{
}

static void fill(void *out, size_t out_len)
{
	memset(out, 1, out_len);
}

static bool on_discard(void *host, uint64_t len_bytes)
{
	uint8_t *p = host;

	if (p < guest_ram || (p - guest_ram) % VMM_PAGE_SIZE || len_bytes % VMM_PAGE_SIZE ||
	    len_bytes > (size_t)(guest_ram + GUEST_RAM_BYTES - p))
		abort();
	memset(host, 0, len_bytes);
	return true;
}

static int64_t on_now(void)
{
	return 1;
}

static uint64_t on_now_ns(void)
{
	return 1;
}

static void on_video_move(void *arg, uint64_t gpa)
{
}

static void on_opened(void *arg, bool open)
{
}

static void on_panic(void *arg, bool dumps)
{
}

static void on_arm(void *arg, uint64_t after_ms)
{
}

/* What vmm/bays.c does: off the bus at once, and empty when nothing is in flight. */
static void on_ejected(void *arg, unsigned bay)
{
	if (!guest_pci.funcs[VMM_PCI_SLOT_BAY + bay])
		return;
	vmm_pci_bus_unplug(&guest_pci, VMM_PCI_SLOT_BAY + bay);
	hot.virtio.dev.ops->reset(&hot.virtio.dev);
}

static void bay_change(void)
{
	if (guest_pci.funcs[VMM_PCI_SLOT_BAY] || hot.virtio.resetting)
		return;
	if (hot.virtio.dev.ops->in_flight(&hot.virtio.dev))
		abort();
	hot_disk.empty = !hot_disk.empty;
	hot_disk.size_bytes = hot_disk.empty ? 0 : 65536;
	vmm_blk_disk_changed(&hot);
	if (!hot_disk.empty)
		vmm_pci_bus_plug(&guest_pci, &hot.virtio.pci, VMM_PCI_SLOT_BAY);
}

static const struct vmm_port_ops port_ops = { .out = guest_on_out, .in_ready = on_ready, .opened = on_opened };

static void machine_new(void)
{
	static const uint8_t mac[6] = { 2 };

	guest_new();
	guest_host.video_move = on_video_move;
	memset(video + VMM_VIDEO_REGS_AT, 0, VMM_PAGE_SIZE);
	guest_framebuffer_add(video, GUEST_RAM_BYTES);
	vmm_vga_init(&vga, &guest_host, (struct vmm_vga_regs *)(video + VMM_VIDEO_REGS_AT));
	vmm_ps2_init(&ps2, &guest_host);
	vmm_tablet_init(&tablet, &guest_host);
	guest_bus.vga = &vga;
	guest_bus.ps2 = &ps2;
	n_waiting = 0;
	disk = (struct vmm_disk){ .ops = &disk_ops, .size_bytes = 65536, .align_bytes = 512 };
	vmm_blk_init(&blk, &guest_host, "blk0", &disk, &generation);
	hot_disk = (struct vmm_disk){ .ops = &disk_ops, .size_bytes = 65536, .align_bytes = 512 };
	vmm_blk_init(&hot, &guest_host, "blk1", &hot_disk, &generation);
	memcpy(net.mac, mac, sizeof(mac));
	net.tx = on_tx;
	net.rx_ready = on_rx_ready;
	net.pairs = 2;
	net.offloads = VMM_NET_F_OFFLOADS;
	net.mtu = 9000;
	vmm_net_init(&net, &guest_host, "net0");
	vmm_console_init(&console, &guest_host, guest_on_out, on_ready, NULL);
	vmm_rng_init(&rng, &guest_host, fill);
	vmm_balloon_init(&balloon, &guest_host);
	guest_mem.discard = on_discard;
	vmm_port_init(&port, &guest_host, VMM_PORT_AGENT, &port_ops, NULL);
	vmm_panic_init(&panic, &guest_host, on_panic, NULL);
	vmm_watchdog_init(&dog, &guest_host, on_arm, NULL);
	vmm_genid_init(&genid, &guest_host, guest_ram, on_ready, NULL);
	guest_bus.genid = &genid;
	vmm_fwcfg_init(&fwcfg, &guest_host, 1);
	fwcfg.dma = true;
	(void)vmm_fwcfg_add(&fwcfg, "file", mac, sizeof(mac));
	vmm_cmos_init(&cmos, &guest_host, on_now);
	vmm_fixed_init(&fixed, &guest_host, VMM_GSI_SCI, on_now_ns);
	guest_bus.q35 = &q35;
	guest_bus.fixed = &fixed;
	guest_bus.fwcfg = &fwcfg;
	guest_bus.cmos = &cmos;
	vmm_q35_init(&q35, &guest_host, &guest_pci);
	for (unsigned i = 0; i < SLOTS; i++) {
		(void)vmm_pci_bus_add(&guest_pci, &devs[i]->pci);
		guest_driver(vmm_pci_bar(&devs[i]->pci), i + 1, i == 1 ? 0x62bba3 : i == 4 || i == 6 ? 2 : 0, devs[i]->n_queues);
	}
	vmm_bays_init(&bays, &guest_host, &fixed, VMM_GSI_BAYS, on_ejected, NULL);
	guest_bus.bays = &bays;
	vmm_pci_bus_plug(&guest_pci, &hot.virtio.pci, VMM_PCI_SLOT_BAY);
	guest_cfg_write(VMM_PCI_SLOT_BAY, 0x10, 4, BAY_GPA);
	guest_cfg_write(VMM_PCI_SLOT_BAY, 4, 2, 6);
	guest_driver(BAY_GPA, VMM_PCI_SLOT_BAY, 0, 1);
	(void)vmm_pci_bus_add(&guest_pci, &panic.pci);
	(void)vmm_pci_bus_add(&guest_pci, &dog.pci);
}

static void queues_run(void)
{
	for (unsigned i = 0; i < DEVS; i++)
		for (unsigned q = 0; q < devs[i]->n_queues; q++)
			devs[i]->dev.ops->queue(&devs[i]->dev, q);
}

static void state_restore(unsigned i, const uint8_t *data, size_t len)
{
	struct cl_reader r;

	if (n_waiting)
		return; /* only a quiet device is restored */
	cl_reader_init(&r, data, len);
	if (devs[i]->dev.ops->restore(&devs[i]->dev, &r) < 0)
		machine_new();
	else
		devs[i]->dev.ops->kick_all(&devs[i]->dev);
}

/* Whatever the registers are, a viewer draws it. */
static void screen_draw(void)
{
	static uint32_t line[VMM_SCREEN_WIDTH_MAX];
	static char text[VMM_SCREEN_TEXT_MAX];
	struct vmm_screen_view v;

	vmm_screen_look(video, &v);
	if (!v.width || v.width > VMM_SCREEN_WIDTH_MAX || !v.height)
		abort();
	vmm_screen_draw(video, &v, 0, 1, line);
	vmm_screen_draw(video, &v, v.height - 1, 1, line);
	(void)vmm_screen_text(video, &v, text);
}

static uint64_t address_of(uint32_t where)
{
	return where >> 24 == 0xa0 ? VMM_GPA_VGA + where % VMM_VGA_BYTES : VMM_GPA_PCI + (where & 0xffffff);
}

/* One step of 12 bytes: what, where (4), value (7). */
static void step(const uint8_t *s)
{
	static uint8_t state[VMM_DEV_STATE_MAX], packet[VMM_NET_PACKET_MAX];
	unsigned width = 1u << (s[0] >> 4 & 3);
	struct cl_writer w;
	uint64_t value = 0;
	uint32_t where;

	memcpy(&where, s + 1, 4);
	memcpy(&value, s + 5, 7);
	switch (s[0] & 15) {
	case 0:
	case 1:
		vmm_bus_pio(&guest_bus, where & 0xffff, &value, width, s[0] & 1);
		break;
	case 2:
		guest_cfg_write(where >> 8 & 31, where & 0xff, width, (uint32_t)value);
		break;
	case 3:
		(void)guest_cfg_read(where >> 8 & 31, where & 0xff, width);
		break;
	case 4:
		guest_write(address_of(where), width, value);
		break;
	case 5:
		(void)guest_read(address_of(where), width);
		break;
	case 6: /* guest memory where the rings are */
	case 7:
		guest_put(0x1000 + (where & 0xffff), value, 7);
		break;
	case 8:
		queues_run();
		break;
	case 9:
		disk_answer(where, where & 256 ? -EIO : 0);
		break;
	case 10:
		memcpy(packet, s, 12);
		(void)vmm_net_rx(&net, where >> 20 & 1, packet, where % sizeof(packet));
		vmm_net_rx_flush(&net, 0);
		break;
	case 11:
		(void)vmm_console_input(&console, s + 5, 7);
		(void)vmm_port_input(&port, s + 5, 7);
		(void)vmm_serial_input(&guest_serial, s + 5, 7);
		vmm_ps2_key(&ps2, where & 0xffff, value & 1);
		vmm_ps2_move(&ps2, (int16_t)where, (int16_t)(where >> 16), (int8_t)value, (uint8_t)(value >> 8));
		(void)vmm_tablet_move(&tablet, (uint16_t)where, (uint16_t)value, 0, (uint8_t)(where >> 16));
		break;
	case 12: /* there and back with one byte changed */
		where %= DEVS;
		cl_writer_init(&w, state, sizeof(state));
		devs[where]->dev.ops->save(&devs[where]->dev, &w);
		if (cl_writer_done(&w) <= 0)
			abort();
		state[value % w.pos] ^= s[11];
		state_restore(where, state, w.pos);
		break;
	case 13:
		vmm_pm_power_button(&guest_pm);
		vmm_bays_tell(&bays, where & (VMM_BAYS_ALL | VMM_BAYS_ALL << 4));
		if (where & 0x100)
			bay_change();
		screen_draw();
		break;
	case 14:
		for (unsigned i = 0; i < DEVS; i++)
			devs[i]->dev.quiesced = where & 1;
		break;
	case 15:
		guest_avail(where & 1, (unsigned)value, where >> 1 & 7);
		break;
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	guest_machine_version = 5 + len % 2;
	machine_new();
	for (; len >= 12; data += 12, len -= 12)
		step(data);
	screen_draw();
	/* Whatever happened: everything in flight comes back, and then nothing is held. */
	for (unsigned i = 0; i < DEVS; i++)
		devs[i]->dev.quiesced = true;
	while (n_waiting)
		disk_answer(0, 0);
	for (unsigned i = 0; i < DEVS; i++)
		if (devs[i]->dev.ops->in_flight(&devs[i]->dev))
			abort();
	return 0;
}
