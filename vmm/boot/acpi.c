/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ACPI tables (ACPI 6.4, chapter 5).  Where we boot a kernel, hardware-reduced: no PM timer, no SCI, no
 * fixed events, so a guest probes nothing old: the FADT says that there is no
 * VGA, no CMOS clock and no 8042.  The power button is a control-method one,
 * signalled through the generic event device; S5 and reset are I/O ports.  A machine with firmware has the
 * old controllers, and so the fixed hardware.
 */
#include "vmm/boot/acpi.h"

#include <errno.h>
#include <string.h>

#include "common/cl_bytes.h"
#include "common/cl_types.h"
#include "vmm/boot/aml.h"
#include "vmm/boot/dsdt.h"
#include "vmm/boot/dsdt_q35.h"
#include "vmm/devices/bays.h"
#include "vmm/devices/clocks/hpet.h"
#include "vmm/devices/clocks/rtc.h"
#include "vmm/devices/fixed.h"
#include "vmm/devices/pm.h"
#include "vmm/layout.h"

#define HEADER_BYTES 36u
#define FADT_BYTES   276u
#define FADT_3_BYTES 244u /* revision 3 */
#define FACS_BYTES   64u /* also its alignment */
#define RSDP_BYTES   36u
#define HPET_BYTES   56u
#define WAET_BYTES   40u
#define TPM2_BYTES(m) (vmm_acpi_is_q35(m) ? 76u : 64u)
#define MCFG_BYTES   60u
#define MADT_CAP(m)  (HEADER_BYTES + 8 + 8ul * (m)->topology.cpus + 12 + (vmm_acpi_is_q35(m) ? 5 * 10 + 6 : 10))
#define TABLES_MAX   8u /* that the XSDT names */
#define DSDT_CAP(m)  ((m)->slots ? 32768u : vmm_acpi_is_q35(m) ? 12288u : 4096u)
#define NODE_TABLES_CAP 2048u

#define FADT_WBINVD	   (1u << 0)
#define FADT_PWR_BUTTON	   (1u << 4) /* not a fixed one */
#define FADT_SLP_BUTTON	   (1u << 5)
#define FADT_NO_RTC_WAKE   (1u << 6)
#define FADT_C1		   (1u << 2)
#define FADT_TIMER_32	   (1u << 8)
#define FADT_RESET_REG	   (1u << 10)
#define FADT_PLATFORM_CLOCK (1u << 15)
#define FADT_APIC_CLUSTER  (1u << 18)
#define FADT_HW_REDUCED	   (1u << 20)
#define FLAT_APIC_CPUS	   8u
#define BOOT_LEGACY	   (1u << 0)
#define BOOT_8042	   (1u << 1)
#define BOOT_NO_VGA	   (1u << 2)
#define BOOT_NO_CMOS_CLOCK (1u << 5)

#define put16(p, v) cl_le_put(p, 2, v)
#define put32(p, v) cl_le_put(p, 4, v)
#define put64(p, v) cl_le_put(p, 8, v)

static uint8_t checksum(const uint8_t *p, size_t len_bytes)
{
	uint8_t sum = 0;

	for (size_t i = 0; i < len_bytes; i++)
		sum = (uint8_t)(sum + p[i]);
	return (uint8_t)-sum;
}

static void header_put(uint8_t *t, const char *signature, uint8_t revision, size_t len_bytes)
{
	memcpy(t, signature, 4);
	put32(t + 4, (uint32_t)len_bytes);
	t[8] = revision;
	memcpy(t + 10, "HOLDFA", 6);
	memcpy(t + 16, "HOLDFAST", 8);
	put32(t + 24, 1);
	memcpy(t + 28, "HDFT", 4);
	put32(t + 32, 1);
	t[9] = 0;
	t[9] = checksum(t, len_bytes);
}

/* Generic address structure: one byte of I/O space. */
static void gas_put(uint8_t *p, uint16_t port)
{
	p[0] = 1;
	p[1] = 8;
	p[2] = 0;
	p[3] = 1;
	put64(p + 4, port);
}

/* A block of fixed hardware: its old field and the generic address that replaces it. */
static void block_put(uint8_t *t, unsigned old, unsigned extended, uint16_t port, uint8_t bits)
{
	put32(t + old, port);
	gas_put(t + extended, port);
	t[extended + 1] = bits;
	t[extended + 3] = bits == 32 ? 3 : 2;
}

