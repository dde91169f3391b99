/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What corosync says, put together for the replica: who is in the group, who in the ring, and whether they have quorum.
 * The replica hears of a membership only when all three are known.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/core/timing.h"
#include "clusterd/corosync/corosync_files_exec.h"
#include "clusterd/corosync/hurry_cmap.h"
#include "clusterd/host/host_int.h"
#include "clusterd/system/node_file.h"
#include "common/cl_log.h"
#include "common/cl_tcp.h"

#define COROSYNC_WAIT_MS 10000u
#define COROSYNC_CONNECT_MS 2000u

/*
 * Messages between the group's first configuration and the first vote counts belong to that configuration: a SYNC
 * among them was caused by our own arrival, and nobody repeats it.
 */
struct cd_early {
	struct cd_early *next;
	uint8_t node;
	size_t len_bytes;
	uint8_t data[];
};

static void early_keep(struct cd *cd, uint8_t node, const void *data, size_t len_bytes)
{
	struct cd_early *early = malloc(sizeof(*early) + len_bytes), **tail = &cd->host->early;

	if (!early)
		abort();
	early->next = NULL;
	early->node = node;
	early->len_bytes = len_bytes;
	memcpy(early->data, data, len_bytes);
	while (*tail)
		tail = &(*tail)->next;
	*tail = early;
}

/* Hands them over, or forgets them with the configuration that they belong to. */
static void early_over(struct cd *cd, bool deliver)
{
	struct cd_early *early;

	while ((early = cd->host->early)) {
		cd->host->early = early->next;
		if (deliver &&
		    replica_message(cd->host->replica, cd_now_ms(), early->node, early->data,
				    early->len_bytes) < 0)
			cl_warning("a malformed message of %zu bytes from node %u was dropped",
				   early->len_bytes, early->node);
		free(early);
	}
}

static void config(struct cd *cd)
{
	core_nodes members = cd->host->link_up ? cd->host->group_nodes & cd->host->ring_nodes : 0;

	/* Half a picture would look like a loss: a restarted clusterd would freeze its VMs. */
	if (cd->host->link_up && (!cd->host->group_known || !cd->host->votes_known))
		return;
	cd->host->ops->ring_changing(cd);
	replica_config(cd->host->replica, cd_now_ms(), members, cd->host->link_up ? cd->host->ring_nodes : 0,
		       cd->host->link_up && cd->host->votes.quorate);
	early_over(cd, cd->host->link_up);
	cd_host_notify(cd);
}

static core_nodes node_bit(uint32_t node)
{
	return node >= 1 && node <= CL_NODES_MAX ? CORE_NODE_BIT(node) : 0;
}

static void on_up(void *arg, uint32_t local)
{
	struct cd *cd = arg;

	if (local != cd->self->id) {
		cl_error("node id mismatch: %u in corosync, %u in node.json", local,
			 cd->self->id);
		return;
	}
	cl_notice("connected to corosync as node %u", local);
	cd->host->link_up = true;
	cd->host->group_known = cd->host->votes_known = false;
	early_over(cd, false);
	cd->host->group_nodes = 0;
	cd->host->ring_nodes = 0;
	cd_timing_warn(cd);
}

static void on_down(void *arg)
{
	struct cd *cd = arg;

	cl_warning("the connection to corosync is lost; trying again");
	cd->host->link_up = false;
	cd->host->group_nodes = cd->host->ring_nodes = 0;
	cd->host->votes = (struct cd_votes){ 0 };
	config(cd);
}

/* One line for the first, the second, the fourth, ...: a flood does not fill the log. */
static void malformed_tell(const struct cd *cd, uint32_t node, size_t len_bytes)
{
	uint64_t count = cd->host->replica->log.counters.malformed;

	if ((count & (count - 1)) == 0)
		cl_warning("a malformed message of %zu bytes from node %u was refused; %llu in all",
			   len_bytes, node, (unsigned long long)count);
}

