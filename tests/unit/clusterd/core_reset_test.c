/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/core/node/loss.c: the unanswered writes of a node that resets itself. */
#include "clusterd/core/node/loss.h"
#include "tests/unit/clusterd/core_flow.h"

#include <errno.h>

#include "tests/unit/unit.h"

static uint8_t host;

/* The owner cannot reach the LUN, and resets itself before its fence ends. */
static void owner_resets_without_lun(void)
{
	flow_cluster();
	host = st.volumes[0].owner;
	st.volumes[0].mute = CORE_NODE_BIT(host);
	flow_members(7 & ~CORE_NODE_BIT(host), 7 & ~CORE_NODE_BIT(host));
	flow_members(7, 7);
	flow_hello(host, host);
	flow_answer(CORE_FX_NODE_RESET, host, CL_DONE, 0);
	CU_ASSERT_PTR_NOT_NULL_FATAL(flow_effect(CORE_FX_FENCE, 0));
	CU_ASSERT_TRUE(flow_effect(CORE_FX_FENCE, 0)->flags & CORE_FLAG_RESET);
	CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_VOL_OWN, 0));
}

static void takeover_waits_for_lun_reset(void)
{
	owner_resets_without_lun();
	flow_answer(CORE_FX_FENCE, 0, CL_UNKNOWN, 0);
	flow_tick(st.timing.retry_ms + 1000);
	CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_VOL_OWN, 0));
	flow_answer(CORE_FX_FENCE, 0, CL_FAILED, ENOKEY);
	CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_VOL_JOIN, host));
	CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_VOL_OWN, 0));
}

static void old_key_proves_no_later_incarnation(void)
{
	owner_resets_without_lun();
	flow_answer(CORE_FX_VOL_JOIN, host, CL_DONE, 0);
	flow_members(7 & ~CORE_NODE_BIT(host), 7 & ~CORE_NODE_BIT(host));
	flow_answer(CORE_FX_FENCE, 0, CL_DONE, 0);
	CU_ASSERT_FALSE_FATAL(st.nodes[host].over);
	CU_ASSERT_EQUAL(flow_effect(CORE_FX_FENCE, 0)->pr_key, st.nodes[host].pr_key);
}

static void io_is_abandoned_only_before_a_lun_reset(void)
{
	const struct core_node *lost = &st.nodes[3];

	flow_cluster();
	flow_members(3, 3);
	CU_ASSERT_TRUE(core_node_may_abandon_io(&st, lost));
	st.level = CORE_LEVEL_R3;
	CU_ASSERT_FALSE(core_node_may_abandon_io(&st, lost));
	flow_lose(3);
	CU_ASSERT_TRUE(core_node_may_abandon_io(&st, lost));
}

static void io_on_a_share_waits_for_its_fence(void)
{
	const struct core_node *lost = &st.nodes[3];

	flow_cluster();
	st.volumes[st.volume_count++] = st.volumes[0];
	st.volumes[1].lun[0] = '/';
	CU_ASSERT_FALSE(core_node_may_abandon_io(&st, lost));
	st.volumes[1].fenced = CORE_NODE_BIT(lost->id);
	CU_ASSERT_TRUE(core_node_may_abandon_io(&st, lost));
}

UNIT_MAIN("core reset", { "a takeover waits for the LUN reset", takeover_waits_for_lun_reset },
	  { "an old key proves no later incarnation", old_key_proves_no_later_incarnation },
	  { "I/O is abandoned only before a LUN reset", io_is_abandoned_only_before_a_lun_reset },
	  { "I/O on a share waits for its fence", io_on_a_share_waits_for_its_fence })
