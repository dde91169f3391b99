/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Encryption and compression. A sealed message is a nonce, AES-256-CTR text and a Poly1305-AES MAC.
 */
#ifndef PROTECT_REPOSITORY_SEAL_H
#define PROTECT_REPOSITORY_SEAL_H

#include "protect/repository/containers.h"
#include "protect/repository/objects.h"

#define PR_NONCE_BYTES 16u

/* In the order in which scrypt yields the parts. */
struct pr_seal_key {
	uint8_t encrypt[32], mac_k[16], mac_r[16];
};

/* seal_openssl.c */
void pr_random_fill(void *out, size_t len_bytes);
/* A secret of its own for each purpose. */
void pr_seal_key_derive(const struct pr_seal_key *key, const char *purpose, struct pr_id *ret);
bool pr_seal_key_stretch(const char *password, const struct pr_buffer *salt, uint64_t n, uint64_t r,
			 uint64_t p, struct pr_seal_key *ret_key);
/* `out` gets len_bytes + PR_SEAL_BYTES; plain may be out + PR_NONCE_BYTES. */
void pr_seal(const struct pr_seal_key *key, const void *plain, size_t len_bytes, void *out);
bool pr_seal_is_authentic(const struct pr_seal_key *key, const void *sealed, size_t len_bytes);
/* False: not authentic. `out` may be sealed + PR_NONCE_BYTES. */
bool pr_unseal(const struct pr_seal_key *key, const void *sealed, size_t len_bytes, void *out);
json_t *pr_base64_json(const void *data, size_t len_bytes);
/* Appends to `out`. */
bool pr_base64_read(const char *text, struct pr_buffer *out);

/* compress_zstd.c */
/* Appends one frame to `out`. */
void pr_zstd_compress(const void *data, size_t len_bytes, bool json, struct pr_buffer *out);
/* False unless the result has exactly out_bytes. */
bool pr_zstd_expand(const void *data, size_t len_bytes, void *out, size_t out_bytes);
/* For an unknown length. Appends to `out`. */
bool pr_zstd_expand_any(const void *data, size_t len_bytes, size_t max_bytes,
			struct pr_buffer *out);

#endif
