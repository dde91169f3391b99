/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `vm backup`: one run of the backup engine, without a job (docs/formats/vm-backup.md). */
#ifndef PROTECT_ONCE_H
#define PROTECT_ONCE_H

#include "protect/backup/target.h"

/*
 * The role `once`, which clusterctl starts with a socket as standard input. place: a directory, or
 * an NBD URI. Returns the exit status.
 */
int pr_once_run(const char *name, const char *place);
/*
 * Adds the backups that `vm backup` has left in a directory target, for listing and restoring.
 * Retention must not see them, since a merge would break their OVF files. name "": of all VMs.
 */
int pr_once_points_add(const struct pr_target *target, const char *name, json_t *points);

#endif
