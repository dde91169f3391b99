/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Spellings of sizes, rates, durations, counts and MAC addresses, and encodings of text files. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/cl_text.h"
#include "common/cl_types.h"
#include "common/cl_units.h"
#include "tests/unit/unit.h"

static void test_quantities(void)
{
	static const struct {
		const char *text, *unit;
		uint64_t value;
	} good[] = {
		{ "512", "bytes", 512 },     { "100K", "bytes", 102400 }, { "1.5G", "MiB", 1536 },
		{ "4gb", "MiB", 4096 },	     { "4Gi", "MiB", 4096 },	  { "4 GiB", "MiB", 4096 },
		{ ".5T", "MiB", 524288 },    { "2048", "MiB", 2048 },	  { "1.1K", "bytes", 1126 },
		{ "512B", "bytes", 512 },    { "5m", "s", 300 },	  { "5 min", "s", 300 },
		{ "1h30m", "s", 5400 },	     { "1h 30m", "s", 5400 },	  { "1.5H", "s", 5400 },
		{ "2 days", "s", 172800 },   { "0.5s", "ms", 500 },	  { "3000", "ms", 3000 },
		{ "100", "MB/s", 100 },	     { "100M", "MB/s", 100 },	  { "1GB/s", "MB/s", 1000 },
		{ "100MiB/s", "MB/s", 104 }, { "1Gbit/s", "MB/s", 125 },  { "0", "MB/s", 0 },
		{ "100K", "IOPS", 100000 },  { "1.5k", "IOPS", 1500 },	  { "20%", "%", 20 },
		{ "7", "nodes", 7 },
	};
	static const char *const bad[][2] = {
		{ "", "bytes" },       { "G", "bytes" },    { "1,5G", "bytes" },
		{ "1.G", "bytes" },    { "1.5", "bytes" },  { "-1G", "bytes" },
		{ "1GG", "bytes" },    { "1G1", "bytes" },  { "1e3", "bytes" },
		{ "100K", "MiB" },     { "1.1G", "MiB" },   { "500ms", "s" },
		{ "1h30", "s" },       { "30m1h", "s" },    { "1h ", "s" },
		{ "0.1ms", "ms" },     { "100K", "MB/s" },  { "100Mbps", "MB/s" },
		{ "100Mb/s", "MB/s" }, { "1.000", "IOPS" }, { "1KB", "IOPS" },
		{ "2k", "" },	       { "2%", "" },
	};
	uint64_t value;

	for (size_t i = 0; i < CL_ARRAY_LEN(good); i++) {
		value = 1;
		if (cl_quantity_parse(good[i].text, good[i].unit, &value) || value != good[i].value)
			fprintf(stderr, "misread: %s\n", good[i].text);
		CU_ASSERT_EQUAL(value, good[i].value);
	}
	for (size_t i = 0; i < CL_ARRAY_LEN(bad); i++)
		CU_ASSERT_EQUAL(cl_quantity_parse(bad[i][0], bad[i][1], &value), -EINVAL);
	CU_ASSERT_EQUAL(cl_size_parse("16384P", 1, &value), -ERANGE);
	CU_ASSERT_EQUAL(cl_duration_parse("99999999999999w", 1, &value), -ERANGE);
	CU_ASSERT(cl_rate_parse("100M", 1, &value) == 0 && value == 100u << 20);
	CU_ASSERT(cl_rate_parse("100MB/s", 1, &value) == 0 && value == 100000000);
}

static void test_mac_addresses(void)
{
	static const char *const good[] = { "00:15:5d:0a:02:03", "00-15-5D-0A-02-03",
					    "00155D0A0203", "0015.5d0a.0203" };
	static const char *const bad[] = { "",
					   "00:15:5d:0a:02",
					   "00:15:5d:0a:02:03:04",
					   "00:15-5d:0a:02:03",
					   "00155D0A020",
					   "00155D0A02034",
					   "001:5:5d:0a:02:03",
					   "00:15:5d:0a:02:0g",
					   "00:15:5d:0a:02:03:",
					   "+0:15:5d:0a:02:03" };
	char text[CL_MAC_TEXT_MAX];
	uint8_t mac[CL_MAC_BYTES];

	for (size_t i = 0; i < CL_ARRAY_LEN(good); i++) {
		CU_ASSERT_EQUAL_FATAL(cl_mac_parse(good[i], mac), 0);
		cl_mac_format(mac, text);
		CU_ASSERT_STRING_EQUAL(text, good[0]);
	}
	for (size_t i = 0; i < CL_ARRAY_LEN(bad); i++)
		CU_ASSERT_EQUAL(cl_mac_parse(bad[i], mac), -EINVAL);
}

#define DECODES(input, expected) decodes(input, sizeof(input) - 1, expected)

/* expected NULL: the input is not text. */
static bool decodes(const char *input, size_t len_bytes, const char *expected)
{
	char out[64];
	size_t len;
	int r = cl_text_decode(input, len_bytes, out, &len);

	return expected ? r == 0 && len == strlen(out) && !strcmp(out, expected) : r == -EILSEQ;
}

static void test_encodings(void)
{
	CU_ASSERT(DECODES("", ""));
	CU_ASSERT(DECODES("\xef\xbb\xbfx\r\ny\r\n", "x\ny\n"));
	CU_ASSERT(DECODES("x\ry\r", "x\ny\n"));
	CU_ASSERT(DECODES("x\ry\n", "x\ry\n"));
	CU_ASSERT(DECODES("\xff\xfex\0\xfc\0\r\0\n\0", "x\xc3\xbc\n"));
	CU_ASSERT(DECODES("\xfe\xff\0x\xd8\x3d\xde\x00", "x\xf0\x9f\x98\x80"));
	CU_ASSERT(DECODES("x\0y\0", "xy"));
	CU_ASSERT(DECODES("\0x\0y", "xy"));
	CU_ASSERT(DECODES("\xff\xfe\0\0x\0\0\0", "x"));
	CU_ASSERT(DECODES("\xff\xfex\0y", NULL));
	CU_ASSERT(DECODES("\xff\xfe\x3d\xd8x\0", NULL));
	CU_ASSERT(DECODES("xy\0z", NULL));
	CU_ASSERT(cl_utf8_valid("x\xc3\xbc"));
	CU_ASSERT(!cl_utf8_valid("x\xfc") && !cl_utf8_valid("\xc0\x80") &&
		  !cl_utf8_valid("\xe2\x82"));
}

UNIT_MAIN("cl_units", { "quantities", test_quantities }, { "MAC addresses", test_mac_addresses },
	  { "encodings", test_encodings })
