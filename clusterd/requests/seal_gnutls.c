/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See outside.h. The key derives from corosync's, which every node has and no worker can read. */
#include <gnutls/crypto.h>
#include <string.h>

#include "clusterd/corosync/corosync_files_exec.h"
#include "clusterd/requests/outside.h"
#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

#define PURPOSE "holdfast VM definition"

void cd_outside_seal(const char *entry, char ret_seal[CD_SEAL_TEXT])
{
	uint8_t key[CD_SEAL_TEXT / 2], seal[CD_SEAL_TEXT / 2];
	CL_CLEANUP_FREE char *authkey = NULL;
	char path[CD_PATH_MAX];
	size_t len = 0;

	ret_seal[0] = '\0';
	cd_path(path, sizeof(path), CD_DIR_COROSYNC, "authkey");
	if (cd_file_read(path, 16 * (size_t)CD_AUTHKEY_BYTES, &authkey, &len) < 0 ||
	    len < sizeof(key))
		return;
	if (gnutls_hmac_fast(GNUTLS_MAC_SHA256, authkey, len, PURPOSE, strlen(PURPOSE), key) == 0 &&
	    gnutls_hmac_fast(GNUTLS_MAC_SHA256, key, sizeof(key), entry, strlen(entry), seal) == 0)
		cd_hex_encode(seal, sizeof(seal), ret_seal);
	explicit_bzero(authkey, len);
	explicit_bzero(key, sizeof(key));
}

bool cd_outside_is_sealed(const char *entry, const char *seal)
{
	char expected[CD_SEAL_TEXT];

	cd_outside_seal(entry, expected);
	return expected[0] && strlen(seal) == strlen(expected) &&
	       gnutls_memcmp(seal, expected, strlen(expected)) == 0;
}
