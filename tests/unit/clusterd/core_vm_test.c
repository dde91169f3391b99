/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/core/vm/vm.c and migrate.c: starts, stops, moves, and what an unknown outcome leads to. */
#include "tests/unit/clusterd/core_reasons.h"

#include <errno.h>
#include <stdlib.h>

#include "clusterd/core/explain/reason_code.h"
#include "tests/unit/unit.h"

static void unknown_start_is_asked(void)
{
	flow_cluster_stopped();
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_STOPPED);
	CU_ASSERT_EQUAL(flow_web()->copies, 0);
	flow_apply(flow_cmd(CORE_CMD_VM_START, "web"));
	flow_answer(CORE_FX_VM_START, 0, CL_UNKNOWN, ETIMEDOUT);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_UNKNOWN);
	CU_ASSERT_NOT_EQUAL(flow_web()->copies, 0);
	CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_VM_START, 0));
	CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_VM_QUERY, 0));
}

/* A stop that fails says nothing of whether the VM is there; a kill that was asked with it may end it. */
static void failed_stop_is_asked(void)
{
	struct core_command *cmd;

	flow_cluster();
	flow_apply(flow_cmd(CORE_CMD_VM_STOP, "web"));
	flow_answer(CORE_FX_VM_STOP, 0, CL_FAILED, EIO);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
	CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_VM_QUERY, flow_web()->node));
	flow_cluster();
	flow_apply(flow_cmd(CORE_CMD_VM_STOP, "web"));
	cmd = flow_cmd(CORE_CMD_VM_STOP, "web");
	cmd->force = true;
	flow_apply(cmd);
	CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_VM_KILL, 0));
	flow_apply(flow_cmd(CORE_CMD_VM_START, "web"));
	flow_answer(CORE_FX_VM_STOP, 0, CL_FAILED, EIO);
	flow_answer(CORE_FX_VM_KILL, 0, CL_DONE, 0);
	CU_ASSERT_NOT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
	flow_settle(0);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
	CU_ASSERT_NOT_EQUAL(flow_web()->copies, 0);
}

/* An abort is over when the migration is: a VM that is still being copied would pause some day, for ever. */
static void abort_waits_for_the_copying(void)
{
	struct core_command *cmd;
	uint8_t source;

	flow_cluster();
	source = flow_web()->node;
	flow_apply(flow_cmd(CORE_CMD_VM_MIGRATE, "web"));
	flow_answer(CORE_FX_VM_INCOMING, 0, CL_DONE, 0);
	flow_answer(CORE_FX_VM_MIGRATE, source, CL_UNKNOWN, ETIMEDOUT);
	flow_answer(CORE_FX_VM_FINISH, source, CL_UNKNOWN, ETIMEDOUT);
	CU_ASSERT_PTR_NOT_NULL_FATAL(flow_effect(CORE_FX_VM_QUERY, source));
	cmd = flow_cmd(CORE_CMD_RESULT, "");
	cmd->result.id = flow_effect(CORE_FX_VM_QUERY, source)->id;
	cmd->result.outcome = CL_DONE;
	cmd->result.values[0] = CORE_SEEN_MIGRATING;
	cmd->result.values[1] = flow_web()->generation;
	flow_apply(cmd);
	CU_ASSERT_NOT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
	flow_tick(60000);
	CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_VM_FINISH, source));
	flow_settle(0);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
	CU_ASSERT_EQUAL(flow_web()->node, source);
}

