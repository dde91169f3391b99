/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parsers for values with units.  See cl_units.h. */
#include "common/cl_units.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "common/cl_types.h"

#define UNIT_MAX	16u
#define DENOMINATOR_MAX 1000000000000ull
#define MEGABYTE	1000000u

/* whole + numerator / denominator */
struct decimal {
	uint64_t whole, numerator, denominator;
};

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

static char lower(char c)
{
	return (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
}

static int decimal_take(const char **cursor, struct decimal *ret_number)
{
	struct decimal number = { .denominator = 1 };
	const char *p = *cursor;

	for (; is_digit(*p); p++)
		if (__builtin_mul_overflow(number.whole, 10u, &number.whole) ||
		    __builtin_add_overflow(number.whole, (uint64_t)(*p - '0'), &number.whole))
			return -ERANGE;
	if (*p == '.' && is_digit(p[1])) {
		for (p++; is_digit(*p); p++) {
			if (number.denominator == DENOMINATOR_MAX)
				return -EINVAL;
			number.numerator = number.numerator * 10 + (uint64_t)(*p - '0');
			number.denominator *= 10;
		}
	}
	if (p == *cursor)
		return -EINVAL;
	*cursor = p;
	*ret_number = number;
	return 0;
}

/* Takes a number and the unit that follows; the unit is returned in lower case. */
static int term_take(const char **cursor, struct decimal *ret_number, char unit[UNIT_MAX])
{
	int r = decimal_take(cursor, ret_number);
	const char *p = *cursor;
	size_t len = 0;

	if (r < 0)
		return r;
	if (p[0] == ' ' && p[1] && !is_digit(p[1]))
		p++;
	for (; *p && *p != ' ' && !is_digit(*p); p++) {
		if (len == UNIT_MAX - 1)
			return -EINVAL;
		unit[len++] = lower(*p);
	}
	unit[len] = '\0';
	*cursor = p;
	return 0;
}

static int single_term(const char *text, struct decimal *ret_number, char unit[UNIT_MAX])
{
	int r = term_take(&text, ret_number, unit);

	return r == 0 && *text ? -EINVAL : r;
}

/* factor 0 stands for an unknown unit. */
static int multiply(const struct decimal *number, uint64_t factor, bool exact, uint64_t *ret_value)
{
	unsigned __int128 fraction = (unsigned __int128)number->numerator * factor;
	unsigned __int128 value = (unsigned __int128)number->whole * factor;
	uint64_t part = 0;

	if (!factor)
		return -EINVAL;
	/* Long division: a 128-bit quotient would need a function of the compiler's library. */
	for (int bit = 63; bit >= 0; bit--) {
		unsigned __int128 step = (unsigned __int128)number->denominator << bit;

		if (fraction >= step) {
			fraction -= step;
			part |= 1ull << bit;
		}
	}
	if (fraction && exact)
		return -EINVAL;
	value += part;
	if (value > UINT64_MAX)
		return -ERANGE;
	*ret_value = (uint64_t)value;
	return 0;
}

/* Takes "k", "ki", "m", "mi" and so on from the front of *unit; 1 if there is no prefix. */
static uint64_t prefix_take(const char **unit, uint64_t base)
{
	static const char prefixes[] = "kmgtp";
	const char *found = **unit ? strchr(prefixes, **unit) : NULL;
	uint64_t factor = 1;

	if (!found)
		return 1;
	(*unit)++;
	if (**unit == 'i') {
		base = 1024;
		(*unit)++;
	}
	for (const char *p = prefixes; p <= found; p++)
		factor *= base;
	return factor;
}

static uint64_t bytes_factor(const char *unit, uint64_t base)
{
	uint64_t factor = prefix_take(&unit, base);
	bool known =
		!unit[0] || !strcmp(unit, "b") || !strcmp(unit, "byte") || !strcmp(unit, "bytes");

	return known ? factor : 0;
}

int cl_size_parse(const char *text, uint64_t bare_bytes, uint64_t *ret_bytes)
{
	struct decimal number;
	char unit[UNIT_MAX];
	uint64_t factor;
	int r = single_term(text, &number, unit);

	if (r < 0)
		return r;
	factor = unit[0] ? bytes_factor(unit, 1024) : bare_bytes;
	return multiply(&number, factor, factor == 1, ret_bytes);
}

static bool suffix_cut(char *unit, const char *suffix)
{
	size_t len = strlen(unit), suffix_len = strlen(suffix);

	if (len < suffix_len || strcmp(unit + len - suffix_len, suffix) != 0)
		return false;
	unit[len - suffix_len] = '\0';
	return true;
}

int cl_rate_parse(const char *text, uint64_t bare_bytes, uint64_t *ret_bytes_per_s)
{
	struct decimal number;
	char unit[UNIT_MAX];
	bool per_second;
	int r = single_term(text, &number, unit);

	if (r < 0)
		return r;
	if (!unit[0])
		return multiply(&number, bare_bytes, true, ret_bytes_per_s);
	if (strstr(text, "Kb/") || strstr(text, "Mb/") || strstr(text, "Gb/"))
		return -EINVAL;
	per_second = suffix_cut(unit, "/s");
	if (suffix_cut(unit, "bit"))
		return multiply(&number, bytes_factor(unit, 1000) / 8, false, ret_bytes_per_s);
	return multiply(&number, bytes_factor(unit, bare_bytes == 1 && !per_second ? 1024 : 1000),
			false, ret_bytes_per_s);
}

static uint64_t duration_factor(const char *unit)
{
	static const struct {
		const char *names;
		uint64_t ms;
	} units[] = {
		{ " ms msec millisecond milliseconds ", 1 },
		{ " s sec secs second seconds ", 1000 },
		{ " m min mins minute minutes ", 60000 },
		{ " h hr hrs hour hours ", 3600000 },
		{ " d day days ", 86400000 },
		{ " w week weeks ", 604800000 },
	};
	char word[UNIT_MAX + 2];

	(void)snprintf(word, sizeof(word), " %s ", unit);
	for (size_t i = 0; i < CL_ARRAY_LEN(units); i++)
		if (strstr(units[i].names, word))
			return units[i].ms;
	return 0;
}

int cl_duration_parse(const char *text, uint64_t bare_ms, uint64_t *ret_ms)
{
	uint64_t sum = 0, previous = UINT64_MAX;

	for (;;) {
		struct decimal number;
		char unit[UNIT_MAX];
		uint64_t factor, ms;
		int r = term_take(&text, &number, unit);

		if (r < 0)
			return r;
		/* Several terms need units, in descending order. */
		if (!unit[0] && (previous != UINT64_MAX || *text))
			return -EINVAL;
		factor = unit[0] ? duration_factor(unit) : bare_ms;
		r = factor < previous ? multiply(&number, factor, true, &ms) : -EINVAL;
		if (r < 0)
			return r;
		if (ms > INT64_MAX - sum)
			return -ERANGE;
		sum += ms;
		previous = factor;
		if (!*text)
			break;
		text += *text == ' ';
	}
	*ret_ms = sum;
	return 0;
}

int cl_count_parse(const char *text, uint64_t *ret_count)
{
	struct decimal number;
	char unit[UNIT_MAX];
	const char *rest = unit;
	uint64_t factor;
	int r = single_term(text, &number, unit);

	if (r < 0)
		return r;
	factor = prefix_take(&rest, 1000);
	/* "1.000" may be a thousand. */
	if (*rest || (factor == 1 && number.denominator > 1))
		return -EINVAL;
	return multiply(&number, factor, true, ret_count);
}

static int integer_parse(const char *text, const char *optional_unit, uint64_t *ret_value)
{
	struct decimal number;
	char unit[UNIT_MAX];
	int r = single_term(text, &number, unit);

	if (r < 0)
		return r;
	if (number.denominator > 1 || (unit[0] && strcmp(unit, optional_unit) != 0))
		return -EINVAL;
	*ret_value = number.whole;
	return 0;
}

size_t cl_choice_name(const char *choices, uint64_t value, const char **ret_name)
{
	const char *name = choices, *end = strchr(name, '|');

	for (; value && end; value--) {
		name = end + 1;
		end = strchr(name, '|');
	}
	*ret_name = name;
	if (value)
		return 0;
	return end ? (size_t)(end - name) : strlen(name);
}

static int choice_parse(const char *text, const char *choices, uint64_t *ret_value)
{
	const char *name;

	for (size_t value = 0, len; (len = cl_choice_name(choices, value, &name)); value++) {
		size_t same = 0;

		while (same < len && (text[same] | 0x20) == name[same])
			same++;
		if (same == len && !text[len]) {
			*ret_value = value;
			return 0;
		}
	}
	return -EINVAL;
}

int cl_quantity_parse(const char *text, const char *unit, uint64_t *ret_value)
{
	uint64_t value, per_unit;
	int r;

	if (!strcmp(unit, "bytes") || !strcmp(unit, "MiB")) {
		per_unit = unit[0] == 'M' ? 1u << 20 : 1;
		r = cl_size_parse(text, per_unit, &value);
	} else if (!strcmp(unit, "ms") || !strcmp(unit, "s")) {
		per_unit = unit[0] == 's' ? 1000 : 1;
		r = cl_duration_parse(text, per_unit, &value);
	} else if (!strcmp(unit, "MB/s")) {
		per_unit = MEGABYTE;
		r = cl_rate_parse(text, per_unit, &value);
		/* A limit is rounded down, but never to 0, which means no limit. */
		if (r == 0 && value > per_unit)
			value -= value % per_unit;
	} else if (!strcmp(unit, "IOPS")) {
		return cl_count_parse(text, ret_value);
	} else if (strchr(unit, '|')) {
		return choice_parse(text, unit, ret_value);
	} else {
		return integer_parse(text, !strcmp(unit, "%") ? "%" : "", ret_value);
	}
	if (r < 0 || value % per_unit)
		return r < 0 ? r : -EINVAL;
	*ret_value = value / per_unit;
	return 0;
}

static int hex_value(char c)
{
	c = lower(c);
	if (is_digit(c))
		return c - '0';
	return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

int cl_mac_parse(const char *text, uint8_t ret_mac[CL_MAC_BYTES])
{
	unsigned groups = 1, digits_per_group;
	char separator = '\0';
	uint64_t address = 0;

	for (const char *p = text; *p; p++) {
		if (hex_value(*p) >= 0)
			continue;
		if (!strchr(":-.", *p) || (separator && *p != separator) || groups == 6)
			return -EINVAL;
		separator = *p;
		groups++;
	}
	if (groups != 1 && groups != 3 && groups != 6)
		return -EINVAL;
	digits_per_group = 12 / groups;
	for (unsigned group = 0; group < groups; group++) {
		unsigned digits = 0;

		for (; hex_value(*text) >= 0 && digits < digits_per_group; text++, digits++)
			address = address << 4 | (uint64_t)hex_value(*text);
		if (digits != digits_per_group || hex_value(*text) >= 0)
			return -EINVAL;
		text += *text != '\0';
	}
	for (unsigned i = 0; i < CL_MAC_BYTES; i++)
		ret_mac[i] = (uint8_t)(address >> (40 - 8 * i));
	return 0;
}

void cl_mac_format(const uint8_t mac[CL_MAC_BYTES], char out[CL_MAC_TEXT_MAX])
{
	(void)snprintf(out, CL_MAC_TEXT_MAX, "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1],
		       mac[2], mac[3], mac[4], mac[5]);
}
