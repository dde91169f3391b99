/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What vm_export.c needs of vm_export_disk.c. */
#ifndef CTL_VM_EXPORT_H
#define CTL_VM_EXPORT_H

#include "clusterd/ctl/ctl.h"

/*
 * Writes the disk at `from` as a VMDK.  chain: the numbers of its files from the base upwards, or
 * NULL.  0, or -errno and a line in why.
 */
int ctl_export_disk(const struct ctl *ctl, const char *from, const json_t *chain, const char *to,
		    char *why, size_t cap_bytes);

#endif
