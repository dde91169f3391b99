/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See world.h. */
#include "tests/sim/tolerance/world.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

struct world world;

unsigned below(unsigned n)
{
	world.random = world.random * 6364136223846793005u + 1442695040888963407u;
	return (unsigned)(world.random >> 33) % n;
}

void expect(bool holds, const char *otherwise)
{
	if (!holds && !world.violation)
		world.violation = otherwise;
}

/* Something of this step has become known outside the VM. */
static void promise(uint64_t step, const char *otherwise)
{
	for (unsigned d = 0; d < DISKS; d++)
		for (unsigned b = 0; b < BLOCKS; b++) {
			uint64_t *least = &world.promised.blocks[d][b];

			*least = MAX(*least, world.flushed[step].blocks[d][b]);
			expect(world.durable.blocks[d][b] >= *least, otherwise);
		}
}

void client_receive(void *arg, const uint8_t *data, size_t len_bytes)
{
	uint64_t step;

	memcpy(&step, data, sizeof(step));
	expect(step > world.heard, "an output is repeated or out of order");
	world.heard = step;
	promise(step, "a reply has left before the writes that it confirms were stable");
}

static int submit(struct vmm_disk *disk, struct vmm_disk_req *req)
{
	struct queued *q = &world.queue[world.queued];

	if (world.queued++ == QUEUE)
		abort();
	*q = (struct queued){ .req = req, .disk = (unsigned)(disk - world.disks) };
	memcpy(q->before, world.visible.blocks[q->disk], sizeof(q->before));
	return 0;
}

static void block_write(const struct queued *q, uint64_t block, uint64_t step)
{
	expect(step >= world.promised.blocks[q->disk][block],
	       "old data has replaced an acknowledged write");
	promise(step - 1, "a write has overtaken a flush");
	world.visible.blocks[q->disk][block] = step;
	if (q->req->durable)
		world.durable.blocks[q->disk][block] = step;
}

static void execute(const struct queued *q)
{
	const uint64_t first = q->req->offset_bytes / sizeof(uint64_t);
	uint64_t *durable = world.durable.blocks[q->disk];

	for (unsigned b = 0; q->req->op == VMM_DISK_FLUSH && b < BLOCKS; b++)
		durable[b] = MAX(durable[b], q->before[b]);
	for (unsigned i = 0; i < q->req->len_bytes / sizeof(uint64_t); i++) {
		uint64_t *data = q->req->iov->iov_base;

		if (q->req->op == VMM_DISK_WRITE)
			block_write(q, first + i, data[i]);
		else
			data[i] = below(2) ? q->before[first + i]
					   : world.visible.blocks[q->disk][first + i];
	}
}

static struct queued dequeue(void)
{
	struct queued *slot = &world.queue[below(world.queued)], q = *slot;

	*slot = world.queue[--world.queued];
	return q;
}

void disks_step(void)
{
	if (world.queued) {
		const struct queued q = dequeue();

		execute(&q);
		q.req->done(q.req, 0);
	}
}

void disks_crash(void)
{
	while (world.queued) {
		const struct queued q = dequeue();

		if (below(2))
			execute(&q);
		q.req->done(q.req, -EIO);
	}
	for (unsigned d = 0; d < DISKS; d++)
		for (unsigned b = 0; b < BLOCKS; b++)
			if (below(2))
				world.durable.blocks[d][b] = world.visible.blocks[d][b];
	world.visible = world.durable;
}

void world_init(unsigned long seed)
{
	static const struct vmm_disk_ops ops = { .submit = submit };

	memset(&world, 0, sizeof(world));
	world.random = seed * 0x9e3779b97f4a7c15u;
	for (unsigned d = 0; d < DISKS; d++)
		world.disks[d] =
			(struct vmm_disk){ .ops = &ops, .size_bytes = BLOCKS * sizeof(uint64_t) };
}
