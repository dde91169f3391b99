/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See keeper.h.  Level-triggered: a worker compares what each vmm should have with what it was last
 * given, and now and then with its cgroup.  A restarted clusterd knows nothing, and so sets
 * everything once more.  No vmm is asked anything, so this also works for the vmm of an older
 * release.
 */
#include "clusterd/cpu/keeper.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "clusterd/core/tolerance/tolerance.h"
#include "clusterd/cpu/cgroup.h"
#include "clusterd/cpu/numa.h"
#include "clusterd/cpu/numa_host.h"
#include "clusterd/cpu/shares.h"
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/unapplied.h"
#include "common/cl_log.h"

#define CHANGE_MS	     250u   /* between two looks for changed settings */
#define START_MS	     10000u /* after a change, so long a vmm without its threads is awaited */
#define PASS_MS		     5000u /* between two passes without a change; also a period of measurement */
#define SPILL_MS	     300000u /* until released vCPUs are bound again */
#define ALLOWANCE	     100u /* per cent of a CPU above the limit, for the vmm's own threads */
#define REALTIME_PERCENT_MAX 25u
#define PERIODS		     2u /* of measurement in a row, before an overload counts */

/* Compared by its bytes. */
struct wish {
	char name[CL_NAME_MAX];
	uint64_t generation;
	struct cd_numa_guest guest;
	unsigned index, weight, reservation, limit;
	unsigned state, tolerant;
};

/* What a vmm was given; compared by its bytes. */
struct given {
	pid_t pid;
	struct cd_cgroup_cpu cpu;
	struct cd_numa_binding binding;
};

struct vm_state {
	struct given given;
	int cpu_rc, affinity_rc;
	uint64_t realtime_ns;
	unsigned realtime_periods;
};

/* The worker's while `busy`. */
static struct {
	struct cd_job job;
	bool busy, incomplete;
	uint64_t change_ms, pass_ms, hash, changed_ms, measured_ms;
	unsigned count;
	struct wish wishes[CORE_REPORT_MAX];
	struct cd_share shares[CORE_REPORT_MAX];
	struct cd_numa_binding bindings[CORE_REPORT_MAX]; /* guest.nodes 0: none */
	struct vm_state *vms[CORE_VMS_MAX];
	struct cd_numa_topology topology;
	struct cd_numa_times times;
	unsigned overloaded_periods[CD_NUMA_HOST_MAX];
	uint64_t spilled_until_ms[CD_NUMA_HOST_MAX];
} keeper;

/* ---- worker --------------------------------------------------------------------------------- */

static void load_measure(uint64_t now_ms)
{
	unsigned busy_percent[CD_NUMA_HOST_MAX];
	uint64_t overloaded;

	cd_numa_busy_read(&keeper.topology, &keeper.times, busy_percent);
	overloaded = cd_numa_overloaded(&keeper.topology.host, busy_percent);
	for (unsigned id = 0; id < CD_NUMA_HOST_MAX; id++) {
		if (!(overloaded >> id & 1)) {
			keeper.overloaded_periods[id] = 0;
		} else if (++keeper.overloaded_periods[id] >= PERIODS) {
			if (keeper.spilled_until_ms[id] <= now_ms)
				cl_notice("NUMA node %u is overloaded: its vCPUs may use all host "
					  "CPUs for %u s",
					  id, SPILL_MS / 1000);
			keeper.spilled_until_ms[id] = now_ms + SPILL_MS;
		}
	}
}

static void bindings_update(uint64_t now_ms, bool measures)
{
	struct cd_numa_host *host = &keeper.topology.host;
	uint64_t spilled = 0;

	cd_numa_topology_read(&keeper.topology);
	for (unsigned i = 0; i < keeper.count; i++)
		if (host->usable > 1 && cd_numa_read(keeper.wishes[i].name, &keeper.bindings[i]))
			cd_numa_count(host, &keeper.bindings[i]);
		else
			keeper.bindings[i] = (struct cd_numa_binding){ 0 };
	if (measures && host->usable > 1)
		load_measure(now_ms);
	for (unsigned id = 0; id < CD_NUMA_HOST_MAX; id++)
		spilled |= (uint64_t)(keeper.spilled_until_ms[id] > now_ms) << id;
	for (unsigned i = 0; i < keeper.count; i++) {
		struct cd_numa_binding *binding = &keeper.bindings[i];
		const struct cd_numa_binding before = *binding;

		if (binding->guest.nodes != keeper.wishes[i].guest.nodes)
			continue;
		binding->guest = keeper.wishes[i].guest;
		binding->state = cd_numa_state_now(host, binding, spilled);
		if (memcmp(binding, &before, sizeof(before)) != 0)
			cd_numa_update(keeper.wishes[i].name, &before, binding);
	}
}

