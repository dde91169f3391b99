/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sizes, rates, durations, counts and MAC addresses as administrators type them.  Every command
 * and every configuration reader uses these parsers.  Pure.
 *
 * A number is decimal and may have a fraction after a point.  A comma is refused, because "1,024"
 * has two readings.  A space may precede the unit.  Units are case-insensitive.
 *
 * The parsers return 0, -EINVAL (unknown spelling) or -ERANGE (overflow), and leave the output
 * unchanged on failure.
 */
#ifndef CL_UNITS_H
#define CL_UNITS_H

#include <stddef.h>
#include <stdint.h>

#define CL_MAC_BYTES	6u
#define CL_MAC_TEXT_MAX 18u

/*
 * "512", "4k", "1.5G", "4gb", "4Gi", "2 TiB".  All prefixes are powers of 1024.  A number without
 * a unit counts bare_bytes.  The result is rounded down to whole bytes.
 */
int cl_size_parse(const char *text, uint64_t bare_bytes, uint64_t *ret_bytes);

/*
 * Bytes per second: "100MB/s" (powers of 1000), "100MiB/s" (of 1024), "1Gbit/s".  "100M" and
 * "100MB" are read as sizes where bare_bytes is 1, and in powers of 1000 otherwise.  "Mbps" and
 * "Mb/s" are refused: they are used for both bits and bytes.
 */
int cl_rate_parse(const char *text, uint64_t bare_bytes, uint64_t *ret_bytes_per_s);

/* "500ms", "30s", "5m", "5 min", "1.5h", "1h30m", "2 days", "1w".  Whole milliseconds only. */
int cl_duration_parse(const char *text, uint64_t bare_ms, uint64_t *ret_ms);

/* "500", "100K", "1.5M", in powers of 1000.  Whole numbers only. */
int cl_count_parse(const char *text, uint64_t *ret_count);

/*
 * A whole number of `unit`, which is "bytes", "MiB", "ms", "s", "MB/s", "IOPS" or "%": "2m" is 120
 * of "s".  A unit such as "off|on" has names for the values from 0 on.  With any other unit the
 * text is a plain integer.
 */
int cl_quantity_parse(const char *text, const char *unit, uint64_t *ret_value);

/* The value's name in such a list, which is not terminated: its length, or 0 if it has none. */
size_t cl_choice_name(const char *choices, uint64_t value, const char **ret_name);

/* "52:54:00:12:34:56", "00-15-5D-01-02-03", "00155D010203" or "0015.5d01.0203". */
int cl_mac_parse(const char *text, uint8_t ret_mac[CL_MAC_BYTES]);
/* Lower case, with colons. */
void cl_mac_format(const uint8_t mac[CL_MAC_BYTES], char out[CL_MAC_TEXT_MAX]);

#endif
