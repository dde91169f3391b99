/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See world.h. */
#include "tests/sim/refill/world.h"

#include <errno.h>
#include <sys/param.h>

#include "vmm/disks/refill.h"

#define BLOCK	   4ul
#define BLOCKS	   8ul
#define SIZE	   (BLOCKS * BLOCK - 1)
#define KEY	   1u
#define DEPTH	   4u /* of the guest's queue */
#define STEPS	   200u
#define CALM_STEPS 5000u
#define UNKNOWN	   (-1)

struct content {
	bool absent[BLOCKS];
	uint8_t data[SIZE];
};

struct request {
	struct vmm_disk_req req; /* first */
	struct iovec iov;
	uint8_t data[SIZE];
	bool busy;
};

struct pipe {
	uint8_t bytes[512];
	size_t len;
};

static struct {
	uint64_t random;
	const char *violation;
	bool hostile;

	struct vmm_refill refill;
	enum vmm_refill_mode mode;
	uint8_t buffer[BLOCK];
	struct pipe to_vmm, to_worker;

	struct vmm_disk disk;
	struct content live, stable;
	struct flight {
		struct vmm_disk_req *req;
		bool applied;
	} flights[DEPTH + 1];
	unsigned n_flights;

	uint8_t backup[SIZE];
	uint64_t damaged_block; /* BLOCKS: none */
	bool repaired;

	struct request requests[DEPTH];
	unsigned busy;
	int expected[SIZE];
} w;

struct refill_counts refill_counts;

static uint64_t draw(uint64_t below)
{
	w.random = w.random * 6364136223846793005ull + 1442695040888963407ull;
	return (w.random >> 33) % below;
}

static void need(bool condition, const char *otherwise)
{
	if (!condition && !w.violation)
		w.violation = otherwise;
}

static uint64_t end_of(const struct vmm_disk_req *req)
{
	return req->offset_bytes + req->len_bytes;
}

static bool covers_block(const struct vmm_disk_req *req, uint64_t at)
{
	return req->offset_bytes <= at / BLOCK * BLOCK &&
	       end_of(req) >= MIN(at / BLOCK * BLOCK + BLOCK, SIZE);
}

static size_t pipe_put(struct pipe *p, const void *data, size_t len)
{
	len = MIN(len, sizeof(p->bytes) - p->len);
	memcpy(p->bytes + p->len, data, len);
	p->len += len;
	return len;
}

static size_t pipe_take(struct pipe *p, void *data, size_t len)
{
	len = MIN(len, p->len);
	memcpy(data, p->bytes, len);
	p->len -= len;
	memmove(p->bytes, p->bytes + len, p->len);
	return len;
}

/* ---- the disk ---- */

static int disk_submit(struct vmm_disk *disk, struct vmm_disk_req *req)
{
	need(w.mode != VMM_REFILL_FROZEN, "I/O begins without a lease");
	need(w.mode != VMM_REFILL_QUIET || w.busy, "a store begins after the VM has become idle");
	need(end_of(req) <= SIZE && w.n_flights <= DEPTH, "an invalid or second store");
	if (w.violation)
		return -EIO;
	refill_counts.stores += req == &w.refill.store;
	w.flights[w.n_flights++] = (struct flight){ req, false };
	return 0;
}

static void disk_apply(const struct vmm_disk_req *req)
{
	uint8_t *data = req->iov->iov_base;

	if (req->op == VMM_DISK_FLUSH)
		w.stable = w.live;
	for (uint64_t at = req->offset_bytes; at < end_of(req); at++, data++) {
		if (req->op == VMM_DISK_DISCARD && !covers_block(req, at))
			continue;
		need(!w.live.absent[at / BLOCK] ||
			     (req->op != VMM_DISK_READ && covers_block(req, at)),
		     "a request reaches an absent block");
		w.live.absent[at / BLOCK] = false;
		if (req->op == VMM_DISK_READ)
			*data = w.live.data[at];
		else
			w.live.data[at] = req->op == VMM_DISK_WRITE ? *data : 0;
	}
}

static void disk_step(void)
{
	struct flight *f = w.n_flights ? &w.flights[draw(w.n_flights)] : NULL;
	struct vmm_disk_req *req = f ? f->req : NULL;

	if (f && !f->applied) {
		disk_apply(req);
		f->applied = true;
	} else if (f) {
		*f = w.flights[--w.n_flights];
		req->done(req, 0);
	}
}

/* ---- the host ---- */

static struct vmm_disk *disk_of(struct vmm_refill *r, uint32_t key)
{
	return key == KEY ? &w.disk : NULL;
}

