/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What this node does for itself: it renews its VMs' lease, kills them at the deadline, tells csvd who is who, and
 * reports what runs here. The lease is written here, at once, into a page that every vmm reads: freezing a VM
 * needs no answer from it. Kills have a pool of their own and never wait behind other work.
 */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/core/node/health.h"
#include "clusterd/daemon.h"
#include "clusterd/effects/effect_vm.h"
#include "clusterd/effects/effects.h"
#include "clusterd/health/checks.h"
#include "clusterd/host/host.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/vms/lease.h"
#include "clusterd/vms/monitor_vmm.h"
#include "clusterd/vms/service.h"
#include "clusterd/volumes/csvd.h"
#include "clusterd/volumes/heartbeat.h"
#include "clusterd/volumes/mark.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"

#define CALL_MS	    30000
#define INSTANCE_MS 3000
#define KILL_MS	    20000
#define KILL_TRIES  3

struct task_job {
	struct cd_job job;
	struct cd *cd;
	uint32_t incarnation;
	char vm[CL_NAME_MAX];
	uint64_t generation;
	char verb[16];
	json_t *args;
	int timeout_ms;
	struct core_seen *seen;
	uint16_t n_seen;
	size_t n_found;
	int rc; /* of looking, of killing */
	uint32_t memory_mib;
	uint16_t cpus;
	uint64_t csvd;
	uint64_t round;
	uint64_t key;
};

static struct task_job *task_new(struct cd *cd, void (*run)(struct cd_job *job),
				 void (*done)(struct cd_job *job))
{
	const struct core_state *st = cd_state(cd);
	struct task_job *job = calloc(1, sizeof(*job));

	if (!job)
		abort();
	job->job = (struct cd_job){ .run = run, .done = done };
	job->cd = cd;
	job->incarnation = st->nodes[cd->self->id].incarnation;
	return job;
}

static void task_free(struct cd_job *base)
{
	struct task_job *job = (struct task_job *)base;

	json_decref(job->args);
	free(job->seen);
	free(job);
}

/* ---- kill ------------------------------------------------------------------------------------ */

/*
 * csvd goes on: no other node takes a volume over without having fenced this one, and then the watch
 * over the LUN stops its I/O.  A node that comes back unfenced finds its volumes whole.
 */
static void kill_run(struct cd_job *base)
{
	struct task_job *job = (struct task_job *)base;

	job->rc = -ETIMEDOUT;
	cd_vmproc_gate_close(job->incarnation);
	for (int tries = 0; job->rc < 0 && tries < KILL_TRIES; tries++) {
		job->rc = cd_vmprocs_kill_all(KILL_MS);
		if (job->rc < 0)
			cl_error("cannot confirm that all vmms on this node have exited: %s",
				 job->rc == -ETIMEDOUT ? "a vmm cannot be killed" : strerror(-job->rc));
	}
}

static void end_run(struct cd_job *base)
{
	struct task_job *job = (struct task_job *)base;
	char left[CL_NAME_MAX];

	kill_run(base);
	/* The word lets services start elsewhere, too. */
	if (job->rc == 0 && cd_services_end(left, sizeof(left)) == 0)
		cd_heartbeat_ended(job->key);
}

static void open_run(struct cd_job *base)
{
	cd_vmproc_gate_open(((struct task_job *)base)->incarnation);
}

/* ---- csvd ----------------------------------------------------------------------------------- */

static void csvd_run(struct cd_job *base)
{
	struct task_job *job = (struct task_job *)base;
	CL_CLEANUP_FREE char *error = NULL;
	json_t *result = NULL;
	int rc = cd_csvd_call(job->verb, job->args, job->timeout_ms, &result, &error);

	job->args = NULL;
	json_decref(result);
	if (rc < 0 && rc != -ENOENT && rc != -ENOTCONN)
		cl_warning("csvd %s: %s", job->verb, error ? error : strerror(-rc));
}

