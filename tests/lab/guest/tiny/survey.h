/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The survey guest reports what it can see of its machine, for tests/lab/q35.  It interprets only
 * what it needs to find more, and assumes nothing that differs between the vmm and QEMU.
 */
#ifndef LAB_GUEST_TINY_SURVEY_H
#define LAB_GUEST_TINY_SURVEY_H

#include "drill/guest/tiny.h"

/* Adds to the report the line "@ KIND KEY DATA", with the last two in hexadecimal.
 */
void record(const char *kind, uint64_t key, const void *data, size_t len);
/* The same for memory-mapped registers, which are read 32 bits at a time. */
void record_registers(const char *kind, uint64_t key, uintptr_t address, size_t len);

/* survey_tables.c: the memory map, ACPI and SMBIOS.  Returns the MCFG's address of bus 0, or 0. */
uint64_t tables_survey(void);
/* survey_cpu.c */
void processors_survey(unsigned count);
/* survey_pci.c */
void pci_survey(uint64_t ecam);
/* Overwrites the disk of the last AHCI controller.  The serial port would take minutes in the lab.
 */
void report_write(uintptr_t address, size_t len);

#endif
