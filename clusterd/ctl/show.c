/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the cluster says of itself, for people. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/drill/commands.h"
#include "clusterd/ctl/moved.h"
#include "clusterd/ctl/protect/protect.h"
#include "clusterd/ctl/table.h"
#include "clusterd/ctl/tolerance.h"

#define SIZE_CAP 32

#define TABLE(heads) { (heads), CL_ARRAY_LEN(heads), NULL, 0, 0, 0 }

/* "up" or "up,DOWN": one word for each of corosync's links to that node. */
static void links_cell(struct ctl_table *table, const json_t *links)
{
	const json_t *link;
	char text[64] = "";
	size_t i, len = 0;

	json_array_foreach(links, i, link) {
		const json_t *connected = json_object_get(link, "connected");

		if (len < sizeof(text))
			len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%s", i ? "," : "",
						!json_is_true(json_object_get(link, "used")) ? "unused" :
						json_is_true(connected)			     ? "up" :
						json_is_false(connected)		     ? "DOWN" :
											       "-");
	}
	ctl_table_add(table, "%s", text);
}

void ctl_show_nodes(const json_t *nodes)
{
	static const char *const heads[] = { "NODE", "STATE", "ADDRESS", "LINKS", "VM-MEMORY", "VERSION", "REASON" };
	struct ctl_table table = TABLE(heads);
	const json_t *n;
	size_t i;

	json_array_foreach(nodes, i, n) {
		ctl_table_add(&table, "%s%s", ctl_text(n, "name"),
			      json_is_true(json_object_get(n, "self")) ? " *" : "");
		ctl_table_add(&table, "%s", ctl_text(n, "state"));
		ctl_table_add(&table, "%s", ctl_text(n, "address"));
		links_cell(&table, json_object_get(n, "links"));
		ctl_table_add(&table, "%lld of %lld MiB", (long long)ctl_number(n, "used_mib"),
			      (long long)ctl_number(n, "memory_mib"));
		ctl_table_add(&table, "%s", ctl_text(n, "version"));
		ctl_table_add(&table, "%s", ctl_text(n, "reason"));
	}
	ctl_table_print(&table, stdout);
	json_array_foreach(nodes, i, n) {
		char out[512];

		ctl_clean_text(out, sizeof(out), ctl_text(n, "space"));
		if (ctl_text(n, "space")[0])
			printf("*** node %s: %s ***\n", ctl_text(n, "name"), out);
		ctl_clean_text(out, sizeof(out), ctl_text(n, "warning"));
		if (ctl_text(n, "warning")[0])
			printf("*** node %s: %s ***\n", ctl_text(n, "name"), out);
	}
}

/* "93%" and "280M", as this node knows them. */
static void space_cells(struct ctl_table *table, const json_t *v)
{
	json_int_t used = ctl_number(v, "used"), room = ctl_number(v, "free");
	char size[SIZE_CAP];

	if (!json_is_integer(json_object_get(v, "free")) || used + room <= 0) {
		ctl_table_add(table, "-");
		ctl_table_add(table, "-");
		return;
	}
	ctl_table_add(table, "%lld%%", (long long)((used * 100 + used + room - 1) / (used + room)));
	ctl_size_text((uint64_t)room, size, sizeof(size));
	ctl_table_add(table, "%s", size);
}

/* One line for each node that cannot reach the volume's LUN. */
static void unreachable_print(const json_t *volume)
{
	const json_t *item;
	size_t i;

	json_array_foreach(json_object_get(volume, "unreachable"), i, item) {
		time_t since_s = (time_t)ctl_number(item, "since_s");
		char since[48] = "";
		struct tm tm;

		if (since_s && localtime_r(&since_s, &tm))
			(void)strftime(since, sizeof(since), " since %F %T %Z", &tm);
		printf("*** volume %s: the LUN is unreachable from node %s%s%s ***\n", ctl_text(volume, "name"),
		       ctl_text(item, "node"), since, json_is_true(json_object_get(item, "redirected")) ? "; I/O is redirected" : "");
	}
}

