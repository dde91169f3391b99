/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See waits.h. Follows the conditions of start_reconcile() in vm/vm.c and of owner_reconcile() in
 * volume.c, so a new reason to wait there needs a line here. Decides nothing.
 */
#include "clusterd/core/explain/waits.h"

#include "clusterd/core/internal.h"

#define NOTHING	    "none is needed"
#define REPAIR_LUN  "repair the storage network or the array (`clusterctl lun list --paths`)"
#define CHECK_CSVD  "check `journalctl -u clusterd -u holdfast-csvd` on node %n"
#define OR_EVICT    ", or evict the node with `clusterctl node cut %n`, which restarts its VMs"
#define ARM_CLUSTER "run `clusterctl cluster arm`"

/* What a line is about. In its texts %n is the node, %s the node's state and %o the name. */
struct subject {
	struct core_text *t;
	const struct core_state *st;
	const char *name;
	uint8_t node;
};

static void add_template(const struct subject *s, const char *text)
{
	for (; *text; text++) {
		const char letter[2] = { *text, '\0' };

		if (*text != '%')
			core_text_add(s->t, letter);
		else if (*++text == 'n')
			core_text_node(s->t, s->st, s->node);
		else if (*text == 's')
			core_text_add(s->t, core_node_state_name(s->st->nodes[s->node].state));
		else
			core_text_add(s->t, s->name);
	}
}

static void add_wait(struct subject s, uint8_t node, const char *what, const char *remedy)
{
	s.node = node;
	core_text_add(s.t, "  Waiting for ");
	add_template(&s, what);
	core_text_add(s.t, ".\n    Remedy: ");
	add_template(&s, remedy);
	core_text_add(s.t, ".\n");
}

/* For a node that is not in good standing; NULL for any other. */
static const char *node_remedy(const struct core_state *st, uint8_t node)
{
	const struct core_node *n = &st->nodes[node];

	if (core_node_ok(st, node))
		return NULL;
	if (n->over)
		return NOTHING ": node %n is fenced";
	if (n->state == CORE_NODE_JOINING)
		return "node %n is still attaching its volumes; " CHECK_CSVD;
	if (n->state == CORE_NODE_SILENT)
		return "start clusterd on node %n" OR_EVICT;
	if (st->disarmed)
		return "reconnect node %n, or " ARM_CLUSTER;
	if (!n->doomed)
		return "reconnect node %n" OR_EVICT;
	return "see `clusterctl why node %n`. If fencing does not finish, reboot node %n, or power "
	       "it off and run `clusterctl node confirm-dead %n`";
}

/* The remedy for a node that should be working on the volume. */
static const char *worker_remedy(const struct core_state *st, const struct core_volume *v,
				 uint8_t node, const char *otherwise)
{
	if (node_remedy(st, node))
		return node_remedy(st, node);
	return v->mute & CORE_NODE_BIT(node) ? "node %n cannot reach the LUN; " REPAIR_LUN
					     : otherwise;
}

static void add_unproven(struct subject s, const struct core_volume *v, core_nodes unproven)
{
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		const struct core_node *n = &s.st->nodes[id];

		if (!(unproven & CORE_NODE_BIT(id)))
			continue;
		if (n->doomed && !n->over)
			add_wait(s, id, "proof that node %n no longer writes to volume %o",
				 node_remedy(s.st, id));
		else
			add_wait(s, id, "the removal of node %n's previous key from volume %o",
				 s.st->disarmed
					 ? ARM_CLUSTER
					 : "any node that attaches the volume can remove the "
					   "key; if none can, " REPAIR_LUN);
	}
}