static uint32_t key_of(struct vmm_refill *r, const struct vmm_disk *disk)
{
	return KEY;
}

static int is_absent(struct vmm_refill *r, struct vmm_disk *disk, uint64_t offset)
{
	need(offset < SIZE && offset % BLOCK == 0, "a lookup outside the disk");
	return w.violation || !draw(20) ? -EINPROGRESS : w.live.absent[offset / BLOCK];
}

static bool is_dropping(const struct vmm_disk *disk)
{
	for (unsigned i = 0; i < w.n_flights; i++)
		if (w.flights[i].req->op >= VMM_DISK_DISCARD)
			return true;
	return false;
}

static void request_fail(struct vmm_disk *disk, struct vmm_disk_req *req, int res)
{
	req->done(req, res);
}

static long link_receive(struct vmm_refill *r, void *data, size_t cap_bytes)
{
	return (long)pipe_take(&w.to_vmm, data, draw(4) ? cap_bytes : draw(cap_bytes));
}

static long link_send(struct vmm_refill *r, const void *data, size_t len_bytes)
{
	return (long)pipe_put(&w.to_worker, data, draw(4) ? len_bytes : draw(len_bytes));
}

static const struct vmm_refill_host host = { disk_of,	  key_of,	is_absent,    is_dropping,
					     disk_submit, request_fail, link_receive, link_send };

/* ---- the guest ---- */

static void on_request(struct vmm_disk_req *req, int res)
{
	struct request *q = (struct request *)req;

	need(res == 0 || w.hostile ||
		     (req->offset_bytes / BLOCK <= w.damaged_block &&
		      w.damaged_block * BLOCK < end_of(req)),
	     "an I/O error without damage");
	for (uint64_t at = req->offset_bytes; res == 0 && at < end_of(req); at++) {
		const uint8_t byte = q->data[at - req->offset_bytes];

		if (req->op == VMM_DISK_READ)
			need(w.expected[at] == UNKNOWN || w.expected[at] == byte,
			     "the guest reads wrong data");
		if (req->op != VMM_DISK_DISCARD || covers_block(req, at))
			w.expected[at] = req->op <= VMM_DISK_WRITE ? byte : 0;
	}
	q->busy = false;
	w.busy--;
}

/* Requests in flight never overlap, so each read has one correct result. */
static void guest_step(void)
{
	struct request *q = &w.requests[draw(DEPTH)];
	const enum vmm_disk_op op = (enum vmm_disk_op)draw(VMM_DISK_ZERO + 1);
	const uint64_t offset = draw(SIZE), wanted = 1 + draw(3 * BLOCK);
	const uint64_t len = op == VMM_DISK_FLUSH ? 0 : MIN(wanted, SIZE - offset);

	for (const struct request *other = w.requests; other < w.requests + DEPTH; other++)
		if (other->busy && (other == q || (other->req.offset_bytes < offset + len &&
						   offset < end_of(&other->req))))
			return;
	*q = (struct request){ .req = { op, offset, &q->iov, 1, len, .done = on_request },
			       .iov = { q->data, len },
			       .busy = true };
	memset(q->data, (int)(SIZE + 1 + draw(200)), len);
	w.busy++;
	refill_counts.requests++;
	need(vmm_refill_submit(&w.refill, &w.disk, &q->req) >= 0, "a request is refused");
}

/* ---- the worker ---- */

static void block_send(uint64_t offset)
{
	struct cl_refill m = { w.backup[offset] ? CL_REFILL_DATA : CL_REFILL_ZERO, KEY, offset,
			       BLOCK };
	uint8_t head[CL_REFILL_HEAD];

	if (offset / BLOCK == w.damaged_block && !w.repaired)
		m.kind = CL_REFILL_DAMAGED;
	while (m.kind == CL_REFILL_ZERO && offset + m.len_bytes < SIZE &&
	       !w.backup[offset + m.len_bytes])
		m.len_bytes += BLOCK;
	m.len_bytes = MIN(m.len_bytes, SIZE - offset);
	cl_refill_encode(&m, head);
	pipe_put(&w.to_vmm, head, sizeof(head));
	pipe_put(&w.to_vmm, w.backup + offset, m.kind == CL_REFILL_DATA ? m.len_bytes : 0);
}

