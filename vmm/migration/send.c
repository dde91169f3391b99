/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends a machine: pre-copy in passes while it runs and the switch-over, to a peer or to a file.
 *
 *   connect ─ CONFIG ─> ACCEPT ─ pass 0: all pages that may hold something
 *     ─ pass n: what was written meanwhile, until the estimate meets the target (precopy.h)
 *     ─ pause ─ dirty pages ─ state is serialised ─ pages that this dirtied ─ state ─ END ─> READY
 *
 * Until END is given to the link every failure ends with the guest running
 * here: without END the destination can never be ready.  From the moment END is
 * written, even if the write fails, the destination may be ready, so the guest
 * stays paused until the cluster has decided.  No timeout changes that.
 */
#include "vmm/migration/send.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/cl_cleanup.h"
#include "common/cl_time.h"
#include "vmm/migration/send_pages.h"
#include "vmm/migration/throttle.h"
#include "vmm/migration/explain.h"

#define RTT_US_MAX 100000u
#define FIXED_US_MIN	   5000u  /* scheduling and the peer's bookkeeping */
#define SAVE_PASSES	   4u
#define SAVE_REST_PAGES	   512u /* what is not worth another pass */
#define REFUSAL_MS	   200

int vmm_sender_init(struct sender *s)
{
	const struct vmm_stream_config *c = &s->m->config;

	vmm_stream_init(&s->stream);
	vmm_stream_init(&s->replies);
	s->storage = malloc(VMM_SECTION_HEADER_BYTES + VMM_STREAM_RAM_HEAD_BYTES +
			    (size_t)VMM_STREAM_BATCH_PAGES * VMM_STREAM_PAGE_BYTES);
	s->dirty = calloc(vmm_mig_words(s->m->pages), sizeof(*s->dirty));
	s->state_cap = (size_t)(1 + c->cpus + c->devices) *
			       (VMM_MIG_STATE_MAX + VMM_SECTION_HEADER_BYTES) + 4096;
	s->state = malloc(s->state_cap);
	s->state_out = malloc(s->state_cap);
	if (!s->storage || !s->dirty || !s->state || !s->state_out)
		return -ENOMEM;
	vmm_ram_batch_init(&s->batch, s->storage + VMM_SECTION_HEADER_BYTES);
	return 0;
}

void vmm_sender_fini(struct sender *s)
{
	vmm_loan_close(&s->loan);
	free(s->sampled);
	free(s->storage);
	free(s->dirty);
	free(s->state);
	free(s->state_out);
}

int vmm_sender_head(struct sender *s)
{
	uint8_t head[VMM_STREAM_HEADER_BYTES], config[512];
	long n = vmm_stream_config_encode(&s->m->config, config, sizeof(config));
	int r;

	if (n < 0)
		return (int)n;
	vmm_stream_header_encode(&s->stream, head);
	r = vmm_sender_write(s, head, sizeof(head));
	return r ? r : vmm_sender_section(s, VMM_SECTION_CONFIG, 0, config, (size_t)n);
}

/*
 * All state into s->state, one piece after the other, lens[] in order VM, vCPUs, devices.
 */
int vmm_sender_serialise(struct sender *s, uint32_t *lens, char **ret_error)
{
	const struct vmm_stream_config *c = &s->m->config;
	struct cl_writer w;
	unsigned n = 0;

	s->stats->state_bytes = 0;
	for (unsigned i = 0; i < 1 + c->cpus + c->devices; i++) {
		const struct vmm_mig_piece piece = vmm_mig_piece_at(c, i);
		long len;
		int r;

		cl_writer_init(&w, s->state + s->stats->state_bytes, VMM_MIG_STATE_MAX);
		r = s->m->save(s->m->arg, piece.type, piece.instance, &w, ret_error);
		len = r ? r : cl_writer_done(&w);
		if (len < 0) {
			vmm_mig_explain(ret_error, "state of %s %u: %s", vmm_section_type_name(piece.type), piece.instance,
				strerror((int)-len));
			return (int)len;
		}
		lens[n++] = (uint32_t)len;
		s->stats->state_bytes += (uint64_t)len;
	}
	return 0;
}