/* No node can become the owner. */
static void add_candidates(struct subject s, const struct core_volume *v)
{
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		const struct core_node *n = &s.st->nodes[id];

		if (!(core_nodes_in(s.st) & CORE_NODE_BIT(id)))
			continue;
		add_wait(s, id,
			 v->failed & CORE_NODE_BIT(id)
				 ? "an owner of volume %o; node %n has failed to attach the volume"
				 : "an owner of volume %o; node %n is %s",
			 n->over || n->state == CORE_NODE_NEW
				 ? "start node %n, or see `clusterctl why node %n`"
				 : worker_remedy(s.st, v, id, CHECK_CSVD));
	}
}

static void add_vacancy(struct subject s, const struct core_volume *v)
{
	const core_nodes unproven = core_volume_unproven(s.st, v);

	if (v->access.mode == CORE_MODE_MAINTENANCE)
		add_wait(s, 0, "the end of the maintenance of volume %o",
			 "run `clusterctl volume mode %o direct`");
	else if (v->access.closed && v->access.due)
		add_wait(s, (uint8_t)(__builtin_ctz(v->access.due) + 1),
			 "node %n to end the maintenance of volume %o",
			 worker_remedy(s.st, v, (uint8_t)(__builtin_ctz(v->access.due) + 1),
				       "close the volume's device on node %n"));
	else if (unproven)
		add_unproven(s, v, unproven);
	else if (s.st->now_ms < v->retry_ms)
		add_wait(s, 0, "the next attempt to mount volume %o",
			 "fix the failure that `clusterctl why volume %o` lists");
	else
		add_candidates(s, v);
}

static void add_awaited(struct subject s, const struct core_volume *v)
{
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (v->awaited & CORE_NODE_BIT(id))
			add_wait(
				s, id,
				"node %n to reclaim its open files from the owner of volume %o",
				worker_remedy(
					s.st, v, id,
					v->attached & CORE_NODE_BIT(id)
						? "let node %n reach csvd on the owner" OR_EVICT
						: "node %n has not attached the volume; " CHECK_CSVD
							  OR_EVICT));
}

static void add_active(struct subject s, const struct core_volume *v)
{
	if (v->outage.total)
		add_wait(s, 0, "the LUN of volume %o, which no node reaches", REPAIR_LUN);
	add_awaited(s, v);
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (v->gone & CORE_NODE_BIT(id))
			add_wait(s, v->owner,
				 "node %n, the owner of volume %o, to close a fenced node's files",
				 worker_remedy(s.st, v, v->owner, "if this lasts, " CHECK_CSVD));
	add_unproven(s, v, v->stale);
}

static void add_formatter(struct subject s, const struct core_volume *v)
{
	const uint8_t node = v->maybe ? (uint8_t)(__builtin_ctz(v->maybe) + 1) : 0;

	if (node)
		add_wait(s, node, "node %n to format or import volume %o",
			 worker_remedy(s.st, v, node, "if this lasts, " CHECK_CSVD));
	else
		add_wait(s, 0, "a node that can format or import volume %o",
			 "none is needed while a node is up");
}

void core_explain_volume(struct core_text *t, const struct core_state *st,
			 const struct core_volume *v)
{
	const struct subject s = { .t = t, .st = st, .name = v->name };

	if (v->remove)
		return; /* the volume's cause names the wait */
	if (v->state == CORE_VOLUME_ADDING)
		add_formatter(s, v);
	else if (!v->owner)
		add_vacancy(s, v);
	else if (!core_node_ok(st, v->owner))
		add_wait(s, v->owner, "node %n, the owner of volume %o, which is %s",
			 node_remedy(st, v->owner));
	else if (v->state == CORE_VOLUME_ACTIVE)
		add_active(s, v);
	else
		add_wait(s, v->owner,
			 v->state == CORE_VOLUME_RELEASING ? "node %n to release volume %o"
							   : "node %n to mount volume %o",
			 worker_remedy(st, v, v->owner, "if this lasts, " CHECK_CSVD));
}

