/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Port and MMIO dispatch, and the two legacy ways to reset a PC.  See bus.h. */
#include "vmm/bus.h"

#include <string.h>

#include "common/track/mutant.h"
#include "vmm/devices/crb.h"
#include "vmm/layout.h"

#define PORT_I8042_DATA	   0x60u
#define PORT_I8042_COMMAND 0x64u
#define I8042_PULSE_RESET  0xfeu
#define RESET_CPU	   0x04u
#define PORT_CMOS_INDEX	   0x70u
#define PORT_CMOS_DATA	   0x71u
#define PORT_FWCFG_ITEM	   0x510u /* 16 bits */
#define PORT_FWCFG_DATA	   0x511u
#define PORT_FWCFG_DMA	   0x514u /* twice 32 bits */
#define PORT_DISPI_INDEX   0x1ceu /* 16 bits, as the next */
#define PORT_DISPI_DATA	   0x1cfu
#define PORT_DISPI_DATA_2  0x1d0u /* the same: OVMF takes this one */
#define PORT_VGA	   0x3b0u
#define PORT_VGA_LEN	   0x30u

/* pc-6 has the block of the general-purpose events where ICH9 has it.  All events that exist are in its first register. */
static bool gpe_port(struct vmm_bus *bus, unsigned port, uint8_t *value, bool write)
{
	const unsigned offset = port - VMM_PORT_GPE, reg = offset ? VMM_BAYS_GPE_ENABLE : VMM_BAYS_GPE_STATUS;

	if (!bus->pci->is_q35 || !bus->bays || (offset != 0 && offset != VMM_PORT_GPE_LEN / 2))
		return false;
	if (write)
		vmm_bays_write(bus->bays, reg, *value);
	else
		*value = vmm_bays_read(bus->bays, reg);
	return true;
}

static uint32_t byte_read(struct vmm_bus *bus, unsigned port)
{
	if (port - VMM_PORT_COM1 < 8)
		return vmm_serial_read(bus->serial, port - VMM_PORT_COM1);
	if (bus->fixed && port - VMM_PORT_PM < VMM_FIXED_LEN)
		return vmm_fixed_read(bus->fixed, port - VMM_PORT_PM);
	if (port - VMM_PORT_PM < VMM_PORT_PM_LEN)
		return vmm_pm_read(bus->pm, port - VMM_PORT_PM);
	if (bus->bays && port - VMM_PORT_BAYS < VMM_PORT_BAYS_LEN)
		return vmm_bays_read(bus->bays, port - VMM_PORT_BAYS);
	if (bus->generation && port - VMM_PORT_GENERATION < VMM_PORT_GENERATION_LEN)
		return (uint8_t)(*bus->generation >> 8 * (port - VMM_PORT_GENERATION));
	if (port == PORT_CMOS_DATA && bus->rtc && vmm_rtc_has(bus->cmos->index))
		return vmm_rtc_read(bus->rtc, bus->cmos->index);
	if (port == PORT_CMOS_DATA && bus->cmos)
		return vmm_cmos_read(bus->cmos);
	if (port == PORT_FWCFG_DATA && bus->fwcfg)
		return vmm_fwcfg_read(bus->fwcfg);
	if (port - PORT_FWCFG_DMA < 8 && bus->fwcfg && bus->fwcfg->dma)
		return vmm_fwcfg_dma_read(port - PORT_FWCFG_DMA);
	if (bus->vga && port - PORT_VGA < PORT_VGA_LEN)
		return vmm_vga_read(bus->vga, port);
	if (bus->ps2 && (port == PORT_I8042_DATA || port == PORT_I8042_COMMAND))
		return vmm_ps2_read(bus->ps2, port == PORT_I8042_DATA);
	return 0xff;
}

static void byte_write(struct vmm_bus *bus, unsigned port, uint8_t value)
{
	const struct vmm_host *host = bus->pm->dev.host;

	if (port - VMM_PORT_COM1 < 8)
		vmm_serial_write(bus->serial, port - VMM_PORT_COM1, value);
	else if (bus->fixed && port - VMM_PORT_PM < VMM_FIXED_LEN)
		vmm_fixed_write(bus->fixed, port - VMM_PORT_PM, value);
	else if (port - VMM_PORT_PM < VMM_PORT_PM_LEN)
		vmm_pm_write(bus->pm, port - VMM_PORT_PM, value);
	else if (bus->bays && port - VMM_PORT_BAYS < VMM_PORT_BAYS_LEN)
		vmm_bays_write(bus->bays, port - VMM_PORT_BAYS, value);
	else if (port == PORT_CMOS_INDEX && bus->cmos)
		vmm_cmos_select(bus->cmos, value);
	else if (port == PORT_CMOS_DATA && bus->rtc && vmm_rtc_has(bus->cmos->index))
		vmm_rtc_write(bus->rtc, bus->cmos->index, value);
	else if (port == PORT_CMOS_DATA && bus->cmos)
		vmm_cmos_write(bus->cmos, value);
	else if ((port == PORT_I8042_COMMAND && value == I8042_PULSE_RESET) ||
		 (port == VMM_PORT_RESET && (value & RESET_CPU)))
		host->stop(host->arg, VMM_EXIT_GUEST_RESET);
	else if (bus->vga && port - PORT_VGA < PORT_VGA_LEN)
		vmm_vga_write(bus->vga, port, value);
	else if (bus->ps2 && (port == PORT_I8042_DATA || port == PORT_I8042_COMMAND))
		vmm_ps2_write(bus->ps2, port == PORT_I8042_DATA, value);
}

