/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The quorum policy of a Pacemaker that shares this cluster's corosync
 * (docs/design/services.md#pacemaker). */
#ifndef CD_VALIDATE_PACEMAKER_H
#define CD_VALIDATE_PACEMAKER_H

#include <jansson.h>

struct cd_errand;

/* The fact programs/pacemaker: {running: false}, {running, no_quorum_policy, fencing} or {error}.
 */
void cd_pacemaker_run(struct cd_errand *errand);
/* Adds a line for each node that runs Pacemaker, or could not tell. */
void cd_judge_pacemaker(json_t *lines, const json_t *nodes);

#endif