/* State and END in one write, so that the last of it is one burst. */
static int send_state(struct sender *s, const uint32_t *lens)
{
	const struct vmm_stream_config *c = &s->m->config;
	const uint8_t *from = s->state;
	uint8_t *to = s->state_out, end_buf[128];
	struct vmm_stream_end end = {
		.data_pages = s->stats->data_pages,
		.zero_pages = s->stats->zero_pages,
		.vcpus = c->cpus,
		.devices = c->devices,
	};
	long n;

	for (unsigned i = 0; i < 1 + c->cpus + c->devices; i++) {
		const struct vmm_mig_piece piece = vmm_mig_piece_at(c, i);

		vmm_section_seal(&s->stream, piece.type, piece.instance, from, lens[i], to);
		memcpy(to + VMM_SECTION_HEADER_BYTES, from, lens[i]);
		to += VMM_SECTION_HEADER_BYTES + lens[i];
		from += lens[i];
	}
	if (s->params && s->params->verify)
		end.ram_hash = vmm_mig_ram_hash(s->m);
	end.sections = s->stream.seq;
	end.realtime_ns = cl_clock_ns(CLOCK_REALTIME);
	end.age_ns = cl_now_ns() - s->m->clock_read_ns(s->m->arg);
	n = vmm_stream_end_encode(&end, end_buf, sizeof(end_buf));
	if (n < 0)
		return (int)n;
	vmm_section_seal(&s->stream, VMM_SECTION_END, 0, end_buf, (size_t)n, to);
	memcpy(to + VMM_SECTION_HEADER_BYTES, end_buf, (size_t)n);
	to += VMM_SECTION_HEADER_BYTES + n;
	return vmm_sender_write(s, s->state_out, (size_t)(to - s->state_out));
}

/* One REPLY; the peer's stream starts with its own header. */
int vmm_reply_read(struct vmm_link *link, struct vmm_stream *peer, struct vmm_stream_reply_msg *msg)
{
	uint8_t head[VMM_STREAM_HEADER_BYTES], sh[VMM_SECTION_HEADER_BYTES];
	uint8_t payload[VMM_STREAM_TEXT_MAX + 32];
	struct vmm_section sec;
	int r;

	if (!peer->begun) {
		r = link->read(link, head, sizeof(head));
		r = r ? r : vmm_stream_header_decode(peer, head);
		if (r)
			return r;
	}
	r = link->read(link, sh, sizeof(sh));
	r = r ? r : vmm_section_open(peer, sh, &sec);
	if (r)
		return r;
	if (sec.type != VMM_SECTION_REPLY || sec.len_bytes > sizeof(payload))
		return -EBADMSG;
	r = link->read(link, payload, sec.len_bytes);
	r = r ? r : vmm_section_check(peer, &sec, payload);
	return r ? r : vmm_stream_reply_decode(msg, payload, sec.len_bytes);
}

static int accept_read(struct sender *s, char **ret_error)
{
	struct vmm_stream_reply_msg msg = { 0 };
	int r = vmm_reply_read(s->link, &s->replies, &msg);

	if (!r && msg.code != VMM_REPLY_ACCEPT) {
		vmm_mig_explain(ret_error, "refused by the destination: %s", msg.text);
		r = -ECONNREFUSED;
	}
	s->answers = msg.load_us & VMM_ROUND_ANSWERED;
	s->blocks |= s->params && s->params->intact && msg.load_us & VMM_RAM_BLOCK;
	s->peer_lends = msg.load_us & VMM_RAM_LENT;
	return r;
}

/* A pass ends when it has arrived: what is still in the buffers on the way would be sent while the guest is paused. */
static int pass_end(struct sender *s, char **ret_error)
{
	int r = vmm_sender_section(s, VMM_SECTION_ROUND, s->answers ? VMM_ROUND_ANSWERED : 0, NULL, 0);

	return r || !s->answers ? r : accept_read(s, ret_error);
}

/* Measures, by a dry run, what saving the state costs at the switch-over. */
static int dry_run(struct sender *s, uint32_t *lens, uint64_t *ret_us, char **ret_error)
{
	uint64_t start = cl_now_ns(), took_us;
	int r = s->m->pause(s->m->arg, ret_error);

	if (r)
		return r;
	s->stats->pause_us = (cl_now_ns() - start) / 1000;
	r = vmm_sender_serialise(s, lens, ret_error);
	s->m->resume(s->m->arg);
	took_us = (cl_now_ns() - start) / 1000;
	/* The best of all runs: what disturbed one of them need not disturb the real one. */
	if (!*ret_us || took_us < *ret_us)
		*ret_us = took_us;
	s->stats->state_us = took_us - s->stats->pause_us;
	return r;
}

