/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How long the VMs of a lost node must not start elsewhere (docs/design/fencing.md#takeover-delay). */
#ifndef CLUSTERD_CORE_HOLD_H
#define CLUSTERD_CORE_HOLD_H

#include "clusterd/core/core.h"

/* It is given up now: until all is known its VMs may run as long as if it had been heard this moment. */
void core_hold_begin(struct core_state *st, struct core_node *n);
/* When its VMs may start elsewhere, if this is the proof of its end.  A proof that says that nothing runs there needs none. */
uint64_t core_hold_until(struct core_state *st, const struct core_node *n, enum core_proof proof);
/* How long its fence may wait for it to end its VMs by itself. */
uint32_t core_hold_ask_ms(const struct core_state *st, const struct core_node *n);
/* It was asked, and has: they are held no more. */
void core_hold_ended(struct core_state *st, struct core_node *n, uint8_t asked_by);
/* Another node, or CORE_WITNESS, is to say when it last answered this one. */
bool core_hold_asks(const struct core_state *st, uint8_t lost, uint8_t voter);
/* It says when that was. */
void core_hold_said(struct core_state *st, const struct core_command *cmd);

#endif
