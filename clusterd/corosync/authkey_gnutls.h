/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keys derived from corosync's, which every node has and no worker can read. */
#ifndef CD_AUTHKEY_GNUTLS_H
#define CD_AUTHKEY_GNUTLS_H

#include <stdint.h>

#define CD_DERIVED_KEY_BYTES 32u

/* HMAC-SHA-256 of the purpose. Reads the file: 0 or -errno. */
int cd_authkey_derive(const char *purpose, uint8_t ret_key[CD_DERIVED_KEY_BYTES]);

#endif
