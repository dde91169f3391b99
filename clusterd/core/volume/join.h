/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Admits nodes to a volume, and removes the keys of their previous incarnations. */
#ifndef CLUSTERD_CORE_VOLUME_JOIN_H
#define CLUSTERD_CORE_VOLUME_JOIN_H

#include "clusterd/core/core.h"

void core_join_reconcile(struct core_state *st, uint16_t index);
void core_join_result(struct core_state *st, struct core_volume *v, const struct core_effect *fx,
		      const struct core_result *result);

#endif
