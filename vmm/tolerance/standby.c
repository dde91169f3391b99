/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See standby.h. */
#include "vmm/tolerance/standby.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/cl_time.h"
#include "common/track/mutant.h"
#include "vmm/migration/recv.h"
#include "vmm/tolerance/delta.h"

#define AGE_MAX_NS 60000000000ull

struct commit {
	uint64_t last, stable, age_ns;
};

void vmm_standby_init(struct vmm_standby *s, const struct vmm_mig_machine *m,
		      struct vmm_journal *journal)
{
	*s = (struct vmm_standby){ .m = m, .journal = journal };
	vmm_stream_init(&s->stream);
	vmm_stream_init(&s->replies);
	vmm_buffer_init(&s->staged);
}

void vmm_standby_fini(struct vmm_standby *s)
{
	vmm_mig_state_free(&s->state);
	free(s->staged.bytes);
}

static bool write_decode(const struct vmm_section *sec, const uint8_t *payload,
			 struct vmm_journal_change *change)
{
	struct cl_reader r;
	uint32_t op, durable;

	cl_reader_init(&r, payload, sec->len_bytes);
	change->disk = sec->instance;
	change->offset_bytes = cl_read_u64(&r);
	change->len_bytes = cl_read_u64(&r);
	op = cl_read_u32(&r);
	durable = cl_read_u32(&r);
	change->op = op <= VMM_DISK_ZERO ? op : VMM_DISK_READ;
	change->durable = durable;
	return !r.bad && durable <= 1 &&
	       cl_reader_left(&r) == (op == VMM_DISK_WRITE ? change->len_bytes : 0);
}

static bool commit_decode(const struct vmm_section *sec, const uint8_t *payload, struct commit *c)
{
	struct cl_reader r;

	cl_reader_init(&r, payload, sec->len_bytes);
	c->last = cl_read_u64(&r);
	c->stable = cl_read_u64(&r);
	c->age_ns = cl_read_u64(&r);
	return cl_reader_done(&r) == 0 && sec->instance <= VMM_COMMIT_TRIM;
}

static struct vmm_mig_blob *blob_of(struct vmm_standby *s, const struct vmm_section *sec)
{
	return vmm_mig_blob_of(&s->state, &s->m->config,
			       (struct vmm_mig_piece){ sec->type, sec->instance });
}

/* ---- checking: each function returns what is wrong, or NULL ---- */

static const char *config_check(const struct vmm_standby *s, const struct vmm_section *sec,
				const uint8_t *payload)
{
	struct vmm_stream_config theirs;
	char differs[VMM_STREAM_TEXT_MAX];

	if (vmm_stream_config_decode(&theirs, payload, sec->len_bytes) < 0)
		return "configuration is malformed";
	vmm_mig_config_differs(&theirs, &s->m->config, differs, sizeof(differs));
	return differs[0] ? "checkpoint of another VM" : NULL;
}

static const char *pages_check(const struct vmm_standby *s, const struct vmm_section *sec,
			       const uint8_t *payload)
{
	struct vmm_ram_reader reader;
	struct vmm_ram_run run;

	if (sec->instance || vmm_ram_reader_init(&reader, payload, sec->len_bytes) < 0)
		return "runs of pages are malformed";
	while (vmm_ram_reader_next(&reader, &run))
		if (vmm_mig_page_of(s->m, run.gpa, run.pages) == UINT64_MAX)
			return "pages outside of the VM's memory";
	return NULL;
}

static const char *deltas_check(const struct vmm_standby *s, const struct vmm_section *sec,
				const uint8_t *payload)
{
	struct vmm_delta delta;
	struct cl_reader r;
	bool valid = !sec->instance;

	for (cl_reader_init(&r, payload, sec->len_bytes); valid && cl_reader_left(&r);)
		valid = vmm_delta_decode(&r, s->m, &delta);
	return valid ? NULL : "changes of pages are malformed";
}

/* The first checkpoint has every piece, in order. */
static const char *state_check(struct vmm_standby *s, const struct vmm_section *sec)
{
	const struct vmm_mig_piece due = vmm_mig_piece_at(&s->m->config, s->staged_pieces++);

	if (!blob_of(s, sec))
		return "unexpected section";
	if (!s->checkpoints && (sec->type != due.type || sec->instance != due.instance))
		return "some of the state is missing";
	return sec->len_bytes > VMM_MIG_STATE_MAX ? "state is too long" : NULL;
}

static const char *write_check(struct vmm_standby *s, const struct vmm_section *sec,
			       const uint8_t *payload)
{
	struct vmm_journal_change change;

	if (!write_decode(sec, payload, &change) || !vmm_journal_accepts(s->journal, &change))
		return "a disk write is malformed";
	s->staged_writes++;
	s->staged_cost += vmm_journal_cost(&change);
	return s->journal->bytes + s->staged_cost > VMM_JOURNAL_MAX_BYTES ? "too many disk writes"
									  : NULL;
}