void ctl_show_volumes(const json_t *volumes)
{
	static const char *const heads[] = { "VOLUME", "STATE", "OWNER", "SIZE", "USED",
					     "FREE",   "ACCESS",	"LUN",	 "REASON" };
	struct ctl_table table = TABLE(heads);
	char size[SIZE_CAP];
	const json_t *v;
	size_t i;

	json_array_foreach(volumes, i, v) {
		ctl_size_text((uint64_t)ctl_number(v, "size"), size, sizeof(size));
		ctl_table_add(&table, "%s", ctl_text(v, "name"));
		ctl_table_add(&table, "%s%s", ctl_text(v, "state"), json_is_true(json_object_get(v, "outage")) ? ", unreachable" : "");
		ctl_table_add(&table, "%s", ctl_text(v, "owner"));
		ctl_table_add(&table, "%s", size);
		space_cells(&table, v);
		ctl_table_add(&table, "%s", ctl_text(json_object_get(v, "local"), "state"));
		ctl_table_add(&table, "%s%s", ctl_text(v, "lun"), json_is_true(json_object_get(v, "pass_through")) ? " (pass-through)" : "");
		ctl_table_add(&table, "%s", ctl_text(v, "reason"));
	}
	ctl_table_print(&table, stdout);
	json_array_foreach(volumes, i, v) {
		unreachable_print(v);
		ctl_size_text((uint64_t)ctl_number(v, "provisioned"), size, sizeof(size));
		if (ctl_number(v, "provisioned") > ctl_number(v, "size"))
			printf("*** volume %s is overcommitted: its disks total %s ***\n", ctl_text(v, "name"), size);
	}
}

static void state_row(struct ctl_table *table, const char *node, const char *volume, const char *state, const char *why)
{
	const char *cells[] = { node, volume, state, why };

	for (unsigned i = 0; i < CL_ARRAY_LEN(cells); i++)
		ctl_table_add(table, "%s", cells[i]);
}

static void channels_show(const char *node, const json_t *volume)
{
	const json_t *channels = json_object_get(volume, "smb_channels"), *address;
	size_t i;

	if (!channels)
		return;
	printf("volume %s on node %s: %lld of at most %lld SMB channels in use", ctl_text(volume, "name"), node, ctl_number(channels, "in_use"),
	       ctl_number(channels, "max"));
	json_array_foreach(json_object_get(channels, "addresses"), i, address)
		printf("%s%s", i ? ", " : ", to ", json_is_string(address) ? json_string_value(address) : "");
	putchar('\n');
}

void ctl_show_volume_states(const json_t *reply)
{
	static const char *const heads[] = { "NODE", "VOLUME", "STATE", "REASON" };
	struct ctl_table table = TABLE(heads);
	json_t *silent = json_object_get(reply, "silent"), *node, *v;
	const char *name;
	size_t i, k;

	json_array_foreach(json_object_get(reply, "nodes"), i, node)
		json_array_foreach(json_object_get(node, "volumes"), k, v)
			state_row(&table, ctl_text(node, "node"), ctl_text(v, "name"), ctl_text(v, "state"), ctl_text(v, "reason"));
	json_object_foreach(silent, name, v)
		state_row(&table, name, "", "unknown", ctl_text(silent, name));
	ctl_table_print(&table, stdout);
	json_array_foreach(json_object_get(reply, "nodes"), i, node)
		json_array_foreach(json_object_get(node, "volumes"), k, v)
			channels_show(ctl_text(node, "node"), v);
}

const char *ctl_vm_condition_text(const json_t *vm)
{
	if (json_is_true(json_object_get(vm, "frozen")))
		return ", frozen";
	if (json_is_true(json_object_get(vm, "unreachable")))
		return ", unreachable";
	if (json_is_true(json_object_get(vm, "paused")))
		return ", paused";
	if (ctl_text(vm, "boot_fault")[0])
		return ctl_is(vm, "boot_fault", "reset-loop") ? ", reset loop" : ", no boot device";
	return ctl_text(json_object_get(vm, "tolerance"), "held")[0] ? ", output held" : "";
}

