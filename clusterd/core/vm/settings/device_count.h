/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How many disks and NICs a VM may have. */
#ifndef CLUSTERD_CORE_VM_SETTINGS_DEVICE_COUNT_H
#define CLUSTERD_CORE_VM_SETTINGS_DEVICE_COUNT_H

#include "clusterd/core/core.h"

/* Refuses with EINVAL and the limit's name. `extra` is a disk about to be added, or NULL. */
void core_device_count_check(uint32_t level, const struct core_vm_config *config,
			     const struct core_disk *extra, struct core_answer *ans);
/* Why the vmm cannot run a VM with so many devices, or NULL. */
const char *core_vmm_limit_exceeded(const struct core_vm_config *config);

#endif
