/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The job of a move to another cluster: sends the disks while the guest writes, and the saved VM as one more disk
 * (docs/formats/vm-transfer.md).  A planned site failover sends only memory, if possible by control_precopy.c.
 *
 * Who may run the guest after its last pause:
 *   before COMMIT   this vmm, by itself, when the reader goes away or takes too long.  The copy is worthless then.
 *   after COMMIT    this vmm only if the reader says ABORT.  Otherwise it ends, and the log knows whether the VM has left.
 */
#include "vmm/control/control_outbound.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"
#include "vmm/control/control_precopy.h"
#include "vmm/disks/copier.h"
#include "vmm/error.h"
#include "vmm/migration/migrant_kvm.h"
#include "vmm/vmm.h"

#define LOOK_MS	    20
#define HOLD_MAX_MS 60000u
#define LOG_MAX_MS  150000u /* for the log's word, after COMMIT */

struct transfer {
	struct vmm_link link; /* first */
	struct vmm_outbound b;
	struct vmm_send_stats stats;
	uint8_t *piece; /* whole ones, because the reader writes them to a volume */
	uint32_t piece_bytes;
	uint64_t offset_bytes;
};

static int piece_send(struct transfer *t)
{
	const struct cl_backup_record record = { .kind = CL_BACKUP_DATA, .disk = (uint8_t)t->b.n, .len_bytes = t->piece_bytes,
						 .offset_bytes = t->offset_bytes };
	int r;

	if (t->stats.paused_ns && !t->b.held_ms)
		t->b.held_ms = cl_now_ms();
	r = vmm_outbound_look(&t->b);
	t->b.left_bytes += t->stats.remaining_bytes;
	if (r == 0 && t->piece_bytes)
		r = vmm_outbound_record(&t->b, record, t->piece);
	t->offset_bytes += t->piece_bytes;
	t->piece_bytes = 0;
	return r ? r : vmm_outbound_step(&t->b, false);
}

static int memory_write(struct vmm_link *link, const void *buf, size_t len_bytes)
{
	struct transfer *t = (struct transfer *)link;
	int r = 0;

	for (size_t at = 0, n; at < len_bytes && r == 0; at += n) {
		n = CL_BACKUP_DATA_MAX - t->piece_bytes < len_bytes - at ? CL_BACKUP_DATA_MAX - t->piece_bytes : len_bytes - at;
		memcpy(t->piece + t->piece_bytes, (const uint8_t *)buf + at, n);
		t->piece_bytes += (uint32_t)n;
		link->written_bytes += n;
		if (t->piece_bytes == CL_BACKUP_DATA_MAX)
			r = piece_send(t);
	}
	return r;
}

static int disks_send(struct vmm_outbound *b, const bool *until)
{
	int r;

	while ((r = vmm_outbound_look(b)) == 0 && !*until && (r = vmm_outbound_step(b, true)) == 0)
		;
	return r;
}

/* The reader's next byte; 0: none yet; -EPIPE: it has gone. */
static int word_take(const struct vmm_outbound *b)
{
	struct pollfd p = { .fd = b->fd, .events = POLLIN };
	uint8_t word;

	if (poll(&p, 1, LOOK_MS) <= 0)
		return 0;
	return recv(b->fd, &word, 1, MSG_DONTWAIT) == 1 && word ? word : -EPIPE;
}

/* The guest is paused, and its memory is sent.  0: the reader has said COMMIT. */
static int rest_send(struct transfer *t)
{
	struct vmm_outbound *b = &t->b;
	int r = piece_send(t), word = 0;

	for (unsigned i = 0; i < b->n; i++)
		vmm_copier_finish(b->copiers[i]);
	r = r ? r : disks_send(b, &b->same);
	r = r ? r : vmm_outbound_record(b, (struct cl_backup_record){ .kind = CL_BACKUP_END }, NULL);
	while (r == 0 && (word = word_take(b)) == 0)
		r = vmm_outbound_look(b);
	return r || word == CL_BACKUP_COMMIT ? r : vmm_error(&b->error, EPIPE, "the transfer client disconnected");
}

static bool quits(struct vmm_control *c)
{
	bool quit;

	pthread_mutex_lock(&c->lock);
	quit = c->outcome == OUTCOME_QUIT;
	pthread_mutex_unlock(&c->lock);
	return quit;
}

/* True: the reader knows that the log has refused. */
static bool aborted(struct vmm_outbound *b)
{
	uint64_t end_ms = cl_now_ms() + LOG_MAX_MS;
	int word = vmm_outbound_record(b, (struct cl_backup_record){ .kind = CL_BACKUP_READY }, NULL);

	if (word)
		return true; /* it has not heard the promise, so it asks the log nothing */
	while (!word && !quits(b->c) && cl_now_ms() < end_ms)
		word = word_take(b);
	return word == CL_BACKUP_ABORT;
}

static void room_await(const struct vmm_outbound *b)
{
	for (unsigned ms = 0; ms < HOLD_MAX_MS && !atomic_load(&b->c->cancel); ms += LOOK_MS)
		if (poll(&(struct pollfd){ .fd = b->fd, .events = POLLOUT }, 1, LOOK_MS) != 0)
			return;
}

bool vmm_job_transfer(struct vmm_control *c)
{
	CL_CLEANUP_FREE uint8_t *piece = malloc(CL_BACKUP_DATA_MAX);
	CL_CLEANUP_FREE char *error = NULL;
	struct transfer t = { .link.write = memory_write, .piece = piece };
	const struct vmm_mig_machine *port = vmm_migrant_port(c->migrant);
	const bool precopy = c->job.send.downtime_us != 0;
	bool paused, stays = true;
	int r = vmm_outbound_begin(&t.b, c, HOLD_MAX_MS);

	r = r ? r : !piece ? -ENOMEM : disks_send(&t.b, &t.b.near);
	r = r ? r : precopy ? vmm_transfer_precopy(&t.b) : vmm_send_save(port, &t.link, true, true, NULL, &t.stats, &error);
	paused = r == 0;
	r = r ? r : rest_send(&t);
	if (r == 0)
		stays = aborted(&t.b);
	if (stays && !t.b.error)
		(void)vmm_error(&t.b.error, ECANCELED, "%s", error ? error : r ? strerror(-r) : "the VM stays in this cluster");
	if (stays)
		cl_notice("VM %s: transfer to another cluster failed: %s", c->vm->config->name, t.b.error ? t.b.error : "out of memory");
	if (t.b.exhausted) /* the link is slow, so the stream may be too full for the explanation */
		room_await(&t.b);
	vmm_outbound_end(&t.b);
	if (stays && paused)
		vmm_migrant_resume(c->migrant);
	if (stays && paused && precopy)
		port->log_stop(port->arg);
	return stays || quits(c);
}
