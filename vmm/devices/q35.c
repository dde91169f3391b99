/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Host bridge and LPC bridge.  See q35.h; registers as in Intel's datasheets 316966 and 316972. */
#include "vmm/devices/q35.h"

#include <errno.h>
#include <string.h>

#include "vmm/devices/state.h"
#include "vmm/layout.h"

#define INTEL	       0x8086u
#define MCH	       0x29c0u
#define LPC	       0x2918u
#define CLASS_HOST     0x06000000u
#define CLASS_ISA      0x06010002u
#define CFG_COMMAND    0x04u
#define COMMAND_PORTS  0x01u
#define CFG_HEADER     0x0eu
#define MULTI_FUNCTION 0x80u
#define CFG_SUBSYSTEM  0x2cu
#define CFG_DEVICE     0x40u /* from here on a device's own registers */
#define MCH_PCIEXBAR   0x60u /* 64 bits: base, and bit 0: on */
#define MCH_PAM0       0x90u /* who answers at 0xf0000 */
#define PAM_RAM	       0x10u /* memory, with the BIOS in it: it need not be copied there */
#define MCH_TSEG_MIB   0x50u
#define MCH_SMRAM      0x9du /* and ESMRAMC */
#define LPC_DECODE     0x82u /* bit 0: the first serial port */
#define LPC_PMBASE     0x40u
#define LPC_ACPI_CNTL  0x44u
#define ACPI_ENABLED   0x80u
#define CONFIG_BYTES   (256ull << 20)

enum { STATE_PLAIN = 1, STATE_WITH_SMM = 2 };

static void on_cfg_written(struct vmm_pci_func *f, unsigned offset, unsigned len)
{
	struct vmm_q35 *q = VMM_DEVICE_OF(f->bus->funcs[VMM_PCI_SLOT_LPC], struct vmm_q35, lpc);

	if (vmm_smm_is_on(q->smm))
		vmm_smm_bridges_written(q->smm, &q->bus->bridge, &q->lpc);
	if (f == &q->lpc && q->bus->is_q35) /* a PIRQ line may have another route */
		vmm_pci_lines_update(q->bus, false);
}

int vmm_q35_smm_enable(struct vmm_q35 *q)
{
	const int r = vmm_smm_enable(q->smm);

	if (r == 0)
		vmm_smm_bridges_written(q->smm, &q->bus->bridge, &q->lpc);
	return r;
}

/* A firmware takes this subsystem for a machine that has a configuration device. */
static void function_init(struct vmm_pci_func *f, const struct vmm_host *host, uint16_t device, uint32_t class_revision)
{
	static const struct vmm_pci_func_ops ops = { .cfg_written = on_cfg_written };

	vmm_pci_func_init(f, &ops, host, INTEL, device, class_revision);
	vmm_pci_set16(f, CFG_SUBSYSTEM, 0x1af4);
	vmm_pci_set16(f, CFG_SUBSYSTEM + 2, 0x1100);
	memset(f->writable + CFG_DEVICE, 0xff, VMM_PCI_CFG_BYTES - CFG_DEVICE);
}

bool vmm_q35_port(struct vmm_q35 *q, unsigned port, uint8_t *value, bool write)
{
	static const struct {
		uint16_t port;
		uint8_t kept, reset; /* bits */
	} registers[sizeof(q->ports)] = {
		{ 0x92, 0xfe, 0x01 }, /* system control; the A20 gate is always open */
		{ 0xb2, 0xff, 0 },    /* APM control and status, which raise no SMI here */
		{ 0xb3, 0xff, 0 },
		{ VMM_PORT_RESET, 0x0a, 0x04 },
	};

	for (unsigned i = 0; q->bus->is_q35 && i < sizeof(q->ports); i++) {
		if (port != registers[i].port)
			continue;
		if (!write)
			*value = q->ports[i];
		else if (*value & registers[i].reset)
			q->dev.host->stop(q->dev.host->arg, VMM_EXIT_GUEST_RESET);
		else
			q->ports[i] = *value & registers[i].kept;
		return true;
	}
	return false;
}

uint32_t vmm_q35_ecam(const struct vmm_q35 *q)
{
	const uint32_t base = vmm_pci_get32(&q->bus->bridge, MCH_PCIEXBAR) & -VMM_GPA_ECAM_SIZE;

	return base > VMM_GPA_HOLE_FIRMWARE && base <= VMM_GPA_ECAM_HIGH ? base : VMM_GPA_ECAM_LOW;
}