/* True: the vmm has answered that no block is absent. */
static bool worker_step(bool copies)
{
	uint8_t head[CL_REFILL_HEAD];

	if (w.to_vmm.len > sizeof(head))
		return false;
	if (w.to_worker.len >= sizeof(head)) {
		pipe_take(&w.to_worker, head, sizeof(head));
		if (cl_refill_decode(head).offset_bytes == SIZE)
			return true;
		block_send(cl_refill_decode(head).offset_bytes);
	} else if (copies && draw(4)) {
		block_send(draw(BLOCKS) * BLOCK);
	} else if (copies) {
		cl_refill_encode(&(struct cl_refill){ CL_REFILL_QUERY, KEY, 0, SIZE }, head);
		pipe_put(&w.to_vmm, head, sizeof(head));
	}
	return false;
}

static void reconnect(void)
{
	w.to_vmm.len = w.to_worker.len = 0;
	vmm_refill_connect(&w.refill, true);
	refill_counts.connections++;
}

/* ---- the run ---- */

/* A block is as at the last flush, or newer; tests/sim/images checks that of the real format. */
static void vmm_restart(void)
{
	for (uint64_t at = 0; at < SIZE; at += BLOCK) {
		if (draw(2))
			continue;
		w.stable.absent[at / BLOCK] = w.live.absent[at / BLOCK];
		memcpy(w.stable.data + at, w.live.data + at, MIN(BLOCK, SIZE - at));
	}
	w.live = w.stable;
	for (uint64_t at = 0; at < SIZE; at++)
		w.expected[at] = !w.live.absent[at / BLOCK] ? w.live.data[at]
				 : w.hostile		    ? UNKNOWN
							    : w.backup[at];
	memset(w.requests, 0, sizeof(w.requests));
	w.busy = w.n_flights = 0;
	w.disk = (struct vmm_disk){ .size_bytes = SIZE };
	w.mode = VMM_REFILL_RUNNING;
	vmm_refill_free(&w.refill);
	vmm_refill_init(&w.refill, &host, BLOCK);
	w.refill.block = w.buffer;
	reconnect();
}

static void world_new(unsigned long seed, bool hostile)
{
	memset(&w, 0, sizeof(w));
	w.random = seed * 0x9e3779b97f4a7c15ull;
	w.hostile = hostile;
	w.damaged_block = draw(3) ? BLOCKS : draw(BLOCKS);
	for (uint64_t at = 0, has_data = 0; at < SIZE; at++) {
		has_data = at % BLOCK ? has_data : draw(3);
		w.backup[at] = has_data ? (uint8_t)(at + 1) : 0;
		w.live.absent[at / BLOCK] = w.stable.absent[at / BLOCK] = true;
	}
	vmm_restart();
}

static void vmm_step(void)
{
	if (!draw(2))
		disk_step();
	if (vmm_refill_run(&w.refill, w.mode) == 0)
		return;
	need(w.hostile, "a valid message is refused");
	vmm_refill_connect(&w.refill, true);
}

static void disturb(void)
{
	if (!draw(20))
		reconnect();
	if (!draw(10))
		w.mode = draw(2) ? VMM_REFILL_RUNNING : (enum vmm_refill_mode)draw(2);
	if (!draw(150)) {
		vmm_restart();
		refill_counts.crashes++;
	}
	if (w.mode == VMM_REFILL_RUNNING && !draw(3))
		guest_step();
}

const char *refill_world_run(unsigned long seed)
{
	unsigned steps;

	world_new(seed, false);
	for (steps = (unsigned)draw(STEPS); steps && !w.violation; steps--) {
		disturb();
		(void)worker_step(!draw(1 + seed % 8));
		vmm_step();
	}
	/* A pause must end without the help of the background copy. */
	w.mode = VMM_REFILL_QUIET;
	for (steps = 0; w.busy && steps < CALM_STEPS; steps++) {
		(void)worker_step(false);
		vmm_step();
	}
	need(!w.busy, "a request of the guest waits for ever");
	w.mode = VMM_REFILL_RUNNING;
	w.repaired = true;
	for (steps = 0; steps < CALM_STEPS && !worker_step(true); steps++)
		vmm_step();
	for (uint64_t at = 0; at < SIZE; at++)
		need(!w.live.absent[at / BLOCK] && w.live.data[at] == w.expected[at],
		     "the complete disk has wrong data");
	vmm_refill_free(&w.refill);
	return w.violation;
}

const char *refill_world_feed(unsigned long seed, const uint8_t *data, size_t len_bytes)
{
	world_new(seed, true);
	for (size_t steps = 0, at = 0; steps < STEPS && !w.violation; steps++) {
		at += pipe_put(&w.to_vmm, data + at, MIN(len_bytes - at, CL_REFILL_HEAD / 2));
		guest_step();
		vmm_step();
	}
	vmm_refill_free(&w.refill);
	return w.violation;
}
