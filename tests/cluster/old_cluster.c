/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * With /shared/old-cluster, a new cluster begins with its counters just below 2^32, so that a
 * test crosses that value. Task IDs and the generations of VMs derive from the sequence number.
 */
#include <unistd.h>

#include "clusterd/log/internal.h"
#include "clusterd/replica/replica.h"

#define LIMIT (1ull << 32)

int shipped_bootstrap(struct replica *r,
		      const struct core_command *cmd) __asm__("__real_replica_bootstrap");
int aged_bootstrap(struct replica *r,
		   const struct core_command *cmd) __asm__("__wrap_replica_bootstrap");

/* The first entry is applied and replaced by a snapshot, as if the later ones had done nothing. */
int aged_bootstrap(struct replica *r, const struct core_command *cmd)
{
	struct log *log = &r->log;
	const int rc = shipped_bootstrap(r, cmd);

	if (rc < 0 || access("/shared/old-cluster", F_OK) < 0)
		return rc;
	log_commit_known(log, log->last.seq);
	log_entry_at(log, log->last.seq)->mark.seq = 0;
	log->last.seq = LIMIT - 30;
	log->last.epoch = LIMIT - 4;
	log->base = log->commit = log->last;
	log->base_voters = log->voters;
	r->st.applied_seq = log->last.seq;
	r->st.next_effect = LIMIT - 20;
	r->st.now_ms = LIMIT - 5000;
	r->st.next_incarnation = INT32_MAX - 1000;
	log_snapshot_own(log);
	return 0;
}
