/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Bounds-checked access to guest RAM and the bitmap of what devices wrote.
 * Assumes that the mapping outlives every pointer handed out; never trusts an
 * address or length.
 */
#include "vmm/mem.h"

#include <errno.h>
#include <string.h>

#include "common/track/mutant.h"
#include "vmm/layout.h"

static void lay_out(struct vmm_mem *mem, uint8_t *host, uint64_t ram_bytes, uint64_t hole, uint64_t *dirty)
{
	uint64_t low = ram_bytes < hole ? ram_bytes : hole;

	memset(mem, 0, sizeof(*mem));
	mem->total_bytes = ram_bytes;
	mem->dirty = dirty;
	mem->regions[0] = (struct vmm_mem_region){ .gpa = 0, .len_bytes = low, .host = host };
	mem->n_regions = 1;
	if (ram_bytes > low) {
		mem->regions[1] = (struct vmm_mem_region){ .gpa = VMM_GPA_HOLE_END,
							   .len_bytes = ram_bytes - low,
							   .file_offset = low,
							   .host = host + low };
		mem->n_regions = 2;
	}
}

void vmm_mem_init(struct vmm_mem *mem, uint8_t *host, uint64_t total_bytes, uint64_t *dirty)
{
	lay_out(mem, host, total_bytes, VMM_GPA_HOLE, dirty);
}

void vmm_mem_firmware_init(struct vmm_mem *mem, uint8_t *host, uint64_t total_bytes, uint64_t rom_bytes, uint64_t video_bytes,
			   uint64_t *dirty)
{
	uint64_t ram_bytes = total_bytes - rom_bytes - video_bytes, rom_at = ram_bytes + video_bytes;

	lay_out(mem, host, ram_bytes, VMM_GPA_HOLE_FIRMWARE, dirty);
	mem->total_bytes = total_bytes;
	if (video_bytes)
		mem->regions[mem->n_regions++] = (struct vmm_mem_region){ .gpa = VMM_GPA_VIDEO,
									  .len_bytes = video_bytes,
									  .file_offset = ram_bytes,
									  .host = host + ram_bytes,
									  .video = true };
	mem->regions[mem->n_regions++] = (struct vmm_mem_region){ .gpa = VMM_GPA_HOLE_END - rom_bytes,
								  .len_bytes = rom_bytes,
								  .file_offset = rom_at,
								  .host = host + rom_at,
								  .rom = true };
}

void vmm_mem_dimms_add(struct vmm_mem *mem, uint64_t len_bytes)
{
	const uint64_t block = 2ull << 30, end = VMM_GPA_HOLE_END + vmm_mem_high_bytes(mem); /* Linux's largest memory block */
	struct vmm_mem_region *last = &mem->regions[mem->n_regions++], *dimms = last;
	uint64_t offset = mem->total_bytes;

	if (last[-1].rom) { /* the firmware stays last */
		*last = *--dimms;
		offset = last->file_offset;
		last->file_offset += len_bytes;
		last->host += len_bytes;
	}
	*dimms = (struct vmm_mem_region){ .gpa = (end + block - 1) / block * block, .len_bytes = len_bytes,
					  .file_offset = offset, .host = mem->regions[0].host + offset, .dimms = true };
	mem->total_bytes += len_bytes;
}

const struct vmm_mem_region *vmm_mem_dimms(const struct vmm_mem *mem)
{
	for (unsigned i = 0; i < mem->n_regions; i++)
		if (mem->regions[i].dimms)
			return &mem->regions[i];
	return NULL;
}

uint64_t vmm_mem_high_bytes(const struct vmm_mem *mem)
{
	return mem->n_regions > 1 && mem->regions[1].gpa == VMM_GPA_HOLE_END && !mem->regions[1].dimms ? mem->regions[1].len_bytes : 0;
}

const struct vmm_mem_region *vmm_mem_video(const struct vmm_mem *mem)
{
	for (unsigned i = 0; i < mem->n_regions; i++)
		if (mem->regions[i].video)
			return &mem->regions[i];
	return NULL;
}

uint64_t vmm_mem_max_bytes(unsigned address_bits, uint64_t hole)
{
	uint64_t end = address_bits >= 64 ? UINT64_MAX : 1ull << address_bits;

	if (end <= VMM_GPA_HOLE_END)
		return end < hole ? end : hole;
	return end - (VMM_GPA_HOLE_END - hole);
}