static void live(bool commit)
{
	uint8_t source;
	uint64_t generation;

	flow_cluster();
	source = flow_web()->node;
	generation = flow_web()->generation;
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_MIGRATE, "web")), 0);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_MIGRATE, "web")), -EBUSY);
	flow_answer(CORE_FX_VM_INCOMING, 0, CL_DONE, 0);
	flow_answer(CORE_FX_VM_MIGRATE, source, CL_DONE, 0);
	/* The source's word is not enough. */
	CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_VM_RESUME, 0));
	CU_ASSERT_EQUAL(flow_web()->node, source);
	flow_answer(CORE_FX_VM_AWAIT, 0, commit ? CL_DONE : CL_UNKNOWN, 0);
	if (commit) {
		CU_ASSERT_TRUE(flow_web()->generation > generation);
		CU_ASSERT_NOT_EQUAL(flow_web()->node, source);
		CU_ASSERT_TRUE(flow_effect(CORE_FX_VM_FINISH, source)->flags & CORE_FLAG_COMMITTED);
		CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_VM_RESUME, flow_web()->node));
	} else {
		CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_VM_RESUME, 0));
		CU_ASSERT_FALSE(flow_effect(CORE_FX_VM_FINISH, source)->flags & CORE_FLAG_COMMITTED);
	}
	flow_settle(0);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
	CU_ASSERT_EQUAL(flow_web()->node == source, !commit);
	CU_ASSERT_EQUAL(flow_web()->copies, CORE_NODE_BIT(flow_web()->node));
}

/* One entry of the log between the guest's stop and its resume; an older cluster waits for both sides. */
static void ready_commits(void)
{
	for (int old = 0; old < 2; old++) {
		uint8_t source;

		flow_cluster();
		source = flow_web()->node;
		flow_apply(flow_cmd(CORE_CMD_VM_MIGRATE, "web"));
		flow_answer(CORE_FX_VM_INCOMING, 0, CL_DONE, 0);
		st.level = CORE_LEVEL_R2 - (unsigned)old;
		flow_answer(CORE_FX_VM_AWAIT, 0, CL_DONE, 0);
		CU_ASSERT_EQUAL(flow_effect(CORE_FX_VM_RESUME, 0) == NULL, old);
		CU_ASSERT_EQUAL(flow_effect(CORE_FX_VM_MIGRATE, source) != NULL, old);
		flow_settle(0);
		CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
		CU_ASSERT_NOT_EQUAL(flow_web()->node, source);
	}
}

static void live_commit(void)
{
	live(true);
}

static void live_abort(void)
{
	live(false);
}

static void refusals(void)
{
	flow_cluster();
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_START, "web")), -EALREADY);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_START, "nope")), -ENOENT);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_DELETE, "web")), -EBUSY);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_CANCEL, "web")), -EINVAL);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VOLUME_MOVE, "data")), -ENOENT);
	CU_ASSERT_TRUE(strlen(ans.text) > 0);
}

/* A command to delete it waited for a majority; meanwhile it was deleted, and made anew with a new disk. */
static void delete_means_one_vm(void)
{
	struct core_command late, *cmd;

	flow_cluster();
	for (unsigned i = 0; i < 2; i++) {
		cmd = flow_vm_cmd("db", 512);
		cmd->vm.uuid[0] = (uint8_t)(1 + i);
		CU_ASSERT_EQUAL(flow_apply(cmd), 0);
		flow_settle(0);
		if (i == 0) {
			late = *flow_cmd(CORE_CMD_VM_DELETE, "db");
			CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_DELETE, "db")), 0);
			flow_settle(0);
		}
	}
	CU_ASSERT_EQUAL(flow_apply(&late), -ESTALE);
	CU_ASSERT_EQUAL(flow_vm("db")->state, CORE_VM_STOPPED);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_DELETE, "db")), 0);
}

