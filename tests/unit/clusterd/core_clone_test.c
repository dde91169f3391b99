/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/core/vm/clone.c: a new VM with copies of another one's disks, which stay as they are meanwhile. */
#include "clusterd/core/internal.h"
#include "clusterd/core/vm/clone_source.h"
#include "tests/unit/clusterd/core_flow.h"

#include <errno.h>

#include "tests/unit/unit.h"

static struct core_command *clone(const char *vm, const char *name)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_VM_CLONE, vm);

	if (flow_vm(vm))
		core_spec_copy(&cmd->vm, &flow_vm(vm)->config);
	memset(cmd->vm.name, 0, sizeof(cmd->vm.name));
	strcpy(cmd->vm.name, name);
	cmd->vm.uuid[0]++;
	for (uint8_t i = 0; i < cmd->vm.disk_count; i++) {
		strcpy(cmd->volume_names[i], "data");
		snprintf(cmd->vm.disks[i].path, CORE_PATH_MAX, "%s-%u", name, i);
	}
	return cmd;
}

static void stopped(void)
{
	struct core_vm_policy policy = { .priority = CORE_PRIORITY_HIGH };

	flow_cluster();
	flow_vm_set("web", CORE_SET_PRIORITY, &policy);
	flow_apply(flow_cmd(CORE_CMD_VM_STOP, "web"));
	flow_settle(0);
}

static void copies_of_its_disks(void)
{
	const struct core_effect *fx;
	uint64_t id;

	stopped();
	((struct core_vm *)flow_web())->config.disks[0].size_bytes = 0; /* an image that was brought */
	CU_ASSERT_EQUAL(flow_apply(clone("web", "shop")), 0);
	id = ans.job;
	fx = flow_effect(CORE_FX_DISK_COPY, 0);
	CU_ASSERT_PTR_NOT_NULL_FATAL(fx);
	CU_ASSERT_PTR_EQUAL(&st.vms[fx->vm], flow_vm("shop"));
	CU_ASSERT_PTR_EQUAL(&st.vms[st.vms[fx->vm].from - 1], flow_web());
	/* Until it has them, these disks stay as they are. */
	CU_ASSERT(flow_refused(flow_apply(flow_cmd(CORE_CMD_VM_START, "web")), CL_REASON_BUSY, "VM shop"));
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_DELETE, "web")), -EBUSY);
	CU_ASSERT_EQUAL(flow_apply(clone("web", "third")), -EBUSY);
	flow_answer(CORE_FX_DISK_COPY, 0, CL_UNKNOWN, 0);
	flow_tick(60000);
	CU_ASSERT_EQUAL(flow_effect(CORE_FX_DISK_COPY, 0)->flags, CORE_FLAG_AGAIN);
	flow_answer(CORE_FX_DISK_COPY, 0, CL_DONE, 0);
	CU_ASSERT_EQUAL(core_job_find(&st, id)->state, CORE_JOB_DONE);
	CU_ASSERT_EQUAL(flow_vm("shop")->state, CORE_VM_STOPPED);
	CU_ASSERT_EQUAL(flow_vm("shop")->from, 0);
	CU_ASSERT_EQUAL(flow_vm("shop")->policy.priority, CORE_PRIORITY_HIGH);
	CU_ASSERT_TRUE(flow_vm("shop")->config.disks[0].created);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_START, "web")), 0);
}

static void one_that_fails_leaves_nothing(void)
{
	uint64_t id;

	for (unsigned deleted = 0; deleted < 2; deleted++) {
		stopped();
		CU_ASSERT_EQUAL(flow_apply(clone("web", "shop")), 0);
		id = ans.job;
		if (deleted)
			flow_apply(flow_cmd(CORE_CMD_VM_DELETE, "shop"));
		flow_answer(CORE_FX_DISK_COPY, 0, CL_FAILED, ENOSPC);
		flow_settle(0);
		CU_ASSERT_EQUAL(core_job_find(&st, id)->state, CORE_JOB_FAILED);
		CU_ASSERT_EQUAL(flow_vm("shop"), NULL);
		CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_START, "web")), 0);
	}
}

