/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For each of the vmm's parsers an input that it accepts.  The targets of the devices need none: they begin with a driver that is ready. */
#include "common/cl_refill.h"
#include "tests/fuzz/corpus.h"

#include <string.h>

#include "common/cl_wire.h"
#include "vmm/cpu/vcpu_state_int_kvm.h"
#include "vmm/migration/page_list.h"
#include "vmm/migration/stream.h"
#include "vmm/tunnel/frame.h"

static const uint8_t zeros[8192];
static uint8_t input[32768];
static struct cl_writer w;

static void done(const char *target)
{
	corpus_write(target, input, (size_t)cl_writer_done(&w));
	cl_writer_init(&w, input, sizeof(input));
}

static void configs(void)
{
	static const char *const texts[] = {
		"{\"name\":\"a\",\"uuid\":\"5a3c2b10-0000-4000-8000-000000000078\",\"generation\":3,\"memory_mib\":256,\"cpus\":4,\"numa\":2,"
		"\"kernel\":\"/k\",\"initrd\":\"/i\",\"append\":\"quiet\",\"run_dir\":\"/r\",\"uid\":64001,\"balloon\":true,\"lent_mib\":64,"
		"\"paged_mib\":64,\"paging_dir\":\"/p\",\"disks\":[{\"volume\":\"v\",\"path\":\"a.avhdx\",\"parents\":[\"a.img\"],"
		"\"spares\":[\"b.avhdx\"],\"iops\":9}],\"bays\":[{},{\"volume\":\"v\",\"path\":\"c.img\"}],"
		"\"nets\":[{\"tap\":\"t\",\"bridge\":\"b\",\"mac\":\"52:54:00:00:00:01\",\"mtu\":9000,\"queues\":2,\"offload\":true}]}",
		"{\"name\":\"b\",\"memory_mib\":64,\"cpus\":1,\"machine\":\"pc-2\",\"firmware\":\"/f\",\"vars\":\"/v\",\"display\":true,\"scsi\":true,"
		"\"run_dir\":\"/r\",\"uid\":1,\"disks\":[{\"file\":\"/n\",\"nvram\":true},{\"file\":\"/c\",\"cdrom\":true,\"first\":true}]}",
	};

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		corpus_write("vmm_config_fuzz", texts[i], strlen(texts[i]));
}

/* Zeros, but for the first word. */
static void piece(enum tag tag, size_t len_bytes, uint32_t first)
{
	cl_write_u16(&w, (uint16_t)tag);
	cl_write_u32(&w, (uint32_t)len_bytes);
	cl_write_u32(&w, first);
	cl_write_bytes(&w, zeros, len_bytes - 4);
}

static void vcpu(void)
{
	cl_write_u16(&w, 4 * 6 + 24 + 3 * sizeof(struct kvm_irqchip));
	piece(TAG_CLOCK, 24, 0);
	for (uint32_t i = 0; i < 3; i++)
		piece(TAG_PIC_MASTER + i, sizeof(struct kvm_irqchip), i);
	piece(TAG_MP_STATE, sizeof(struct kvm_mp_state), 0);
	piece(TAG_REGS, sizeof(struct kvm_regs), 0);
	piece(TAG_SREGS, sizeof(struct kvm_sregs), 0);
	piece(TAG_XSAVE, sizeof(struct kvm_xsave), 0);
	piece(TAG_LAPIC, sizeof(struct kvm_lapic_state), 0);
	piece(TAG_TSC, 16, 1000);
	piece(TAG_CPUID, 2 * sizeof(struct kvm_cpuid_entry2), 1);
	piece(TAG_MSRS, 3 * sizeof(struct kvm_msr_entry), MSR_TSC);
	piece(TAG_EVENTS, sizeof(struct kvm_vcpu_events), 0);
	done("vmm_vcpu_fuzz");
}

/* Words of 32 bits, then zeros. */
static void section(uint16_t type, uint16_t len_bytes, const uint32_t *words, size_t words_bytes)
{
	cl_write_u16(&w, type);
	cl_write_u16(&w, len_bytes);
	cl_write_bytes(&w, words, words_bytes);
	cl_write_bytes(&w, zeros, len_bytes - words_bytes);
}

