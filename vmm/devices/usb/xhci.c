/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Registers, the ports and the interrupter (xHCI 1.0, 5).  See xhci.h. */
#include <errno.h>

#include "common/cl_types.h"
#include "vmm/devices/state.h"
#include "vmm/devices/usb/rings.h"
#include "vmm/mem.h"

#define CMD_RUN		    1u
#define CMD_RESET	    2u
#define CMD_INTERRUPTS	    4u
#define CMD_RESTORE	    0x200u
#define CMD_KEPT	    0xc0du
#define STS_EVENT	    8u
#define STS_PORT	    0x10u
#define STS_RESTORE_ERROR   0x400u
#define CRCR_STOP	    6u
#define CRCR_RUNNING	    8u
#define IMAN_PENDING	    1u
#define IMAN_ENABLE	    2u
#define HANDLER_BUSY	    8ull
#define PORT_TABLET	    0x601u /* connected, powered, full speed */
#define PORT_EMPTY	    0x2a0u
#define PORT_ENABLED	    2u
#define PORT_RESET	    0x10u
#define PORT_LINK	    0x1e0u
#define PORT_POLLING	    0xe0u
#define PORT_LINK_WRITE	    (1u << 16)
#define PORT_CONNECT_CHANGE (1u << 17)
#define PORT_RESET_CHANGE   (1u << 21)
#define PORT_LINK_CHANGE    (1u << 22)
#define PORT_CHANGES	    0x00fe0000u
#define PORT_WAKE	    0x0e000000u
#define RUN_BUDGET	    256u

enum {
	HCSPARAMS1 = 4,
	HCSPARAMS2 = 8,
	HCCPARAMS = 0x10,
	USBCMD = 0x40,
	USBSTS = 0x44,
	PAGE_SIZES = 0x48,
	DNCTRL = 0x54,
	CRCR = 0x58,
	DCBAAP = 0x70,
	CONFIG = 0x78,
	PORTSC = 0x440,
	PORTSC_USB3 = 0x450,
	MFINDEX = 0x1000,
	IMAN = 0x1020,
	IMOD = 0x1024,
	ERSTSZ = 0x1028,
	ERSTBA = 0x1030,
	ERDP = 0x1038,
	DOORBELLS = 0x2000,
	MSIX_TABLE = 0x3000,
	MSIX_PBA = 0x3800,
	BAR_BYTES = 0x4000
};

_Static_assert(sizeof(struct vmm_xhci_state) == 504, "the saved format");

static const uint32_t capabilities[USBCMD / 4] = {
	0x01000000 | USBCMD, 0x02000100, /* two ports, one interrupter with one segment */
	[4] = 0x00080001,		 /* 64-bit addresses; the protocols follow at 0x20 */
	DOORBELLS,	     MFINDEX,	 [8] = 0x02000402, 0x20425355, 0x0101, /* USB 2 on port 1 */
	[12] = 0x03000002,   0x20425355, 0x0102,			       /* USB 3 on port 2 */
};

static uint32_t capability_read(const struct vmm_xhci *x, uint32_t offset)
{
	const uint32_t value = capabilities[offset / 4];

	if (offset == HCSPARAMS1)
		return value | slots_max(x);
	if (!vmm_like_q35(x->dev.host))
		return value;
	/* The isochronous threshold and the streams are QEMU's; the tablet uses neither. */
	return value | (offset == HCSPARAMS2 ? 0xf : 0) | (offset == HCCPARAMS ? 0x7000 : 0);
}

