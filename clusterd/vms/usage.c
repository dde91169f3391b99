/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What VMs use; see usage.h. */
#include "clusterd/vms/usage.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "clusterd/cpu/cgroup.h"
#include "clusterd/cpu/numa.h"
#include "clusterd/cpu/threads.h"
#include "clusterd/host/host.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/vms/vms_int.h"
#include "common/cl_cleanup.h"
#include "common/cl_meters.h"
#include "common/cl_time.h"

struct cd_usage {
	char node[CL_NAME_MAX];
	unsigned n;
	struct here {
		char name[CL_NAME_MAX];
		uint64_t generation, memory_bytes;
		unsigned cpus, disks, nets;
		uint8_t disk_numbers[CORE_DISKS_MAX], nic_numbers[CORE_NETS_MAX]; /* in the vmm */
	} vms[];
};

struct cd_usage *cd_usage_ask(const struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	struct cd_usage *ask = calloc(1, sizeof(*ask) + (st ? st->vm_count : 0) * sizeof(ask->vms[0]));

	if (!ask)
		abort();
	memcpy(ask->node, cd->self->name, sizeof(ask->node));
	for (uint16_t i = 0; st && i < st->vm_count; i++) {
		const struct core_vm *vm = &st->vms[i];
		struct here *here = &ask->vms[ask->n];

		if (vm->state == CORE_VM_UNUSED || !(vm->copies & CORE_NODE_BIT(cd->self->id)))
			continue;
		memcpy(here->name, vm->config.name, sizeof(here->name));
		here->generation = vm->generation;
		here->memory_bytes = (uint64_t)core_memory_mib(vm) << 20;
		here->cpus = vm->config.cpus;
		here->disks = vm->config.disk_count;
		here->nets = vm->config.net_count;
		for (uint8_t k = 0; k < here->disks; k++)
			here->disk_numbers[k] = (uint8_t)core_disk_number(&vm->config, k);
		for (uint8_t k = 0; k < here->nets; k++)
			here->nic_numbers[k] = (uint8_t)core_nic_number(&vm->config, k);
		ask->n++;
	}
	return ask;
}

/* ---- the kernel's figures ------------------------------------------------------------------- */

/* With its threads that have ended. */
static json_t *cpu_us(pid_t pid)
{
	struct timespec ts;
	clockid_t clock;

	if (clock_getcpuclockid(pid, &clock) || clock_gettime(clock, &ts) < 0)
		return json_null();
	return json_integer((json_int_t)ts.tv_sec * 1000000 + ts.tv_nsec / 1000);
}

static json_t *resident(pid_t pid)
{
	CL_CLEANUP_FREE char *text = NULL;
	char path[64];
	uint64_t pages;

	snprintf(path, sizeof(path), "/proc/%d/statm", pid);
	if (cd_file_read(path, 256, &text, NULL) < 0 || sscanf(text, "%*u %" SCNu64, &pages) != 1)
		return json_null();
	return json_integer((json_int_t)pages * sysconf(_SC_PAGESIZE));
}

/* What the guest would call stolen: virtual processors that could run and did not. */
static json_t *steal_us(pid_t pid)
{
	struct cd_threads threads;
	uint64_t sum_ns = 0, run_ns, wait_ns;
	bool any = false;

	cd_threads_read(pid, &threads);
	for (unsigned i = 0; i < CL_VM_CPUS_MAX; i++)
		if (threads.vcpus[i] && cd_thread_times(threads.vcpus[i], &run_ns, &wait_ns)) {
			sum_ns += wait_ns;
			any = true;
		}
	return any ? json_integer((json_int_t)(sum_ns / 1000u)) : json_null();
}

/* ---- the vmm's figures ---------------------------------------------------------------------- */

/* A liar's figures may be anything; added up they stay numbers. */
static void add(struct cl_meter *sum, const struct cl_meter *m)
{
	sum->count += m->count;
	sum->bytes += m->bytes;
	sum->ns += m->ns;
}

static json_int_t number(uint64_t value)
{
	return (json_int_t)(value & INT64_MAX);
}

static json_t *disk_json(const struct cl_meter m[CL_DISK_METERS])
{
	const struct cl_meter *r = &m[CL_METER_READ], *w = &m[CL_METER_WRITE], *f = &m[CL_METER_FLUSH];

	return json_pack("{s:I s:I s:I s:I s:I s:I s:I s:I}", "reads", number(r->count), "read_bytes", number(r->bytes), "read_us",
			 number(r->ns / 1000u), "writes", number(w->count), "write_bytes", number(w->bytes), "write_us",
			 number(w->ns / 1000u), "flushes", number(f->count), "flush_us", number(f->ns / 1000u));
}

static json_t *net_json(const struct cl_meter m[CL_NET_METERS])
{
	return json_pack("{s:I s:I s:I s:I}", "in_frames", number(m[CL_METER_IN].count), "in_bytes", number(m[CL_METER_IN].bytes),
			 "out_frames", number(m[CL_METER_OUT].count), "out_bytes", number(m[CL_METER_OUT].bytes));
}

static void devices_sum(struct cl_meters *m)
{
	for (unsigned i = 1; i < CL_METERS_DISKS; i++)
		for (unsigned k = 0; k < CL_DISK_METERS; k++)
			add(&m->disks[0][k], &CL_METERS_DISK(m, i)[k]);
	for (unsigned i = 1; i < CL_METERS_NETS; i++)
		for (unsigned k = 0; k < CL_NET_METERS; k++)
			add(&m->nets[0][k], &CL_METERS_NET(m, i)[k]);
}

