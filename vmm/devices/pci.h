/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * PCI bus 0: configuration mechanism #1 (0xCF8/0xCFC), type-0 functions with one
 * 32-bit memory BAR, MSI-X.  The host bridge is 00:00.0; other functions are
 * added at start and stay, but for those in bays (bays.h).  Pure; the caller holds vmm.dev_lock.
 */
#ifndef VMM_DEVICES_PCI_H
#define VMM_DEVICES_PCI_H

#include "vmm/dev.h"
#include "vmm/layout.h"

#define VMM_PCI_SLOTS	     32u
#define VMM_PCI_CFG_BYTES    256u
#define VMM_PCI_SLOT_LPC     31u
#define VMM_PCI_CAP_EXPRESS  0x10u
#define VMM_MSIX_VECTORS_MAX 10u

/* Where a slot's BAR lies until a firmware or the guest moves it. */
#define VMM_PCI_SLOT_BYTES     0x100000u
#define VMM_PCI_SLOT_GPA(slot) (VMM_GPA_PCI + (slot) * VMM_PCI_SLOT_BYTES)

struct vmm_pci_func;

struct vmm_pci_func_ops {
	/* Access to the BAR; offset + len is inside it, len is 1, 2, 4 or 8 and may be unaligned. */
	uint64_t (*bar_read)(struct vmm_pci_func *f, uint32_t offset, unsigned len);
	void (*bar_write)(struct vmm_pci_func *f, uint32_t offset, unsigned len, uint64_t value);
	/* Instead of those, for a BAR of aligned 32-bit registers.  Narrower writes are ignored. */
	uint32_t (*reg_read)(struct vmm_pci_func *f, uint32_t offset);
	void (*reg_write)(struct vmm_pci_func *f, uint32_t offset, uint32_t value);
	/* Before all those, for BARs that the function decodes itself.  False: none has the address. */
	bool (*mmio)(struct vmm_pci_func *f, uint64_t gpa, void *data, unsigned len, bool write);
	/* A 32-bit access to the ports of vmm_pci_ports_add(). */
	void (*port)(struct vmm_pci_func *f, unsigned offset, uint32_t *value, bool write);
	/* Before a read and after a write of configuration space; may be NULL. */
	void (*cfg_reading)(struct vmm_pci_func *f, unsigned offset, unsigned len);
	void (*cfg_written)(struct vmm_pci_func *f, unsigned offset, unsigned len);
};

struct vmm_msix_entry {
	uint64_t address;
	uint32_t data;
	bool masked;
	bool pending;
};

struct vmm_pci_func {
	const struct vmm_pci_func_ops *ops;
	const struct vmm_host *host;
	uint8_t cfg[VMM_PCI_CFG_BYTES];
	uint8_t writable[VMM_PCI_CFG_BYTES]; /* mask of bits that the guest may change */
	uint32_t bar_bytes;		     /* of its BAR; a power of two, 0 = none */
	uint8_t bar_at;			     /* which one it is: of BAR 0, if nobody changes that */
	unsigned cap_end;		     /* where the next capability goes */
	unsigned cap_last;
	unsigned msix_cap; /* offset or 0 */
	unsigned msi_cap;  /* likewise */
	unsigned endpoint_cap; /* of vmm_pci_endpoint_add(), or 0 */
	struct vmm_pci_bus *bus; /* that it is or was on */
	bool intx;		 /* the device wants to assert its pin */
	const uint8_t *rom;	 /* borrowed; NULL: no expansion ROM */
	unsigned n_vectors;
	struct vmm_msix_entry vectors[VMM_MSIX_VECTORS_MAX];
};

struct vmm_pci_bus {
	struct vmm_dev dev; /* "pci0": the address latch */
	uint32_t address;
	bool has_intx;
	bool is_q35; /* pc-6: bus 0 is a PCI Express root complex, and the LPC bridge routes the pins */
	uint32_t lines; /* a bit for each asserted GSI */
	struct vmm_pci_func bridge;
	struct vmm_pci_func *funcs[VMM_PCI_SLOTS + VMM_SLOTS]; /* bus 0, then the bus of each bridge */
	unsigned n_bridges;
};

static inline unsigned vmm_pci_slots(const struct vmm_pci_bus *bus)
{
	return VMM_PCI_SLOTS * (1 + bus->n_bridges);
}

