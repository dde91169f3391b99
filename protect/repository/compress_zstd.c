/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See seal.h. Each thread keeps its contexts until it ends. */
#include <zstd.h>
#include <zstd_errors.h>

#include "protect/repository/seal.h"

/* Level -1 omits Huffman coding, which takes half of the time. Hexadecimal IDs need it. */
#define LEVEL_DATA (-1)
#define LEVEL_JSON 1

struct contexts {
	ZSTD_CCtx *compress;
	ZSTD_DCtx *expand;
};

static pthread_once_t once = PTHREAD_ONCE_INIT;
static pthread_key_t contexts_key;

static void contexts_free(void *arg)
{
	struct contexts *contexts = arg;

	ZSTD_freeCCtx(contexts->compress);
	ZSTD_freeDCtx(contexts->expand);
	free(contexts);
}

static void key_create(void)
{
	if (pthread_key_create(&contexts_key, contexts_free))
		abort();
}

static struct contexts *contexts_get(void)
{
	struct contexts *contexts;

	pthread_once(&once, key_create);
	contexts = pthread_getspecific(contexts_key);
	if (contexts)
		return contexts;
	contexts = pr_alloc(sizeof(*contexts));
	contexts->compress = ZSTD_createCCtx();
	contexts->expand = ZSTD_createDCtx();
	if (!contexts->compress || !contexts->expand || pthread_setspecific(contexts_key, contexts))
		abort();
	return contexts;
}

void pr_zstd_compress(const void *data, size_t len_bytes, bool json, struct pr_buffer *out)
{
	const size_t bound = ZSTD_compressBound(len_bytes);
	const size_t done =
		ZSTD_compressCCtx(contexts_get()->compress, pr_buffer_reserve(out, bound), bound,
				  data, len_bytes, json ? LEVEL_JSON : LEVEL_DATA);

	if (ZSTD_isError(done)) /* out of memory */
		abort();
	out->len += done;
}

bool pr_zstd_expand(const void *data, size_t len_bytes, void *out, size_t out_bytes)
{
	return ZSTD_decompressDCtx(contexts_get()->expand, out, out_bytes, data, len_bytes) ==
	       out_bytes;
}

bool pr_zstd_expand_any(const void *data, size_t len_bytes, size_t max_bytes, struct pr_buffer *out)
{
	const unsigned long long stated = ZSTD_getFrameContentSize(data, len_bytes);
	size_t space = stated < max_bytes ? stated + 1 : MIN(8 * len_bytes + 1, max_bytes);

	for (;;) {
		const size_t done =
			ZSTD_decompressDCtx(contexts_get()->expand, pr_buffer_reserve(out, space),
					    space, data, len_bytes);

		if (!ZSTD_isError(done)) {
			out->len += done;
			return true;
		}
		if (ZSTD_getErrorCode(done) != ZSTD_error_dstSize_tooSmall || space == max_bytes)
			return false;
		space = MIN(4 * space, max_bytes);
	}
}
