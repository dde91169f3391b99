/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * PCI configuration space, BAR and MSI-X registers (PCI 3.0, 6.2 and 6.8.2).
 * There is no firmware: functions come with BAR 0 placed and decoding on, and an
 * operating system may move it.  Reads of what is not there give ones.
 */
#include "vmm/devices/pci.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "vmm/layout.h"

#define CFG_COMMAND	0x04u
#define CFG_STATUS	0x06u
#define CFG_CLASS_REV	0x08u
#define CFG_HEADER	0x0eu
#define CFG_BAR0	0x10u
#define CFG_BAR2	0x18u
#define CFG_BAR5	0x24u
#define BAR_64		0x04u
#define CFG_SECONDARY	0x19u
#define CFG_ROM		0x30u
#define ROM_ENABLE	1u
#define PORTS_BYTES	32u
#define CMD_PORTS	0x0001u
#define STATUS_INTX	0x08u
#define CFG_CAP_PTR	0x34u
#define CMD_MEMORY	0x0002u
#define CMD_WRITABLE	0x0406u /* memory, bus master, INTx disable */
#define CMD_SERR	0x0100u
#define INTEGRATED	0x90u /* the type of a PCI Express function; 0: an endpoint on a link */
#define STATUS_CAP_LIST 0x0010u
#define CAP_MSIX	0x11u
#define MSIX_ENABLE	0x8000u
#define MSIX_MASK_ALL	0x4000u

#define BRIDGE_VENDOR 0x1b36u
#define BRIDGE_DEVICE 0x0008u

void vmm_pci_func_init(struct vmm_pci_func *f, const struct vmm_pci_func_ops *ops,
		       const struct vmm_host *host, uint16_t vendor, uint16_t device,
		       uint32_t class_revision)
{
	memset(f, 0, sizeof(*f));
	f->ops = ops;
	f->host = host;
	f->cap_end = 0x40;
	f->bar_at = CFG_BAR0;
	vmm_pci_set16(f, 0, vendor);
	vmm_pci_set16(f, 2, device);
	vmm_pci_set32(f, CFG_CLASS_REV, class_revision);
	f->writable[CFG_COMMAND] = CMD_WRITABLE & 0xff;
	f->writable[CFG_COMMAND + 1] = CMD_WRITABLE >> 8;
	if (vmm_like_q35(host)) {
		f->writable[CFG_COMMAND] |= CMD_PORTS;
		f->writable[CFG_COMMAND + 1] |= CMD_SERR >> 8;
	}
	f->writable[0x0c] = 0xff; /* cache line size */
	f->writable[0x3c] = 0xff; /* interrupt line: a scratch register */
}

unsigned vmm_pci_cap_add(struct vmm_pci_func *f, uint8_t id, unsigned len)
{
	unsigned at = f->cap_end;

	assert(at + len <= VMM_PCI_CFG_BYTES);
	f->cfg[at] = id;
	f->cfg[at + 1] = 0;
	if (f->cap_last)
		f->cfg[f->cap_last + 1] = (uint8_t)at;
	else
		f->cfg[CFG_CAP_PTR] = (uint8_t)at;
	f->cap_last = at;
	f->cap_end = (at + len + 3) & ~3u;
	vmm_pci_set16(f, CFG_STATUS, STATUS_CAP_LIST);
	return at;
}

void vmm_pci_msi_add(struct vmm_pci_func *f)
{
	f->msi_cap = vmm_pci_cap_add(f, 0x05, 14);
	f->cfg[f->msi_cap + 2] = 0x80; /* 64-bit addresses */
	f->writable[f->msi_cap + 2] = 1;
	memset(f->writable + f->msi_cap + 4, 0xff, 10);
	f->writable[f->msi_cap + 4] = 0xfc;
}

void vmm_pci_msix_add(struct vmm_pci_func *f, unsigned n_vectors, uint32_t table_offset,
		      uint32_t pba_offset)
{
	unsigned at = vmm_pci_cap_add(f, CAP_MSIX, 12);

	assert(n_vectors > 0 && n_vectors <= VMM_MSIX_VECTORS_MAX);
	vmm_pci_set16(f, at + 2, (uint16_t)(n_vectors - 1));
	vmm_pci_set32(f, at + 4, table_offset); /* BIR 0 */
	vmm_pci_set32(f, at + 8, pba_offset);
	f->writable[at + 3] = (MSIX_ENABLE | MSIX_MASK_ALL) >> 8;
	f->msix_cap = at;
	f->n_vectors = n_vectors;
	for (unsigned i = 0; i < n_vectors; i++)
		f->vectors[i].masked = true;
}