/* Required with fixed hardware (ACPI 6.4, 5.2.10); Windows does not boot without one.  t is zeroed. */
static void facs_build(uint8_t *t, const struct vmm_acpi_machine *m)
{
	memcpy(t, "FACS", 4);
	put32(t + 4, FACS_BYTES);
	t[32] = vmm_acpi_is_q35(m) ? 0 : 2; /* version */
}

/* Turns a complete FADT into the one of ACPI 2.0 that q35 has. */
static void fadt_q35_set(uint8_t *t, const struct vmm_acpi_machine *m)
{
	/* A guest that boots with few vCPUs may otherwise choose the flat APIC model, which cannot address those added later. */
	const uint32_t cluster = m->topology.cpus > FLAT_APIC_CPUS ? FADT_APIC_CLUSTER : 0;

	t[44] = 1; /* interrupt model: APIC */
	block_put(t, 80, 220, VMM_PORT_GPE, 8 * VMM_PORT_GPE_LEN);
	t[92] = VMM_PORT_GPE_LEN;
	put16(t + 96, 0x0fff);
	put16(t + 98, 0x0fff);
	t[109] &= (uint8_t)~BOOT_LEGACY;
	put32(t + 112, cl_le_get(t + 112, 4) | FADT_PLATFORM_CLOCK | cluster);
	t[128] = 0x0f; /* a full reset */
	t[131] = 0;
	t[116 + 3] = t[148 + 3] = t[172 + 3] = t[208 + 3] = t[220 + 3] = 0; /* this revision has no access sizes */
	header_put(t, "FACP", 3, FADT_3_BYTES);
}

/* facs_gpa 0: there is no FACS. */
static void fadt_fixed_build(uint8_t *t, uint64_t dsdt_gpa, uint64_t facs_gpa, const struct vmm_acpi_machine *m)
{
	memset(t, 0, FADT_BYTES);
	put32(t + 36, (uint32_t)facs_gpa);
	put32(t + 40, (uint32_t)dsdt_gpa);
	put16(t + 46, VMM_GSI_SCI);
	block_put(t, 56, 148, VMM_PORT_PM + VMM_FIXED_EVENT, 32);
	block_put(t, 64, 172, VMM_PORT_PM + VMM_FIXED_CONTROL, 16);
	block_put(t, 76, 208, VMM_PORT_PM + VMM_FIXED_TIMER, 32);
	t[88] = 4;
	t[89] = 2;
	t[91] = 4;
	if (m->bays || m->version >= 4) {
		block_put(t, 80, 220, VMM_PORT_BAYS + VMM_BAYS_GPE_STATUS, 16);
		t[220 + 3] = 1; /* in bytes */
		t[92] = 2;
	}
	put16(t + 96, 0xffff);	/* no C2 */
	put16(t + 98, 0xffff);	/* no C3 */
	put16(t + 109, BOOT_LEGACY | (m->platform == VMM_PLATFORM_DISPLAY ? BOOT_8042 : BOOT_NO_VGA));
	put32(t + 112, FADT_WBINVD | FADT_C1 | FADT_SLP_BUTTON | FADT_TIMER_32 | FADT_RESET_REG);
	if (m->version >= 4) {
		t[108] = VMM_RTC_CENTURY;
		t[112] |= FADT_NO_RTC_WAKE;
	}
	gas_put(t + 116, VMM_PORT_RESET);
	t[128] = VMM_RESET_VALUE;
	t[131] = 4; /* minor version */
	put64(t + 140, dsdt_gpa);
	header_put(t, "FACP", 6, FADT_BYTES);
	if (vmm_acpi_is_q35(m))
		fadt_q35_set(t, m);
}

static size_t fadt_build(uint8_t *t, uint64_t dsdt_gpa)
{
	memset(t, 0, FADT_BYTES);
	put16(t + 109, BOOT_NO_VGA | BOOT_NO_CMOS_CLOCK);
	put32(t + 112, FADT_WBINVD | FADT_PWR_BUTTON | FADT_SLP_BUTTON | FADT_RESET_REG |
			       FADT_HW_REDUCED);
	gas_put(t + 116, VMM_PORT_PM + VMM_PM_RESET);
	t[128] = VMM_PM_RESET_VALUE;
	t[131] = 4; /* minor version */
	put64(t + 140, dsdt_gpa);
	gas_put(t + 244, VMM_PORT_PM + VMM_PM_SLEEP_CONTROL);
	gas_put(t + 256, VMM_PORT_PM + VMM_PM_SLEEP_STATUS);
	header_put(t, "FACP", 6, FADT_BYTES);
	return FADT_BYTES;
}