static bool is_pci(unsigned port, unsigned len)
{
	return (port == VMM_PORT_PCI_ADDR && len == 4) ||
	       (port >= VMM_PORT_PCI_DATA && port + len <= VMM_PORT_PCI_DATA + 4);
}

static void dispi(struct vmm_vga *vga, bool data, uint8_t *bytes, bool write)
{
	uint16_t v;

	if (write) {
		vmm_vga_dispi_write(vga, data, (uint16_t)(bytes[0] | bytes[1] << 8));
		return;
	}
	v = vmm_vga_dispi_read(vga, data);
	bytes[0] = (uint8_t)v;
	bytes[1] = (uint8_t)(v >> 8);
}

void vmm_bus_pio(struct vmm_bus *bus, unsigned port, void *data, unsigned len, bool write)
{
	uint8_t *bytes = data;
	uint32_t v = 0;

	if (len != 1 && len != 2 && len != 4)
		return;
	if (is_pci(port, len)) {
		memcpy(&v, data, len);
		if (write) {
			vmm_pci_port_write(bus->pci, port, len, v);
		} else {
			v = vmm_pci_port_read(bus->pci, port, len);
			memcpy(data, &v, len);
		}
		return;
	}
	if (vmm_smm_is_on(bus->smm) && vmm_smm_pio(bus->smm, port, data, len, write))
		return;
	if (port == PORT_FWCFG_ITEM && len == 2 && write && bus->fwcfg) {
		vmm_fwcfg_select(bus->fwcfg, (uint16_t)(bytes[0] | bytes[1] << 8));
		return;
	}
	if ((port == PORT_FWCFG_DMA || port == PORT_FWCFG_DMA + 4) && len == 4 && write && bus->fwcfg && bus->fwcfg->dma) {
		vmm_fwcfg_dma_write(bus->fwcfg, port != PORT_FWCFG_DMA, bytes);
		return;
	}
	if (bus->vga && len == 2 && port >= PORT_DISPI_INDEX && port <= PORT_DISPI_DATA_2) {
		dispi(bus->vga, port != PORT_DISPI_INDEX, bytes, write);
		return;
	}
	if (bus->hotplug && len == 4 && port - VMM_PORT_HOTPLUG < VMM_PORT_HOTPLUG_LEN) {
		if (vmm_smm_is_on(bus->smm))
			vmm_smm_cpus_announce(bus->smm);
		vmm_hotplug_access(bus->hotplug, (port - VMM_PORT_HOTPLUG) / 4, data, write);
		return;
	}
	if (len == 4 && port > VMM_PORT_PCI_DATA && vmm_pci_pio(bus->pci, port, data, write))
		return;
	for (unsigned i = 0; i < len; i++) {
		if (bus->q35 && (vmm_q35_port(bus->q35, port + i, bytes + i, write) || gpe_port(bus, port + i, bytes + i, write)))
			continue;
		if (write)
			byte_write(bus, port + i, bytes[i]);
		else
			bytes[i] = (uint8_t)byte_read(bus, port + i);
	}
}

/* With system management mode, only the firmware's code in that mode gives commands to the flash chip. */
static bool flash_is_writable(const struct vmm_bus *bus)
{
	return !vmm_smm_is_on(bus->smm) || bus->in_smm || CL_MUTANT(824);
}

void vmm_bus_mmio(struct vmm_bus *bus, uint64_t gpa, void *data, unsigned len, bool write)
{
	if (len == 0 || len > 8)
		return;
	if (bus->genid && gpa >= VMM_GPA_GENID && gpa + len <= VMM_GPA_GENID + VMM_PAGE_SIZE) {
		uint64_t v = vmm_genid_read(bus->genid, (uint32_t)(gpa - VMM_GPA_GENID), len);

		if (!write)
			memcpy(data, &v, len);
		return;
	}
	if (bus->vga && gpa - VMM_GPA_VGA < VMM_VGA_BYTES) {
		vmm_vga_window_access(bus->vga, (uint32_t)(gpa - VMM_GPA_VGA), data, len, write);
		return;
	}
	if (bus->hpet && gpa - VMM_GPA_HPET < VMM_HPET_BYTES) {
		vmm_hpet_access(bus->hpet, (uint32_t)(gpa - VMM_GPA_HPET), data, len, write);
		return;
	}
	if (bus->crb && gpa - VMM_GPA_TPM < VMM_PAGE_SIZE) {
		vmm_crb_access(bus->crb, (uint32_t)(gpa - VMM_GPA_TPM), data, len, write);
		return;
	}
	if (bus->flash && (!write || flash_is_writable(bus)) && vmm_flash_mmio(bus->flash, gpa, data, len, write))
		return;
	if (bus->q35 && vmm_q35_mmio(bus->q35, gpa, data, len, write))
		return;
	if (!vmm_pci_mmio(bus->pci, gpa, data, len, write) && !write)
		memset(data, 0xff, len);
}
