/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shared INTx lines and MSI (PCI 3.0, 2.2.6 and 6.8.1).  See pci.h. */
#include <string.h>

#include "vmm/devices/pci.h"
#include "vmm/layout.h"

#define CFG_COMMAND  0x04u
#define CFG_LINE     0x3cu
#define CFG_PIN	     0x3du
#define INTX_DISABLE 0x400u
#define ISA_LINES    (1u << 10 | 1u << 11) /* that firmware assigns, for use with the 8259 */
#define ALL_LINES    (ISA_LINES | ((1u << VMM_GSI_PCI_COUNT) - 1) << VMM_GSI_PCI)
/* pc-6: a PIRQ line can be routed to the ISA interrupts that no other device has. */
#define PIRQ_ISA_LINES (ISA_LINES | 1u << 3 | 1u << 5 | 1u << 6 | 1u << 7 | 1u << 14 | 1u << 15)
#define Q35_LINES      (PIRQ_ISA_LINES | ((1u << VMM_PIRQS) - 1) << VMM_GSI_PCI)

void vmm_pci_message(const struct vmm_pci_func *f, uint64_t address, uint32_t data)
{
	if (address >= VMM_GPA_LAPIC && address <= VMM_GPA_MSI_LAST)
		f->host->msi(f->host->arg, address, data);
}

void vmm_pci_pin_add(struct vmm_pci_func *f)
{
	f->cfg[CFG_PIN] = 1;
}

static bool msi_on(const struct vmm_pci_func *f)
{
	return f->msi_cap && f->cfg[f->msi_cap + 2] & 1;
}

bool vmm_pci_messages_on(const struct vmm_pci_func *f)
{
	return msi_on(f) || (f->msix_cap && f->cfg[f->msix_cap + 3] & 0x80);
}

bool vmm_pci_uses_pin(const struct vmm_pci_func *f)
{
	return f->cfg[CFG_PIN] && !vmm_pci_messages_on(f);
}

void vmm_pci_msi_raise(const struct vmm_pci_func *f)
{
	uint64_t address;

	memcpy(&address, f->cfg + f->msi_cap + 4, sizeof(address));
	if (msi_on(f))
		vmm_pci_message(f, address, vmm_pci_get16(f, f->msi_cap + 12));
}

/* The lines that the pin of the function in that slot drives. */
static uint32_t lines_of(const struct vmm_pci_bus *bus, unsigned slot)
{
	const unsigned device = slot % VMM_PCI_SLOTS, on_root = vmm_pci_root_number(bus, slot);
	unsigned pirq, route;

	if (!bus->is_q35)
		return 1u << VMM_GSI_OF_SLOT(slot) |
		       (1u << bus->funcs[slot]->cfg[CFG_LINE] % 32 & ISA_LINES);
	/* A bridge rotates the pins by the device number (PCI-to-PCI Bridge 1.2, 9.1). */
	pirq = on_root ? vmm_pci_pirq(on_root, 0)
		       : vmm_pci_pirq(VMM_PCI_SLOT_BAY + slot / VMM_PCI_SLOTS - 1, device);
	route = bus->funcs[VMM_PCI_SLOT_LPC]->cfg[VMM_LPC_PIRQ(pirq)];
	return 1u << (VMM_GSI_PCI + pirq) |
	       (route & VMM_LPC_PIRQ_OFF ? 0 : 1u << route % 16 & PIRQ_ISA_LINES);
}

void vmm_pci_lines_update(struct vmm_pci_bus *bus, bool all)
{
	uint32_t lines = 0, left;

	if (!bus || !bus->has_intx)
		return;
	for (unsigned slot = 0; slot < vmm_pci_slots(bus); slot++) {
		const struct vmm_pci_func *f = bus->funcs[slot];

		if (f && f->intx && !vmm_pci_messages_on(f) &&
		    !(vmm_pci_get16(f, CFG_COMMAND) & INTX_DISABLE))
			lines |= lines_of(bus, slot);
	}
	left = lines ^ bus->lines;
	if (all)
		left = bus->is_q35 ? Q35_LINES : ALL_LINES;
	for (bus->lines = lines; left; left &= left - 1) {
		unsigned gsi = (unsigned)__builtin_ctz(left);

		bus->dev.host->irq(bus->dev.host->arg, gsi, lines >> gsi & 1);
	}
}

void vmm_pci_intx(struct vmm_pci_func *f, bool level)
{
	if (!f->cfg[CFG_PIN] || f->intx == level)
		return;
	f->intx = level;
	if (!vmm_pci_messages_on(f))
		vmm_pci_lines_update(f->bus, false);
}
