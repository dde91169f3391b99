/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tries the commands of a batch one by one on a copy of the state, without reconciling. */
#ifndef CLUSTERD_CORE_PREVIEW_H
#define CLUSTERD_CORE_PREVIEW_H

#include "clusterd/core/core.h"

/* Afterwards only core_preview() may change the copy. */
void core_preview_begin(struct core_state *copy);
void core_preview(struct core_state *copy, const void *data, size_t len_bytes,
		  struct core_command *scratch, struct core_answer *ans);

#endif
