/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/core/vm/checkpoint_description.c: texts follow their checkpoints, within limits. */
#include "clusterd/core/internal.h"
#include "clusterd/core/vm/checkpoint_description.h"
#include "tests/unit/clusterd/core_flow.h"

#include <errno.h>

#include "tests/unit/unit.h"

#define GREETING "更新の前\n\tперед обновлением"

static int describe(uint8_t kind, const char *checkpoint, const char *text)
{
	struct core_command *cmd = flow_cmd(kind, "web");
	int rc;

	core_str_copy(cmd->target, sizeof(cmd->target), checkpoint);
	core_str_copy(cmd->description, sizeof(cmd->description), text);
	core_command_mean(&st, cmd);
	rc = flow_apply(cmd);
	if (rc == 0)
		flow_settle(0);
	return rc;
}

static const char *text_of(const struct core_layers *l, const char *checkpoint)
{
	for (uint8_t i = 0; i < l->count; i++)
		if (!strcmp(l->list[i].name, checkpoint))
			return core_description_of(l, i);
	return "(no such checkpoint)";
}

static const char *longest(char letter)
{
	static char text[CORE_DESCRIPTION_MAX];

	memset(text, letter, sizeof(text) - 1);
	return text;
}

static void three_checkpoints(void)
{
	flow_cluster();
	CU_ASSERT_EQUAL(describe(CORE_CMD_CHECKPOINT_CREATE, "a", "first"), 0);
	CU_ASSERT_EQUAL(describe(CORE_CMD_CHECKPOINT_CREATE, "b", ""), 0);
	CU_ASSERT_EQUAL(describe(CORE_CMD_CHECKPOINT_CREATE, "c", GREETING), 0);
}

static void texts_follow_their_checkpoints(void)
{
	const struct core_layers *l;

	three_checkpoints();
	l = &flow_web()->layers;
	CU_ASSERT_STRING_EQUAL(text_of(l, "b"), "");
	CU_ASSERT_EQUAL(describe(CORE_CMD_CHECKPOINT_SET, "b", longest('b')), 0);
	CU_ASSERT_STRING_EQUAL(text_of(l, "a"), "first");
	CU_ASSERT_EQUAL(describe(CORE_CMD_CHECKPOINT_DELETE, "a", ""), 0);
	CU_ASSERT_STRING_EQUAL(text_of(l, "b"), longest('b'));
	CU_ASSERT_EQUAL(describe(CORE_CMD_CHECKPOINT_SET, "b", ""), 0);
	CU_ASSERT_STRING_EQUAL(text_of(l, "c"), GREETING);
	CU_ASSERT_EQUAL(st.pools.used[CORE_POOL_DESCRIPTIONS], 1);
	CU_ASSERT_EQUAL(describe(CORE_CMD_CHECKPOINT_DELETE, "c", ""), 0);
	CU_ASSERT_EQUAL(st.pools.used[CORE_POOL_DESCRIPTIONS], 0);
}

static void a_failed_checkpoint_leaves_no_text(void)
{
	struct core_command *cmd;

	three_checkpoints();
	cmd = flow_cmd(CORE_CMD_CHECKPOINT_CREATE, "web");
	core_str_copy(cmd->description, sizeof(cmd->description), longest('d'));
	CU_ASSERT_EQUAL(flow_apply(cmd), 0);
	flow_answer(CORE_FX_DISK_LAYER, 0, CL_FAILED, ENOSPC);
	flow_settle(0);
	CU_ASSERT_EQUAL(st.pools.used[CORE_POOL_DESCRIPTIONS], 1);
	CU_ASSERT_STRING_EQUAL(text_of(&flow_web()->layers, "c"), GREETING);
}

