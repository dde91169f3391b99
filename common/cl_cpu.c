/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See cl_cpu.h. */
#include "common/cl_cpu.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/cl_types.h"

#define BIT(n) (1u << (n))

static const struct {
	const char *name, *cpuid;
} vendors[CL_CPU_VENDORS] = {
	[CL_CPU_UNKNOWN] = { "unknown", "" },
	[CL_CPU_INTEL] = { "Intel", "GenuineIntel" },
	[CL_CPU_AMD] = { "AMD", "AuthenticAMD" },
	[CL_CPU_HYGON] = { "Hygon", "HygonGenuine" },
	[CL_CPU_ZHAOXIN] = { "Zhaoxin", "  Shanghai  " },
	[CL_CPU_OTHER] = { "other", "" },
};

/* NULL: it has no name that people use, or is no feature. */
static const char *const names[CL_CPU_WORDS][32] = {
	[CL_CPU_1_ECX] = { "sse3", "pclmulqdq", NULL, "monitor", NULL, "vmx", "smx", "est", "tm2", "ssse3", NULL, NULL, "fma", "cx16",
			   NULL, "pdcm", NULL, "pcid", "dca", "sse4_1", "sse4_2", "x2apic", "movbe", "popcnt",
			   "tsc_deadline_timer", "aes", "xsave", NULL, "avx", "f16c", "rdrand", NULL },
	[CL_CPU_1_EDX] = { "fpu", "vme", "de", "pse", "tsc", "msr", "pae", "mce", "cx8", "apic", NULL, "sep", "mtrr", "pge", "mca",
			   "cmov", "pat", "pse36", "pn", "clflush", NULL, NULL, "acpi", "mmx", "fxsr", "sse", "sse2", "ss" },
	[CL_CPU_7_EBX] = { "fsgsbase", "tsc_adjust", "sgx", "bmi1", "hle", "avx2", NULL, "smep", "bmi2", "erms", "invpcid", "rtm",
			   NULL, NULL, "mpx", NULL, "avx512f", "avx512dq", "rdseed", "adx", "smap", "avx512ifma", NULL,
			   "clflushopt", "clwb", NULL, "avx512pf", "avx512er", "avx512cd", "sha_ni", "avx512bw", "avx512vl" },
	[CL_CPU_7_ECX] = { NULL, "avx512vbmi", "umip", "pku", NULL, "waitpkg", "avx512_vbmi2", "shstk", "gfni", "vaes", "vpclmulqdq",
			   "avx512_vnni", "avx512_bitalg", "tme", "avx512_vpopcntdq", NULL, "la57", NULL, NULL, NULL, NULL, NULL,
			   "rdpid", NULL, "bus_lock_detect", "cldemote", NULL, "movdiri", "movdir64b", "enqcmd", NULL, "pks" },
	[CL_CPU_7_EDX] = { [2] = "avx512_4vnniw", [3] = "avx512_4fmaps", [4] = "fsrm", [8] = "avx512_vp2intersect",
			   [10] = "md_clear", [14] = "serialize", [16] = "tsxldtrk", [20] = "ibt", [23] = "avx512_fp16",
			   [26] = "spec_ctrl", [27] = "intel_stibp", [28] = "flush_l1d", [29] = "arch_capabilities",
			   [31] = "ssbd" },
	[CL_CPU_7_1_EAX] = { [0] = "sha512", [1] = "sm3", [2] = "sm4", [4] = "avx_vnni", [5] = "avx512_bf16", [7] = "cmpccxadd",
			     [10] = "fzrm", [11] = "fsrs", [12] = "fsrc", [17] = "fred", [18] = "lkgs", [23] = "avx_ifma",
			     [26] = "lam" },
	[CL_CPU_7_1_EDX] = { [4] = "avx_vnni_int8", [5] = "avx_ne_convert", [10] = "avx_vnni_int16", [14] = "prefetchiti",
			     [19] = "avx10" },
	[CL_CPU_7_2_EDX] = { "psfd", "ipred_ctrl", "rrsba_ctrl", "ddpd_u", "bhi_ctrl", "mcdt_no" },
	[CL_CPU_D_EAX] = { "x87-state", "sse-state", "avx-state", "mpx-regs", "mpx-csr", "avx512-masks", "avx512-upper",
			   "avx512-regs", NULL, "pku-state" },
	[CL_CPU_D_1_EAX] = { "xsaveopt", "xsavec", "xgetbv1", "xsaves", "xfd" },
	[CL_CPU_D_1_ECX] = { [11] = "cet-user-state", [12] = "cet-kernel-state" },
	[CL_CPU_81_ECX] = { "lahf_lm", "cmp_legacy", "svm", "extapic", "cr8_legacy", "abm", "sse4a", "misalignsse", "3dnowprefetch",
			    "osvw", "ibs", "xop", NULL, NULL, NULL, NULL, "fma4", [21] = "tbm", [22] = "topoext" },
	[CL_CPU_81_EDX] = { [11] = "syscall", [19] = "mp", [20] = "nx", [22] = "mmxext", [25] = "fxsr_opt", [26] = "pdpe1gb",
			    [27] = "rdtscp", [29] = "lm", [30] = "3dnowext", [31] = "3dnow" },
	[CL_CPU_88_EBX] = { "clzero", "irperf", "xsaveerptr", NULL, "rdpru", [9] = "wbnoinvd", [12] = "ibpb", [14] = "ibrs",
			    [15] = "stibp", [17] = "stibp_always_on", [24] = "amd_ssbd", [25] = "virt_ssbd", [26] = "amd_ssb_no",
			    [28] = "amd_psfd", [29] = "btc_no", [30] = "ibpb_ret" },
	[CL_CPU_821_EAX] = { "no_nested_data_bp", "fsgs_non_serializing", "lfence_rdtsc", [6] = "null_sel_clr_base",
			     [8] = "autoibrs", [9] = "no_smm_ctl_msr", [27] = "sbpb", [28] = "ibpb_brtype", [29] = "srso_no" },
	[CL_CPU_KVM_EAX] = { "kvm-clock-old", "kvm-nopiodelay", NULL, "kvm-clock", "kvm-asyncpf", "kvm-steal-time", "kvm-pv-eoi",
			     "kvm-pv-unhalt", [9] = "kvm-pv-tlb-flush", [11] = "kvm-pv-ipi", [12] = "kvm-poll-control",
			     [13] = "kvm-pv-sched-yield", [24] = "kvm-clock-stable" },
	[CL_CPU_ARCH] = { "rdcl-no", "ibrs-all", NULL, "skip-l1dfl-vmentry", "ssb-no", "mds-no", "pschange-mc-no", "tsx-ctrl",
			  "taa-no", [13] = "sbdr-ssdp-no", [14] = "fbsdp-no", [15] = "psdp-no", [17] = "fb-clear",
			  [20] = "bhi-no", [24] = "pbrsb-no", [26] = "gds-no", [27] = "rfds-no", [28] = "rfds-clear" },
	[CL_CPU_ARCH_HIGH] = { [30] = "its-no" },
	[CL_CPU_HV_3_EAX] = { "hv-runtime", "hv-time", "hv-synic", "hv-stimer", "hv-apic", "hv-hypercall", "hv-vpindex",
			      [9] = "hv-tsc-page", [11] = "hv-frequencies" },
	[CL_CPU_HV_3_EDX] = { [4] = "hv-xmm-input", [8] = "hv-frequency-msrs", [19] = "hv-stimer-direct" },
	[CL_CPU_HV_4_EAX] = { [2] = "hv-tlbflush", [3] = "hv-vapic", [5] = "hv-relaxed", [9] = "hv-no-auto-eoi", [10] = "hv-ipi",
			      [11] = "hv-processor-masks" },
};