bool vmm_pci_mem_enabled(const struct vmm_pci_func *f)
{
	return f->bar_bytes && (vmm_pci_get16(f, CFG_COMMAND) & CMD_MEMORY);
}

uint32_t vmm_pci_bar(const struct vmm_pci_func *f)
{
	return vmm_pci_get32(f, f->bar_at) & ~0xfu;
}

static void vector_fire(struct vmm_pci_func *f, unsigned v)
{
	struct vmm_msix_entry *e = &f->vectors[v];

	e->pending = false;
	vmm_pci_message(f, e->address, e->data);
}

static void pending_replay(struct vmm_pci_func *f)
{
	uint16_t control = vmm_pci_get16(f, f->msix_cap + 2);

	if (!(control & MSIX_ENABLE) || (control & MSIX_MASK_ALL))
		return;
	for (unsigned i = 0; i < f->n_vectors; i++)
		if (f->vectors[i].pending && !f->vectors[i].masked)
			vector_fire(f, i);
}

void vmm_msix_raise(struct vmm_pci_func *f, unsigned vector)
{
	uint16_t control;

	if (!f->msix_cap || vector >= f->n_vectors)
		return;
	control = vmm_pci_get16(f, f->msix_cap + 2);
	if (!(control & MSIX_ENABLE))
		return;
	if ((control & MSIX_MASK_ALL) || f->vectors[vector].masked)
		f->vectors[vector].pending = true;
	else
		vector_fire(f, vector);
}

bool vmm_msix_message(const struct vmm_pci_func *f, unsigned vector, uint64_t *ret_address, uint32_t *ret_data)
{
	const struct vmm_msix_entry *e;

	if (!f->msix_cap || vector >= f->n_vectors ||
	    (vmm_pci_get16(f, f->msix_cap + 2) & (MSIX_ENABLE | MSIX_MASK_ALL)) != MSIX_ENABLE)
		return false;
	e = &f->vectors[vector];
	if (e->masked || e->address < VMM_GPA_LAPIC || e->address > VMM_GPA_MSI_LAST)
		return false;
	*ret_address = e->address;
	*ret_data = e->data;
	return true;
}

static uint32_t entry_dword(const struct vmm_msix_entry *e, unsigned i)
{
	switch (i) {
	case 0:
		return (uint32_t)e->address;
	case 1:
		return (uint32_t)(e->address >> 32);
	case 2:
		return e->data;
	default:
		return e->masked ? 1 : 0;
	}
}

uint64_t vmm_msix_table_read(const struct vmm_pci_func *f, uint32_t offset, unsigned len)
{
	uint64_t v;

	if (offset / 16 >= f->n_vectors || (len != 4 && len != 8) || offset % len)
		return UINT64_MAX;
	v = entry_dword(&f->vectors[offset / 16], offset % 16 / 4);
	if (len == 8)
		v |= (uint64_t)entry_dword(&f->vectors[offset / 16], offset % 16 / 4 + 1) << 32;
	return v;
}

static void entry_dword_set(struct vmm_pci_func *f, struct vmm_msix_entry *e, unsigned i, uint32_t v)
{
	switch (i) {
	case 0:
		e->address = (e->address & ~0xffffffffull) | (v & ~3u);
		break;
	case 1:
		e->address = (e->address & 0xffffffffull) | (uint64_t)v << 32;
		break;
	case 2:
		e->data = v;
		break;
	default:
		e->masked = v & 1;
		pending_replay(f);
		break;
	}
}

void vmm_msix_table_write(struct vmm_pci_func *f, uint32_t offset, unsigned len, uint64_t value)
{
	struct vmm_msix_entry *e;

	if (offset / 16 >= f->n_vectors || (len != 4 && len != 8) || offset % len)
		return;
	e = &f->vectors[offset / 16];
	entry_dword_set(f, e, offset % 16 / 4, (uint32_t)value);
	if (len == 8)
		entry_dword_set(f, e, offset % 16 / 4 + 1, (uint32_t)(value >> 32));
}

uint64_t vmm_msix_pba_read(const struct vmm_pci_func *f, uint32_t offset, unsigned len)
{
	uint64_t bits = 0;

	for (unsigned i = 0; i < f->n_vectors; i++)
		bits |= (uint64_t)f->vectors[i].pending << i;
	if (offset >= 8 || offset + len > 8)
		return 0;
	return bits >> (offset * 8);
}

