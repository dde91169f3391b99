/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One pass over guest memory: in batches, in blocks, or as lists for the tunnel.  For send.c and
 * checkpoints. */
#ifndef VMM_MIGRATION_SEND_PAGES_H
#define VMM_MIGRATION_SEND_PAGES_H

#include "vmm/migration/loan.h"
#include "vmm/migration/outline.h"
#include "vmm/migration/precopy.h"
#include "vmm/migration/send.h"

struct sender {
	const struct vmm_mig_machine *m;
	struct vmm_link *link;
	const struct vmm_send_params *params;
	const struct vmm_send_hooks *hooks;
	const atomic_bool *cancel;
	struct vmm_send_stats *stats;
	struct vmm_stream stream, replies;
	bool answers; /* the destination says when it has all of a pass */
	bool blocks;  /* VMM_RAM_BLOCK is in use */
	bool peer_lends;
	struct vmm_loan loan;
	struct vmm_page_list list; /* for the tunnel, not yet submitted */
	struct vmm_precopy plan;
	uint64_t pass_pages;	     /* data pages before this pass */
	uint64_t sample_ns;	     /* when the first pass began; 0: no sample is due */
	uint64_t *sampled;	     /* dirty pages that the sample took from the log, or NULL */
	struct vmm_outline *outline; /* or NULL */
	uint8_t *storage;	     /* a section's header, then a batch */
	struct vmm_ram_batch batch;
	uint64_t *dirty;
	uint8_t *state; /* pieces of state, one after the other */
	uint8_t *state_out;
	size_t state_cap;
	uint64_t pace_ns; /* when the next batch may go */
	uint64_t told_ns; /* last progress */
};

int vmm_sender_write(struct sender *s, const void *buf, size_t len_bytes);
/* Header and payload in one write; payload is at most 4096 bytes. */
int vmm_sender_section(struct sender *s, unsigned type, unsigned instance, const void *payload,
		       size_t len_bytes);
void vmm_sender_progress(struct sender *s, bool always);
/* What is dirty and has to be copied; a hole goes as a few bytes, and a guest that frees memory
 * makes new ones all the time. */
uint64_t vmm_sender_pending_bytes(const struct sender *s, const uint64_t *dirty);
/* After a pass.  The log does not repeat what the sample has fetched. */
int vmm_sender_dirty_fetch(struct sender *s);
/* Sends every page set in s->dirty and clears the bits. */
int vmm_sender_pages(struct sender *s, bool logged);
/* Adds one page to the batch, which a flush sends.  data is NULL for zeros. */
int vmm_sender_page(struct sender *s, uint64_t page, uint64_t gpa, const void *data);
int vmm_sender_flush(struct sender *s);

/* send.c.  The caller has set m, link and stats. */
int vmm_sender_init(struct sender *s);
void vmm_sender_fini(struct sender *s);
/* The stream's header and CONFIG. */
int vmm_sender_head(struct sender *s);
/* Saves all pieces into s->state, and their lengths into lens. */
int vmm_sender_serialise(struct sender *s, uint32_t *lens, char **ret_error);
int vmm_reply_read(struct vmm_link *link, struct vmm_stream *peer,
		   struct vmm_stream_reply_msg *msg);

#endif