static int precopy(struct sender *s, uint32_t *lens, uint64_t rtt_us, struct vmm_throttle *t,
		   char **ret_error)
{
	struct vmm_precopy *p = &s->plan;
	enum vmm_precopy_verdict verdict = VMM_PRECOPY_AGAIN;
	const struct vmm_mig_machine *m = s->m;
	int r = m->allocated(m->arg, s->dirty);

	*p = (struct vmm_precopy){
		.downtime_us = s->params->downtime_us,
		.downtime_max_us = s->params->downtime_max_us,
		.commit_us = s->params->commit_us,
		.rounds_max = s->params->rounds_max ? s->params->rounds_max :
						      VMM_PRECOPY_ROUNDS_DEFAULT,
		.switch_anyway = s->params->switch_anyway,
		.no_throttle = s->params->no_throttle,
	};
	s->sample_ns = cl_now_ns();
	while (!r && verdict == VMM_PRECOPY_AGAIN) {
		uint64_t start = cl_now_ns(), sent, us;

		r = vmm_sender_pages(s, true);
		us = (cl_now_ns() - start) / 1000; /* without the wait for the answer: a short pass would measure latency */
		r = r ? r : pass_end(s, ret_error);
		if (r)
			break;
		sent = (s->stats->data_pages - s->pass_pages) * VMM_STREAM_PAGE_BYTES;
		s->pass_pages = s->stats->data_pages;
		if (p->round == 0 || p->state_bound) {
			r = dry_run(s, lens, &p->state_us, ret_error);
			/* The peer loads about as long as we serialise. */
			p->fixed_us = FIXED_US_MIN + rtt_us + p->state_us;
		}
		r = r ? r : vmm_sender_dirty_fetch(s);
		if (r)
			break;
		verdict = vmm_precopy_round(p, sent, us, vmm_sender_pending_bytes(s, s->dirty));
		s->stats->round = p->round;
		s->stats->remaining_bytes = p->pending_bytes;
		s->stats->est_downtime_us = p->est_downtime_us;
		s->stats->throttle_pct = p->throttle_pct;
		vmm_throttle_set(t, p->throttle_pct);
		vmm_sender_progress(s, true);
		if (atomic_load(s->cancel))
			r = -ECANCELED;
	}
	if ((!r || r == -ETIME) && p->exhausted) {
		s->stats->exhausted = true;
		vmm_mig_explain(ret_error,
			"the migration does not converge: after %u passes %llu KiB are still "
			"dirty, the guest writes %llu KiB/s, the link carries %llu KiB/s; "
			"expected downtime %llu ms, allowed %llu ms",
			p->round, (unsigned long long)(p->pending_bytes >> 10),
			(unsigned long long)(p->dirty_bps >> 10),
			(unsigned long long)(p->bandwidth_bps >> 10),
			(unsigned long long)(p->est_downtime_us / 1000),
			(unsigned long long)(p->downtime_us / 1000));
		r = -ETIME;
	}
	return r;
}

/* The guest is paused: the rest of memory and its state, up to but not including END's burst. */
static int final_copy(struct sender *s, uint32_t *lens, char **ret_error)
{
	const struct vmm_mig_machine *m = s->m;
	uint64_t pages = s->stats->data_pages + s->stats->zero_pages, begin = cl_now_ns(), start;
	int r = m->log_fetch(m->arg, s->dirty);

	r = r ? r : vmm_sender_pages(s, true);
	if (r)
		return r;
	start = cl_now_ns();
	r = vmm_sender_serialise(s, lens, ret_error);
	s->stats->state_us = (cl_now_ns() - start) / 1000;
	/* Serialising may have written guest memory. */
	r = r ? r : m->log_fetch(m->arg, s->dirty);
	r = r ? r : vmm_sender_pages(s, true);
	s->stats->final_us = (cl_now_ns() - begin) / 1000 - s->stats->state_us;
	s->stats->final_pages = s->stats->data_pages + s->stats->zero_pages - pages;
	return r;
}

/* CONFIG to the destination, ACCEPT from it; and how long that took. */
static int greet(struct sender *s, uint64_t *ret_rtt_us, char **ret_error)
{
	uint64_t start = cl_now_ns();
	int r = vmm_sender_head(s);

	if (!r && s->params && s->link->is_socket && s->m->lendable)
		r = vmm_loan_open(&s->loan, s->link->fd);
	r = r ? r : accept_read(s, ret_error);
	*ret_rtt_us = (cl_now_ns() - start) / 1000;
	/* The destination answers only after preparing its disks, which is not part of the downtime. */
	if (*ret_rtt_us > RTT_US_MAX)
		*ret_rtt_us = RTT_US_MAX;
	if (!r && s->peer_lends)
		vmm_loan_begin(&s->loan, s->m->readonly_fd);
	return r;
}

