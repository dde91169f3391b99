/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What an operator writes on the command line, as values.  Pure. */
#ifndef CTL_PARSE_H
#define CTL_PARSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/cl_types.h"

#define CTL_WORD_MAX 40u

/* cl_size_parse() in bytes. */
int ctl_size_parse(const char *text, uint64_t *ret_bytes);
/* A decimal number within [min, max]: 0, -EINVAL or -ERANGE. */
int ctl_number_parse(const char *text, uint64_t min, uint64_t max, uint64_t *ret_value);

/* cl_quantity_parse() within [min, max]. */
int ctl_quantity_parse(const char *text, const char *unit, uint64_t min, uint64_t max, uint64_t *ret_value);
/* cl_duration_parse() */
int ctl_period_parse(const char *text, uint64_t default_ms, uint64_t *ret_ms);

/*
 * The number of letters to insert, delete, change or swap with their neighbour that turns a into b.  Words of more
 * than CTL_WORD_MAX letters are unlike any other.
 */
unsigned ctl_distance(const char *a, const char *b);
/* Is other near enough to word for "did you mean"? */
bool ctl_near(const char *word, const char *other);

/* The words of a command, from its usage: "vm migrate NAME [--to NODE]" is vm, migrate and one argument. */
struct ctl_words {
	char noun[CTL_WORD_MAX], verb[CTL_WORD_MAX]; /* verb "": the noun alone */
	char more[CTL_WORD_MAX]; /* a third word, as in "fence device add"; or "" */
	int count;		 /* of these words */
	int args, more_args; /* ... that may be left out */
};

void ctl_usage_parse(const char *usage, struct ctl_words *ret_words);
/* Does it name --option? */
bool ctl_usage_names(const char *usage, const char *option);

/* "1.5 GiB" into out. */
void ctl_size_text(uint64_t bytes, char *out, size_t cap_bytes);

#endif