/*
 * Not features: OSXSAVE and OSPKE follow CR4; HTT and the hypervisor's bit are the vmm's; two bits of leaf 7 say that something
 * is not there any more, and two of the MSR that something is worse.
 */
static const uint32_t no_features[CL_CPU_WORDS] = {
	[CL_CPU_1_ECX] = BIT(27) | BIT(31),
	[CL_CPU_1_EDX] = BIT(28),
	[CL_CPU_7_EBX] = BIT(6) | BIT(13),
	[CL_CPU_7_ECX] = BIT(4),
	[CL_CPU_ARCH] = BIT(2) | BIT(19),
};

/* Without these it is not of that level.  That of v3 has all of v2. */
static const uint32_t needs[CL_CPU_LEVELS][CL_CPU_WORDS] = {
	[CL_CPU_V2] = { [CL_CPU_1_ECX] = BIT(0) | BIT(9) | BIT(13) | BIT(19) | BIT(20) | BIT(23), [CL_CPU_81_ECX] = BIT(0) },
	[CL_CPU_V3] = { [CL_CPU_1_ECX] = BIT(0) | BIT(9) | BIT(13) | BIT(19) | BIT(20) | BIT(23) | BIT(12) | BIT(22) | BIT(26) |
					 BIT(28) | BIT(29),
			[CL_CPU_7_EBX] = BIT(3) | BIT(5) | BIT(8),
			[CL_CPU_D_EAX] = BIT(2),
			[CL_CPU_81_ECX] = BIT(0) | BIT(5) },
};

