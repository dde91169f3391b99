/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See dsdt_q35.h.  Each routing table has a scope of its own, because a package holds 4 KiB. */
#include "vmm/boot/dsdt_q35.h"

#include <sys/param.h>

#include "vmm/boot/aml_ops.h"
#include "vmm/boot/dsdt_pc4.h"
#include "vmm/devices/pci.h"

#define HIGH_WINDOW_BYTES (32ull << 30) /* at least */
#define PINS		  4u

/* 33db4d5b-1ff7-401c-9657-7441c03dd766 */
#define HOST_BRIDGE_UUID "\x5b\x4d\xdb\x33\xf7\x1f\x1c\x40\x96\x57\x74\x41\xc0\x3d\xd7\x66"
/* Every feature but native hot-plug: the slots are ACPI's. */
#define OSC_GRANTED	 BYTE "\x1e"
#define OSC_BAD_UUID	 BYTE "\x04"
#define OSC_BAD_REVISION BYTE "\x08"
#define OSC_MASKED	 BYTE "\x10"

#define LINK_OFF      BYTE "\x80" /* VMM_LPC_PIRQ_OFF */
#define LINK_DISABLED BYTE "\x09" /* _STA */
#define LINK_ENABLED  BYTE "\x0b"
#define IRQ_OFFSET    BYTE "\x05" /* in an extended interrupt descriptor */

/* If (predicate) { statements } */
#define WHEN(a, code) when(a, code, sizeof(code) - 1)

static void when(struct aml *a, const char *code, size_t len_bytes)
{
	const size_t block = OPEN(a, IF);

	aml_bytes(a, code, len_bytes);
	aml_pkg_close(a, block);
}

/* PCI Firmware 3.0, 4.5.  Arg3 has a status, what the guest supports, and what it asks for. */
static void capabilities_method(struct aml *a)
{
	const size_t method = aml_method_open(a, "_OSC", 4, true);
	size_t block, uuid;

	EMIT(a, DWORD_FIELD ARG3 ZERO "STAT");
	block = OPEN(a, IF);
	uuid = OPEN(a, EQUAL ARG0 BUFFER);
	EMIT(a, BYTE "\x10" HOST_BRIDGE_UUID);
	aml_pkg_close(a, uuid);
	EMIT(a, DWORD_FIELD ARG3 BYTE "\x08"
				      "CTRL" AND "CTRL" OSC_GRANTED LOCAL0);
	WHEN(a, NOT EQUAL ARG1 ONE OR "STAT" OSC_BAD_REVISION "STAT");
	WHEN(a, NOT EQUAL "CTRL" LOCAL0 OR "STAT" OSC_MASKED "STAT");
	EMIT(a, STORE LOCAL0 "CTRL");
	aml_pkg_close(a, block);
	block = OPEN(a, ELSE);
	EMIT(a, OR "STAT" OSC_BAD_UUID "STAT");
	aml_pkg_close(a, block);
	EMIT(a, RETURN ARG3);
	aml_pkg_close(a, method);
}

void dsdt_q35_root(struct aml *a, const struct vmm_acpi_machine *m)
{
	const uint64_t high = vmm_acpi_memory_end(m);
	struct aml_crs crs;

	aml_name(a, "_HID");
	aml_eisaid(a, "PNP0A08");
	aml_name(a, "_CID");
	aml_eisaid(a, "PNP0A03");
	aml_constant(a, "_ADR", 0);
	aml_constant(a, "_UID", 0);
	capabilities_method(a);
	crs = aml_crs_open(a);
	aml_crs_bus(a, 0, VMM_PCI_LAST_BUS);
	aml_crs_io(a, VMM_PORT_PCI_ADDR, 8);
	dsdt_pc4_windows(a);
	aml_crs_mem32(a, (uint32_t)VMM_GPA_HOLE_FIRMWARE, m->ecam_gpa - 1);
	aml_crs_mem32(a, m->ecam_gpa + VMM_GPA_ECAM_SIZE, VMM_GPA_IOAPIC - 1);
	aml_crs_mem64(a, high, MAX(high + HIGH_WINDOW_BYTES, vmm_gib_align(m->bars_end)) - 1);
	aml_crs_close(a, crs);
}

void dsdt_q35_board(struct aml *a, const struct vmm_acpi_machine *m)
{
	size_t mark = aml_device_open(a, "DRAC");
	struct aml_crs crs;

	aml_name(a, "_HID");
	aml_eisaid(a, "PNP0C01");
	crs = aml_crs_open(a);
	aml_crs_mem32(a, m->ecam_gpa, m->ecam_gpa + VMM_GPA_ECAM_SIZE - 1);
	aml_crs_close(a, crs);
	aml_pkg_close(a, mark);
	for (unsigned i = 0; i < m->topology.cpus; i++) {
		/* The name, the MADT's processor id, and an empty register block. */
		const uint8_t processor[10] = { 'C', 'P', (uint8_t)('0' + i / 10),
						(uint8_t)('0' + i % 10), (uint8_t)i };

		mark = OPEN(a, PROCESSOR);
		aml_bytes(a, processor, sizeof(processor));
		aml_pkg_close(a, mark);
	}
}

/* A name of three letters and that of the PIRQ line. */
static void pirq_name(struct aml *a, const char *prefix, unsigned pirq)
{
	aml_bytes(a, prefix, 3);
	aml_byte(a, (uint8_t)('A' + pirq));
}

static void irq_template(struct aml *a, const char *name, uint32_t gsis)
{
	const struct aml_crs crs = aml_template_open(a, name);

	aml_crs_shared_irq(a, gsis);
	aml_crs_close(a, crs);
}