static void interrupt_update(struct vmm_xhci *x)
{
	struct vmm_xhci_state *s = &x->s;
	bool level;

	if (s->unseen && !(s->event_dequeue & HANDLER_BUSY)) {
		s->unseen = 0;
		s->event_dequeue |= HANDLER_BUSY;
		s->iman |= IMAN_PENDING;
		s->sts |= STS_EVENT;
	}
	level = s->iman == (IMAN_PENDING | IMAN_ENABLE) && s->cmd & CMD_INTERRUPTS;
	if (level && vmm_pci_messages_on(&x->pci)) {
		s->iman = IMAN_ENABLE;
		vmm_pci_msi_raise(&x->pci);
		vmm_msix_raise(&x->pci, 0);
		level = false;
	}
	vmm_pci_intx(&x->pci, level);
}

static bool runs(const struct vmm_xhci *x)
{
	return x->s.cmd & CMD_RUN && !(x->s.sts & XHCI_STS_ERROR) && vmm_pci_is_master(&x->pci);
}

static void rings_run(struct vmm_dev *dev, unsigned unused)
{
	struct vmm_xhci *x = (struct vmm_xhci *)dev;
	unsigned left = RUN_BUDGET;

	if (!vmm_dev_may_run(dev))
		return;
	while (--left && runs(x) && vmm_xhci_has_room(x))
		if (!vmm_xhci_command(x) && !vmm_xhci_transfer(x, 1) && !vmm_xhci_transfer(x, 3))
			break;
	if (!left)
		vmm_dev_kick(dev, 0);
	interrupt_update(x);
}

bool vmm_xhci_move(struct vmm_xhci *x, uint16_t at_x, uint16_t at_y, int wheel, uint8_t buttons)
{
	if (!runs(x) || x->s.endpoints[1].state != EP_RUNNING)
		return false;
	vmm_hid_move(&x->s.hid, at_x, at_y, wheel, buttons);
	vmm_dev_kick(&x->dev, 0);
	return true;
}

static void port_changed(struct vmm_xhci *x, uint32_t change)
{
	x->s.port |= change;
	x->s.sts |= STS_PORT;
	if (runs(x))
		vmm_xhci_event(x, EVENT_PORT, CODE_SUCCESS, (struct trb){ .parameter = 1u << 24 });
}

static void port_write(struct vmm_xhci *x, uint32_t value)
{
	const uint32_t link = x->s.port & PORT_LINK;
	uint32_t *port = &x->s.port;

	*port &= ~((value & (PORT_CHANGES | PORT_ENABLED)) | PORT_WAKE);
	*port |= value & PORT_WAKE;
	if (value & PORT_RESET) {
		*port = (*port & ~PORT_LINK) | PORT_ENABLED;
		x->s.hid = (struct vmm_hid){ 0 };
		port_changed(x, PORT_RESET_CHANGE);
	} else if (value & PORT_LINK_WRITE && *port & PORT_ENABLED) {
		*port ^= link ^ (value & PORT_LINK);
		if (link && !(value & PORT_LINK))
			port_changed(x, PORT_LINK_CHANGE);
	}
}

static void reset(struct vmm_dev *dev)
{
	((struct vmm_xhci *)dev)->slots = 0;
	((struct vmm_xhci *)dev)->s =
		(struct vmm_xhci_state){ .port = PORT_TABLET | PORT_POLLING | PORT_CONNECT_CHANGE,
					 .imod = 4000 };
}

static void cmd_write(struct vmm_xhci *x, uint32_t value)
{
	bool starts = value & ~x->s.cmd & CMD_RUN;

	x->s.cmd = value & CMD_KEPT;
	x->s.commands_run &= value & CMD_RUN;
	if (value & CMD_RESTORE) /* the driver then starts afresh */
		x->s.sts |= STS_RESTORE_ERROR;
	if (value & CMD_RESET)
		reset(&x->dev);
	else if (starts && x->s.port & PORT_CHANGES)
		port_changed(x, 0);
}

static void crcr_write(struct vmm_xhci *x, uint32_t offset, uint32_t value)
{
	if (!x->s.commands_run && (offset != CRCR || !(value & CRCR_STOP))) {
		vmm_half_put(&x->s.commands, offset, offset == CRCR ? value & ~0x3eu : value);
	} else if (x->s.commands_run && offset == CRCR && value & CRCR_STOP) {
		x->s.commands_run = 0;
		vmm_xhci_event(x, EVENT_COMMAND, CODE_RING_STOPPED,
			       (struct trb){ .parameter = x->s.commands & ~15ull });
	}
}

