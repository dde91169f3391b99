/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See depart.h. The vmm decides about the pause when it gets the reply to a pass. That reply is
 * held back until the disks have settled, so the pause finds little of either to send:
 *
 *   vmm    pass, READY          (reply) ... pause, last pages, END, READY      (reply) END
 *   link   MEMORY  COMMIT settle               MEMORY               COMMIT finish
 *
 * The last cut is requested after END, and so has every write that the guest has seen complete.
 */
#include "protect/sites/depart.h"

#include <endian.h>
#include <sys/socket.h>

#include "protect/engine/settle.h"
#include "common/cl_backup.h"
#include "common/cl_tcp.h"

#define VMM_MS	  60000
#define COMMIT_MS 150u /* expected for three log entries and for opening the disks */

static int out_of_reach(const struct pr_departure *d, const char *why)
{
	return pr_fail(-ETIME,
		       "the pause would exceed %lu ms; use --shutdown, or raise --max-pause: %s",
		       d->target_ms, why);
}

static int vmm_ended(void)
{
	return pr_fail(-EPIPE, "the VM's vmm has ended the transfer");
}

/* Until a cut that is requested from now on has been sent. */
static int cut_send(struct pr_departure *d)
{
	struct pr_sender *s = d->sender;
	const struct pr_sync *sync = &s->source.sync;
	const uint64_t wanted = sync->commits + 1 + sync->cutting;
	int rc = 0;

	while (rc == 0 && sync->commits < wanted) {
		/* A catch-up needs reads, which the vmm of a paused guest does not serve. */
		if (d->paused_ms && (sync->phase != PR_SYNC_STREAM || !sync->streams))
			return out_of_reach(d, "a burst of disk writes has overtaken the link");
		s->cut_due_ms = 0;
		rc = pr_sender_step(s, -1);
	}
	return rc;
}

static int cut_await(struct pr_departure *d)
{
	struct pr_sender *s = d->sender;
	int rc = cut_send(d);

	for (const uint64_t wanted = s->source.sync.commits; rc == 0 && s->acknowledged < wanted;)
		rc = pr_sender_step(s, -1);
	return rc;
}

static int say(struct pr_sender *s, json_t *message)
{
	json_decref(cl_steal_ptr(s->reply));
	return pr_link_say(s->link, CL_RECORD_MESSAGE, message);
}

/* Replication continues meanwhile. */
static int ask(struct pr_sender *s, json_t *message)
{
	int rc = say(s, message);

	while (rc == 0 && !s->reply)
		rc = pr_sender_step(s, -1);
	return rc;
}

static int disks_settle(struct pr_departure *d)
{
	struct pr_settle settle = { .target_ms = d->target_ms, .patient = d->vmm >= 0 };
	enum pr_settle_verdict verdict = PR_SETTLE_AGAIN;
	struct pr_sender *s = d->sender;
	const struct pr_sync *sync = &s->source.sync;
	uint64_t cut_bytes = sync->written_bytes, bytes = 0;

	while (verdict == PR_SETTLE_AGAIN) {
		const uint64_t since_ms = cl_now_ms(), storage_ms = d->storage_ms;
		int rc = cut_send(d);

		bytes = sync->written_bytes - cut_bytes;
		cut_bytes = sync->written_bytes;
		rc = rc < 0 ? rc : ask(s, json_pack("{s:s}", "do", "settle"));
		if (rc < 0)
			return rc;
		d->round_ms = cl_now_ms() - since_ms;
		d->storage_ms = pr_number(s->reply, "storage_ms");
		if (pr_sync_only_streams(sync))
			verdict = pr_settle_round(&settle, d->round_ms, d->storage_ms - storage_ms,
						  bytes);
	}
	if (verdict == PR_SETTLE_DONE)
		return 0;
	return out_of_reach(
		d, pr_format("the replica stays %lu ms and %lu KiB behind the guest's disk writes",
			     d->round_ms, bytes >> 10));
}

int pr_departure_prepare(struct pr_departure *d)
{
	int rc;

	d->sender->source.sync.defers_discards = true;
	rc = d->method == PR_PRECOPY ? disks_settle(d) : cut_await(d);
	return rc < 0 ? rc
		      : ask(d->sender, json_pack("{s:s s:b s:b}", "do", "prepare", "live",
						 d->method != PR_DISKS_ONLY, "precopy",
						 d->method == PR_PRECOPY));
}

