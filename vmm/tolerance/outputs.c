/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See outputs.h. */
#include "vmm/tolerance/outputs.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "common/track/mutant.h"

#define UNIT_BYTES 64u /* of the ring's size and of each record's */

struct record {
	vmm_output_fn *deliver; /* NULL: padding up to the ring's end */
	void *arg;
	uint64_t after; /* this entry of the journal must be done */
	uint64_t queued_ns;
	size_t len_bytes;
	uint8_t data[];
};

_Static_assert(sizeof(struct record) <= UNIT_BYTES, "padding can be one unit");

static size_t record_bytes(size_t len_bytes)
{
	return roundup(sizeof(struct record) + len_bytes, UNIT_BYTES);
}

static struct record *record_at(const struct vmm_outputs *o, uint64_t position)
{
	return (struct record *)(o->ring + position % o->ring_bytes);
}

int vmm_outputs_add(struct vmm_outputs *o, const struct vmm_journal *j,
		    const struct vmm_output *output, uint64_t now_ns)
{
	const bool frame = output->kind == VMM_OUTPUT_FRAME;
	const size_t bytes = record_bytes(output->len_bytes);
	const size_t to_end = o->ring_bytes - o->tail % o->ring_bytes;
	const size_t padding = bytes > to_end ? to_end : 0;
	struct record *r = record_at(o, o->tail + padding);

	if (o->tail - o->head + padding + bytes > (frame ? o->ring_bytes / 3 * 2 : o->ring_bytes)) {
		o->refused |= frame;
		return -EAGAIN;
	}
	if (padding)
		*record_at(o, o->tail) =
			(struct record){ .queued_ns = now_ns, .len_bytes = padding - sizeof(*r) };
	/* A backup reads the disks as soon as the agent reports the file systems frozen. */
	*r = (struct record){ .deliver = output->deliver,
			      .arg = output->arg,
			      .after = output->kind == VMM_OUTPUT_AGENT ? j->last : j->barrier,
			      .queued_ns = now_ns };
	for (const struct iovec *v = output->iov; v < output->iov + output->n_iov; v++) {
		const size_t n = MIN(v->iov_len, output->len_bytes - r->len_bytes);

		memcpy(r->data + r->len_bytes, v->iov_base, n);
		r->len_bytes += n;
	}
	o->tail += padding + record_bytes(r->len_bytes);
	return 0;
}

/* The last sixth takes what the devices and the vCPUs have already begun. */
bool vmm_outputs_congested(const struct vmm_outputs *o)
{
	return o->tail - o->head > o->ring_bytes / 6 * 5 && !CL_MUTANT(865);
}

uint64_t vmm_outputs_oldest_ns(const struct vmm_outputs *o)
{
	return o->head < o->tail ? record_at(o, o->head)->queued_ns : 0;
}

void vmm_outputs_run(struct vmm_outputs *o, const struct vmm_journal *j, uint64_t now_ns)
{
	while (o->head < (j->alone || CL_MUTANT(859) ? o->tail : o->released)) {
		const struct record *r = record_at(o, o->head);

		if ((r->after > j->done && !CL_MUTANT(850)) ||
		    (!j->host->may_act(j->host->arg) && !CL_MUTANT(1102)))
			return;
		if (r->deliver) {
			r->deliver(r->arg, r->data, r->len_bytes);
			o->delivered++;
			o->delay_ns += now_ns - r->queued_ns;
		}
		o->head += record_bytes(r->len_bytes);
	}
}
