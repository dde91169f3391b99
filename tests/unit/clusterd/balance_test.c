/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/balance/: when a VM is moved, and when none is.  The core is the shipped one; clock, log and other nodes are here. */
#include "tests/unit/clusterd/core_flow.h"

#include <errno.h>
#include <stdlib.h>

#include "clusterd/balance/balance.h"
#include "clusterd/balance/usages.h"
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/node_file.h"
#include "tests/unit/unit.h"

static struct cd_node_file self = { .id = 1 };
static struct cd cd = { .self = &self };
static uint64_t now_ms;
static unsigned looks, commands;
static bool open_log, refuse;
static uint8_t failing; /* kind of effect that fails */

/* ---- stand-ins ------------------------------------------------------------------------------ */

uint64_t cd_now_ms(void)
{
	return now_ms;
}

int64_t cd_wall_ms(void)
{
	return (int64_t)now_ms;
}

const struct core_state *cd_state(const struct cd *c)
{
	return &st;
}

struct cd_host_status cd_host_status(const struct cd *c)
{
	return (struct cd_host_status){ .open = open_log, .safe = open_log };
}

void cd_pool_submit(struct cd_pool *pool, struct cd_job *job)
{
	job->run(job);
	job->done(job);
}

void cd_host_command(struct cd *c, const struct core_command *cmd, unsigned timeout_ms,
		     void (*answer)(struct cd *cd, void *arg, int err, const struct core_answer *answer), void *arg)
{
	static struct core_command copy;

	commands++;
	if (refuse) {
		answer(c, arg, -ETIMEDOUT, NULL);
		return;
	}
	copy = *cmd;
	CU_ASSERT_EQUAL(flow_apply(&copy), 0);
	answer(c, arg, ans.err, &ans);
	if (failing) {
		flow_answer(CORE_FX_VM_INCOMING, 0, CL_DONE, 0);
		flow_answer(failing, 0, CL_FAILED, EIO);
	}
	flow_settle(0);
	cd_balance_changed(c);
}

struct cd_usages *cd_usages_new(const struct cd *c, bool all, bool summed)
{
	looks++;
	return calloc(1, 1);
}

void cd_usages_free(struct cd_usages *usages)
{
	free(usages);
}

/* Nobody uses a processor: it is all about memory. */
json_t *cd_usages_read(struct cd_usages *usages)
{
	json_t *nodes = json_array();

	for (uint8_t id = 1; id <= 3; id++) {
		json_t *vms = json_array();

		for (uint16_t i = 0; i < st.vm_count; i++)
			if (st.vms[i].node == id)
				json_array_append_new(vms, json_pack("{s:s s:I s:i}", "name", st.vms[i].config.name, "generation",
								     (json_int_t)st.vms[i].generation, "cpu_us", 0));
		json_array_append_new(nodes, json_pack("{s:s s:I s:i s:o}", "node", st.nodes[id].name, "at_us",
						       (json_int_t)now_ms * 1000, "busy_us", 0, "vms", vms));
	}
	return json_pack("{s:o s:{}}", "nodes", nodes, "silent");
}

/* What the one before has measured goes when it is not this node's turn. */
static void balance_new(void)
{
	open_log = false;
	if (cd.balance)
		cd_balance_keep(&cd);
	open_log = true;
	free(cd.balance);
	cd.balance = cd_balance_new();
}

/* ---- a cluster with three VMs of a quarter each on one node --------------------------------- */

static void begin(void)
{
	static const char *const names[] = { "web", "a", "b" };

	flow_cluster();
	for (unsigned i = 1; i < 3; i++)
		flow_apply(flow_vm_cmd(names[i], 1024));
	flow_settle(0);
	for (unsigned i = 1; i < 3; i++) {
		struct core_command *cmd = flow_cmd(CORE_CMD_VM_START, names[i]);

		strcpy(cmd->target, st.nodes[flow_web()->node].name);
		CU_ASSERT_EQUAL(flow_apply(cmd), 0);
		flow_settle(0);
	}
	CU_ASSERT_EQUAL(core_node_used_mib(&st, flow_web()->node), 3072);
	flow_setting("balance", 1);
	balance_new();
	now_ms = 1000000;
	looks = commands = 0;
	open_log = true;
	refuse = false;
	failing = 0;
	cd_balance_changed(&cd);
}

/* Every 100 ms, as main.c does; stops where a command was given.  How many seconds it took. */
static unsigned pass(unsigned seconds)
{
	unsigned before = commands;

	for (unsigned i = 0; i < seconds * 10 && commands == before; i++) {
		now_ms += 100;
		cd_balance_keep(&cd);
		if (commands != before)
			return (i + 1) / 10;
	}
	return seconds;
}

