/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A peer that keeps a recalled lease or window, sends a false commit, or uses an old session. */
#include <errno.h>
#include <string.h>

#include "csv/rpc/batch.h"
#include "tests/contract/csv_owner_contract.h"

static int32_t leasing_ask(uint64_t session, enum csv_rpc_op op, struct csv_fh fh)
{
	const struct csv_rpc_hdr h = {
		.op = op, .term = term, .flags = CSV_HDR_LEASES, .key = session
	};
	const struct csv_peer peer = { 2, 102, true };

	msg(fh, "");
	return csv_owner_serve(owner, &peer, &h, &m, &r, buf);
}

static int lease_kept(struct csv_fh fh)
{
	uint64_t epoch;

	/* A lease that has nearly expired before the change is no proof against its holder. */
	for (int tries = 0; !lease_warnings; tries++) {
		CHECK(tries < 5 && leasing_ask(5, CSV_OP_GETATTR, fh) == 0);
		CHECK(r.leases.renewed && r.leases.count == 1);
		epoch = r.leases.epoch;
		m.flags = CSV_SET_MODE;
		m.attr.mode = 0600;
		CHECK(ask(1, CSV_OP_SETATTR) == 0);
		CHECK(leasing_ask(5, CSV_OP_GETATTR, fh) == 0 && r.leases.epoch > epoch);
	}
	CHECK((r.attr.mode & 0777) == 0600 && !r.leases.count && !r.leases.renewed);
	CHECK(leasing_ask(4, CSV_OP_CLOSE, fh) == CSV_STATUS_MOVED);
	return 0;
}

static int32_t commit_ask(uint32_t node, struct csv_fh fh, const struct csv_batch *b)
{
	static uint8_t wire[CSV_BATCH_WIRE_BYTES];

	msg(fh, "");
	m.data = wire;
	m.data_bytes = csv_batch_encode(b, wire);
	return ask(node, CSV_OP_COMMIT);
}

static int window_kept(struct csv_fh fh)
{
	struct csv_batch b;

	msg(fh, "");
	m.len = 100;
	CHECK(ask(2, CSV_OP_RESERVE) == -EINVAL);
	m.len = 1 << 20;
	CHECK(ask(1, CSV_OP_RESERVE) == -EPERM); /* not open there */
	CHECK(ask(2, CSV_OP_RESERVE) == 0 && csv_batch_decode(r.data, r.data_bytes, &b) == 0);
	b.count = 1;
	b.ranges[0] = (struct csv_batch_range){ 0, 2 << 20 };
	CHECK(commit_ask(2, fh, &b) == -EBADMSG);
	b.ranges[0].end = 4096;
	CHECK(commit_ask(1, fh, &b) == -ESTALE);
	b.window.dev_off += 4096;
	CHECK(commit_ask(2, fh, &b) == -ESTALE);
	b.window.dev_off -= 4096;
	CHECK(ask(1, CSV_OP_GETATTR) == -ETIMEDOUT); /* never a stale size */
	CHECK(ask(2, CSV_OP_CLOSE) == 0);
	CHECK(commit_ask(2, fh, &b) == -ESTALE);
	CHECK(ask(1, CSV_OP_GETATTR) == 0 && !r.attr.size && !r.attr.blocks);
	return 0;
}

int keeps(void)
{
	struct csv_fh fh;

	msg((struct csv_fh){ 0 }, "kept");
	CHECK(ask(2, CSV_OP_CREATE) == 0);
	fh = r.attr.fh;
	answers = false;
	CHECK(!lease_kept(fh) && !window_kept(fh));
	answers = true;
	return 0;
}
