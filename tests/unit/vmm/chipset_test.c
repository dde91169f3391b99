/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The chipset of pc-6 and the tables that describe it, as a firmware and a kernel meet them. */
#include "common/cl_types.h"
#include "tests/unit/vmm/loader.h"
#include "vmm/boot/firmware.h"
#include "vmm/boot/smbios.h"
#include "vmm/devices/assigned.h"

#define GIB	     (1ull << 30)
#define ECAM	     0xb0000000u
#define BDF(bus, at) ((bus) << 8 | (at) << 3)

static struct {
	struct vmm_q35 q35;
	struct vmm_fwcfg fwcfg;
	struct vmm_firmware_data files;
	struct vmm_fixed fixed;
	struct vmm_bays gpe;
	struct vmm_hotplug hotplug;
	uint32_t lines;
} pc;

static const struct vmm_acpi_machine small = { .platform = VMM_PLATFORM_DISPLAY,
					       .topology = { .cpus = 8, .nodes = 1 },
					       .low_bytes = GIB,
					       .slots = true,
					       .version = 6 };
static const struct vmm_acpi_machine largest = {
	.platform = VMM_PLATFORM_DISPLAY,
	.topology = { .cpus = CL_VM_CPUS_MAX, .nodes = VMM_NODES_MAX, .sockets = CL_VM_CPUS_MAX },
	.low_bytes = 2 * GIB,
	.high_bytes = 6 * GIB,
	.slots = true,
	.tpm = true,
	.absent_cpus = CL_VM_CPUS_MAX - 1,
	.dimms_gpa = 10 * GIB,
	.dimms_bytes = 90 * GIB,
	.version = 6
};

static void on_irq(void *arg, unsigned gsi, bool level)
{
	pc.lines = (pc.lines & ~(1u << gsi)) | (uint32_t)level << gsi;
}

static uint64_t on_now(void)
{
	return 0;
}

static void machine_new(const struct vmm_acpi_machine *m)
{
	guest_new();
	memset(&pc, 0, sizeof(pc));
	guest_host.irq = on_irq;
	guest_pci.has_intx = true;
	vmm_q35_init(&pc.q35, &guest_host, &guest_pci);
	vmm_fwcfg_init(&pc.fwcfg, &guest_host, 1);
	vmm_fixed_init(&pc.fixed, &guest_host, VMM_GSI_SCI, on_now);
	vmm_bays_init(&pc.gpe, &guest_host, &pc.fixed, 0, NULL, NULL);
	CU_ASSERT_EQUAL_FATAL(vmm_firmware_files(&pc.fwcfg, &pc.files, m, NULL), 0);
	if (vmm_acpi_is_q35(m)) {
		vmm_q35_pc6_set(&pc.q35);
		vmm_firmware_follow(&pc.fwcfg, &pc.files, &pc.q35);
	}
	vmm_hotplug_init(&pc.hotplug, &guest_pci, &pc.gpe);
	guest_bus.q35 = &pc.q35;
	guest_bus.fwcfg = &pc.fwcfg;
	guest_bus.fixed = &pc.fixed;
	guest_bus.bays = &pc.gpe;
	guest_cfg_write(0, 0x60, 4, ECAM | 1);
	for (unsigned i = 0; i < VMM_PCI_BRIDGES; i++)
		guest_cfg_write(VMM_PCI_SLOT_BAY + i, 0x19, 1, i + 1);
}

static const uint8_t *rsdt(void)
{
	return table(vmm_le_get(guest_ram + FSEG + 16, 4), "RSDT");
}

/* By the RSDT. */
static const uint8_t *table_named(const char *signature)
{
	const uint8_t *root = rsdt();
	size_t at = 36;

	while (at < vmm_le_get(root + 4, 4) &&
	       memcmp(guest_ram + vmm_le_get(root + at, 4), signature, 4) != 0)
		at += 4;
	return table(vmm_le_get(root + at, 4), signature);
}

