/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The owner's checks of lock requests, and what a planned move leaves to the next owner. */
#include <errno.h>
#include <string.h>

#include "tests/contract/csv_owner_contract.h"

static int32_t lock_ask(uint32_t node, enum csv_lock_verb verb, struct csv_fh fh)
{
	msg(fh, "");
	m.flags = verb;
	m.seq = 1;
	m.lock = (struct csv_lock){ .node = node, .write = true };
	return ask(node, verb >= CSV_LOCK_RECLAIM ? CSV_OP_LOCK_RECLAIM : CSV_OP_LOCK);
}

static int reconnect(uint32_t node, struct csv_fh fh, bool holds)
{
	CHECK(greet(node) == 0);
	CHECK(!holds || lock_ask(node, CSV_LOCK_RECLAIM, fh) == 0);
	CHECK(lock_ask(node, CSV_LOCK_RECLAIM_END, fh) == 0);
	CHECK(ask(node, CSV_OP_RECLAIM_DONE) == 0);
	return 0;
}

static int lies(struct csv_fh fh)
{
	CHECK(lock_ask(1, CSV_LOCK_RECLAIM, fh) == -EAGAIN);
	CHECK(ask(1, CSV_OP_LOCK) == -EINVAL);
	m.flags = CSV_LOCK_TRY;
	CHECK(ask(1, CSV_OP_LOCK_RECLAIM) == -EINVAL); /* would pass the grace period */
	m.flags = CSV_LOCK_DROP;
	m.lock.node = 2;
	CHECK(ask(1, CSV_OP_LOCK) == -EPERM);
	msg(fh, "");
	snprintf(m.text, sizeof(m.text), "trusted.holdfast.generation");
	CHECK(ask(1, CSV_OP_GETXATTR) == -EOPNOTSUPP);
	CHECK(ask(1, CSV_OP_SETXATTR) == -EOPNOTSUPP);
	CHECK(ask(1, CSV_OP_REMOVEXATTR) == -EOPNOTSUPP);
	m.fh2 = fh;
	m.len = UINT64_MAX;
	CHECK(ask(1, CSV_OP_COPY) == -EINVAL);
	return 0;
}

int locks(struct csv_fh fh)
{
	CHECK(!reconnect(1, fh, false) && !reconnect(2, fh, false));
	CHECK(lock_ask(2, CSV_LOCK_TRY, fh) == 0);
	CHECK(!lies(fh));
	/* Node 2 is silent during two moves. */
	for (int i = 0; i < 2; i++) {
		CHECK(!owner_move() && !reconnect(1, fh, false));
		CHECK(lock_ask(1, CSV_LOCK_TRY, fh) == CSV_STATUS_GRACE);
	}
	CHECK(!reconnect(2, fh, true));
	CHECK(lock_ask(1, CSV_LOCK_TRY, fh) == -EAGAIN);
	CHECK(csv_owner_member_gone(owner, 2, UINT64_MAX) == 0);
	CHECK(lock_ask(1, CSV_LOCK_TRY, fh) == 0);
	return 0;
}
