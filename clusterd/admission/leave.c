/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The last step of `node leave` (clusterd/core/node/leave.c) on the node itself: its VMs and volumes are elsewhere, its
 * vote is withdrawn.  It stops its corosync, empties its files as if it had never been a member, and clusterd restarts.
 *
 * It waits until all corosyncs count without its vote, or their quorum would suffer from its end.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/admission/admission_int.h"
#include "clusterd/admission/setup.h"
#include "clusterd/host/host.h"
#include "clusterd/system/node_file.h"
#include "clusterd/volumes/csvd.h"
#include "common/cl_log.h"

#define VOTES_MS 30000u /* corosync should have heard of the votes by then */
#define AGAIN_MS 10000u

struct going {
	struct cd_job job;
	struct cd *cd;
	int rc;
	char error[1024];
};

static void go_run(struct cd_job *base)
{
	struct going *going = (struct going *)base;

	going->rc = cd_node_clear(true, going->error, sizeof(going->error));
	if (going->rc == 0)
		going->rc = cd_corosync_stop(going->error, sizeof(going->error));
	if (going->rc == 0)
		cd_setup_undo();
}

static void go_done(struct cd_job *base)
{
	struct going *going = (struct going *)base;
	struct cd *cd = going->cd;

	if (going->rc < 0) {
		cl_error("this node cannot leave yet, trying again: %s", going->error);
		cd_host_corosync_leave(cd, false);
		cd->admission->leave_ms = cd_now_ms() + AGAIN_MS;
	} else {
		cl_notice("this node has left cluster %s; clusterd restarts", cd->self->cluster);
		qb_loop_stop(cd->loop);
	}
	free(going);
}

/* corosync tells the highest number of votes that any of its members expects. */
static bool votes_told(const struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	unsigned votes = st->witness.voter;

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		votes += st->nodes[id].state != CORE_NODE_UNUSED && st->nodes[id].voter;
	return cd_host_status(cd).votes.expected <= votes;
}

void cd_leave_keep(struct cd *cd)
{
	struct cd_admission *admission = cd->admission;
	struct going *going;

	if (admission->leave_ms == UINT64_MAX)
		return; /* on its way */
	/* Cut off, it does not know whether those who stay have heard of it. */
	if (!cd_state(cd) || !cd_host_status(cd).may_go) {
		admission->leave_ms = 0;
		return;
	}
	if (!admission->leave_ms)
		admission->leave_ms = cd_now_ms() + VOTES_MS;
	if (!votes_told(cd) && cd_now_ms() < admission->leave_ms)
		return;
	going = calloc(1, sizeof(*going));
	if (!going)
		return;
	admission->leave_ms = UINT64_MAX;
	cd_host_corosync_leave(cd, true);
	going->cd = cd;
	going->job = (struct cd_job){ .run = go_run, .done = go_done, .key = cd_pool_key("corosync", "") };
	cd_pool_submit(cd->work, &going->job);
}
