/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Between the files of the core; nobody else includes it. */
#ifndef CLUSTERD_CORE_INTERNAL_H
#define CLUSTERD_CORE_INTERNAL_H

#include "clusterd/core/core.h"
#include "clusterd/core/mutant.h"
#include "clusterd/core/explain/text.h"
#include "clusterd/core/timing.h"
#include "clusterd/core/vm/settings/platform.h"

struct coder;

void core_certs_code(struct coder *c, struct core_certs *certs);

static inline void core_answer_refuse(struct core_answer *ans, int code)
{
	ans->err = -cl_reason_errno(code);
	ans->reason = code & ~0xff;
}

/* code: a row of common/cl_reason.h, as IN_USE or IN_USE | EEXIST.  An errno alone does not compile. */
#define CORE_REFUSE(ans, code, ...) CORE_REFUSE_AS(ans, CL_REASON_##code, __VA_ARGS__)
/* For a code that is computed. */
#define CORE_REFUSE_AS(ans, code, ...)                                                             \
	do {                                                                                       \
		core_answer_refuse(ans, code);                                                     \
		core_text_join((ans)->text, sizeof((ans)->text), __VA_ARGS__, NULL);               \
		return;                                                                            \
	} while (0)

/* identity.c */
void core_macs_check(const struct core_state *st, const struct core_vm_config *c,
		     struct core_answer *ans);

/* state.c */
/* CORE_NONE: the name is empty, or there is none. */
uint16_t core_volume_named(const struct core_state *st, const char *name);
static inline struct core_cause core_cause(enum core_reason why, uint8_t node, uint64_t n1,
					   uint64_t n2)
{
	return (struct core_cause){ .reason = (uint16_t)why, .node = node, .n1 = n1, .n2 = n2 };
}

/*
 * When to try again what has failed since since_ms: the wait is as long as the trouble has lasted (so it
 * doubles), between retry_ms and CORE_RETRY_MAX_MS.
 */
uint64_t core_retry_at(const struct core_state *st, uint64_t since_ms);
/* The same for what changes its state while it stays wrong: *wrong_ms is since when; 0: right until now. */
uint64_t core_retry_wrong(const struct core_state *st, uint64_t *wrong_ms);
void core_trace_add(struct core_state *st, enum core_object object, const char *name,
		    uint8_t before, uint8_t after, struct core_cause cause);
uint64_t core_job_new(struct core_state *st, uint8_t command, enum core_object object,
		      uint16_t index, const char *name);
void core_job_end(struct core_state *st, uint64_t *job, bool done, const char *text);
/* Ends the job as failed, with a code of common/cl_reason.h. */
void core_job_fail(struct core_state *st, uint64_t *job, int code, const char *text);
void core_job_end_reason(struct core_state *st, uint64_t *job, bool done, struct core_cause cause);
/* A member in good standing, which can carry out effects on VMs and volumes. */
bool core_node_ok(const struct core_state *st, uint8_t id);
/* A hold of this length begins with the entry in force: what a TICK has measured since before it would count twice. */
uint64_t core_hold_from_now(struct core_state *st, uint32_t ms);
/* No other one is. */
bool core_node_alone(const struct core_state *st, uint8_t node);
bool core_node_up(const struct core_state *st, uint8_t id); /* ... and takes new VMs */

/* timing.c: 0, or -EINVAL with the inequality in numbers */
int core_timing_check(const struct core_timing *timing, uint32_t level, char *text, size_t cap_bytes);

/* settings.c */
uint32_t *core_setting_at(struct core_state *st, unsigned setting);
void core_settings_apply(struct core_state *st, const struct core_set *sets, uint8_t count);

/* cause.c */
/* Takes what came with the entry into a cause whose words have a place for it. */
void core_cause_tell(const struct core_state *st, struct core_cause *cause);
void core_text_node(struct core_text *t, const struct core_state *st, uint8_t node);
/* The code (common/cl_reason.h) of a job that fails for this cause; 0: not known. */
int core_cause_code(const struct core_state *st, const struct core_cause *cause);
void core_text_cause(struct core_text *t, const struct core_state *st, const struct core_cause *cause);

/* change.c */
void core_node_set(struct core_state *st, struct core_node *n, uint8_t state,
		   struct core_cause cause);
