/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides whose history a name refers to: a VM is identified by its UUID, a node by its name. */
#include "clusterd/history/roster.h"

#include <stdlib.h>
#include <string.h>

#include "clusterd/core/core.h"

struct cd_roster *cd_roster_new(const struct core_state *st)
{
	struct cd_roster *roster =
		calloc(1, sizeof(*roster) + st->vm_count * sizeof(roster->vms[0]));
	uint64_t cluster = cl_hash64(0, st->uuid, sizeof(st->uuid));

	if (!roster)
		abort();
	for (unsigned id = 1; id <= CL_NODES_MAX; id++) {
		const struct core_node *node = &st->nodes[id];
		struct cd_subject *subject;

		if (node->state == CORE_NODE_UNUSED)
			continue;
		subject = &roster->nodes[roster->node_count++];
		memcpy(subject->name, node->name, CL_NAME_MAX);
		subject->id = (int64_t)cl_hash64(cluster, node->name, strlen(node->name));
		subject->generation = node->incarnation;
	}
	for (unsigned i = 0; i < st->vm_count; i++) {
		const struct core_vm *vm = &st->vms[i];
		struct cd_subject *subject;

		if (vm->state == CORE_VM_UNUSED)
			continue;
		subject = &roster->vms[roster->vm_count++];
		memcpy(subject->name, vm->config.name, CL_NAME_MAX);
		memcpy(subject->node, st->nodes[vm->node].name, CL_NAME_MAX);
		subject->id = (int64_t)cl_hash64(cluster, vm->config.uuid, CL_UUID_BYTES);
		subject->generation = vm->generation;
	}
	return roster;
}

static int name_compare(const void *name, const void *subject)
{
	return strcmp(name, ((const struct cd_subject *)subject)->name);
}

static int subject_compare(const void *a, const void *b)
{
	return name_compare(((const struct cd_subject *)a)->name, b);
}

void cd_roster_sort(struct cd_roster *roster)
{
	qsort(roster->nodes, roster->node_count, sizeof(roster->nodes[0]), subject_compare);
	qsort(roster->vms, roster->vm_count, sizeof(roster->vms[0]), subject_compare);
}

const struct cd_subject *cd_subject_find(const struct cd_subject *list, size_t count,
					 const char *name)
{
	return bsearch(name, list, count, sizeof(*list), name_compare);
}
