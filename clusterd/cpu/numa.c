/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See numa.h.  A record is a JSON object, because the next release reads it too. */
#include "clusterd/cpu/numa.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/cpu/numa_host.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "common/cl_log.h"

#define RECORD_FORMAT "{s:i s:i s:i s:i s:i s:i s:i s:o}"

/* Held while a record is written, so that VMs which start together see each other. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static void record_path(const char *vm, char out[CD_PATH_MAX])
{
	cd_path(out, CD_PATH_MAX, CD_DIR_RUN, "vm/%s/numa", vm);
}

static json_t *host_nodes_json(const struct cd_numa_binding *binding)
{
	json_t *list = json_array();

	for (unsigned i = 0; binding->placed && i < binding->guest.nodes; i++)
		json_array_append_new(list, json_integer(binding->host_nodes[i]));
	return list;
}

static int record_write(const char *path, const struct cd_numa_binding *binding)
{
	const struct cd_numa_guest *g = &binding->guest;

	return cd_json_write(path,
			     json_pack(RECORD_FORMAT, "nodes", g->nodes, "possible_cpus",
				       g->possible_cpus, "cpus", g->cpus, "boot_mib", g->boot_mib,
				       "added_mib", g->added_mib, "off", g->off, "state",
				       binding->state, "host_nodes", host_nodes_json(binding)));
}

bool cd_numa_read(const char *vm, struct cd_numa_binding *ret_binding)
{
	struct cd_numa_guest *g = &ret_binding->guest;
	json_auto_t *record = NULL;
	char path[CD_PATH_MAX], text[1024];
	json_t *list;

	memset(ret_binding, 0, sizeof(*ret_binding));
	record_path(vm, path);
	if (cl_attribute_read(text, sizeof(text), "%s", path) < 0)
		return false;
	record = json_loads(text, 0, NULL);
	if (json_unpack(record, RECORD_FORMAT, "nodes", &g->nodes, "possible_cpus",
			&g->possible_cpus, "cpus", &g->cpus, "boot_mib", &g->boot_mib, "added_mib",
			&g->added_mib, "off", &g->off, "state", &ret_binding->state, "host_nodes",
			&list) < 0 ||
	    !g->nodes || g->nodes > CORE_NUMA_MAX || !g->possible_cpus ||
	    g->possible_cpus > CL_VM_CPUS_MAX || g->cpus > g->possible_cpus ||
	    ret_binding->state >= CD_NUMA_STATES)
		return false;
	ret_binding->placed = json_array_size(list) == g->nodes;
	for (unsigned i = 0; ret_binding->placed && i < g->nodes; i++)
		ret_binding->host_nodes[i] =
			(uint64_t)json_integer_value(json_array_get(list, i)) % CD_NUMA_HOST_MAX;
	return true;
}

unsigned cd_numa_node_count(void)
{
	struct cd_numa_topology topology;

	cd_numa_topology_read(&topology);
	return topology.host.usable;
}

static int vm_count(void *host, const char *vm)
{
	struct cd_numa_binding binding;

	if (cd_numa_read(vm, &binding))
		cd_numa_count(host, &binding);
	return 0;
}

json_t *cd_numa_bind(const char *vm, const char *directory, const struct cd_numa_guest *guest,
		     cd_numa_each_vm_fn each_vm)
{
	struct cd_numa_topology topology;
	struct cd_numa_binding binding;
	char path[CD_PATH_MAX + 8];
	int rc;

	cd_numa_topology_read(&topology);
	if (topology.host.usable < 2)
		return NULL;
	(void)snprintf(path, sizeof(path), "%s/numa", directory);
	pthread_mutex_lock(&lock);
	if (each_vm) {
		(void)each_vm(vm_count, &topology.host);
		binding = cd_numa_choose(&topology.host, guest);
	} else if (!cd_numa_read(vm, &binding)) {
		binding = (struct cd_numa_binding){ .guest = *guest, .state = CD_NUMA_OFF };
	}
	rc = record_write(path, &binding);
	pthread_mutex_unlock(&lock);
	if (rc < 0)
		cl_warning("VM %s is not bound to NUMA nodes: %s: %s", vm, path, strerror(-rc));
	return rc == 0 && binding.placed ? host_nodes_json(&binding) : NULL;
}

void cd_numa_update(const char *vm, const struct cd_numa_binding *before,
		    const struct cd_numa_binding *after)
{
	struct cd_numa_binding now;
	char path[CD_PATH_MAX];

	record_path(vm, path);
	pthread_mutex_lock(&lock);
	if (cd_numa_read(vm, &now) && memcmp(&now, before, sizeof(now)) == 0)
		(void)record_write(path, after); /* the next pass tries again */
	pthread_mutex_unlock(&lock);
}

static json_t *text_json(const struct cd_numa_binding *binding)
{
	static const char *const causes[CD_NUMA_STATES] = {
		[CD_NUMA_OFF] = "the binding is off",
		[CD_NUMA_NO_FIT] = "the guest's nodes do not fit the host's",
		[CD_NUMA_SPILLED] = "a host node is overloaded",
	};
	char list[CORE_NUMA_MAX * 8] = "";
	size_t len = 0;

	if (!binding->placed && binding->state == CD_NUMA_OFF && !binding->guest.off)
		return json_string("not bound until the next start or migration");
	if (!binding->placed)
		return json_sprintf(
			"not bound: %s",
			causes[binding->state == CD_NUMA_OFF ? CD_NUMA_OFF : CD_NUMA_NO_FIT]);
	for (unsigned i = 0; i < binding->guest.nodes; i++)
		len += (size_t)snprintf(list + len, sizeof(list) - len, "%s%u", i ? ", " : "",
					binding->host_nodes[i]);
	if (binding->state == CD_NUMA_BOUND)
		return json_sprintf("%s (memory and vCPUs)", list);
	return json_sprintf("%s (memory only: %s)", list, causes[binding->state]);
}

json_t *cd_numa_json(const char *vm)
{
	static const char *const states[CD_NUMA_STATES] = { "bound", "off", "no-fit", "spilled" };
	struct cd_numa_binding binding;

	if (!cd_numa_read(vm, &binding))
		return json_null();
	return json_pack("{s:s s:o s:o}", "state", states[binding.state], "host_nodes",
			 host_nodes_json(&binding), "text", text_json(&binding));
}
