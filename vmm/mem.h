/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Guest memory as everything but the vCPUs sees it: one accessor, checked
 * against the ends of RAM.  A range that is not wholly inside one region is
 * refused, whatever the guest asked for.
 *
 * Every write by a device is marked in an atomic bitmap of pages beside KVM's own
 * dirty log (which sees only the vCPUs); migration takes the union.  The bitmap's index
 * is the page's offset in the memfd, where low and high RAM lie one after the other.
 *
 * Memory can be given back to the host: it reads as zeros until somebody writes to it.  Such pages are marked, too, so that a
 * migration finds out without touching them (which would allocate them again).
 *
 * Pure: the caller maps the memory and gives the bitmaps.  Thread-safe.
 */
#ifndef VMM_MEM_H
#define VMM_MEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define VMM_MEM_REGIONS_MAX 5u

struct vmm_mem_region {
	uint64_t gpa;
	uint64_t len_bytes;
	uint64_t file_offset; /* in the memfd */
	uint8_t *host;
	bool rom; /* devices do not write there either */
	bool dimms; /* for memory that is added: the guest sees the first vmm.added_bytes */
	bool video; /* the framebuffer: the guest sees it at vmm.video_gpa */
};

struct vmm_mem {
	struct vmm_mem_region regions[VMM_MEM_REGIONS_MAX];
	unsigned n_regions;
	bool has_smram; /* devices cannot reach vmm_mem_smram(); set before any of them runs */
	uint64_t total_bytes;
	uint64_t *dirty; /* one bit a page, vmm_mem_dirty_words() words; NULL = not kept */
	uint64_t *summary; /* one bit for each word of `dirty` that may be other than 0; NULL = not kept */
	uint64_t *released; /* likewise: given back at some time, and perhaps in use again */
	/* Gives whole pages back to the host.  False: it could not.  NULL: nothing can be given back. */
	bool (*discard)(void *host, uint64_t len_bytes);
};

/* Lays low and high RAM out over one mapping of total_bytes (page-aligned) at host. */
void vmm_mem_init(struct vmm_mem *mem, uint8_t *host, uint64_t total_bytes, uint64_t *dirty);
/*
 * The same for a machine with firmware: the hole for devices begins at VMM_GPA_HOLE_FIRMWARE, and the last rom_bytes of the
 * mapping are read-only memory that ends at 4 GiB.  Before them are video_bytes of a framebuffer, which may be 0.
 */
void vmm_mem_firmware_init(struct vmm_mem *mem, uint8_t *host, uint64_t total_bytes, uint64_t rom_bytes, uint64_t video_bytes,
			   uint64_t *dirty);
/* Extends either layout by len_bytes of the mapping, placed above the other RAM. */
void vmm_mem_dimms_add(struct vmm_mem *mem, uint64_t len_bytes);
/* NULL if there is no such region. */
const struct vmm_mem_region *vmm_mem_dimms(const struct vmm_mem *mem);
/* NULL without a display. */
const struct vmm_mem_region *vmm_mem_video(const struct vmm_mem *mem);
/* RAM from 4 GiB on. */
uint64_t vmm_mem_high_bytes(const struct vmm_mem *mem);
/* The most memory that fits, with the hole for devices, into addresses of so many bits. */
uint64_t vmm_mem_max_bytes(unsigned address_bits, uint64_t hole);
/* KiB of available memory and swap, from the text of /proc/meminfo; false: it does not say. */
bool vmm_meminfo_available(const char *text, uint64_t *ret_kib);
size_t vmm_mem_dirty_words(uint64_t total_bytes);

enum vmm_smram { VMM_SMRAM_SMBASE, VMM_SMRAM_TSEG, VMM_SMRAMS };
/* That part of the first region. */
struct vmm_mem_region vmm_mem_smram(const struct vmm_mem *mem, enum vmm_smram which);
/* What the kernel or a PCI device may access for the guest: the regions without ROM and SMRAM.  Returns their number. */
#define VMM_MEM_DMA_REGIONS_MAX (VMM_MEM_REGIONS_MAX + 1)
unsigned vmm_mem_dma_regions(const struct vmm_mem *mem, struct vmm_mem_region out[VMM_MEM_DMA_REGIONS_MAX]);

/* Borrowed for the life of the VM; NULL if [gpa, gpa + len_bytes) is not all RAM. */
const void *vmm_mem_ptr(const struct vmm_mem *mem, uint64_t gpa, uint64_t len_bytes);
/*
 * For writing.  Marks the range dirty now; a caller that writes later (asynchronous
 * I/O) marks it again with vmm_mem_dirty() when the data is there.
 */
void *vmm_mem_ptr_w(const struct vmm_mem *mem, uint64_t gpa, uint64_t len_bytes);
void vmm_mem_dirty(const struct vmm_mem *mem, uint64_t gpa, uint64_t len_bytes);
/* 0 or -EFAULT, and then nothing was copied. */
int vmm_mem_read(const struct vmm_mem *mem, uint64_t gpa, void *out, uint64_t len_bytes);
int vmm_mem_write(const struct vmm_mem *mem, uint64_t gpa, const void *in, uint64_t len_bytes);
/*
 * The guest needs nothing of what is in that range: its whole pages are given back and marked dirty.  0, -EFAULT where it is
 * not all RAM of one region, or -EIO.
 */
int vmm_mem_release(const struct vmm_mem *mem, uint64_t gpa, uint64_t len_bytes);
/* Pages that were given back at some time. */
uint64_t vmm_mem_released_pages(const struct vmm_mem *mem);
/* Whether the page with that number in the memfd is one of them. */
bool vmm_mem_was_released(const struct vmm_mem *mem, uint64_t page);
/* Takes and clears word i of the bitmap. */
uint64_t vmm_mem_dirty_take(const struct vmm_mem *mem, size_t i);
typedef void vmm_dirty_fn(void *arg, size_t word, uint64_t bits);
/* Takes and clears the words that have a bit, by the summary.  A bit that is set meanwhile may stay for the next call. */
void vmm_mem_dirty_visit(const struct vmm_mem *mem, vmm_dirty_fn *fn, void *arg);

#endif
