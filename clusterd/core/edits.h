/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What operators changed last, and a digest of all that they have decided: so that a change can be refused where somebody
 * else's came first.
 */
#ifndef CLUSTERD_CORE_EDITS_H
#define CLUSTERD_CORE_EDITS_H

#include "clusterd/core/objects.h"

#define CORE_EDITS_MAX	 16u

struct core_edit {
	uint64_t seq; /* of its entry; 0: there is none */
	uint64_t wall_ms;
	uint64_t digest; /* after it */
	uint8_t kind;	 /* enum core_command_kind */
	char name[CL_NAME_MAX];
};

struct core_edits {
	uint32_t next;
	struct core_edit last[CORE_EDITS_MAX]; /* ring */
};

struct core_state;
struct core_answer;

/* Of what `config export` shows: the same for the same configuration.  Never 0.  Not for security. */
uint64_t core_config_digest(const struct core_state *st);
struct core_vm;
/* One VM's share of the digest. */
uint64_t core_vm_digest(const struct core_state *st, const struct core_vm *vm);
/* ans->err says that the configuration has another digest, and the text what was changed; 0: any will do. */
void core_unchanged_check(const struct core_state *st, uint64_t digest, struct core_answer *ans);

#endif
