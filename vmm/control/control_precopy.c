/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See control_precopy.h. Unlike a migration within a cluster, the guest may resume here after the
 * stream's end: the other site runs its copy only after this vmm's promise (control_transfer.c).
 */
#include "vmm/control/control_precopy.h"

#include <endian.h>
#include <errno.h>
#include <poll.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "common/cl_cleanup.h"
#include "common/cl_time.h"
#include "vmm/error.h"
#include "vmm/migration/migrant_kvm.h"
#include "vmm/migration/precopy.h"

#define LOOK_MS	   20
#define SAMPLES	   3u
#define MEASURE_US 5000000u /* of sending, before the link's rate counts */
#define MARGIN	   2u	    /* the busy pages may compress better than those sent so far */

struct relay {
	struct vmm_link link; /* first */
	struct vmm_outbound *b;
	struct vmm_send_stats stats;
	uint64_t minimum_bytes; /* that the pause must carry, however the guest is throttled */
	uint64_t sending_us;
	size_t reply_bytes; /* of the reader's last answer, still in the socket */
};

/* What the guest writes in the CPU time that full throttling leaves it during one pause target. */
static int minimum_measure(struct relay *t, const struct vmm_mig_machine *m)
{
	const uint64_t run_us =
		t->b->c->job.send.downtime_us * (100 - VMM_PRECOPY_THROTTLE_MAX) / 100;
	const size_t words = vmm_mig_words(m->pages);
	uint64_t *dirty = calloc(words, sizeof(*dirty));
	uint64_t since_us = cl_now_ns() / 1000;
	int r = dirty ? m->log_start(m->arg) : -ENOMEM;

	t->minimum_bytes = UINT64_MAX;
	for (unsigned i = 0; r == 0 && i < SAMPLES; i++) {
		uint64_t now_us, pages;

		(void)poll(NULL, 0, (int)(run_us / 1000 + 1));
		memset(dirty, 0, words * sizeof(*dirty));
		r = m->log_fetch(m->arg, dirty);
		now_us = cl_now_ns() / 1000;
		pages = vmm_mig_count(dirty, m->pages) * run_us / (now_us - since_us + 1);
		t->minimum_bytes = MIN(t->minimum_bytes, pages * VMM_STREAM_PAGE_BYTES);
		since_us = now_us;
		r = r ? r : m->log_clear(m->arg, 0, m->pages, dirty);
		r = r ? r : vmm_outbound_look(t->b);
	}
	m->log_stop(m->arg);
	free(dirty);
	return r;
}

static int too_busy(struct relay *t, uint64_t bytes, uint64_t bytes_per_s)
{
	t->b->exhausted = true;
	return vmm_error(
		&t->b->error, ETIME,
		"even throttled, the guest leaves %llu KiB of memory for the pause, at %llu KiB/s",
		(unsigned long long)(bytes >> 10), (unsigned long long)(bytes_per_s >> 10));
}

/* The first pass may take hours, so a hopeless one ends after seconds. */
static int forecast_check(struct relay *t)
{
	const uint64_t bytes_per_s = t->link.written_bytes * 1000 / (t->sending_us / 1000 + 1);

	if (t->stats.round || t->sending_us < MEASURE_US ||
	    t->minimum_bytes <= MARGIN * bytes_per_s * t->b->c->job.send.downtime_us / 1000000)
		return 0;
	return too_busy(t, t->minimum_bytes, bytes_per_s);
}

static int stream_write(struct vmm_link *link, const void *buf, size_t len_bytes)
{
	struct relay *t = (struct relay *)link;
	const uint64_t since_ns = cl_now_ns();
	struct cl_backup_record record = { .kind = CL_BACKUP_DATA };
	int r = vmm_outbound_look(t->b);

	for (size_t at = 0; r == 0 && at < len_bytes; at += record.len_bytes) {
		record.len_bytes = (uint32_t)MIN(len_bytes - at, CL_BACKUP_DATA_MAX);
		record.offset_bytes = link->written_bytes;
		t->b->left_bytes = t->stats.remaining_bytes;
		r = vmm_outbound_record(t->b, record, (const uint8_t *)buf + at);
		link->written_bytes += record.len_bytes;
	}
	t->sending_us += (cl_now_ns() - since_ns) / 1000;
	return r ? r : forecast_check(t);
}

