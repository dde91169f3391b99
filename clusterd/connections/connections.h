/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects this node to the cluster's iSCSI targets and shares
 * (docs/design/volumes.md#connections). */
#ifndef CD_CONNECTIONS_H
#define CD_CONNECTIONS_H

#include <jansson.h>

struct cd;

/* From the timer. */
void cd_connections_keep(struct cd *cd);

/* The others are for workers.  The answers to the questions of docs/formats/join.md: */
json_t *cd_connections_describe(const char *node);
json_t *cd_connections_rescan(const char *node);
/* A sentence for each problem that cd_iscsi_logins_problems() does not know. */
json_t *cd_connections_problems(void);

#endif
