/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/cl_types.h"

const char *cl_outcome_name(enum cl_outcome outcome)
{
	switch (outcome) {
	case CL_DONE:
		return "done";
	case CL_FAILED:
		return "failed";
	case CL_UNKNOWN:
		return "unknown";
	}
	return "invalid";
}

static bool is_alnum(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

static bool name_valid(const char *name, bool unit)
{
	size_t i;

	if (!name || !is_alnum(name[0]))
		return false;
	for (i = 0; name[i]; i++) {
		if (i >= CL_NAME_MAX - 1)
			return false;
		if (!is_alnum(name[i]) && name[i] != '.' && name[i] != '_' && name[i] != '-' &&
		    !(unit && (name[i] == '@' || name[i] == ':')))
			return false;
	}
	return true;
}

bool cl_name_valid(const char *name)
{
	return name_valid(name, false);
}

bool cl_unit_valid(const char *name)
{
	return name_valid(name, true);
}

/* A CRC is linear: a byte's remainder (polynomial 0x82f63b78, reflected) is the sum of those of its bits. */
#define CRC_BIT(n, bit, remainder) ((n) >> (bit) & 1 ? (remainder) : 0)
#define CRC_1(n) (CRC_BIT(n, 0, 0xf26b8303u) ^ CRC_BIT(n, 1, 0xe13b70f7u) ^ CRC_BIT(n, 2, 0xc79a971fu) ^ \
		  CRC_BIT(n, 3, 0x8ad958cfu) ^ CRC_BIT(n, 4, 0x105ec76fu) ^ CRC_BIT(n, 5, 0x20bd8edeu) ^ \
		  CRC_BIT(n, 6, 0x417b1dbcu) ^ CRC_BIT(n, 7, 0x82f63b78u))
#define CRC_4(n)  CRC_1(n), CRC_1((n) + 1), CRC_1((n) + 2), CRC_1((n) + 3)
#define CRC_16(n) CRC_4(n), CRC_4((n) + 4), CRC_4((n) + 8), CRC_4((n) + 12)
#define CRC_64(n) CRC_16(n), CRC_16((n) + 16), CRC_16((n) + 32), CRC_16((n) + 48)

uint32_t cl_crc32c(uint32_t crc, const void *data, size_t len_bytes)
{
	static const uint32_t remainders[256] = { CRC_64(0), CRC_64(64), CRC_64(128), CRC_64(192) };
	const uint8_t *p = data;

	crc = ~crc;
	while (len_bytes--)
		crc = crc >> 8 ^ remainders[(crc ^ *p++) & 0xff];
	return ~crc;
}

uint64_t cl_hash64(uint64_t seed, const void *data, size_t len_bytes)
{
	const uint8_t *p = data;
	uint64_t hash = seed ^ 0xcbf29ce484222325ull;

	while (len_bytes--) {
		hash ^= *p++;
		hash *= 0x100000001b3ull;
	}
	return hash;
}