static int bytes_take(struct vmm_outbound *b, uint8_t *data, size_t len_bytes)
{
	int r = 0;

	while (len_bytes && (r = vmm_outbound_look(b)) == 0) {
		ssize_t n;

		if (poll(&(struct pollfd){ .fd = b->fd, .events = POLLIN }, 1, LOOK_MS) <= 0)
			continue;
		n = recv(b->fd, data, len_bytes, MSG_DONTWAIT);
		if (n <= 0)
			return vmm_error(&b->error, EPIPE, "the failover's worker has ended");
		data += n;
		len_bytes -= (size_t)n;
	}
	return r;
}

static int stream_read(struct vmm_link *link, void *buf, size_t len_bytes)
{
	struct relay *t = (struct relay *)link;
	int r = 0;

	for (size_t at = 0, n; r == 0 && at < len_bytes; at += n) {
		if (!t->reply_bytes) {
			uint16_t len_le = 0;

			r = vmm_outbound_record(
				t->b, (struct cl_backup_record){ .kind = CL_BACKUP_READY }, NULL);
			r = r ? r : bytes_take(t->b, (uint8_t *)&len_le, sizeof(len_le));
			t->reply_bytes = le16toh(len_le);
		}
		n = MIN(len_bytes - at, t->reply_bytes);
		t->reply_bytes -= n;
		r = r ? r : bytes_take(t->b, (uint8_t *)buf + at, n);
	}
	return r;
}

static void progress(void *arg, const struct vmm_send_stats *s)
{
	vmm_progress_show(((struct relay *)arg)->b->c, s->round + 1u, s->sent_bytes,
			  s->remaining_bytes);
}

static bool may_continue(void *arg)
{
	struct vmm_outbound *b = ((struct relay *)arg)->b;

	if (!b->held_ms)
		b->held_ms = cl_now_ms();
	return vmm_outbound_look(b) == 0;
}

/* After a failure, the read of the destination's reply fails too. */
static void switched(void *arg, const struct vmm_send_stats *s)
{
	(void)vmm_outbound_record(
		((struct relay *)arg)->b,
		(struct cl_backup_record){ .kind = CL_BACKUP_END,
					   .offset_bytes = s->paused_ns / 1000000 },
		NULL);
}

int vmm_transfer_precopy(struct vmm_outbound *b)
{
	const struct vmm_mig_machine *m = vmm_migrant_port(b->c->migrant);
	struct relay t = { .link = { .write = stream_write, .read = stream_read, .fd = -1 },
			   .b = b };
	const struct vmm_send_hooks hooks = { .arg = &t,
					      .progress = progress,
					      .may_switch = may_continue,
					      .may_end = may_continue,
					      .switched = switched,
					      .cancel = &b->c->cancel };
	CL_CLEANUP_FREE char *error = NULL;
	enum vmm_send_result result;
	const int r = minimum_measure(&t, m);

	if (r < 0)
		return b->error ? r : vmm_error(&b->error, -r, "the dirty log: %s", strerror(-r));
	result = vmm_send_live(m, &t.link, &b->c->job.send, &hooks, &t.stats, &error);
	vmm_progress_show(b->c, 0, 0, 0);
	/* Surplus bytes of the other site must not pass for the reader's COMMIT. */
	if (result == VMM_SEND_READY && !t.reply_bytes)
		return 0;
	if (result != VMM_SEND_FAILED) {
		m->resume(m->arg);
		m->log_stop(m->arg);
	}
	if (b->error)
		return -EIO;
	if (t.stats.exhausted)
		return too_busy(&t, t.stats.remaining_bytes, t.stats.bandwidth_bps);
	return vmm_error(&b->error, EIO, "%s",
			 error ? error : "malformed reply from the destination");
}