static void add_volumes(struct subject s, const struct core_vm *vm)
{
	for (uint8_t i = 0; i < vm->config.disk_count; i++) {
		const uint16_t volume = vm->config.disks[i].volume;
		uint8_t first = 0;

		while (vm->config.disks[first].volume != volume)
			first++;
		if (first == i && volume != CORE_NONE)
			core_explain_volume(s.t, s.st, &s.st->volumes[volume]);
	}
}

/* The VM of a higher priority that the others wait for longest. */
static const struct core_vm *queue_head(const struct core_state *st, const struct core_vm *vm)
{
	const struct core_vm *head = vm;

	for (const struct core_vm *other = st->vms; other < st->vms + st->vm_count; other++)
		if (other->policy.priority > vm->policy.priority &&
		    core_restart_blocks_ms(other) > (head == vm ? 0 : core_restart_blocks_ms(head)))
			head = other;
	return head;
}

static void add_queued(struct subject s, const struct core_vm *vm)
{
	if (vm->cause.reason == CORE_WHY_DISARMED_NO_START) {
		add_wait(s, 0, "an operator, because the cluster is disarmed",
			 ARM_CLUSTER " or `clusterctl vm start %o`");
	} else if (s.st->now_ms < vm->hold_until_ms) {
		add_wait(s, vm->node, "the takeover delay after the loss of node %n", NOTHING);
	} else if (s.st->now_ms < vm->retry_ms) {
		add_wait(s, 0, "the next attempt", "fix the failure that is listed below");
	} else if (vm->cause.reason == CORE_WHY_VM_WAIT_CLASS) {
		s.name = queue_head(s.st, vm)->config.name;
		add_wait(s, 0, "VM %o, which has a higher priority",
			 "see `clusterctl why vm %o`; a start by `clusterctl vm start` does not "
			 "wait");
	} else if (vm->cause.reason == CORE_WHY_VM_NO_ROOM) {
		add_wait(s, 0, "a node that can run the VM",
			 "remove the obstacle of one of the nodes above");
	} else if (vm->cause.reason != CORE_WHY_PENDING_WAIT &&
		   vm->cause.reason != CORE_WHY_REPLICA_ASKS &&
		   !core_place_volumes(s.st, vm, &s.node)) {
		add_wait(s, 0, "the operations of other VMs", NOTHING);
	}
}

void core_explain_start(struct core_text *t, const struct core_state *st, const struct core_vm *vm)
{
	const struct subject s = { .t = t, .st = st, .name = vm->config.name };
	const bool takeover = vm->migration.phase == CORE_MIG_TAKEOVER;
	const bool queued =
		vm->state == CORE_VM_WAITING || takeover || vm->migration.phase == CORE_MIG_SAVED;
	const bool starts =
		vm->state == CORE_VM_STARTING || vm->migration.phase == CORE_MIG_RESTORE;
	core_nodes old = queued ? vm->copies : 0;

	if (!vm->run || (!queued && !starts && vm->state != CORE_VM_UNKNOWN))
		return;
	if (takeover)
		old &= (core_nodes)~CORE_NODE_BIT(vm->migration.target);
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (old & CORE_NODE_BIT(id))
			add_wait(s, id, "the end of the VM's previous process on node %n",
				 node_remedy(st, id)
					 ? node_remedy(st, id)
					 : "the process exits when its I/O has completed; "
					   "if the LUN is unreachable, " REPAIR_LUN);
	if (queued && !old)
		add_queued(s, vm);
	else if (!queued && node_remedy(st, vm->node))
		add_wait(s, vm->node, "node %n, which is %s and may run the VM",
			 node_remedy(st, vm->node));
	else if (!queued)
		add_wait(
			s, vm->node,
			starts ? "node %n to acquire the VM's lease, open its disks and start the "
				 "vmm"
			       : "node %n to report whether the VM runs",
			"if this lasts, see `clusterctl status` and /run/holdfast/vm/%o/vmm.log on "
			"node %n");
	add_volumes(s, vm);
}
