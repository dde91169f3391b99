/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Answers "Press any key to boot from CD or DVD" of a Windows CD under UEFI, while the VM's disks
 * are blank.  docs/design/vmm.md#the-key-prompt-of-a-windows-cd has the reasons.
 *
 * No key is sent once a disk has data, so an installed system never ends up in Setup.  Nothing here
 * is part of the VM's saved state: a vmm that did not boot the guest sends no key.
 */
#ifndef VMM_DISKS_CD_PROMPT_H
#define VMM_DISKS_CD_PROMPT_H

#include "vmm/watch/messages.h"

struct vmm;
struct vmm_cd_prompt;

/* Sets vm->machine->cd_prompt, if the configuration asks for it.  Before the sandbox. */
int vmm_cd_prompt_new(struct vmm *vm, char **ret_error);
/* The remaining functions take NULL. */
void vmm_cd_prompt_free(struct vmm_cd_prompt *p);
/* At a cold start, with the disks open.  Blocking. */
void vmm_cd_prompt_disks_check(struct vmm_cd_prompt *p);
/* The firmware has printed this on the serial port.  dev_lock held. */
void vmm_cd_prompt_message(struct vmm_cd_prompt *p, enum vmm_boot_message message);

#endif
