/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See outside.h. */
#include <gnutls/crypto.h>
#include <string.h>

#include "clusterd/corosync/authkey_gnutls.h"
#include "clusterd/requests/outside.h"
#include "clusterd/system/field.h"

#define PURPOSE "holdfast VM definition"

void cd_outside_seal(const char *entry, char ret_seal[CD_SEAL_TEXT])
{
	uint8_t key[CD_DERIVED_KEY_BYTES], seal[CD_SEAL_TEXT / 2];

	ret_seal[0] = '\0';
	if (cd_authkey_derive(PURPOSE, key) == 0 &&
	    gnutls_hmac_fast(GNUTLS_MAC_SHA256, key, sizeof(key), entry, strlen(entry), seal) == 0)
		cd_hex_encode(seal, sizeof(seal), ret_seal);
	explicit_bzero(key, sizeof(key));
}

bool cd_outside_is_sealed(const char *entry, const char *seal)
{
	char expected[CD_SEAL_TEXT];

	cd_outside_seal(entry, expected);
	return expected[0] && strlen(seal) == strlen(expected) &&
	       gnutls_memcmp(seal, expected, strlen(expected)) == 0;
}
