/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The destination's half of migration, and restoring from a file.
 */
#ifndef VMM_MIGRATION_RECV_H
#define VMM_MIGRATION_RECV_H

#include <stdbool.h>
#include <stdint.h>

#include "vmm/migration/link.h"
#include "vmm/migration/mig_machine.h"

struct vmm_demand;

struct vmm_recv_stats {
	uint64_t received_bytes;
	uint64_t data_pages;
	uint64_t zero_pages;
	uint32_t rounds;
	uint64_t age_ns;      /* how long the guest had been stopped when END came */
	uint64_t begin_ns;    /* CLOCK_MONOTONIC at which the first bytes came */
	uint64_t end_ns;      /* ... END came */
	uint64_t load_us;     /* checking and loading after END */
	uint64_t generation;  /* of the source */
	char source[CL_NAME_MAX];
};

struct vmm_recv_params {
	bool live; /* answers on the link: ACCEPT, then READY or FAIL */
	bool trial; /* for a standby: see struct vmm_mig_state */
	/*
	 * A file's: CLOCK_MONOTONIC of this node before which the guest cannot have stopped, 0 = not known.  Its
	 * clock is not moved on by more than the time since, whatever the wall clocks of the nodes say.
	 */
	uint64_t stopped_since_ns;
	struct vmm_demand *demand; /* not NULL: the link reads an outline, and this gets the pages from the file */
	/* NULL, or called after each section: received_bytes is new. */
	void (*progress)(void *arg, const struct vmm_recv_stats *stats);
	void *arg;
};

/*
 * Reads a stream into a machine that has never run.  0: it is complete, checked and loaded; else -errno and ret_error
 * (malloc'ed) says which section at which offset and why, and the machine must not run.
 * stats may be read by other threads for display only.  Blocking.
 */
int vmm_recv(const struct vmm_mig_machine *m, struct vmm_link *link,
	     const struct vmm_recv_params *params,
	     struct vmm_recv_stats *stats, char **ret_error);

/* The parts that a standby uses, too. */
int vmm_reply_write(struct vmm_link *link, struct vmm_stream *replies, unsigned code, uint64_t load_us, const char *text);
/* The run is within the machine's memory.  seen: the pages that were ever written, or NULL if any may have been. */
void vmm_ram_run_store(const struct vmm_mig_machine *m, const struct vmm_ram_run *run, uint64_t *seen);
/* Replaces the blob with a malloc'ed copy.  0 or -ENOMEM. */
int vmm_mig_blob_set(struct vmm_mig_blob *blob, const void *data, uint32_t len_bytes);
void vmm_mig_state_free(struct vmm_mig_state *state);

#endif