void ctl_show_vms(const json_t *vms)
{
	static const char *const heads[] = { "VM", "STATE", "NODE", "MEMORY", "VCPUS", "REASON" };
	struct ctl_table table = TABLE(heads);
	char moved[200];
	const json_t *vm;
	size_t i;

	json_array_foreach(vms, i, vm) {
		ctl_moved_text(json_object_get(vm, "migration"), moved, sizeof(moved));
		if (!moved[0])
			ctl_merge_text(vm, moved, sizeof(moved));
		moved[strcspn(moved, ";")] = '\0'; /* `why` has the advice */
		ctl_table_add(&table, "%s", ctl_text(vm, "name"));
		ctl_table_add(&table, "%s%s", ctl_vm_state_text(vm),
			      ctl_vm_condition_text(vm)[0] ? ctl_vm_condition_text(vm) : json_is_true(json_object_get(vm, "saved")) ? ", saved" : "");
		ctl_table_add(&table, "%s", ctl_text(vm, "node"));
		ctl_table_add(&table, "%lld MiB", (long long)ctl_number(vm, "memory_mib"));
		ctl_table_add(&table, "%lld", (long long)ctl_number(vm, "cpus"));
		ctl_table_add(&table, "%s%s%s", moved, moved[0] ? ": " : "", ctl_text(vm, "reason"));
	}
	ctl_table_print(&table, stdout);
}

static void spare_print(const json_t *spare)
{
	json_int_t losses = ctl_number(spare, "losses"), wanted = ctl_number(spare, "wanted");
	const char *limit = ctl_text(spare, "limit");
	const json_t *node;
	char lost[256] = "";
	size_t i, len = 0;

	if (!json_is_object(spare))
		return;
	json_array_foreach(json_object_get(spare, "lost"), i, node)
		if (len < sizeof(lost))
			len += (size_t)snprintf(lost + len, sizeof(lost) - len, "%s%s",
						len ? " and " : "", json_string_value(node));
	if (losses)
		printf("%sthe loss of %lld node%s can be absorbed", losses < wanted ? "*** only " : "",
		       (long long)losses, losses == 1 ? "" : "s");
	else
		printf("%sno node's loss can be absorbed", wanted ? "*** " : "");
	if (strcmp(limit, "room") == 0)
		printf("; without %s there would be no capacity for VM %s", lost, ctl_text(spare, "vm"));
	else if (strcmp(limit, "quorum") == 0)
		printf(losses ? "; one more would cost the quorum" : ": quorum would be lost");
	else
		printf(", or more");
	if (losses < wanted)
		printf("; the required spare is %lld ***", (long long)wanted);
	printf("\n");
}

static void balance_print(const json_t *balance)
{
	json_int_t failures = ctl_number(balance, "failures");

	if (!json_is_true(json_object_get(balance, "on")))
		return;
	printf("balancing: node %s measures; %lld VMs were moved", ctl_text(balance, "node"), (long long)ctl_number(balance, "moves"));
	if (failures)
		printf(", %lld moves failed", (long long)failures);
	printf("%s%s\n", ctl_text(balance, "text")[0] ? "; " : "", ctl_text(balance, "text"));
}

/* What stands behind the reservation, on this node. */
static void leases_print(const json_t *leases)
{
	const json_t *l;
	size_t i;

	json_array_foreach(leases, i, l) {
		const char *state = ctl_text(l, "state");

		if (strcmp(state, "joined") != 0)
			printf("VMs on volume %s hold no leases on this node: %s\n", ctl_text(l, "volume"),
			       ctl_text(l, "text"));
		else if (ctl_text(l, "text")[0])
			printf("VMs on volume %s hold sanlock's leases, but %s\n", ctl_text(l, "volume"), ctl_text(l, "text"));
		else
			printf("VMs on volume %s hold sanlock's leases, %s\n", ctl_text(l, "volume"),
			       json_is_true(json_object_get(l, "watchdog")) ?
				       "protected by a watchdog" :
				       "but sanlock has no watchdog: a node that hangs is not reset");
	}
}