static const char *failure_text(int r)
{
	return r == -EPIPE     ? "the destination closed the connection" :
	       r == -ETIMEDOUT ? "the destination does not accept data" :
	       r == -ECANCELED ? "cancelled" :
	       r == -EBADMSG   ? "malformed reply from the destination" :
				 strerror(-r);
}

enum vmm_send_result vmm_send_live(const struct vmm_mig_machine *m, struct vmm_link *link,
				   const struct vmm_send_params *params,
				   const struct vmm_send_hooks *hooks, struct vmm_send_stats *stats,
				   char **ret_error)
{
	struct sender s = { .m = m,
			    .link = link,
			    .params = params,
			    .hooks = hooks,
			    .cancel = hooks->cancel,
			    .stats = stats };
	struct vmm_throttle t;
	CL_CLEANUP_FREE uint32_t *lens = NULL;
	enum vmm_send_result result = VMM_SEND_FAILED;
	struct vmm_stream_reply_msg msg = { 0 };
	uint64_t start = cl_now_ns(), rtt_us = 0;
	bool logging = false, paused = false;
	int r = vmm_sender_init(&s);

	vmm_throttle_init(&t, m);
	lens = calloc(1 + m->config.cpus + m->config.devices, sizeof(*lens));
	if (!r && !lens)
		r = -ENOMEM;
	r = r ? r : greet(&s, &rtt_us, ret_error);
	if (!r) {
		r = m->log_start(m->arg);
		logging = !r;
	}
	r = r ? r : precopy(&s, lens, rtt_us, &t, ret_error);
	if (!r && !hooks->may_switch(hooks->arg))
		r = -ECANCELED;
	vmm_throttle_end(&t);
	if (r)
		goto out;
	stats->paused_ns = cl_now_ns();
	r = m->pause(m->arg, ret_error);
	if (r)
		goto out;
	paused = true;
	stats->pause_us = (cl_now_ns() - stats->paused_ns) / 1000;
	r = final_copy(&s, lens, ret_error);
	if (!r && !hooks->may_end(hooks->arg))
		r = -ECANCELED;
	if (r)
		goto out;
	result = VMM_SEND_UNKNOWN;
	r = send_state(&s, lens);
	if (r)
		goto out;
	stats->sent_ns = cl_now_ns();
	stats->total_us = (stats->sent_ns - start) / 1000;
	hooks->switched(hooks->arg, stats);
	r = vmm_reply_read(link, &s.replies, &msg);
	if (r)
		goto out;
	if (msg.code == VMM_REPLY_READY) {
		stats->ready_ns = cl_now_ns();
		stats->peer_load_us = msg.load_us;
		result = VMM_SEND_READY;
	} else {
		vmm_mig_explain(ret_error, "the destination failed after the switch-over: %s", msg.text);
	}
out:
	vmm_throttle_end(&t);
	/* A cancel closes the link, which is what the last call saw. */
	if (r && result == VMM_SEND_FAILED && !paused && atomic_load(hooks->cancel)) {
		free(*ret_error);
		*ret_error = NULL;
		r = -ECANCELED;
	}
	if (result == VMM_SEND_FAILED) {
		if (paused)
			m->resume(m->arg);
		stats->paused_ns = 0;
		if (logging)
			m->log_stop(m->arg);
		/* A destination that has rejected a frame says why. */
		if (r == -EPIPE && s.loan.active && poll(&(struct pollfd){ .fd = link->fd, .events = POLLIN }, 1, REFUSAL_MS) == 1)
			(void)accept_read(&s, ret_error);
	}
	if (r)
		vmm_mig_explain(ret_error, "%s", s.loan.why ? s.loan.why : failure_text(r));
	stats->total_us = (cl_now_ns() - start) / 1000;
	vmm_throttle_fini(&t);
	vmm_sender_fini(&s);
	return result;
}

