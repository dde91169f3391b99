/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The owner checks its table of grants before it serves (grants.h).  A node that the log has just
 * named may ask before this node's clusterd has sent the new table.  It waits for that table,
 * GRANTS_WAIT_MS at most, and is then refused; its clusterd tries again.  Not knowing is never a
 * reason to let a node in.
 */
#include "csv/owner/owner_priv.h"

#include "common/cl_log.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define GRANTS_WAIT_MS 30000 /* a VM's start */
#define IO_WAIT_MS     2000  /* somebody who reads a file that was a VM's a moment ago */
#define GRANTS_SAY_MS  5000u

/*
 * Looks up the files that the paths name.  An image that does not exist yet is found with the next
 * table.
 */
static void table_resolve(struct csv_owner *o, struct csv_grants *g)
{
	for (size_t i = 0; i < g->count; i++) {
		for (unsigned d = 0; d < CSV_GRANTS_DISKS; d++) {
			struct csv_attr a;

			g->vms[i].fh[d] = (struct csv_fh){0};
			if (g->vms[i].path[d][0] && !csv_fs_resolve(o->fs, g->vms[i].path[d], &a))
				g->vms[i].fh[d] = a.fh;
		}
	}
}

int csv_owner_grants_set(struct csv_owner *o, const struct csv_grants *grants)
{
	size_t bytes = sizeof(*grants) + grants->count * sizeof(grants->vms[0]);
	struct csv_grants *copy, *old;

	if (!csv_owner_enter(o))
		return 0; /* it serves nobody any more */
	copy = malloc(csv_grants_bytes(grants->count));
	if (copy) {
		memcpy(copy, grants, bytes);
		table_resolve(o, copy);
		csv_grants_index(copy);
		pthread_mutex_lock(&o->lock);
		old = o->grants;
		if (old && old->seq > copy->seq) {
			old = copy;
		} else {
			o->grants = copy;
			pthread_cond_broadcast(&o->cond);
		}
		pthread_mutex_unlock(&o->lock);
		free(old);
	}
	csv_owner_leave(o);
	return copy ? 0 : -ENOMEM;
}

static enum csv_grants_say ask(struct csv_op_ctx *c, enum csv_rpc_op op, const char **ret_vm)
{
	const struct csv_rpc_msg *m = c->m;
	uint32_t node = c->peer->node;
	enum csv_grants_say say;

	switch (op) {
	case CSV_OP_XOPEN:
	case CSV_OP_PIN:
	case CSV_OP_XCHECK:
		return csv_grants_xopen(c->o->grants, m->fh, node, m->vm, m->generation, ret_vm);
	case CSV_OP_RECLAIM:
		return m->flags & CSV_RECLAIM_X ? csv_grants_xopen(c->o->grants, m->fh, node, m->vm,
								   m->generation, ret_vm) :
						  CSV_GRANTS_YES;
	case CSV_OP_COPY:
		if (node != c->o->config.node && (say = csv_grants_io(c->o->grants, m->fh2, node, ret_vm)))
			return say;
		/* fall through */
	case CSV_OP_READ:
	case CSV_OP_WRITE:
	case CSV_OP_XWRITE:
	case CSV_OP_SETATTR:
	case CSV_OP_FALLOCATE:
	case CSV_OP_ZEROFILL:
	case CSV_OP_GROW:
	case CSV_OP_SHRINK:
	case CSV_OP_SEAL:
	case CSV_OP_LAYOUTGET:
	case CSV_OP_RESERVE:
		/* The owner's own node makes and deletes images. */
		return node == c->o->config.node ? CSV_GRANTS_YES :
						   csv_grants_io(c->o->grants, m->fh, node, ret_vm);
	default:
		return CSV_GRANTS_YES;
	}
}

/* Under owner->lock: true once in GRANTS_SAY_MS, however often a peer is refused. */
static bool say_due(struct csv_owner *o)
{
	uint64_t now = cl_now_ms();

	if (o->grants_said_ms && now - o->grants_said_ms < GRANTS_SAY_MS)
		return false;
	o->grants_said_ms = now;
	return true;
}

int32_t csv_owner_granted(struct csv_op_ctx *c, enum csv_rpc_op op)
{
	struct csv_owner *o = c->o;
	char whose[CL_NAME_MAX] = "";
	uint32_t ms = o->config.grants_ms ? o->config.grants_ms : GRANTS_WAIT_MS;
	struct timespec until;
	enum csv_grants_say say;
	bool due = false;
	int rc = 0;

	if (op != CSV_OP_XOPEN && ms > IO_WAIT_MS)
		ms = IO_WAIT_MS;
	until = cl_now_after_ms(ms);
	pthread_mutex_lock(&o->lock);
	for (;;) {
		const char *vm = c->m->vm;

		say = ask(c, op, &vm);
		if (!say || rc || o->mode == OWNER_CLOSING || op == CSV_OP_RECLAIM) {
			snprintf(whose, sizeof(whose), "%s", say ? vm : "");
			break;
		}
		rc = -pthread_cond_timedwait(&o->cond, &o->lock, &until);
		if (rc != -ETIMEDOUT)
			rc = 0;
	}
	if (say && o->mode != OWNER_CLOSING)
		due = say_due(o);
	pthread_mutex_unlock(&o->lock);
	if (!say)
		return 0;
	if (due)
		cl_warning("volume %s: node %u was refused inode %llx of VM %s (%s, generation %llu):"
			   " %s", o->config.volume, c->peer->node,
			   (unsigned long long)c->m->fh.ino, whose,
			   op == CSV_OP_XOPEN || op == CSV_OP_RECLAIM ? "exclusive open" :
									"read or write",
			   (unsigned long long)c->m->generation,
			   say == CSV_GRANTS_TOO_HIGH ? "the cluster has not issued that generation" :
			   say == CSV_GRANTS_OTHER_VM ? "the request names another VM" :
							"the VM is not assigned to that node");
	if (o->mode == OWNER_CLOSING)
		return CSV_STATUS_MOVED;
	/*
	 * To a client that reclaims, -ESTALE means that somebody else has the disk: it gives it up.
	 */
	return op == CSV_OP_RECLAIM ? -ESTALE : -EACCES;
}