static void rekey_print(const json_t *rekey)
{
	static const char *const steps[] = { "trust", "show", "only", "ring" };
	const json_t *node;
	char awaited[512] = "";
	unsigned step = 0;
	size_t i, len = 0;

	if (!json_is_object(rekey))
		return;
	while (step < CL_ARRAY_LEN(steps) && strcmp(steps[step], ctl_text(rekey, "state")) != 0)
		step++;
	json_array_foreach(json_object_get(rekey, "awaited"), i, node) if (len < sizeof(awaited))
		len += (size_t)snprintf(awaited + len, sizeof(awaited) - len, "%s%s",
					len ? ", " : "", json_string_value(node));
	printf("the keys are being changed, step %u of 4, waiting for %s; %s\n", step + 1, awaited,
	       ctl_text(rekey, "reason"));
}

static void witness_print(const json_t *witness)
{
	const char *vote = ctl_text(witness, "vote"), *trouble = ctl_text(witness, "trouble");
	const json_t *node;
	size_t i;

	if (!json_is_object(witness))
		return;
	printf("witness: %s %s: %s; %s%s%s%s\n", ctl_text(witness, "kind"), ctl_text(witness, "place"),
	       strcmp(vote, "yes") == 0	    ? "has a vote" :
	       strcmp(vote, "leaving") == 0 ? "vote is being withdrawn" :
	       strcmp(ctl_text(witness, "kind"), "qnetd") == 0 ?
					      "has no vote: that needs an even number of nodes, each with a session" :
					      "has no vote, because the number of node votes is odd",
	       trouble[0] ? "NO ANSWER: " : "responds to this node", trouble,
	       json_is_true(json_object_get(witness, "copied")) ? ", and has a copy of the configuration" : "",
	       json_is_true(json_object_get(witness, "reserved")) ? "; reserved for the nodes" : "");
	json_array_foreach(json_object_get(witness, "unreachable_from"), i, node)
		printf("witness: UNREACHABLE from node %s\n", json_string_value(node));
	if (ctl_text(witness, "mount_problem")[0])
		printf("witness: WARNING: %s\n", ctl_text(witness, "mount_problem"));
}

static bool has_power_device(const json_t *devices, const char *node)
{
	const json_t *device, *plug;
	size_t i, k;

	json_array_foreach(devices, i, device)
		json_array_foreach(json_object_get(device, "nodes"), k, plug)
			if (strcmp(ctl_text(plug, "node"), node) == 0 && json_is_true(json_object_get(plug, "seen_on")))
				return true;
	return false;
}

/* Which nodes could be powered off, once there is a fence device. */
static void power_print(const json_t *status)
{
	const json_t *devices = json_object_get(status, "fence_devices"), *node;
	const char *before = "fence devices: none that works for ";
	size_t i;

	if (!json_array_size(devices))
		return;
	json_array_foreach(json_object_get(status, "nodes"), i, node) {
		if (has_power_device(devices, ctl_text(node, "name")))
			continue;
		printf("%s%s", before, ctl_text(node, "name"));
		before = ", ";
	}
	printf(before[0] == ',' ? "\n" : "fence devices: every node can be powered off\n");
}