static void stream(void)
{
	static const uint32_t one_page[] = { 1, 1, 0, 0, 1, 0 }, totals[14] = { [0] = 1, [4] = 5, [12] = 1, [13] = 1 };

	cl_write_u8(&w, 1);
	section(VMM_SECTION_RAM, sizeof(one_page) + VMM_STREAM_PAGE_BYTES, one_page, sizeof(one_page));
	section(VMM_SECTION_VM, 4, one_page, 0);
	section(VMM_SECTION_VCPU, 4, one_page, 0);
	section(VMM_SECTION_DEVICE, 4, one_page, 0);
	section(VMM_SECTION_END, sizeof(totals), totals, sizeof(totals));
	done("vmm_stream_fuzz");
	cl_write_u8(&w, 9);
	section(VMM_SECTION_RAM | VMM_RAM_LENT << 8, VMM_LIST_RUN_BYTES, (const uint32_t[]){ 30, 0, 4 }, VMM_LIST_RUN_BYTES);
	done("vmm_stream_fuzz");
}

static void frames(void)
{
	uint8_t greeting[VMM_GREETING_BYTES], head[VMM_FRAME_HEAD_BYTES], block[512];
	uint32_t len_bytes = vmm_frame_compress(zeros, sizeof(block), block);

	vmm_greeting_encode((struct vmm_greeting){ 0, 1, VMM_PAGES_ENCRYPTED }, greeting);
	vmm_frame_encode((struct vmm_frame){ sizeof(block), len_bytes }, head);
	cl_write_bytes(&w, greeting, sizeof(greeting));
	cl_write_bytes(&w, head, sizeof(head));
	cl_write_bytes(&w, block, len_bytes);
	done("vmm_frame_fuzz");

	len_bytes = vmm_frame_compress(zeros, sizeof(zeros), block);
	vmm_frame_encode((struct vmm_frame){ sizeof(zeros), len_bytes }, head);
	cl_write_u8(&w, 1);
	cl_write_u64(&w, 5);
	cl_write_u32(&w, sizeof(zeros) / VMM_STREAM_PAGE_BYTES);
	cl_write_bytes(&w, head, sizeof(head));
	cl_write_bytes(&w, block, len_bytes);
	done("vmm_pages_fuzz");
	cl_write_u8(&w, 0);
	for (uint32_t kind = VMM_LOAN_ACCEPTED; kind <= VMM_LOAN_RETURNED; kind++)
		cl_write_bytes(&w, &(struct vmm_loan_reply){ kind, 8 }, sizeof(struct vmm_loan_reply));
	done("vmm_pages_fuzz");
}

/* A relocatable 64-bit kernel of 1 MiB that wants 16 MiB at 16 MiB (Linux, Documentation/x86/boot.rst). */
static void kernel(void)
{
	static const uint8_t head[0x270] = { [0x201] = 0x6a, [0x206] = 15, [0x207] = 2, [0x211] = 1, [0x22f] = 0x7f, [0x232] = 0x20,
					     [0x234] = 1, [0x236] = 1, [0x239] = 8, [0x25b] = 1, [0x263] = 1 };

	cl_write_u32(&w, 1u << 20);
	cl_write_u32(&w, 4096);
	cl_write_bytes(&w, head + 0x1f1, sizeof(head) - 0x1f1);
	done("vmm_bzimage_fuzz");
}

/* A seed, and each message of a worker for the disk of tests/sim/refill. */
static void refill(void)
{
	uint8_t head[CL_REFILL_HEAD];

	cl_write_u8(&w, 1);
	for (uint32_t kind = CL_REFILL_DATA; kind <= CL_REFILL_QUERY; kind++) {
		cl_refill_encode(&(struct cl_refill){ kind, 1, 4ull * kind, 4 }, head);
		cl_write_bytes(&w, head, sizeof(head));
		cl_write_bytes(&w, "data", kind == CL_REFILL_DATA ? 4 : 0);
	}
	done("vmm_refill_fuzz");
}

void corpus_vmm(void)
{
	cl_writer_init(&w, input, sizeof(input));
	configs();
	vcpu();
	stream();
	frames();
	kernel();
	refill();
}
