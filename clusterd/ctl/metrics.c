/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See metrics.h.  One row of a table is one metric; an
 * object's state is a label, so that a query can name it: holdfast_vm_state{state="failed"}.
 */
#include "clusterd/ctl/metrics.h"

#include <string.h>

#include "clusterd/ctl/reply.h"
#include "common/cl_types.h"

#define MIB   1048576
#define TOTAL "_total"

enum kind { NUMBER, FLAG, OPTIONAL_FLAG, STATE, SET, LENGTH, ACCESS, SINCE, INFO };

struct metric {
	const char *list;  /* of the status: one sample for each object; NULL: of the status itself */
	const char *label; /* what an object is */
	const char *name, *help, *key;
	enum kind kind;
	json_int_t times;
	bool counter;
};

static const struct metric metrics[] = {
	{ NULL, NULL, "holdfast_quorate", "Whether this node is part of a majority.", "quorate", FLAG, 1, false },
	{ NULL, NULL, "holdfast_level", "Functional level in force.", "level", NUMBER, 1, false },
	{ NULL, NULL, "holdfast_disarmed", "Whether an operator has disarmed the cluster: nothing is fenced or restarted.", "disarmed",
	  FLAG, 1, false },
	{ NULL, NULL, "holdfast_jobs", "Operator commands in progress.", "jobs", LENGTH, 1, false },
	{ NULL, NULL, "holdfast_tasks_failed", "Failed tasks in the task list, without cancelled tasks.", "tasks_failed", NUMBER, 1, false },
	{ "certificate", NULL, "holdfast_console_certificate_end_seconds", "When the console's installed certificate expires (Unix time).", "expires_ms",
	  NUMBER, -1000, false },
	{ "votes", NULL, "holdfast_votes_expected", "Total votes in the cluster.", "expected", NUMBER, 1, false },
	{ "votes", NULL, "holdfast_votes_present", "Votes present.", "total", NUMBER, 1, false },
	{ "votes", NULL, "holdfast_votes_needed", "Votes needed for quorum.", "needed", NUMBER, 1, false },
	{ "witness", NULL, "holdfast_witness_unreachable", "Whether the cluster has a witness that this node cannot reach.", "lost", FLAG, 1,
	  false },
	{ "witness", NULL, "holdfast_witness_mount_problem", "Whether this node's mount options for the witness share can delay a failover.",
	  "mount_problem", FLAG, 1, false },
	{ "pulses", NULL, "holdfast_pulses_ready", "Whether pulsed runs on this node and its LUNs answer promptly.", "ready", FLAG, 1, false },
	{ "pulses", NULL, "holdfast_pulses_rejected_total", "Datagrams that were no authentic pulse.", "rejected", NUMBER, 1, true },
	{ "pulses", NULL, "holdfast_corosync_hurries_total", "Times that this node hurried corosync.", "hurries", NUMBER, 1, true },
	{ "pulses", NULL, "holdfast_short_lease_frozen_seconds_total", "Time for which the short lease froze this node's VMs.", "frozen_ms",
	  NUMBER, -1000, true },
	{ "log", NULL, "holdfast_log_entries_total", "Entries of the replicated log that this node has committed.", "commit", NUMBER, 1,
	  true },
	{ "store", NULL, "holdfast_store_commits_total", "Transactions that made entries durable on this node.", "commits", NUMBER, 1, true },
	{ "spare", NULL, "holdfast_spare_losses", "Node losses that leave capacity for all VMs.", "losses", NUMBER, 1, false },
	{ "balance", NULL, "holdfast_balance_moves_total", "VMs migrated by load balancing; every node reports the cluster total.", "moves",
	  NUMBER, 1, true },
	{ "balance", NULL, "holdfast_balance_failures_total", "Load-balancing migrations that failed.", "failures", NUMBER, 1, true },
	{ "nodes", "node", "holdfast_node_state", "The state that each node is in.", "state", STATE, 1, false },
	{ "nodes", "node", "holdfast_node_info", "The version of Holdfast on each node.", "version", INFO, 1, false },
	{ "nodes", "node", "holdfast_node_memory_bytes", "Memory that a node has for VMs.", "memory_mib", NUMBER, MIB, false },
	{ "nodes", "node", "holdfast_node_memory_used_bytes", "Memory assigned to a node's VMs.", "used_mib", NUMBER, MIB, false },
	{ "nodes", "node", "holdfast_node_host_warning", "Whether a node lacks an iSCSI login, is low on memory, or could not make a setting.", "warning", FLAG, 1, false },
	{ "nodes", "node", "holdfast_node_losses", "Losses of a node that count towards its quarantine.", "losses", NUMBER, 1, false },
	{ "nodes", "node", "holdfast_node_fast_failover", "The fast failover mode that applies to each node.", "fast_failover.mode", STATE, 1, false },
	{ "nodes", "node", "holdfast_node_suspicions_total", "Times that a node was silent on all channels.", "fast_failover.suspicions", NUMBER, 1, true },
	{ "nodes", "node", "holdfast_node_mistaken_suspicions_total", "Suspicions after which the node was heard again.", "fast_failover.mistakes",
	  NUMBER, 1, true },
	{ "nodes", "node", "holdfast_node_shutting_down", "Whether a node has announced a planned shutdown.", "shutdown", FLAG, 1, false },
	{ "nodes", "node", "holdfast_node_kept_out", "Whether a node was fenced for Pacemaker and waits to be unfenced.", "keep_out", FLAG, 1, false },
	{ "nodes", "node", "holdfast_node_disk_full", "Whether the disk with a node's own state is nearly full.", "space", FLAG, 1, false },
	{ "nodes", "node", "holdfast_node_certificate_end_seconds", "When a node's certificates expire (Unix time).", "certificates.end_s",
	  NUMBER, 1, false },
	{ "volumes", "volume", "holdfast_volume_state", "The state that each volume is in.", "state", STATE, 1, false },
	{ "volumes", "volume", "holdfast_volume_size_bytes", "Size of a volume's LUN.", "size", NUMBER, 1, false },
	{ "volumes", "volume", "holdfast_volume_free_bytes", "Free space of a volume's file system.", "free", NUMBER, 1, false },
	{ "volumes", "volume", "holdfast_volume_attached", "Nodes that have a volume attached.", "attached", SET, 1, false },
	{ "volumes", "volume", "holdfast_volume_silent", "Nodes that cannot reach a volume's LUN.", "mute", SET, 1, false },
	{ "volumes", "volume", "holdfast_volume_outage", "Whether no node reaches a volume's LUN.", "outage", FLAG, 1, false },
	{ "volumes", "volume", "holdfast_volume_unreachable_since_seconds", "Since when a node cannot reach a volume's LUN (Unix time).",
	  "unreachable", SINCE, 1, false },
	{ "volumes", "volume", "holdfast_volume_access",
	  "How this node reaches each volume: direct, redirected through its owner, or unavailable.", "local.state", STATE, 1, false },
	{ "volumes", "volume", "holdfast_volume_provisioned_bytes", "Sum of the configured sizes of a volume's disks.", "provisioned", NUMBER, 1, false },
	{ "volumes", "volume", "holdfast_volume_mode", "The mode that an operator has set: direct, redirected or maintenance.", "mode", STATE, 1, false },
	{ "volumes", "volume", "holdfast_volume_paths_in_use", "Paths that carry this node's I/O.", "local.path_map.in_use", SET, 1, false },
	{ "volumes", "volume", "holdfast_volume_smb_channels", "SMB channels that this node has in use.", "local.smb_channels.in_use", NUMBER, 1, false },
	{ "volumes", "volume", "holdfast_volume_smb_channels_max", "SMB channels that this node's mount allows.", "local.smb_channels.max", NUMBER, 1, false },
	{ "volumes", "volume", "holdfast_volume_locks", "File locks that this node holds on a volume.", "local.locks", NUMBER, 1, false },
	{ "volumes", "volume", "holdfast_volume_lock_waiters", "Requests on this node that wait for a file lock.", "local.lock_waiters", NUMBER, 1, false },
	{ "volumes", "volume", "holdfast_volume_direct_bytes_total", "Bytes that programs on this node wrote directly to the LUN.",
	  "local.traffic.direct_bytes", NUMBER, 1, true },
	{ "volumes", "volume", "holdfast_volume_redirected_bytes_total", "Bytes that this node wrote through the volume's owner.",
	  "local.traffic.redirected_bytes", NUMBER, 1, true },
	{ "volumes", "volume", "holdfast_volume_commits_total", "Batches of directly written new data that this node committed.",
	  "local.traffic.commits", NUMBER, 1, true },
	{ "volumes", "volume", "holdfast_volume_requests_total", "Requests of this node to the volume's owner.",
	  "local.traffic.requests", NUMBER, 1, true },
	{ "volumes", "volume", "holdfast_volume_cache_hits_total", "Lookups of names and attributes that this node answered from its cache.",
	  "local.traffic.cache_hits", NUMBER, 1, true },
	{ "volumes", "volume", "holdfast_volume_lease_recalls_total", "Leases that the owner recalled from this node.",
	  "local.traffic.lease_recalls", NUMBER, 1, true },
	{ "volumes", "volume", "holdfast_volume_cache_bytes", "Memory of this node's cached names and attributes.",
	  "local.traffic.cache_bytes", NUMBER, 1, false },
	{ "volumes", "volume", "holdfast_volume_offload_zeroed_bytes", "Zeroed by offload since this node became the owner.", "local.offload.zeroed", NUMBER, 1, false },
	{ "volumes", "volume", "holdfast_volume_offload_copied_bytes", "Copied by the array since this node became the owner.", "local.offload.copied", NUMBER, 1, false },
	{ "volumes", "volume", "holdfast_volume_write_same_faulty", "Whether this owner found that WRITE SAME leaves old data.",
	  "local.offload.write_same_faulty", FLAG, 1, false },
	{ "leases", "volume", "holdfast_lockspace_state", "Whether this node can hold leases of VMs (sanlock) on each volume.", "state",
	  STATE, 1, false },
	{ "vms", "vm", "holdfast_vm_state", "The state that each VM is in, and its node.", "state", STATE, 1, false },
	{ "vms", "vm", "holdfast_vm_wanted", "Whether a VM's desired state is running.", "run", FLAG, 1, false },
	{ "vms", "vm", "holdfast_vm_paused", "Whether a VM is paused by an operator, or for space or storage.", "paused", FLAG, 1, false },
	{ "vms", "vm", "holdfast_vm_paused_by_operator", "Whether an operator has paused a VM.", "paused_by_operator", FLAG, 1, false },
	{ "vms", "vm", "holdfast_vm_frozen", "Whether a VM on this node is frozen because a lease has expired.", "frozen", FLAG, 1, false },
	{ "vms", "vm", "holdfast_vm_boot_fault", "Whether a VM's guest is in a reset loop or has no boot device.", "boot_fault", FLAG, 1, false },
	{ "vms", "vm", "holdfast_vm_boot_fault_info", "The fault of a guest that does not boot.", "boot_fault", INFO, 1, false },
	{ "vms", "vm", "holdfast_vm_cpus", "vCPUs of a VM.", "cpus", NUMBER, 1, false },
	{ "vms", "vm", "holdfast_vm_secure_boot", "Whether a VM has Secure Boot.", "secure_boot", FLAG, 1, false },
	{ "vms", "vm", "holdfast_vm_tpm", "Whether a VM has a TPM.", "tpm", FLAG, 1, false },
	{ "vms", "vm", "holdfast_vm_nested", "Whether a VM has nested virtualisation.", "nested", FLAG, 1, false },
	{ "vms", "vm", "holdfast_vm_shared_disk_access", "What the reservation of a shared disk allows a VM.", "disks", ACCESS, 1, false },
	{ "vms", "vm", "holdfast_vm_saved", "Whether a VM has a saved state.", "saved", FLAG, 1, false },
	{ "vms", "vm", "holdfast_vm_failures", "Failures of a VM that count towards its limit.", "failures", NUMBER, 1, false },
	{ "vms", "vm", "holdfast_vm_memory_bytes", "Memory with which a VM boots.", "memory_mib", NUMBER, MIB, false },
	{ "vms", "vm", "holdfast_vm_memory_granted_bytes", "Memory that a VM may use now.", "granted_mib", NUMBER, MIB, false },
	{ "vms", "vm", "holdfast_vm_memory_tables_bytes", "Memory that placement counts for a VM's block tables.", "tables_mib", NUMBER, MIB, false },
	{ "vms", "vm", "holdfast_vm_tolerance_protected", "Whether a fault-tolerant VM has a standby that can take over.", "tolerance.protected", OPTIONAL_FLAG, 1, false },
	{ "vms", "vm", "holdfast_vm_tolerance_since_timestamp_seconds", "Since when the VM is protected, or unprotected.", "tolerance.since_ts_ms", NUMBER, -1000, false },
	{ "vms", "vm", "holdfast_vm_tolerance_checkpoints_per_second", "Checkpoints sent to the standby.", "tolerance.figures.checkpoints_per_s", NUMBER, 1, false },
	{ "vms", "vm", "holdfast_vm_tolerance_latency_seconds", "Average time for which the guest's output is held.", "tolerance.figures.latency_us", NUMBER, -1000000, false },
	{ "vms", "vm", "holdfast_vm_tolerance_held_seconds", "Age of the oldest output that has not left the VM.", "tolerance.figures.held_ms", NUMBER, -1000, false },
	{ "vms", "vm", "holdfast_vm_tolerance_bytes_per_second", "Checkpoint traffic, before compression.", "tolerance.figures.bandwidth_bps", NUMBER, 1, false },
	{ "vms", "vm", "holdfast_vm_tolerance_slowed_ratio", "Share of the time in which the guest waits for the link.", "tolerance.figures.slowed_pct", NUMBER, -100, false },
	{ "vms", "vm", "holdfast_vm_merge_state", "The state of the merge of a VM's deleted checkpoints.", "merge.state", STATE, 1, false },
	{ "vms", "vm", "holdfast_vm_merge_size_bytes", "Data of the overlay that is being merged.", "merge.total", NUMBER, 1, false },
	{ "vms", "vm", "holdfast_vm_merge_left_bytes", "Data of that overlay that is not merged yet.", "merge.left", NUMBER, 1, false },
	{ "vms", "vm", "holdfast_vm_merge_limit_bytes_per_second", "The rate limit of a merge; 0: none.", "merge.mbps", NUMBER, 1000000, false },
	{ "vms", "vm", "holdfast_vm_migration_remaining_seconds", "Expected time until a live migration switches over; 0: unknown.", "migration.progress.estimate.eta_ms", NUMBER, -1000, false },
	{ "vms", "vm", "holdfast_vm_migration_downtime_seconds", "Expected downtime of a switch-over after the last complete pass.", "migration.progress.estimate.est_downtime_ms", NUMBER, -1000, false },
	{ "vms", "vm", "holdfast_vm_migration_dirty_bytes_per_second", "Rate at which a migrating guest changes its memory.", "migration.progress.estimate.dirty_bps", NUMBER, 1, false },
	{ "vms", "vm", "holdfast_vm_migration_throttle_ratio", "Share of the time for which a migration stops the vCPUs.", "migration.progress.estimate.throttle_pct", NUMBER, -100, false },
	{ "vms", "vm", "holdfast_vm_state_age_seconds", "How long a VM has been in its state.", "since_ms", NUMBER, -1000, false },
	{ NULL, NULL, "holdfast_imports_unchecked", "Whether the imports to some volume could not be read.", "imports_unchecked", FLAG, 1, false },
	{ "imports", "vm", "holdfast_import_state", "The state of each import in progress: copying, ready or interrupted.", "state", STATE, 1, false },
	{ "imports", "vm", "holdfast_import_state_since_seconds", "When an import's latest pass began or completed (Unix time).", "updated_ms", NUMBER, -1000, false },
	{ "imports", "vm", "holdfast_import_passes_total", "Completed passes of an import.", "passes", NUMBER, 1, true },
	{ "imports", "vm", "holdfast_import_copied_bytes_total", "Bytes that these passes have read.", "bytes", NUMBER, 1, true },
	{ "imports", "vm", "holdfast_import_rate_bytes_per_second", "The measured rate of an import.", "bytes_per_s", NUMBER, 1, false },
	{ "fence_devices", "device", "holdfast_fence_device_nodes_able", "Nodes that can reach a fence device.", "able", LENGTH, 1, false },
};

