/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One question to other nodes at once (docs/formats/join.md). */
#ifndef CD_OTHERS_H
#define CD_OTHERS_H

#include <jansson.h>

#include "clusterd/core/core.h"

struct cd;
struct cd_others;

/* Loop thread.  which: of these the members, without this node.  question: also the answer's member; borrowed for good. */
struct cd_others *cd_others_new(const struct cd *cd, core_nodes which, const char *question);
/* Worker, once: adds their answers to the list, and to silent (or NULL) {NODE: why} for each that has none. */
void cd_others_read(struct cd_others *others, unsigned timeout_ms, json_t *answers, json_t *silent);
/* Loop thread.  Who has hung is not asked again for a while, whatever the question. */
void cd_others_free(struct cd_others *others);
/* As cd_others_free(), for a background poll: a timeout does not suppress an operator's next question. */
void cd_others_discard(struct cd_others *others);

#endif
