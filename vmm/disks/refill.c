/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See refill.h. The worker parses backups, so its messages are not trusted. */
#include "vmm/disks/refill.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "common/track/mutant.h"

#define NO_BLOCK UINT64_MAX

struct vmm_refill_waiter {
	TAILQ_ENTRY(vmm_refill_waiter) link;
	struct vmm_disk *disk;
	struct vmm_disk_req *req;
	uint64_t block_offset; /* of the absent block that the request waits for, or NO_BLOCK */
	int res;	       /* that block cannot be had */
};

void vmm_refill_init(struct vmm_refill *r, const struct vmm_refill_host *host, uint32_t block_bytes)
{
	*r = (struct vmm_refill){ .host = host, .block_bytes = block_bytes };
	TAILQ_INIT(&r->waiters);
}

void vmm_refill_free(struct vmm_refill *r)
{
	for (struct vmm_refill_waiter *w = TAILQ_FIRST(&r->waiters), *next; w; w = next) {
		next = TAILQ_NEXT(w, link);
		free(w);
	}
	TAILQ_INIT(&r->waiters);
}

void vmm_refill_connect(struct vmm_refill *r, bool connected)
{
	r->connected = connected;
	r->received_bytes = r->output_bytes = 0;
	if (!CL_MUTANT(805))
		r->n_wants = 0;
}

static size_t message_bytes(const struct vmm_refill *r)
{
	const bool has_block =
		r->received_bytes >= CL_REFILL_HEAD && r->message.kind == CL_REFILL_DATA;

	return CL_REFILL_HEAD + (has_block ? r->message.len_bytes : 0);
}

static bool has_message(const struct vmm_refill *r)
{
	return r->received_bytes == message_bytes(r);
}

/* A store of an earlier connection may still use the buffer. */
bool vmm_refill_receives(const struct vmm_refill *r)
{
	return r->connected && !has_message(r) && (!r->storing || CL_MUTANT(808));
}

static bool output_add(struct vmm_refill *r, const struct cl_refill *m)
{
	if (r->output_bytes + CL_REFILL_HEAD > sizeof(r->output))
		return false;
	cl_refill_encode(m, r->output + r->output_bytes);
	r->output_bytes += CL_REFILL_HEAD;
	return true;
}

/* Advances *at, which begins a block, to the first block in that state, or to `end`. */
static int block_find(struct vmm_refill *r, struct vmm_disk *disk, bool absent, uint64_t *at,
		      uint64_t end)
{
	for (; *at < end; *at = MIN(*at + r->block_bytes, end)) {
		const int rc = r->host->is_absent(r, disk, *at);

		if (rc < 0 || rc == absent)
			return MIN(rc, 0);
	}
	return 0;
}

/* ---- the guest's requests ---- */

/* 0: the request may reach the disk; -EINPROGRESS: not yet. */
static int request_check(struct vmm_refill *r, struct vmm_refill_waiter *w)
{
	const struct vmm_disk_req *req = w->req;
	const uint64_t end = req->offset_bytes + req->len_bytes;
	uint64_t at = req->offset_bytes - req->offset_bytes % r->block_bytes;
	int rc;

	w->block_offset = NO_BLOCK;
	/* A store waits for the drops in flight, so new ones must not keep it waiting. */
	if (req->op >= VMM_DISK_DISCARD && (has_message(r) || r->storing) && !CL_MUTANT(802))
		return -EINPROGRESS;
	if (req->op == VMM_DISK_FLUSH || req->op == VMM_DISK_DISCARD || !req->len_bytes)
		return 0;
	rc = block_find(r, w->disk, true, &at, end);
	if (rc < 0 || at == end || (CL_MUTANT(809) && at > req->offset_bytes))
		return rc;
	w->block_offset = at;
	return -EINPROGRESS;
}

int vmm_refill_submit(struct vmm_refill *r, struct vmm_disk *disk, struct vmm_disk_req *req)
{
	struct vmm_refill_waiter waiter = { .disk = disk, .req = req }, *w;
	const int rc = request_check(r, &waiter);

	if (rc != -EINPROGRESS)
		return rc < 0 ? rc : r->host->submit(disk, req);
	w = malloc(sizeof(*w));
	if (!w)
		return -ENOMEM;
	*w = waiter;
	TAILQ_INSERT_TAIL(&r->waiters, w, link);
	return 1;
}

