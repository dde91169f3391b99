/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One-time codes (RFC 6238: SHA-1, 6 digits, 30 s) and recovery codes. No I/O. */
#ifndef CD_TOTP_H
#define CD_TOTP_H

#include "clusterd/core/core.h"

#define CD_TOTP_KEY_BYTES 20u
#define CD_TOTP_KEY_TEXT  33u
#define CD_RECOVERY_TEXT  12u

/* Random bytes. The authenticator gets only `codes`, so it cannot derive the recovery codes. */
struct cd_totp_keys {
	uint8_t codes[CD_TOTP_KEY_BYTES], recovery[CD_TOTP_KEY_BYTES];
};

/* In base 32, for the authenticator. */
void cd_totp_key_text(const struct cd_totp_keys *keys, char ret_text[CD_TOTP_KEY_TEXT]);
void cd_totp_recovery_text(const struct cd_totp_keys *keys, unsigned number,
			   char ret_text[CD_RECOVERY_TEXT]);
/* Sets `step` and `used_codes` of the record, as CORE_ACCESS_TRY_CODE needs them. */
void cd_totp_match(const struct cd_totp_keys *keys, const char *typed, uint64_t wall_ms,
		   struct core_access_record *record);

#endif
