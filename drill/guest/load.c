/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Loads on request: changing memory, disk writes, a flood on COM1, text on the display. */
#include <stdio.h>

#include "drill/guest/tiny.h"

#define PAGE_WORDS  512u
#define MIB	    (1u << 20)
#define STEP_PAGES  16u
#define TEXT_SCREEN 0xb8000u
#define GREY	    0x0700u

static struct {
	unsigned pages, bad;
	unsigned long long written;
} churn;
static unsigned spill_mib, flood_lines, flooded;
static unsigned long long spilled;

/* Of the nth page that is written.  Neither compression nor a delta makes such a page smaller. */
static uint64_t word_of(uint64_t nth, unsigned i)
{
	const uint64_t x = (nth * PAGE_WORDS + i + 1) * 0x9e3779b97f4a7c15u;

	return x ^ x >> 29;
}

/* A page that a takeover or a migration has missed still has the words of an earlier pass. */
static void page_rewrite(void)
{
	const uint64_t nth = churn.written++;
	volatile uint64_t *page = &MMIO(64, FILLER) + nth % churn.pages * PAGE_WORDS;

	for (unsigned i = 0; i < PAGE_WORDS; i++) {
		churn.bad += nth >= churn.pages && page[i] != word_of(nth - churn.pages, i);
		page[i] = word_of(nth, i);
	}
}

void churn_set(unsigned mib)
{
	churn.pages = mib << 8;
	churn.written = 0;
}

void noise_fill(unsigned mib)
{
	volatile uint64_t *words = &MMIO(64, FILLER);

	for (uint64_t page = 0; page < (uint64_t)mib << 8; page++)
		for (unsigned i = 0; i < PAGE_WORDS; i++)
			*words++ = word_of(page, i);
}

void load_tell(char reply[LINE_BYTES])
{
	(void)sprintf(reply, "load pages=%llu mib=%llu bad=%u reads=%llu\n", churn.written, spilled,
		      churn.bad, reads_completed());
}

void spill_set(unsigned mib)
{
	for (unsigned i = 0; i < MIB / sizeof(uint64_t); i++)
		MMIO(64, FILLER + i * sizeof(uint64_t)) = word_of(0, i);
	churn.pages = 0;
	spill_mib = n_disks > 1 ? mib : 0;
}

void flood_add(unsigned lines)
{
	flood_lines += lines;
}

void text_show(const char *text)
{
	for (unsigned at = TEXT_SCREEN; *text; text++, at += 2)
		MMIO(16, at) = GREY | (uint8_t)*text;
}

bool load_step(void)
{
	reads_step();
	for (unsigned i = 0; churn.pages && i < STEP_PAGES; i++)
		page_rewrite();
	if (spill_mib)
		churn.bad += disk_request(&disks[1], BLK_WRITE, spilled++ % spill_mib * (MIB / 512),
					  FILLER, MIB);
	if (flooded < flood_lines)
		say("flood %u\n", ++flooded);
	return churn.pages || spill_mib || flooded < flood_lines;
}
