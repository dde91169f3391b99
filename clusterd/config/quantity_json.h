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
	/* Scripts write 21600.0 for a computed value. */
	if (json_is_real(value) && json_real_value(value) >= 0 && json_real_value(value) < 1e15) {
		*ret_number = (json_int_t)json_real_value(value);
		return (double)*ret_number == json_real_value(value);
	}
	if (!text)
		return json_is_integer(value);
	if (!text[strspn(text, "0123456789.")] || cl_quantity_parse(text, unit, &number) < 0 ||
	    number > INT64_MAX)
		return false;
	*ret_number = (json_int_t)number;
	return true;
}

/* The end of a message about a value of the wrong JSON type, or "".  JSON_TRUE stands for a
 * boolean. */
static inline const char *cd_type_cause(const json_t *value, json_type expected)
{
	const char *text = json_string_value(value);

	if (!value || json_typeof(value) == expected ||
	    (expected == JSON_TRUE && json_is_false(value)))
		return "";
	if (expected == JSON_INTEGER && text)
		return text[0] && !text[strspn(text, "0123456789.")]
			       ? "; this value is a string: remove the quotes, or add a unit"
			       : "; this string is not a number with a fitting unit, or is out of "
				 "range";
	if (expected == JSON_INTEGER)
		return json_is_real(value) ? "; expected a whole number" : "; expected a number";
	if (expected == JSON_TRUE)
		return "; expected true or false, without quotes";
	if (expected == JSON_ARRAY)
		return "; expected a list in brackets";
	return "; expected a string in quotes";
}

#endif
