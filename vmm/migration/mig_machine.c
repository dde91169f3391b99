/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Page arithmetic of migration and the comparison of two machines.  Pure.
 */
#include "vmm/migration/mig_machine.h"

#include <stdio.h>
#include <string.h>

uint64_t vmm_mig_page_of(const struct vmm_mig_machine *m, uint64_t gpa, uint64_t pages)
{
	for (unsigned i = 0; i < m->n_regions; i++) {
		const struct vmm_mig_region *r = &m->regions[i];
		uint64_t first;

		if (gpa < r->gpa)
			continue;
		first = (gpa - r->gpa) / VMM_STREAM_PAGE_BYTES;
		if (first < r->pages && pages <= r->pages - first)
			return r->first_page + first;
	}
	return UINT64_MAX;
}

const struct vmm_mig_region *vmm_mig_region_of(const struct vmm_mig_machine *m, uint64_t page)
{
	for (unsigned i = 0; i < m->n_regions; i++) {
		const struct vmm_mig_region *r = &m->regions[i];

		if (page >= r->first_page && page - r->first_page < r->pages)
			return r;
	}
	return NULL;
}

size_t vmm_mig_word_next(const uint64_t *bitmap, size_t from, size_t words)
{
	static const uint64_t zeros[256];
	const size_t block = CL_ARRAY_LEN(zeros);

	while (from < words && !bitmap[from])
		from += from % block == 0 && words - from >= block && !memcmp(bitmap + from, zeros, sizeof(zeros)) ? block : 1;
	return from;
}

uint64_t vmm_mig_count(const uint64_t *bitmap, uint64_t pages)
{
	uint64_t n = 0;

	VMM_MIG_EACH_WORD(i, bitmap, vmm_mig_words(pages))
		for (uint64_t w = bitmap[i]; w; w &= w - 1)
			n++;
	return n;
}

uint64_t vmm_mig_ram_hash(const struct vmm_mig_machine *m)
{
	uint64_t h = 1;

	for (unsigned i = 0; i < m->n_regions; i++)
		h = vmm_stream_hash(h, m->regions[i].host,
				    m->regions[i].pages * VMM_STREAM_PAGE_BYTES);
	return h ? h : 1;
}

void vmm_mig_config_differs(const struct vmm_stream_config *theirs,
			    const struct vmm_stream_config *ours, char *ret_text, size_t cap_bytes)
{
	ret_text[0] = '\0';
	if (strcmp(theirs->name, ours->name) != 0)
		snprintf(ret_text, cap_bytes, "the state belongs to VM %s, but %s is configured", theirs->name,
			 ours->name);
	else if (memcmp(theirs->uuid, ours->uuid, sizeof(ours->uuid)) != 0)
		snprintf(ret_text, cap_bytes, "VM %s has another uuid here", ours->name);
	else if (theirs->machine[0] && ours->machine[0] && strcmp(theirs->machine, ours->machine) != 0)
		snprintf(ret_text, cap_bytes, "the machine type is %s, but %s is configured", theirs->machine, ours->machine);
	else if (theirs->memory_bytes != ours->memory_bytes)
		snprintf(ret_text, cap_bytes, "the VM has %llu MiB of memory, but %llu are configured",
			 (unsigned long long)(theirs->memory_bytes >> 20),
			 (unsigned long long)(ours->memory_bytes >> 20));
	else if (theirs->cpus != ours->cpus)
		snprintf(ret_text, cap_bytes, "the VM has %u vCPUs, but %u are configured", theirs->cpus,
			 ours->cpus);
	else if (theirs->devices != ours->devices ||
		 theirs->machine_digest != ours->machine_digest)
		snprintf(ret_text, cap_bytes,
			 "the VM's devices (%u) do not match the configured devices (%u): disks, "
			 "NICs or their addresses differ",
			 theirs->devices, ours->devices);
}

struct vmm_mig_piece vmm_mig_piece_at(const struct vmm_stream_config *c, unsigned index)
{
	if (index == 0)
		return (struct vmm_mig_piece){ VMM_SECTION_VM, 0 };
	if (index <= c->cpus)
		return (struct vmm_mig_piece){ VMM_SECTION_VCPU, index - 1 };
	return (struct vmm_mig_piece){ VMM_SECTION_DEVICE, index - 1 - c->cpus };
}

struct vmm_mig_blob *vmm_mig_blob_of(struct vmm_mig_state *state, const struct vmm_stream_config *c, struct vmm_mig_piece piece)
{
	if (piece.type == VMM_SECTION_VM && piece.instance == 0)
		return &state->vm;
	if (piece.type == VMM_SECTION_VCPU && piece.instance < c->cpus)
		return &state->vcpus[piece.instance];
	return piece.type == VMM_SECTION_DEVICE && piece.instance < c->devices ? &state->devices[piece.instance] : NULL;
}