/* The KiB on the line that begins with name. */
static bool meminfo_get(const char *text, const char *name, uint64_t *ret_kib)
{
	size_t len = strlen(name);
	uint64_t v = 0;
	bool digits = false;

	while (strncmp(text, name, len) != 0) {
		text = strchr(text, '\n');
		if (!text)
			return false;
		text++;
	}
	for (text += len; *text == ' ' || *text == '\t'; text++)
		;
	for (; *text >= '0' && *text <= '9' && v < UINT64_MAX / 100; text++) {
		v = v * 10 + (uint64_t)(*text - '0');
		digits = true;
	}
	*ret_kib = v;
	return digits;
}

bool vmm_meminfo_available(const char *text, uint64_t *ret_kib)
{
	uint64_t memory, swap = 0;

	if (!meminfo_get(text, "MemAvailable:", &memory))
		return false;
	(void)meminfo_get(text, "SwapFree:", &swap);
	*ret_kib = memory + swap;
	return true;
}

size_t vmm_mem_dirty_words(uint64_t total_bytes)
{
	return (size_t)((total_bytes / VMM_PAGE_SIZE + 63) / 64);
}

static const struct vmm_mem_region *region_find(const struct vmm_mem *mem, uint64_t gpa,
						uint64_t len_bytes)
{
	for (unsigned i = 0; i < mem->n_regions; i++) {
		const struct vmm_mem_region *r = &mem->regions[i];

		if (gpa >= r->gpa && gpa - r->gpa <= r->len_bytes &&
		    len_bytes <= r->len_bytes - (gpa - r->gpa))
			return r;
	}
	return NULL;
}

static struct vmm_mem_region low_part(const struct vmm_mem *mem, uint64_t gpa, uint64_t end)
{
	return (struct vmm_mem_region){ .gpa = gpa, .len_bytes = end - gpa, .file_offset = gpa, .host = mem->regions[0].host + gpa };
}

struct vmm_mem_region vmm_mem_smram(const struct vmm_mem *mem, enum vmm_smram which)
{
	const uint64_t top = mem->regions[0].len_bytes;

	return which == VMM_SMRAM_TSEG ? low_part(mem, top - VMM_TSEG_BYTES, top) :
					 low_part(mem, VMM_GPA_SMBASE, VMM_GPA_SMBASE + VMM_SMBASE_BYTES);
}

unsigned vmm_mem_dma_regions(const struct vmm_mem *mem, struct vmm_mem_region out[VMM_MEM_DMA_REGIONS_MAX])
{
	unsigned n = 0;

	if (mem->has_smram) {
		out[n++] = low_part(mem, 0, VMM_GPA_SMBASE);
		out[n++] = low_part(mem, VMM_GPA_SMBASE + VMM_SMBASE_BYTES, vmm_mem_smram(mem, VMM_SMRAM_TSEG).gpa);
	}
	for (unsigned i = mem->has_smram ? 1 : 0; i < mem->n_regions; i++)
		if (!mem->regions[i].rom)
			out[n++] = mem->regions[i];
	return n;
}

/* Devices never reach SMRAM, even while it is open: a request could keep its pointer until after the lock. */
static const struct vmm_mem_region *dma_region_find(const struct vmm_mem *mem, uint64_t gpa, uint64_t len_bytes)
{
	const struct vmm_mem_region *r = region_find(mem, gpa, len_bytes);

	for (unsigned i = 0; mem->has_smram && r == mem->regions && i < VMM_SMRAMS; i++) {
		const struct vmm_mem_region smram = vmm_mem_smram(mem, i);

		if (gpa < smram.gpa + smram.len_bytes && smram.gpa < gpa + len_bytes && !CL_MUTANT(820))
			return NULL;
	}
	return r;
}

/* Most bits are set already: avoid the locked write. */
static bool bit_set(uint64_t *bitmap, uint64_t number)
{
	const uint64_t bit = 1ull << (number % 64);

	if (__atomic_load_n(&bitmap[number / 64], __ATOMIC_SEQ_CST) & bit)
		return false;
	__atomic_fetch_or(&bitmap[number / 64], bit, __ATOMIC_SEQ_CST);
	return true;
}

/* The word is written before the summary, and taken after it, so no bit stays behind a cleared summary. */
static void region_mark(uint64_t *bitmap, uint64_t *summary, const struct vmm_mem_region *r, uint64_t gpa, uint64_t len_bytes)
{
	uint64_t first, last;

	if (!bitmap || len_bytes == 0)
		return;
	first = (r->file_offset + (gpa - r->gpa)) / VMM_PAGE_SIZE;
	last = (r->file_offset + (gpa - r->gpa) + len_bytes - 1) / VMM_PAGE_SIZE;
	for (uint64_t page = first; page <= last; page++)
		if (bit_set(bitmap, page) && summary)
			(void)bit_set(summary, page / 64);
}

