/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A number in a configuration: an integer, or a string with a unit such as "4G" or "5m". */
#ifndef CD_QUANTITY_JSON_H
#define CD_QUANTITY_JSON_H

#include <jansson.h>
#include <stdbool.h>
#include <string.h>

#include "common/cl_types.h"
#include "common/cl_units.h"

/* The unit that a member's name implies, for cl_quantity_parse(). */
static inline const char *cd_quantity_unit(const char *key)
{
	static const struct {
		const char *suffix, *unit;
	} units[] = { { "_mib", "MiB" },       { "size", "bytes" }, { "_ms", "ms" },
		      { "_s", "s" },	       { "mbps", "MB/s" },  { "iops", "IOPS" },
		      { "memory_buffer", "%" } };
	size_t len = strlen(key);

	for (size_t i = 0; i < CL_ARRAY_LEN(units); i++) {
		size_t suffix_len = strlen(units[i].suffix);

		if (len >= suffix_len && !strcmp(key + len - suffix_len, units[i].suffix))
			return units[i].unit;
	}
	return "";
}

/* False if value is neither.  A string of digits alone is a mistake in the JSON type. */
static inline bool cd_quantity_read(const json_t *value, const char *unit, json_int_t *ret_number)
{
	const char *text = json_string_value(value);
	uint64_t number;

	*ret_number = json_integer_value(value);
	if (!text)
		return json_is_integer(value);
	if (!text[strspn(text, "0123456789.")] || cl_quantity_parse(text, unit, &number) < 0 ||
	    number > INT64_MAX)
		return false;
	*ret_number = (json_int_t)number;
	return true;
}

#endif