int vmm_send_in_place(const struct vmm_mig_machine *m, struct vmm_link *link, const struct vmm_send_hooks *hooks, char **ret_error)
{
	struct vmm_send_stats stats = { 0 };
	struct sender s = { .m = m, .link = link, .stats = &stats };
	CL_CLEANUP_FREE uint32_t *lens = calloc(1 + m->config.cpus + m->config.devices, sizeof(*lens));
	struct vmm_stream_reply_msg msg = { 0 };
	uint64_t rtt_us;
	bool paused;
	int r = lens ? vmm_sender_init(&s) : -ENOMEM;

	r = r ? r : greet(&s, &rtt_us, ret_error);
	if (!r && !hooks->may_switch(hooks->arg))
		r = -ECANCELED;
	r = r ? r : m->pause(m->arg, ret_error);
	paused = !r;
	r = r ? r : vmm_sender_serialise(&s, lens, ret_error);
	r = r ? r : m->unshared(m->arg, s.dirty);
	r = r ? r : vmm_sender_pages(&s, false);
	r = r ? r : send_state(&s, lens);
	r = r ? r : vmm_reply_read(link, &s.replies, &msg);
	if (!r && msg.code != VMM_REPLY_READY) {
		vmm_mig_explain(ret_error, "the new vmm cannot load the state: %s", msg.text);
		r = -ECONNREFUSED;
	}
	if (r)
		vmm_mig_explain(ret_error, "%s", r == -ETIMEDOUT ? "the new vmm does not answer" : r == -EPIPE ? "the new vmm exited" : failure_text(r));
	if (r && paused)
		m->resume(m->arg);
	vmm_sender_fini(&s);
	return r;
}

/*
 * Passes over memory while the guest runs, so that little is left for its pause.  They end when little is left, when one
 * did not halve what the one before left, or after SAVE_PASSES: the file is at most about twice as long as memory.
 */
static int save_passes(struct sender *s)
{
	const struct vmm_mig_machine *m = s->m;
	uint64_t left = UINT64_MAX, before;
	int r = m->allocated(m->arg, s->dirty);

	do {
		before = left;
		r = r ? r : vmm_sender_pages(s, true);
		r = r ? r : m->log_fetch(m->arg, s->dirty);
		r = r ? r : vmm_sender_section(s, VMM_SECTION_ROUND, 0, NULL, 0);
		s->stats->round++;
		left = vmm_sender_pending_bytes(s, s->dirty) / VMM_STREAM_PAGE_BYTES;
		s->stats->remaining_bytes = left * VMM_STREAM_PAGE_BYTES;
		vmm_sender_progress(s, true);
	} while (!r && s->stats->round < SAVE_PASSES && left > SAVE_REST_PAGES && left < before / 2);
	return r;
}

int vmm_send_save(const struct vmm_mig_machine *m, struct vmm_link *link, bool runs, bool outlined,
		  const struct vmm_send_hooks *hooks, struct vmm_send_stats *stats, char **ret_error)
{
	struct vmm_outline outline = { 0 };
	struct sender s = { .m = m, .link = link, .hooks = hooks, .cancel = hooks ? hooks->cancel : NULL, .stats = stats,
			    .outline = outlined ? &outline : NULL };
	CL_CLEANUP_FREE uint32_t *lens =
		calloc(1 + m->config.cpus + m->config.devices, sizeof(*lens));
	uint64_t start = cl_now_ns();
	bool logging = false, paused = false;
	int r = vmm_sender_init(&s);

	if (!r && !lens)
		r = -ENOMEM;
	r = r ? r : vmm_sender_head(&s);
	if (!r && runs) {
		r = m->log_start(m->arg);
		logging = !r;
		r = r ? r : save_passes(&s);
	}
	stats->paused_ns = cl_now_ns();
	if (!r && runs) {
		r = m->pause(m->arg, ret_error);
		paused = !r;
		stats->pause_us = (cl_now_ns() - stats->paused_ns) / 1000;
		r = r ? r : final_copy(&s, lens, ret_error);
	} else if (!r) {
		/* State first: serialising may write guest memory, which is read after it. */
		r = vmm_sender_serialise(&s, lens, ret_error);
		r = r ? r : m->allocated(m->arg, s.dirty);
		r = r ? r : vmm_sender_pages(&s, false);
	}
	r = r ? r : send_state(&s, lens);
	if (!r && outlined)
		r = vmm_outline_write(&outline, link);
	vmm_outline_fini(&outline);
	stats->sent_ns = cl_now_ns();
	stats->total_us = (stats->sent_ns - start) / 1000;
	if (r)
		vmm_mig_explain(ret_error, "%s", strerror(-r));
	if (logging)
		m->log_stop(m->arg);
	if (r && paused)
		m->resume(m->arg);
	vmm_sender_fini(&s);
	return r;
}