/* A node that is given a snapshot had a state before: of that nothing stays, in slots that are free now neither. */
static void snapshot_over_old(void)
{
	static uint8_t a[1u << 20];
	static struct core_state fresh, used;
	long len;

	flow_cluster();
	CU_ASSERT_EQUAL(flow_apply(flow_vm_cmd("second", 64)), 0);
	flow_settle(0);
	CU_ASSERT_EQUAL_FATAL(st.vm_count, 2);
	flow_apply(flow_cmd(CORE_CMD_VM_STOP, st.vms[0].config.name));
	flow_settle(0);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_DELETE, st.vms[0].config.name)), 0);
	flow_settle(0);
	CU_ASSERT_EQUAL(st.vms[0].state, CORE_VM_UNUSED);
	len = core_snapshot_encode(&st, a, sizeof(a));
	memset(&used, 0xa5, sizeof(used));
	CU_ASSERT_EQUAL(core_snapshot_decode(&fresh, a, (size_t)len), 0);
	CU_ASSERT_EQUAL(core_snapshot_decode(&used, a, (size_t)len), 0);
	CU_ASSERT_EQUAL(memcmp(fresh.pools.disks, used.pools.disks, (fresh.pools.used[CORE_POOL_DISKS] + 1) * sizeof(struct core_disk)), 0);
	for (uint16_t i = 0; i < used.vm_count; i++) {
		used.vms[i].config.disks = fresh.pools.disks + (used.vms[i].config.disks - used.pools.disks);
		used.vms[i].config.nets = fresh.pools.nets + (used.vms[i].config.nets - used.pools.nets);
		used.vms[i].layers.list = fresh.pools.layers + (used.vms[i].layers.list - used.pools.layers);
		used.vms[i].layers.descriptions = fresh.pools.descriptions[0] + (used.vms[i].layers.descriptions - used.pools.descriptions[0]);
		used.vms[i].pending.values = fresh.pools.pending + (used.vms[i].pending.values - used.pools.pending);
	}
	CU_ASSERT_EQUAL(memcmp(fresh.vms, used.vms, fresh.vm_count * sizeof(fresh.vms[0])), 0);
	CU_ASSERT_EQUAL(memcmp(fresh.volumes, used.volumes, fresh.volume_count * sizeof(fresh.volumes[0])), 0);
	CU_ASSERT_EQUAL(memcmp(fresh.services, used.services, fresh.service_count * sizeof(fresh.services[0])), 0);
	CU_ASSERT_EQUAL(memcmp(fresh.effects, used.effects, fresh.effect_count * sizeof(fresh.effects[0])), 0);
}

/* The state as bytes, back, and cut at every place; why in words. */
static void snapshot(void)
{
	static uint8_t a[1u << 20], b[1u << 20];
	static struct core_state other;
	static char text[16384];
	long len, cut;

	flow_cluster();
	len = core_snapshot_encode(&st, a, sizeof(a));
	CU_ASSERT_TRUE(len > 0);
	CU_ASSERT_EQUAL(core_snapshot_decode(&other, a, (size_t)len), 0);
	CU_ASSERT_EQUAL(core_snapshot_encode(&other, b, sizeof(b)), len);
	CU_ASSERT_EQUAL(memcmp(a, b, (size_t)len), 0);
	for (cut = 0; cut < len; cut += 7)
		CU_ASSERT_EQUAL(core_snapshot_decode(&other, a, (size_t)cut), -EBADMSG);
	CU_ASSERT_EQUAL(core_why(&st, CORE_OBJECT_VM, "nope", text, sizeof(text)), -ENOENT);
	CU_ASSERT_EQUAL(core_why(&st, CORE_OBJECT_VM, "web", text, sizeof(text)), 0);
	CU_ASSERT_PTR_EQUAL(strstr(text, "VM web is running on node n"), text);
	CU_ASSERT_EQUAL(strcspn(text, "\n"), strlen("VM web is running on node n1.")); /* each thing once */
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "starting -> running on node "));
	CU_ASSERT_PTR_NULL(strstr(text, "generation"));
	CU_ASSERT_TRUE(why_shows(CORE_OBJECT_VM, "web", CORE_WHY_VM_STARTED, ""));
	CU_ASSERT_STRING_EQUAL(core_why_code(&st, CORE_OBJECT_VM, "web"), "VM_STARTED");
	CU_ASSERT_STRING_EQUAL(core_why_code(&st, CORE_OBJECT_NODE, "n1"), "JOINED");
	CU_ASSERT_STRING_EQUAL(core_why_code(&st, CORE_OBJECT_VM, "nope"), "");
	CU_ASSERT_PTR_NULL(strchr(text, '%'));
}

/* The cluster, and "web" on its way to the node that is returned. */
static uint8_t start_under_way(void)
{
	flow_cluster_stopped();
	flow_apply(flow_cmd(CORE_CMD_VM_START, "web"));
	return flow_web()->node;
}

