/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A message of the owner's RPC and of the local socket: decoded or refused; what decodes encodes to
 * the same bytes.
 *
 * fuzz-sources: csv/rpc/proto.c csv/rpc/batch.c csv/client/cache.c csv/lib/local.c common/cl_types.c common/cl_wire.c
 */
#include "csv/client/cache.h"
#include "csv/lib/local.h"
#include "csv/rpc/batch.h"
#include "csv/rpc/proto.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void batch_try(const uint8_t *data, size_t size)
{
	static uint8_t again[CSV_BATCH_WIRE_BYTES];
	static struct csv_batch b;

	if (csv_batch_decode(data, size, &b))
		return;
	if (csv_batch_bytes(&b) > b.window.len || csv_batch_encode(&b, again) != size || memcmp(again, data, size))
		abort();
}

static void cache_try(const struct csv_rpc_hdr *hdr, const struct csv_rpc_msg *reply)
{
	static const struct csv_rpc_msg request = {.name = "a", .name2 = "b"};
	struct csv_cache *cache = csv_cache_new();
	struct csv_attr attr;

	csv_cache_learn(cache, &(struct csv_answered){hdr->op, &request, reply, hdr->status, 1});
	(void)csv_cache_find(cache, request.fh, "a", 1, &attr);
	csv_cache_free(cache);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static uint8_t again[CSV_RPC_BODY_MAX + CSV_RPC_HEADER_BYTES];
	static struct csv_wire_extent extents[64];
	static struct csv_local_msg local;
	static struct csv_rpc_msg msg;
	struct csv_rpc_hdr hdr;

	batch_try(data, size);
	(void)csv_local_decode(data, size, &local);
	(void)csv_extents_decode(data, size, 4096, extents, 64);
	if (size < CSV_RPC_HEADER_BYTES || csv_rpc_header_decode(data, &hdr) ||
	    hdr.body_bytes != size - CSV_RPC_HEADER_BYTES)
		return 0;
	if (csv_rpc_body_decode(&hdr, data + CSV_RPC_HEADER_BYTES, &msg))
		return 0;
	if (msg.leases.count)
		cache_try(&hdr, &msg);
	if (csv_rpc_encode(&hdr, &msg, again, sizeof(again)) != (long)size || memcmp(again, data, size))
		abort();
	return 0;
}