static void csvd_send(struct cd *cd, const char *verb, const char *order, json_t *args)
{
	struct task_job *job = task_new(cd, csvd_run, task_free);

	snprintf(job->verb, sizeof(job->verb), "%s", verb);
	job->args = args;
	job->timeout_ms = CALL_MS;
	job->job.key = cd_pool_key(verb, order);
	cd_pool_submit(cd->volume_work, &job->job);
}

/* csvd's further addresses to listen on, and by node the address to connect to. */
static json_t *routes_json(const struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	json_t *listen = json_array(), *via = json_object();
	char address[CORE_WORD_MAX];

	for (const struct core_netdef *def = st->netdefs; def < st->netdefs + st->networks.count; def++)
		if (core_list_has(def->roles, "volume") && !core_net_health(st, def->name, 0, (uint8_t)cd->self->id))
			json_array_append_new(listen, json_string(core_host_address(def, cd->self->name, address)));
	for (uint8_t id = 1; id <= CL_NODES_MAX && json_array_size(listen); id++)
		if (core_nodes_in(st) & CORE_NODE_BIT(id) && core_role_address(st, "volume", (uint8_t)cd->self->id, id, address))
			json_object_set_new(via, st->nodes[id].name, json_string(address));
	return json_pack("{s:o s:o}", "listen", listen, "via", via);
}

void cd_node_routes_keep(struct cd *cd)
{
	static json_t *routes;
	json_auto_t *before = routes;

	routes = json_pack("[o i]", routes_json(cd), (int)cd_state(cd)->settings.storage_write_same);
	if (before && !json_equal(before, routes))
		cd_node_configure(cd);
}

void cd_node_configure(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	json_t *nodes = json_array();

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (core_nodes_in(st) & CORE_NODE_BIT(id))
			json_array_append_new(nodes,
					      json_pack("{s:i s:s s:s s:I}", "id", id, "name",
							st->nodes[id].name, "address",
							st->nodes[id].address, "admission",
							(json_int_t)st->nodes[id].admission));
	csvd_send(cd, "configure", "",
		  json_pack("{s:i s:s s:s s:I s:b s:b s:o s:o s:i s:b}", "node", (int)cd->self->id, "name",
			    cd->self->name, "address", cd->self->address, "epoch",
			    (json_int_t)cd_host_status(cd).epoch, "roleless",
			    st->level < CORE_LEVEL_R2, "posix", st->level >= CORE_LEVEL_R3, "nodes", nodes,
			    "routes", routes_json(cd), "level", (int)st->level, "write_same", st->settings.storage_write_same != 0));
}

static void volume_owner(struct cd *cd, const struct replica_task *task)
{
	const struct core_state *st = cd_state(cd);
	const struct core_volume *volume = &st->volumes[task->volume];
	const char *address = task->owner ? st->nodes[task->owner].address : "";

	csvd_send(cd, "owner", volume->name,
		  json_pack("{s:s s:I s:i s:s}", "volume", volume->name, "term",
			    (json_int_t)task->term, "owner", (int)task->owner, "address",
			    address));
}

/* ---- what runs here ------------------------------------------------------------------------- */

_Static_assert(CD_VMPROCS_MAX > CORE_REPORT_MAX, "a full node's vmms can be listed");

static void list_run(struct cd_job *base)
{
	struct task_job *job = (struct task_job *)base;
	CL_CLEANUP_FREE struct cd_vmproc *list = malloc(CD_VMPROCS_MAX * sizeof(*list));
	size_t n = 0;

	job->rc = list ? cd_vmproc_list(list, CD_VMPROCS_MAX, &n) : -ENOMEM;
	job->n_found = n;
	job->seen = calloc(n + 1, sizeof(*job->seen));
	for (size_t i = 0; job->seen && i < n && job->n_seen < CORE_REPORT_MAX; i++) {
		struct core_seen *seen = &job->seen[job->n_seen++];
		struct cd_vm_status status;

		memcpy(seen->name, list[i].name, sizeof(seen->name));
		/* One that does not answer yet exists all the same. */
		seen->seen = CORE_SEEN_STARTING;
		if (cd_vmproc_status(list[i].name, CALL_MS, &status) == 0) {
			seen->seen = cd_effect_vmm_seen(status.state);
			seen->generation = status.generation;
		}
		if (seen->seen == CORE_SEEN_NONE)
			seen->seen = CORE_SEEN_STARTING;
	}
	job->memory_mib = cd_health_memory_mib();
	job->cpus = (uint16_t)sysconf(_SC_NPROCESSORS_ONLN);
	job->csvd = cd_csvd_instance(INSTANCE_MS);
}

