/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The UEFI firmware of this node's VMs, and the certificates that the node gives to new VMs. */
#ifndef CD_FIRMWARE_H
#define CD_FIRMWARE_H

#include <jansson.h>

#include "clusterd/core/core.h"

struct cd;

/* Worker.  action: "show" or "update" for a VM's firmware, "enroll" for its keys. */
json_t *cd_firmware_ask(const char *vm, const char *action);

/* What needs attention in a VM that has just booted. */
struct cd_firmware_notes {
	bool no_space;	 /* its UEFI variables file is too small to keep the firmware */
	bool lacks_2023; /* its Secure Boot refuses a current Windows */
	bool unchecked;	 /* the vmm did not answer */
};
/* Worker. */
struct cd_firmware_notes cd_firmware_notes_take(const struct core_vm_config *vm);
/*
 * Loop thread.  Grows the file, and records an event for what remains.  Call it after the start's
 * result was proposed: a disk with checkpoints cannot grow while its VM is starting.
 */
void cd_firmware_notes_follow(struct cd *cd, const char *vm, struct cd_firmware_notes notes);

#endif
