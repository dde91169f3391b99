/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Command line values; see parse.h. */
#include "clusterd/ctl/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/cl_units.h"

int ctl_size_parse(const char *text, uint64_t *ret_bytes)
{
	return cl_size_parse(text, 1, ret_bytes);
}

int ctl_period_parse(const char *text, uint64_t default_ms, uint64_t *ret_ms)
{
	return cl_duration_parse(text, default_ms, ret_ms);
}

int ctl_quantity_parse(const char *text, const char *unit, uint64_t min, uint64_t max, uint64_t *ret_value)
{
	uint64_t v;
	int rc = cl_quantity_parse(text, unit, &v);

	if (rc < 0)
		return rc;
	if (v < min || v > max)
		return -ERANGE;
	*ret_value = v;
	return 0;
}

int ctl_number_parse(const char *text, uint64_t min, uint64_t max, uint64_t *ret_value)
{
	return ctl_quantity_parse(text, "", min, max, ret_value);
}

unsigned ctl_distance(const char *a, const char *b)
{
	unsigned rows[3][CTL_WORD_MAX + 1]; /* of the last three letters of a */
	size_t n = strlen(a), m = strlen(b);

	if (n > CTL_WORD_MAX || m > CTL_WORD_MAX)
		return CTL_WORD_MAX + 1;
	for (size_t j = 0; j <= m; j++)
		rows[0][j] = (unsigned)j;
	for (size_t i = 1; i <= n; i++) {
		unsigned *now = rows[i % 3], *last = rows[(i + 2) % 3], *before = rows[(i + 1) % 3];

		now[0] = (unsigned)i;
		for (size_t j = 1; j <= m; j++) {
			unsigned d = last[j - 1] + (a[i - 1] != b[j - 1]);

			d = last[j] + 1 < d ? last[j] + 1 : d;
			d = now[j - 1] + 1 < d ? now[j - 1] + 1 : d;
			if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] &&
			    before[j - 2] + 1 < d)
				d = before[j - 2] + 1;
			now[j] = d;
		}
	}
	return rows[n % 3][m];
}

bool ctl_near(const char *word, const char *other)
{
	size_t len = strlen(word);

	return len > 1 && ctl_distance(word, other) <= (len < 4 ? 1u : len < 8 ? 2u : 3u);
}

#define WORD_LETTERS "abcdefghijklmnopqrstuvwxyz-"

/* Takes a word of letters from *text, if one stands there. */
static void word_take(const char **text, char out[CTL_WORD_MAX])
{
	size_t len = strspn(*text, WORD_LETTERS);

	out[0] = '\0';
	if (((*text)[len] && (*text)[len] != ' ') || **text == '-' || len >= CTL_WORD_MAX)
		return;
	memcpy(out, *text, len);
	out[len] = '\0';
	*text += len + ((*text)[len] == ' ');
}

void ctl_usage_parse(const char *usage, struct ctl_words *ret_words)
{
	word_take(&usage, ret_words->noun);
	word_take(&usage, ret_words->verb);
	ret_words->more[0] = '\0';
	if (ret_words->verb[0])
		word_take(&usage, ret_words->more);
	ret_words->count = 1 + (ret_words->verb[0] != '\0') + (ret_words->more[0] != '\0');
	/* Arguments come first: what follows an option is its value. */
	for (ret_words->args = 0; *usage && *usage != '[' && *usage != '-'; ret_words->args++) {
		usage += strcspn(usage, " ");
		usage += *usage == ' ';
	}
	ret_words->more_args = usage[0] == '[' && usage[1] >= 'A' && usage[1] <= 'Z';
}

bool ctl_usage_names(const char *usage, const char *option)
{
	size_t len = strlen(option);

	for (const char *at = strstr(usage, "--"); at; at = strstr(at + 2, "--"))
		if (strncmp(at + 2, option, len) == 0 && strspn(at + 2 + len, WORD_LETTERS) == 0)
			return true;
	return false;
}

void ctl_size_text(uint64_t bytes, char *out, size_t cap_bytes)
{
	static const char *const units[] = { "B", "KiB", "MiB", "GiB", "TiB", "PiB" };
	uint64_t rest = 0;
	unsigned i = 0;

	while (bytes >= 1024 && i + 1 < CL_ARRAY_LEN(units)) {
		rest = bytes % 1024;
		bytes /= 1024;
		i++;
	}
	if (rest)
		snprintf(out, cap_bytes, "%llu.%llu %s", (unsigned long long)bytes,
			 (unsigned long long)(rest * 10 / 1024), units[i]);
	else
		snprintf(out, cap_bytes, "%llu %s", (unsigned long long)bytes, units[i]);
}