/* The device number of a hot-plug slot that is on bus 0 of pc-6, or 0.  Its function has the slot's place in funcs all the same. */
static inline unsigned vmm_pci_slot_on_root(unsigned slot)
{
	if (slot - VMM_SLOT_NIC < VMM_ROOT_NICS)
		return VMM_PCI_SLOT_NIC + slot - VMM_SLOT_NIC;
	return slot - VMM_SLOT_ASSIGNED < VMM_ASSIGNED_MAX ? VMM_PCI_SLOT_ASSIGNED + slot - VMM_SLOT_ASSIGNED : 0;
}

/* The device number on bus 0 of funcs[place]; 0: the function is behind a bridge. */
static inline unsigned vmm_pci_root_number(const struct vmm_pci_bus *bus, unsigned place)
{
	if (place < VMM_PCI_SLOTS)
		return place;
	return bus->is_q35 ? vmm_pci_slot_on_root(place - VMM_PCI_SLOTS) : 0;
}

/* pc-6: the PIRQ line, from 0, of a pin (INTA# is 0) of a device on bus 0.  Both firmwares assume this wiring. */
static inline unsigned vmm_pci_pirq(unsigned device, unsigned pin)
{
	if (device <= 24)
		return 4 + (device + pin) % 4;
	return (device == 30 ? 4 : 0) + pin % 4;
}

/* The LPC bridge's register that routes a PIRQ line to an ISA interrupt. */
#define VMM_LPC_PIRQ(pirq) (0x60u + (pirq) + ((pirq) & 4))
#define VMM_LPC_PIRQ_OFF   0x80u

void vmm_pci_bus_init(struct vmm_pci_bus *bus, const struct vmm_host *host);
/* Puts f in the next free slot with BAR 0 at its default address, decoding on.  0 or -ENOSPC. */
int vmm_pci_bus_add(struct vmm_pci_bus *bus, struct vmm_pci_func *f);
/* Gives the BAR its default address, decoding on.  A larger BAR waits for a firmware. */
void vmm_pci_bar_place(struct vmm_pci_func *f, unsigned slot);
/* Puts f in that slot, which is free, as a device that was just plugged in: not decoding, the guest places it. */
void vmm_pci_bus_plug(struct vmm_pci_bus *bus, struct vmm_pci_func *f, unsigned slot);
/* What the slot holds is gone for the guest. */
void vmm_pci_bus_unplug(struct vmm_pci_bus *bus, unsigned slot);
/* Ports 0xCF8..0xCFF. */
uint32_t vmm_pci_port_read(struct vmm_pci_bus *bus, unsigned port, unsigned len);
void vmm_pci_port_write(struct vmm_pci_bus *bus, unsigned port, unsigned len, uint32_t value);
/* Configuration space by bus, device and function (8, 5 and 3 bits); len is 1, 2 or 4.  Ones where there is nothing. */
uint32_t vmm_pci_cfg_read(const struct vmm_pci_bus *bus, unsigned bdf, unsigned offset, unsigned len);
void vmm_pci_cfg_write(struct vmm_pci_bus *bus, unsigned bdf, unsigned offset, unsigned len, uint32_t value);
/* The end of the highest 64-bit BAR; 0: there is none. */
uint64_t vmm_pci_bars_end(const struct vmm_pci_bus *bus);
/* False if no BAR claims the range. */
bool vmm_pci_mmio(struct vmm_pci_bus *bus, uint64_t gpa, void *data, unsigned len, bool write);

void vmm_pci_func_init(struct vmm_pci_func *f, const struct vmm_pci_func_ops *ops,
		       const struct vmm_host *host, uint16_t vendor, uint16_t device,
		       uint32_t class_revision);
/* Appends a capability of len bytes (ID and next included); returns its offset. */
unsigned vmm_pci_cap_add(struct vmm_pci_func *f, uint8_t id, unsigned len);
/* Table at table_offset and PBA at pba_offset of BAR 0. */
void vmm_pci_msix_add(struct vmm_pci_func *f, unsigned n_vectors, uint32_t table_offset,
		      uint32_t pba_offset);
