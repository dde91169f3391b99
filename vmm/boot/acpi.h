/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The ACPI tables of our machine: RSDP, XSDT, FADT, MADT, DSDT, with firmware the FACS, and with several nodes SRAT and SLIT;
 * pc-6 also has an RSDT and an MCFG.
 * Pure: writes into the caller's buffer.
 */
#ifndef VMM_ACPI_H
#define VMM_ACPI_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "vmm/cpu/topology.h"
#include "vmm/layout.h"

enum vmm_platform {
	VMM_PLATFORM_DIRECT,   /* boots a kernel: hardware-reduced ACPI */
	VMM_PLATFORM_FIRMWARE, /* fixed hardware (devices/fixed.h), and PCI devices where a firmware puts them */
	VMM_PLATFORM_DISPLAY,  /* the same with display, keyboard and mouse */
};

struct vmm_acpi_machine {
	enum vmm_platform platform;
	struct vmm_topology topology;
	uint64_t low_bytes, high_bytes; /* RAM from 0 and from 4 GiB on; only where there are several nodes */
	bool bays; /* slots where devices come and go */
	bool slots; /* the same for every disk and NIC (devices/hotplug.h) */
	bool tpm;
	unsigned absent_cpus; /* the last of the topology, which can be added */
	uint64_t dimms_gpa, dimms_bytes; /* where memory can be added */
	unsigned version; /* of the machine type */
	/* The rest is for pc-6. */
	uint64_t processor_id; /* SMBIOS's */
	uint32_t ecam_gpa; /* where the firmware has put the memory-mapped configuration space */
	uint64_t bars_end; /* and the end of its highest 64-bit BAR */
};

#define VMM_TPM_LOG_BYTES 0x10000u
#define VMM_TPM2_LOG_AT	  68u /* pc-6: the TPM2 table's pointer to that area, which the firmware allocates */

/* The ISA bridge with the real-time clock, the HPET and the general-purpose events, from pc-4 on. */
static inline bool vmm_acpi_is_full_pc(const struct vmm_acpi_machine *m)
{
	return m->version >= 4 && m->platform != VMM_PLATFORM_DIRECT;
}

/* pc-6 or later: the tables follow those of QEMU's q35. */
static inline bool vmm_acpi_is_q35(const struct vmm_acpi_machine *m)
{
	return m->version >= 6 && m->platform != VMM_PLATFORM_DIRECT;
}

static inline uint64_t vmm_gib_align(uint64_t gpa)
{
	return (gpa + (1ull << 30) - 1) >> 30 << 30;
}

/* From here on, no memory is or can be added. */
static inline uint64_t vmm_acpi_memory_end(const struct vmm_acpi_machine *m)
{
	return vmm_gib_align(m->dimms_bytes ? m->dimms_gpa + m->dimms_bytes : VMM_GPA_HOLE_END + m->high_bytes);
}

/*
 * Builds the tables as they will lie at guest address gpa (64-byte aligned; the RSDP comes first).  Returns the bytes used or
 * -EMSGSIZE.
 */
long vmm_acpi_build(void *out, size_t cap_bytes, uint64_t gpa, const struct vmm_acpi_machine *m);

#endif