static void segment_load(struct vmm_xhci *x)
{
	uint64_t entry[2] = { 0 };

	(void)vmm_mem_read(x->dev.host->mem, x->s.segments & ~15ull, entry, sizeof(entry));
	x->s.events = entry[0] & ~63ull;
	x->s.n_events = (uint16_t)entry[1];
	x->s.event_at = 0;
	x->s.event_cycle = 1;
}

static void doorbell(struct vmm_xhci *x, uint32_t slot, uint32_t id)
{
	if (!slot)
		x->s.commands_run = runs(x);
	else if (slot == x->s.slot && (id == 1 || id == 3) &&
		 x->s.endpoints[id / 2].state == EP_STOPPED)
		vmm_xhci_endpoint_set(x, id, EP_RUNNING);
	vmm_dev_kick(&x->dev, 0);
}

static void dequeue_write(struct vmm_xhci *x, uint32_t offset, uint32_t value)
{
	struct vmm_xhci_state *s = &x->s;

	if (offset == ERDP)
		value = (value & ~15u) | (uint32_t)(s->event_dequeue & ~value & HANDLER_BUSY);
	vmm_half_put(&s->event_dequeue, offset, value);
	s->unseen = runs(x) && (s->event_dequeue - s->events) / sizeof(struct trb) != s->event_at;
	vmm_dev_kick(&x->dev, 0);
}

/* The registers that only keep a value. */
static uint32_t *plain(struct vmm_xhci_state *s, uint32_t offset)
{
	switch (offset) {
	case DNCTRL:
		return &s->notifications;
	case CONFIG:
		return &s->config;
	case IMOD:
		return &s->imod;
	default:
		return offset == ERSTSZ ? &s->n_segments : NULL;
	}
}

static uint32_t reg_read(struct vmm_pci_func *f, uint32_t offset)
{
	struct vmm_xhci *x = VMM_DEVICE_OF(f, struct vmm_xhci, pci);
	const uint32_t *kept = plain(&x->s, offset);

	switch (offset) {
	case 0 ... USBCMD - 1:
		return capability_read(x, offset);
	case USBCMD:
		return x->s.cmd;
	case USBSTS:
		return x->s.sts | !(x->s.cmd & CMD_RUN);
	case PAGE_SIZES:
		return 1;
	case CRCR:
		return x->s.commands_run ? CRCR_RUNNING : 0;
	case DCBAAP ... DCBAAP + 4:
		return vmm_half_get(x->s.contexts, offset);
	case PORTSC:
		return x->s.port;
	case PORTSC_USB3:
		return PORT_EMPTY;
	case MFINDEX:
		return x->now_ns() / 125000 & 0x3fff;
	case IMAN:
		return x->s.iman;
	case ERSTBA ... ERDP + 4:
		return vmm_half_get(offset < ERDP ? x->s.segments : x->s.event_dequeue, offset);
	case MSIX_TABLE ... MSIX_TABLE + 12:
		return f->msix_cap ? (uint32_t)vmm_msix_table_read(f, offset - MSIX_TABLE, 4) : 0;
	case MSIX_PBA:
		return (uint32_t)vmm_msix_pba_read(f, 0, 4);
	default:
		return kept ? *kept : 0;
	}
}

