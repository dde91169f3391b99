/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Instant restores in the replicated state, from CORE_LEVEL_R4 on (docs/design/backup.md).
 *
 * A record of the kind RESTORE is created in the entry that gives a VM its incomplete disks. The
 * record lasts until the disks are complete, replaced or deleted. It names the backup, which
 * retention keeps meanwhile. Only the disk files know which blocks they lack.
 */
#ifndef CLUSTERD_CORE_PROTECT_INSTANT_H
#define CLUSTERD_CORE_PROTECT_INSTANT_H

#include "clusterd/core/core.h"

struct core_text;

/* The record of a VM whose disks are incomplete, or NULL. */
struct core_protect *core_instant_of(const struct core_state *st, const char *vm);
/* Refuses if the VM's disks are incomplete. */
void core_instant_check(const struct core_state *st, const char *vm, struct core_answer *ans);
/* The same, if that command would read or change the disk files. */
void core_instant_guard(const struct core_state *st, const char *vm, uint8_t command,
			struct core_answer *ans);
/* Refuses if an instant restore reads from the target. */
void core_instant_target_check(const struct core_state *st, const char *target,
			       struct core_answer *ans);

/* Before and after every CORE_CMD_VM_PLACE. vm: the VM that is replaced, or NULL. */
void core_instant_place_check(const struct core_state *st, const struct core_vm *vm,
			      const struct core_command *cmd, struct core_answer *ans);
void core_instant_placed(struct core_state *st, const struct core_command *cmd);
/* The VM no longer has the incomplete disks. */
void core_instant_forget(struct core_state *st, const char *vm);
/* CORE_CMD_PROTECT for a record of this kind: DEFINE, REPORT, or DELETE when the copy is done. */
void core_instant_act(struct core_state *st, const struct core_command *cmd,
		      struct core_answer *ans);
/* Appends the line of `why vm`. */
void core_instant_explain(struct core_text *t, const struct core_state *st,
			  const struct core_protect *p);

#endif