void ctl_show_quorum(const json_t *status)
{
	const json_t *votes = json_object_get(status, "votes"), *node;
	const char *missing = ctl_text(status, "missing");
	size_t i;

	printf("%s: %lld of %lld votes are present, %lld are needed\n",
	       json_is_true(json_object_get(status, "quorate")) ? "quorate" : "NO QUORUM",
	       (long long)ctl_number(votes, "total"), (long long)ctl_number(votes, "expected"),
	       (long long)ctl_number(votes, "needed"));
	if (missing[0])
		printf("%s\n", missing);
	json_array_foreach(json_object_get(status, "nodes"), i, node)
		printf("node %s: %s, %s\n", ctl_text(node, "name"),
		       ctl_lists(status, "present", ctl_text(node, "name")) ? "here" : "absent",
		       ctl_lists(status, "voters", ctl_text(node, "name"))	    ? "has a vote" :
		       strcmp(ctl_text(status, "tie_breaker"), ctl_text(node, "name")) == 0 ?
								      "vote suspended to break a tie" :
		       json_is_true(json_object_get(node, "voter")) ? "vote suspended until the node rejoins" :
								      "has no vote yet");
	if (json_is_object(json_object_get(status, "witness")))
		witness_print(json_object_get(status, "witness"));
	else
		printf("witness: none\n");
	if (ctl_text(status, "tie_breaker")[0])
		printf("even split: the half without %s keeps quorum\n", ctl_text(status, "tie_breaker"));
	else if (ctl_number(votes, "expected") % 2 == 0 && !json_is_object(json_object_get(status, "witness")))
		printf("even split: neither half keeps quorum, and VMs stay where they are (see `witness set`, `cluster set --tie-break`)\n");
}

static void names_add(char *names, size_t cap_bytes, const char *name)
{
	size_t len = strlen(names);

	snprintf(names + len, cap_bytes - len, "%s%s", len ? ", " : "", name);
}

/* Until when certificates are good, and who can sign new ones. */
static void certificates_print(const json_t *nodes)
{
	char with[512] = "", soon[512] = "", date[32] = "";
	json_int_t first = 0;
	const json_t *node;
	unsigned holders = 0;
	struct tm tm;
	time_t when;
	size_t i;

	json_array_foreach(nodes, i, node) {
		const json_t *certs = json_object_get(node, "certificates");
		json_int_t end = ctl_number(certs, "end_s"), ca = ctl_number(certs, "ca_end_s");

		if (!json_is_object(certs))
			continue;
		end = ca && ca < end ? ca : end;
		first = !first || end < first ? end : first;
		holders += json_is_true(json_object_get(certs, "ca_key"));
		if (json_is_true(json_object_get(certs, "ca_key")))
			names_add(with, sizeof(with), ctl_text(node, "name"));
		if (json_is_true(json_object_get(certs, "soon")))
			names_add(soon, sizeof(soon), ctl_text(node, "name"));
	}
	if (!first)
		return;
	when = (time_t)first;
	gmtime_r(&when, &tm);
	strftime(date, sizeof(date), "%Y-%m-%d", &tm);
	if (soon[0])
		printf("*** certificates of %s expire on %s: `clusterctl cluster rekey` renews them ***\n", soon, date);
	printf("certificates are valid until %s; the CA's key is on %s%s\n", date, with[0] ? with : "no node",
	       holders > 1 || json_array_size(nodes) < 2 ? "" : ": `clusterctl cluster rekey` gives one to every node");
}

