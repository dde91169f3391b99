/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copies single ranges for the mirror.
 *
 *   data     READS the source, WRITES the target
 *   zeros    DISCARDS in the target, CHECKS what the target reads now, and WRITES zeros only if
 *            necessary: a write would allocate a block of an image or of a thin LUN
 *
 * The raw target of a move gets every byte.
 */
#include "vmm/disks/mirror_int.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "common/track/record.h"

#define WINDOW_MAX (8u << 20)
#define SLOW_NS	   20000000u /* for a piece; the guest's requests wait in the same queues */

/* If the storage suddenly slows down, a guest waits for whatever is in flight. */
#define SHARED_WINDOW_MAX  (1u << 20)
#define SHARED_PIECE_BYTES (256u << 10)
#define GUEST_IDLE_NS	   200000000u

static bool guest_is_busy(const struct vmm_mirror *m)
{
	return m->guest_ns && m->now_ns < m->guest_ns + GUEST_IDLE_NS;
}

static bool is_sparse(const struct vmm_mirror *m)
{
	return m->plan.merge || m->plan.thin;
}

/* Such a target ignores a discard, but its blocks never move, so the LUN can unmap them. */
static bool is_fixed_image(const struct vmm_mirror *m)
{
	return m->plan.to->file && !m->plan.thin;
}

static uint64_t cost(const struct vmm_mirror_piece *p)
{
	return MAX(p->buffer.iov_len, VMM_MIRROR_COST_MIN);
}

static void piece_send(struct vmm_mirror *m, struct vmm_mirror_piece *p, unsigned state,
		       enum vmm_disk_op op)
{
	const struct vmm_disk_req req = { .op = op,
					  .offset_bytes = p->offset,
					  .len_bytes = p->buffer.iov_len,
					  .iov = &p->buffer,
					  .n_iov = op == VMM_DISK_READ || op == VMM_DISK_WRITE };

	p->state = state;
	vmm_mirror_send(m, &p->io, state == PIECE_READS ? m->plan.from : m->plan.to, req);
}

/* False: the piece is complete. */
static bool piece_continue(struct vmm_mirror *m, struct vmm_mirror_piece *p)
{
	const struct vmm_disk *to = m->plan.to;

	switch (p->state) {
	case PIECE_READS:
		if (!is_sparse(m) || !cl_is_zero(p->buffer.iov_base, p->buffer.iov_len))
			piece_send(m, p, PIECE_WRITES, VMM_DISK_WRITE);
		else if (m->plan.thin)
			piece_send(m, p, PIECE_DISCARDS, VMM_DISK_DISCARD);
		else
			piece_send(m, p, PIECE_CHECKS, VMM_DISK_READ);
		return true;
	case PIECE_DISCARDS:
		if ((to->ops->is_hole && to->ops->is_hole(to, p->offset, p->buffer.iov_len)) ||
		    CL_MUTANT(10))
			return false;
		piece_send(m, p, PIECE_CHECKS, VMM_DISK_READ);
		return true;
	case PIECE_CHECKS:
		if (cl_is_zero(p->buffer.iov_base, p->buffer.iov_len))
			return false;
		piece_send(m, p, PIECE_WRITES, VMM_DISK_ZERO);
		return true;
	default:
		return false;
	}
}

/* The pass keeps as much in flight as the storage completes quickly. */
static void window_adjust(struct vmm_mirror *m, const struct vmm_mirror_piece *p)
{
	if (m->now_ns - p->begin_ns < SLOW_NS) {
		m->window = MIN(m->window + VMM_MIRROR_COST_MIN / 2,
				guest_is_busy(m) ? SHARED_WINDOW_MAX : WINDOW_MAX);
	} else if (p->begin_ns >= m->slowed_ns) {
		m->window /= 2;
		m->slowed_ns = m->now_ns;
	}
}

static void piece_end(struct vmm_mirror *m, struct vmm_mirror_piece *p)
{
	const uint64_t len = p->buffer.iov_len;
	const uint64_t copied = !m->error && (p->has_data || !m->plan.merge) ? len : 0;

	if (p->request) {
		p->request->pieces--;
		m->mirror_cost -= cost(p);
	} else {
		m->pass_pieces--;
		m->pass_cost -= cost(p);
		m->data_bytes -= MIN(m->data_bytes, copied);
		window_adjust(m, p);
	}
	m->copied_bytes += copied;
	m->unflushed_bytes += len;
	m->progress_ns = m->now_ns;
	m->stalled = false;
	LIST_REMOVE(p, link);
	free(p->buffer.iov_base);
	free(p);
}

