/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The primary's half of the checkpoint stream (docs/formats/migration.md#checkpoints).  One message
 * is under way at a time:
 *
 *   take or trim -> send -> await -> release
 *
 * Functions return 0, or -errno and perhaps a malloc'ed message.  A failure ends the stream.
 */
#ifndef VMM_TOLERANCE_CHECKPOINT_H
#define VMM_TOLERANCE_CHECKPOINT_H

#include "vmm/tolerance/changes.h"
#include "vmm/tolerance/outputs.h"

#define VMM_WRITE_HEAD_BYTES 24u
enum vmm_commit_kind { VMM_COMMIT_CHECKPOINT, VMM_COMMIT_TRIM };

struct vmm_checkpoint {
	struct sender sender;
	struct vmm_send_stats stats;
	struct vmm_changes changes;
	struct vmm_buffer section;
	struct vmm_journal *journal;
	struct vmm_outputs *outputs;
	uint32_t lens[1 + VMM_STREAM_CPUS_MAX + VMM_STREAM_DEVICES_MAX];
	struct vmm_mig_state previous; /* as the standby has it */
	/* Of the message under way: */
	enum vmm_commit_kind kind;
	const struct vmm_journal_entry *first; /* or NULL */
	uint64_t last, stable;
};

/* The machine's dirty log is on, and the standby has all memory from before that. */
int vmm_checkpoint_init(struct vmm_checkpoint *c, const struct vmm_mig_machine *m,
			struct vmm_link *link, size_t cache_pages, struct vmm_journal *journal,
			struct vmm_outputs *outputs);
void vmm_checkpoint_fini(struct vmm_checkpoint *c);

/* Needs dev_lock, stopped vCPUs and idle devices. */
int vmm_checkpoint_take(struct vmm_checkpoint *c, char **ret_error);
/* A message that only reports the stable writes.  Needs dev_lock. */
void vmm_checkpoint_trim(struct vmm_checkpoint *c);
/* Writes the message to the link, while the guest runs. */
int vmm_checkpoint_send(struct vmm_checkpoint *c);
int vmm_checkpoint_await(struct vmm_checkpoint *c, char **ret_error);
/* Needs dev_lock. */
void vmm_checkpoint_release(struct vmm_checkpoint *c);

#endif
