/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The grace period of a volume's new owner: whom it may wait for, and whom it waits for now. */
#ifndef CLUSTERD_CORE_VOLUME_GRACE_H
#define CLUSTERD_CORE_VOLUME_GRACE_H

#include "clusterd/core/core.h"

/* The nodes that may hold a layout, a lock or a lease of an earlier owner. */
core_nodes core_grace_members(const struct core_state *st, const struct core_volume *v);
/* The node's incarnation has ended on this volume, with proof. */
void core_grace_node_over(const struct core_state *st, struct core_volume *v, uint8_t node);
void core_grace_reconcile(struct core_volume *v);
/* Whether VOLUME_GRACE with these values would change anything. */
bool core_grace_is_news(const struct core_state *st, const struct core_volume *v, uint64_t term,
			core_nodes awaited);
void core_op_volume_grace(struct core_state *st, const struct core_command *cmd,
			  struct core_answer *ans);

#endif