/* Whether the DSDT has an address space descriptor of this memory range. */
static bool has_range(uint64_t first, uint64_t last)
{
	const uint8_t *dsdt = table(vmm_le_get(table_named("FACP") + 40, 4), "DSDT");

	for (const uint8_t *p = dsdt; p < dsdt + vmm_le_get(dsdt + 4, 4); p++) {
		const unsigned n = memcmp(p, "\x87\x17\0\0", 4) == 0 ? 4 : 8;

		if ((n == 4 || memcmp(p, "\x8a\x2b\0\0", 4) == 0) &&
		    vmm_le_get(p + 6 + n, n) == first && vmm_le_get(p + 6 + n + n, n) == last)
			return true;
	}
	return false;
}

static void test_rsdt(void)
{
	static const char *const names[] = { "FACP", "APIC", "SRAT", "SLIT",
					     "HPET", "WAET", "TPM2", "MCFG" };
	const uint8_t *rsdp = guest_ram + FSEG, *xsdt;

	machine_new(&largest);
	script_run();
	CU_ASSERT(sum(rsdp, 20) == 0 && sum(rsdp, 36) == 0);
	xsdt = table(vmm_le_get(rsdp + 24, 8), "XSDT");
	CU_ASSERT_EQUAL(vmm_le_get(rsdt() + 4, 4), 36 + 4 * CL_ARRAY_LEN(names));
	CU_ASSERT_EQUAL(vmm_le_get(xsdt + 4, 4), 36 + 8 * CL_ARRAY_LEN(names));
	for (size_t i = 0; i < CL_ARRAY_LEN(names); i++)
		CU_ASSERT_PTR_EQUAL(table_named(names[i]),
				    table(vmm_le_get(xsdt + 36 + 8 * i, 8), names[i]));
}

static void test_tpm_log(void)
{
	machine_new(&largest);
	script_run();
	CU_ASSERT_EQUAL(vmm_le_get(table_named("TPM2") + 64, 4), 0x10000);
	CU_ASSERT_EQUAL(vmm_le_get(table_named("TPM2") + 68, 8), TPM_LOG);
}

static void test_cluster_model(void)
{
	struct vmm_acpi_machine m = small;

	for (m.topology.cpus = 8; m.topology.cpus <= 9; m.topology.cpus++) {
		m.absent_cpus = m.topology.cpus - 1;
		machine_new(&m);
		script_run();
		CU_ASSERT_EQUAL(vmm_le_get(table_named("FACP") + 112, 4) >> 18 & 1,
				m.topology.cpus > 8);
	}
}

static void function_init(struct vmm_pci_func *f)
{
	vmm_pci_func_init(f, NULL, &guest_host, 0x1234, 1, 0);
	f->bar_bytes = VMM_PAGE_SIZE;
	vmm_pci_express_add(f);
	vmm_pci_msi_add(f);
	vmm_pci_pin_add(f);
}

static void test_windows_follow_firmware(void)
{
	struct vmm_pci_func f;

	machine_new(&largest);
	script_run();
	CU_ASSERT_EQUAL(vmm_le_get(table_named("MCFG") + 44, 8), ECAM);
	CU_ASSERT(has_range(0x80000000, 0xafffffff) && has_range(0xc0000000, 0xfebfffff));
	CU_ASSERT(has_range(ECAM, 0xbfffffff) && has_range(100 * GIB, 132 * GIB - 1));

	/* As newer OVMF does: configuration space at 3.5 GiB, and a 64-bit BAR far up. */
	guest_cfg_write(0, 0x60, 4, 0xe0000001);
	function_init(&f);
	f.cfg[0x10] = 4;
	memset(f.writable + 0x14, 0xff, 4);
	vmm_pci_bus_plug(&guest_pci, &f, VMM_PCI_SLOT_DRIVE);
	guest_cfg_write(VMM_PCI_SLOT_DRIVE, 0x14, 4, 0x3800);
	script_run();
	CU_ASSERT_EQUAL(vmm_le_get(table_named("MCFG") + 44, 8), 0xe0000000);
	CU_ASSERT_EQUAL(guest_read(0xe0000000, 4), 0x29c08086);
	CU_ASSERT(has_range(0x80000000, 0xdfffffff) && has_range(0xf0000000, 0xfebfffff));
	CU_ASSERT(has_range(0xe0000000, 0xefffffff));
	CU_ASSERT(has_range(100 * GIB, (0x3800ull << 32) + GIB - 1));

	guest_cfg_write(0, 0x60, 4, 0xf0000001);
	script_run();
	CU_ASSERT_EQUAL(vmm_le_get(table_named("MCFG") + 44, 8), ECAM);
}