/* It started, and was ended before that was told: whether it runs is asked until somebody answers. */
static void late_start_is_doubted(void)
{
	uint8_t node = start_under_way();

	flow_members(7 & ~CORE_NODE_BIT(node), 7);
	flow_members(7, 7);
	flow_hello(node, node);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_STARTING);
	flow_settle(CORE_FX_VM_START);
	flow_answer(CORE_FX_VM_START, node, CL_DONE, 0);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
	CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_VM_QUERY, node));
	flow_answer(CORE_FX_VM_QUERY, node, CL_UNKNOWN, ETIMEDOUT);
	CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_VM_QUERY, node));
	flow_tick(st.timing.retry_ms);
	CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_VM_QUERY, node));
	flow_answer(CORE_FX_VM_QUERY, node, CL_DONE, 0);
	flow_tick(st.timing.retry_ms);
	CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_VM_QUERY, node));
}

/* A question of before a save says nothing of what the save did. */
static void lost_save_is_asked_anew(void)
{
	uint8_t node = start_under_way();
	struct core_command *cmd;
	uint64_t before;

	flow_members(7 & ~CORE_NODE_BIT(node), 7);
	flow_members(7, 7);
	flow_hello(node, node);
	flow_settle(CORE_FX_VM_START);
	flow_answer(CORE_FX_VM_START, node, CL_DONE, 0);
	CU_ASSERT_PTR_NOT_NULL_FATAL(flow_effect(CORE_FX_VM_QUERY, node));
	before = flow_effect(CORE_FX_VM_QUERY, node)->id;
	cmd = flow_cmd(CORE_CMD_VM_MIGRATE, "web");
	cmd->method = CORE_METHOD_QUICK;
	flow_apply(cmd);
	flow_answer(CORE_FX_VM_SAVE, node, CL_UNKNOWN, ETIMEDOUT);
	CU_ASSERT_PTR_NOT_NULL_FATAL(flow_effect(CORE_FX_VM_QUERY, node));
	CU_ASSERT_NOT_EQUAL(flow_effect(CORE_FX_VM_QUERY, node)->id, before);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_QUICK);
}

static void seen_running(uint8_t node)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_RESULT, "");

	CU_ASSERT_PTR_NOT_NULL_FATAL(flow_effect(CORE_FX_VM_QUERY, node));
	cmd->result.id = flow_effect(CORE_FX_VM_QUERY, node)->id;
	cmd->result.outcome = CL_DONE;
	cmd->result.values[0] = CORE_SEEN_RUNNING;
	cmd->result.values[1] = flow_web()->generation;
	flow_apply(cmd);
}

/* It is asked whether it runs, and says so; then its node ends everything, and the answer comes in after that. */
static void late_answer_is_doubted(void)
{
	uint8_t node = start_under_way();

	flow_settle(CORE_FX_VM_START);
	flow_answer(CORE_FX_VM_START, node, CL_UNKNOWN, ETIMEDOUT);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_UNKNOWN);
	flow_members(7 & ~CORE_NODE_BIT(node), 7);
	flow_members(7, 7);
	flow_hello(node, node);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_UNKNOWN);
	seen_running(node);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
	CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_VM_QUERY, node));
}

/* The source of the first move is slow to say that it has ended; by then it is the target of the next. */
static void late_finish_hides_nothing(void)
{
	uint64_t finish;
	uint8_t first, second;
	struct core_command *cmd;

	flow_cluster();
	first = flow_web()->node;
	flow_apply(flow_cmd(CORE_CMD_VM_MIGRATE, "web"));
	flow_settle(CORE_FX_VM_FINISH);
	second = flow_web()->node;
	CU_ASSERT_NOT_EQUAL(first, second);
	CU_ASSERT_PTR_NOT_NULL_FATAL(flow_effect(CORE_FX_VM_FINISH, first));
	finish = flow_effect(CORE_FX_VM_FINISH, first)->id;
	cmd = flow_cmd(CORE_CMD_VM_MIGRATE, "web");
	strcpy(cmd->target, st.nodes[first].name);
	CU_ASSERT_EQUAL(flow_apply(cmd), 0);
	CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_VM_FINISH, first));
	cmd = flow_cmd(CORE_CMD_RESULT, "");
	cmd->result.id = finish;
	cmd->result.outcome = CL_DONE;
	flow_apply(cmd);
	CU_ASSERT_TRUE(flow_web()->copies & CORE_NODE_BIT(first));
}

