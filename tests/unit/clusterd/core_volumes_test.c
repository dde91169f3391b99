/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/core/volume/: the balance of owners, notices of space, and the start of a redirection.
 */
#include "tests/unit/clusterd/core_flow.h"

#include <errno.h>

#include "clusterd/core/forecast/model.h"
#include "tests/unit/unit.h"

static void seconds_pass(unsigned seconds, uint8_t unanswered)
{
	while (seconds--) {
		flow_tick(1000);
		flow_settle(unanswered);
	}
}

static unsigned owned_by(uint8_t node)
{
	unsigned count = 0;

	for (uint16_t i = 0; i < st.volume_count; i++)
		count += st.volumes[i].state == CORE_VOLUME_ACTIVE && st.volumes[i].owner == node;
	return count;
}

static void balance(void)
{
	static const char *const names[] = { "data", "b", "c" };

	flow_cluster();
	for (unsigned i = 1; i < 3; i++) {
		struct core_command *cmd = flow_cmd(CORE_CMD_VOLUME_ADD, names[i]);

		cmd->lun[0] = names[i][0];
		CU_ASSERT_EQUAL(flow_apply(cmd), 0);
		flow_settle(0);
	}
	flow_lose(3);
	flow_return(3, 33);
	seconds_pass(290, 0);
	CU_ASSERT_EQUAL(owned_by(3), 0);
	seconds_pass(20, 0);
	CU_ASSERT(owned_by(1) == 1 && owned_by(2) == 1 && owned_by(3) == 1);
	for (unsigned i = 0; i < 6; i++) {
		struct core_command *cmd = flow_cmd(CORE_CMD_VOLUME_MOVE, names[i % 3]);

		memcpy(cmd->target, st.nodes[i < 3 ? 2 : 1].name, CL_NAME_MAX);
		flow_apply(cmd);
		flow_settle(0);
	}
	seconds_pass(700, 0);
	CU_ASSERT_EQUAL(owned_by(1), 3);
}

static uint64_t events_at(uint8_t percent)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_VOLUME_SPACE, "data");
	uint64_t before = st.trace_total;

	cmd->level = percent;
	cmd->size_bytes = 1 << 30;
	flow_apply(cmd);
	return st.trace_total - before;
}

static void space(void)
{
	static const uint8_t steps[][2] = { { 79, 0 }, { 80, 1 }, { 78, 0 }, { 81, 0 },
					    { 95, 1 }, { 93, 0 }, { 76, 1 } };

	flow_cluster();
	for (unsigned i = 0; i < CL_ARRAY_LEN(steps); i++)
		CU_ASSERT_EQUAL(events_at(steps[i][0]), steps[i][1]);
}

static void lun_report(uint8_t node, bool lost)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_STORAGE, "data");

	cmd->node = node;
	cmd->incarnation = st.nodes[node].incarnation;
	cmd->force = cmd->redirects = lost;
	flow_apply(cmd);
}

static void path_failover_first(void)
{
	for (int succeeds = 0; succeeds < 2; succeeds++) {
		uint8_t node;

		flow_cluster();
		node = st.volumes[0].owner;
		lun_report(node, true);
		seconds_pass(16, CORE_FX_VOL_REDIRECT);
		CU_ASSERT(flow_answer(CORE_FX_VOL_REDIRECT, node, CL_FAILED, EALREADY));
		seconds_pass(35, 0);
		if (succeeds)
			lun_report(node, false);
		seconds_pass(30, CORE_FX_VOL_DIRECT);
		CU_ASSERT_EQUAL(st.volumes[0].owner == node, succeeds);
		CU_ASSERT_EQUAL(core_redirect_active(&st.volumes[0], node), !succeeds);
		CU_ASSERT_FALSE(st.nodes[node].doomed);
	}
}

static bool left_alone(uint8_t node, uint64_t key)
{
	return !st.volumes[0].redirect.nodes[node].step && !st.nodes[node].doomed &&
	       st.nodes[node].pr_key == key;
}

/* The target holds the fence's LUN reset, so the fencing node reports the LUN as unreachable. */
static void fencer_keeps_its_key(void)
{
	for (unsigned variant = 0; variant < 4; variant++) {
		const bool ends = variant & 1, redirects = variant & 2;
		uint64_t key;

		flow_cluster();
		CU_ASSERT_EQUAL(flow_setting("storage-redirect", redirects), 0);
		key = st.nodes[1].pr_key;
		flow_members(3, 3);
		CU_ASSERT_PTR_NOT_NULL_FATAL(flow_effect(CORE_FX_FENCE, 1));
		lun_report(1, true);
		seconds_pass(50, CORE_FX_FENCE);
		CU_ASSERT(left_alone(1, key));
		/* The fence's result may come before the report that the LUN answers again. */
		seconds_pass(3, ends ? 0 : CORE_FX_FENCE);
		if (ends) {
			CU_ASSERT(left_alone(1, key));
			lun_report(1, false);
		}
		seconds_pass(10, ends ? 0 : CORE_FX_FENCE);
		CU_ASSERT_EQUAL(st.nodes[3].over, ends);
		/* A fence that hangs does not protect its node for ever. */
		CU_ASSERT_EQUAL(left_alone(1, key), ends);
	}
}

static void result_with(uint8_t kind, uint64_t second_value)
{
	const struct core_effect *fx = flow_effect(kind, 0);
	struct core_command *cmd = flow_cmd(CORE_CMD_RESULT, "");

	CU_ASSERT_PTR_NOT_NULL(fx);
	if (!fx)
		return;
	cmd->result = (struct core_result){ .id = fx->id,
					    .outcome = CL_DONE,
					    .values = { 1 << 30, second_value } };
	flow_apply(cmd);
}

static uint64_t timing_row_ms(const char *what)
{
	struct core_timing_model model;

	core_timing_model(&st, &(struct core_totem){ 0 }, &(struct core_pace){ 0 }, &model);
	for (unsigned i = 0; i < model.row_count; i++)
		if (strcmp(model.rows[i].what, what) == 0)
			return model.rows[i].ms;
	return 0;
}

static void array_facts(void)
{
	for (uint32_t level = CORE_LEVEL_R4; level <= CORE_LEVEL_R5; level++) {
		struct core_command *cmd;

		flow_cluster();
		st.level = level;
		cmd = flow_cmd(CORE_CMD_VOLUME_ADD, "b");
		cmd->lun[0] = 'b';
		CU_ASSERT_EQUAL(flow_apply(cmd), 0);
		result_with(CORE_FX_VOL_FORMAT, 2ull << CORE_PATH_TRIAL_SHIFT);
		result_with(CORE_FX_VOL_JOIN, 21);
		CU_ASSERT_EQUAL(st.volumes[1].path_trial, level == CORE_LEVEL_R5 ? 2 : 0);
		CU_ASSERT_EQUAL(timing_row_ms("reset stall"), level == CORE_LEVEL_R5 ? 21000 : 0);
	}
}

UNIT_MAIN("core_volumes", { "balance", balance }, { "space", space },
	  { "what is known of the array", array_facts },
	  { "path failover first", path_failover_first },
	  { "the fencing node keeps its key", fencer_keeps_its_key })