static void reg_write(struct vmm_pci_func *f, uint32_t offset, uint32_t value)
{
	struct vmm_xhci *x = VMM_DEVICE_OF(f, struct vmm_xhci, pci);
	uint32_t *kept = plain(&x->s, offset);

	switch (offset) {
	case USBCMD:
		cmd_write(x, value);
		break;
	case USBSTS:
		x->s.sts &= ~value | XHCI_STS_ERROR;
		break;
	case CRCR ... CRCR + 4:
		crcr_write(x, offset, value);
		break;
	case DCBAAP ... DCBAAP + 4:
		vmm_half_put(&x->s.contexts, offset, value);
		break;
	case PORTSC:
		port_write(x, value);
		break;
	case IMAN:
		x->s.iman = (x->s.iman & ~value & IMAN_PENDING) | (value & IMAN_ENABLE);
		break;
	case ERSTBA ... ERSTBA + 4:
		vmm_half_put(&x->s.segments, offset, value);
		segment_load(x);
		break;
	case ERDP ... ERDP + 4:
		dequeue_write(x, offset, value);
		break;
	case DOORBELLS ... DOORBELLS + 4 * XHCI_SLOTS:
		doorbell(x, (offset - DOORBELLS) / 4, value & 0xff);
		break;
	case MSIX_TABLE ... MSIX_TABLE + 12:
		vmm_msix_table_write(f, offset - MSIX_TABLE, 4, value);
		break;
	default:
		if (kept)
			*kept = value;
	}
	interrupt_update(x);
}

static void save(struct vmm_dev *dev, struct cl_writer *w)
{
	struct vmm_xhci *x = (struct vmm_xhci *)dev;
	struct vmm_xhci_state s = x->s;

	s.slots_v5 = (uint32_t)x->slots << 1;
	vmm_state_save(w, &x->pci, &s, sizeof(s));
	if (vmm_like_q35(dev->host))
		cl_write_u64(w, x->slots);
}

static int restore(struct vmm_dev *dev, struct cl_reader *r)
{
	struct vmm_xhci *x = (struct vmm_xhci *)dev;
	struct vmm_xhci_state s;

	if (!vmm_state_restore(r, &x->pci, &s, sizeof(s)))
		return -EBADMSG;
	for (unsigned i = 0; i < CL_ARRAY_LEN(s.endpoints); i++)
		if (s.endpoints[i].data_bytes > VMM_HID_REPLY_MAX ||
		    s.endpoints[i].data_at > s.endpoints[i].data_bytes)
			return -EBADMSG;
	x->slots = vmm_like_q35(dev->host) ? cl_read_u64(r) : s.slots_v5 >> 1;
	s.slots_v5 = 0;
	x->s = s;
	return r->bad ? -EBADMSG : 0;
}

static void kick_all(struct vmm_dev *dev)
{
	vmm_dev_kick(dev, 0);
}

void vmm_xhci_init(struct vmm_xhci *x, const struct vmm_host *host, uint64_t (*now_ns)(void))
{
	static const struct vmm_pci_func_ops pci_ops = { .reg_read = reg_read,
							 .reg_write = reg_write };
	static const struct vmm_dev_ops ops = { save, restore,	reset, rings_run,
						NULL, kick_all, NULL };

	x->dev = (struct vmm_dev){ .ops = &ops, .host = host, .name = "xhci0", .n_notify = 1 };
	x->now_ns = now_ns;
	vmm_pci_func_init(&x->pci, &pci_ops, host, 0x1b36, 0x000d, 0x0c033001);
	x->pci.bar_bytes = BAR_BYTES;
	x->pci.cfg[0x60] = 0x30; /* USB 3.0 */
	vmm_pci_subsystem_set(&x->pci);
	vmm_pci_pin_add(&x->pci);
	if (vmm_like_q35(host)) {
		x->pci.cap_end = 0x90;
		vmm_pci_msix_add(&x->pci, 1, MSIX_TABLE, MSIX_PBA);
		x->pci.cap_end = 0xa0;
		vmm_pci_endpoint_add(&x->pci, 2);
	} else {
		x->pci.cap_end = 0x70;
		vmm_pci_msi_add(&x->pci);
		vmm_pci_express_add(&x->pci);
	}
	reset(&x->dev);
}