/* An interrupt source override of the ISA bus.  level: level-triggered and active high, else as the bus has it. */
static size_t madt_override(uint8_t *e, uint8_t irq, uint32_t gsi, bool level)
{
	e[0] = 2;
	e[1] = 10;
	e[3] = irq;
	put32(e + 4, gsi);
	put16(e + 8, level ? 0xd : 0);
	return 10;
}

/* The timer's pin, the lines that the SCI and the PCI links can have, and the NMI. */
static size_t madt_q35_lines(uint8_t *e)
{
	static const uint8_t nmi[] = { 4, 6, 0xff, 0, 0, 1 }; /* LINT1 of all processors */
	size_t len = madt_override(e, 0, VMM_GSI_TIMER, false);

	for (uint8_t irq = 1; irq < 16; irq++)
		if (irq == VMM_GSI_SCI || DSDT_Q35_LINK_IRQS >> irq & 1)
			len += madt_override(e + len, irq, irq, true);
	memcpy(e + len, nmi, sizeof(nmi));
	return len + sizeof(nmi);
}

/* t is zeroed. */
static size_t madt_build(uint8_t *t, const struct vmm_acpi_machine *m)
{
	const struct vmm_topology *topology = &m->topology;
	const enum vmm_platform platform = m->platform;
	const uint32_t absent_flags = vmm_acpi_is_q35(m) ? 0 : 2; /* "online capable" is of revision 5 */
	size_t len = HEADER_BYTES + 8;

	put32(t + HEADER_BYTES, VMM_GPA_LAPIC);
	put32(t + HEADER_BYTES + 4, platform != VMM_PLATFORM_DIRECT); /* there are 8259s */
	for (unsigned i = 0; i < topology->cpus; i++) {
		uint8_t *e = t + len;

		e[0] = 0; /* processor local APIC */
		e[1] = 8;
		e[2] = (uint8_t)i; /* uid */
		e[3] = (uint8_t)vmm_topology_apic(topology, i); /* below 255: no x2APIC is needed */
		put32(e + 4, i < topology->cpus - m->absent_cpus ? 1 : absent_flags); /* enabled */
		len += 8;
	}
	t[len] = 1; /* I/O APIC */
	t[len + 1] = 12;
	t[len + 2] = 0;
	t[len + 3] = 0;
	put32(t + len + 4, VMM_GPA_IOAPIC);
	put32(t + len + 8, 0); /* first GSI */
	len += 12;
	if (vmm_acpi_is_q35(m))
		len += madt_q35_lines(t + len);
	else if (platform != VMM_PLATFORM_DIRECT)
		len += madt_override(t + len, VMM_GSI_SCI, VMM_GSI_SCI, true);
	header_put(t, "APIC", vmm_acpi_is_q35(m) ? 1 : 5, len);
	return len;
}

/* ---- nodes (vNUMA) -------------------------------------------------------------------------- */

#define SRAT_HEAD	 48u
#define SRAT_CPU	 16u
#define SRAT_MEMORY	 40u
#define SLIT_HEAD	 44u
#define DISTANCE_HERE	 10u
#define DISTANCE_THERE	 20u

_Static_assert(VMM_NODES_MAX * 2 * SRAT_MEMORY + CL_VM_CPUS_MAX * SRAT_CPU + SRAT_HEAD < NODE_TABLES_CAP, "room for the nodes");

static uint64_t node_begins(const struct vmm_acpi_machine *m, unsigned node)
{
	return vmm_topology_node_begins(&m->topology, m->low_bytes + m->high_bytes, node);
}

static size_t srat_memory(uint8_t *e, unsigned node, uint64_t gpa, uint64_t len_bytes)
{
	if (!len_bytes)
		return 0;
	e[0] = 1; /* memory */
	e[1] = SRAT_MEMORY;
	put32(e + 2, node);
	put64(e + 8, gpa);
	put64(e + 16, len_bytes);
	put32(e + 28, 1); /* enabled */
	return SRAT_MEMORY;
}

