/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * New UEFI variables have no boot entry, so the firmware looks only for \EFI\BOOT\BOOTX64.EFI.
 * A system that was installed elsewhere may lack that file.  It gets an entry for its own loader.
 */
#ifndef VMM_DISKS_BOOT_ENTRY_H
#define VMM_DISKS_BOOT_ENTRY_H

struct vmm;

/* On the worker before a boot, with the variables loaded.  0, or -errno with a message. */
int vmm_boot_entry_add(struct vmm *vm, char **ret_error);

#endif