bool vmm_q35_mmio(struct vmm_q35 *q, uint64_t gpa, void *data, unsigned len, bool write)
{
	const struct vmm_pci_func *mch = &q->bus->bridge;
	uint64_t bar = vmm_pci_get32(mch, MCH_PCIEXBAR) | (uint64_t)vmm_pci_get32(mch, MCH_PCIEXBAR + 4) << 32;
	uint64_t base = bar & ~(CONFIG_BYTES - 1);
	uint32_t v = UINT32_MAX, at;

	if (!(bar & 1) || gpa < base || gpa - base >= CONFIG_BYTES)
		return false;
	at = (uint32_t)(gpa - base);
	if (len > 4 || at % 4 + len > 4) {
		if (!write)
			memset(data, 0xff, len);
		return true;
	}
	/* bus, device, function, register */
	if (write) {
		memcpy(&v, data, len);
		vmm_pci_cfg_write(q->bus, at >> 12, at & 0xfff, len, v);
	} else {
		v = vmm_pci_cfg_read(q->bus, at >> 12, at & 0xfff, len);
		memcpy(data, &v, len);
	}
	return true;
}

static void q35_save(struct vmm_dev *dev, struct cl_writer *w)
{
	const struct vmm_q35 *q = (const struct vmm_q35 *)dev;

	cl_write_u8(w, vmm_smm_is_on(q->smm) ? STATE_WITH_SMM : STATE_PLAIN);
	vmm_pci_func_save(&q->lpc, w);
	if (q->bus->is_q35)
		cl_write_bytes(w, q->ports, sizeof(q->ports));
	if (vmm_smm_is_on(q->smm))
		vmm_smm_save(q->smm, w);
}

/* The state says whether the guest has SMM, because that depends on the firmware that it has booted. */
static int q35_restore(struct vmm_dev *dev, struct cl_reader *r)
{
	struct vmm_q35 *q = (struct vmm_q35 *)dev;
	const uint8_t version = cl_read_u8(r);

	if ((version != STATE_PLAIN && version != STATE_WITH_SMM) || vmm_pci_func_restore(&q->lpc, r) < 0)
		return -EBADMSG;
	if (q->bus->is_q35)
		cl_read_bytes(r, q->ports, sizeof(q->ports));
	if (r->bad)
		return -EBADMSG;
	if (version == STATE_PLAIN)
		return vmm_smm_is_on(q->smm) ? -EBADMSG : 0;
	if (q->smm)
		return vmm_smm_restore(q->smm, r);
	dev->lacks = "system management mode";
	return -EOPNOTSUPP;
}

static const struct vmm_dev_ops q35_ops = { .save = q35_save, .restore = q35_restore };

void vmm_q35_init(struct vmm_q35 *q, const struct vmm_host *host, struct vmm_pci_bus *bus)
{
	memset(q, 0, sizeof(*q));
	q->dev.ops = &q35_ops;
	q->dev.host = host;
	memcpy(q->dev.name, "q35", 4);
	q->bus = bus;
	function_init(&bus->bridge, host, MCH, CLASS_HOST);
	bus->bridge.cfg[MCH_PAM0] = PAM_RAM;
	function_init(&q->lpc, host, LPC, CLASS_ISA);
	/* It passes ports on: without that a UEFI does not look for a serial port behind it. */
	q->lpc.writable[CFG_COMMAND] |= COMMAND_PORTS;
	q->lpc.cfg[CFG_COMMAND] = COMMAND_PORTS;
	/* The fixed hardware is where our tables say, and on. */
	vmm_pci_set32(&q->lpc, LPC_PMBASE, VMM_PORT_PM | 1);
	memset(q->lpc.writable + LPC_PMBASE, 0, 4);
	q->lpc.cfg[LPC_ACPI_CNTL] = ACPI_ENABLED;
	bus->bridge.bus = q->lpc.bus = bus;
	bus->funcs[VMM_PCI_SLOT_LPC] = &q->lpc;
}

void vmm_q35_pc6_set(struct vmm_q35 *q)
{
	struct vmm_pci_func *mch = &q->bus->bridge, *lpc = &q->lpc;

	q->bus->is_q35 = true;
	vmm_pci_set16(mch, MCH_TSEG_MIB, VMM_TSEG_BYTES >> 20);
	vmm_pci_set32(mch, MCH_PCIEXBAR, VMM_GPA_ECAM_LOW);
	vmm_pci_set16(mch, MCH_SMRAM, 0x3802);
	lpc->cfg[CFG_HEADER] = MULTI_FUNCTION;
	lpc->cfg[LPC_DECODE] = 1;
	for (unsigned pirq = 0; pirq < VMM_PIRQS; pirq++)
		lpc->cfg[VMM_LPC_PIRQ(pirq)] = VMM_LPC_PIRQ_OFF;
}