static int affinities_set(const struct cd_numa_binding *binding, const struct cd_threads *threads)
{
	for (unsigned i = 0; binding->placed && i < binding->guest.possible_cpus; i++) {
		const unsigned id = binding->host_nodes[cd_numa_node_of_vcpu(&binding->guest, i)];
		const cpu_set_t *cpus = binding->state == CD_NUMA_BOUND ? &keeper.topology.cpus[id]
									: &keeper.topology.all_cpus;

		if (threads->vcpus[i] &&
		    sched_setaffinity(threads->vcpus[i], sizeof(*cpus), cpus) < 0)
			return -errno;
	}
	return 0;
}

/*
 * A vCPU overruns its quota by up to a timer tick, and must wait that off before it can park.  The
 * minimum for each vCPU keeps this wait near a tenth of a second.  A migration or a save runs in
 * the vmm's own threads, and is not slowed.
 */
static struct cd_cgroup_cpu cpu_of(const struct wish *wish, unsigned weight)
{
	const bool moving = wish->state == CORE_VM_LIVE || wish->state == CORE_VM_QUICK;
	const unsigned limit =
		wish->limit ? MAX(wish->limit, wish->guest.cpus * CORE_CPU_LIMIT_MIN) : 0;

	return (struct cd_cgroup_cpu){
		.weight = moving ? cd_exec_cpu_weight() : weight,
		.vcpus = wish->guest.cpus,
		.vcpu_limit = limit,
		.total_limit = limit && !moving ? limit + ALLOWANCE * (1 + wish->tolerant) : 0
	};
}

static bool has_all_vcpus(const struct wish *wish, const struct cd_threads *threads)
{
	for (unsigned i = 0; i < wish->guest.possible_cpus; i++)
		if (!threads->vcpus[i])
			return false;
	return true;
}

/*
 * cpu.max does not apply to real-time threads.  The guard is one, and is almost always asleep; a
 * busy one has been taken over to escape the limit.
 */
static void realtime_check(const struct wish *wish, struct vm_state *vm, pid_t pid,
			   uint64_t period_ms)
{
	uint64_t sum_ns = 0, run_ns, wait_ns;
	struct cd_threads threads;
	bool busy;

	cd_threads_read(pid, &threads);
	for (unsigned i = 0; i < CD_REALTIME_MAX && threads.realtime[i]; i++)
		if (cd_thread_times(threads.realtime[i], &run_ns, &wait_ns))
			sum_ns += run_ns;
	busy = sum_ns > vm->realtime_ns + period_ms * REALTIME_PERCENT_MAX * 10000;
	vm->realtime_ns = sum_ns;
	vm->realtime_periods = busy ? vm->realtime_periods + 1 : 0;
	if (vm->realtime_periods < PERIODS)
		return;
	cl_warning("VM %s: the vmm evades the CPU limit, and loses its real-time priority",
		   wish->name);
	for (unsigned i = 0; i < CD_REALTIME_MAX && threads.realtime[i]; i++)
		(void)sched_setscheduler(threads.realtime[i], SCHED_OTHER,
					 &(struct sched_param){ 0 });
}

/* period_ms: 0, or the length of the period of measurement that ends now. */
static void vm_apply(unsigned i, struct vm_state *vm, uint64_t period_ms)
{
	const struct wish *wish = &keeper.wishes[i];
	const struct given wanted = { .pid = cd_vmm_pid(wish->name),
				      .cpu = cpu_of(wish, keeper.shares[i].cgroup_weight),
				      .binding = keeper.bindings[i] };
	struct cd_threads threads;

	if (!wanted.pid) {
		*vm = (struct vm_state){ 0 };
		keeper.incomplete = true;
		return;
	}
	if (wish->limit && period_ms)
		realtime_check(wish, vm, wanted.pid, period_ms);
	if (memcmp(&wanted, &vm->given, sizeof(wanted)) == 0 &&
	    (!period_ms ||
	     (!vm->cpu_rc && !vm->affinity_rc && cd_cgroup_cpu_holds(wish->name, &wanted.cpu))))
		return;
	cd_threads_read(wanted.pid, &threads);
	vm->cpu_rc = cd_cgroup_cpu_set(wish->name, &wanted.cpu, &threads);
	vm->affinity_rc = affinities_set(&wanted.binding, &threads);
	vm->given = wanted;
	if (!has_all_vcpus(wish, &threads)) {
		vm->given.pid = 0;
		keeper.incomplete = true;
	}
}