/* Its methods follow. */
static size_t link_open(struct aml *a, const char *prefix, unsigned pirq, unsigned uid,
			uint32_t gsis)
{
	const char name[] = { prefix[0], prefix[1], prefix[2], (char)('A' + pirq), 0 };
	const size_t device = aml_device_open(a, name);

	aml_name(a, "_HID");
	aml_eisaid(a, "PNP0C0F");
	aml_constant(a, "_UID", uid);
	irq_template(a, "_PRS", gsis);
	return device;
}

/* With the 8259s: the guest chooses an ISA interrupt in the line's register, PRQx. */
static void isa_link(struct aml *a, unsigned pirq)
{
	const size_t device = link_open(a, "LNK", pirq, pirq, DSDT_Q35_LINK_IRQS);
	size_t method = aml_method_open(a, "_STA", 0, false);

	EMIT(a, RETURN "LSTA");
	pirq_name(a, "PRQ", pirq);
	aml_pkg_close(a, method);
	method = aml_method_open(a, "_CRS", 0, false);
	EMIT(a, RETURN "LCRS");
	pirq_name(a, "PRQ", pirq);
	aml_pkg_close(a, method);
	method = aml_method_open(a, "_DIS", 0, false);
	EMIT(a, OR LINK_OFF);
	pirq_name(a, "PRQ", pirq);
	pirq_name(a, "PRQ", pirq);
	aml_pkg_close(a, method);
	method = aml_method_open(a, "_SRS", 1, true);
	EMIT(a, DWORD_FIELD ARG0 IRQ_OFFSET "LIRQ" STORE "LIRQ");
	pirq_name(a, "PRQ", pirq);
	aml_pkg_close(a, method);
	aml_pkg_close(a, device);
}

/* With the I/O APIC the pin is fixed.  Only a link device can say that it is active high. */
static void gsi_link(struct aml *a, unsigned pirq)
{
	const unsigned gsi = VMM_GSI_PCI + pirq;
	const size_t device = link_open(a, "GSI", pirq, gsi, 1u << gsi);

	irq_template(a, "_CRS", 1u << gsi);
	aml_pkg_close(a, aml_method_open(a, "_DIS", 0, false));
	aml_pkg_close(a, aml_method_open(a, "_SRS", 1, false));
	aml_pkg_close(a, device);
}

/* The registers PRQA to PRQH, and the _STA and _CRS for the value of one. */
static void link_registers(struct aml *a)
{
	size_t mark = OPEN(a, FIELD);

	EMIT(a, "/\3PCI0LPC0PIRQ\1"); /* ByteAcc */
	EMIT(a, "PRQA\10PRQB\10PRQC\10PRQD\10\0\40PRQE\10PRQF\10PRQG\10PRQH\10");
	aml_pkg_close(a, mark);
	mark = aml_method_open(a, "LSTA", 1, false);
	WHEN(a, AND ARG0 LINK_OFF ZERO RETURN LINK_DISABLED);
	EMIT(a, RETURN LINK_ENABLED);
	aml_pkg_close(a, mark);
	mark = aml_method_open(a, "LCRS", 1, true);
	irq_template(a, "LBUF", 1);
	EMIT(a, DWORD_FIELD "LBUF" IRQ_OFFSET "LIRQ" AND ARG0 BYTE "\x0f"
			    "LIRQ" RETURN "LBUF");
	aml_pkg_close(a, mark);
}

static void routes(struct aml *a, const char *name, const char *link_prefix)
{
	const size_t scope = aml_scope_open(a, "\\._SB_PCI0");
	size_t table;

	aml_name(a, name);
	table = aml_package_open(a, VMM_PCI_SLOTS * PINS);
	for (unsigned i = 0; i < VMM_PCI_SLOTS * PINS; i++) {
		const size_t route = aml_package_open(a, 4);

		aml_integer(a, i / PINS << 16 | 0xffff);
		aml_integer(a, i % PINS);
		pirq_name(a, link_prefix, vmm_pci_pirq(i / PINS, i % PINS));
		aml_integer(a, 0);
		aml_pkg_close(a, route);
	}
	aml_pkg_close(a, table);
	aml_pkg_close(a, scope);
}

void dsdt_q35_interrupts(struct aml *a)
{
	size_t scope, method;

	aml_constant(a, "PICF", 0);
	method = aml_method_open(a, "_PIC", 1, false);
	EMIT(a, STORE ARG0 "PICF");
	aml_pkg_close(a, method);

	scope = aml_scope_open(a, "\\/\3_SB_PCI0LPC0");
	EMIT(a, REGION "PIRQ\2"); /* PCI_Config */
	aml_integer(a, VMM_LPC_PIRQ(0));
	aml_integer(a, VMM_LPC_PIRQ(VMM_PIRQS - 1) + 1 - VMM_LPC_PIRQ(0));
	aml_pkg_close(a, scope);

	scope = aml_scope_open(a, "\\_SB_");
	link_registers(a);
	for (unsigned pirq = 0; pirq < VMM_PIRQS; pirq++)
		isa_link(a, pirq);
	for (unsigned pirq = 0; pirq < VMM_PIRQS; pirq++)
		gsi_link(a, pirq);
	aml_pkg_close(a, scope);

	routes(a, "PRTP", "LNK");
	routes(a, "PRTA", "GSI");
	scope = aml_scope_open(a, "\\._SB_PCI0");
	method = aml_method_open(a, "_PRT", 0, false);
	WHEN(a, "PICF" RETURN "PRTA");
	EMIT(a, RETURN "PRTP");
	aml_pkg_close(a, method);
	aml_pkg_close(a, scope);
}
