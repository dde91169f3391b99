/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends guest memory within the bandwidth limit; see send_pages.h. */
#include "vmm/migration/send_pages.h"

#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "common/cl_time.h"
#include "common/track/mutant.h"

/* Pages whose log is cleared at once: each clear stops all vCPUs for a moment. */
#define CLEAR_PAGES	   262144u
#define PROGRESS_PERIOD_NS 500000000ull
#define PACE_SLICE_NS	   50000000ull /* a cancel is heard within that */
#define LISTS_PER_REST	   16u	       /* lists shrink, so that all streams end a pass together */
#define PACED_LISTS_PER_S  100u
#define SAMPLE_NS	   3000000000ull /* into the first pass */

static void sleep_ns(uint64_t ns)
{
	struct timespec ts = { .tv_sec = (time_t)(ns / 1000000000ull),
			       .tv_nsec = (long)(ns % 1000000000ull) };

	nanosleep(&ts, NULL);
}

/* The bytes end with the data of so many pages. */
static int out_pages(struct sender *s, const void *buf, size_t len_bytes, uint32_t pages)
{
	int r = s->link->write(s->link, buf, len_bytes);

	if (s->outline)
		vmm_outline_add(s->outline, buf, len_bytes - (size_t)pages * VMM_STREAM_PAGE_BYTES);
	s->stats->sent_bytes =
		s->link->written_bytes + s->stats->lent_pages * VMM_STREAM_PAGE_BYTES;
	return r;
}

int vmm_sender_write(struct sender *s, const void *buf, size_t len_bytes)
{
	return out_pages(s, buf, len_bytes, 0);
}

int vmm_sender_section(struct sender *s, unsigned type, unsigned instance, const void *payload,
		       size_t len_bytes)
{
	uint8_t buf[VMM_SECTION_HEADER_BYTES + 4096];

	if (len_bytes > sizeof(buf) - VMM_SECTION_HEADER_BYTES)
		return -EMSGSIZE;
	vmm_section_seal(&s->stream, type, instance, payload, len_bytes, buf);
	if (len_bytes)
		memcpy(buf + VMM_SECTION_HEADER_BYTES, payload, len_bytes);
	return vmm_sender_write(s, buf, VMM_SECTION_HEADER_BYTES + len_bytes);
}

void vmm_sender_progress(struct sender *s, bool always)
{
	uint64_t now = cl_now_ns();

	if (!s->hooks || (!always && now - s->told_ns < PROGRESS_PERIOD_NS))
		return;
	s->told_ns = now;
	s->stats->dirty_bps = s->plan.dirty_bps;
	s->stats->bandwidth_bps = s->plan.bandwidth_bps;
	s->stats->eta_us = vmm_precopy_eta_us(
		&s->plan, (s->stats->data_pages - s->pass_pages) * VMM_STREAM_PAGE_BYTES,
		s->stats->remaining_bytes);
	s->hooks->progress(s->hooks->arg, s->stats);
}

/* Bandwidth cap: each batch waits until its time.  Not while the guest is paused. */
static void pace(struct sender *s, size_t len_bytes)
{
	uint64_t now = cl_now_ns(), cost;

	if (!s->params || !s->params->bandwidth_bps || s->stats->paused_ns)
		return;
	cost = (uint64_t)len_bytes * 1000000000ull / s->params->bandwidth_bps;
	if (s->pace_ns < now)
		s->pace_ns = now;
	s->pace_ns += cost;
	for (; now < s->pace_ns && !atomic_load(s->cancel); now = cl_now_ns())
		sleep_ns(s->pace_ns - now < PACE_SLICE_NS ? s->pace_ns - now : PACE_SLICE_NS);
}

uint64_t vmm_sender_pending_bytes(const struct sender *s, const uint64_t *dirty)
{
	const struct vmm_mig_machine *m = s->m;
	uint64_t hole_end = 0, pages = 0;

	VMM_MIG_EACH_WORD (w, dirty, vmm_mig_words(m->pages)) {
		for (uint64_t word = dirty[w]; word; word &= word - 1) {
			uint64_t page = w * 64 + (uint64_t)__builtin_ctzll(word);

			if (m->hole && page >= hole_end)
				hole_end = m->hole(m->arg, page);
			pages += page >= hole_end;
		}
	}
	return pages * VMM_STREAM_PAGE_BYTES;
}

