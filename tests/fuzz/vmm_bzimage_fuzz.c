/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A kernel file with any header.  What is accepted lies within the file, and is placed within the VM's memory beside its initrd.
 *
 * fuzz-sources: vmm/boot/bzimage.c vmm/mem.c
 */
#include <stdlib.h>
#include <string.h>

#include "vmm/boot/bzimage.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

#define MEMORY_BYTES (64u << 20)
#define SETUP_AT     0x1f1u

static bool in_memory(uint64_t gpa, uint64_t len_bytes)
{
	return gpa <= MEMORY_BYTES && len_bytes <= MEMORY_BYTES - gpa;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static uint8_t memory[MEMORY_BYTES];
	const uint8_t seed[VMM_BOOT_SEED_BYTES] = { 0 };
	uint8_t head[VMM_BZIMAGE_HEAD] = { 0 };
	struct vmm_boot_plan plan;
	struct vmm_bzimage image;
	struct vmm_mem mem;
	uint32_t sizes[2]; /* of the kernel's file, and the initrd's */
	uint64_t need;
	const char *why;

	if (len < sizeof(sizes) || len - sizeof(sizes) > sizeof(head) - SETUP_AT)
		return 0;
	memcpy(sizes, data, sizeof(sizes));
	memcpy(head + SETUP_AT, data + sizeof(sizes), len - sizeof(sizes));
	memcpy(head + 0x1fe, "\x55\xaa", 2);
	memcpy(head + 0x202, "HdrS", 4);
	if (vmm_bzimage_parse(head, sizes[0] < sizeof(head) ? sizes[0] : sizeof(head), sizes[0], &image, &why) < 0)
		return 0;
	if (image.payload_offset > sizes[0] || image.payload_bytes > sizes[0] - image.payload_offset)
		abort();
	vmm_mem_init(&mem, memory, MEMORY_BYTES, NULL);
	if (vmm_boot_plan_make(&image, &mem, sizes[1], &plan, &need) < 0)
		return 0;
	if (!in_memory(plan.kernel_gpa, image.payload_bytes) || !in_memory(plan.kernel_gpa, image.init_size))
		abort();
	if (sizes[1] && (!in_memory(plan.initrd_gpa, sizes[1]) || plan.initrd_gpa < plan.kernel_gpa + image.payload_bytes))
		abort();
	(void)vmm_boot_lowmem_write(&image, &plan, &mem, "console=ttyS0", seed);
	return 0;
}