/* The state of the chipset, into a new machine. */
static void migrate(void)
{
	static uint8_t state[2048];
	struct vmm_dev *const devices[] = { &guest_pci.dev, &pc.q35.dev, &pc.fwcfg.dev,
					    &pc.hotplug.dev };
	struct cl_writer w = { .data = state, .cap_bytes = sizeof(state) };
	struct cl_reader r = { .data = state };

	for (size_t i = 0; i < CL_ARRAY_LEN(devices); i++)
		devices[i]->ops->save(devices[i], &w);
	machine_new(&small);
	r.len_bytes = w.pos;
	for (size_t i = 0; i < CL_ARRAY_LEN(devices); i++)
		CU_ASSERT_EQUAL(devices[i]->ops->restore(devices[i], &r), 0);
	CU_ASSERT(!w.bad && r.pos == w.pos);
	for (size_t i = 0; i < CL_ARRAY_LEN(devices); i++)
		if (devices[i]->ops->kick_all)
			devices[i]->ops->kick_all(devices[i]);
}

static void test_migration(void)
{
	static uint8_t whole[sizeof(pc.files.tables)], moved[sizeof(whole)];
	long len;

	machine_new(&small);
	guest_cfg_write(0, 0x60, 4, 0xe0000001);
	guest_cfg_write(VMM_PCI_SLOT_LPC, 0x68, 1, 11);
	guest_cfg_write(VMM_PCI_SLOT_BAY, 0x28, 4, 8);
	guest_outp(0x92, 1, 2);
	len = file_read("etc/acpi/tables", whole, sizeof(whole));
	item_read(pc.fwcfg.selected, moved, 1);
	migrate();
	for (long i = 1; i < len; i++)
		moved[i] = (uint8_t)guest_in(PORT_DATA, 1);
	CU_ASSERT(len > 0 && memcmp(whole, moved, sizeof(whole)) == 0);
	CU_ASSERT_EQUAL(guest_cfg_read(VMM_PCI_SLOT_LPC, 0x68, 1), 11);
	CU_ASSERT_EQUAL(guest_cfg_read(VMM_PCI_SLOT_BAY, 0x28, 4), 8);
	CU_ASSERT_EQUAL(guest_in(0x92, 1), 2);
}

static uint64_t ecam_read(unsigned bdf, unsigned offset, unsigned len)
{
	return guest_read(ECAM + (bdf << 12) + offset, len);
}

static uint64_t capability(unsigned bdf, unsigned id)
{
	uint64_t at = ecam_read(bdf, 0x34, 1);

	while (at && ecam_read(bdf, (unsigned)at, 1) != id)
		at = ecam_read(bdf, (unsigned)at + 1, 1);
	return at;
}

static void test_express_only_on_root(void)
{
	struct vmm_acpi_machine m = small;
	struct vmm_pci_func root, bridged;

	for (m.version = 5; m.version <= 6; m.version++) {
		machine_new(&m);
		function_init(&root);
		function_init(&bridged);
		CU_ASSERT_EQUAL(vmm_pci_bus_add(&guest_pci, &root), 0);
		vmm_pci_bus_plug(&guest_pci, &bridged, VMM_PCI_SLOTS + VMM_SLOT_NIC + 7);
		CU_ASSERT(capability(BDF(0, 1), VMM_PCI_CAP_EXPRESS));
		CU_ASSERT_EQUAL(ecam_read(BDF(0, 1), 0x100, 4), m.version == 6 ? 0 : UINT32_MAX);
		CU_ASSERT_EQUAL(!capability(BDF(3, 23), VMM_PCI_CAP_EXPRESS), m.version == 6);
		CU_ASSERT(capability(BDF(3, 23), 0x01) && capability(BDF(3, 23), 0x05));
		CU_ASSERT_EQUAL(ecam_read(BDF(3, 23), 0x100, 4), UINT32_MAX);
		CU_ASSERT_EQUAL(ecam_read(BDF(0, 2), 0x100, 4), UINT32_MAX);
	}
}