static void snapshots_and_transfers_have_the_texts(void)
{
	static struct core_command offer, decoded;
	static struct core_state other;
	static uint8_t bytes[1 << 20];
	struct core_answer answer = { 0 };
	long len;

	three_checkpoints();
	len = core_snapshot_encode(&st, bytes, sizeof(bytes));
	CU_ASSERT_EQUAL_FATAL(core_snapshot_decode(&other, bytes, (size_t)len), 0);
	CU_ASSERT_STRING_EQUAL(text_of(&other.vms[0].layers, "c"), GREETING);

	core_transfer_offer(&st, flow_web(), &offer, &answer);
	CU_ASSERT_EQUAL_FATAL(answer.err, 0);
	len = core_command_encode(&offer, bytes, sizeof(bytes));
	CU_ASSERT_EQUAL_FATAL(core_command_decode(&decoded, bytes, (size_t)len), 0);
	flow_cluster();
	core_str_copy(decoded.vm.name, sizeof(decoded.vm.name), "guest");
	core_str_copy(decoded.vm.disks[0].path, CORE_PATH_MAX, "guest.img");
	core_str_copy(decoded.volume_names[0], CL_NAME_MAX, "data");
	st.level = CORE_LEVEL_R4;
	CU_ASSERT(flow_refused(flow_apply(&decoded), CL_REASON_LEVEL_TOO_LOW, "description"));
	st.level = CORE_LEVEL_R5;
	CU_ASSERT_EQUAL_FATAL(flow_apply(&decoded), 0);
	CU_ASSERT_STRING_EQUAL(text_of(&flow_vm("guest")->layers, "a"), "first");
	CU_ASSERT_STRING_EQUAL(text_of(&flow_vm("guest")->layers, "c"), GREETING);

	bytes[len - 2] = '\033'; /* in the last description */
	CU_ASSERT_EQUAL(core_command_decode(&decoded, bytes, (size_t)len), -EBADMSG);
}

static void what_is_refused(void)
{
	char name[] = "a";
	uint32_t used;

	three_checkpoints();
	CU_ASSERT_EQUAL(describe(CORE_CMD_CHECKPOINT_SET, "x", "text"), -ENOENT);
	CU_ASSERT_EQUAL(describe(CORE_CMD_CHECKPOINT_SET, "a", "\033[2J"), -EINVAL);
	CU_ASSERT_EQUAL(describe(CORE_CMD_CHECKPOINT_SET, "a", "\xff"), -EINVAL);
	used = st.pools.used[CORE_POOL_DESCRIPTIONS];
	st.pools.used[CORE_POOL_DESCRIPTIONS] =
		CORE_CLUSTER_DESCRIPTIONS_MAX / CORE_DESCRIPTION_RECORD;
	CU_ASSERT(flow_refused(describe(CORE_CMD_CHECKPOINT_SET, "a", longest('a')),
			       CL_REASON_LIMIT_EXCEEDED, "per cluster"));
	st.pools.used[CORE_POOL_DESCRIPTIONS] = used;
	for (; name[0] <= 'c'; name[0]++)
		CU_ASSERT_EQUAL(describe(CORE_CMD_CHECKPOINT_SET, name, longest(name[0])), 0);
	CU_ASSERT_EQUAL(describe(CORE_CMD_CHECKPOINT_CREATE, "d", longest('d')), 0);
	CU_ASSERT(flow_refused(describe(CORE_CMD_CHECKPOINT_CREATE, "e", "e"),
			       CL_REASON_LIMIT_EXCEEDED, "per VM"));
	flow_cluster();
	st.level = CORE_LEVEL_R4;
	CU_ASSERT_EQUAL(describe(CORE_CMD_CHECKPOINT_CREATE, "a", "text"), -EOPNOTSUPP);
	CU_ASSERT_EQUAL(describe(CORE_CMD_CHECKPOINT_SET, "a", ""), -EOPNOTSUPP);
}

UNIT_MAIN("core descriptions", { "texts follow their checkpoints", texts_follow_their_checkpoints },
	  { "a failed checkpoint leaves no text", a_failed_checkpoint_leaves_no_text },
	  { "snapshots and transfers have the texts", snapshots_and_transfers_have_the_texts },
	  { "what is refused", what_is_refused })
