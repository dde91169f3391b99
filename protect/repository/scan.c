/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See scan.h. */
#include "protect/repository/scan.h"

void pr_scan_fail(struct pr_scan *s)
{
	s->failed = true;
	s->at = s->end;
	s->text_len = 0;
}

/* The next character behind white space, or 0. */
static inline char peek(struct pr_scan *s)
{
	for (; s->at < s->end; s->at++)
		if (*s->at > ' ' || !*s->at || !strchr(" \n\r\t", *s->at))
			return *s->at;
	return 0;
}

static inline bool take(struct pr_scan *s, char c)
{
	if (peek(s) != c)
		return false;
	s->at++;
	return true;
}

static inline bool expect(struct pr_scan *s, char c)
{
	if (!take(s, c))
		pr_scan_fail(s);
	return !s->failed;
}

bool pr_scan_null(struct pr_scan *s)
{
	if (peek(s) != 'n' || s->end - s->at < 4 || memcmp(s->at, "null", 4) != 0)
		return false;
	s->at += 4;
	return true;
}

bool pr_scan_enter(struct pr_scan *s, char open, char close)
{
	return !pr_scan_null(s) && expect(s, open) && !take(s, close);
}

bool pr_scan_next(struct pr_scan *s, char close)
{
	if (take(s, ','))
		return true;
	expect(s, close);
	return false;
}

void pr_scan_string(struct pr_scan *s)
{
	const char *at;

	if (!expect(s, '"'))
		return;
	for (at = s->at; at < s->end && *at != '"'; at++)
		if (*at == '\\' && at + 1 < s->end)
			at++;
	s->text = s->at;
	s->text_len = (size_t)(at - s->at);
	s->at = at;
	expect(s, '"');
}

bool pr_scan_key(struct pr_scan *s)
{
	pr_scan_string(s);
	return expect(s, ':');
}

void pr_scan_id(struct pr_scan *s, struct pr_id *ret_id)
{
	if (expect(s, '"') && s->end - s->at >= PR_ID_TEXT && s->at[PR_ID_TEXT - 1] == '"' &&
	    pr_id_decode(s->at, ret_id))
		s->at += PR_ID_TEXT;
	else
		pr_scan_fail(s);
}

uint64_t pr_scan_number(struct pr_scan *s, uint64_t max)
{
	bool overflow = false;
	uint64_t number = 0;
	const char *at;

	peek(s);
	for (at = s->at; at < s->end && *at >= '0' && *at <= '9'; at++) {
		overflow |= __builtin_mul_overflow(number, 10, &number);
		overflow |= __builtin_add_overflow(number, *at - '0', &number);
	}
	if (at == s->at || overflow || number > max) {
		pr_scan_fail(s);
		return 0;
	}
	s->at = at;
	return number;
}

/* Finds the end of a value, and does not validate what is inside. */
void pr_scan_skip(struct pr_scan *s)
{
	size_t depth = 0;

	for (char c; (c = peek(s));) {
		const bool closes = c == '}' || c == ']';

		if (!depth && (closes || c == ','))
			return;
		if (c == '"') {
			pr_scan_string(s);
			continue;
		}
		depth += c == '{' || c == '[';
		depth -= closes;
		s->at++;
	}
	pr_scan_fail(s);
}

bool pr_scan_done(struct pr_scan *s)
{
	peek(s);
	return !s->failed && s->at == s->end;
}
