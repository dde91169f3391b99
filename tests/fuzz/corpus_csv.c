/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For csv_proto_fuzz: a batch, each local message, and each operation's request and reply. */
#include "csv/lib/local.h"
#include "csv/rpc/batch.h"
#include "tests/fuzz/corpus.h"

void corpus_csv(void)
{
	static const struct csv_batch batch = {
		.ticket = 1,
		.window = { 0, 8192, 1 << 20 },
		.count = 2,
		.ranges = { { 0, 4096 }, { 8192, 16384 } },
		.tail_bytes = 3,
	};
	static const struct csv_rpc_msg msg = {
		.name = "a",
		.name2 = "b",
		.vm = "a",
		.generation = 1,
		.leases = { 1,
			    1,
			    2,
			    { { .flags = CSV_LEASE_GRANTED }, { .flags = CSV_LEASE_CHANGED } } },
	};
	uint8_t wire[CSV_BATCH_WIRE_BYTES];

	corpus_write("csv_proto_fuzz", wire, csv_batch_encode(&batch, wire));
	for (unsigned type = CSV_LOCAL_HELLO; type < CSV_LOCAL_COUNT; type++) {
		const struct csv_local_msg local = { .type = type, .vm = "a" };

		corpus_write("csv_proto_fuzz", wire, csv_local_encode(&local, wire, sizeof(wire)));
	}
	for (unsigned op = CSV_OP_HELLO; op < CSV_OP_COUNT; op++) {
		for (unsigned kind = CSV_RPC_REQUEST; kind <= CSV_RPC_REPLY; kind++) {
			struct csv_rpc_hdr hdr = { .kind = kind,
						   .op = op,
						   .flags = CSV_HDR_LEASES | CSV_HDR_CLOSE };

			corpus_write("csv_proto_fuzz", wire,
				     csv_rpc_encode(&hdr, &msg, wire, sizeof(wire)));
		}
	}
}
