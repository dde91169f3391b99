/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For request_fuzz.c: what the requests for replicas and backups need of their node. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/protect/keeper.h"
#include "clusterd/shares/share.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/pki_gnutls.h"

uint8_t cd_protect_runner(const struct core_state *st, const struct core_vm *vm)
{
	return 1;
}

bool cd_protect_tracks(const struct core_state *st, const char *vm)
{
	return false;
}

int cd_share_local_mark(const char *share, char *error)
{
	return 0;
}

int cd_pki_fingerprint(const char *pem, uint8_t ret[CD_FINGERPRINT_BYTES])
{
	return -1;
}

int cd_exec_run(const char *const argv[], int timeout_ms, char *out, size_t cap_bytes)
{
	snprintf(out, cap_bytes, "{\"ok\":true}");
	return 0;
}
