/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A node's incarnation is given up: from then on only a proof helps. */
#ifndef CLUSTERD_CORE_LOSS_H
#define CLUSTERD_CORE_LOSS_H

#include "clusterd/core/core.h"

/* What was shortened counts only when the node has said that it goes by it. */
static inline uint64_t takeover_ms(const struct core_state *st, const struct core_node *n)
{
	return n->takeover_ms > st->timing.takeover_ms ? n->takeover_ms : st->timing.takeover_ms;
}

void core_node_lost(struct core_state *st, struct core_node *n, enum core_reason why, uint64_t n1);
/* One that is still a member: it is to stop everything itself, if it still can. */
void core_node_give_up(struct core_state *st, struct core_node *n, enum core_reason why,
		       uint64_t n1);
/*
 * When to try again to prove that it is dead: at the usual pace until its VMs could start elsewhere, then less and
 * less often.  Who comes up or reaches a LUN meanwhile tries at once.
 */
uint64_t core_fence_again_at(const struct core_state *st, const struct core_node *n);
/* Another node that is registered on the volume, in turn; 0: there is none. */
uint8_t core_fence_executor(const struct core_state *st, const struct core_volume *v,
			    const struct core_node *victim);

/* partial.c.  The node is being fenced, and `open` LUNs have no proof yet: frees what needs none of them. */
void core_partial_release(struct core_state *st, struct core_node *n, unsigned open);
/* That was done for this volume. */
bool core_partial_released(const struct core_volume *v, uint8_t node);
struct core_effect *core_fence_find(struct core_state *st, uint16_t volume, uint8_t victim);

/*
 * A NODE_RESET stops the node's processes, but abandons the writes that a LUN has not answered.  The
 * array can execute them until the LUN is reset.  True if this volume's takeover would wait for that.
 */
bool core_lun_reset_follows(const struct core_state *st, const struct core_volume *v, const struct core_node *n);
/* A NODE_RESET may fail the vmms' queued I/O: on each volume the node is fenced, or that LUN reset follows. */
bool core_node_may_abandon_io(const struct core_state *st, const struct core_node *n);
/* Adds that LUN reset to a FENCE or VOL_JOIN, if the volume still waits for one. */
void core_fence_abandoned_writes(const struct core_state *st, const struct core_volume *v,
				 const struct core_node *n, struct core_effect *fx);
/* An evicted node whose old keys other nodes remove: it leaves, or a quarantine may keep it out. */
bool core_node_old_key_is_due(const struct core_state *st, const struct core_node *n);

#endif
