/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The NUMA bindings of this node's VMs.  A binding is chosen whenever a vmm starts here, and is
 * kept in the file `numa` of the VM's run directory, so it survives a restart of clusterd.  A host
 * with one NUMA node has no bindings.  Any thread.
 */
#ifndef CD_CPU_NUMA_H
#define CD_CPU_NUMA_H

#include <jansson.h>

#include "clusterd/cpu/numa_plan.h"

/* Calls fn for each VM that has a process on this node. */
typedef int (*cd_numa_each_vm_fn)(int (*fn)(void *arg, const char *vm), void *arg);

unsigned cd_numa_node_count(void);
/*
 * For a vmm that is about to start with this run directory: returns its `host_nodes`, or NULL.
 * each_vm is NULL for a successor, which inherits the running vmm's memory and so its binding.
 */
json_t *cd_numa_bind(const char *vm, const char *directory, const struct cd_numa_guest *guest,
		     cd_numa_each_vm_fn each_vm);
/* False: the VM has no record. */
bool cd_numa_read(const char *vm, struct cd_numa_binding *ret_binding);
/* Does nothing if the record is no longer `before`. */
void cd_numa_update(const char *vm, const struct cd_numa_binding *before,
		    const struct cd_numa_binding *after);
/* {state, host_nodes, text}, or JSON's null. */
json_t *cd_numa_json(const char *vm);

#endif
