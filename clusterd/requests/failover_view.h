/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fast failover in the replies of `status` and `timing`. */
#ifndef CD_FAILOVER_VIEW_H
#define CD_FAILOVER_VIEW_H

#include <jansson.h>

#include "clusterd/core/core.h"

/* What applies when that node fails. */
json_t *cd_failover_node_json(const struct core_state *st, uint8_t id);
/* What this node's pulsed sees. Loop thread. */
json_t *cd_failover_pulses_json(const struct core_state *st);

#endif
