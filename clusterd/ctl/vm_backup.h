/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `vm backup` as a task. */
#ifndef CTL_VM_BACKUP_H
#define CTL_VM_BACKUP_H

#include "clusterd/ctl/ctl.h"

/* As ctl_vm_backup(), but confines this process and the worker to the directory `writable`. */
int ctl_vm_backup_confined(struct ctl *ctl, const char *writable);

#endif
