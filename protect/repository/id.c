/* SPDX-License-Identifier: GPL-2.0-or-later */
/* IDs and times as text. */
#include <stdio.h>
#include <time.h>

#include "protect/repository/objects.h"

#define DIGIT 0x10 /* marks the valid entries of digit_values */

static const uint8_t digit_values[256] = {
	['0'] = 0x10, 0x11, 0x12,	  0x13, 0x14, 0x15, 0x16, 0x17,
	0x18,	      0x19, ['a'] = 0x1a, 0x1b, 0x1c, 0x1d, 0x1e, 0x1f,
};

char *pr_id_print(char out[PR_ID_TEXT], const struct pr_id *id)
{
	static const char digits[] = "0123456789abcdef";

	for (size_t i = 0; i < PR_ID_BYTES; i++) {
		out[2 * i] = digits[id->bytes[i] >> 4];
		out[2 * i + 1] = digits[id->bytes[i] & 15];
	}
	out[PR_ID_TEXT - 1] = 0;
	return out;
}

bool pr_id_decode(const char *digits, struct pr_id *ret_id)
{
	unsigned valid = DIGIT;

	for (size_t i = 0; i < PR_ID_BYTES; i++) {
		const unsigned high = digit_values[(uint8_t)digits[2 * i]];
		const unsigned low = digit_values[(uint8_t)digits[2 * i + 1]];

		valid &= high & low;
		ret_id->bytes[i] = (uint8_t)(high << 4 | (low & 15));
	}
	return valid;
}

bool pr_id_parse(const char *text, struct pr_id *ret_id)
{
	return text && strlen(text) == PR_ID_TEXT - 1 && pr_id_decode(text, ret_id);
}

int pr_id_compare(const void *a, const void *b)
{
	return memcmp(a, b, PR_ID_BYTES);
}

bool pr_id_equal(const struct pr_id *a, const struct pr_id *b)
{
	return memcmp(a, b, PR_ID_BYTES) == 0;
}

bool pr_id_is_null(const struct pr_id *id)
{
	static const struct pr_id null;

	return pr_id_equal(id, &null);
}

char *pr_time_print(char out[PR_TIME_TEXT], uint64_t time_ms)
{
	const time_t seconds = (time_t)(time_ms / 1000);
	struct tm utc = { 0 };
	size_t len;

	gmtime_r(&seconds, &utc);
	len = strftime(out, PR_TIME_TEXT, "%Y-%m-%dT%H:%M:%S", &utc);
	snprintf(out + len, PR_TIME_TEXT - len, ".%03uZ", (unsigned)(time_ms % 1000));
	return out;
}

bool pr_time_parse(const char *text, uint64_t *ret_time_ms)
{
	struct tm local = { 0 }, zone = { 0 };
	const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &local);
	int64_t ms = 0;

	if (!rest)
		return false;
	if (*rest == '.') {
		rest++;
		for (int weight = 100; *rest >= '0' && *rest <= '9'; weight /= 10)
			ms += weight * (*rest++ - '0');
	}
	rest = strptime(rest, "%z", &zone);
	if (!rest || *rest)
		return false;
	ms += (timegm(&local) - zone.tm_gmtoff) * 1000;
	*ret_time_ms = (uint64_t)MAX(ms, 0);
	return true;
}
