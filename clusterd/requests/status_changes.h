/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The verb `changes` of the web console's socket (docs/formats/ipc.md#changes): the status with
 * brief VM rows, as the difference from the reply that the console has.  Loop thread only.
 */
#ifndef CD_STATUS_CHANGES_H
#define CD_STATUS_CHANGES_H

#include <jansson.h>

struct cd;

json_t *cd_status_changes(struct cd *cd, const json_t *request);
/* From the timer: frees what no console has asked for recently. */
void cd_status_changes_keep(void);

#endif
