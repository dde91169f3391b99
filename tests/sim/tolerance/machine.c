/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See machine.h. */
#include "tests/sim/tolerance/machine.h"

#include <string.h>

static int log_fetch(void *arg, uint64_t *bitmap)
{
	struct toy *toy = arg;

	*bitmap |= toy->dirty;
	toy->dirty = 0;
	return 0;
}

static int log_clear(void *arg, uint64_t first, uint64_t count, const uint64_t *bitmap)
{
	return 0;
}

static int save(void *arg, unsigned type, unsigned instance, struct cl_writer *w, char **ret_error)
{
	cl_write_u64(w, type == VMM_SECTION_VCPU ? ((struct toy *)arg)->steps : 0);
	return 0;
}

static uint64_t clock_read_ns(void *arg)
{
	return 0;
}

void toy_init(struct toy *toy)
{
	memset(toy, 0, sizeof(*toy));
	toy->port = (struct vmm_mig_machine){
		.arg = toy,
		.config = { .name = "toy",
			    .memory_bytes = sizeof(toy->ram),
			    .cpus = 1,
			    .devices = 1 },
		.regions = { { 0, 0, TOY_PAGES, (uint8_t *)toy->ram } },
		.n_regions = 1,
		.pages = TOY_PAGES,
		.log_fetch = log_fetch,
		.log_clear = log_clear,
		.save = save,
		.clock_read_ns = clock_read_ns,
	};
}

void toy_step(struct toy *toy, unsigned page)
{
	toy->steps++;
	toy->ram[page][0]++;
	toy->dirty |= 1u << page;
}

bool toy_load(struct toy *toy, const struct vmm_mig_state *state)
{
	struct cl_reader r;
	uint64_t sum = 0;

	cl_reader_init(&r, state->vcpus[0].data, state->vcpus[0].len_bytes);
	toy->steps = cl_read_u64(&r);
	for (unsigned page = 0; page < TOY_PAGES; page++)
		sum += toy->ram[page][0];
	return sum == toy->steps;
}

static int link_read(struct vmm_link *link, void *buf, size_t len_bytes)
{
	struct vmm_link *in = &((struct toy_link *)link)->in->link;

	return in->read(in, buf, len_bytes);
}

static int link_write(struct vmm_link *link, const void *buf, size_t len_bytes)
{
	struct vmm_link *out = &((struct toy_link *)link)->replies.link;

	return out->write(out, buf, len_bytes);
}

void toy_link_init(struct toy_link *l, struct vmm_buffer *in)
{
	*l = (struct toy_link){ .link = { .read = link_read, .write = link_write }, .in = in };
	vmm_buffer_init(&l->replies);
}