static void block_want(struct vmm_refill *r, const struct vmm_refill_waiter *w)
{
	const struct cl_refill want = { .kind = CL_REFILL_WANT,
					.key = r->host->key_of(r, w->disk),
					.offset_bytes = w->block_offset };

	for (unsigned i = 0; i < r->n_wants; i++)
		if (r->wants[i].key == want.key && r->wants[i].offset_bytes == want.offset_bytes)
			return;
	if (want.key && r->n_wants < VMM_REFILL_WANTS && output_add(r, &want))
		r->wants[r->n_wants++] = want;
}

static void waiters_run(struct vmm_refill *r)
{
	for (struct vmm_refill_waiter *w = TAILQ_FIRST(&r->waiters), *next; w; w = next) {
		int rc = w->res ? w->res : request_check(r, w);

		next = TAILQ_NEXT(w, link);
		if (rc == -EINPROGRESS) {
			if (r->connected && w->block_offset != NO_BLOCK)
				block_want(r, w);
			continue;
		}
		TAILQ_REMOVE(&r->waiters, w, link);
		r->progress++;
		rc = rc < 0 ? rc : r->host->submit(w->disk, w->req);
		if (rc < 0)
			r->host->fail(w->disk, w->req, rc);
		free(w);
	}
}

/* By the request's range, because a zeroing that waits for the message names no block. */
static void waiters_fail(struct vmm_refill *r, struct vmm_disk *disk, uint64_t offset, uint64_t end)
{
	for (struct vmm_refill_waiter *w = TAILQ_FIRST(&r->waiters); w; w = TAILQ_NEXT(w, link)) {
		const uint64_t first = w->req->offset_bytes;
		const uint64_t until = MIN(end, first + w->req->len_bytes);
		uint64_t at = MAX(offset, first - first % r->block_bytes);

		if (w->disk == disk && w->req->op != VMM_DISK_DISCARD &&
		    block_find(r, disk, true, &at, until) == 0 && at < until)
			w->res = -EIO;
	}
}

/* ---- the worker's messages ---- */

static bool head_is_valid(const struct vmm_refill *r)
{
	const struct cl_refill *m = &r->message;
	const uint64_t blocks_max = m->kind == CL_REFILL_DATA ? 1 : CL_REFILL_BLOCKS_MAX;

	return m->kind >= CL_REFILL_DATA && m->kind <= CL_REFILL_QUERY && m->key &&
	       m->offset_bytes <= INT64_MAX && m->offset_bytes % r->block_bytes == 0 &&
	       m->len_bytes && m->len_bytes <= blocks_max * r->block_bytes;
}

static int message_receive(struct vmm_refill *r)
{
	while (vmm_refill_receives(r)) {
		const size_t have = r->received_bytes;
		uint8_t *to =
			have < CL_REFILL_HEAD ? r->head + have : r->block + (have - CL_REFILL_HEAD);
		const long count = r->host->receive(r, to, message_bytes(r) - have);

		if (count <= 0)
			return (int)count;
		r->received_bytes += (size_t)count;
		if (r->received_bytes != CL_REFILL_HEAD)
			continue;
		r->message = cl_refill_decode(r->head);
		r->done_bytes = 0;
		if (!head_is_valid(r))
			return -EBADMSG;
	}
	return 0;
}

/* After a failure the blocks stay absent, and the worker's next query finds them. */
static void on_stored(struct vmm_disk_req *req, int res)
{
	struct vmm_refill *r = (struct vmm_refill *)req;

	if (res < 0)
		waiters_fail(r, r->storing, req->offset_bytes, req->offset_bytes + req->len_bytes);
	r->storing->background--;
	r->storing = NULL;
}