static void test_first_nics_are_integrated(void)
{
	struct vmm_acpi_machine m = small;
	struct vmm_pci_func f;

	for (m.version = 5; m.version <= 6; m.version++)
		for (unsigned nic = 0; nic < 7; nic++) {
			const unsigned root = BDF(0, 9 + nic), bridged = BDF(3, 16 + nic);

			machine_new(&m);
			function_init(&f);
			vmm_pci_bus_plug(&guest_pci, &f, VMM_PCI_SLOTS + VMM_SLOT_NIC + nic);
			CU_ASSERT(capability(m.version == 6 ? root : bridged, VMM_PCI_CAP_EXPRESS));
			CU_ASSERT_EQUAL(ecam_read(m.version == 6 ? bridged : root, 0, 2), 0xffff);
		}
}

static void on_host_access(struct vmm_assigned *a, unsigned region, uint64_t offset, void *data,
			   unsigned len, bool write)
{
	/* An endpoint with a link, whose list of capabilities has no end. */
	static const uint8_t config[VMM_PCI_CFG_BYTES] = {
		0x34, 0x12,	     [0x34] = 0x40, [0x40] = 0x10, 0x40,
		2,    [0x4c] = 0x43, [0x52] = 0x43, [0x6c] = 0x0e
	};

	if (!write)
		memcpy(data, config + offset, len);
}

static void test_assigned_is_integrated(void)
{
	struct vmm_acpi_machine m = small;

	for (m.version = 5; m.version <= 6; m.version++) {
		const bool on_root = m.version == 6;
		const unsigned bdf = on_root ? BDF(0, 23) : BDF(3, 15);
		struct vmm_assigned a = { .access = on_host_access };

		machine_new(&m);
		vmm_assigned_init(&a, &guest_host);
		vmm_pci_bus_plug(&guest_pci, &a.pci, VMM_PCI_SLOTS + VMM_SLOT_NIC - 1);
		CU_ASSERT_EQUAL(ecam_read(bdf, 0, 2), 0x1234);
		CU_ASSERT_EQUAL(ecam_read(on_root ? BDF(3, 15) : BDF(0, 23), 0, 2), 0xffff);
		CU_ASSERT_EQUAL(ecam_read(bdf, 0x42, 2), on_root ? 0x92 : 0x02);
		CU_ASSERT_EQUAL(ecam_read(bdf, 0x4c, 4), on_root ? 0 : 0x43);
		CU_ASSERT_EQUAL(ecam_read(bdf, 0x52, 2), on_root ? 0 : 0x43);
		CU_ASSERT_EQUAL(ecam_read(bdf, 0x6c, 4), on_root ? 0 : 0x0e);
	}
}

static void test_pins(void)
{
	/* A place in funcs, the pin that q35's _PRT gives it, and the line's register. */
	static const unsigned routes[][3] = { { 27, 16, 0x60 }, { 30, 20, 0x68 }, { 32, 20, 0x68 },
					      { 35, 23, 0x6b }, { 65, 17, 0x61 }, { 114, 23, 0x6b },
					      { 122, 18, 0x62 } };
	struct vmm_pci_func f;

	for (size_t i = 0; i < CL_ARRAY_LEN(routes); i++) {
		const uint32_t pin = 1u << routes[i][1];

		machine_new(&small);
		function_init(&f);
		vmm_pci_bus_plug(&guest_pci, &f, routes[i][0]);
		vmm_pci_intx(&f, true);
		CU_ASSERT_EQUAL(pc.lines, pin);
		guest_cfg_write(VMM_PCI_SLOT_LPC, routes[i][2], 1, 5);
		CU_ASSERT_EQUAL(pc.lines, pin | 1 << 5);
		guest_cfg_write(VMM_PCI_SLOT_LPC, routes[i][2], 1, 0x85);
		CU_ASSERT_EQUAL(pc.lines, pin);
		guest_cfg_write(VMM_PCI_SLOT_LPC, routes[i][2], 1, 10);
		vmm_pci_intx(&f, false);
		CU_ASSERT_EQUAL(pc.lines, 0);
	}
}