static uint32_t cfg_read(struct vmm_pci_func *f, unsigned offset, unsigned len)
{
	uint32_t v = 0;

	if (f->ops && f->ops->cfg_reading)
		f->ops->cfg_reading(f, offset, len);
	for (unsigned i = 0; i < len; i++)
		v |= (uint32_t)f->cfg[offset + i] << (8 * i);
	if (CFG_STATUS - offset < len && f->intx && !vmm_pci_messages_on(f))
		v |= STATUS_INTX << 8 * (CFG_STATUS - offset);
	return v;
}

static void cfg_write(struct vmm_pci_func *f, unsigned offset, unsigned len, uint32_t value)
{
	for (unsigned i = 0; i < len; i++) {
		uint8_t mask = f->writable[offset + i], byte = (uint8_t)(value >> (8 * i));

		f->cfg[offset + i] = (uint8_t)((f->cfg[offset + i] & ~mask) | (byte & mask));
	}
	if (f->msix_cap && offset <= f->msix_cap + 3 && offset + len > f->msix_cap + 2)
		pending_replay(f);
	if (f->intx)
		vmm_pci_lines_update(f->bus, false);
	if (f->ops && f->ops->cfg_written)
		f->ops->cfg_written(f, offset, len);
}

static void bus_save(struct vmm_dev *dev, struct cl_writer *w)
{
	struct vmm_pci_bus *bus = (struct vmm_pci_bus *)dev;

	cl_write_u8(w, 1);
	cl_write_u32(w, bus->address);
	vmm_pci_func_save(&bus->bridge, w);
}

static int bus_restore(struct vmm_dev *dev, struct cl_reader *r)
{
	struct vmm_pci_bus *bus = (struct vmm_pci_bus *)dev;

	if (cl_read_u8(r) != 1)
		return -EBADMSG;
	bus->address = cl_read_u32(r);
	return vmm_pci_func_restore(&bus->bridge, r);
}

static void bus_kick_all(struct vmm_dev *dev)
{
	vmm_pci_lines_update((struct vmm_pci_bus *)dev, true);
}

static const struct vmm_dev_ops bus_ops = { .save = bus_save, .restore = bus_restore, .kick_all = bus_kick_all };

void vmm_pci_bus_init(struct vmm_pci_bus *bus, const struct vmm_host *host)
{
	memset(bus, 0, sizeof(*bus));
	bus->dev.ops = &bus_ops;
	bus->dev.host = host;
	memcpy(bus->dev.name, "pci0", 5);
	vmm_pci_func_init(&bus->bridge, NULL, host, BRIDGE_VENDOR, BRIDGE_DEVICE, 0x06000000);
	bus->funcs[0] = &bus->bridge;
}

static void bar_writable(struct vmm_pci_func *f)
{
	assert(f->bar_bytes >= 4096 && (f->bar_bytes & (f->bar_bytes - 1)) == 0);
	for (unsigned i = 0; i < 4; i++)
		f->writable[f->bar_at + i] = (uint8_t)(~(f->bar_bytes - 1) >> (8 * i));
}

/* Nothing of what a guest has set is left: that would be no empty bay at a migration's destination. */
static void func_clear(struct vmm_pci_func *f)
{
	for (unsigned i = 0; i < VMM_PCI_CFG_BYTES; i++)
		f->cfg[i] &= (uint8_t)~f->writable[i];
	for (unsigned i = 0; i < f->n_vectors; i++)
		f->vectors[i] = (struct vmm_msix_entry){ .masked = true };
}

/* The offset of the pointer to the PCI Express capability, or 0.  An assigned function's list may have a loop. */
static unsigned express_link(const struct vmm_pci_func *f)
{
	unsigned link = CFG_CAP_PTR;

	for (unsigned left = VMM_PCI_CFG_BYTES / 4; left && f->cfg[link]; left--) {
		const unsigned at = f->cfg[link] & 0xfcu;

		if (f->cfg[at] == VMM_PCI_CAP_EXPRESS)
			return link;
		link = at + 1;
	}
	return 0;
}

/*
 * Below a PCI Express root, Windows does not start a PCI Express function that is behind a conventional bridge (code 10).  Such a
 * function therefore appears as a conventional one, as QEMU's virtio, xHCI and assigned functions do there.
 */
