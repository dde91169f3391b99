/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The operator's side of a merge, from CORE_LEVEL_R4 on: rate limit, cancellation and progress.
 * checkpoint.c runs the merge.
 *
 * These values belong to the VM and not to the operation, which ends with each vmm. They last until
 * no deleted checkpoint is left to merge. No decision depends on the progress.
 */
#ifndef CLUSTERD_CORE_MERGE_H
#define CLUSTERD_CORE_MERGE_H

#include <stdbool.h>
#include <stdint.h>

struct core_merge {
	uint32_t mbps;	/* 0: no limit */
	bool cancelled; /* until `vm checkpoint merge`, or the next deletion */
	/* The last report, which is about one overlay of one disk. */
	uint8_t disk;
	uint32_t file; /* 0: there is no report */
	uint32_t rate_kib;
	uint64_t total_bytes, left_bytes;
};

enum core_merge_state {
	CORE_MERGE_NONE,
	CORE_MERGE_RUNNING,
	CORE_MERGE_WAITING,
	CORE_MERGE_CANCELLING,
	CORE_MERGE_CANCELLED,
	CORE_MERGE_FAILED,
};

/* In core_layers.balked, with the VM's last generation: the merge failed while the VM was stopped.
 */
#define CORE_BALKED_STOPPED	  (1ull << 63)
#define CORE_MERGE_CANCELLED_TEXT "merge cancelled; `vm checkpoint merge` continues the merge"

struct coder;
struct core_answer;
struct core_command;
struct core_state;
struct core_text;
struct core_vm;

enum core_merge_state core_merge_state(const struct core_state *st, const struct core_vm *vm);
const char *core_merge_state_name(enum core_merge_state state);
/* A deleted checkpoint has exactly one child. */
bool core_merge_is_due(const struct core_vm *vm);
/* The running vmm has merged some disks. Its files differ from the log's until it merges the rest.
 */
bool core_merge_is_partial(const struct core_vm *vm);
/* Whether vm->merge has the progress of an unfinished overlay. */
bool core_merge_has_progress(const struct core_vm *vm);
/* Appends one line without a newline; nothing for CORE_MERGE_NONE. */
void core_merge_explain(struct core_text *t, const struct core_state *st, const struct core_vm *vm);
/* False: there is no merge to cancel. */
bool core_merge_cancel(struct core_state *st, struct core_vm *vm);
void core_op_merge_progress(struct core_state *st, struct core_vm *vm,
			    const struct core_command *cmd, struct core_answer *ans);
void core_merge_code(struct coder *c, struct core_merge *merge);

#endif