/* Instructions that came after v3, or that only one maker ever had. */
#define AFTER_V3                                                                                                                 \
	[CL_CPU_7_ECX] = BIT(1) | BIT(3) | BIT(6) | BIT(8) | BIT(9) | BIT(10) | BIT(11) | BIT(12) | BIT(14) | BIT(25) | BIT(27) |  \
			 BIT(28),                                                                                                \
	[CL_CPU_7_EDX] = BIT(2) | BIT(3) | BIT(8) | BIT(14) | BIT(16) | BIT(23),                                                   \
	[CL_CPU_7_1_EAX] = BIT(0) | BIT(1) | BIT(2) | BIT(4) | BIT(5) | BIT(7) | BIT(23), [CL_CPU_7_1_EDX] = ~0u,                   \
	[CL_CPU_81_EDX] = BIT(30) | BIT(31)
#define AFTER_V3_7_EBX                                                                                                           \
	(BIT(4) | BIT(11) | BIT(14) | BIT(16) | BIT(17) | BIT(21) | BIT(26) | BIT(27) | BIT(28) | BIT(30) | BIT(31))
#define AFTER_V3_81_ECX (BIT(6) | BIT(7) | BIT(11) | BIT(16) | BIT(21))

static const uint32_t withheld[CL_CPU_LEVELS][CL_CPU_WORDS] = {
	[CL_CPU_V2] = { AFTER_V3, [CL_CPU_1_ECX] = BIT(12) | BIT(22) | BIT(28) | BIT(29),
			[CL_CPU_7_EBX] = AFTER_V3_7_EBX | BIT(3) | BIT(5) | BIT(8) | BIT(19), [CL_CPU_D_EAX] = ~3u,
			[CL_CPU_81_ECX] = AFTER_V3_81_ECX | BIT(5) },
	[CL_CPU_V3] = { AFTER_V3, [CL_CPU_7_EBX] = AFTER_V3_7_EBX, [CL_CPU_D_EAX] = ~7u, [CL_CPU_81_ECX] = AFTER_V3_81_ECX },
};

#define BITS(first, last) (BIT(last) - BIT(first) + BIT(last))

/*
 * Frozen with machine version 5.  A feature belongs in the list of a later version once the vmm saves all of its state.  The words
 * that are open here hold no state (IA32_ARCH_CAPABILITIES), or have a list of their own (vmm/cpu/hyperv_kvm.c).
 */
