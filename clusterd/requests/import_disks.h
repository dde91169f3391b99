/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares a VM of an imported configuration with the files on its volumes. */
#ifndef CD_IMPORT_DISKS_H
#define CD_IMPORT_DISKS_H

#include <jansson.h>

#include "clusterd/config/config_json.h"

/*
 * Appends a line to warnings for each unknown checkpoint file and each missing file.  An empty disk
 * must not replace a missing one in a restore or below checkpoints: such a disk loses its size, so
 * that it is not created, and is marked in missing.  Checkpoints whose files are all
 * gone are removed from vm.  Blocking.
 */
void cd_import_disks_check(const struct core_state *st, struct cd_config_vm *vm, bool restore,
			   json_t *warnings, bool missing[CORE_DISKS_MAX]);

#endif
