/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An NBD export in the replicated state (docs/design/backup.md): a task, and a checkpoint that is
 * named CORE_EXPORT_PREFIX, the port, '-' and the change ID. While both exist, nothing may change
 * the checkpoint's files.
 */
#ifndef CLUSTERD_CORE_PROTECT_EXPORT_H
#define CLUSTERD_CORE_PROTECT_EXPORT_H

#include "clusterd/core/core.h"

#define CORE_EXPORT_PREFIX "holdfast-export-"
#define CORE_EXPORT_USER   "holdfast" /* the identity of the pre-shared key */
/* A worker sends data only this long after it has seen, with quorum, that its export exists. */
#define CORE_EXPORT_LEASE_MS 5000u
/* After the loss of the worker's node: for that node to notice, and for the lease to end. */
#define CORE_EXPORT_GRACE_MS 120000u

/* The VM's running export task, or NULL. */
const struct core_job *core_export_task(const struct core_state *st, const char *vm);
/* The checkpoint's name, also if its task has ended; or NULL. */
const char *core_export_checkpoint(const struct core_vm *vm);
bool core_vm_is_exported(const struct core_state *st, const struct core_vm *vm);
/* At the time of the last entry, a worker may read the checkpoint, even on a lost node. */
bool core_export_pins_disks(const struct core_state *st, const struct core_vm *vm);
/* The VM has an export's checkpoint, and no worker can still read it. */
bool core_export_is_over(const struct core_state *st, const struct core_vm *vm, uint64_t wall_ms);

#endif