void ctl_show_status(const json_t *status)
{
	const json_t *votes = json_object_get(status, "votes"),
		     *outside = json_object_get(status, "outside");
	const char *trouble = ctl_text(status, "trouble"), *state = ctl_text(status, "state");

	if (strcmp(state, "not-in-cluster") == 0) {
		printf("this node is not in a cluster\n");
		return;
	}
	if (strcmp(state, "no-room") == 0) {
		printf("*** node %s of cluster %s takes no part: %s; the node rejoins when there is free space"
		       " ***\n", ctl_text(status, "node"), ctl_text(status, "cluster"), trouble);
		return;
	}
	if (json_is_object(outside)) {
		printf("*** %s ***\n", ctl_text(outside, "text"));
		if (json_is_true(json_object_get(outside, "sure")))
			return;
	}
	printf("cluster %s, seen from node %s: %s, votes %lld of %lld (%lld needed), log %s at %lld\n",
	       ctl_text(status, "cluster"), ctl_text(status, "node"),
	       json_is_true(json_object_get(status, "quorate")) ? "quorate" : "NO QUORUM",
	       (long long)ctl_number(votes, "total"), (long long)ctl_number(votes, "expected"),
	       (long long)ctl_number(votes, "needed"), state,
	       (long long)ctl_number(json_object_get(status, "log"), "commit"));
	if (json_is_object(json_object_get(status, "disarmed"))) {
		const json_t *disarmed = json_object_get(status, "disarmed");
		char since[32];

		printf("*** DISARMED by %s since %s: no node is fenced, no VM restarts;"
		       " `clusterctl cluster arm` ***\n",
		       ctl_text(disarmed, "by"), ctl_time(disarmed, "ts_ms", "-", since));
	}
	if (ctl_number(status, "level") < ctl_number(status, "level_here"))
		printf("functional level %lld; this node supports %lld (`clusterctl cluster level --raise`)\n",
		       (long long)ctl_number(status, "level"), (long long)ctl_number(status, "level_here"));
	if (ctl_text(status, "missing")[0])
		printf("*** waiting: %s ***\n", ctl_text(status, "missing"));
	witness_print(json_object_get(status, "witness"));
	power_print(status);
	if (json_is_true(json_object_get(status, "quorate")))
		spare_print(json_object_get(status, "spare"));
	balance_print(json_object_get(status, "balance"));
	leases_print(json_object_get(status, "leases"));
	certificates_print(json_object_get(status, "nodes"));
	if (json_is_true(json_object_get(json_object_get(status, "certificate"), "soon")))
		printf("*** the web console's certificate must be renewed: `clusterctl certificate show` ***\n");
	rekey_print(json_object_get(status, "rekey"));
	ctl_drill_summary_print(json_object_get(status, "drill"));
	if (json_is_true(json_object_get(status, "by_keys")))
		printf("no majority answers, but this node holds its reservations: its VMs keep running, and nothing is started or moved\n");
	if (json_is_true(json_object_get(status, "frozen")))
		printf("*** this node's VMs are frozen: %s ***\n",
		       ctl_text(status, "frozen_reason")[0] ? ctl_text(status, "frozen_reason") : "the node is cut off");
	if (trouble[0])
		printf("the state cannot be written: %s\n", trouble);
	printf("\n");
	ctl_show_nodes(json_object_get(status, "nodes"));
	if (json_array_size(json_object_get(status, "volumes"))) {
		printf("\n");
		ctl_show_volumes(json_object_get(status, "volumes"));
	}
	if (json_array_size(json_object_get(status, "vms"))) {
		printf("\n");
		ctl_show_vms(json_object_get(status, "vms"));
		ctl_tolerance_print(json_object_get(status, "vms"));
	}
	if (json_array_size(json_object_get(status, "resources"))) {
		printf("\n");
		ctl_show_resources(json_object_get(status, "resources"));
	}
	ctl_restores_show(json_object_get(status, "restores"));
	ctl_protected_show(json_object_get(status, "replicas"));
	ctl_protected_show(json_object_get(status, "backups"));
	ctl_job_results_show(status);
	ctl_unprotected_show(json_object_get(status, "unprotected"));
	if (json_array_size(json_object_get(status, "jobs"))) {
		const json_t *job;
		size_t i;

		printf("\n");
		json_array_foreach(json_object_get(status, "jobs"), i, job)
			printf("running: %s %s\n", ctl_text(job, "command"), ctl_text(job, "name"));
	}
}

void ctl_show_event(const json_t *event)
{
	json_int_t ts = ctl_number(event, "ts_ms");
	char when[32], text[1024];

	ctl_clean_text(text, sizeof(text), ctl_text(event, "text"));
	printf("%s.%03d  %s\n", ctl_time(event, "ts_ms", "-", when), (int)(ts % 1000), text);
}