static void on_message(void *arg, uint32_t node, uint32_t pid, const void *data, size_t len_bytes)
{
	struct cd *cd = arg;

	if (!cd->host->link_up || !node_bit(node))
		return;
	cd->host->undelivered = 0;
	cd->host->restart_due = false;
	if (!cd->host->votes_known) {
		if (cd->host->group_known)
			early_keep(cd, (uint8_t)node, data, len_bytes);
		return;
	}
	if (replica_message(cd->host->replica, cd_now_ms(), (uint8_t)node, data, len_bytes) < 0)
		malformed_tell(cd, node, len_bytes);
	cd_host_notify(cd);
}

static void on_members(void *arg, const struct cd_group_change *change)
{
	struct cd *cd = arg;
	bool rejoined = false;

	if (!cd->host->link_up)
		return;
	early_over(cd, false);
	/*
	 * A clusterd that died and came back may be in one change, or its successor may join before the death is
	 * reported: the replica must see it gone in between.
	 */
	for (size_t i = 0; i < change->n_joined; i++)
		if (cd->host->group_nodes & node_bit(change->joined[i].node) && change->joined[i].node != cd->self->id) {
			cd->host->group_nodes &= (core_nodes)~node_bit(change->joined[i].node);
			rejoined = true;
		}
	if (rejoined)
		config(cd);
	cd->host->group_nodes = 0;
	for (size_t i = 0; i < change->n; i++)
		cd->host->group_nodes |= node_bit(change->members[i].node);
	for (size_t i = 0; i < change->n_left; i++)
		if (change->left[i].reason == CD_LEFT_NODEDOWN)
			cd->host->ring_nodes &= (core_nodes)~node_bit(change->left[i].node);
	cd->host->ring_nodes |= cd->host->group_nodes;
	cd->host->group_known = true;
	config(cd);
}

static void on_ring(void *arg, const uint32_t *nodes, size_t n)
{
	struct cd *cd = arg;

	if (!cd->host->link_up)
		return;
	cd->host->ring_nodes = 0;
	for (size_t i = 0; i < n; i++)
		cd->host->ring_nodes |= node_bit(nodes[i]);
	config(cd);
}

static void on_votes(void *arg, const struct cd_votes *votes)
{
	struct cd *cd = arg;
	char text[128];

	if (!cd->host->link_up)
		return;
	if (votes->quorate != cd->host->votes.quorate) {
		snprintf(text, sizeof(text), "corosync counts %u of %u votes, %u are needed",
			 votes->total, votes->expected, votes->needed);
		cd_host_event(cd, "local", cd->self->name,
			      cd->host->votes.quorate ? "quorate" : "not quorate",
			      votes->quorate ? "quorate" : "not quorate", text);
	}
	cd->host->votes = *votes;
	cd->host->votes_known = true;
	config(cd);
}

static const struct cd_link_ops link_ops = {
	.up = on_up,
	.down = on_down,
	.deliver = on_message,
	.confchg = on_members,
	.ring = on_ring,
	.votes = on_votes,
};

int cd_membership_start(struct cd *cd)
{
	return cd_link_new(cd->calls, &link_ops, cd, &cd->host->link);
}

/* ---- corosync: started when it is not there ------------------------------------------------- */

#define STUCK_TICKS	 600u /* of 100 ms */
#define STUCK_RANK_TICKS 100u
#define GATHER_TICKS	 150u
#define GATHER_RANK_TICKS 20u
#define GATHER_MS	 5000u

struct start_job {
	struct cd_job job;
	struct cd *cd;
	struct cd_node_file self;
	bool restart;
	int rc;
	char error[1024];
};

static void start_run(struct cd_job *base)
{
	struct start_job *job = (struct start_job *)base;

	job->rc = cd_corosync_start(job->restart && job->cd->host->restart_due, job->error, sizeof(job->error));
	if (job->rc < 0 && !cl_address_is_local(job->self.address))
		snprintf(job->error, sizeof(job->error),
			 "this host does not have node %s's address %s: the network is down, or the system disk is a copy of that node's",
			 job->self.name, job->self.address);
}

