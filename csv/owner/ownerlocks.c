/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Serves lock requests from the owner's table, and wakes the waiters. A request never blocks. */
#include <errno.h>

#include "csv/owner/owner_priv.h"

int csv_owner_op_lock(struct csv_op_ctx *c, bool reclaim)
{
	const struct csv_rpc_msg *m = c->m;
	uint32_t verb = m->flags & ~CSV_LOCK_PATIENT;
	const struct csv_lock_request request = { .verb = verb,
						  .fh = m->fh,
						  .lock = m->lock,
						  .session = m->seq,
						  .now_ms = cl_now_ms(),
						  .patient = m->flags & CSV_LOCK_PATIENT };
	struct csv_lock_answer answer;
	int rc;

	if (verb >= CSV_LOCK_VERBS || reclaim != (verb >= CSV_LOCK_RECLAIM) || !m->seq)
		return -EINVAL;
	if (m->lock.node != c->peer->node)
		return -EPERM;
	pthread_mutex_lock(&c->o->lock);
	rc = csv_locks_serve(&c->o->locks, &request, &answer);
	pthread_mutex_unlock(&c->o->lock);
	for (unsigned i = 0; i < answer.wakes; i++)
		csv_owner_recall_send(c->o, csv_node_bit(answer.wake[i].node), m->fh,
				      answer.wake[i].holder, CSV_RECALL_WAKE);
	c->r->lock = answer.conflict;
	return rc;
}