static const uint32_t permitted[CL_CPU_WORDS] = {
	[CL_CPU_1_ECX] = BITS(0, 1) | BIT(5) | BIT(9) | BITS(12, 13) | BIT(17) | BITS(19, 26) | BITS(28, 30),
	[CL_CPU_1_EDX] = BITS(0, 9) | BITS(11, 17) | BIT(19) | BITS(23, 27),
	[CL_CPU_7_EBX] = BITS(0, 1) | BITS(3, 5) | BITS(7, 11) | BIT(14) | BITS(16, 21) | BITS(23, 24) | BITS(26, 31),
	[CL_CPU_7_ECX] = BITS(1, 3) | BIT(6) | BITS(8, 12) | BIT(14) | BIT(16) | BIT(22) | BITS(24, 25) | BITS(27, 28),
	[CL_CPU_7_EDX] = BITS(2, 4) | BIT(8) | BIT(10) | BIT(14) | BIT(16) | BIT(23) | BITS(26, 29) | BIT(31),
	[CL_CPU_7_1_EAX] = BITS(0, 2) | BITS(4, 5) | BIT(7) | BITS(10, 12) | BIT(23) | BIT(26),
	[CL_CPU_7_1_EDX] = BITS(4, 5) | BIT(10) | BIT(14),
	[CL_CPU_7_2_EDX] = BITS(0, 5),
	[CL_CPU_D_EAX] = BITS(0, 7) | BIT(9),
	[CL_CPU_D_1_EAX] = BITS(0, 3),
	[CL_CPU_81_ECX] = BITS(0, 2) | BITS(4, 9) | BIT(11) | BIT(16) | BITS(21, 22),
	[CL_CPU_81_EDX] = BITS(0, 9) | BITS(11, 17) | BIT(20) | BITS(22, 27) | BITS(29, 31),
	[CL_CPU_88_EBX] = BIT(0) | BIT(2) | BIT(9) | BIT(12) | BITS(14, 15) | BIT(17) | BITS(24, 26) | BITS(28, 30),
	[CL_CPU_821_EAX] = BITS(0, 2) | BITS(5, 6) | BITS(8, 9) | BITS(27, 30),
	[CL_CPU_KVM_EAX] = BITS(0, 1) | BIT(3) | BITS(5, 7) | BIT(9) | BITS(11, 13) | BIT(24),
	[CL_CPU_ARCH] = ~0u,
	[CL_CPU_ARCH_HIGH] = ~0u,
	[CL_CPU_HV_3_EAX] = ~0u,
	[CL_CPU_HV_3_EDX] = ~0u,
	[CL_CPU_HV_4_EAX] = ~0u,
};

const char *cl_cpu_vendor_name(uint8_t vendor)
{
	return vendor < CL_CPU_VENDORS ? vendors[vendor].name : "?";
}

uint8_t cl_cpu_vendor_find(const char name[12])
{
	for (uint8_t i = CL_CPU_INTEL; i < CL_CPU_OTHER; i++)
		if (memcmp(vendors[i].cpuid, name, 12) == 0)
			return i;
	return CL_CPU_OTHER;
}

const char *cl_cpu_level_name(uint8_t level)
{
	static const char *const all[] = { "cluster", "x86-64-v2", "x86-64-v3", "host" };

	return level < CL_ARRAY_LEN(all) ? all[level] : "?";
}

uint32_t cl_cpu_word_mask(unsigned word)
{
	return ~no_features[word];
}

bool cl_cpu_equal(const struct cl_cpu *a, const struct cl_cpu *b)
{
	return a->vendor == b->vendor && memcmp(a->words, b->words, sizeof(a->words)) == 0;
}

bool cl_cpu_covers(const struct cl_cpu *have, const struct cl_cpu *need)
{
	for (unsigned i = 0; i < CL_CPU_WORDS; i++)
		if (need->words[i] & ~have->words[i] & cl_cpu_word_mask(i))
			return false;
	return have->vendor == need->vendor;
}

void cl_cpu_common(struct cl_cpu *cpu, const struct cl_cpu *other)
{
	for (unsigned i = 0; i < CL_CPU_WORDS; i++)
		cpu->words[i] &= other->words[i];
}

void cl_cpu_needs(uint8_t level, struct cl_cpu *ret_cpu)
{
	*ret_cpu = (struct cl_cpu){ 0 };
	if (level < CL_CPU_LEVELS)
		memcpy(ret_cpu->words, needs[level], sizeof(ret_cpu->words));
}

void cl_cpu_hypervisor(struct cl_cpu *cpu, bool hyperv)
{
	if (hyperv)
		cpu->words[CL_CPU_KVM_EAX] = 0;
	else
		cpu->words[CL_CPU_HV_3_EAX] = cpu->words[CL_CPU_HV_3_EDX] = cpu->words[CL_CPU_HV_4_EAX] = 0;
}

