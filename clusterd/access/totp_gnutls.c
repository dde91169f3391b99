/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See totp.h. */
#include "clusterd/access/totp.h"

#include <ctype.h>
#include <endian.h>
#include <gnutls/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STEP_MS	  30000u
#define MAC_BYTES 20u

static void counter_mac(const uint8_t key[CD_TOTP_KEY_BYTES], uint64_t counter,
			uint8_t ret_mac[MAC_BYTES])
{
	const uint64_t counter_be = htobe64(counter);

	if (gnutls_hmac_fast(GNUTLS_MAC_SHA1, key, CD_TOTP_KEY_BYTES, &counter_be,
			     sizeof(counter_be), ret_mac) < 0)
		abort();
}

static void base32_print(const uint8_t *bytes, unsigned digits, char *out)
{
	for (unsigned i = 0; i < digits; i++) {
		unsigned value = 0;

		for (unsigned bit = 5 * i; bit < 5 * i + 5; bit++)
			value = value << 1 | (bytes[bit / 8] >> (7 - bit % 8) & 1);
		out[i] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"[value];
	}
	out[digits] = '\0';
}

void cd_totp_key_text(const struct cd_totp_keys *keys, char ret_text[CD_TOTP_KEY_TEXT])
{
	base32_print(keys->codes, CD_TOTP_KEY_TEXT - 1, ret_text);
}

void cd_totp_recovery_text(const struct cd_totp_keys *keys, unsigned number,
			   char ret_text[CD_RECOVERY_TEXT])
{
	uint8_t mac[MAC_BYTES];

	counter_mac(keys->recovery, number, mac);
	base32_print(mac, 5, ret_text);
	ret_text[5] = '-';
	base32_print(mac + 4, 5, ret_text + 6);
}

/* RFC 4226, section 5.3. */
static void code_print(const struct cd_totp_keys *keys, uint64_t step, char out[CD_RECOVERY_TEXT])
{
	uint8_t mac[MAC_BYTES];
	uint32_t word_be;

	counter_mac(keys->codes, step, mac);
	memcpy(&word_be, mac + (mac[MAC_BYTES - 1] & 15), sizeof(word_be));
	snprintf(out, CD_RECOVERY_TEXT, "%06u", (be32toh(word_be) & 0x7fffffff) % 1000000);
}

/* Drops case, spaces and dashes, and reads the letters O and I as the digits that look alike. */
static void normalize(const char *text, char out[CD_RECOVERY_TEXT])
{
	memset(out, 0, CD_RECOVERY_TEXT);
	for (size_t len = 0; *text && len < CD_RECOVERY_TEXT; text++) {
		const int c = toupper((unsigned char)*text);

		if (isalnum(c))
			out[len++] = (char)(c == 'O' ? '0' : c == 'I' ? '1' : c);
	}
}

static bool is_same(const char *typed, const char *code)
{
	char a[CD_RECOVERY_TEXT], b[CD_RECOVERY_TEXT];

	normalize(typed, a);
	normalize(code, b);
	return gnutls_memcmp(a, b, sizeof(a)) == 0;
}

void cd_totp_match(const struct cd_totp_keys *keys, const char *typed, uint64_t wall_ms,
		   struct core_access_record *record)
{
	const uint64_t now = wall_ms / STEP_MS;
	char code[CD_RECOVERY_TEXT];

	record->step = record->used_codes = 0;
	for (uint64_t step = now - (now > 0); step <= now + 1; step++) {
		code_print(keys, step, code);
		if (is_same(typed, code))
			record->step = step;
	}
	for (unsigned number = 0; number < CORE_RECOVERY_CODES; number++) {
		cd_totp_recovery_text(keys, number, code);
		if (is_same(typed, code))
			record->used_codes = (uint16_t)(1u << number);
	}
}