static void express_hide(struct vmm_pci_func *f)
{
	const unsigned link = express_link(f);

	if (link)
		f->cfg[link] = f->cfg[(f->cfg[link] & 0xfcu) + 1];
}

void vmm_pci_bus_plug(struct vmm_pci_bus *bus, struct vmm_pci_func *f, unsigned slot)
{
	const bool bridged = !vmm_pci_root_number(bus, slot);

	assert(slot >= VMM_PCI_SLOT_BAY && slot < vmm_pci_slots(bus) && !bus->funcs[slot]);
	if (f->bar_bytes)
		bar_writable(f);
	if (bus->is_q35 && bridged)
		express_hide(f);
	func_clear(f);
	if (f->endpoint_cap && bridged)
		f->cfg[f->endpoint_cap + 2] &= (uint8_t)~INTEGRATED;
	f->bus = bus;
	bus->funcs[slot] = f;
}

void vmm_pci_bus_unplug(struct vmm_pci_bus *bus, unsigned slot)
{
	assert(slot >= VMM_PCI_SLOT_BAY && slot < vmm_pci_slots(bus));
	if (bus->funcs[slot])
		func_clear(bus->funcs[slot]);
	bus->funcs[slot] = NULL;
	vmm_pci_lines_update(bus, false);
}

void vmm_pci_bar_place(struct vmm_pci_func *f, unsigned slot)
{
	if (f->bar_bytes > VMM_PCI_SLOT_BYTES)
		return;
	vmm_pci_set32(f, f->bar_at, VMM_PCI_SLOT_GPA(slot));
	vmm_pci_set16(f, CFG_COMMAND, CMD_MEMORY);
}

int vmm_pci_bus_add(struct vmm_pci_bus *bus, struct vmm_pci_func *f)
{
	unsigned slot = 1;

	while (slot < VMM_PCI_SLOT_BAY && bus->funcs[slot])
		slot++;
	if (slot == VMM_PCI_SLOT_BAY)
		return -ENOSPC;
	bar_writable(f);
	vmm_pci_bar_place(f, slot);
	f->bus = bus;
	bus->funcs[slot] = f;
	return 0;
}

static struct vmm_pci_func *root_device(const struct vmm_pci_bus *bus, unsigned device)
{
	for (unsigned place = VMM_PCI_SLOTS; device && place < vmm_pci_slots(bus); place++)
		if (vmm_pci_root_number(bus, place) == device)
			return bus->funcs[place];
	return bus->funcs[device];
}

static struct vmm_pci_func *bridged_device(const struct vmm_pci_bus *bus, unsigned slot)
{
	return vmm_pci_root_number(bus, VMM_PCI_SLOTS + slot) ? NULL : bus->funcs[VMM_PCI_SLOTS + slot];
}

/* Function 0, and within its 256 bytes. */
static struct vmm_pci_func *function_at(const struct vmm_pci_bus *bus, unsigned bdf, unsigned offset, unsigned len)
{
	if (bdf % 8 || offset + len > VMM_PCI_CFG_BYTES)
		return NULL;
	if (bdf >> 8 == 0)
		return root_device(bus, bdf / 8);
	for (unsigned i = 0; i < bus->n_bridges; i++)
		if (bus->funcs[VMM_PCI_SLOT_BAY + i]->cfg[CFG_SECONDARY] == bdf >> 8)
			return bridged_device(bus, VMM_PCI_SLOTS * i + bdf / 8 % VMM_PCI_SLOTS);
	return NULL;
}

static struct vmm_pci_func *addressed(const struct vmm_pci_bus *bus, unsigned port, unsigned len,
				      unsigned *ret_offset)
{
	unsigned lane = port - VMM_PORT_PCI_DATA;

	*ret_offset = (bus->address & 0xfc) + lane;
	if (port < VMM_PORT_PCI_DATA || lane + len > 4 || !(bus->address & 0x80000000u)) /* enable bit */
		return NULL;
	return function_at(bus, bus->address >> 8 & 0xffff, *ret_offset, len);
}

uint32_t vmm_pci_cfg_read(const struct vmm_pci_bus *bus, unsigned bdf, unsigned offset, unsigned len)
{
	struct vmm_pci_func *f = function_at(bus, bdf, offset, len);

	if (f)
		return cfg_read(f, offset, len);
	/* A PCI Express function has 4 KiB, with an empty list of extended capabilities. */
	f = bus->is_q35 && offset >= VMM_PCI_CFG_BYTES ? function_at(bus, bdf, 0, len) : NULL;
	return f && express_link(f) ? 0 : UINT32_MAX;
}

