/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See dsdt.h.  The other dsdt_*.c files have the objects that only some machine types have. */
#include "vmm/boot/dsdt.h"

#include <string.h>

#include "vmm/boot/dsdt_hotplug.h"
#include "vmm/boot/dsdt_pc4.h"
#include "vmm/boot/dsdt_q35.h"
#include "vmm/devices/bays.h"
#include "vmm/devices/fixed.h"
#include "vmm/devices/pm.h"
#include "vmm/layout.h"

static void bay_name(unsigned bay, char name[5])
{
	memcpy(name, "BAY0", 5);
	name[3] = (char)('0' + bay);
}

/* A hot-plug slot: the guest rescans it on a Notify, and ejects its device by _EJ0. */
static void dsdt_bay(struct aml *a, unsigned bay)
{
	char name[5];
	size_t dev, method;

	bay_name(bay, name);
	dev = aml_device_open(a, name);
	aml_name(a, "_ADR");
	aml_integer(a, (uint64_t)(VMM_PCI_SLOT_BAY + bay) << 16);
	aml_name(a, "_SUN");
	aml_integer(a, VMM_PCI_SLOT_BAY + bay);
	method = aml_method_open(a, "_EJ0", 1, false);
	aml_byte(a, 0x70); /* Store (1 << bay, BEJT) */
	aml_integer(a, 1u << bay);
	aml_nameseg(a, "BEJT");
	aml_pkg_close(a, method);
	aml_pkg_close(a, dev);
}

/* If (Local0 & event) { */
static size_t event_open(struct aml *a, unsigned event)
{
	size_t block;

	aml_byte(a, 0xa0); /* If */
	block = aml_pkg_open(a);
	aml_byte(a, 0x7b); /* And (Local0, event, no target) */
	aml_byte(a, 0x60);
	aml_integer(a, event);
	aml_byte(a, 0);
	return block;
}

/* If (Local0 & event) { Notify ( */
static size_t notify_open(struct aml *a, unsigned event)
{
	size_t block = event_open(a, event);

	aml_byte(a, 0x86); /* Notify */
	return block;
}

/* If (Local0 & bit) { Notify (\_SB.PCI0.BAYn, value) } */
static void bay_notify(struct aml *a, unsigned bay, uint8_t bit, uint8_t value)
{
	char name[5];
	size_t block;

	bay_name(bay, name);
	block = notify_open(a, bit);
	aml_byte(a, '\\');
	aml_byte(a, 0x2f); /* a path of three names */
	aml_byte(a, 3);
	aml_nameseg(a, "_SB_");
	aml_nameseg(a, "PCI0");
	aml_nameseg(a, name);
	aml_integer(a, value);
	aml_pkg_close(a, block);
}

/* Method (name) { Local0 = BEVT ... } */
static void bays_method(struct aml *a, const char *name, unsigned args)
{
	size_t method = aml_method_open(a, name, args, true);

	aml_byte(a, 0x70); /* Store (\_SB.BEVT, Local0) */
	aml_byte(a, '\\');
	aml_byte(a, 0x2e); /* a path of two */
	aml_nameseg(a, "_SB_");
	aml_nameseg(a, "BEVT");
	aml_byte(a, 0x60);
	for (unsigned i = 0; i < VMM_BAY_NET; i++) {
		bay_notify(a, i, VMM_BAYS_EVENT_LOOK(i), 1);
		bay_notify(a, i, VMM_BAYS_EVENT_EJECT(i), 3);
	}
	aml_pkg_close(a, method);
}

/* The registers of the bays; and where there are no general-purpose events, the device that says
 * when to read them. */
static void dsdt_bays(struct aml *a, enum vmm_platform platform)
{
	size_t dev, field;
	struct aml_crs crs;

	aml_byte(a, 0x5b); /* OperationRegion (BREG, SystemIO, port, 2) */
	aml_byte(a, 0x80);
	aml_nameseg(a, "BREG");
	aml_byte(a, 1);
	aml_integer(a, VMM_PORT_BAYS);
	aml_integer(a, 2);
	aml_byte(a, 0x5b); /* Field (BREG, ByteAcc, NoLock, WriteAsZeros) { BEVT, 8, BEJT, 8 } */
	aml_byte(a, 0x81);
	field = aml_pkg_open(a);
	aml_nameseg(a, "BREG");
	aml_byte(a, 0x41);
	aml_nameseg(a, "BEVT");
	aml_byte(a, 8);
	aml_nameseg(a, "BEJT");
	aml_byte(a, 8);
	aml_pkg_close(a, field);
	if (platform != VMM_PLATFORM_DIRECT)
		return;
	dev = aml_device_open(a, "GED1");
	aml_name(a, "_HID");
	aml_string(a, "ACPI0013");
	aml_name(a, "_UID");
	aml_integer(a, 1);
	crs = aml_crs_open(a);
	aml_crs_irq(a, VMM_GSI_BAYS);
	aml_crs_close(a, crs);
	bays_method(a, "_EVT", 1);
	aml_pkg_close(a, dev);
}