void vmm_mirror_pieces_run(struct vmm_mirror *m)
{
	for (struct vmm_mirror_piece *p = LIST_FIRST(&m->pieces), *next; p; p = next) {
		next = LIST_NEXT(p, link);
		if (p->io.busy)
			continue;
		if (p->io.res < 0 && !CL_MUTANT(11))
			vmm_mirror_fail(m, -p->io.res);
		if (m->error || ((m->ready || CL_MUTANT(12)) && !piece_continue(m, p)))
			piece_end(m, p);
	}
}

static bool piece_begin(struct vmm_mirror *m, struct vmm_mirror_request *request, uint64_t offset,
			const struct vmm_mirror_extent *e)
{
	struct vmm_mirror_piece *p = calloc(1, sizeof(*p));

	if (!p || posix_memalign(&p->buffer.iov_base, 4096, e->len_bytes)) {
		free(p);
		vmm_mirror_fail(m, ENOMEM);
		return false;
	}
	p->buffer.iov_len = e->len_bytes;
	p->request = request;
	p->offset = offset;
	p->begin_ns = m->now_ns;
	p->has_data = e->kind == VMM_MIRROR_DATA;
	LIST_INSERT_HEAD(&m->pieces, p, link);
	if (request) {
		request->pieces++;
		m->mirror_cost += cost(p);
	} else {
		m->pass_pieces++;
		m->pass_cost += cost(p);
		vmm_limit_take(&m->limit, m->now_ns, e->len_bytes);
	}
	if (p->has_data) {
		piece_send(m, p, PIECE_READS, VMM_DISK_READ);
	} else if (is_fixed_image(m)) {
		const struct vmm_disk_req unmap = { VMM_DISK_DISCARD, e->file_offset_bytes,
						    .len_bytes = e->len_bytes };

		p->state = PIECE_DISCARDS;
		vmm_mirror_send(m, &p->io, m->plan.to->file, unmap);
	} else {
		piece_send(m, p, PIECE_DISCARDS, VMM_DISK_DISCARD);
	}
	return true;
}

static bool is_being_copied(const struct vmm_mirror *m, uint64_t offset, uint64_t len)
{
	for (const struct vmm_mirror_piece *p = LIST_FIRST(&m->pieces); p; p = LIST_NEXT(p, link))
		if (offset < p->offset + p->buffer.iov_len && p->offset < offset + len)
			return !CL_MUTANT(13);
	return false;
}

/* Joins the source's extents of one kind up to piece_end. Only an absent one may be longer. */
static bool source_map(struct vmm_mirror *m, uint64_t offset, uint64_t piece_end, uint64_t end,
		       struct vmm_mirror_extent *e)
{
	struct vmm_mirror_extent next;

	if (!vmm_mirror_map(m, m->plan.from, offset, end, e))
		return false;
	if (e->kind == VMM_MIRROR_ABSENT)
		return true;
	e->len_bytes = MIN(e->len_bytes, piece_end - offset);
	while (offset + e->len_bytes < piece_end &&
	       vmm_mirror_map(m, m->plan.from, offset + e->len_bytes, piece_end, &next) &&
	       next.kind == e->kind)
		e->len_bytes += next.len_bytes;
	return true;
}

uint64_t vmm_mirror_copy(struct vmm_mirror *m, struct vmm_mirror_request *request, uint64_t offset,
			 uint64_t end)
{
	const uint64_t unit = m->plan.piece_bytes, last = MIN(offset - offset % unit + unit, end);
	const bool maps = is_sparse(m) && !(request && request->op == VMM_DISK_WRITE);
	struct vmm_mirror_extent e = { VMM_MIRROR_DATA, last - offset, 0 }, target;

	if (m->error || !m->budget || (maps && !source_map(m, offset, last, end, &e)))
		return 0;
	if (e.kind == VMM_MIRROR_ABSENT)
		return e.len_bytes;
	/* Whole blocks spare a VHDX its zeroing or copying, so only slow storage gets less. */
	if (e.kind == VMM_MIRROR_DATA && m->slowed_ns && guest_is_busy(m))
		e.len_bytes = MIN(e.len_bytes, SHARED_PIECE_BYTES);
	if (is_being_copied(m, offset, e.len_bytes))
		return 0;
	m->covered_end = MAX(m->covered_end, offset + e.len_bytes);
	if (e.kind == VMM_MIRROR_ZERO) {
		if (!vmm_mirror_map(m, m->plan.to, offset, offset + e.len_bytes, &target))
			return 0;
		if (target.kind == VMM_MIRROR_ZERO) {
			m->copied_bytes += m->plan.merge ? 0 : target.len_bytes;
			return target.len_bytes;
		}
		if (is_fixed_image(m))
			e = (struct vmm_mirror_extent){ e.kind, target.len_bytes,
							target.file_offset_bytes };
	}
	return piece_begin(m, request, offset, &e) ? e.len_bytes : 0;
}
