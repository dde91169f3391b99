/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a processor offers a guest: its maker, and one bit for each feature.  Nodes say it, the core compares it, the vmm gives a
 * guest no more of it than it is told.  Only what a guest can notice is in it; where KVM keeps a bit in step with a guest's
 * registers, or the vmm sets it itself, it is not.
 *
 * The words go into the log, so their order is fixed.
 */
#ifndef CL_CPU_H
#define CL_CPU_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum cl_cpu_vendor {
	CL_CPU_UNKNOWN = 0,
	CL_CPU_INTEL,
	CL_CPU_AMD,
	CL_CPU_HYGON,
	CL_CPU_ZHAOXIN,
	CL_CPU_OTHER,
	CL_CPU_VENDORS,
};

/* A register of a CPUID leaf (Intel SDM volume 2, CPUID; AMD APM volume 3, appendix E), or half an MSR. */
enum cl_cpu_word {
	CL_CPU_1_ECX = 0,
	CL_CPU_1_EDX,
	CL_CPU_7_EBX,
	CL_CPU_7_ECX,
	CL_CPU_7_EDX,
	CL_CPU_7_1_EAX,
	CL_CPU_7_1_EDX,
	CL_CPU_7_2_EDX,
	CL_CPU_D_EAX,	/* XCR0 */
	CL_CPU_D_1_EAX,
	CL_CPU_D_1_ECX, /* IA32_XSS */
	CL_CPU_81_ECX,	/* 0x80000001 */
	CL_CPU_81_EDX,
	CL_CPU_88_EBX,	/* 0x80000008 */
	CL_CPU_821_EAX, /* 0x80000021 */
	CL_CPU_KVM_EAX, /* 0x40000001: what KVM itself adds */
	CL_CPU_ARCH,	/* IA32_ARCH_CAPABILITIES, low half */
	CL_CPU_ARCH_HIGH,
	CL_CPU_HV_3_EAX, /* 0x40000003 and 4: Hyper-V's interface, as KVM has it */
	CL_CPU_HV_3_EDX,
	CL_CPU_HV_4_EAX,
	CL_CPU_WORDS,
};

struct cl_cpu {
	uint8_t vendor; /* enum cl_cpu_vendor; UNKNOWN: nothing is known, and nothing else in it counts */
	uint32_t words[CL_CPU_WORDS];
};

/* What an operator gives a VM. */
enum cl_cpu_level {
	CL_CPU_CLUSTER = 0, /* what all nodes have */
	CL_CPU_V2,	    /* ... without the instructions that came after x86-64-v2 (psABI, "Micro-Architecture Levels") */
	CL_CPU_V3,
	CL_CPU_HOST, /* all that the node has where it starts */
	CL_CPU_LEVELS,
};

const char *cl_cpu_vendor_name(uint8_t vendor);
/* By the 12 bytes of CPUID's leaf 0, in the order EBX, EDX, ECX. */
uint8_t cl_cpu_vendor_find(const char name[12]);
const char *cl_cpu_level_name(uint8_t level);
/* Bits of that word that are features. */
uint32_t cl_cpu_word_mask(unsigned word);

bool cl_cpu_equal(const struct cl_cpu *a, const struct cl_cpu *b);
/* A guest that was given need can run on have: the same vendor, and no feature is missing. */
bool cl_cpu_covers(const struct cl_cpu *have, const struct cl_cpu *need);
/* cpu keeps what other has, too. */
void cl_cpu_common(struct cl_cpu *cpu, const struct cl_cpu *other);
/* A guest sees one interface of a hypervisor: Hyper-V's, or KVM's own. */
void cl_cpu_hypervisor(struct cl_cpu *cpu, bool hyperv);
/* Removes IA32_ARCH_CAPABILITIES on AMD and Hygon, where only KVM's emulation has it and some Windows builds crash on it. */
void cl_cpu_hide_emulated(struct cl_cpu *cpu);
/* Keeps only the features of machine version 5, so that a newer kernel or CPU adds none whose state the vmm does not migrate. */
void cl_cpu_permit(struct cl_cpu *cpu);
/* Removes shadow stacks and indirect branch tracking, which KVM offers from Linux 6.18.  The vmm does not migrate their state. */
void cl_cpu_hide_cet(struct cl_cpu *cpu);
/* cpu has everything without which it is not of that level. */
bool cl_cpu_is(const struct cl_cpu *cpu, uint8_t level);
/* What a VM of that level has no less than; words alone, without a vendor. */
void cl_cpu_needs(uint8_t level, struct cl_cpu *ret_cpu);
/* Takes away what a VM of that level is not given. */
void cl_cpu_limit(struct cl_cpu *cpu, uint8_t level);

/*
 * The names of the features that need has and have lacks, as /proc/cpuinfo has them, with spaces between: as many as fit, then
 * "and N more".  Returns how many there are.
 */
unsigned cl_cpu_missing(const struct cl_cpu *have, const struct cl_cpu *need, char *text, size_t cap_bytes);

/* "AMD 7ed83203 ...": the vendor and all words in hex.  cl_cpu_parse() takes that and nothing else: 0 or -EBADMSG. */
#define CL_CPU_TEXT_MAX (12u + 9u * CL_CPU_WORDS)
void cl_cpu_text(const struct cl_cpu *cpu, char text[CL_CPU_TEXT_MAX]);
int cl_cpu_parse(const char *text, struct cl_cpu *ret_cpu);

#endif
