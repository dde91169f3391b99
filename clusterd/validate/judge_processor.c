/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What all nodes' processors give a guest, and who has less than others; see judge.h and docs/design/vmm.md#cpus. */
#include <stdio.h>

#include "clusterd/validate/judge_int.h"
#include "common/cl_cpu.h"

static bool processor_of(const json_t *node, struct cl_cpu *ret_cpu)
{
	const json_t *programs = json_object_get(json_object_get(node, "facts"), "programs");

	return cl_cpu_parse(cd_said(json_object_get(programs, "vmm"), "processor"), ret_cpu) == 0;
}

void cd_judge_processor_line(json_t *lines, const json_t *nodes)
{
	const struct cd_about about = {
		"cpu", "", "common baseline", "the same features on all nodes",
		"guests get only the CPU features common to their possible nodes, and cannot migrate to a node that joins "
		"later with fewer. Use identical CPUs, microcode and kernels, or set each VM's possible nodes (`vm set "
		"--possible`)"
	};
	struct cl_cpu common = { 0 }, all = { 0 }, cpu;
	char seen[SEEN_MAX] = "", silent[SEEN_MAX] = "";
	bool less = false;
	const json_t *node;
	size_t i;

	json_array_foreach(nodes, i, node) {
		if (!processor_of(node, &cpu)) {
			cd_seen_add(silent, "%s%.63s", silent[0] ? ", " : "", cd_said(node, "name"));
			continue;
		}
		if (!common.vendor)
			common = all = cpu;
		cl_cpu_common(&common, &cpu);
		for (unsigned k = 0; k < CL_CPU_WORDS; k++)
			all.words[k] |= cpu.words[k];
	}
	if (common.vendor)
		cd_seen_add(seen, "%s", cl_cpu_is(&common, CL_CPU_V3) ? "x86-64-v3" : cl_cpu_is(&common, CL_CPU_V2) ? "x86-64-v2" : "x86-64-v1");
	json_array_foreach(nodes, i, node) {
		char names[200];

		if (!processor_of(node, &cpu) || !cl_cpu_missing(&cpu, &all, names, sizeof(names)))
			continue;
		less = true;
		cd_seen_add(seen, "; %.63s lowers the baseline: missing %s", cd_said(node, "name"), names);
	}
	if (silent[0])
		cd_seen_add(seen, "%snot known for %s", seen[0] ? "; " : "", silent);
	cd_line(lines, &about, less ? CD_VERDICT_WARNING : silent[0] ? CD_VERDICT_UNKNOWN : CD_VERDICT_OK, seen);
}