static const char *commit_check(const struct vmm_standby *s, const struct vmm_section *sec,
				const uint8_t *payload)
{
	const struct vmm_journal *j = s->journal;
	struct commit c;

	if (!commit_decode(sec, payload, &c))
		return "COMMIT is malformed";
	if (sec->instance == VMM_COMMIT_TRIM && payload != s->staged.bytes + sizeof(*sec))
		return "a trim has other sections";
	if (!s->checkpoints && s->staged_pieces != 1 + s->m->config.cpus + s->m->config.devices)
		return "some of the state is missing";
	if (c.last != j->last + s->staged_writes || c.stable < j->stable || c.stable > j->last)
		return "totals differ from the received disk writes";
	return NULL;
}

static const char *section_check(struct vmm_standby *s, const struct vmm_section *sec,
				 const uint8_t *payload)
{
	switch (sec->type) {
	case VMM_SECTION_CONFIG:
		return config_check(s, sec, payload);
	case VMM_SECTION_RAM:
		return pages_check(s, sec, payload);
	case VMM_SECTION_DELTA:
		return deltas_check(s, sec, payload);
	case VMM_SECTION_WRITE:
		return write_check(s, sec, payload);
	case VMM_SECTION_COMMIT:
		return commit_check(s, sec, payload);
	default:
		return state_check(s, sec);
	}
}

/* ---- applying, which cannot fail halfway ---- */

static void commit_apply(struct vmm_standby *s, const struct vmm_section *sec,
			 const uint8_t *payload)
{
	struct commit c;

	(void)commit_decode(sec, payload, &c);
	vmm_journal_forget(s->journal, c.stable);
	if (sec->instance == VMM_COMMIT_TRIM)
		return;
	s->checkpoints++;
	s->state.age_ns = MIN(c.age_ns, AGE_MAX_NS);
	s->state.received_ns = cl_now_ns();
}

static void section_apply(struct vmm_standby *s, const struct vmm_section *sec,
			  const uint8_t *payload)
{
	struct vmm_journal_change change;
	struct vmm_ram_reader reader;
	struct vmm_ram_run run;
	struct vmm_delta delta;
	struct cl_reader r;

	switch (sec->type) {
	case VMM_SECTION_CONFIG:
		break;
	case VMM_SECTION_RAM:
		(void)vmm_ram_reader_init(&reader, payload, sec->len_bytes);
		while (vmm_ram_reader_next(&reader, &run))
			vmm_ram_run_store(s->m, &run, NULL);
		break;
	case VMM_SECTION_DELTA:
		cl_reader_init(&r, payload, sec->len_bytes);
		while (vmm_delta_decode(&r, s->m, &delta))
			vmm_delta_apply(s->m, &delta);
		break;
	case VMM_SECTION_WRITE:
		(void)write_decode(sec, payload, &change);
		vmm_journal_append(s->journal, &change, payload + VMM_WRITE_HEAD_BYTES);
		break;
	case VMM_SECTION_COMMIT:
		commit_apply(s, sec, payload);
		break;
	default:
		if (vmm_mig_blob_set(blob_of(s, sec), payload, sec->len_bytes) < 0)
			abort();
	}
}

static int section_stage(struct vmm_standby *s, struct vmm_link *link, struct vmm_section *sec)
{
	uint8_t head[VMM_SECTION_HEADER_BYTES], *to, *payload;
	int r = link->read(link, head, sizeof(head));

	r = r ? r : vmm_section_open(&s->stream, head, sec);
	if (r)
		return r;
	to = vmm_buffer_extend(&s->staged, sizeof(*sec) + sec->len_bytes);
	if (!to)
		return -EMSGSIZE;
	payload = mempcpy(to, sec, sizeof(*sec));
	r = link->read(link, payload, sec->len_bytes);
	r = r ? r : vmm_section_check(&s->stream, sec, payload);
	if (r)
		return r;
	s->stream.why = section_check(s, sec, payload);
	if (CL_MUTANT(853) && !s->stream.why && sec->type == VMM_SECTION_DELTA)
		section_apply(s, sec, payload);
	return s->stream.why ? -EBADMSG : 0;
}

int vmm_standby_receive(struct vmm_standby *s, struct vmm_link *link)
{
	uint8_t head[VMM_STREAM_HEADER_BYTES];
	struct vmm_section sec = { 0 };
	int r = 0;

	vmm_buffer_clear(&s->staged);
	s->staged_writes = s->staged_cost = s->staged_pieces = 0;
	if (!s->stream.begun) {
		r = link->read(link, head, sizeof(head));
		r = r ? r : vmm_stream_header_decode(&s->stream, head);
	}
	while (!r && sec.type != VMM_SECTION_COMMIT)
		r = section_stage(s, link, &sec);
	if (r) {
		(void)vmm_reply_write(link, &s->replies, VMM_REPLY_FAIL, 0,
				      r == -EBADMSG ? s->stream.why : strerror(-r));
		return r;
	}
	/* The answer may arrive although its write fails, so the message is applied in any case. */
	(void)vmm_reply_write(link, &s->replies, VMM_REPLY_ACCEPT, s->stream.chain, "");
	for (size_t at = 0; at < s->staged.len_bytes; at += sizeof(sec) + sec.len_bytes) {
		memcpy(&sec, s->staged.bytes + at, sizeof(sec));
		section_apply(s, &sec, s->staged.bytes + at + sizeof(sec));
	}
	return 0;
}
