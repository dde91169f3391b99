/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The tiny guest as a UEFI application, which can be signed (../mkefi).  Sets up what the vmm's
 * direct boot provides, in memory that OVMF leaves free, and never returns to the firmware.
 */
#include <stddef.h>

#include "drill/guest/boot_info.h"
#include "drill/guest/machine.h"
#include "vmm/layout.h"

#define EFIAPI	      __attribute__((ms_abi))
#define LOADED_AT     0x100000u
#define LOADED_BYTES  0x100000u
#define ENTRY	      (LOADED_AT + 0x200ul)
#define PAGE_TABLES   0x10000ul
#define PAGE	      4096ul
#define TABLE	      3u /* present, writable */
#define LARGE_PAGE    0x83u
#define TASK_PRIORITY 0xfee00080u

/* Files in the compiler's working directory; the kernel without its setup sectors. */
__attribute__((visibility("hidden"))) extern const uint8_t kernel[], options[], options_end[];
__asm__(".text\nkernel: .incbin \"kernel\", 1024\noptions: .incbin \"options\"\noptions_end:");

/* UEFI 2.10, 4.3 to 4.5 */
struct runtime {
	uint64_t header_and_others[9];
	size_t(EFIAPI *variable_get)(const uint16_t *name, const void *vendor, uint32_t *attributes,
				     size_t *len, void *data);
};

struct services {
	uint64_t header_and_others[7];
	size_t(EFIAPI *memory_map_get)(uint64_t *len, void *map, uint64_t *key,
				       uint64_t *descriptor_bytes, uint32_t *version);
};

struct system {
	uint64_t header_and_others[11];
	const struct runtime *runtime;
	const struct services *services;
	uint64_t n_tables, tables;
};

EFIAPI void efi_main(void *image, const struct system *system);

static bool secure_boot_is_on(const struct runtime *runtime)
{
	const char *global = "\x61\xdf\xe4\x8b\xca\x93\xd2\x11\xaa\x0d\x00\xe0\x98\x03\x2b\x8c";
	uint8_t on = 0;
	size_t len = sizeof(on);

	return runtime->variable_get(u"SecureBoot", global, NULL, &len, &on) == 0 && on;
}

static void boot_info_fill(const struct system *system)
{
	struct boot_info *info = (struct boot_info *)BOOT_INFO;
	uint32_t version;
	uint64_t key;

	info->multiboot = 0;
	info->n_tables = system->n_tables;
	info->tables = system->tables;
	info->map_bytes = sizeof(info->map);
	if (system->services->memory_map_get(&info->map_bytes, info->map, &key,
					     &info->descriptor_bytes, &version) != 0)
		info->map_bytes = 0;
}

/* Fills the rest of the space with zeroes. */
static void place(uintptr_t address, size_t space, const uint8_t *from, const uint8_t *end)
{
	for (size_t i = 0; i < space; i++)
		MMIO(8, address + i) = i < (uintptr_t)end - (uintptr_t)from ? from[i] : 0;
}

/*
 * 8 GiB, one to one: this code may have been loaded above 4 GiB.  The firmware's tables may forbid
 * executing free memory.
 */
static void memory_map(void)
{
	const uintptr_t level3 = PAGE_TABLES + PAGE, level2 = level3 + PAGE;

	place(PAGE_TABLES, 2 * PAGE, NULL, NULL);
	MMIO(64, PAGE_TABLES) = level3 | TABLE;
	for (uint64_t i = 0; i < 8; i++)
		MMIO(64, level3 + 8 * i) = (level2 + PAGE * i) | TABLE;
	for (uint64_t i = 0; i < 4096; i++)
		MMIO(64, level2 + 8 * i) = i << 21 | LARGE_PAGE;
	__asm__ volatile("mov %0, %%cr3" : : "r"(PAGE_TABLES) : "memory");
}

EFIAPI void efi_main(void *image, const struct system *system)
{
	static const uint64_t gdt[] = { 0, 0, 0x00af9b000000ffff /* 64-bit code */ };
	const struct __attribute__((packed)) {
		uint16_t limit;
		uint64_t base;
	} gdtr = { sizeof(gdt) - 1, (uintptr_t)gdt };
	const bool secure = secure_boot_is_on(system->runtime);
	const uint8_t *prefix = (const uint8_t *)(secure ? "hf.secure=1 " : "hf.secure=0 ");
	const size_t prefix_len = sizeof("hf.secure=1 ") - 1;

	boot_info_fill(system);
	__asm__ volatile("cli");
	MMIO(32, TASK_PRIORITY) = 0x20; /* the firmware's timer interrupt may be pending */
	memory_map();
	place(LOADED_AT, LOADED_BYTES, kernel, options);
	place(VMM_GPA_CMDLINE, prefix_len, prefix, prefix + prefix_len);
	place(VMM_GPA_CMDLINE + prefix_len, VMM_CMDLINE_MAX, options, options_end);
	__asm__ volatile("lgdt %0; push $0x10; push %1; lretq"
			 :
			 : "m"(gdtr), "r"(ENTRY)
			 : "memory");
}