static const json_t *find(const json_t *object, const char *path)
{
	const char *dot = strchr(path, '.');
	char first[32];

	if (!dot)
		return json_object_get(object, path);
	snprintf(first, sizeof(first), "%.*s", (int)(dot - path), path);
	return find(json_object_get(object, first), dot + 1);
}

/* Names have nothing in them that would need an escape (cl_name_valid()); states are ours. */
static void sample(FILE *out, const struct metric *m, const json_t *object)
{
	const json_t *value = find(object, m->key), *node;
	const char *name = ctl_text(object, "name"), *at = ctl_text(object, "node");
	double number = json_is_true(value) || (m->kind == FLAG && json_is_string(value)) || json_is_object(value);
	char labels[256] = "";
	size_t i;

	if (m->label)
		snprintf(labels, sizeof(labels), "%s=\"%.64s\"", m->label, name[0] ? name : ctl_text(object, m->label));
	if (m->kind == SET) {
		json_array_foreach(value, i, node)
			fprintf(out, "%s{%s,node=\"%.64s\"} 1\n", m->name, labels, json_string_value(node));
		return;
	}
	if (m->kind == ACCESS) {
		json_array_foreach(value, i, node)
			if (json_object_get(node, "reservation"))
				fprintf(out, "%s{%s,slot=\"%d\",access=\"%.8s\"} 1\n", m->name, labels, (int)json_integer_value(json_object_get(node, "slot")),
					ctl_text(json_object_get(node, "reservation"), "access"));
		return;
	}
	if (m->kind == SINCE) {
		json_array_foreach(value, i, node)
			if (json_is_integer(json_object_get(node, "since_s")))
				fprintf(out, "%s{%s,node=\"%.64s\"} %lld\n", m->name, labels, ctl_text(node, "node"),
					(long long)json_integer_value(json_object_get(node, "since_s")));
		return;
	}
	if (m->kind == INFO) {
		if (json_is_string(value))
			fprintf(out, "%s{%s,%s=\"%.64s\"} 1\n", m->name, labels, m->key, json_string_value(value));
		return;
	}
	if ((m->kind == STATE && !json_is_string(value)) || (m->kind == OPTIONAL_FLAG && !value))
		return;
	if (m->kind == STATE) {
		fprintf(out, "%s{%s,state=\"%.32s\"%s%.64s%s} 1\n", m->name, labels, json_string_value(value), at[0] ? ",node=\"" : "", at,
			at[0] ? "\"" : "");
		return;
	}
	if (m->kind == NUMBER && !json_is_number(value))
		return; /* not known here */
	if (m->kind == NUMBER)
		number = m->times > 0 ? json_number_value(value) * (double)m->times : json_number_value(value) / (double)-m->times;
	if (m->kind == LENGTH)
		number = (double)json_array_size(value);
	fprintf(out, "%s%s%s%s %.17g\n", m->name, labels[0] ? "{" : "", labels, labels[0] ? "}" : "", number);
}

