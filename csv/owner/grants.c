/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which nodes an owner serves a VM's image to; see grants.h. */
#include "csv/owner/grants.h"

#include <string.h>

/* Of each hash table, which is at most half full. */
static size_t slots(size_t count)
{
	return 2 * count * CSV_GRANTS_DISKS;
}

static bool has_file(const struct csv_grant_vm *entry, struct csv_fh fh)
{
	for (unsigned d = 0; d < CSV_GRANTS_DISKS; d++)
		if (entry->fh[d].ino && csv_fh_equal(entry->fh[d], fh))
			return true;
	return false;
}

/* The slot of the first entry with that file, or the free slot for such an entry. */
static size_t file_slot(const struct csv_grants *g, struct csv_fh fh)
{
	size_t i = (size_t)(fh.ino * 0x9e3779b97f4a7c15ull >> 32) % slots(g->count);

	while (g->by_file[i] && !has_file(&g->vms[g->by_file[i] - 1], fh))
		i = (i + 1) % slots(g->count);
	return i;
}

static size_t vm_slot(const struct csv_grants *g, const char *vm)
{
	uint32_t hash = 2166136261u; /* FNV-1a */
	size_t i;

	for (const char *c = vm; *c; c++)
		hash = (hash ^ (uint8_t)*c) * 16777619u;
	i = hash % slots(g->count);
	while (g->by_vm[i] && strcmp(g->vms[g->by_vm[i] - 1].vm, vm) != 0)
		i = (i + 1) % slots(g->count);
	return i;
}

size_t csv_grants_bytes(size_t count)
{
	return sizeof(struct csv_grants) + count * sizeof(struct csv_grant_vm) +
	       2 * slots(count) * sizeof(uint32_t);
}

void csv_grants_index(struct csv_grants *g)
{
	uint32_t *by_file = (uint32_t *)&g->vms[g->count], *by_vm = by_file + slots(g->count);

	memset(by_file, 0, 2 * slots(g->count) * sizeof(*by_file));
	g->by_file = by_file;
	g->by_vm = by_vm;
	for (uint32_t i = 0; i < g->count; i++) {
		uint32_t *slot = &by_vm[vm_slot(g, g->vms[i].vm)];

		if (!*slot)
			*slot = i + 1;
		for (unsigned d = 0; d < CSV_GRANTS_DISKS; d++) {
			slot = g->vms[i].fh[d].ino ? &by_file[file_slot(g, g->vms[i].fh[d])] : NULL;
			if (slot && (!*slot || g->vms[*slot - 1].shared)) /* a writer's entry wins */
				*slot = i + 1;
		}
	}
}

static const struct csv_grant_vm *of_file(const struct csv_grants *g, struct csv_fh fh)
{
	uint32_t found = g->count ? g->by_file[file_slot(g, fh)] : 0;

	return found ? &g->vms[found - 1] : NULL;
}

static const struct csv_grant_vm *of_vm(const struct csv_grants *g, const char *vm)
{
	uint32_t found = g->count ? g->by_vm[vm_slot(g, vm)] : 0;

	return found ? &g->vms[found - 1] : NULL;
}

static bool node_valid(uint32_t node)
{
	return node >= 1 && node <= CL_NODES_MAX;
}

enum csv_grants_say csv_grants_xopen(const struct csv_grants *g, struct csv_fh fh, uint32_t node,
				     const char *vm, uint64_t generation, const char **ret_vm)
{
	const struct csv_grant_vm *of, *mine;

	if (!g || !g->seq)
		return CSV_GRANTS_YES;
	of = of_file(g, fh);
	if (of && !of->shared && strcmp(of->vm, vm) != 0) {
		*ret_vm = of->vm;
		return CSV_GRANTS_OTHER_VM;
	}
	mine = of_vm(g, vm);
	if (!mine || !node_valid(node) || !mine->generation[node - 1])
		return CSV_GRANTS_NOT_HERE;
	return generation > mine->generation[node - 1] ? CSV_GRANTS_TOO_HIGH : CSV_GRANTS_YES;
}

enum csv_grants_say csv_grants_io(const struct csv_grants *g, struct csv_fh fh, uint32_t node,
				  const char **ret_vm)
{
	const struct csv_grant_vm *of;

	if (!g || !g->seq)
		return CSV_GRANTS_YES;
	of = of_file(g, fh);
	if (!of || of->shared || (node_valid(node) && of->generation[node - 1]))
		return CSV_GRANTS_YES;
	*ret_vm = of->vm;
	return CSV_GRANTS_NOT_HERE;
}

bool csv_grants_shared(const struct csv_grants *g, struct csv_fh fh)
{
	const struct csv_grant_vm *of = g && g->seq ? of_file(g, fh) : NULL;

	return of && of->shared;
}