bool vmm_pci_mem_enabled(const struct vmm_pci_func *f);
uint32_t vmm_pci_bar(const struct vmm_pci_func *f);
/* Registers of the MSI-X table and pending bits, by offset in each. */
uint64_t vmm_msix_table_read(const struct vmm_pci_func *f, uint32_t offset, unsigned len);
void vmm_msix_table_write(struct vmm_pci_func *f, uint32_t offset, unsigned len, uint64_t value);
uint64_t vmm_msix_pba_read(const struct vmm_pci_func *f, uint32_t offset, unsigned len);
/* Raises vector (0xffff and others that do not exist: nothing), or notes it while masked. */
void vmm_msix_raise(struct vmm_pci_func *f, unsigned vector);
/* Sends a message of another kind.  To local APICs only: anything else would be a write that no device here makes. */
void vmm_pci_message(const struct vmm_pci_func *f, uint64_t address, uint32_t data);
/* What raising it would send now.  False: nothing, or it would only be noted. */
bool vmm_msix_message(const struct vmm_pci_func *f, unsigned vector, uint64_t *ret_address, uint32_t *ret_data);

#define VMM_PCI_ROM_BYTES (512u << 10)
void vmm_pci_rom_add(struct vmm_pci_func *f, const uint8_t *rom);
/* BAR 2 has 32 I/O ports. */
void vmm_pci_ports_add(struct vmm_pci_func *f);
bool vmm_pci_pio(struct vmm_pci_bus *bus, unsigned port, void *data, bool write);
/* The capabilities of an integrated PCI Express endpoint. */
void vmm_pci_express_add(struct vmm_pci_func *f);
/* Power management alone; returns its offset. */
unsigned vmm_pci_power_add(struct vmm_pci_func *f);
/* A PCI Express capability of version 1 or 2, with a link.  The endpoint is integrated unless it is plugged in behind a bridge. */
void vmm_pci_endpoint_add(struct vmm_pci_func *f, unsigned version);

/* INTA#, and MSI with one vector. */
void vmm_pci_pin_add(struct vmm_pci_func *f);
void vmm_pci_msi_add(struct vmm_pci_func *f);
/* Whether MSI or MSI-X is enabled, which silences the pin. */
bool vmm_pci_messages_on(const struct vmm_pci_func *f);
bool vmm_pci_uses_pin(const struct vmm_pci_func *f);
void vmm_pci_intx(struct vmm_pci_func *f, bool level);
void vmm_pci_msi_raise(const struct vmm_pci_func *f);
/* Passes the pins on to the interrupt controllers; all: even the lines that have not changed. */
void vmm_pci_lines_update(struct vmm_pci_bus *bus, bool all);

static inline bool vmm_pci_is_master(const struct vmm_pci_func *f)
{
	return f->cfg[0x04] & 4;
}

void vmm_pci_func_save(const struct vmm_pci_func *f, struct cl_writer *w);
/* -EBADMSG if what the guest cannot change differs from this function. */
int vmm_pci_func_restore(struct vmm_pci_func *f, struct cl_reader *r);

/* Little-endian fields of configuration space. */
static inline uint16_t vmm_pci_get16(const struct vmm_pci_func *f, unsigned o)
{
	return (uint16_t)(f->cfg[o] | f->cfg[o + 1] << 8);
}

static inline void vmm_pci_set16(struct vmm_pci_func *f, unsigned o, uint16_t v)
{
	f->cfg[o] = (uint8_t)v;
	f->cfg[o + 1] = (uint8_t)(v >> 8);
}

static inline uint32_t vmm_pci_get32(const struct vmm_pci_func *f, unsigned o)
{
	return vmm_pci_get16(f, o) | (uint32_t)vmm_pci_get16(f, o + 2) << 16;
}

static inline void vmm_pci_set32(struct vmm_pci_func *f, unsigned o, uint32_t v)
{
	vmm_pci_set16(f, o, (uint16_t)v);
	vmm_pci_set16(f, o + 2, (uint16_t)(v >> 16));
}

/* The subsystem 1af4:1100, which some of virtio-win's drivers require. */
static inline void vmm_pci_subsystem_set(struct vmm_pci_func *f)
{
	vmm_pci_set32(f, 0x2c, 0x11001af4);
}

/* For pc-4.  Windows binds a boot driver by the whole ID, including the subsystem. */
static inline void vmm_pci_pc4_set(struct vmm_pci_func *f)
{
	vmm_pci_pin_add(f);
	if ((f->cfg[1] << 8 | f->cfg[0]) == 0x1af4)
		vmm_pci_subsystem_set(f);
}

#endif