void ctl_metrics_print(FILE *out, const json_t *status)
{
	ctl_metric_begin(out, "holdfast_info", "The cluster, and the node that answers.", "gauge");
	fprintf(out, "holdfast_info{cluster=\"%.64s\",node=\"%.64s\",log=\"%.32s\"} 1\n",
		ctl_text(status, "cluster"), ctl_text(status, "node"), ctl_text(status, "state"));
	for (unsigned i = 0; i < CL_ARRAY_LEN(metrics); i++) {
		const struct metric *m = &metrics[i];
		const json_t *from = m->list ? json_object_get(status, m->list) : status, *object;
		size_t k;

		if (!from)
			continue;
		ctl_metric_begin(out, m->name, m->help, m->counter ? "counter" : "gauge");
		if (!json_is_array(from)) {
			sample(out, m, from);
			continue;
		}
		json_array_foreach(from, k, object)
			sample(out, m, object);
	}
}

/* There a counter's family is named without the _total of its samples, and the end is said. */
void ctl_metrics_open(FILE *out, const char *text)
{
	while (*text) {
		size_t line = strcspn(text, "\n") + 1, name = 0, cut = 0;

		if (text[0] == '#') /* # TYPE NAME ... */
			name = strlen("# TYPE ") + strcspn(text + strlen("# TYPE "), " ");
		if (name > strlen(TOTAL) && strncmp(text + name - strlen(TOTAL), TOTAL, strlen(TOTAL)) == 0)
			cut = strlen(TOTAL);
		fprintf(out, "%.*s%.*s", (int)(name - cut), text, (int)(line - name), text + name);
		text += line;
	}
	fputs("# EOF\n", out);
}
