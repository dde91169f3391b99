/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See disks.h. */
#include "tests/sim/mirror/disks.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

#define FLIGHTS_MAX 256u

static struct flight {
	struct model_disk *disk;
	struct vmm_disk_req *req;
	unsigned first, at, end;
	unsigned flushes[SECTORS]; /* a flush covers what was written before it began */
	bool fails, slow;
} flights[FLIGHTS_MAX];
static unsigned n_flights;

uint64_t model_random;

unsigned model_draw(unsigned n)
{
	model_random = model_random * 6364136223846793005ull + 1442695040888963407ull;
	return (unsigned)(model_random >> 33) % n;
}

void model_set(struct model_disk *d, unsigned sector, uint16_t value)
{
	struct sector *s = &d->sectors[sector];

	assert(s->n < HISTORY_MAX);
	s->values[s->n++] = value;
}

uint16_t model_entry(const struct model_disk *d, unsigned sector)
{
	return d->sectors[sector].values[d->sectors[sector].n - 1];
}

uint16_t model_read(const struct model_disk *d, unsigned sector)
{
	const uint16_t value = model_entry(d, sector);

	return value == ABSENT ? model_read(d->parent, sector) : value == HOLE ? 0 : value;
}

void model_flush(struct model_disk *d)
{
	for (struct sector *s = d->sectors; s < d->sectors + SECTORS; s++)
		s->stable = s->n - 1;
}

static int submit(struct vmm_disk *disk, struct vmm_disk_req *req)
{
	struct model_disk *d = (struct model_disk *)disk;
	struct flight f = { .disk = d, .req = req };

	f.fails = model_draw(1000) < d->failures;
	f.slow = !model_draw(6);
	f.first = f.at = req->offset_bytes / SECTOR;
	f.end = f.at + req->len_bytes / SECTOR;
	assert(n_flights < FLIGHTS_MAX && f.end <= SECTORS);
	d->submitted++;
	if (f.fails && !model_draw(3))
		return -ENOMEM;
	for (unsigned i = 0; i < SECTORS; i++)
		f.flushes[i] = d->sectors[i].n - 1;
	flights[n_flights++] = f;
	return 0;
}

void model_init(struct model_disk *d, uint16_t value)
{
	static const struct vmm_disk_ops ops = { .submit = submit };

	assert(!n_flights);
	*d = (struct model_disk){ .disk.ops = &ops };
	for (unsigned i = 0; i < SECTORS; i++)
		model_set(d, i, value);
}

static uint16_t *buffer_at(const struct flight *f)
{
	size_t skip = (f->at - f->first) * SECTOR;
	const struct iovec *v = f->req->iov;

	for (; skip >= v->iov_len; v++)
		skip -= v->iov_len;
	assert(v < f->req->iov + f->req->n_iov);
	return (uint16_t *)v->iov_base + skip / SECTOR;
}

static void sector_apply(struct flight *f)
{
	struct model_disk *d = f->disk;
	const enum vmm_disk_op op = f->req->op;
	const unsigned block = f->at - f->at % BLOCK, block_end = MIN(block + BLOCK, SECTORS);
	const bool frees = d->thin && f->first <= block && block_end <= f->end;

	if (op == VMM_DISK_READ) {
		*buffer_at(f) = model_read(d, f->at);
		return;
	}
	if (op != VMM_DISK_WRITE && frees) {
		model_set(d, f->at, op == VMM_DISK_FORGET ? ABSENT : HOLE);
	} else if (op == VMM_DISK_WRITE || op == VMM_DISK_ZERO) {
		for (unsigned i = block; d->fills && i < block_end; i++)
			if (model_entry(d, i) == ABSENT)
				model_set(d, i, model_read(d, i));
		model_set(d, f->at, op == VMM_DISK_WRITE ? *buffer_at(f) : 0);
	}
	if (f->req->durable)
		d->sectors[f->at].stable = d->sectors[f->at].n - 1;
}

void model_step(void)
{
	struct flight *f = n_flights ? &flights[model_draw(n_flights)] : NULL, ended;

	if (!f || f->disk->silent || (f->slow && model_draw(10)))
		return;
	if (f->at < f->end && !(f->fails && model_draw(2))) {
		sector_apply(f);
		f->at++;
		return;
	}
	for (unsigned i = 0; f->req->op == VMM_DISK_FLUSH && !f->fails && i < SECTORS; i++)
		f->disk->sectors[i].stable = MAX(f->disk->sectors[i].stable, f->flushes[i]);
	ended = *f;
	*f = flights[--n_flights];
	if (ended.req->op == VMM_DISK_FORGET && model_draw(2))
		ended.fails = false; /* an overlay that keeps a block and reports success */
	ended.req->done(ended.req, ended.fails ? -EIO : 0);
}