/* A vmm of before a release that has it, or a guest that does not say: null. */
static json_t *known(bool is, uint64_t value)
{
	return is && value <= INT64_MAX ? json_integer((json_int_t)value) : json_null();
}

uint64_t cd_usage_needed(const struct cl_memory *m)
{
	uint64_t available = m->guest_available != UINT64_MAX ? m->guest_available : m->guest_free;
	uint64_t has = m->balloon < m->size ? m->size - m->balloon : 0;

	if (!m->guest_at_ms || available == UINT64_MAX)
		return UINT64_MAX;
	return available < has ? has - available : 0;
}

static void memory_set(const struct cl_memory *m, json_t *out)
{
	bool is = m->size != 0 && m->used <= m->size && m->returned <= m->size - m->used;

	json_object_set_new(out, "needed", known(is, cd_usage_needed(m)));
	json_object_set_new(out, "returned", known(is, m->returned));
	json_object_set_new(out, "untouched", known(is, m->size - m->used - m->returned));
}

/* Of a vmm of before this release, which has no page, nothing is known. */
static void devices_read(const struct here *vm, bool there, bool summed, json_t *out)
{
	unsigned disks = summed && vm->disks ? 1 : vm->disks, nets = summed && vm->nets ? 1 : vm->nets;
	json_t *d = json_array(), *n = json_array();
	char path[CD_PATH_MAX];
	struct cl_meters m;

	cd_path(path, sizeof(path), CD_DIR_RUN, "vm/%s/" CL_METERS_FILE, vm->name);
	if (!there || cl_meters_read(path, &m) < 0) {
		json_decref(d);
		json_decref(n);
		json_object_set_new(out, "disks", json_null());
		json_object_set_new(out, "nets", json_null());
		memory_set(&(struct cl_memory){ 0 }, out);
		return;
	}
	if (summed)
		devices_sum(&m);
	for (unsigned i = 0; i < disks && i < CL_METERS_DISKS; i++)
		json_array_append_new(d, disk_json(CL_METERS_DISK(&m, summed ? 0 : vm->disk_numbers[i] % CL_METERS_DISKS)));
	for (unsigned i = 0; i < nets && i < CL_METERS_NETS; i++)
		json_array_append_new(n, net_json(CL_METERS_NET(&m, summed ? 0 : vm->nic_numbers[i] % CL_METERS_NETS)));
	json_object_set_new(out, "disks", d);
	json_object_set_new(out, "nets", n);
	memory_set(&m.memory, out);
}

/* Without a process it is about to start, or has just ended. */
static json_t *vm_read(const struct here *vm, bool summed)
{
	pid_t pid = cd_vmm_pid(vm->name);
	json_t *out = json_pack("{s:s s:I s:i s:I s:o s:o s:o}", "name", vm->name, "generation", (json_int_t)vm->generation, "cpus",
				(int)vm->cpus, "memory", (json_int_t)vm->memory_bytes, "resident", pid ? resident(pid) : json_null(),
				"cpu_us", pid ? cpu_us(pid) : json_null(), "steal_us", pid ? steal_us(pid) : json_null());

	json_object_set_new(out, "throttled_us", known(pid, cd_cgroup_throttled_us(vm->name)));
	json_object_set_new(out, "numa", pid ? cd_numa_json(vm->name) : json_null());
	devices_read(vm, pid != 0, summed, out);
	return out;
}

/* Of all the node's processors together, whoever had them; where this is a virtual machine, its host, too. */
static json_t *busy_us(void)
{
	uint64_t user, nice, system, irq, softirq, steal;
	CL_CLEANUP_FREE char *text = NULL;

	if (cd_file_read("/proc/stat", 1u << 20, &text, NULL) < 0 ||
	    sscanf(text, "cpu %" SCNu64 " %" SCNu64 " %" SCNu64 " %*u %*u %" SCNu64 " %" SCNu64 " %" SCNu64, &user, &nice, &system,
		   &irq, &softirq, &steal) != 6)
		return json_null();
	return json_integer((json_int_t)((user + nice + system + irq + softirq + steal) * 1000000u / (uint64_t)sysconf(_SC_CLK_TCK)));
}

/* The node's memory that a new program could not get, in bytes. */
static json_t *memory_used(void)
{
	uint64_t total_kib, available_kib;
	CL_CLEANUP_FREE char *text = NULL;

	if (cd_file_read("/proc/meminfo", 1u << 16, &text, NULL) < 0 ||
	    sscanf(text, "MemTotal: %" SCNu64 " kB MemFree: %*u kB MemAvailable: %" SCNu64, &total_kib, &available_kib) != 2)
		return json_null();
	return known(available_kib <= total_kib, (total_kib - available_kib) << 10);
}

json_t *cd_usage_read(const struct cd_usage *ask, bool summed)
{
	json_t *vms = json_array();
	uint64_t at_us = cl_now_ns() / 1000u;

	for (unsigned i = 0; i < ask->n; i++)
		json_array_append_new(vms, vm_read(&ask->vms[i], summed));
	return json_pack("{s:s s:I s:I s:o s:o s:o}", "node", ask->node, "at_us", (json_int_t)at_us, "cpus",
			 (json_int_t)sysconf(_SC_NPROCESSORS_ONLN), "busy_us", busy_us(), "memory_used", memory_used(), "vms", vms);
}