static size_t srat_build(uint8_t *t, const struct vmm_acpi_machine *m)
{
	size_t len = SRAT_HEAD;

	put32(t + HEADER_BYTES, 1);
	for (unsigned i = 0; i < m->topology.cpus; i++, len += SRAT_CPU) {
		t[len] = 0; /* processor */
		t[len + 1] = SRAT_CPU;
		t[len + 2] = (uint8_t)vmm_topology_node(&m->topology, i);
		t[len + 3] = (uint8_t)vmm_topology_apic(&m->topology, i);
		put32(t + len + 4, 1); /* enabled */
	}
	for (unsigned i = 0; i < m->topology.nodes; i++) {
		uint64_t from = node_begins(m, i), to = node_begins(m, i + 1), low = m->low_bytes;

		if (!from && vmm_acpi_is_q35(m)) { /* without the hole below 1 MiB */
			len += srat_memory(t + len, i, 0, VMM_GPA_VGA);
			from = VMM_GPA_HIGH_LOAD;
		}
		/* A node's memory may lie on both sides of the hole for devices. */
		if (from < low)
			len += srat_memory(t + len, i, from, (to < low ? to : low) - from);
		if (to > low)
			len += srat_memory(t + len, i, VMM_GPA_HOLE_END + (from > low ? from - low : 0), to - (from > low ? from : low));
	}
	if (srat_memory(t + len, m->topology.nodes - 1, m->dimms_gpa, m->dimms_bytes)) {
		t[len + 28] |= 2; /* hot-pluggable */
		len += SRAT_MEMORY;
	}
	header_put(t, "SRAT", vmm_acpi_is_q35(m) ? 1 : 3, len);
	return len;
}

static size_t slit_build(uint8_t *t, unsigned nodes)
{
	size_t len = SLIT_HEAD + (size_t)nodes * nodes;

	put64(t + HEADER_BYTES, nodes);
	for (unsigned i = 0; i < nodes * nodes; i++)
		t[SLIT_HEAD + i] = i / nodes == i % nodes ? DISTANCE_HERE : DISTANCE_THERE;
	header_put(t, "SLIT", 1, len);
	return len;
}

/* ---- the other tables ----------------------------------------------------------------------- */

static long dsdt_build(uint8_t *t, size_t cap_bytes, const struct vmm_acpi_machine *m)
{
	struct aml a = { .data = t, .cap_bytes = cap_bytes, .pos = HEADER_BYTES };

	dsdt_namespace(&a, m);
	if (a.bad)
		return -EMSGSIZE;
	header_put(t, "DSDT", vmm_acpi_is_q35(m) ? 2 : 6, a.pos);
	return (long)a.pos;
}

/* rsdt_gpa 0: there is no RSDT. */
static void rsdp_build(uint8_t *t, uint64_t xsdt_gpa, uint64_t rsdt_gpa)
{
	memset(t, 0, RSDP_BYTES);
	memcpy(t, "RSD PTR ", 8);
	memcpy(t + 9, "HOLDFA", 6);
	t[15] = 2;
	put32(t + 16, (uint32_t)rsdt_gpa);
	t[8] = checksum(t, 20);
	put32(t + 20, RSDP_BYTES);
	put64(t + 24, xsdt_gpa);
	t[32] = checksum(t, RSDP_BYTES);
}

static size_t align16(size_t v)
{
	return (v + 15) & ~(size_t)15;
}

/* Another table, of which only the XSDT knows. */
static void table_add(uint8_t *xsdt, unsigned *n_tables, uint64_t gpa)
{
	put64(xsdt + HEADER_BYTES + 8ul * (*n_tables)++, gpa);
}

/* The HPET, and Microsoft's table that says that one read of the PM timer is enough.  t is zeroed. */
static void timer_tables_build(uint8_t *t)
{
	put32(t + 36, VMM_HPET_ID);
	put64(t + 44, VMM_GPA_HPET);
	header_put(t, "HPET", 1, HPET_BYTES);
	put32(t + HPET_BYTES + 36, 2);
	header_put(t + HPET_BYTES, "WAET", 1, WAET_BYTES);
}

/* TCG ACPI 1.3, 8.3.  UEFI passes the event log on, so the log area of pc-6 stays empty.  t is zeroed. */
static void tpm_table_build(uint8_t *t, const struct vmm_acpi_machine *m)
{
	put64(t + 40, VMM_GPA_TPM + 0x40); /* the control area */
	put32(t + 48, 7); /* command response buffer */
	if (vmm_acpi_is_q35(m))
		put32(t + 64, VMM_TPM_LOG_BYTES);
	header_put(t, "TPM2", 4, TPM2_BYTES(m));
}

