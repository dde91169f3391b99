/* SPDX-License-Identifier: GPL-2.0-or-later */
/* simulator --seeds N: no seed has a violation, and each planted bug is caught by one. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_types.h"
#include "csv/owner/mutant.h"
#include "tests/sim/mount/sim.h"

#define MUTANT_SEEDS	    5000u
#define FIRST_WINDOW_MUTANT 75

int csv_mutant;

/* From 86 on they are in the model of the owner and the clients. */
static const struct {
	int number;
	const char *what;
} mutants[] = {
	{ 60, "a new owner ignores the leases of the previous one" },
	{ 61, "a lease is granted during a change" },
	{ 62, "a node that keeps a recalled lease gets renewals" },
	{ 63, "a reply of an earlier epoch renews" },
	{ 64, "a late return ends a newer lease" },
	{ 65, "an expired holder is not told that it was passed over" },
	{ 66, "a partial listing counts as complete" },
	{ 67, "entries survive another node's change" },
	{ 68, "the outcome of a change is cached although another change overlapped" },
	{ 69, "a grant that a recall has overtaken is used" },
	{ 70, "a node's own change leaves its cache as it is" },
	{ 71, "a grant of an earlier epoch is used" },
	{ 72, "an expired lease is used" },
	{ 73, "a later change passes for the node's own" },
	{ 75, "a write in the middle of a block continues any tail" },
	{ 76, "a second tail replaces the first" },
	{ 77, "two ranges are joined across their gap" },
	{ 78, "a failed write is committed" },
	{ 79, "a tail outlives a newer write of its block" },
	{ 80, "a late request replaces the window in use" },
	{ 81, "a reader does not recall the window" },
	{ 82, "a new owner refuses the commit of an earlier window" },
	{ 83, "a node commits after it has returned its layout" },
	{ 84, "a repeated commit is refused" },
	{ 85, "the writer's own change overtakes an unanswered commit" },
	{ 86, "blocks are marked before the LUN is flushed" },
	{ 87, "a recall is answered before the commit" },
	{ 88, "a window that a recall has overtaken is used" },
	{ 89, "the modification time is stored only at the commit" },
};

/* The first seed with a violation, or 0. */
static unsigned long search(unsigned long seeds, struct mount_counts *n, const char **ret_violation)
{
	for (unsigned long seed = 1; seed <= seeds; seed++) {
		if (csv_mutant < FIRST_WINDOW_MUTANT && (*ret_violation = names_run(seed, n)))
			return seed;
		if ((!csv_mutant || csv_mutant >= FIRST_WINDOW_MUTANT) &&
		    (*ret_violation = windows_run(seed, n)))
			return seed;
	}
	return 0;
}

int main(int argc, char **argv)
{
	unsigned long seed, seeds = argc == 3 ? strtoul(argv[2], NULL, 10) : 0;
	struct mount_counts n = { 0 };
	const char *violation = NULL;
	int status = 0;

	if (!seeds || strcmp(argv[1], "--seeds") != 0) {
		fprintf(stderr, "usage: simulator --seeds N\n");
		return 2;
	}
	if ((seed = search(seeds, &n, &violation))) {
		printf("mount: seed %lu: %s\n", seed, violation);
		return 1;
	}
	printf("mount: %lu seeds, 0 violations; %llu cache hits, %llu changes, %llu ignored "
	       "recalls, "
	       "%llu commits, %llu reads, %llu crashes\n",
	       seeds, n.hits, n.changes, n.ignored, n.commits, n.reads, n.crashes);
	for (size_t i = 0; i < CL_ARRAY_LEN(mutants); i++) {
		csv_mutant = mutants[i].number;
		seed = search(MUTANT_SEEDS, &n, &violation);
		if (seed)
			printf("mount mutant %d caught by seed %lu: %s: %s\n", csv_mutant, seed,
			       mutants[i].what, violation);
		else
			printf("mount mutant %d NOT caught: %s\n", csv_mutant, mutants[i].what);
		status |= !seed;
	}
	return status;
}