void cl_cpu_hide_emulated(struct cl_cpu *cpu)
{
	if (cpu->vendor != CL_CPU_AMD && cpu->vendor != CL_CPU_HYGON)
		return;
	cpu->words[CL_CPU_7_EDX] &= ~BIT(29);
	cpu->words[CL_CPU_ARCH] = cpu->words[CL_CPU_ARCH_HIGH] = 0;
}

void cl_cpu_permit(struct cl_cpu *cpu)
{
	for (unsigned i = 0; i < CL_CPU_WORDS; i++)
		cpu->words[i] &= permitted[i];
}

void cl_cpu_hide_cet(struct cl_cpu *cpu)
{
	cpu->words[CL_CPU_7_ECX] &= ~BIT(7);
	cpu->words[CL_CPU_7_EDX] &= ~BIT(20);
	cpu->words[CL_CPU_D_1_ECX] &= ~BITS(11, 12);
}

bool cl_cpu_is(const struct cl_cpu *cpu, uint8_t level)
{
	struct cl_cpu need;

	cl_cpu_needs(level, &need);
	need.vendor = cpu->vendor;
	return cl_cpu_covers(cpu, &need);
}

void cl_cpu_limit(struct cl_cpu *cpu, uint8_t level)
{
	for (unsigned i = 0; i < CL_CPU_WORDS && level < CL_CPU_LEVELS; i++)
		cpu->words[i] &= ~withheld[level][i];
}

/* ---- words ---------------------------------------------------------------------------------- */

#define MORE_BYTES 16u /* " and 123 more" */

unsigned cl_cpu_missing(const struct cl_cpu *have, const struct cl_cpu *need, char *text, size_t cap_bytes)
{
	unsigned n = 0, told = 0;
	size_t len = 0;

	if (cap_bytes)
		text[0] = '\0';
	for (unsigned i = 0; i < CL_CPU_WORDS; i++) {
		uint32_t bits = need->words[i] & ~have->words[i] & cl_cpu_word_mask(i);

		for (; bits; bits &= bits - 1) {
			unsigned bit = (unsigned)__builtin_ctz(bits);
			char name[32];

			if (names[i][bit])
				snprintf(name, sizeof(name), "%s", names[i][bit]);
			else
				snprintf(name, sizeof(name), "feature-%u.%u", i, bit);
			/* The first ones that fit, in order. */
			if (told == n++ && len + strlen(name) + 1 + MORE_BYTES < cap_bytes) {
				len += (size_t)snprintf(text + len, cap_bytes - len, "%s%s", told ? " " : "", name);
				told++;
			}
		}
	}
	if (told < n && cap_bytes)
		snprintf(text + len, cap_bytes - len, "%s%u more", told ? " and " : "", n - told);
	return n;
}

void cl_cpu_text(const struct cl_cpu *cpu, char text[CL_CPU_TEXT_MAX])
{
	int len = snprintf(text, CL_CPU_TEXT_MAX, "%s", cl_cpu_vendor_name(cpu->vendor));

	for (unsigned i = 0; i < CL_CPU_WORDS; i++)
		len += snprintf(text + len, CL_CPU_TEXT_MAX - (size_t)len, " %08x", cpu->words[i]);
}

static int digit(char c)
{
	return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

int cl_cpu_parse(const char *text, struct cl_cpu *ret_cpu)
{
	struct cl_cpu cpu = { 0 };

	for (uint8_t i = CL_CPU_INTEL; i < CL_CPU_VENDORS && !cpu.vendor; i++)
		if (strncmp(text, vendors[i].name, strlen(vendors[i].name)) == 0)
			cpu.vendor = i;
	if (!cpu.vendor)
		return -EBADMSG;
	text += strlen(vendors[cpu.vendor].name);
	for (unsigned i = 0; i < CL_CPU_WORDS; i++) {
		if (*text++ != ' ')
			return -EBADMSG;
		for (unsigned k = 0; k < 8; k++, text++) {
			int v = digit(*text);

			if (v < 0)
				return -EBADMSG;
			cpu.words[i] = cpu.words[i] << 4 | (uint32_t)v;
		}
	}
	if (*text)
		return -EBADMSG;
	*ret_cpu = cpu;
	return 0;
}
