/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The machine as migration sees it: memory by page number, a dirty log, pause and
 * resume, and opaque state.  migrant_kvm.c fills it in for a real VM; tests fill
 * it in with a machine of their own.
 *
 * Page p is the 4096 bytes at offset p * 4096 of the memfd, where low and high
 * RAM lie one after the other; a bitmap has one bit a page.
 *
 * One thread at a time makes all calls, the one that sends or receives; a second one may call hold().
 */
#ifndef VMM_MIGRATION_MACHINE_H
#define VMM_MIGRATION_MACHINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/cl_wire.h"
#include "vmm/mem.h"
#include "vmm/migration/stream.h"

#define VMM_MIG_REGIONS_MAX 5u
#define VMM_MIG_STATE_MAX   (64u << 10) /* bytes of one piece of state */

struct vmm_mig_region {
	uint64_t gpa;
	uint64_t first_page;
	uint64_t pages;
	uint8_t *host;
};

struct vmm_mig_blob {
	const void *data; /* NULL: not there */
	uint32_t len_bytes;
};

/* Everything but memory, borrowed from the receiver for one call of load(). */
struct vmm_mig_state {
	struct vmm_mig_blob vm;
	struct vmm_mig_blob vcpus[VMM_STREAM_CPUS_MAX];
	struct vmm_mig_blob devices[VMM_STREAM_DEVICES_MAX];
	/* How long the guest had been stopped at received_ns (CLOCK_MONOTONIC). */
	uint64_t age_ns;
	uint64_t received_ns;
	bool again; /* into a machine that has run: its processors stay what they are */
	bool trial; /* only checks that this host can run the vCPUs; another load follows */
};

struct vmm_mig_machine {
	void *arg;
	struct vmm_stream_config config;
	struct vmm_mig_region regions[VMM_MIG_REGIONS_MAX];
	unsigned n_regions;
	uint64_t pages;

	/* Whether all these pages are in the memfd, where a tunnel can reach them.  NULL: memory cannot be lent. */
	bool (*lendable)(void *arg, uint64_t page, uint64_t pages);
	int memory_fd, readonly_fd; /* that memfd */

	/* Sets the bits of pages that may be other than zero, in an empty bitmap. */
	int (*allocated)(void *arg, uint64_t *bitmap);
	/* The same of those that a successor on this host does not share with us. */
	int (*unshared)(void *arg, uint64_t *bitmap);
	/*
	 * The end of a hole that seems to begin at page, which was given back: reading it through the mapping would allocate it.  Or
	 * page, if nothing is known of it.  Only a hint (memfd.h).  NULL: nothing is ever given back.
	 */
	uint64_t (*hole)(void *arg, uint64_t page);
	/* Confirms a page of such a hole without allocating it.  Asked after log_clear. */
	bool (*is_zero)(void *arg, uint64_t page);
	/* Gives memory back that shall hold zeros.  False: it could not.  NULL: likewise. */
	bool (*discard)(void *host, uint64_t len_bytes);
	/* From here on every write is seen by log_fetch. */
	int (*log_start)(void *arg);
	/* Adds the bits of pages written since the last fetch. */
	int (*log_fetch)(void *arg, uint64_t *bitmap);
	/* The same, word by word and in any order, for a caller that must not scan a bitmap.  A bit may come again until log_clear. */
	int (*log_visit)(void *arg, vmm_dirty_fn *fn, void *fn_arg);
	/*
	 * The sender is about to read the pages set in bitmap among [first, first + count): writes
	 * from here on must be fetched again.  first is a multiple of 64.
	 */
	int (*log_clear)(void *arg, uint64_t first, uint64_t count, const uint64_t *bitmap);
	void (*log_stop)(void *arg);

	/* 0, or -errno with a malloc'ed reason and the machine still running. */
	int (*pause)(void *arg, char **ret_error);
	void (*resume)(void *arg);
	/* Holds the vCPUs back, or lets them go, for throttling; devices go on. */
	void (*hold)(void *arg, bool on);

	/* Writes one piece of state of the paused machine. */
	int (*save)(void *arg, unsigned type, unsigned instance, struct cl_writer *w,
		    char **ret_error);
	/* CLOCK_MONOTONIC at which the guest's clock was read by the last save of VMM_SECTION_VM. */
	uint64_t (*clock_read_ns)(void *arg);
	/* Loads it all; memory is complete.  On error the machine must not run. */
	int (*load)(void *arg, const struct vmm_mig_state *state, char **ret_error);
};

/* Page number of gpa, or UINT64_MAX if [gpa, gpa + pages) is not within one region. */
uint64_t vmm_mig_page_of(const struct vmm_mig_machine *m, uint64_t gpa, uint64_t pages);
/* The region that holds the page; page < m->pages. */
const struct vmm_mig_region *vmm_mig_region_of(const struct vmm_mig_machine *m, uint64_t page);
static inline size_t vmm_mig_words(uint64_t pages)
{
	return (size_t)((pages + 63) / 64);
}
/* The first word from `from` on that has a bit, or `words`.  Fast on a sparse bitmap, as that of a checkpoint is. */
size_t vmm_mig_word_next(const uint64_t *bitmap, size_t from, size_t words);
#define VMM_MIG_EACH_WORD(w, bitmap, words) for (size_t w = 0; ((w) = vmm_mig_word_next(bitmap, w, words)) < (words); (w)++)
uint64_t vmm_mig_count(const uint64_t *bitmap, uint64_t pages);
/* Over all memory; never 0. */
uint64_t vmm_mig_ram_hash(const struct vmm_mig_machine *m);
/* "" or what differs between the machine that comes and the one that is here. */
void vmm_mig_config_differs(const struct vmm_stream_config *theirs,
			    const struct vmm_stream_config *ours, char *ret_text, size_t cap_bytes);

struct vmm_mig_piece {
	unsigned type, instance;
};

/* The pieces of state in the order of a stream: the VM, the vCPUs, the devices. */
struct vmm_mig_piece vmm_mig_piece_at(const struct vmm_stream_config *c, unsigned index);
/* NULL: the machine has no such piece. */
struct vmm_mig_blob *vmm_mig_blob_of(struct vmm_mig_state *state, const struct vmm_stream_config *c, struct vmm_mig_piece piece);

#endif
