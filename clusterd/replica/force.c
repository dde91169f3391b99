/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `quorum force` on this node.
 *
 * Decides: whether there is evidence that a missing node still runs the cluster, and how long a
 * request to force the quorum stays valid.  The request and the entry that records who made it end
 * together: neither takes effect after the other was cancelled.
 *
 * Never: refuses because the witness or the LUNs are unreachable.  The command exists for that.
 */
#include <errno.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/mutant.h"
#include "clusterd/replica/replica_int.h"

/* Without a witness, nodes that are known to be a minority may stay up: they will be fenced. */
static bool heartbeats_forbid(const struct replica *r)
{
	core_nodes missing = (core_nodes)(r->heartbeats & ~r->members);

	if (!missing || CORE_MUTANT(463))
		return false;
	return r->st.witness.id || r->st.forced || log_has_majority(&r->log, missing);
}

void replica_heartbeats(struct replica *r, core_nodes nodes)
{
	r->heartbeats = nodes;
}

int replica_force_check(const struct replica *r)
{
	if (r->st.level < CORE_LEVEL_R2)
		return -EOPNOTSUPP;
	if (r->safe && log_is_open(&r->log))
		return 0; /* log_force() decides */
	if (!(r->members & CORE_NODE_BIT(r->self)))
		return -ENOTCONN;
	if (r->force_cookie || r->log.forcing)
		return -EINPROGRESS;
	if (r->st.level < CORE_LEVEL_R3)
		return 0;
	return heartbeats_forbid(r) ? -EADDRINUSE : replica_witness_idle(r);
}

void replica_force_step(struct replica *r)
{
	struct core_answer answer = { .err = -ECANCELED };
	uint64_t cookie = r->force_cookie;

	if (!cookie || !r->log.force_cancelled)
		return;
	replica_withdraw(r, cookie);
	core_str_copy(answer.text, sizeof(answer.text),
		      "the quorum was not forced, because the membership changed meanwhile; "
		      "check `clusterctl quorum status`");
	replica_emit(r, &(struct replica_out){
				.kind = REPLICA_ANSWER, .cookie = cookie, .answer = &answer });
}

void replica_force_end(struct replica *r, uint64_t cookie)
{
	if (!cookie || cookie != r->force_cookie)
		return;
	r->force_cookie = 0;
	if (!CORE_MUTANT(460))
		log_force_cancel(&r->log);
}