static void a_template_does_not_start(void)
{
	struct core_vm_policy policy = { .template = true };

	flow_cluster();
	CU_ASSERT(flow_refused(flow_vm_set("web", CORE_SET_TEMPLATE, &policy), CL_REASON_INVALID, "template"));
	stopped();
	CU_ASSERT_EQUAL(flow_vm_set("web", CORE_SET_TEMPLATE, &policy), 0);
	CU_ASSERT(flow_refused(flow_apply(flow_cmd(CORE_CMD_VM_START, "web")), CL_REASON_WRONG_STATE | EINVAL, "`vm set web --template off`"));
	CU_ASSERT_EQUAL(flow_apply(clone("web", "shop")), 0);
	flow_settle(0);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_START, "shop")), 0);
	policy.template = false;
	CU_ASSERT_EQUAL(flow_vm_set("web", CORE_SET_TEMPLATE, &policy), 0);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_START, "web")), 0);
}

/* Up to the copy. */
static uint64_t running_clone_begin(void)
{
	const struct core_effect *fx;
	uint64_t id;

	flow_cluster();
	CU_ASSERT_EQUAL(flow_apply(clone("web", "shop")), 0);
	id = ans.job;
	CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_DISK_COPY, 0));
	flow_answer(CORE_FX_DISK_LAYER, 0, CL_DONE, 0);
	flow_answer(CORE_FX_VM_LAYERS, 0, CL_UNKNOWN, 0);
	flow_tick(60000);
	CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_DISK_COPY, 0));
	flow_answer(CORE_FX_VM_LAYERS, 0, CL_DONE, 0);
	fx = flow_effect(CORE_FX_DISK_COPY, 0);
	CU_ASSERT_PTR_NOT_NULL_FATAL(fx);
	CU_ASSERT_EQUAL(flow_web()->layers.list[core_clone_layer(&st, flow_vm("shop"))].file, 0);
	CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_VM_MERGE, 0));
	return id;
}

static void source_is_as_before(void)
{
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
	CU_ASSERT_EQUAL(flow_web()->layers.count, 0);
	CU_ASSERT_EQUAL(flow_web()->reverts, 0);
	CU_ASSERT_EQUAL(st.effect_count, 0);
}

static void a_running_vm_is_cloned(void)
{
	uint64_t id = running_clone_begin(), generation = flow_web()->generation;

	CU_ASSERT(flow_refused(flow_apply(flow_cmd(CORE_CMD_CHECKPOINT_CREATE, "web")), CL_REASON_BUSY, "cloned to VM shop"));
	CU_ASSERT_EQUAL(flow_apply(clone("web", "third")), -EBUSY);
	CU_ASSERT(flow_refused(flow_apply(flow_cmd(CORE_CMD_VM_CANCEL, "web")), CL_REASON_BUSY, "`task cancel`"));
	flow_settle(0);
	CU_ASSERT_EQUAL(core_job_find(&st, id)->state, CORE_JOB_DONE);
	CU_ASSERT_EQUAL(flow_vm("shop")->state, CORE_VM_STOPPED);
	CU_ASSERT_EQUAL(flow_vm("shop")->layers.count, 0);
	CU_ASSERT_EQUAL(flow_web()->generation, generation);
	source_is_as_before();
}

static void the_source_may_stop_and_start(void)
{
	uint64_t id = running_clone_begin();

	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_STOP, "web")), 0);
	flow_settle(CORE_FX_DISK_COPY);
	CU_ASSERT_EQUAL(flow_web()->layers.count, 2);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_DELETE, "web")), -EBUSY);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_VM_START, "web")), 0);
	flow_settle(0);
	CU_ASSERT_EQUAL(core_job_find(&st, id)->state, CORE_JOB_DONE);
	source_is_as_before();
}