/* The first pass of a large guest takes minutes.  One early look at the log gives an estimate, and
 * may end a hopeless migration. */
static int sample(struct sender *s)
{
	const uint64_t us = (cl_now_ns() - s->sample_ns) / 1000,
		       pages = s->stats->data_pages + s->stats->zero_pages;
	int r;

	s->sample_ns = 0;
	s->sampled = calloc(vmm_mig_words(s->m->pages), sizeof(*s->sampled));
	r = s->sampled ? s->m->log_fetch(s->m->arg, s->sampled) : -ENOMEM;
	if (r)
		return r;
	return vmm_precopy_sample(&s->plan, pages * VMM_STREAM_PAGE_BYTES, us,
				  vmm_sender_pending_bytes(s, s->sampled)) == VMM_PRECOPY_GIVE_UP
		       ? -ETIME
		       : 0;
}

int vmm_sender_dirty_fetch(struct sender *s)
{
	s->sample_ns = 0;
	for (size_t w = 0; s->sampled && !CL_MUTANT(5) && w < vmm_mig_words(s->m->pages); w++)
		s->dirty[w] |= s->sampled[w];
	free(s->sampled);
	s->sampled = NULL;
	return s->m->log_fetch(s->m->arg, s->dirty);
}

static int pages_sent(struct sender *s, size_t len_bytes)
{
	if (s->cancel && atomic_load(s->cancel) && !s->stats->paused_ns)
		return -ECANCELED;
	pace(s, len_bytes);
	vmm_sender_progress(s, false);
	return s->sample_ns && cl_now_ns() - s->sample_ns >= SAMPLE_NS ? sample(s) : 0;
}

int vmm_sender_flush(struct sender *s)
{
	const uint8_t *payload;
	uint8_t *head;
	size_t len_bytes;
	int r;

	if (vmm_ram_batch_empty(&s->batch))
		return 0;
	len_bytes = vmm_ram_batch_finish(&s->batch, &payload);
	head = s->storage + (payload - s->storage) - VMM_SECTION_HEADER_BYTES;
	vmm_section_seal(&s->stream, VMM_SECTION_RAM, 0, payload, len_bytes, head);
	r = out_pages(s, head, VMM_SECTION_HEADER_BYTES + len_bytes, s->batch.data_pages);
	s->stats->data_pages += s->batch.data_pages;
	s->stats->zero_pages += s->batch.zero_pages;
	vmm_ram_batch_init(&s->batch, s->batch.buf);
	return r ? r : pages_sent(s, len_bytes);
}

/* The number of pages at which a list is submitted. */
static uint64_t list_pages(const struct sender *s)
{
	uint64_t bytes = s->stats->remaining_bytes / LISTS_PER_REST;

	if (s->params->bandwidth_bps)
		bytes = MIN(bytes, s->params->bandwidth_bps / PACED_LISTS_PER_S);
	return MAX(VMM_BLOCK_PAGES, MIN(bytes / VMM_STREAM_PAGE_BYTES, VMM_LIST_PAGES / 2));
}

/* The destination gets the list first: its tunnel reads no frame before it has the list. */
static int list_flush(struct sender *s)
{
	const size_t len_bytes = (size_t)s->list.pages * VMM_STREAM_PAGE_BYTES;
	uint8_t bytes[VMM_LIST_BYTES];
	int r;

	if (!len_bytes)
		return 0;
	s->stats->data_pages += s->list.pages;
	s->stats->lent_pages += s->list.pages;
	r = vmm_sender_section(s, VMM_SECTION_RAM, VMM_RAM_LENT, bytes,
			       vmm_page_list_encode(&s->list, bytes));
	r = r ? r : vmm_loan_submit(&s->loan, &s->list);
	r = r ? r : vmm_loan_wait(&s->loan, 2 * list_pages(s) * s->loan.streams);
	s->list.count = s->list.pages = 0;
	return r ? r : pages_sent(s, len_bytes);
}

static bool lends(const struct sender *s, uint64_t page, uint32_t pages)
{
	return s->loan.active && s->m->lendable(s->m->arg, page, pages);
}

static int list_add(struct sender *s, uint64_t page, uint32_t pages)
{
	vmm_page_list_add(&s->list, page, pages);
	return s->list.count == VMM_LIST_RUNS || s->list.pages >= list_pages(s) ? list_flush(s) : 0;
}