uint64_t vmm_pci_bars_end(const struct vmm_pci_bus *bus)
{
	uint64_t end = 0;

	for (unsigned slot = 0; slot < vmm_pci_slots(bus); slot++) {
		const struct vmm_pci_func *f = bus->funcs[slot];

		for (unsigned at = CFG_BAR0; f && !(f->cfg[CFG_HEADER] & 0x7f) && at < CFG_BAR5; at += 4) {
			uint64_t bar, mask;

			if ((f->cfg[at] & 7) != BAR_64)
				continue;
			memcpy(&bar, f->cfg + at, sizeof(bar));
			memcpy(&mask, f->writable + at, sizeof(mask));
			if ((bar | ~mask) + 1 > end)
				end = (bar | ~mask) + 1;
			at += 4;
		}
	}
	return end;
}

void vmm_pci_cfg_write(struct vmm_pci_bus *bus, unsigned bdf, unsigned offset, unsigned len, uint32_t value)
{
	struct vmm_pci_func *f = function_at(bus, bdf, offset, len);

	if (f)
		cfg_write(f, offset, len, value);
}

uint32_t vmm_pci_port_read(struct vmm_pci_bus *bus, unsigned port, unsigned len)
{
	struct vmm_pci_func *f;
	unsigned offset;

	if (port == VMM_PORT_PCI_ADDR && len == 4)
		return bus->address;
	f = addressed(bus, port, len, &offset);
	return f ? cfg_read(f, offset, len) : UINT32_MAX;
}

void vmm_pci_port_write(struct vmm_pci_bus *bus, unsigned port, unsigned len, uint32_t value)
{
	struct vmm_pci_func *f;
	unsigned offset;

	if (port == VMM_PORT_PCI_ADDR && len == 4) {
		bus->address = value & 0x80fffffcu;
		return;
	}
	f = addressed(bus, port, len, &offset);
	if (f)
		cfg_write(f, offset, len, value);
}

void vmm_pci_ports_add(struct vmm_pci_func *f)
{
	f->cfg[CFG_BAR2] = 1;
	memset(f->writable + CFG_BAR2, 0xff, 4);
	f->writable[CFG_BAR2] = (uint8_t)-PORTS_BYTES;
	f->writable[CFG_COMMAND] |= CMD_PORTS;
}

void vmm_pci_rom_add(struct vmm_pci_func *f, const uint8_t *rom)
{
	const uint32_t mask = -VMM_PCI_ROM_BYTES | ROM_ENABLE;

	f->rom = rom;
	memcpy(f->writable + CFG_ROM, &mask, sizeof(mask));
}

static bool rom_read(const struct vmm_pci_func *f, uint64_t gpa, void *data, unsigned len)
{
	const uint32_t bar = vmm_pci_get32(f, CFG_ROM);
	const uint64_t offset = gpa - (bar & ~ROM_ENABLE);

	if (!(bar & ROM_ENABLE) || offset > VMM_PCI_ROM_BYTES - len)
		return false;
	memcpy(data, f->rom + offset, len);
	return true;
}

unsigned vmm_pci_power_add(struct vmm_pci_func *f)
{
	unsigned power = vmm_pci_cap_add(f, 0x01, 8);

	f->cfg[power + 2] = 3; /* version */
	f->cfg[power + 4] = 8; /* no reset when it leaves D3 */
	f->writable[power + 4] = 3;
	return power;
}

static unsigned express_cap_add(struct vmm_pci_func *f, unsigned version)
{
	unsigned express = vmm_pci_cap_add(f, 0x10, version == 1 ? 0x14 : 0x3c);

	f->cfg[express + 2] = (uint8_t)(INTEGRATED | version);
	f->writable[express + 8] = 0xff; /* device control */
	f->writable[express + 9] = 0x7f;
	return express;
}

void vmm_pci_express_add(struct vmm_pci_func *f)
{
	(void)vmm_pci_power_add(f);
	(void)express_cap_add(f, 1);
}

void vmm_pci_endpoint_add(struct vmm_pci_func *f, unsigned version)
{
	const unsigned at = f->endpoint_cap = express_cap_add(f, version);

	vmm_pci_set32(f, at + 0x04, 0x8000); /* role-based error reporting */
	vmm_pci_set32(f, at + 0x0c, 0x411);  /* one lane at 2.5 GT/s, with L0s */
	vmm_pci_set16(f, at + 0x12, 0x11);
}

