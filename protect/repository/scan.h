/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads JSON text in place. Index files and trees hold millions of IDs, for which building a
 * document would cost many times the time and memory. After an error all calls do nothing, so a
 * parser asks once, with pr_scan_done(). null counts as an empty array or object.
 */
#ifndef PROTECT_REPOSITORY_SCAN_H
#define PROTECT_REPOSITORY_SCAN_H

#include "protect/repository/repository.h"

struct pr_scan {
	const char *at, *end;
	const char *text; /* the last key or string, with its escapes */
	size_t text_len;
	bool failed;
};

#define PR_SCAN_ITEMS(s)                                                                           \
	for (bool more_ = pr_scan_enter(s, '[', ']'); more_; more_ = pr_scan_next(s, ']'))
/* The body looks at the key with pr_scan_is(), and reads or skips the value. */
#define PR_SCAN_MEMBERS(s)                                                                         \
	for (bool more_ = pr_scan_enter(s, '{', '}'); more_ && pr_scan_key(s);                     \
	     more_ = pr_scan_next(s, '}'))

bool pr_scan_enter(struct pr_scan *s, char open, char close);
bool pr_scan_next(struct pr_scan *s, char close);
bool pr_scan_key(struct pr_scan *s);
bool pr_scan_null(struct pr_scan *s);
void pr_scan_string(struct pr_scan *s);
void pr_scan_id(struct pr_scan *s, struct pr_id *ret_id);
uint64_t pr_scan_number(struct pr_scan *s, uint64_t max);
void pr_scan_skip(struct pr_scan *s);
void pr_scan_fail(struct pr_scan *s);
bool pr_scan_done(struct pr_scan *s);

static inline bool pr_scan_is(const struct pr_scan *s, const char *text)
{
	return s->text_len == strlen(text) && memcmp(s->text, text, strlen(text)) == 0;
}

#endif