void core_volume_set(struct core_state *st, struct core_volume *v, uint8_t state,
		     struct core_cause cause);
void core_vm_set(struct core_state *st, struct core_vm *vm, uint8_t state, struct core_cause cause);
/* For no VM, or for another one. */
void core_vm_clear(struct core_state *st, struct core_vm *vm);
/* Refuses if so many more VMs, disks and overlays exceed a limit of the cluster. */
void core_vms_fit_check(const struct core_state *st, uint32_t vms, uint32_t disks, uint32_t layers, const char *name,
			struct core_answer *ans);
/* The cause alone, without a record. */
void core_vm_why(struct core_vm *vm, enum core_reason why, uint8_t node, uint64_t n1);

/* effect.c */
bool core_vm_effects_full(struct core_state *st);
/* For an effect that was read from a snapshot. */
void core_effect_link(struct core_state *st, const struct core_effect *fx);
struct core_effect *core_effect_new(struct core_state *st, enum core_effect_kind kind, uint8_t node,
				    uint16_t volume, uint16_t vm);
/* kind 0, node 0, volume or vm CORE_NONE: any. */
struct core_effect *core_effect_find(struct core_state *st, uint8_t kind, uint8_t node,
				     uint16_t volume, uint16_t vm);
/* One of the VM's own steps is out at that node.  The growth and the move of a disk are none: they take long, and hold nothing up. */
bool core_effect_steps(struct core_state *st, uint8_t node, uint16_t vm);
void core_effect_drop(struct core_state *st, struct core_effect *fx);
/* All that core_effect_find() finds. */
void core_effects_drop(struct core_state *st, uint8_t kind, uint8_t node, uint16_t volume, uint16_t vm);

/* node.c */
void core_node_members(struct core_state *st, const struct core_command *cmd);
void core_node_hello(struct core_state *st, const struct core_command *cmd);
/* storage.c: nodes whose paths to a LUN are gone */
void core_storage_said(struct core_state *st, const struct core_command *cmd);
/* The node owns the volume, or has a VM with a disk on it. */
/* The resource that mounts a pass-through volume, or NULL. */
const struct core_service *core_disk_service(const struct core_state *st, uint16_t volume);
void core_storage_service_check(const struct core_state *st, const struct core_service_config *c, struct core_answer *ans);
bool core_storage_used(const struct core_state *st, uint16_t volume, uint8_t node);
void core_storage_reconcile(struct core_state *st, uint16_t volume);
bool core_storage_waits(const struct core_state *st, const struct core_volume *v);
void core_node_key_lost(struct core_state *st, const struct core_command *cmd);
void core_node_space(struct core_state *st, const struct core_command *cmd);
void core_node_certs(struct core_state *st, const struct core_command *cmd);
bool core_fence_premature(const struct core_state *st, const struct core_effect *fx);
void core_node_result(struct core_state *st, const struct core_effect *fx,
		      const struct core_result *result);
/* The present incarnation can neither write nor run: everything it held is free. */
void core_node_word(struct core_state *st, struct core_node *n);
void core_node_over(struct core_state *st, struct core_node *n, enum core_proof proof,
		    enum core_reason why, uint64_t n1, uint64_t n2);
void core_node_reconcile(struct core_state *st, struct core_node *n);
/* True if the VM would be restarted by the cluster alone, which is disarmed. */
static inline bool core_disarmed_waits(const struct core_state *st, struct core_vm *vm)
{
	if (!st->disarmed || vm->job)
		return false;
	vm->cause = core_cause(CORE_WHY_DISARMED_NO_START, 0, 0, 0);
	return true;
}
/* After takeover_ms was set: nodes may still go by what it was. */
void core_node_timing_changed(struct core_state *st, uint32_t before_ms);

/* isolated.c */
/* corosync has lost it: true if it is left alone for now. */
bool core_isolated_begin(struct core_state *st, struct core_node *n, const struct core_awaited *awaited);
bool core_isolated_is_awaited(const struct core_node *n);
/* corosync has an awaited node back. */
void core_isolated_returns(struct core_state *st, struct core_node *n);
/* It is, and for how long is counted. */
bool core_isolated_waits(const struct core_state *st, const struct core_node *n);
void core_isolated_reconcile(struct core_state *st, struct core_node *n);
void core_node_thawed(struct core_state *st, const struct core_command *cmd);