static void start_done(struct cd_job *base)
{
	struct start_job *job = (struct start_job *)base;

	if (job->rc < 0)
		cl_warning("%s", job->error);
	snprintf(job->cd->host->corosync_trouble, sizeof(job->cd->host->corosync_trouble), "%.500s",
		 job->rc < 0 ? job->error : "");
	job->cd->host->corosync_try_ms = cd_now_ms() + (job->rc < 0 ? COROSYNC_WAIT_MS : COROSYNC_CONNECT_MS);
	free(job);
}

void cd_host_corosync_leave(struct cd *cd, bool leave)
{
	cd->host->corosync_try_ms = leave ? UINT64_MAX : cd_now_ms();
}

static unsigned lease_ticks(const struct cd *cd)
{
	const struct core_timing *timing = &cd_state(cd)->timing;

	return timing->takeover_ms ? (unsigned)(CORE_LEASE_MS(timing) / 100) : STUCK_TICKS;
}

/*
 * Even a node that is alone gets its own beats back each second.  After heavy packet loss corosync may wait for ever in the
 * synchronisation of its services, and only a new membership ends that.  Timer ticks are counted, not time: clusterd may have
 * stood still.  The lowest node goes first, and one is enough.
 */
static bool is_stuck(struct cd *cd)
{
	struct cd_host *host = cd->host;

	if (!host->link_up || !host->replica || cd_state(cd)->disarmed)
		host->undelivered = 0;
	else
		host->undelivered++;
	/* The lease covers corosync's own timeouts. */
	return host->undelivered > STUCK_TICKS + STUCK_RANK_TICKS * cd->self->id && host->undelivered > lease_ticks(cd);
}

struct gather_job {
	struct cd_job job;
	struct cd_host *host;
};

static void gather_run(struct cd_job *job)
{
	cl_warning("corosync delivers no messages, so a new membership is requested: %s",
		   cd_corosync_timer_expire(cd_now_ms() + GATHER_MS));
}

static void gather_done(struct cd_job *job)
{
	((struct gather_job *)job)->host->gathering = false;
	free(job);
}

/*
 * The milder cure comes first: one expiry of the token forms a new ring of the same nodes.  The request blocks for as long as
 * corosync does not answer, so the restart must not queue behind it.
 */
static void gather_keep(struct cd *cd)
{
	const unsigned ticks = cd->host->undelivered, first = ticks ? lease_ticks(cd) + GATHER_RANK_TICKS * cd->self->id : 1;
	struct gather_job *job;

	if (cd->host->gathering || ticks < first || (ticks - first) % GATHER_TICKS || !(job = calloc(1, sizeof(*job))))
		return;
	cd->host->gathering = true;
	job->host = cd->host;
	job->job = (struct cd_job){ .run = gather_run, .done = gather_done, .key = cd_pool_key("gather", "") };
	cd_pool_submit(cd->work, &job->job);
}

void cd_host_corosync_keep(struct cd *cd)
{
	bool stuck = is_stuck(cd);
	struct start_job *job;

	gather_keep(cd);
	/* Also for a node whose own state has no room: its vote counts. */
	if ((!cd->host->member && !cd->host->no_room) || (cd->host->link_up && !stuck) || cd_now_ms() < cd->host->corosync_try_ms)
		return;
	job = calloc(1, sizeof(*job));
	if (!job)
		return;
	cd->host->corosync_try_ms = UINT64_MAX;
	job->cd = cd;
	job->self = *cd->self;
	job->restart = stuck;
	cd->host->restart_due = stuck;
	cd->host->undelivered = 0;
	if (stuck)
		cl_warning("restarting corosync: no message was delivered for more than a minute");
	job->job = (struct cd_job){ .run = start_run,
				    .done = start_done,
				    .key = cd_pool_key("corosync", "") };
	cd_pool_submit(cd->work, &job->job);
}
