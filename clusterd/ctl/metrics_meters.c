/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What this node has measured and what its VMs use, for Prometheus; see metrics.h. */
#include "clusterd/ctl/metrics.h"

#include <string.h>

#include "clusterd/ctl/reply.h"
#include "common/cl_types.h"

#define US 1e6

void ctl_metric_begin(FILE *out, const char *name, const char *help, const char *type)
{
	fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

/* ---- histograms ----------------------------------------------------------------------------- */

static const struct {
	const char *key, *name, *help;
} histograms[] = {
	{ "commit", "holdfast_log_commit_seconds",
	  "Time from the local write of a log entry to its commit." },
	{ "fsync", "holdfast_store_fsync_seconds", "Time to make a transaction of the state file durable." },
	{ "downtime", "holdfast_migration_downtime_seconds", "Guest downtime of incoming live migrations." },
	{ "restart", "holdfast_vm_restart_seconds", "Time from a node's loss until one of its VMs ran on this node." },
};

/* Of microseconds, in the spelling that both formats have: 1.0, 0.25 */
static void seconds_text(json_int_t us, char out[32])
{
	size_t len = (size_t)snprintf(out, 32, "%lld.%06lld", (long long)(us / 1000000), (long long)(us % 1000000));

	while (out[len - 1] == '0' && out[len - 2] != '.')
		out[--len] = '\0';
}

static void histogram_print(FILE *out, const char *name, const json_t *h)
{
	const json_t *bucket;
	char le[32];
	size_t i;

	json_array_foreach(json_object_get(h, "buckets"), i, bucket) {
		seconds_text(json_integer_value(json_array_get(bucket, 0)), le);
		fprintf(out, "%s_bucket{le=\"%s\"} %lld\n", name, le, (long long)json_integer_value(json_array_get(bucket, 1)));
	}
	fprintf(out, "%s_bucket{le=\"+Inf\"} %lld\n%s_sum %.15g\n%s_count %lld\n", name,
		(long long)json_integer_value(json_object_get(h, "count")), name,
		json_number_value(json_object_get(h, "sum_us")) / US, name,
		(long long)json_integer_value(json_object_get(h, "count")));
}

/* ---- tries and proofs ----------------------------------------------------------------------- */

static const struct {
	const char *name, *help, *what, *method;
} tries[] = {
	{ "holdfast_fence_attempts_total", "Fence operations run by this node, by method and outcome.",
	  "fence-keys", "reservation" },
	{ "holdfast_fence_attempts_total", NULL, "fence-power", "power" },
	{ "holdfast_migrations_total", "Outgoing migrations, by result.", "migrate-live",
	  "live" },
	{ "holdfast_migrations_total", NULL, "migrate-quick", "quick" },
};

static void tries_print(FILE *out, const json_t *list)
{
	const json_t *row;
	size_t k;

	for (unsigned i = 0; i < CL_ARRAY_LEN(tries); i++) {
		if (tries[i].help)
			ctl_metric_begin(out, tries[i].name, tries[i].help, "counter");
		json_array_foreach(list, k, row)
			if (strcmp(ctl_text(row, "what"), tries[i].what) == 0)
				fprintf(out, "%s{method=\"%s\",outcome=\"%.32s\"} %lld\n", tries[i].name, tries[i].method,
					ctl_text(row, "outcome"), (long long)json_integer_value(json_object_get(row, "count")));
	}
}

static void proofs_print(FILE *out, const json_t *proofs)
{
	const json_t *count;
	const char *proof;

	ctl_metric_begin(out, "holdfast_node_proofs_total", "Evicted nodes, by proof of fencing; every node reports the cluster total.",
	       "counter");
	json_object_foreach((json_t *)(uintptr_t)proofs, proof, count)
		fprintf(out, "holdfast_node_proofs_total{proof=\"%.32s\"} %lld\n", proof, (long long)json_integer_value(count));
}

static void backup_files_print(FILE *out, const json_t *counts)
{
	static const struct {
		const char *key, *name, *help, *type;
	} rows[] = {
		{ "open", "holdfast_backup_file_appliances", "Backups whose files are open on this node.", "gauge" },
		{ "requests", "holdfast_backup_file_requests_total", "Requests for the files in backups.", "counter" },
		{ "failures", "holdfast_backup_file_failures_total", "Requests that met damage, or a failure of the appliance or target.", "counter" },
	};

	for (unsigned i = 0; counts && i < CL_ARRAY_LEN(rows); i++) {
		ctl_metric_begin(out, rows[i].name, rows[i].help, rows[i].type);
		fprintf(out, "%s %lld\n", rows[i].name, (long long)json_integer_value(json_object_get(counts, rows[i].key)));
	}
}

/* ---- VMs ------------------------------------------------------------------------------------ */

/* Rows of one name follow each other: the first has its help. */
static const struct use {
	const char *name, *help;
	const char *list, *label; /* one sample for each of these; NULL: for the VM */
	const char *key, *more;	  /* more: another label */
	double unit;
	bool gauge;
} uses[] = {
	{ "holdfast_vm_cpu_seconds_total", "Host CPU time used by a VM, including device emulation.", NULL, NULL, "cpu_us", "", US, false },
	{ "holdfast_vm_cpu_steal_seconds_total", "Time that a VM's vCPUs waited for a host CPU.", NULL, NULL,
	  "steal_us", "", US, false },
	{ "holdfast_vm_cpu_throttled_seconds_total", "Time that a VM waited because of its CPU limit, summed over the host CPUs.", NULL, NULL,
	  "throttled_us", "", US, false },
	{ "holdfast_vm_memory_resident_bytes", "Memory that a VM uses: touched, and not returned to the host.", NULL, NULL, "resident", "", 1, true },
	{ "holdfast_vm_memory_needed_bytes", "Memory in use, as reported by the guest.", NULL, NULL, "needed", "", 1, true },
	{ "holdfast_vm_memory_returned_bytes", "Memory that a VM's guest has returned to the host.", NULL, NULL, "returned", "", 1, true },
	{ "holdfast_vm_memory_untouched_bytes", "Memory that a VM's guest has never touched.", NULL, NULL, "untouched", "", 1, true },
	{ "holdfast_vm_disk_operations_total", "Successful disk requests of a VM.", "disks", "disk", "reads", ",op=\"read\"",
	  1, false },
	{ "holdfast_vm_disk_operations_total", NULL, "disks", "disk", "writes", ",op=\"write\"", 1, false },
	{ "holdfast_vm_disk_operations_total", NULL, "disks", "disk", "flushes", ",op=\"flush\"", 1, false },
	{ "holdfast_vm_disk_bytes_total", "Bytes that a VM read from its disks and wrote to them.", "disks", "disk", "read_bytes",
	  ",op=\"read\"", 1, false },
	{ "holdfast_vm_disk_bytes_total", NULL, "disks", "disk", "write_bytes", ",op=\"write\"", 1, false },
	{ "holdfast_vm_disk_seconds_total", "Total duration of a VM's disk requests.", "disks", "disk", "read_us",
	  ",op=\"read\"", US, false },
	{ "holdfast_vm_disk_seconds_total", NULL, "disks", "disk", "write_us", ",op=\"write\"", US, false },
	{ "holdfast_vm_disk_seconds_total", NULL, "disks", "disk", "flush_us", ",op=\"flush\"", US, false },
	{ "holdfast_vm_network_frames_total", "Frames that a VM received and sent.", "nets", "interface", "in_frames",
	  ",direction=\"in\"", 1, false },
	{ "holdfast_vm_network_frames_total", NULL, "nets", "interface", "out_frames", ",direction=\"out\"", 1, false },
	{ "holdfast_vm_network_bytes_total", "Bytes that a VM received and sent.", "nets", "interface", "in_bytes",
	  ",direction=\"in\"", 1, false },
	{ "holdfast_vm_network_bytes_total", NULL, "nets", "interface", "out_bytes", ",direction=\"out\"", 1, false },
};

/* labels: "" or those of one device. */
static void use_sample(FILE *out, const struct use *use, const char *vm, const char *labels, const json_t *from)
{
	const json_t *value = json_object_get(from, use->key);

	if (json_is_number(value)) /* else not known here */
		fprintf(out, "%s{vm=\"%.64s\"%s%s} %.15g\n", use->name, vm, labels, use->more, json_number_value(value) / use->unit);
}

static void uses_print(FILE *out, const json_t *vms)
{
	const json_t *vm, *device;
	char labels[40];
	size_t i, k;

	for (const struct use *use = uses; use < uses + CL_ARRAY_LEN(uses); use++) {
		if (use->help)
			ctl_metric_begin(out, use->name, use->help, use->gauge ? "gauge" : "counter");
		json_array_foreach(vms, i, vm) {
			if (!use->list)
				use_sample(out, use, ctl_text(vm, "name"), "", vm);
			json_array_foreach(use->list ? json_object_get(vm, use->list) : NULL, k, device) {
				snprintf(labels, sizeof(labels), ",%s=\"%zu\"", use->label, k);
				use_sample(out, use, ctl_text(vm, "name"), labels, device);
			}
		}
	}
}

static void numa_print(FILE *out, const json_t *vms)
{
	const json_t *vm, *host;
	size_t i, k;

	ctl_metric_begin(out, "holdfast_vm_numa_state", "Whether a VM's vCPUs are bound, or why not; only on hosts with several NUMA nodes.", "gauge");
	json_array_foreach(vms, i, vm)
		if (json_is_object(json_object_get(vm, "numa")))
			fprintf(out, "holdfast_vm_numa_state{vm=\"%.64s\",state=\"%.16s\"} 1\n", ctl_text(vm, "name"),
				ctl_text(json_object_get(vm, "numa"), "state"));
	ctl_metric_begin(out, "holdfast_vm_numa_host_node", "The host NUMA node that has the memory of a guest's NUMA node.", "gauge");
	json_array_foreach(vms, i, vm)
		json_array_foreach(json_object_get(json_object_get(vm, "numa"), "host_nodes"), k, host)
			fprintf(out, "holdfast_vm_numa_host_node{vm=\"%.64s\",guest_node=\"%zu\"} %d\n", ctl_text(vm, "name"), k,
				(int)json_integer_value(host));
}

void ctl_metrics_meters_print(FILE *out, const json_t *meters)
{
	const json_t *measured = json_object_get(meters, "measured");

	for (unsigned i = 0; i < CL_ARRAY_LEN(histograms); i++) {
		ctl_metric_begin(out, histograms[i].name, histograms[i].help, "histogram");
		histogram_print(out, histograms[i].name, json_object_get(json_object_get(measured, "histograms"), histograms[i].key));
	}
	tries_print(out, json_object_get(measured, "tries"));
	proofs_print(out, json_object_get(meters, "proofs"));
	backup_files_print(out, json_object_get(meters, "backup_files"));
	ctl_metric_begin(out, "holdfast_lease_left_seconds", "Time this node's VMs may keep running without a lease renewal.",
	       "gauge");
	fprintf(out, "holdfast_lease_left_seconds %.15g\n", json_number_value(json_object_get(meters, "lease_ms")) / 1000);
	uses_print(out, json_object_get(json_array_get(json_object_get(meters, "nodes"), 0), "vms"));
	numa_print(out, json_object_get(json_array_get(json_object_get(meters, "nodes"), 0), "vms"));
}