static void by_itself(void)
{
	unsigned after;

	begin();
	after = pass(3600);
	CU_ASSERT(after >= CORE_BALANCE_HOLD_S && after <= CORE_BALANCE_HOLD_S + 90);
	CU_ASSERT_EQUAL(st.balance.moves, 1);
	/* 50, 25 and 0 per cent are even enough: nobody is busy. */
	CU_ASSERT_EQUAL(pass(36000), 36000);
	CU_ASSERT(looks > 1000);
	/* They are not now, but one move comes long after the other, and none takes the same VM. */
	flow_setting("balance-busy", 20);
	flow_setting("balance-threshold", 20);
	after = pass(7200);
	CU_ASSERT(after >= CORE_BALANCE_HOLD_S && after <= CORE_BALANCE_HOLD_S + 90);
	CU_ASSERT_EQUAL(st.balance.moves, 2);
	CU_ASSERT_EQUAL(pass(36000), 36000);
	for (uint8_t id = 1; id <= 3; id++)
		CU_ASSERT_EQUAL(core_node_used_mib(&st, id), 1024);
}

static void not_at_all(void)
{
	begin();
	flow_setting("balance", 0);
	CU_ASSERT_EQUAL(pass(3600), 3600);
	CU_ASSERT_EQUAL(looks, 0);
	flow_setting("balance", 1);
	open_log = false;
	CU_ASSERT_EQUAL(pass(3600), 3600);
	open_log = true;
	self.id = 2;
	CU_ASSERT_EQUAL(pass(3600), 3600);
	CU_ASSERT_EQUAL(looks, 0);
	self.id = 1;
	CU_ASSERT(pass(3600) < 3600);
}

/* The hold begins anew when something has come between. */
static void disturbed(void)
{
	begin();
	CU_ASSERT_EQUAL(pass(CORE_BALANCE_HOLD_S - 60), CORE_BALANCE_HOLD_S - 60);
	flow_apply(flow_cmd(CORE_CMD_CLUSTER_DISARM, ""));
	CU_ASSERT_EQUAL(pass(3600), 3600);
	flow_apply(flow_cmd(CORE_CMD_CLUSTER_ARM, ""));
	CU_ASSERT(pass(3600) >= CORE_BALANCE_HOLD_S);
	CU_ASSERT_EQUAL(commands, 1);
}

static void failed(void)
{
	json_t *json;
	char first[CL_NAME_MAX];
	unsigned after;

	begin();
	failing = CORE_FX_VM_MIGRATE;
	CU_ASSERT(pass(3600) < 3600);
	CU_ASSERT_EQUAL(st.balance.failures, 1);
	for (uint16_t i = 0; i < st.vm_count; i++)
		if (st.vms[i].sent == CORE_SENT_IN_VAIN)
			strcpy(first, st.vms[i].config.name);
	pass(60);
	json = cd_balance_json(&cd);
	CU_ASSERT_PTR_NOT_NULL(strstr(json_string_value(json_object_get(json, "text")), "after a failed"));
	json_decref(json);
	/* All wait an hour, and that VM a day. */
	failing = 0;
	after = pass(36000);
	CU_ASSERT(after + 60 >= CORE_BALANCE_REST_S && after <= CORE_BALANCE_REST_S + 90);
	CU_ASSERT_EQUAL(st.balance.moves, 1);
	CU_ASSERT_EQUAL(flow_vm(first)->sent, CORE_SENT_IN_VAIN);
}

/* Where the log does not take it, it is not asked again at once. */
static void refused(void)
{
	begin();
	refuse = true;
	CU_ASSERT(pass(3600) < 3600);
	CU_ASSERT(pass(3600) >= CORE_BALANCE_HOLD_S);
	CU_ASSERT_EQUAL(commands, 2);
}

/* A VM that was moved is left alone, also when this process has started again since. */
static void rests(void)
{
	const struct core_vm *moved = NULL;
	unsigned after;

	begin();
	CU_ASSERT(pass(3600) < 3600);
	for (uint16_t i = 0; i < st.vm_count; i++)
		if (st.vms[i].sent)
			moved = &st.vms[i];
	CU_ASSERT_PTR_NOT_NULL_FATAL(moved);
	/* Of its node's VMs it alone could leave. */
	CU_ASSERT_EQUAL(flow_managed("big", 2048, moved->node), 0);
	now_ms += CORE_BALANCE_REST_S * 500;
	balance_new();
	cd_balance_changed(&cd);
	after = pass(36000);
	CU_ASSERT(after >= CORE_BALANCE_REST_S && after <= CORE_BALANCE_REST_S + CORE_BALANCE_HOLD_S + 90);
	CU_ASSERT_EQUAL(st.balance.moves, 2);
}

UNIT_MAIN("balance", { "by itself", by_itself }, { "not at all", not_at_all }, { "disturbed", disturbed }, { "failed", failed },
	  { "refused", refused }, { "rests", rests })
