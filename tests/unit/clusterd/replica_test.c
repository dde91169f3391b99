/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/replica: what one node alone tells its log. */
#include "clusterd/core/timing.h"
#include "clusterd/log/internal.h"
#include "clusterd/replica/replica_int.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#define PACKETS_MAX 64u

static struct replica *r;
static uint64_t now = 1000, stored, round_asked;
static unsigned lists, packets;
static struct {
	size_t len;
	uint8_t data[60000];
} queue[PACKETS_MAX];

static void sink(void *arg, const struct replica_out *out)
{
	(void)arg;
	if (out->kind == REPLICA_STORE) {
		stored = out->log->op;
	} else if (out->kind == REPLICA_MULTICAST && packets < PACKETS_MAX) {
		queue[packets].len = out->len_bytes;
		memcpy(queue[packets++].data, out->data, out->len_bytes);
	} else if (out->kind == REPLICA_TASK && out->task->kind == REPLICA_LIST) {
		round_asked = out->task->round;
		lists++;
	}
}

/* It hears itself, its disk is fast, and time goes on. */
static void settle(void)
{
	for (int i = 0; i < 40; i++) {
		now += 100;
		replica_durable(r, now, stored);
		replica_timer(r, now, now);
		for (unsigned p = 0; p < packets; p++)
			replica_message(r, now, 1, queue[p].data, queue[p].len);
		packets = 0;
	}
}

static void answer(uint64_t round, uint16_t cpus)
{
	replica_hello(r, now, &(struct replica_inventory){ .memory_mib = 4096, .cpus = cpus, .csvd = 1, .round = round });
}

static void cluster_of_one(void)
{
	static struct core_command cmd = { .kind = CORE_CMD_INIT, .node = 1, .level = CORE_LEVEL, .name = "c",
					   .target = "n1", .address = "10.0.0.1" };
	const uint8_t boot_id[16] = { 1 };

	r = calloc(1, sizeof(*r));
	CU_ASSERT_PTR_NOT_NULL_FATAL(r);
	replica_init(r, 1, boot_id, 7, sink, NULL);
	CU_ASSERT_EQUAL(replica_bootstrap(r, &cmd), 0);
	CU_ASSERT_EQUAL(replica_start(r, now, 0), 0);
	replica_config(r, now, 1, 1, true);
	settle();
}

static void raising_the_level_takes_a_snapshot(void)
{
	static struct core_command raise = { .kind = CORE_CMD_CLUSTER_LEVEL };

	cluster_of_one();
	answer(round_asked, 1);
	settle();
	r->st.level = CORE_LEVEL_RELEASED;
	CU_ASSERT_EQUAL(r->log.base.seq, 0);
	CU_ASSERT_NOT_EQUAL(replica_propose(r, &raise, 0), 0);
	settle();
	CU_ASSERT_EQUAL(r->st.level, CORE_LEVEL);
	CU_ASSERT_NOT_EQUAL(r->log.base.seq, 0);
	free(r);
}

/* A list that was begun before something ended may still have it (seed 6539681). */
static void a_list_of_before_does_not_count(void)
{
	uint64_t before;

	cluster_of_one();
	CU_ASSERT_EQUAL_FATAL(lists > 0, true);
	before = round_asked;
	lists = 0;
	replica_hello_anew(r); /* as when it has ended its VMs */
	settle();
	CU_ASSERT_TRUE(lists > 0);
	CU_ASSERT_NOT_EQUAL(round_asked, before);
	answer(before, 3);
	settle();
	CU_ASSERT_FALSE(r->hello_done);
	answer(round_asked, 5);
	settle();
	CU_ASSERT_TRUE(r->hello_done);
	CU_ASSERT_EQUAL(r->st.nodes[1].cpus, 5);
	free(r);
}

/* Here a commit takes several rounds of settle(), nearly as long as a tick. */
static void cluster_time_keeps_up_with_slow_commits(void)
{
	uint64_t began_ms, cluster_ms;

	cluster_of_one();
	answer(round_asked, 1);
	settle();
	r->st.keys.retry_ms = r->st.now_ms + CORE_NEAR_MS - 1;
	r->st.tick_ms = CORE_TICK_MS;
	began_ms = now;
	cluster_ms = r->st.now_ms;
	for (int i = 0; i < 5; i++)
		settle();
	CU_ASSERT_TRUE(r->st.now_ms - cluster_ms <= now - began_ms);
	CU_ASSERT_TRUE(r->st.now_ms - cluster_ms >= now - began_ms - 3 * CORE_TICK_MS);
	free(r);
}

static void a_failed_snapshot_is_reported(void)
{
	cluster_of_one();
	r->st.batch.len_bytes = LOG_SNAPSHOT_R2;
	CU_ASSERT(log_snapshot_take(&r->log) && !r->snapshot_failed);
	r->st.level = CORE_LEVEL_R2; /* a node of that release could not receive the snapshot */
	CU_ASSERT(!log_snapshot_take(&r->log) && r->snapshot_failed);
	r->st.batch.len_bytes = 0;
	CU_ASSERT(log_snapshot_take(&r->log) && !r->snapshot_failed);
	free(r);
}

static void a_reboot_is_no_csvd_failure(void)
{
	cluster_of_one();
	answer(round_asked, 1);
	settle();
	r->st.nodes[1].csvd = 1;
	r->boot_id[0]++;
	replica_csvd_lost(r, now);
	settle();
	CU_ASSERT_EQUAL(r->st.nodes[1].csvd, 1);
	r->boot_id[0]--;
	replica_csvd_lost(r, now);
	settle();
	CU_ASSERT_EQUAL(r->st.nodes[1].csvd, 0);
	free(r);
}

UNIT_MAIN("replica", { "a list of before does not count", a_list_of_before_does_not_count },
	  { "a reboot is no csvd failure", a_reboot_is_no_csvd_failure },
	  { "a failed snapshot is reported", a_failed_snapshot_is_reported },
	  { "raising the level takes a snapshot", raising_the_level_takes_a_snapshot },
	  { "cluster time keeps up with slow commits", cluster_time_keeps_up_with_slow_commits })