/* PCI Firmware 3.0, 4.1.2: one segment with all buses.  t is zeroed. */
static void mcfg_build(uint8_t *t, uint32_t ecam_gpa)
{
	put64(t + 44, ecam_gpa);
	t[55] = VMM_PCI_LAST_BUS;
	header_put(t, "MCFG", 1, MCFG_BYTES);
}

/* The tables of the XSDT again, for software that knows only ACPI 1.0. */
static void rsdt_build(uint8_t *t, const uint8_t *xsdt, unsigned n_tables)
{
	for (size_t i = 0; i < n_tables; i++)
		memcpy(t + HEADER_BYTES + 4 * i, xsdt + HEADER_BYTES + 8 * i, 4);
	header_put(t, "RSDT", 1, HEADER_BYTES + 4ul * n_tables);
}

long vmm_acpi_build(void *out, size_t cap_bytes, uint64_t gpa, const struct vmm_acpi_machine *m)
{
	uint8_t *base = out;
	unsigned nodes = m->topology.nodes, n_tables = 0;
	const bool q35 = vmm_acpi_is_q35(m);
	size_t xsdt = align16(RSDP_BYTES), rsdt = align16(xsdt + HEADER_BYTES + (q35 ? TABLES_MAX : m->version >= 4 ? 7 : 4) * 8);
	size_t mcfg = align16(rsdt + HEADER_BYTES + TABLES_MAX * 4), fadt = q35 ? align16(mcfg + MCFG_BYTES) : rsdt;
	const bool has_facs = m->platform != VMM_PLATFORM_DIRECT && m->version >= 3;
	size_t facs = (fadt + FADT_BYTES + FACS_BYTES - 1) / FACS_BYTES * FACS_BYTES;
	size_t madt = has_facs ? facs + FACS_BYTES : align16(fadt + FADT_BYTES);
	size_t timers = align16(madt + MADT_CAP(m));
	size_t srat = timers + (vmm_acpi_is_full_pc(m) ? HPET_BYTES + WAET_BYTES : 0) + (m->tpm ? TPM2_BYTES(m) : 0);
	size_t slit = srat, dsdt = srat;
	long len;

	if (!vmm_topology_ok(&m->topology) || m->topology.cpus > CL_VM_CPUS_MAX || srat + NODE_TABLES_CAP + DSDT_CAP(m) > cap_bytes)
		return -EMSGSIZE;
	memset(base, 0, srat + NODE_TABLES_CAP + DSDT_CAP(m));
	if (nodes > 1 || m->dimms_bytes) {
		slit = align16(srat + srat_build(base + srat, m));
		dsdt = align16(slit + slit_build(base + slit, nodes));
	}
	len = dsdt_build(base + dsdt, DSDT_CAP(m), m);
	if (len < 0)
		return len;
	if (has_facs)
		facs_build(base + facs, m);
	if (m->platform != VMM_PLATFORM_DIRECT)
		fadt_fixed_build(base + fadt, gpa + dsdt, has_facs ? gpa + facs : 0, m);
	else
		fadt_build(base + fadt, gpa + dsdt);
	madt_build(base + madt, m);
	table_add(base + xsdt, &n_tables, gpa + fadt);
	table_add(base + xsdt, &n_tables, gpa + madt);
	if (nodes > 1 || m->dimms_bytes) {
		table_add(base + xsdt, &n_tables, gpa + srat);
		table_add(base + xsdt, &n_tables, gpa + slit);
	}
	if (vmm_acpi_is_full_pc(m)) {
		timer_tables_build(base + timers);
		table_add(base + xsdt, &n_tables, gpa + timers);
		table_add(base + xsdt, &n_tables, gpa + timers + HPET_BYTES);
	}
	if (m->tpm) {
		tpm_table_build(base + srat - TPM2_BYTES(m), m);
		table_add(base + xsdt, &n_tables, gpa + srat - TPM2_BYTES(m));
	}
	if (q35) {
		mcfg_build(base + mcfg, m->ecam_gpa);
		table_add(base + xsdt, &n_tables, gpa + mcfg);
		rsdt_build(base + rsdt, base + xsdt, n_tables);
	}
	header_put(base + xsdt, "XSDT", 1, HEADER_BYTES + 8ul * n_tables);
	rsdp_build(base, gpa + xsdt, q35 ? gpa + rsdt : 0);
	return (long)dsdt + len;
}
