/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lines of `why`: what a start or a volume waits for, on which node, and the remedy. */
#ifndef CLUSTERD_CORE_EXPLAIN_WAITS_H
#define CLUSTERD_CORE_EXPLAIN_WAITS_H

#include "clusterd/core/core.h"
#include "clusterd/core/explain/text.h"

/* Both add nothing if nothing waits. */
void core_explain_start(struct core_text *t, const struct core_state *st, const struct core_vm *vm);
void core_explain_volume(struct core_text *t, const struct core_state *st,
			 const struct core_volume *v);

#endif