bool vmm_pci_pio(struct vmm_pci_bus *bus, unsigned port, void *data, bool write)
{
	for (unsigned i = 0; i < vmm_pci_slots(bus); i++) {
		struct vmm_pci_func *f = bus->funcs[i];
		uint32_t v;

		if (!f || !f->ops || !f->ops->port || !(f->cfg[CFG_COMMAND] & CMD_PORTS) ||
		    port / PORTS_BYTES != vmm_pci_get32(f, CFG_BAR2) / PORTS_BYTES)
			continue;
		memcpy(&v, data, 4);
		f->ops->port(f, port % PORTS_BYTES, &v, write);
		memcpy(data, &v, 4);
		return true;
	}
	return false;
}

static void regs_access(struct vmm_pci_func *f, uint32_t offset, uint8_t *data, unsigned len, bool write)
{
	for (unsigned n; len; offset += n, data += n, len -= n) {
		uint32_t v;

		n = 4 - offset % 4 < len ? 4 - offset % 4 : len;
		if (!write) {
			v = f->ops->reg_read(f, offset & ~3u) >> offset % 4 * 8;
			memcpy(data, &v, n);
		} else if (n == 4) {
			memcpy(&v, data, n);
			f->ops->reg_write(f, offset, v);
		}
	}
}

bool vmm_pci_mmio(struct vmm_pci_bus *bus, uint64_t gpa, void *data, unsigned len, bool write)
{
	for (unsigned i = 0; i < vmm_pci_slots(bus); i++) {
		struct vmm_pci_func *f = bus->funcs[i];
		uint64_t v = 0;
		uint32_t bar;

		if (f && f->ops && f->ops->mmio && f->ops->mmio(f, gpa, data, len, write))
			return true;
		if (!f || !vmm_pci_mem_enabled(f))
			continue;
		if (f->rom && !write && rom_read(f, gpa, data, len))
			return true;
		bar = vmm_pci_bar(f);
		if (gpa < bar || gpa - bar >= f->bar_bytes || len > f->bar_bytes - (gpa - bar))
			continue;
		if (f->ops->reg_read) {
			regs_access(f, (uint32_t)(gpa - bar), data, len, write);
		} else if (write) {
			memcpy(&v, data, len);
			f->ops->bar_write(f, (uint32_t)(gpa - bar), len, v);
		} else {
			v = f->ops->bar_read(f, (uint32_t)(gpa - bar), len);
			memcpy(data, &v, len);
		}
		return true;
	}
	return false;
}

void vmm_pci_func_save(const struct vmm_pci_func *f, struct cl_writer *w)
{
	cl_write_bytes(w, f->cfg, sizeof(f->cfg));
	for (unsigned i = 0; i < f->n_vectors; i++) {
		const struct vmm_msix_entry *e = &f->vectors[i];

		cl_write_u64(w, e->address);
		cl_write_u32(w, e->data);
		cl_write_u8(w, (uint8_t)(e->masked | e->pending << 1));
	}
}

int vmm_pci_func_restore(struct vmm_pci_func *f, struct cl_reader *r)
{
	uint8_t cfg[VMM_PCI_CFG_BYTES];

	cl_read_bytes(r, cfg, sizeof(cfg));
	if (r->bad)
		return -EBADMSG;
	/* Only the firmware reads a ROM, so the destination may lack one. */
	if (f->bar_bytes && !f->rom)
		memset(cfg + CFG_ROM, 0, 4);
	for (unsigned i = 0; i < VMM_PCI_CFG_BYTES; i++)
		if ((cfg[i] ^ f->cfg[i]) & ~f->writable[i])
			return -EBADMSG;
	memcpy(f->cfg, cfg, sizeof(cfg));
	f->intx = false; /* until kick_all() */
	for (unsigned i = 0; i < f->n_vectors; i++) {
		struct vmm_msix_entry *e = &f->vectors[i];
		uint8_t bits;

		e->address = cl_read_u64(r) & ~3ull;
		e->data = cl_read_u32(r);
		bits = cl_read_u8(r);
		if (bits > 3)
			return -EBADMSG;
		e->masked = bits & 1;
		e->pending = bits >> 1;
	}
	return r->bad ? -EBADMSG : 0;
}