/* Without the barrier, a page on a slow stream could overwrite its newer content at the
 * destination. */
static int lists_end(struct sender *s)
{
	int r = list_flush(s);

	if (!r && !CL_MUTANT(1))
		r = vmm_sender_section(s, VMM_SECTION_RAM, VMM_RAM_LENT, NULL, 0);
	return r ? r : vmm_loan_wait(&s->loan, 0);
}

int vmm_sender_page(struct sender *s, uint64_t page, uint64_t gpa, const void *data)
{
	int r = 0;

	if (data && lends(s, page, 1)) {
		if (!vmm_page_is_zero(data))
			return list_add(s, page, 1);
		data = NULL;
	}
	while (!r && !vmm_ram_batch_add(&s->batch, gpa, data))
		r = vmm_sender_flush(s);
	return r;
}

/* 1: sent; 0: the pages from this one are no block of data.  A page that the guest writes meanwhile
 * is logged, and sent again. */
static int block_send(struct sender *s, uint64_t page)
{
	const struct vmm_mig_region *reg = vmm_mig_region_of(s->m, page);
	const uint64_t at = (page - reg->first_page) * VMM_STREAM_PAGE_BYTES,
		       gpa = htole64(reg->gpa + at);
	int r;

	if (vmm_mig_region_of(s->m, page + VMM_BLOCK_PAGES - 1) != reg)
		return 0;
	for (uint64_t i = 0; i < VMM_BLOCK_PAGES; i++)
		if ((s->m->hole && s->m->hole(s->m->arg, page + i) > page + i) ||
		    vmm_page_is_zero(reg->host + at + i * VMM_STREAM_PAGE_BYTES))
			return 0;
	if (lends(s, page, VMM_BLOCK_PAGES)) {
		r = list_add(s, page, VMM_BLOCK_PAGES);
		return r ? r : 1;
	}
	s->stats->data_pages += VMM_BLOCK_PAGES;
	r = vmm_sender_section(s, VMM_SECTION_RAM, VMM_RAM_BLOCK, &gpa, sizeof(gpa));
	r = r ? r : vmm_sender_write(s, reg->host + at, VMM_BLOCK_BYTES);
	r = r ? r : pages_sent(s, VMM_BLOCK_BYTES);
	return r ? r : 1;
}

int vmm_sender_pages(struct sender *s, bool logged)
{
	const struct vmm_mig_machine *m = s->m;
	uint64_t pages_left = vmm_mig_count(s->dirty, m->pages);
	int r;

	for (uint64_t first = 0; first < m->pages && pages_left; first += CLEAR_PAGES) {
		uint64_t count = m->pages - first < CLEAR_PAGES ? m->pages - first : CLEAR_PAGES;
		uint64_t *words = s->dirty + first / 64, hole_end = 0;

		if (!vmm_mig_count(words, count))
			continue;
		if (logged) {
			r = m->log_clear(m->arg, first, count, words);
			if (r)
				return r;
		}
		for (size_t w = 0; w < vmm_mig_words(count); w++) {
			s->stats->remaining_bytes = pages_left * VMM_STREAM_PAGE_BYTES;
			r = s->blocks && words[w] == UINT64_MAX && first + w * 64 >= hole_end
				    ? block_send(s, first + w * 64)
				    : 0;
			if (r < 0)
				return r;
			if (r) {
				words[w] = 0;
				pages_left -= VMM_BLOCK_PAGES;
			}
			while (words[w]) {
				uint64_t page =
					first + w * 64 + (uint64_t)__builtin_ctzll(words[w]);
				const struct vmm_mig_region *reg = vmm_mig_region_of(m, page);
				uint64_t at = (page - reg->first_page) * VMM_STREAM_PAGE_BYTES;
				bool zero;

				if (m->hole && page >= hole_end)
					hole_end = m->hole(m->arg, page);
				zero = page < hole_end && m->is_zero(m->arg, page);
				r = vmm_sender_page(s, page, reg->gpa + at,
						    zero ? NULL : reg->host + at);
				if (r)
					return r;
				words[w] &= words[w] - 1;
				pages_left--;
			}
		}
	}
	s->stats->remaining_bytes = 0;
	r = vmm_sender_flush(s);
	return r || !s->loan.active ? r : lists_end(s);
}
