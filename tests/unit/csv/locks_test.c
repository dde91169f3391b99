/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The queue of the lock table. tests/sim/locks covers ranges and sessions. */
#include <errno.h>

#include "csv/locks/table.h"
#include "tests/unit/unit.h"

static struct csv_locks table;
static struct csv_lock_answer answer;
static struct csv_lock_request request;

static int ask(uint8_t node, enum csv_lock_verb verb, uint64_t ino)
{
	request.verb = verb;
	request.fh.ino = ino;
	request.lock.node = node;
	request.lock.write = true;
	return csv_locks_serve(&table, &request, &answer);
}

static void order(void)
{
	CU_ASSERT_EQUAL(ask(1, CSV_LOCK_WAIT, 1), 0);
	for (uint8_t node = 2; node <= 4; node++)
		CU_ASSERT_EQUAL(ask(node, CSV_LOCK_WAIT, 1), -EAGAIN);
	CU_ASSERT(!ask(1, CSV_LOCK_DROP, 1) && answer.wakes == 1 && answer.wake[0].node == 2);
	CU_ASSERT_EQUAL(ask(1, CSV_LOCK_WAIT, 1), -EAGAIN);
	CU_ASSERT(!ask(2, CSV_LOCK_CANCEL, 1) && answer.wakes == 1 && answer.wake[0].node == 3);
	/* Node 3 is silent, and loses its turn. */
	CU_ASSERT_EQUAL(ask(4, CSV_LOCK_WAIT, 1), -EAGAIN);
	request.now_ms += CSV_LOCK_TURN_MS;
	CU_ASSERT_EQUAL(ask(4, CSV_LOCK_WAIT, 1), 0);
	csv_locks_free(&table);
}

static void deadlock(void)
{
	for (uint8_t node = 1; node <= 3; node++)
		CU_ASSERT_EQUAL(ask(node, CSV_LOCK_TRY, node), 0);
	CU_ASSERT_EQUAL(ask(1, CSV_LOCK_WAIT, 2), -EAGAIN);
	CU_ASSERT_EQUAL(ask(2, CSV_LOCK_WAIT, 3), -EAGAIN);
	CU_ASSERT_EQUAL(ask(3, CSV_LOCK_WAIT, 1), -EDEADLK);
	CU_ASSERT_EQUAL(ask(2, CSV_LOCK_CANCEL, 3), 0);
	CU_ASSERT_EQUAL(ask(3, CSV_LOCK_WAIT, 1), -EAGAIN);
	csv_locks_free(&table);
}

static void closing(void)
{
	CU_ASSERT(!ask(1, CSV_LOCK_TRY, 1) && !ask(1, CSV_LOCK_CLOSING, 1));
	CU_ASSERT_EQUAL(ask(2, CSV_LOCK_TRY, 1), -EAGAIN);
	request.patient = true;
	CU_ASSERT_EQUAL(ask(2, CSV_LOCK_TRY, 1), -EINPROGRESS);
	request.now_ms += CSV_LOCK_CLOSING_MS;
	CU_ASSERT_EQUAL(ask(2, CSV_LOCK_TRY, 1), -EAGAIN);
	csv_locks_free(&table);
}

static void full_queue(void)
{
	CU_ASSERT_EQUAL(ask(1, CSV_LOCK_TRY, 1), 0);
	while (ask(2, CSV_LOCK_WAIT, 1) == -EAGAIN)
		request.lock.holder++;
	CU_ASSERT_EQUAL(table.waiting, CSV_LOCK_WAITERS_MAX);
	CU_ASSERT_EQUAL(ask(2, CSV_LOCK_WAIT, 1), -ENOLCK);
	csv_locks_free(&table);
}

UNIT_MAIN("locks", { "waiters go in order", order }, { "a deadlock over three files", deadlock },
	  { "a lock that is about to end", closing }, { "a full queue", full_queue })
