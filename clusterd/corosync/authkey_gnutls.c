/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See authkey_gnutls.h. */
#include "clusterd/corosync/authkey_gnutls.h"

#include <errno.h>
#include <gnutls/crypto.h>
#include <string.h>

#include "clusterd/corosync/corosync_files_exec.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

int cd_authkey_derive(const char *purpose, uint8_t ret_key[CD_DERIVED_KEY_BYTES])
{
	CL_CLEANUP_FREE char *authkey = NULL;
	char path[CD_PATH_MAX];
	size_t len = 0;
	int rc;

	cd_path(path, sizeof(path), CD_DIR_COROSYNC, "authkey");
	rc = cd_file_read(path, 16 * (size_t)CD_AUTHKEY_BYTES, &authkey, &len);
	if (rc < 0)
		return rc;
	if (len < CD_DERIVED_KEY_BYTES || gnutls_hmac_fast(GNUTLS_MAC_SHA256, authkey, len, purpose,
							   strlen(purpose), ret_key) != 0)
		rc = -EBADMSG;
	explicit_bzero(authkey, len);
	return rc;
}