/* Passes on one record of the vmm's transfer, and returns its kind. */
static int record_pass(struct pr_departure *d)
{
	static const uint64_t size = CL_RECORD_OFFSET_MAX;
	static char data[CL_BACKUP_DATA_MAX];
	const uint64_t now_ms = cl_now_ms();
	uint8_t head[CL_BACKUP_HEAD_BYTES];
	struct cl_backup_record r;

	if (recv(d->vmm, head, sizeof(head), MSG_WAITALL) != sizeof(head) ||
	    cl_backup_decode(head, &size, 1, &r) < 0 || r.kind == CL_BACKUP_ZEROS ||
	    (r.len_bytes && recv(d->vmm, data, r.len_bytes, MSG_WAITALL) != r.len_bytes))
		return vmm_ended();
	if (r.kind == CL_BACKUP_ERROR) {
		const char *text = pr_format("%.*s", (int)r.len_bytes, data);

		return r.offset_bytes ? out_of_reach(d, text) : pr_fail(-EIO, "%s", text);
	}
	if (r.kind == CL_BACKUP_END && d->method == PR_PRECOPY && !d->paused_ms)
		d->paused_ms = r.offset_bytes && r.offset_bytes < now_ms ? r.offset_bytes : now_ms;
	if (r.kind != CL_BACKUP_DATA)
		return pr_link_flush(d->sender->link) < 0 ? -EPIPE : r.kind;
	if (pr_link_send(d->sender->link, &(struct cl_record){ .kind = CL_RECORD_MEMORY,
							       .offset = r.offset_bytes,
							       .payload = data,
							       .payload_bytes = r.len_bytes }) < 0)
		return -EPIPE;
	pr_progress(r.offset_bytes, r.offset_bytes + r.left_bytes);
	return r.kind;
}

/* After `finish`, the receiver takes no more cuts. */
static int answers_await(struct pr_departure *d, uint64_t since_ms)
{
	if (cl_now_ms() - since_ms > VMM_MS)
		return pr_fail(-ETIMEDOUT, "site %s does not answer", d->sender->peer);
	return d->paused_ms ? pr_sender_listen(d->sender) : pr_sender_step(d->sender, -1);
}

/* Answers one READY of the vmm with what the other site's vmm has said. */
static int reply_pass(struct pr_departure *d)
{
	struct pr_memory_reply *reply = &d->sender->memory;
	const uint64_t since_ms = cl_now_ms();
	uint16_t len_le;
	int rc = 0;

	while (rc == 0 && !reply->len_bytes && !reply->ended)
		rc = answers_await(d, since_ms);
	if (rc < 0 || !reply->len_bytes)
		return rc < 0 ? rc : pr_fail(-EIO, "the vmm at site %s has ended", d->sender->peer);
	len_le = htole16((uint16_t)reply->len_bytes);
	/* If the vmm has given up, its next record says why. */
	if (cl_socket_send(d->vmm, &len_le, sizeof(len_le)) == 0)
		(void)cl_socket_send(d->vmm, reply->data, reply->len_bytes);
	reply->len_bytes = 0;
	return 0;
}

/* Until the guest is paused, and its memory is sent. */
static int memory_send(struct pr_departure *d)
{
	const uint64_t memory_ms = d->target_ms - MIN(d->round_ms + COMMIT_MS, d->target_ms / 2);
	struct pr_sender *s = d->sender;
	unsigned replies = 0;
	int rc;

	d->vmm = pr_vmm_stream(s->source.name, "transfer",
			       json_pack("{s:O s:b s:I}", "generation",
					 pr_get(s->source.vm, "generation"), "memory_only", 1,
					 "downtime_ms",
					 (json_int_t)(d->method == PR_PRECOPY ? memory_ms : 0)),
			       NULL);
	cl_socket_timeout_set(d->vmm, VMM_MS);
	for (rc = MIN(d->vmm, 0); rc >= 0 && rc != CL_BACKUP_END;) {
		rc = pr_sender_step(s, d->vmm);
		if (rc == 0 && poll(&(struct pollfd){ d->vmm, POLLIN, 0 }, 1, 0) > 0)
			rc = record_pass(d);
		if (rc != CL_BACKUP_READY || d->method != PR_PRECOPY)
			continue;
		rc = replies++ ? disks_settle(d) : 0; /* the first only accepts the hardware */
		rc = rc < 0 ? rc : reply_pass(d);
	}
	return MIN(rc, 0);
}

/* One round trip: the other site loads the state while it applies the last cut. */
static int precopy_finish(struct pr_departure *d)
{
	struct pr_sender *s = d->sender;
	int rc = cut_send(d);

	rc = rc < 0 ? rc : say(s, json_pack("{s:s}", "do", "finish"));
	while (rc == 0 && (rc = record_pass(d)) == CL_BACKUP_READY)
		rc = reply_pass(d);
	if (rc != CL_BACKUP_END)
		return rc < 0 ? rc : vmm_ended();
	for (rc = 0; rc == 0 && !s->reply;)
		rc = answers_await(d, d->paused_ms);
	if (rc == 0 && s->acknowledged != s->source.sync.commits)
		return pr_fail(-EBADMSG, "site %s has not acknowledged the last cut", s->peer);
	return rc;
}

int pr_departure_copy(struct pr_departure *d)
{
	int rc = d->method == PR_DISKS_ONLY ? 0 : memory_send(d);

	if (rc == 0 && d->method == PR_PRECOPY)
		return precopy_finish(d);
	rc = rc < 0 || d->method == PR_DISKS_ONLY ? rc : cut_await(d);
	return rc < 0 ? rc : pr_sender_ask(d->sender, json_pack("{s:s}", "do", "finish"));
}

int pr_departure_promise(struct pr_departure *d)
{
	if (d->vmm >= 0 && (cl_socket_send(d->vmm, &(char){ CL_BACKUP_COMMIT }, 1) < 0 ||
			    record_pass(d) != CL_BACKUP_READY))
		return pr_fail(-EIO, "the guest was paused for too long, or its vmm has ended");
	return 0;
}