/* Its process ends while it moves.  The move is cancelled, the question is not answered: it is asked again. */
static void end_during_a_move_is_asked_until_answered(void)
{
	struct core_command *cmd;
	uint8_t source;

	flow_cluster();
	source = flow_web()->node;
	flow_apply(flow_cmd(CORE_CMD_VM_MIGRATE, "web"));
	cmd = flow_cmd(CORE_CMD_VM_EXIT, "web");
	cmd->node = source;
	cmd->incarnation = st.nodes[source].incarnation;
	cmd->generation = flow_web()->generation;
	cmd->exit = CORE_EXIT_ERROR;
	flow_apply(cmd);
	flow_apply(flow_cmd(CORE_CMD_VM_CANCEL, "web"));
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
	flow_answer(CORE_FX_VM_QUERY, source, CL_UNKNOWN, ETIMEDOUT);
	flow_tick(st.timing.retry_ms);
	CU_ASSERT_PTR_NOT_NULL_FATAL(flow_effect(CORE_FX_VM_QUERY, source));
	cmd = flow_cmd(CORE_CMD_RESULT, "");
	cmd->result.id = flow_effect(CORE_FX_VM_QUERY, source)->id;
	cmd->result.outcome = CL_DONE;
	cmd->result.values[0] = CORE_SEEN_NONE;
	flow_apply(cmd);
	CU_ASSERT_NOT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
}

/* Without a kernel there must be a disk, and no node that takes it for a mistake. */
static void what_boots(void)
{
	static const struct {
		uint16_t level, disks;
		bool made;
	} cases[] = { { CORE_LEVEL_R2, 1, true }, { CORE_LEVEL_R2, 0, false }, { CORE_LEVEL_R1, 1, false } };

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct core_command *cmd;

		flow_cluster();
		st.level = cases[i].level;
		cmd = flow_vm_cmd("disk", 64);
		cmd->vm.kernel[0] = '\0';
		cmd->vm.disk_count = cases[i].disks;
		flow_apply(cmd);
		CU_ASSERT_EQUAL(core_vm_find(&st, "disk", NULL) != NULL, cases[i].made);
	}
}

/* An MTU from the level on that knows it, and one that a tap carries; it is in the snapshot. */
static void mtu(void)
{
	static const struct {
		uint16_t level, mtu;
		bool made;
	} cases[] = { { CORE_LEVEL_R2, 9000, true }, { CORE_LEVEL_R2, 1279, false }, { CORE_LEVEL_R2, 65522, false },
		      { CORE_LEVEL_R1, 9000, false }, { CORE_LEVEL_R1, 0, true } };

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct core_command *cmd;

		flow_cluster();
		st.level = (uint8_t)cases[i].level;
		cmd = flow_vm_cmd("jumbo", 64);
		cmd->vm.net_count = 1;
		cmd->vm.nets[0] = (struct core_net){ "br0", { 2 }, .mtu = cases[i].mtu };
		flow_apply(cmd);
		CU_ASSERT_EQUAL(core_vm_find(&st, "jumbo", NULL) != NULL, cases[i].made);
	}
}

UNIT_MAIN("core vm", { "what boots", what_boots }, { "mtu", mtu }, { "end during a move", end_during_a_move_is_asked_until_answered },
	  { "late start", late_start_is_doubted }, { "lost save", lost_save_is_asked_anew }, { "late answer", late_answer_is_doubted }, { "late finish", late_finish_hides_nothing },
	  { "unknown start", unknown_start_is_asked },
	  { "failed stop", failed_stop_is_asked },
	  { "abort while copying", abort_waits_for_the_copying }, { "live", live_commit }, { "ready commits", ready_commits },
	  { "live aborted", live_abort },
	  { "refusals", refusals }, { "delete means one VM", delete_means_one_vm }, { "snapshot and why", snapshot },
	  { "snapshot over an old state", snapshot_over_old })