static int store_begin(struct vmm_refill *r, struct vmm_disk *disk, uint64_t offset, uint64_t end)
{
	const bool data = r->message.kind == CL_REFILL_DATA;
	int rc;

	r->store_iov = (struct iovec){ r->block, end - offset };
	/* An image turns the whole blocks of a discard into zeros. */
	r->store = (struct vmm_disk_req){ .op = data ? VMM_DISK_WRITE : VMM_DISK_DISCARD,
					  .offset_bytes = offset,
					  .len_bytes = end - offset,
					  .iov = &r->store_iov,
					  .n_iov = data,
					  .done = on_stored };
	rc = r->host->submit(disk, &r->store);
	if (rc < 0)
		return rc;
	r->done_bytes = end - r->message.offset_bytes;
	r->storing = disk;
	disk->background++; /* a pause waits for the store */
	return -EINPROGRESS;
}

/* Stores the next run of absent blocks. 0: the range has none left. */
static int range_store(struct vmm_refill *r, struct vmm_disk *disk, uint64_t end)
{
	uint64_t at = r->message.offset_bytes + r->done_bytes, run_end;
	int rc;

	if (r->host->is_dropping(disk) && !CL_MUTANT(801))
		return -EINPROGRESS;
	rc = CL_MUTANT(800) ? 0 : block_find(r, disk, true, &at, end);
	if (rc < 0 || at == end)
		return rc;
	run_end = MIN(at + r->block_bytes, end);
	(void)block_find(r, disk, false, &run_end, end); /* an unknown block ends the run, too */
	return store_begin(r, disk, at, run_end);
}

static int query_answer(struct vmm_refill *r, struct vmm_disk *disk, uint64_t end)
{
	struct cl_refill answer = { .kind = CL_REFILL_ABSENT,
				    .key = r->message.key,
				    .offset_bytes = disk ? r->message.offset_bytes : end };
	const int rc = block_find(r, disk, true, &answer.offset_bytes, end);

	return rc < 0 || output_add(r, &answer) ? rc : -EINPROGRESS;
}

static void wants_remove(struct vmm_refill *r, uint64_t end)
{
	for (unsigned i = r->n_wants; i--;)
		if (r->wants[i].key == r->message.key &&
		    r->wants[i].offset_bytes >= r->message.offset_bytes &&
		    r->wants[i].offset_bytes < end)
			r->wants[i] = r->wants[--r->n_wants];
}

/* A key without a disk is valid: an earlier vmm may have completed that disk. */
static int message_run(struct vmm_refill *r)
{
	const struct cl_refill *m = &r->message;
	struct vmm_disk *disk = r->host->disk_of(r, m->key);
	const uint64_t end = m->offset_bytes + m->len_bytes;
	int rc = 0;

	if (disk && end != disk->size_bytes && (end > disk->size_bytes || end % r->block_bytes))
		return -EBADMSG;
	if (m->kind == CL_REFILL_QUERY)
		rc = query_answer(r, disk, end);
	else if (disk && m->kind == CL_REFILL_DAMAGED)
		waiters_fail(r, disk, m->offset_bytes, end);
	else if (disk)
		rc = range_store(r, disk, end);
	if (rc < 0)
		return rc == -EINPROGRESS ? 0 : rc;
	if (m->kind != CL_REFILL_QUERY)
		wants_remove(r, end);
	r->received_bytes = 0;
	return 0;
}

static int output_send(struct vmm_refill *r)
{
	const long count = r->output_bytes ? r->host->send(r, r->output, r->output_bytes) : 0;

	if (count < 0)
		return (int)count;
	r->output_bytes -= (size_t)count;
	memmove(r->output, r->output + count, r->output_bytes);
	return 0;
}

/* One message in each run, so that the waiting drops go between two messages. */
int vmm_refill_run(struct vmm_refill *r, enum vmm_refill_mode mode)
{
	const bool frozen = mode == VMM_REFILL_FROZEN && !CL_MUTANT(803);
	const bool needed =
		mode == VMM_REFILL_RUNNING || !TAILQ_EMPTY(&r->waiters) || CL_MUTANT(804);
	int rc = output_send(r);

	rc = rc < 0 ? rc : message_receive(r);
	if (rc == 0 && !frozen && needed && has_message(r) && !r->storing)
		rc = message_run(r);
	if (rc < 0)
		vmm_refill_connect(r, false);
	if (!frozen)
		waiters_run(r);
	return rc;
}
