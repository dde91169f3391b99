/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See changes.h. */
#include "vmm/tolerance/changes.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/track/mutant.h"
#include "vmm/tolerance/delta.h"

#define SECTION_BYTES (128u << 10)

struct encoder {
	struct vmm_changes *changes;
	struct cl_writer w;
};

static size_t summary_words(const struct vmm_changes *c)
{
	return vmm_mig_words(vmm_mig_words(c->sender->m->pages));
}

int vmm_changes_init(struct vmm_changes *c, struct sender *sender, size_t cache_pages)
{
	*c = (struct vmm_changes){ .sender = sender, .cache_pages = cache_pages };
	vmm_buffer_init(&c->taken);
	vmm_buffer_init(&c->data);
	c->summary = calloc(summary_words(c), sizeof(*c->summary));
	c->cached = calloc(cache_pages, sizeof(*c->cached));
	c->cache = calloc(cache_pages, VMM_STREAM_PAGE_BYTES);
	c->section = malloc(VMM_SECTION_HEADER_BYTES + SECTION_BYTES);
	return c->summary && c->cached && c->cache && c->section ? 0 : -ENOMEM;
}

void vmm_changes_fini(struct vmm_changes *c)
{
	free(c->summary);
	free(c->taken.bytes);
	free(c->data.bytes);
	free(c->cached);
	free(c->cache);
	free(c->section);
}

/* ---- while the guest runs ---- */

/* Pages are asked in rising order, and *hole_end begins as 0. */
static bool seems_released(const struct vmm_mig_machine *m, uint64_t page, uint64_t *hole_end)
{
	if (m->hole && page >= *hole_end)
		*hole_end = m->hole(m->arg, page);
	return page < *hole_end;
}

static void word_add(void *arg, size_t word, uint64_t bits)
{
	struct vmm_changes *c = arg;
	uint64_t *have = &c->sender->dirty[word], hole_end = 0;

	c->summary[word / 64] |= 1ull << word % 64;
	for (uint64_t left = bits & ~*have; left; left &= left - 1)
		if (!seems_released(c->sender->m, word * 64 + (unsigned)__builtin_ctzll(left),
				    &hole_end))
			c->pending_bytes += VMM_STREAM_PAGE_BYTES;
	*have |= bits;
}

int vmm_changes_collect(struct vmm_changes *c)
{
	return c->sender->m->log_visit(c->sender->m->arg, word_add, c);
}

/* ---- in the pause ---- */

/* Reading a released page through the mapping would allocate it again. */
static int page_take(struct vmm_changes *c, uint64_t page, uint64_t *hole_end)
{
	const struct vmm_mig_machine *m = c->sender->m;
	const struct vmm_mig_region *region = vmm_mig_region_of(m, page);
	const uint64_t at = (page - region->first_page) * VMM_STREAM_PAGE_BYTES;
	struct vmm_change *change = (void *)vmm_buffer_extend(&c->taken, sizeof(*change));

	if (!change)
		return -EMSGSIZE;
	*change = (struct vmm_change){ .page = page, .gpa = region->gpa + at };
	change->zero = (seems_released(m, page, hole_end) && m->is_zero(m->arg, page)) ||
		       vmm_page_is_zero(region->host + at);
	return change->zero ? 0
			    : c->data.link.write(&c->data.link, region->host + at,
						 VMM_STREAM_PAGE_BYTES);
}

/* The pages of one word of the summary, 16 MiB.  The log is cleared before they are read. */
static int group_take(struct vmm_changes *c, size_t group, uint64_t *hole_end)
{
	const struct vmm_mig_machine *m = c->sender->m;
	const uint64_t first = group * 64 * 64;
	uint64_t *dirty = c->sender->dirty;
	int r = m->log_clear(m->arg, first, MIN(64ull * 64, m->pages - first), dirty + first / 64);

	for (uint64_t *words = &c->summary[group]; *words; *words &= *words - 1) {
		const size_t word = group * 64 + (unsigned)__builtin_ctzll(*words);

		for (; dirty[word] && !r; dirty[word] &= dirty[word] - 1)
			r = page_take(c, word * 64 + (unsigned)__builtin_ctzll(dirty[word]),
				      hole_end);
	}
	return r;
}

int vmm_changes_take(struct vmm_changes *c)
{
	uint64_t hole_end = 0;
	int r = vmm_changes_collect(c);

	vmm_buffer_clear(&c->taken);
	vmm_buffer_clear(&c->data);
	VMM_MIG_EACH_WORD (group, c->summary, summary_words(c))
		r = r ? r : group_take(c, group, &hole_end);
	c->pending_bytes = 0;
	return r;
}

/* ---- after the pause ---- */

int vmm_changes_each(const struct vmm_changes *c, vmm_change_fn *fn, void *arg)
{
	const struct vmm_change *changes = (const void *)c->taken.bytes;
	size_t at = 0;
	int r = 0;

	for (size_t i = 0; i < c->taken.len_bytes / sizeof(*changes) && !r; i++) {
		r = fn(arg, &changes[i], changes[i].zero ? NULL : c->data.bytes + at);
		at += changes[i].zero ? 0 : VMM_STREAM_PAGE_BYTES;
	}
	return r;
}

static int section_end(struct encoder *e)
{
	struct vmm_changes *c = e->changes;
	uint8_t *payload = c->section + VMM_SECTION_HEADER_BYTES;
	const size_t len_bytes = e->w.pos;

	cl_writer_init(&e->w, payload, SECTION_BYTES);
	if (!len_bytes)
		return 0;
	vmm_section_seal(&c->sender->stream, VMM_SECTION_DELTA, 0, payload, len_bytes, c->section);
	return vmm_sender_write(c->sender, c->section, VMM_SECTION_HEADER_BYTES + len_bytes);
}

/* Zeros go as a migration's runs, so that the standby gives their memory back too. */
static int page_encode(void *arg, const struct vmm_change *change, const uint8_t *data)
{
	struct encoder *e = arg;
	struct vmm_changes *c = e->changes;
	/* The quotient spreads pages that have the same offset in large aligned blocks. */
	const size_t place = (change->page + change->page / c->cache_pages * 97) % c->cache_pages;
	const bool known = c->cached[place] == change->page + 1;

	if (!data) {
		if (known && !CL_MUTANT(866))
			c->cached[place] = 0;
		return vmm_sender_page(c->sender, change->page, change->gpa, NULL);
	}
	vmm_delta_encode(&e->w, change->gpa, data, c->cache + place * VMM_STREAM_PAGE_BYTES,
			 known || CL_MUTANT(867));
	c->cached[place] = change->page + 1;
	return SECTION_BYTES - e->w.pos < VMM_DELTA_MAX_BYTES ? section_end(e) : 0;
}

int vmm_changes_send(struct vmm_changes *c)
{
	struct encoder e = { .changes = c };
	int r = section_end(&e);

	r = r ? r : vmm_changes_each(c, page_encode, &e);
	r = r ? r : section_end(&e);
	return r ? r : vmm_sender_flush(c->sender);
}