static void pass_run(struct cd_job *job)
{
	const uint64_t now_ms = cd_now_ms();
	const uint64_t period_ms =
		now_ms - keeper.measured_ms >= PASS_MS ? now_ms - keeper.measured_ms : 0;
	int cpu_rc = 0, affinity_rc = 0;
	bool configured = false;

	if (period_ms)
		keeper.measured_ms = now_ms;
	keeper.incomplete = false;
	bindings_update(now_ms, period_ms != 0);
	cd_shares_compute(keeper.shares, keeper.count, (unsigned)sysconf(_SC_NPROCESSORS_ONLN),
			  cd_exec_cpu_weight());
	for (unsigned i = 0; i < keeper.count; i++) {
		const struct wish *wish = &keeper.wishes[i];
		struct vm_state **vm = &keeper.vms[wish->index];

		if (!*vm)
			*vm = calloc(1, sizeof(**vm));
		if (!*vm)
			abort();
		vm_apply(i, *vm, period_ms);
		configured |= wish->limit || wish->reservation || wish->weight != CORE_CPU_WEIGHT;
		cpu_rc = MIN(cpu_rc, (*vm)->cpu_rc);
		affinity_rc = MIN(affinity_rc, (*vm)->affinity_rc);
	}
	/* Weights are relative, so one VM's setting depends on the cgroups of all. */
	cd_unapplied_note(CD_UNAPPLIED_CPU, configured ? cpu_rc : 0);
	cd_unapplied_note(CD_UNAPPLIED_AFFINITY, affinity_rc);
}

/* ---- loop thread ---------------------------------------------------------------------------- */

static void pass_done(struct cd_job *job)
{
	keeper.busy = false;
	keeper.pass_ms = keeper.incomplete && cd_now_ms() < keeper.changed_ms + START_MS
				 ? 0
				 : keeper.measured_ms + PASS_MS;
}

static void wish_add(const struct core_vm *vm, unsigned index)
{
	struct wish *wish = &keeper.wishes[keeper.count];

	memset(wish, 0, sizeof(*wish));
	memcpy(wish->name, vm->config.name, sizeof(wish->name));
	wish->generation = vm->generation;
	wish->guest = cd_numa_guest_of(vm);
	wish->index = index;
	wish->weight = vm->policy.cpu_weight ? vm->policy.cpu_weight : CORE_CPU_WEIGHT;
	wish->reservation = vm->policy.cpu_reservation;
	wish->limit = vm->policy.cpu_limit;
	wish->state = vm->state;
	wish->tolerant = vm->policy.tolerance != 0;
	keeper.shares[keeper.count++] = (struct cd_share){ .vcpus = vm->config.cpus,
							   .weight = wish->weight,
							   .reservation = wish->reservation };
}

void cd_cpu_keep(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	const uint64_t now_ms = cd_now_ms();
	uint64_t hash;

	if (keeper.busy || now_ms < keeper.change_ms || !st)
		return;
	keeper.change_ms = now_ms + CHANGE_MS;
	keeper.count = 0;
	for (uint16_t i = 0; i < st->vm_count && keeper.count < CORE_REPORT_MAX; i++)
		if (st->vms[i].state != CORE_VM_UNUSED &&
		    core_vmm_nodes(&st->vms[i]) & CORE_NODE_BIT(cd->self->id))
			wish_add(&st->vms[i], i);
	hash = cl_hash64(0, keeper.wishes, keeper.count * sizeof(keeper.wishes[0]));
	if (hash == keeper.hash && (now_ms < keeper.pass_ms || !keeper.count))
		return;
	if (hash != keeper.hash)
		keeper.changed_ms = now_ms;
	keeper.hash = hash;
	keeper.busy = true;
	keeper.job = (struct cd_job){ .run = pass_run, .done = pass_done };
	cd_pool_submit(cd->work, &keeper.job);
}
