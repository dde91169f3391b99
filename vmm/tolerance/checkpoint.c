/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See checkpoint.h. */
#include "vmm/tolerance/checkpoint.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_time.h"
#include "common/track/mutant.h"
#include "vmm/migration/explain.h"
#include "vmm/migration/recv.h"

int vmm_checkpoint_init(struct vmm_checkpoint *c, const struct vmm_mig_machine *m,
			struct vmm_link *link, size_t cache_pages, struct vmm_journal *journal,
			struct vmm_outputs *outputs)
{
	int r;

	*c = (struct vmm_checkpoint){ .sender = { .m = m, .link = link, .stats = &c->stats },
				      .journal = journal,
				      .outputs = outputs };
	vmm_buffer_init(&c->section);
	r = vmm_sender_init(&c->sender);
	r = r ? r : vmm_changes_init(&c->changes, &c->sender, cache_pages);
	return r ? r : vmm_sender_head(&c->sender);
}

void vmm_checkpoint_fini(struct vmm_checkpoint *c)
{
	vmm_sender_fini(&c->sender);
	vmm_mig_state_free(&c->previous);
	vmm_changes_fini(&c->changes);
	free(c->section.bytes);
}

void vmm_checkpoint_trim(struct vmm_checkpoint *c)
{
	c->kind = VMM_COMMIT_TRIM;
	c->stable = c->journal->stable;
}

int vmm_checkpoint_take(struct vmm_checkpoint *c, char **ret_error)
{
	/* State first: saving it may write guest memory. */
	int r = vmm_sender_serialise(&c->sender, c->lens, ret_error);

	c->kind = VMM_COMMIT_CHECKPOINT;
	c->first = c->journal->unsent;
	c->last = c->journal->last;
	c->stable = c->journal->stable;
	c->journal->unsent = NULL;
	c->outputs->sent = c->outputs->tail;
	return r ? r : vmm_changes_take(&c->changes);
}

/* The payload is a head, and optionally data after it. */
static int section_add(struct vmm_checkpoint *c, unsigned type, unsigned instance,
		       struct iovec head, struct iovec data)
{
	const size_t len_bytes = head.iov_len + data.iov_len;
	uint8_t *to, *payload;

	vmm_buffer_clear(&c->section);
	to = vmm_buffer_extend(&c->section, VMM_SECTION_HEADER_BYTES + len_bytes);
	if (!to)
		return -EMSGSIZE;
	payload = to + VMM_SECTION_HEADER_BYTES;
	memcpy(payload, head.iov_base, head.iov_len);
	if (data.iov_len)
		memcpy(payload + head.iov_len, data.iov_base, data.iov_len);
	vmm_section_seal(&c->sender.stream, type, instance, payload, len_bytes, to);
	return vmm_sender_write(&c->sender, to, c->section.len_bytes);
}

/* Most devices do not change between two checkpoints, and are left out. */
static int state_add(struct vmm_checkpoint *c)
{
	const struct vmm_stream_config *config = &c->sender.m->config;
	uint8_t *from = c->sender.state;
	int r = 0;

	for (unsigned i = 0; i < 1 + config->cpus + config->devices && !r; from += c->lens[i++]) {
		const struct vmm_mig_piece piece = vmm_mig_piece_at(config, i);
		struct vmm_mig_blob *old = vmm_mig_blob_of(&c->previous, config, piece);

		if (old->data && old->len_bytes == c->lens[i] &&
		    !memcmp(old->data, from, c->lens[i]))
			continue;
		r = vmm_mig_blob_set(old, from, c->lens[i]);
		r = r ? r
		      : section_add(c, piece.type, piece.instance,
				    (struct iovec){ from, c->lens[i] }, (struct iovec){ 0 });
	}
	return r;
}

/* Needs no lock: entries do not change before their release, and the last one's link is not read.
 */
static int writes_add(struct vmm_checkpoint *c)
{
	int r = 0;

	for (const struct vmm_journal_entry *e = c->first; e && !r;
	     e = e->number < c->last ? TAILQ_NEXT(e, list) : NULL) {
		uint8_t head[VMM_WRITE_HEAD_BYTES];
		struct cl_writer w;

		cl_writer_init(&w, head, sizeof(head));
		cl_write_u64(&w, e->change.offset_bytes);
		cl_write_u64(&w, e->change.len_bytes);
		cl_write_u32(&w, e->change.op);
		cl_write_u32(&w, e->change.durable);
		r = section_add(c, VMM_SECTION_WRITE, e->change.disk,
				(struct iovec){ head, sizeof(head) },
				(struct iovec){ e->data, e->data ? e->change.len_bytes : 0 });
	}
	return r;
}

int vmm_checkpoint_send(struct vmm_checkpoint *c)
{
	const struct vmm_mig_machine *m = c->sender.m;
	uint8_t commit[3 * sizeof(uint64_t)];
	struct cl_writer w;
	int r = 0;

	if (c->kind == VMM_COMMIT_CHECKPOINT) {
		r = vmm_changes_send(&c->changes);
		r = r ? r : state_add(c);
		r = r ? r : writes_add(c);
	}
	cl_writer_init(&w, commit, sizeof(commit));
	cl_write_u64(&w, c->last);
	cl_write_u64(&w, c->stable);
	cl_write_u64(&w, cl_now_ns() - m->clock_read_ns(m->arg));
	return r ? r
		 : vmm_sender_section(&c->sender, VMM_SECTION_COMMIT, c->kind, commit,
				      sizeof(commit));
}

/* The answer repeats the chain hash, which a standby knows only when it has the complete message.
 */
int vmm_checkpoint_await(struct vmm_checkpoint *c, char **ret_error)
{
	struct vmm_stream_reply_msg reply;
	const int r = vmm_reply_read(c->sender.link, &c->sender.replies, &reply);

	if (r)
		return r;
	if (reply.code == VMM_REPLY_ACCEPT)
		return reply.load_us == c->sender.stream.chain || CL_MUTANT(860) ? 0 : -EBADMSG;
	vmm_mig_explain(ret_error, "the standby refused a checkpoint: %s", reply.text);
	return -ECONNREFUSED;
}

void vmm_checkpoint_release(struct vmm_checkpoint *c)
{
	c->journal->released = c->last;
	c->journal->trimmed = c->stable;
	c->outputs->released = c->outputs->sent;
}
