/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See base.h. Comparisons use a random seed, which the guest does not know. */
#include <xxhash.h>

#include "protect/engine/base.h"

uint64_t pr_hash(uint64_t seed, const void *data, size_t len_bytes)
{
	return XXH3_64bits_withSeed(data, len_bytes, seed);
}

uint64_t pr_json_hash(const json_t *json)
{
	CL_CLEANUP_FREE char *text = json_dumps(json, JSON_COMPACT | JSON_SORT_KEYS);

	return text ? pr_hash(0, text, strlen(text)) & PR_ID_MASK : 0;
}

int pr_hashes(const struct cl_record *request, const uint8_t *data, uint8_t out[PR_HASHES_BYTES],
	      struct cl_record *ret_answer)
{
	const uint64_t seed = pr_hash(0, request->payload, request->payload_bytes);
	uint32_t n = 0;

	if (request->flags < 12 || request->flags > 20)
		return pr_fail(-EBADMSG, "the sender has requested an invalid comparison");
	for (uint64_t at = 0, len; at < request->len; at += len, n += PR_HASH_BYTES) {
		len = MIN(1u << request->flags, request->len - at);
		XXH128_canonicalFromHash((XXH128_canonical_t *)(out + n),
					 data == pr_zeros || cl_is_zero(data + at, len)
						 ? (XXH128_hash_t){ 0 }
						 : XXH3_128bits_withSeed(data + at, len, seed));
	}
	*ret_answer = *request;
	ret_answer->payload = out;
	ret_answer->payload_bytes = n;
	return 0;
}

/* By sector, the smallest unit of a write and of a disk's size. */
uint64_t pr_digest(uint64_t offset, const uint8_t *data, size_t len_bytes)
{
	uint64_t sum = 0;

	for (size_t at = 0; at < len_bytes; at += 512) {
		const uint64_t hash = cl_is_zero(data + at, 512) ? 0 : XXH3_64bits(data + at, 512);

		sum += hash ? pr_hash(offset + at, &hash, sizeof(hash)) : 0;
	}
	return sum;
}