/*
 * The tables are built before the firmware has placed any BAR, so the windows cover every firmware:
 * newer OVMF allocates upwards from 2 GiB, older OVMF upwards from 3 GiB, SeaBIOS downwards from
 * the I/O APIC.  Both ECAM ranges are left out, so that the guest never assigns them to a
 * hot-plugged device.
 */
static void firmware_windows(struct aml *a)
{
	aml_crs_mem32(a, (uint32_t)VMM_GPA_HOLE_FIRMWARE, VMM_GPA_ECAM_LOW - 1);
	aml_crs_mem32(a, VMM_GPA_ECAM_LOW + VMM_GPA_ECAM_SIZE, VMM_GPA_ECAM_HIGH - 1);
	aml_crs_mem32(a, VMM_GPA_ECAM_HIGH + VMM_GPA_ECAM_SIZE, VMM_GPA_IOAPIC - 1);
}

static void dsdt_serial(struct aml *a, const struct vmm_acpi_machine *m)
{
	size_t dev = aml_device_open(a, "COM1");
	struct aml_crs crs;

	aml_name(a, "_HID");
	aml_eisaid(a, "PNP0501");
	aml_name(a, "_UID");
	aml_integer(a, 1);
	crs = aml_crs_open(a);
	aml_crs_io(a, VMM_PORT_COM1, 8);
	dsdt_pc4_isa_irq(a, m, VMM_GSI_COM1);
	aml_crs_close(a, crs);
	aml_pkg_close(a, dev);
}

static void dsdt_keyboard(struct aml *a, const struct vmm_acpi_machine *m)
{
	size_t dev = aml_device_open(a, "KBD0");
	struct aml_crs crs;

	aml_name(a, "_HID");
	aml_eisaid(a, "PNP0303");
	crs = aml_crs_open(a);
	aml_crs_io(a, 0x60, 1);
	aml_crs_io(a, 0x64, 1);
	dsdt_pc4_isa_irq(a, m, VMM_GSI_KEYBOARD);
	aml_crs_close(a, crs);
	aml_pkg_close(a, dev);

	dev = aml_device_open(a, "MOU0");
	aml_name(a, "_HID");
	aml_eisaid(a, "PNP0F13");
	crs = aml_crs_open(a);
	dsdt_pc4_isa_irq(a, m, VMM_GSI_MOUSE);
	aml_crs_close(a, crs);
	aml_pkg_close(a, dev);
}

static void dsdt_isa(struct aml *a, const struct vmm_acpi_machine *m)
{
	dsdt_serial(a, m);
	if (m->platform == VMM_PLATFORM_DISPLAY)
		dsdt_keyboard(a, m);
}

/* The root bridge's own objects, unless it is that of pc-6. */
static void dsdt_pci_root(struct aml *a, const struct vmm_acpi_machine *m)
{
	struct aml_crs crs;

	aml_name(a, "_HID");
	aml_eisaid(a, "PNP0A03");
	aml_name(a, "_UID");
	aml_integer(a, 0);
	aml_name(a, "_BBN");
	aml_integer(a, 0);
	crs = aml_crs_open(a);
	aml_crs_bus(a, 0, m->slots ? 255 : 0);
	aml_crs_io(a, VMM_PORT_PCI_ADDR, 8);
	if (m->platform == VMM_PLATFORM_DIRECT)
		aml_crs_mem32(a, VMM_GPA_PCI, VMM_GPA_PCI + VMM_GPA_PCI_SIZE - 1);
	else if (m->version < 3)
		aml_crs_mem32(a, VMM_GPA_PCI, VMM_GPA_IOAPIC - 1);
	else
		firmware_windows(a);
	if (m->version >= 4)
		dsdt_pc4_windows(a);
	aml_crs_close(a, crs);
	if (m->version >= 4)
		dsdt_pc4_routes(a);
}

static void dsdt_pci(struct aml *a, const struct vmm_acpi_machine *m)
{
	size_t dev = aml_device_open(a, "PCI0");

	if (vmm_acpi_is_q35(m))
		dsdt_q35_root(a, m);
	else
		dsdt_pci_root(a, m);
	if (vmm_acpi_is_full_pc(m)) { /* their ports are inside the bridge's windows */
		size_t lpc = dsdt_pc4_bridge_open(a, m);

		dsdt_isa(a, m);
		aml_pkg_close(a, lpc);
	}
	for (unsigned i = 0; m->bays && i < VMM_BAY_NET; i++)
		dsdt_bay(a, i);
	aml_pkg_close(a, dev);
}

/* If (Local0 & event) { Notify (device, 0x80) } */
static void dsdt_notify(struct aml *a, unsigned event, const char *device)
{
	size_t block = notify_open(a, event);

	aml_nameseg(a, device);
	aml_integer(a, 0x80);
	aml_pkg_close(a, block);
}

