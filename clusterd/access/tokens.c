/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See tokens.h. */
#include "clusterd/access/tokens.h"

#include <string.h>

#include "clusterd/host/host.h"
#include "clusterd/system/field.h"
#include "clusterd/system/pki_gnutls.h"
#include "common/cl_time.h"

#define PREFIX	     "hf_"
#define PREFIX_BYTES (sizeof(PREFIX) - 1)
#define SECRET_BYTES ((size_t)32)

_Static_assert(CD_API_TOKEN_TEXT == PREFIX_BYTES + 2 * SECRET_BYTES + 1, "the text fits");
_Static_assert((int)CD_ROLE_OPERATOR == CORE_TOKEN_OPERATOR &&
		       (int)CD_ROLE_ADMIN == CORE_TOKEN_ADMIN,
	       "a stored role is an enum cd_role");

void cd_api_token_new(char ret_secret[CD_API_TOKEN_TEXT], uint8_t ret_hash[CORE_TOKEN_HASH_BYTES])
{
	uint8_t bytes[SECRET_BYTES];

	cd_pki_random(bytes, sizeof(bytes));
	memcpy(ret_secret, PREFIX, sizeof(PREFIX));
	cd_hex_encode(bytes, sizeof(bytes), ret_secret + PREFIX_BYTES);
	cd_pki_sha256(bytes, sizeof(bytes), ret_hash);
}

const struct core_token *cd_api_token_find(const struct cd *cd, const char *secret)
{
	uint8_t bytes[SECRET_BYTES], hash[CORE_TOKEN_HASH_BYTES];

	if (!cd_state(cd) || strncmp(secret, PREFIX, PREFIX_BYTES) != 0 ||
	    cd_hex_decode(secret + PREFIX_BYTES, bytes, sizeof(bytes)) < 0)
		return NULL;
	cd_pki_sha256(bytes, sizeof(bytes), hash);
	return core_token_match(cd_state(cd), hash, cl_clock_ms(CLOCK_REALTIME));
}

bool cd_api_tokens_current(const struct cd *cd)
{
	struct cd_host_status status = cd_host_status(cd);

	return status.open && status.votes.quorate && !status.frozen && !status.halted;
}
