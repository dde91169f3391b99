/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "images/space.h"

#include <errno.h>
#include <string.h>

#include "images/image_int.h"

enum { FREE, TAKEN, GIVEN_UP, COMMITTING };

int img_space_grow(struct img_space *s, uint64_t n)
{
	if (n > s->cap) {
		uint64_t cap = n + n / 4 + 64;
		uint8_t *state = img_alloc(s->file, cap, 1);

		if (!state)
			return -ENOMEM;
		if (s->n)
			memcpy(state, s->state, s->n);
		s->file->free(s->state);
		s->state = state;
		s->cap = cap;
	}
	if (n > s->n)
		s->n = n;
	return 0;
}

bool img_space_take(struct img_space *s, uint64_t first, uint64_t n)
{
	if (first > s->n || n > s->n - first)
		return false;
	for (uint64_t i = first; i < first + n; i++)
		if (s->state[i] != FREE)
			return false;
	memset(s->state + first, TAKEN, n);
	return true;
}

uint64_t img_space_find(struct img_space *s, uint64_t n)
{
	uint64_t run = 0;

	while (s->gap < s->n && s->state[s->gap] != FREE)
		s->gap++;
	for (uint64_t i = s->gap; i < s->n; i++) {
		run = s->state[i] == FREE ? run + 1 : 0;
		if (run == n)
			return i + 1 - n;
	}
	return s->n;
}

void img_space_put_back(struct img_space *s, uint64_t first, uint64_t n)
{
	memset(s->state + first, FREE, n);
	if (first < s->gap)
		s->gap = first;
}

void img_space_give_up(struct img_space *s, uint64_t first, uint64_t n)
{
	memset(s->state + first, GIVEN_UP, n);
	s->given_up = true;
}

static void all(struct img_space *s, uint8_t from, uint8_t to)
{
	for (uint64_t i = 0; i < s->n; i++) {
		if (s->state[i] != from)
			continue;
		s->state[i] = to;
		if (to == FREE && i < s->gap)
			s->gap = i;
	}
}

void img_space_commit_begin(struct img_space *s)
{
	if (s->given_up)
		all(s, GIVEN_UP, COMMITTING);
}

void img_space_commit_done(struct img_space *s)
{
	if (s->given_up)
		all(s, COMMITTING, FREE);
	s->given_up = s->given_up && memchr(s->state, GIVEN_UP, s->n);
}

uint64_t img_space_end(const struct img_space *s)
{
	uint64_t n = s->n;

	while (n && s->state[n - 1] == FREE)
		n--;
	return n;
}

uint64_t img_space_free_count(const struct img_space *s)
{
	uint64_t end = img_space_end(s), n = 0;

	for (uint64_t i = 0; i < end; i++)
		n += s->state[i] == FREE;
	return n;
}

uint64_t img_space_taken_count(const struct img_space *s)
{
	uint64_t n = 0;

	for (uint64_t i = 0; i < s->n; i++)
		n += s->state[i] == TAKEN;
	return n;
}

void img_space_free(struct img_space *s)
{
	s->file->free(s->state);
}