/* Method (_EVT, 1, Serialized) { Local0 = EVTS  ... } */
static void dsdt_events_method(struct aml *a, bool slots)
{
	size_t method = aml_method_open(a, "_EVT", 1, true);

	aml_byte(a, 0x70); /* Store (EVTS, Local0) */
	aml_nameseg(a, "EVTS");
	aml_byte(a, 0x60);
	dsdt_notify(a, VMM_PM_EVENT_POWER, "PWRB");
	dsdt_notify(a, VMM_PM_EVENT_GENID, "VGEN");
	if (slots) {
		size_t block = event_open(a, VMM_PM_EVENT_HOTPLUG);

		aml_nameseg(a, DSDT_HOTPLUG_METHOD);
		aml_pkg_close(a, block);
	}
	aml_pkg_close(a, method);
}

/* The names are those that drivers look for; ADDR is a package: the address' halves. */
static void dsdt_genid(struct aml *a, const char *id)
{
	size_t dev = aml_device_open(a, "VGEN"), package;

	aml_name(a, "_HID");
	aml_string(a, id);
	aml_name(a, "_CID");
	aml_string(a, "VM_Gen_Counter");
	aml_name(a, "_DDN");
	aml_string(a, "VM_Gen_Counter");
	aml_name(a, "ADDR");
	aml_byte(a, 0x12); /* Package (2) */
	package = aml_pkg_open(a);
	aml_byte(a, 2);
	aml_integer(a, VMM_GPA_GENID);
	aml_integer(a, 0);
	aml_pkg_close(a, package);
	aml_pkg_close(a, dev);
}

static void dsdt_events(struct aml *a, bool slots)
{
	size_t dev = aml_device_open(a, "PWRB"), field;
	struct aml_crs crs;

	aml_name(a, "_HID");
	aml_eisaid(a, "PNP0C0C");
	aml_pkg_close(a, dev);

	dev = aml_device_open(a, "GED0");
	aml_name(a, "_HID");
	aml_string(a, "ACPI0013");
	aml_name(a, "_UID");
	aml_integer(a, 0);
	crs = aml_crs_open(a);
	aml_crs_irq(a, VMM_GSI_GED);
	aml_crs_close(a, crs);
	aml_byte(a, 0x5b); /* OperationRegion (EVRG, SystemIO, port, 1) */
	aml_byte(a, 0x80);
	aml_nameseg(a, "EVRG");
	aml_byte(a, 1);
	aml_integer(a, VMM_PORT_PM + VMM_PM_EVENTS);
	aml_integer(a, 1);
	aml_byte(a, 0x5b); /* Field (EVRG, ByteAcc, NoLock, WriteAsZeros) { EVTS, 8 } */
	aml_byte(a, 0x81);
	field = aml_pkg_open(a);
	aml_nameseg(a, "EVRG");
	aml_byte(a, 0x41);
	aml_nameseg(a, "EVTS");
	aml_byte(a, 8);
	aml_pkg_close(a, field);
	dsdt_events_method(a, slots);
	aml_pkg_close(a, dev);
}

void dsdt_namespace(struct aml *a, const struct vmm_acpi_machine *m)
{
	enum vmm_platform platform = m->platform;
	size_t scope = aml_scope_open(a, "\\_SB_"), package;

	if (m->bays)
		dsdt_bays(a, platform);
	dsdt_pci(a, m);
	if (vmm_acpi_is_full_pc(m))
		dsdt_pc4_hpet(a, m);
	else
		dsdt_isa(a, m);
	if (vmm_acpi_is_q35(m))
		dsdt_q35_board(a, m);
	else if (m->version >= 4)
		dsdt_pc4_processors(a, m->topology.cpus);
	dsdt_genid(a, vmm_acpi_is_full_pc(m) ? "HDFT0001" : "VMGENCTR");
	if (platform == VMM_PLATFORM_DIRECT)
		dsdt_events(a, m->slots);
	aml_pkg_close(a, scope);
	if (vmm_acpi_is_q35(m))
		dsdt_q35_interrupts(a);
	if (m->bays && platform != VMM_PLATFORM_DIRECT) {
		scope = aml_scope_open(a, "\\_GPE");
		bays_method(a, "_E01", 0);
		aml_pkg_close(a, scope);
	}
	if (vmm_acpi_is_full_pc(m))
		dsdt_pc4_events(a);
	if (m->slots)
		dsdt_hotplug(a, m);
	if (m->tpm)
		dsdt_pc4_tpm(a);
	aml_name(a, "_S5_");
	aml_byte(a, 0x12); /* Package (4) */
	package = aml_pkg_open(a);
	aml_byte(a, 4);
	aml_integer(a, vmm_acpi_is_q35(m) ? VMM_FIXED_S5_TYPE_PC6 : VMM_PM_S5_TYPE);
	aml_integer(a, 0);
	aml_integer(a, 0);
	aml_integer(a, 0);
	aml_pkg_close(a, package);
}
