/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See digest.h. */
#include "common/uefi/digest.h"

#include <nettle/base16.h>
#include <nettle/sha2.h>

struct cl_uefi_digest cl_uefi_digest(const void *data, size_t len_bytes)
{
	struct cl_uefi_digest digest = { "" };
	uint8_t bytes[SHA256_DIGEST_SIZE];
	struct sha256_ctx context;

	sha256_init(&context);
	sha256_update(&context, len_bytes, data);
	sha256_digest(&context, sizeof(bytes), bytes);
	base16_encode_update(digest.text, sizeof(bytes), bytes);
	return digest;
}