static void region_dirty(const struct vmm_mem *mem, const struct vmm_mem_region *r, uint64_t gpa,
			 uint64_t len_bytes)
{
	region_mark(mem->dirty, mem->summary, r, gpa, len_bytes);
}

const void *vmm_mem_ptr(const struct vmm_mem *mem, uint64_t gpa, uint64_t len_bytes)
{
	const struct vmm_mem_region *r = dma_region_find(mem, gpa, len_bytes);

	return r ? r->host + (gpa - r->gpa) : NULL;
}

void *vmm_mem_ptr_w(const struct vmm_mem *mem, uint64_t gpa, uint64_t len_bytes)
{
	const struct vmm_mem_region *r = dma_region_find(mem, gpa, len_bytes);

	if (!r || r->rom)
		return NULL;
	region_dirty(mem, r, gpa, len_bytes);
	return r->host + (gpa - r->gpa);
}

void vmm_mem_dirty(const struct vmm_mem *mem, uint64_t gpa, uint64_t len_bytes)
{
	const struct vmm_mem_region *r = region_find(mem, gpa, len_bytes);

	if (r)
		region_dirty(mem, r, gpa, len_bytes);
}

int vmm_mem_read(const struct vmm_mem *mem, uint64_t gpa, void *out, uint64_t len_bytes)
{
	const void *p = vmm_mem_ptr(mem, gpa, len_bytes);

	if (!p)
		return -EFAULT;
	memcpy(out, p, len_bytes);
	return 0;
}

int vmm_mem_write(const struct vmm_mem *mem, uint64_t gpa, const void *in, uint64_t len_bytes)
{
	const struct vmm_mem_region *r = dma_region_find(mem, gpa, len_bytes);

	if (!r || r->rom)
		return -EFAULT;
	memcpy(r->host + (gpa - r->gpa), in, len_bytes);
	/* After the data: a page taken clean before this is taken dirty later. */
	region_dirty(mem, r, gpa, len_bytes);
	return 0;
}

int vmm_mem_release(const struct vmm_mem *mem, uint64_t gpa, uint64_t len_bytes)
{
	const struct vmm_mem_region *r = dma_region_find(mem, gpa, len_bytes);
	uint64_t begin, end;

	if (!r || r->rom)
		return -EFAULT;
	begin = (gpa - r->gpa + VMM_PAGE_SIZE - 1) / VMM_PAGE_SIZE * VMM_PAGE_SIZE;
	end = (gpa - r->gpa + len_bytes) / VMM_PAGE_SIZE * VMM_PAGE_SIZE;
	if (begin >= end)
		return 0;
	if (!mem->discard || !mem->discard(r->host + begin, end - begin))
		return -EIO;
	/* In this order: who finds a page dirty knows that it may be gone, and who took it clean before takes it again. */
	region_mark(mem->released, NULL, r, r->gpa + begin, end - begin);
	region_dirty(mem, r, r->gpa + begin, end - begin);
	return 0;
}

uint64_t vmm_mem_released_pages(const struct vmm_mem *mem)
{
	uint64_t n = 0;

	for (size_t i = 0; mem->released && i < vmm_mem_dirty_words(mem->total_bytes); i++)
		n += (unsigned)__builtin_popcountll(__atomic_load_n(&mem->released[i], __ATOMIC_RELAXED));
	return n;
}

bool vmm_mem_was_released(const struct vmm_mem *mem, uint64_t page)
{
	return mem->released && __atomic_load_n(&mem->released[page / 64], __ATOMIC_RELAXED) >> (page % 64) & 1;
}

uint64_t vmm_mem_dirty_take(const struct vmm_mem *mem, size_t i)
{
	if (!mem->dirty || !__atomic_load_n(&mem->dirty[i], __ATOMIC_RELAXED))
		return 0;
	return __atomic_exchange_n(&mem->dirty[i], 0, __ATOMIC_SEQ_CST);
}

void vmm_mem_dirty_visit(const struct vmm_mem *mem, vmm_dirty_fn *fn, void *arg)
{
	const size_t groups = (vmm_mem_dirty_words(mem->total_bytes) + 63) / 64;

	for (size_t g = 0; g < groups; g++) {
		if (!__atomic_load_n(&mem->summary[g], __ATOMIC_RELAXED))
			continue;
		for (uint64_t words = __atomic_exchange_n(&mem->summary[g], 0, __ATOMIC_SEQ_CST); words; words &= words - 1) {
			const size_t word = g * 64 + (unsigned)__builtin_ctzll(words);
			const uint64_t bits = vmm_mem_dirty_take(mem, word);

			if (bits)
				fn(arg, word, bits);
		}
	}
}
