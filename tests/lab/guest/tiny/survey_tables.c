/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the firmware leaves in memory.  ACPI 6.5, 5.2; SMBIOS 3.6, 5.2; Multiboot 0.6.96, 3.3. */
#include <string.h>

#include "drill/guest/boot_info.h"
#include "tests/lab/guest/tiny/survey.h"

#define TABLE_HEADER 36u
#define BIOS_AREA    0xe0000u
#define BIOS_END     0x100000u
#define BIOS_DATA    0x400u
#define VIDEO_VECTOR 0x40u

static uint64_t ecam;

static const void *memory(uint64_t address)
{
	const void *pointer;

	/* Hides the constant from the compiler, which takes low addresses for null pointers. */
	__asm__("" : "=r"(pointer) : "0"(address));
	return pointer;
}

static bool begins(uint64_t address, const char *signature)
{
	return address && memcmp(memory(address), signature, strlen(signature)) == 0;
}

/* Once, although both root tables list it. */
static void table_record(uint64_t address)
{
	static uint64_t seen[32];
	size_t i = 0;

	while (i + 1 < sizeof(seen) / sizeof(seen[0]) && seen[i] && seen[i] != address)
		i++;
	if (seen[i] == address)
		return;
	seen[i] = address;
	record("acpi", address, memory(address), MMIO(32, address + 4));
}

static void root_survey(uint64_t root, unsigned pointer_bytes)
{
	table_record(root);
	for (uint32_t at = TABLE_HEADER; root && at < MMIO(32, root + 4); at += pointer_bytes) {
		const uint64_t table = MMIO(32, root + at);

		table_record(table);
		if (begins(table, "MCFG"))
			ecam = MMIO(64, table + 44);
		if (!begins(table, "FACP"))
			continue;
		/* The FACS and the DSDT; either of their two pointers may be 0. */
		table_record(MMIO(32, table + 36) ? MMIO(32, table + 36) : MMIO(64, table + 132));
		table_record(MMIO(32, table + 40) ? MMIO(32, table + 40) : MMIO(64, table + 140));
	}
}

static void anchor_survey(uint64_t at)
{
	static const char *const signatures[] = { "RSD PTR ", "_SM_", "_SM3_", "_MP_",
						  "$PIR",     "$PnP", "_32_" };

	for (size_t i = 0; i < sizeof(signatures) / sizeof(signatures[0]); i++)
		if (begins(at, signatures[i]))
			record("anchor", at, memory(at), 36);
	if (begins(at, "RSD PTR ")) {
		root_survey(MMIO(32, at + 16), 4);
		root_survey(MMIO(8, at + 15) ? MMIO(64, at + 24) : 0, 8);
	}
	if (begins(at, "_SM_"))
		record("smbios", 2, memory(MMIO(32, at + 24)), MMIO(16, at + 22));
	if (begins(at, "_SM3_"))
		record("smbios", 3, memory(MMIO(64, at + 16)), MMIO(32, at + 12));
}

static void bios_survey(uint32_t multiboot)
{
	record("e820", 0, memory(MMIO(32, multiboot + 48)), MMIO(32, multiboot + 44));
	record("bios-data", 0, memory(BIOS_DATA), 0x18);
	record("int10", 0, memory(VIDEO_VECTOR), 4);
	for (uint32_t at = BIOS_AREA; at < BIOS_END; at += 16)
		anchor_survey(at);
}

static void uefi_survey(const struct boot_info *info)
{
	record("uefi-map", info->descriptor_bytes, info->map, info->map_bytes);
	for (uint64_t i = 0; i < info->n_tables; i++) {
		const uint64_t entry = info->tables + 24 * i, table = MMIO(64, entry + 16);

		record("uefi-table", i, memory(entry), 16);
		if (table >> 32 == 0)
			anchor_survey(table);
	}
}

uint64_t tables_survey(void)
{
	const struct boot_info *info = memory(BOOT_INFO);

	if (info->multiboot)
		bios_survey(info->multiboot);
	else
		uefi_survey(info);
	return ecam;
}
