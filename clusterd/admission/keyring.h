/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The CAs in this node's tls folder, while the cluster changes to a new one
 * (docs/design/security.md#rekey).
 *
 *   ca.pem            the CAs that this node trusts; the first one signed its own certificates
 *   ca.key            the key of that first one
 *   next-*.{pem,key}  new CAs by their fingerprint, until the change is over
 *
 * A power cut at any moment leaves pairs that others trust, or that cd_roles_ensure() makes anew at
 * the next start.  Blocking; one thread at a time.
 */
#ifndef CD_KEYRING_H
#define CD_KEYRING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "clusterd/core/core.h"
#include "clusterd/system/pki_gnutls.h"

/* Makes a new CA and stores it as next-*.  0 or -errno. */
int cd_keyring_make(const char *cluster, uint8_t ret_ca[CD_FINGERPRINT_BYTES]);
/* Stores a new CA that another node made.  -EBADMSG: it is not that CA, or the key is another's. */
int cd_keyring_take(const uint8_t ca[CD_FINGERPRINT_BYTES], const char *cert, const char *key);
/* Reads one for another node: PEM texts, malloc'ed.  -ENOKEY: it is not here. */
int cd_keyring_give(const uint8_t ca[CD_FINGERPRINT_BYTES], char **ret_cert, char **ret_key);
/*
 * Brings the folder to the given step, earlier steps included.  -ENOKEY: the new CA is not here
 * yet.  error: one line.
 */
int cd_keyring_step(enum core_keys_step step, const uint8_t ca[CD_FINGERPRINT_BYTES],
		    const char *node, uint64_t admission, char *error, size_t cap_bytes);
/*
 * The mark of a key of corosync, which says which key it is and nothing of what is in it: of the one in this node's
 * file, or (next) of the one that follows from its CA.  0 or -errno.
 */
int cd_keyring_ring(bool next, uint8_t ret_mark[CD_FINGERPRINT_BYTES]);
/* Puts the key of that mark into corosync's file.  -ENOKEY: it is neither there nor follows from the CA. */
int cd_keyring_ring_take(const uint8_t mark[CD_FINGERPRINT_BYTES]);

#endif