/* csvd_lost.c */
void core_node_csvd_lost(struct core_state *st, const struct core_command *cmd);
/* Its csvd is this instance (0: not known); what an earlier one had attached is gone. */
void core_node_csvd_is(struct core_state *st, struct core_node *n, uint64_t instance);

/* quarantine.c */
/* It was given up: a loss that may count. */
void core_quarantine_lost(struct core_state *st, struct core_node *n, enum core_reason why);
/* It says HELLO, and in which epoch of the log it was with a majority again. */
void core_quarantine_hello(struct core_state *st, struct core_node *n, uint64_t epoch);
/* It is back and holds nothing: true if it stays out all the same. */
bool core_quarantine_holds(struct core_state *st, struct core_node *n);
/* Hours must pass, in cluster time, before something of it changes. */
bool core_quarantine_waits(const struct core_state *st, const struct core_node *n);

/* remove.c */
void core_op_node_remove(struct core_state *st, struct core_node *n, const struct core_command *cmd,
			 struct core_answer *ans);
void core_node_unvote(struct core_state *st, const struct core_command *cmd);
void core_remove_result(struct core_state *st, const struct core_effect *fx, const struct core_result *result);
void core_remove_reconcile(struct core_state *st, struct core_node *n);

/* witness.c */
void core_op_witness_set(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_op_witness_remove(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_op_quorum_forced(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
/* The log has given it a vote, or withdrawn it. */
void core_witness_vote(struct core_state *st, bool has);
void core_witness_session(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_witness_reach(struct core_state *st, const struct core_command *cmd);

/* node/watchdog.c */
void core_watchdog_said(struct core_state *st, const struct core_command *cmd);
/* Its key is gone, and sanlock on the node that was asked does not say DEAD yet. */
void core_watchdog_wait(struct core_state *st, struct core_node *n, uint8_t asked);
/* ans->err says whether it could be taken out: by the votes that are left; and by its VMs and volumes. */
void core_remove_votes_check(const struct core_state *st, const struct core_node *n,
			     struct core_answer *ans);
void core_remove_check(const struct core_state *st, const struct core_node *n, struct core_answer *ans);
/* Of the cluster, and not about to leave it. */
core_nodes core_nodes_staying(const struct core_state *st);
/* ans->err: without n no possible owner of the VM would stay. */
void core_last_owner_check(const struct core_state *st, const struct core_node *n, const struct core_vm *vm,
			   struct core_answer *ans);
/* From here on it is out. */
void core_remove_decide(struct core_state *st, struct core_node *n);

/* leave.c */
/* Nobody can call it back: it may have emptied its disk already. */
bool core_node_left(const struct core_node *n);
void core_leave_check(const struct core_state *st, const struct core_node *n, struct core_answer *ans);
/* Its drain is over. */
void core_leave_emptied(struct core_state *st, struct core_node *n);
void core_leave_reconcile(struct core_state *st, struct core_node *n);

/* address.c */
void core_op_node_address(struct core_state *st, struct core_node *n, const struct core_command *cmd,
			  struct core_answer *ans);

/* device.c */
void core_device_code(struct coder *c, struct core_device_config *d);
void core_op_device_add(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_op_device_remove(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_op_device_test(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_devices_node_up(struct core_state *st, const struct core_node *n);
void core_devices_node_out(struct core_state *st, const struct core_node *n);
void core_devices_reconcile(struct core_state *st);
void core_device_result(struct core_state *st, const struct core_effect *fx, const struct core_result *result);
/* The next of the set, in turn; 0: it is empty. */
uint8_t core_node_after(core_nodes set, uint8_t last);

/* edits.c */
void core_edits_code(struct coder *c, struct core_edits *e);
/* An operator's command was taken. */
void core_edit_note(struct core_state *st, const struct core_command *cmd);
/* What one has asked for has changed the configuration only now. */
void core_edit_add(struct core_state *st, uint8_t kind, const char *name);

/* notice.c */
void core_notices_code(struct coder *c, struct core_notices *n);
void core_op_notify_add(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_op_notify_remove(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
/* A node has sent something to a receiver, or has failed to. */
void core_notified(struct core_state *st, const struct core_command *cmd);
/* Whether one more loss would end the majority. */
void core_margin_reconcile(struct core_state *st);

/* power.c */
void core_power_reconcile(struct core_state *st, struct core_node *n);
/* Another incarnation begins, or is given up: nothing of before counts for it. */
void core_power_forget(struct core_state *st, struct core_node *n);
/* The node was just lost: decides whether the power off waits for the outcome of the fence on its LUNs. */
void core_power_lost(struct core_state *st, struct core_node *n);
/* True if the incarnation was given something that could write or run. */
bool core_node_held(const struct core_state *st, const struct core_node *n);
/* An operator has it powered off: it is not let in before that is done. */
bool core_power_holds(const struct core_state *st, const struct core_node *n);
/* Who can power it off, in turn; 0: nobody. */
uint8_t core_power_executor(const struct core_state *st, uint8_t victim, uint8_t last);

/* powered.c */
void core_power_result(struct core_state *st, const struct core_effect *fx, const struct core_result *result);
void core_op_node_fence(struct core_state *st, struct core_node *n, const struct core_command *cmd,
			struct core_answer *ans);
/* Ends `node cut --keep-out`. */
void core_node_unfence(struct core_state *st, struct core_node *n);
/* As core_op_node_fence(), without power: its keys are taken, and if it lives it ends its VMs. */
void core_op_node_cut(struct core_state *st, struct core_node *n, const struct core_command *cmd,
		      struct core_answer *ans);

/* keys.c */
void core_op_rekey(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_keys_result(struct core_state *st, const struct core_effect *fx,
		      const struct core_result *result);
void core_keys_reconcile(struct core_state *st);

/* volume.c */
void core_volume_node_over(struct core_state *st, uint16_t index, const struct core_node *n,
			   enum core_proof proof);
void core_volume_result(struct core_state *st, const struct core_effect *fx,
			const struct core_result *result);
void core_volume_reconcile(struct core_state *st, uint16_t index);
/* volume_remove.c */
void core_op_volume_remove(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
/*
 * Nobody uses it yet, or will again: there is nothing to fence there, and perhaps nobody who could.  Who formats it takes all
 * keys that are left first.
 */
bool core_volume_idle(const struct core_state *st, const struct core_volume *v);
/* It has no owner: the nodes let go of it. */
void core_volume_remove_begin(struct core_state *st, struct core_volume *v);
void core_volume_removing(struct core_state *st, uint16_t index);
void core_volume_remove_result(struct core_state *st, const struct core_effect *fx, const struct core_result *result);
/* The owner's mount can no longer write. */
void core_volume_owner_lost(struct core_state *st, struct core_volume *v, enum core_reason why);

/* volume/owner_balance.c */
void core_owner_balance_reconcile(struct core_state *st);
uint64_t core_owner_balance_due_ms(const struct core_state *st);

/* volume_grow.c */
void core_op_volume_grow(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_volume_growing(struct core_state *st, uint16_t index);
/* Its owner may be writing a size to the LUN that a node which is attached now has not seen. */
bool core_volume_grow_bars(const struct core_state *st, const struct core_volume *v);
void core_volume_grow_result(struct core_state *st, const struct core_effect *fx, const struct core_result *result);
void core_volume_grow_cancel(struct core_state *st, struct core_volume *v, const char *text);

/* volume.c */
/* Active, or changing its owner: a request then waits for the new owner. */
static inline bool core_volume_takes_requests(const struct core_state *st, const struct core_volume *v)
{
	if (v->state == CORE_VOLUME_RELEASING || v->state == CORE_VOLUME_RECOVERING || v->state == CORE_VOLUME_OPENING)
		return st->level >= CORE_LEVEL_R3 && !v->remove && v->access.mode != CORE_MODE_MAINTENANCE;
	return v->state == CORE_VOLUME_ACTIVE;
}
/* Nodes that may still write to it and are not in good standing. */
core_nodes core_volume_unproven(const struct core_state *st, const struct core_volume *v);

/* vm.c */
void core_vm_result(struct core_state *st, const struct core_effect *fx,
		    const struct core_result *result);
void core_vm_exit(struct core_state *st, const struct core_command *cmd);
void core_vm_trouble(struct core_state *st, const struct core_command *cmd);
void core_vm_reported(struct core_state *st, uint8_t node, const struct core_command *hello);
void core_vm_node_lost(struct core_state *st, uint16_t index, uint8_t node);
void core_vm_node_over(struct core_state *st, uint16_t index, const struct core_node *n);
struct core_pass;
/* Changes no other VM. */
void core_vm_reconcile(struct core_state *st, struct core_pass *pass, uint16_t index);
/* A drain's last rung: the guest shuts down, and the VM starts elsewhere. */
void core_vm_shutdown(struct core_state *st, struct core_vm *vm);
static inline uint16_t core_vm_index(const struct core_state *st, const struct core_vm *vm)
{
	return (uint16_t)(vm - st->vms);
}

/* copy.c */
void core_vm_query(struct core_state *st, struct core_vm *vm, uint8_t node);
/* After an effect that may have changed it: what was asked before says nothing of what is there now. */
void core_vm_query_anew(struct core_state *st, struct core_vm *vm, uint8_t node);
void core_vm_kill(struct core_state *st, struct core_vm *vm, uint8_t node, uint64_t generation);
/* Its process at node has ended for good and it should be somewhere: wait, or rest. */
void core_vm_copy_ended(struct core_state *st, struct core_vm *vm, uint8_t node,
			enum core_reason why, bool failure, uint64_t n1);

/* disk.c */
void core_disk_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx,
		      const struct core_result *result);
/* One disk at a time, at its volume's owner; true when all are done. */
bool core_disks_step(struct core_state *st, uint16_t index, enum core_effect_kind kind);
/* The source has not got its temporary checkpoint: the clone, if there is one, fails. */
void core_clone_abort(struct core_state *st, const struct core_vm *source, const char *why);

/* migrate.c */
/* By rung LIVE to QUICK.  drain: an aborted move goes on with the next rung, see drain.c. */
int core_migrate_start(struct core_state *st, struct core_vm *vm, uint8_t target, enum core_rung rung,
		       bool drain);
void core_migrate_abort(struct core_state *st, struct core_vm *vm, enum core_reason why,
			uint8_t node, uint64_t n1);
void core_migrate_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx,
			 const struct core_result *result);
void core_migrate_seen(struct core_state *st, struct core_vm *vm, uint8_t node, uint8_t seen);
void core_migrate_reconcile(struct core_state *st, struct core_vm *vm);
/* vm/cleanup.c.  Call the first before ending a migration's task, and the second while vm->cleanup_job is set. */
void core_cleanup_begin(struct core_state *st, struct core_vm *vm);
void core_cleanup_reconcile(struct core_state *st, struct core_vm *vm);
/* The VM has migrated, and its old vmm is about to exit. */
bool core_cleanup_awaited(const struct core_state *st, const struct core_vm *vm);
void core_migrate_node_over(struct core_state *st, struct core_vm *vm, const struct core_node *n);

/* update.c */
void core_op_vm_update(struct core_state *st, struct core_vm *vm, const struct core_command *cmd, struct core_answer *ans);
void core_update_reconcile(struct core_state *st, struct core_vm *vm);
void core_update_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx, const struct core_result *result);

/* pass_through.c */
bool core_volume_raw(const struct core_state *st, uint16_t volume); /* or CORE_NONE */
/* disk is to be on that volume, of a VM whose first disk is on first_volume. */
void core_raw_disk_check(const struct core_state *st, const char *vm, uint16_t volume, const struct core_disk *disk, uint16_t first_volume,
			 struct core_answer *ans);
/* Unless ans has an error already: refuses if that volume, or any of the VM, is one, "which" what. */
void core_raw_refuse(const struct core_state *st, const char *vm, uint16_t volume, const char *what, struct core_answer *ans);
void core_raw_refuse_any(const struct core_state *st, const struct core_vm *vm, const char *what, struct core_answer *ans);

/* transfer.c */
void core_op_vm_expect(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_op_vm_whole(struct core_state *st, struct core_vm *vm, const struct core_command *cmd, struct core_answer *ans);
void core_op_vm_leave(struct core_state *st, struct core_vm *vm, const struct core_command *cmd, struct core_answer *ans);
void core_op_vm_claim(struct core_state *st, struct core_vm *vm, const struct core_command *cmd, struct core_answer *ans);
/* Refuses a VM that comes from another cluster, or has left for one. */
void core_transfer_check(const struct core_vm *vm, struct core_answer *ans);
struct core_cause core_transfer_cause(const struct core_vm *vm);
/* What VM_EXPECT has beyond a new VM. */
struct coder;

/* balance.c */
/* ans->err says whether the VM may move there now to balance the nodes, as cmd wants it. */
void core_balance_check(const struct core_state *st, const struct core_vm *vm, uint8_t to, const struct core_command *cmd,
			struct core_answer *ans);
/* It is on its way. */
void core_balance_begin(struct core_state *st, struct core_vm *vm, const struct core_uneven *why);
void core_balance_reconcile(struct core_state *st);

/* drain.c */
void core_drain_reconcile(struct core_state *st, struct core_node *n);

/* failback.c */
/* A running VM that has a home elsewhere goes there when it may. */
void core_failback_reconcile(struct core_state *st, struct core_pass *pass, struct core_vm *vm);
/* Until when VMs that go home to n wait for their volumes there; 0: none does. */
uint64_t core_failback_until_ms(const struct core_state *st, const struct core_node *n);
/* Only an hour of the day keeps it from going home. */
bool core_failback_waits(const struct core_state *st, const struct core_vm *vm);

/* moves.c */
/* Quick migration needs a volume for the image. */
bool core_vm_savable(const struct core_vm *vm);
/* What a drain said of a running VM does not hold any more when its node is not drained. */
void core_drain_forget(const struct core_state *st, struct core_vm *vm);
/* A cause that lasts only as long as a drain or a failback. */
bool core_drain_cause(uint16_t reason);

/* place.c */
uint8_t core_place(const struct core_state *st, const struct core_vm *vm, core_nodes except);
bool core_place_preferred(const struct core_vm *vm, uint8_t node);
/* 0, or why its volumes keep it from starting anywhere now. */
enum core_reason core_place_volumes(const struct core_state *st, const struct core_vm *vm,
				    uint8_t *ret_node);

/* restart.c */
/* Failures are counted: time must go on. */
bool core_restart_counts(const struct core_state *st, const struct core_vm *vm);
/* Counts a failure; true if that was one too many. */
bool core_restart_failed(struct core_state *st, struct core_vm *vm);
bool core_restart_last(const struct core_state *st, const struct core_vm *vm); /* one more would be */
/* It ended so, and its priority says that it is not started again. */
bool core_restart_never(const struct core_vm *vm, enum core_reason why);
/* Higher classes go first: which one, and how long at most. */
bool core_restart_queue(const struct core_state *st, struct core_pass *pass, const struct core_vm *vm, uint8_t *ret_priority,
			uint64_t *ret_left_ms);
/* Since when the VM should have started; UINT64_MAX: it waits for no start. */
uint64_t core_restart_due_ms(const struct core_vm *vm);
/* Until when VMs of lower priority wait for this one; 0: they do not. */
uint64_t core_restart_blocks_ms(const struct core_vm *vm);

/* vm_verbs.c */
void core_op_vm_create(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_op_vm_start(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		      struct core_answer *ans);
void core_op_vm_stop(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		     struct core_answer *ans);
void core_op_vm_migrate(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
			struct core_answer *ans);
void core_op_vm_delete(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		       struct core_answer *ans);
void core_op_vm_cancel(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		       struct core_answer *ans);
/* ans->err says whether it would be taken; nothing is changed.  For what may stand in a batch. */
void core_vm_create_check(const struct core_state *st, const struct core_command *cmd,
			  struct core_answer *ans);
/* The volume's number, if a VM vm could have that file as a disk; else ans->err says why not. */
uint16_t core_disk_check(const struct core_state *st, const char *vm, const char *volume, const struct core_disk *disk, struct core_answer *ans);
/* Another VM with the same file, or NULL. */
const struct core_vm *core_disk_sharer(const struct core_state *st, const struct core_vm *vm, const struct core_disk *disk);
/* The VM is a clone in the making, and gets a file of its own for that disk. */
bool core_clone_copies(const struct core_state *st, const struct core_vm *vm, uint8_t disk);
/* The VM's first sealed disk, or NULL. */
const struct core_disk *core_disk_sealed(const struct core_vm_config *c);
/* So many of config.disks are the VM's, with the one that comes or goes. */
static inline uint8_t core_disks_held(const struct core_vm *vm)
{
	return (uint8_t)(vm->config.disk_count + core_op_holds_disk(vm->op.step));
}
void core_vm_sane(const struct core_state *st, const struct core_vm_config *c, struct core_answer *ans);

/* machine.c */
void core_op_vm_change(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_op_vm_machine(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
void core_vm_change_check(const struct core_state *st, const struct core_command *cmd,
			  struct core_answer *ans);
void core_vm_machine_check(const struct core_state *st, const struct core_command *cmd, struct core_answer *ans);

/* policy.c */
void core_policy_default(struct core_vm_policy *policy);
/* Merges what cmd sets; or refuses, and nothing is changed. */
int core_policy_take(const struct core_state *st, struct core_vm_policy *policy,
		     const struct core_command *cmd, const char *name, struct core_answer *ans);
void core_op_vm_set(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		    struct core_answer *ans);
void core_policy_code(struct coder *c, struct core_vm_policy *policy, uint64_t set);

/* explain.c */
/* Why node cannot take the VM now, in words; "" if it can. */
void core_explain_fit(const struct core_state *st, const struct core_vm *vm, uint8_t node, char *text,
		      size_t cap_bytes);
/* "n1: ...; n2: ..." of all nodes but except that cannot. */
void core_explain_nowhere(const struct core_state *st, const struct core_vm *vm, core_nodes except,
			  char *text, size_t cap_bytes);
/* Lines for `why`: the nodes that cannot take the VM; the VMs that a draining node still has. */
void core_explain_vm(struct core_text *t, const struct core_state *st, const struct core_vm *vm);
void core_explain_node(struct core_text *t, const struct core_state *st, const struct core_node *n);

/* operator.c */
/* The fields of an operator's command in the log.  An entry has them in this order: never change it. */
enum core_verb_field {
	CORE_HAS_NAME = 1u << 0,
	CORE_HAS_TARGET = 1u << 1,
	CORE_HAS_TEXT = 1u << 2,
	CORE_HAS_LUN = 1u << 3, /* and uuid */
	CORE_HAS_DRAIN = 1u << 4,
	CORE_HAS_FAILBACK = 1u << 5,
	CORE_HAS_FORCE = 1u << 6,
	CORE_HAS_METHOD = 1u << 7,
	CORE_HAS_INCARNATION = 1u << 8,
	CORE_HAS_SETS = 1u << 9,
	CORE_HAS_VM = 1u << 10,
	CORE_HAS_ADOPT = 1u << 11,
	CORE_HAS_POLICY = 1u << 12,
};

void core_operator(struct core_state *st, const struct core_command *cmd,
		   struct core_answer *ret_answer);

/* meant.c: refuses a command whose object no longer exists. */
void core_meant_check(const struct core_state *st, const struct core_command *cmd,
		      struct core_answer *ans);

/* batch.c */
void core_batch_part(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
/* Checks what was collected; ans->err says what is wrong.  False: this batch is not the one that was collected. */
bool core_batch_check(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);
/* Takes the command at *at, which begins with 0; false at the end. */
bool core_batch_next(const struct core_batch *b, uint32_t *at, struct core_command *ret_cmd);

/* A trace line about a VM or a volume whose state stays as it is. */
static inline void core_vm_trace(struct core_state *st, const struct core_vm *vm, enum core_reason why, uint8_t node, uint64_t n1,
				 uint64_t n2)
{
	core_trace_add(st, CORE_OBJECT_VM, vm->config.name, vm->state, vm->state, core_cause(why, node, n1, n2));
}

static inline void core_volume_trace(struct core_state *st, const struct core_volume *v, enum core_reason why,
		  uint8_t node, uint64_t n1)
{
	core_trace_add(st, CORE_OBJECT_VOLUME, v->name, v->state, v->state,
		       core_cause(why, node, n1, 0));
}

#endif
