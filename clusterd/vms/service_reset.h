/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Why a resource's guard reset this node: the reader of services/guard/reset_record.h. */
#ifndef CD_SERVICE_RESET_H
#define CD_SERVICE_RESET_H

/* Links the record in the resource's run directory to the state directory. */
void cd_service_reset_link(const char *run_dir, const char *name);
/* Calls report for each resource that left a record in an earlier boot, and deletes that record. */
void cd_service_resets_take(void (*report)(void *arg, const char *name), void *arg);

#endif
