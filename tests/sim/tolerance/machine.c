/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See machine.h. */
#include "tests/sim/tolerance/machine.h"

#include <string.h>

static int log_visit(void *arg, vmm_dirty_fn *fn, void *fn_arg)
{
	struct toy *toy = arg;

	fn(fn_arg, 0, toy->dirty);
	toy->dirty = 0;
	return 0;
}

static int log_clear(void *arg, uint64_t first, uint64_t count, const uint64_t *bitmap)
{
	return 0;
}

static int save(void *arg, unsigned type, unsigned instance, struct cl_writer *w, char **ret_error)
{
	const struct toy *toy = arg;

	cl_write_u64(w, type == VMM_SECTION_VCPU ? toy->steps : 0);
	cl_write_u64(w, type == VMM_SECTION_VCPU ? vmm_mig_ram_hash(&toy->port) : 0);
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
		.log_visit = log_visit,
		.log_clear = log_clear,
		.save = save,
		.clock_read_ns = clock_read_ns,
	};
}

void toy_step(struct toy *toy, unsigned page, unsigned line, bool clears)
{
	toy->steps++;
	if (clears)
		memset(toy->ram[page], 0, sizeof(toy->ram[page]));
	else
		toy->ram[page][line * 8 + line % 8] ^= 1;
	toy->dirty |= 1u << page;
}

bool toy_load(struct toy *toy, const struct vmm_mig_state *state)
{
	struct cl_reader r;

	cl_reader_init(&r, state->vcpus[0].data, state->vcpus[0].len_bytes);
	toy->steps = cl_read_u64(&r);
	return cl_read_u64(&r) == vmm_mig_ram_hash(&toy->port);
}

static int link_read(struct vmm_link *link, void *buf, size_t len_bytes)
{
	struct vmm_link *in = &((struct toy_link *)link)->in->link;

	return in->read(in, buf, len_bytes);
}

static int link_write(struct vmm_link *link, const void *buf, size_t len_bytes)
{
	struct vmm_link *out = &((struct toy_link *)link)->out.link;

	return out->write(out, buf, len_bytes);
}

void toy_link_init(struct toy_link *l, struct vmm_buffer *in)
{
	*l = (struct toy_link){ .link = { .read = link_read, .write = link_write }, .in = in };
	vmm_buffer_init(&l->out);
}