static void list_done(struct cd_job *base)
{
	struct task_job *job = (struct task_job *)base;
	struct cd *cd = job->cd;

	/* A VM that is left out would count as ended.  The core asks again. */
	if (job->rc < 0) {
		cl_error("this node's VMs cannot be listed: %s: no report is sent", strerror(-job->rc));
		task_free(base);
		return;
	}
	if (job->n_found > job->n_seen) {
		cl_error("%zu vmms run here, the limit is %u: no report is sent", job->n_found,
			 CORE_REPORT_MAX);
		task_free(base);
		return;
	}
	for (uint16_t i = 0; i < job->n_seen; i++)
		cd_monitor_add(cd, job->seen[i].name, job->seen[i].generation);
	job->memory_mib = core_offered_mib(cd_state(cd), job->memory_mib);
	cl_info("%u VMs run here; %u MiB and %u host CPUs for VMs", job->n_seen, job->memory_mib,
		job->cpus);
	cd_host_hello(cd, &(struct replica_inventory){ .seen = job->seen,
						       .count = job->n_seen,
						       .memory_mib = job->memory_mib,
						       .cpus = job->cpus,
						       .csvd = job->csvd,
						       .round = job->round });
	task_free(base);
}

/* ---- dispatch ------------------------------------------------------------------------------- */

/* One after the other: what opens the gate waits for a kill that is still running. */
static void gate_submit(struct cd *cd, void (*run)(struct cd_job *), const struct replica_task *task)
{
	struct task_job *job = task_new(cd, run, task_free);

	job->job.key = cd_pool_key("gate", "");
	job->key = task->key;
	cd_pool_submit(cd->fence, &job->job);
}

void cd_node_task_run(struct cd *cd, const struct replica_task *task)
{
	struct task_job *job;

	switch (task->kind) {
	case REPLICA_CUT_OFF:
		cd_effects_cut_off(cd);
		break;
	case REPLICA_FREEZE:
		cd_effects_cut_off(cd);
		cd_host_event(cd, "local", cd->self->name, "thawed", "frozen",
			      task->why ? task->why : "this node is isolated");
		break;
	case REPLICA_LEASE:
		cd_lease_give(cd, task->until_ms, task->proof_ms);
		break;
	case REPLICA_KEYS:
		cd_lease_keys_give(cd, task->until_ms, task->proof_ms);
		break;
	case REPLICA_SHORT_ON:
	case REPLICA_SHORT_OFF:
		cd_lease_short_enforce(cd, task->kind == REPLICA_SHORT_ON);
		break;
	case REPLICA_THAW:
		cd_host_event(cd, "local", cd->self->name, "frozen", "thawed",
			      task->why ? task->why : "this node is a member again");
		gate_submit(cd, open_run, task);
		break;
	case REPLICA_KILL:
		cd_host_event(cd, "local", cd->self->name, "frozen", "killed", task->why);
		cd_monitor_kill_cause(cd, task->why);
		gate_submit(cd, kill_run, task);
		break;
	case REPLICA_END:
		gate_submit(cd, end_run, task);
		break;
	case REPLICA_CONFIGURE:
		cd_node_configure(cd);
		break;
	case REPLICA_VOLUME_OWNER:
		volume_owner(cd, task);
		break;
	case REPLICA_MARK:
		cd_mark_leave(cd, task->volume);
		break;
	case REPLICA_LIST:
		job = task_new(cd, list_run, list_done);
		job->round = task->round;
		cd_pool_submit(cd->work, &job->job);
		break;
	}
}