static void a_live_clone_that_ends_early_leaves_nothing(void)
{
	enum { COPY_FAILS, CANCELLED, OVERLAY_FAILS, SWITCH_FAILS, WAYS };

	for (unsigned way = 0; way < WAYS; way++) {
		uint64_t id;

		if (way < OVERLAY_FAILS) {
			id = running_clone_begin();
		} else {
			flow_cluster();
			CU_ASSERT_EQUAL(flow_apply(clone("web", "shop")), 0);
			id = ans.job;
			flow_answer(CORE_FX_DISK_LAYER, 0, way == OVERLAY_FAILS ? CL_FAILED : CL_DONE, way == OVERLAY_FAILS ? ENOSPC : 0);
			CU_ASSERT_EQUAL(flow_answer(CORE_FX_VM_LAYERS, 0, CL_FAILED, EIO), way == SWITCH_FAILS);
		}
		if (way == CANCELLED) {
			flow_apply(flow_cmd(CORE_CMD_VM_DELETE, "shop"));
			CU_ASSERT(core_effect_interrupted(&st, flow_effect(CORE_FX_DISK_COPY, 0)));
		}
		CU_ASSERT_EQUAL(flow_answer(CORE_FX_DISK_COPY, 0, CL_FAILED, ENOSPC), way < OVERLAY_FAILS);
		flow_settle(0);
		CU_ASSERT_EQUAL(core_job_find(&st, id)->state, CORE_JOB_FAILED);
		CU_ASSERT_PTR_NULL(flow_vm("shop"));
		source_is_as_before();
	}
}

static void the_new_owner_repeats_a_refused_copy(void)
{
	uint64_t id = running_clone_begin();
	const uint8_t owner = st.volumes[0].owner % 3 + 1;

	st.volumes[0].owner = owner;
	flow_answer(CORE_FX_DISK_COPY, 0, CL_FAILED, EACCES);
	flow_tick(60000);
	CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_DISK_COPY, owner));
	CU_ASSERT_EQUAL(core_job_find(&st, id)->state, CORE_JOB_RUNNING);
}

static void what_is_refused(void)
{
	struct core_command *cmd;

	flow_cluster();
	cmd = clone("web", "shop");
	cmd->vm.disks[0].sealed = cmd->tagged = true;
	CU_ASSERT(flow_refused(flow_apply(cmd), CL_REASON_WRONG_STATE, "needs a stopped template"));
	strcpy(flow_web()->config.disks[0].path, "web.vhd");
	CU_ASSERT(flow_refused(flow_apply(clone("web", "shop")), CL_REASON_UNSUPPORTED, "stop the VM to clone it"));
	st.level = CORE_LEVEL_R4;
	CU_ASSERT(flow_refused(flow_apply(clone("web", "shop")), CL_REASON_WRONG_STATE, "web is running"));
	stopped();
	CU_ASSERT_EQUAL(flow_apply(clone("db", "shop")), -ENOENT);
	CU_ASSERT_EQUAL(flow_apply(clone("web", "web")), -EEXIST);
	cmd = clone("web", "shop");
	strcpy(cmd->vm.disks[0].path, "web.img");
	CU_ASSERT_EQUAL(flow_apply(cmd), -EBUSY);
	cmd = clone("web", "shop");
	cmd->vm.disks[0].size_bytes += 4096; /* it has grown since */
	CU_ASSERT_EQUAL(flow_apply(cmd), -ESTALE);
	cmd = clone("web", "shop");
	cmd->uuid[0]++;
	CU_ASSERT_EQUAL(flow_apply(cmd), -ESTALE);
	st.level = CORE_LEVEL_R1;
	CU_ASSERT_EQUAL(flow_apply(clone("web", "shop")), -ENOTSUP);
	CU_ASSERT_EQUAL(st.effect_count, 0);
}

UNIT_MAIN("core clone", { "copies of its disks", copies_of_its_disks }, { "one that fails leaves nothing", one_that_fails_leaves_nothing },
	  { "a template does not start", a_template_does_not_start }, { "a running VM is cloned", a_running_vm_is_cloned },
	  { "the source may stop and start", the_source_may_stop_and_start },
	  { "a live clone that ends early leaves nothing", a_live_clone_that_ends_early_leaves_nothing },
	  { "the new owner repeats a refused copy", the_new_owner_repeats_a_refused_copy }, { "what is refused", what_is_refused })
