/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks a certificate for the web console, which a CA outside the cluster has issued. No I/O. */
#ifndef CD_CERTIFICATE_H
#define CD_CERTIFICATE_H

#include "clusterd/core/core.h"

#define CD_CERTIFICATE_PEM_MAX 24000u

struct cd_certificate {
	/* The key, the server's certificate, then its issuers in order. */
	char pem[CD_CERTIFICATE_PEM_MAX];
	char error[400];
};

/*
 * chain: PEM certificates in any order. Sets `subjects`, `expires_ms` and `warn_ms` of the record.
 * False: see `error`, which never quotes the input.
 */
bool cd_certificate_check(const char *chain, const char *key, uint64_t wall_ms,
			  struct cd_certificate *ret, struct core_access_record *record);

#endif
