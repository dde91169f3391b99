/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Small formatters.  See text.h. */
#include "clusterd/core/explain/text.h"

#include <stdarg.h>
#include <string.h>

void core_text_init(struct core_text *t, char *out, size_t cap_bytes)
{
	t->out = out;
	t->cap = cap_bytes;
	t->len = 0;
	if (cap_bytes)
		out[0] = '\0';
}

void core_text_add(struct core_text *t, const char *s)
{
	while (*s && t->len + 1 < t->cap)
		t->out[t->len++] = *s++;
	if (t->cap)
		t->out[t->len] = '\0';
}

void core_text_u64(struct core_text *t, uint64_t v)
{
	char digits[21];
	size_t i = sizeof(digits) - 1;

	digits[i] = '\0';
	do
		digits[--i] = (char)('0' + v % 10);
	while (v /= 10);
	core_text_add(t, digits + i);
}

void core_text_hex(struct core_text *t, uint64_t v)
{
	char digits[19];
	size_t i = sizeof(digits) - 1;

	digits[i] = '\0';
	do
		digits[--i] = "0123456789abcdef"[v & 15];
	while (v >>= 4);
	digits[--i] = 'x';
	digits[--i] = '0';
	core_text_add(t, digits + i);
}

static unsigned month_days(uint64_t year, unsigned month)
{
	static const uint8_t days[] = { 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31 };
	bool leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);

	return days[month] + (month == 1 && leap ? 1u : 0u);
}

static void add_two_digits(struct core_text *t, const char *separator, uint64_t v)
{
	core_text_add(t, separator);
	core_text_u64(t, v / 10);
	core_text_u64(t, v % 10);
}

void core_text_time(struct core_text *t, uint64_t unix_ms)
{
	const uint64_t cycle_days = 146097; /* the calendar repeats after 400 years */
	uint64_t seconds = unix_ms / 1000, day = seconds / 86400 % cycle_days;
	uint64_t year = 1970 + seconds / 86400 / cycle_days * 400;
	unsigned month = 0;

	while (day >= month_days(year, month)) {
		day -= month_days(year, month);
		month = (month + 1) % 12;
		year += month == 0;
	}
	core_text_u64(t, year);
	add_two_digits(t, "-", month + 1);
	add_two_digits(t, "-", day + 1);
	add_two_digits(t, " ", seconds / 3600 % 24);
	add_two_digits(t, ":", seconds / 60 % 60);
	add_two_digits(t, ":", seconds % 60);
	core_text_add(t, " UTC");
}

void core_text_join(char *out, size_t cap_bytes, ...)
{
	struct core_text t;
	const char *s;
	va_list ap;

	core_text_init(&t, out, cap_bytes);
	va_start(ap, cap_bytes);
	while ((s = va_arg(ap, const char *)) != NULL)
		core_text_add(&t, s);
	va_end(ap);
}

void core_str_copy(char *out, size_t cap_bytes, const char *s)
{
	size_t len = strlen(s);

	if (len >= cap_bytes)
		len = cap_bytes - 1;
	memcpy(out, s, len);
	memset(out + len, 0, cap_bytes - len);
}

bool core_str_equal(const char *a, const char *b)
{
	return strcmp(a, b) == 0;
}