static void test_ports(void)
{
	struct vmm_acpi_machine old = small;
	unsigned gpe;

	machine_new(&small);
	guest_outp(0xcf9, 1, 0x0b);
	CU_ASSERT(guest_in(0xcf9, 1) == 0x0a && guest_stopped == VMM_EXIT_NONE);
	guest_outp(0x92, 1, 3);
	CU_ASSERT_EQUAL(guest_stopped, VMM_EXIT_GUEST_RESET);

	machine_new(&small);
	script_run();
	gpe = (unsigned)vmm_le_get(table_named("FACP") + 80, 4);
	vmm_hotplug_notify(&pc.hotplug, 0, VMM_HOTPLUG_CHECK);
	guest_outp(gpe + table_named("FACP")[92] / 2, 1, 1 << VMM_HOTPLUG_GPE);
	CU_ASSERT(pc.lines == 1 << VMM_GSI_SCI && guest_in(gpe, 4) == 1 << VMM_HOTPLUG_GPE);
	guest_outp(gpe, 1, 0xff);
	CU_ASSERT_EQUAL(pc.lines, 0);
	guest_outp((unsigned)vmm_le_get(table_named("FACP") + 120, 8), 1, table_named("FACP")[128]);
	CU_ASSERT_EQUAL(guest_stopped, VMM_EXIT_GUEST_RESET);

	old.version = 5;
	machine_new(&old);
	guest_outp(0x92, 1, 3);
	CU_ASSERT(guest_in(0x92, 1) == 0xff && guest_stopped == VMM_EXIT_NONE);
}

static void test_files(void)
{
	struct vmm_acpi_machine m = small;
	struct vmm_smbios smbios;
	uint8_t file[64];

	machine_new(&m);
	CU_ASSERT_EQUAL(file_read("etc/sercon-port", file, sizeof(file)), -1);
	CU_ASSERT_EQUAL(file_read("etc/e820", file, sizeof(file)), 40);
	m.platform = VMM_PLATFORM_FIRMWARE;
	machine_new(&m);
	CU_ASSERT_EQUAL(file_read("etc/sercon-port", file, sizeof(file)), 8);

	machine_new(&largest);
	CU_ASSERT_EQUAL(file_read("etc/e820", file, sizeof(file)), 60);
	CU_ASSERT(vmm_le_get(file + 40, 8) == 4 * GIB && vmm_le_get(file + 48, 8) == 6 * GIB);
	CU_ASSERT_EQUAL(file_read("etc/reserved-memory-end", file, sizeof(file)), 8);
	CU_ASSERT_EQUAL(vmm_le_get(file, 8), 100 * GIB);
	CU_ASSERT_EQUAL(vmm_smbios_add(&pc.fwcfg, &smbios, &largest, &(struct vmm_identity){ 0 }),
			0);
}

static uint32_t tables_digest(enum vmm_platform platform, unsigned version)
{
	struct vmm_acpi_machine m = largest;
	struct vmm_smbios smbios;
	uint32_t crc = 0;

	m.platform = platform;
	m.version = version;
	machine_new(&m);
	CU_ASSERT_EQUAL(
		vmm_smbios_add(&pc.fwcfg, &smbios, &m, &(struct vmm_identity){ .serial = "1" }), 0);
	for (unsigned i = 0; i < pc.fwcfg.n_files; i++)
		crc = cl_crc32c(crc, pc.fwcfg.files[i].data, pc.fwcfg.files[i].len_bytes);
	return crc;
}

/* The digests are those of the release that introduced version 5. */
static void test_older_types(void)
{
	CU_ASSERT_EQUAL(tables_digest(VMM_PLATFORM_DISPLAY, 5), 0xf6c947ce);
	CU_ASSERT_EQUAL(tables_digest(VMM_PLATFORM_DIRECT, 5), 0x8469011c);
	CU_ASSERT_EQUAL(tables_digest(VMM_PLATFORM_DIRECT, 6), 0x8469011c);
}

UNIT_MAIN("chipset", { "the RSDT names every table", test_rsdt },
	  { "the TPM has a log area", test_tpm_log },
	  { "more than 8 possible vCPUs force the cluster model", test_cluster_model },
	  { "the MCFG and the windows follow the firmware", test_windows_follow_firmware },
	  { "a migration while the firmware reads the tables", test_migration },
	  { "no PCI Express function is behind a bridge", test_express_only_on_root },
	  { "the first NICs are integrated endpoints", test_first_nics_are_integrated },
	  { "an assigned function is an integrated endpoint", test_assigned_is_integrated },
	  { "pins and their routes", test_pins }, { "reset and event ports", test_ports },
	  { "the firmware's files", test_files },
	  { "older types keep their tables", test_older_types })
