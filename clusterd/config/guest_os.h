/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What each guest OS gets when a VM is created, and the minimum that its vendor publishes.  Neither
 * is part of the replicated state: the log has only the settings that result.
 */
#ifndef CD_GUEST_OS_H
#define CD_GUEST_OS_H

#include <jansson.h>

#include "clusterd/core/core.h"

#define CD_OS_WARNING_MAX 256u

/*
 * Fills in the memory, vCPUs, TPM and Secure Boot of a VM_CREATE, except those in cmd->machine.
 * bios: the request asks for that firmware.
 */
void cd_os_defaults_apply(uint32_t level, bool bios, struct core_command *cmd);

/* Whether a new VM gets UEFI also without a TPM and Secure Boot. */
bool cd_os_prefers_uefi(uint8_t os);

/* For forms: {OS: {memory_mib, cpus, disk_gib, secure}}, with 0 where the OS has no such figure. */
json_t *cd_os_describe(uint32_t level);

/* What the VM lacks of its guest OS's minimum, in one line; "" if nothing. */
const char *cd_os_warning(const struct core_vm_config *c, char out[CD_OS_WARNING_MAX]);

/* The guest OS's name for a spelling such as "Win11" or "ws2022"; any other text as it is. */
const char *cd_os_name(const char *typed);

#endif
