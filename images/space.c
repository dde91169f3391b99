/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "images/space.h"

#include <errno.h>
#include <string.h>

#include "images/image_int.h"

#define CHUNK_WORDS 512u
#define CHUNK_UNITS (CHUNK_WORDS * 64ull)

int img_space_grow(struct img_space *s, uint64_t n)
{
	if (n > s->n_chunks * CHUNK_UNITS) {
		const uint64_t cap = (n + n / 4) / CHUNK_UNITS + 1;
		uint64_t **chunks = img_realloc(s->file, s->chunks, s->n_chunks, cap, sizeof(*chunks));

		if (!chunks)
			return -ENOMEM;
		s->chunks = chunks;
		s->n_chunks = cap;
	}
	if (n > s->n)
		s->n = n;
	return 0;
}

/* The 64 bits around that unit, which is before the end. */
static uint64_t word_get(const struct img_space *s, uint64_t unit)
{
	const uint64_t *chunk = s->chunks[unit / CHUNK_UNITS];

	return chunk ? chunk[unit / 64 % CHUNK_WORDS] : 0;
}

static void gaps_set(struct img_space *s, uint64_t first, uint64_t end, bool is_gap)
{
	for (uint64_t n; first < end; first += n) {
		uint64_t **chunk = &s->chunks[first / CHUNK_UNITS], *word, mask;

		if (!*chunk && is_gap)
			*chunk = img_alloc(s->file, CHUNK_WORDS, sizeof(uint64_t));
		n = *chunk ? img_min(end - first, 64 - first % 64) : CHUNK_UNITS - first % CHUNK_UNITS;
		if (!*chunk)
			continue;
		word = &(*chunk)[first / 64 % CHUNK_WORDS];
		mask = UINT64_MAX >> (64 - n) << first % 64;
		s->gaps -= (unsigned)__builtin_popcountll(*word);
		*word = is_gap ? *word | mask : *word & ~mask;
		s->gaps += (unsigned)__builtin_popcountll(*word);
	}
}

/* The first unit in [at, limit) that is a gap, or is none; else limit, which is at most the end. */
static uint64_t next(const struct img_space *s, uint64_t at, uint64_t limit, bool is_gap)
{
	while (at < limit) {
		const uint64_t word = (is_gap ? word_get(s, at) : ~word_get(s, at)) >> at % 64;

		if (word)
			return img_min(at + (unsigned)__builtin_ctzll(word), limit);
		at = img_round_up(at + 1, s->chunks[at / CHUNK_UNITS] ? 64 : CHUNK_UNITS);
	}
	return limit;
}

uint64_t img_space_run(const struct img_space *s, uint64_t first, uint64_t max)
{
	if (first >= s->n)
		return 0;
	max = img_min(max, s->n - first);
	return first >= s->end ? max : next(s, first, img_min(first + max, s->end), false) - first;
}

void img_space_cover(struct img_space *s, uint64_t first, uint64_t n)
{
	const uint64_t end = img_min(first + n, s->n);

	if (first >= end)
		return;
	gaps_set(s, s->end, first, true);
	gaps_set(s, first, img_min(end, s->end), false);
	if (s->end < end)
		s->end = end;
}

bool img_space_take(struct img_space *s, uint64_t first, uint64_t n)
{
	if (first > s->n || img_space_run(s, first, n) != n)
		return false;
	img_space_cover(s, first, n);
	return true;
}

uint64_t img_space_find(struct img_space *s, uint64_t n)
{
	uint64_t at;

	s->gap = next(s, s->gap, s->end, true);
	if (n == 1)
		return s->gap;
	at = next(s, s->run_n == n ? s->run_gap : s->gap, s->end, true);
	while (at < s->end && img_space_run(s, at, n) < n)
		at = next(s, next(s, at, s->end, false), s->end, true);
	s->run_n = n;
	s->run_gap = at;
	return at;
}

void img_space_put_back(struct img_space *s, uint64_t first, uint64_t n)
{
	uint64_t end = s->end;

	gaps_set(s, first, img_min(first + n, end), true);
	while (end && word_get(s, end - 1) >> (end - 1) % 64 & 1)
		end -= end % 64 == 0 && word_get(s, end - 1) == UINT64_MAX ? 64 : 1;
	gaps_set(s, end, s->end, false);
	s->end = end;
	first = img_min(first, end);
	s->gap = img_min(s->gap, first);
	s->run_gap = img_min(s->run_gap, first - img_min(first, s->run_n));
}

void img_space_give_up(struct img_space *s, uint64_t first, uint64_t n)
{
	if (IMG_MUTANT(1)) {
		img_space_put_back(s, first, n);
		return;
	}
	if (s->n_given == s->cap_given) {
		const uint64_t cap = s->cap_given * 2 + 16;
		struct img_space_run *given = img_realloc(s->file, s->given, s->n_given, cap, sizeof(*given));

		s->given_lost |= !given;
		if (!given)
			return;
		s->given = given;
		s->cap_given = cap;
	}
	s->given[s->n_given++] = (struct img_space_run){ first, n };
	s->given_units += n;
}

void img_space_commit_begin(struct img_space *s)
{
	s->n_committing = s->n_given;
}

void img_space_commit_done(struct img_space *s)
{
	const uint64_t n = IMG_MUTANT(2) ? s->n_given : s->n_committing;

	if (!n)
		return;
	for (uint64_t i = 0; i < n; i++) {
		img_space_put_back(s, s->given[i].first, s->given[i].n);
		s->given_units -= s->given[i].n;
	}
	s->n_given -= n;
	s->n_committing = 0;
	memmove(s->given, s->given + n, s->n_given * sizeof(*s->given));
	if (s->n_given)
		return;
	s->file->free(s->given);
	s->given = NULL;
	s->cap_given = 0;
}

uint64_t img_space_taken_count(const struct img_space *s)
{
	return s->end - img_min(s->end, s->gaps + s->given_units + s->hidden);
}

void img_space_free(struct img_space *s)
{
	for (uint64_t i = 0; i < s->n_chunks; i++)
		s->file->free(s->chunks[i]);
	s->file->free(s->chunks);
	s->file->free(s->given);
	*s = (struct img_space){ .file = s->file };
}
