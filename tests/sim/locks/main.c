/* SPDX-License-Identifier: GPL-2.0-or-later */
/* simulator --seeds N: no seed has a violation, and each planted bug is caught by one. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_types.h"
#include "csv/owner/mutant.h"
#include "tests/sim/locks/world.h"

#define MUTANT_SEEDS 10000u

int csv_mutant;

/* 30 to 37 are in the table; the others are in the model of the owner and the clients. */
static const struct {
	int number;
	const char *what;
} mutants[] = {
	{ 30, "holders with the same id on two nodes count as one" },
	{ 31, "an unlock in the middle of a range releases its end too" },
	{ 32, "a node's locks do not count while the node reclaims" },
	{ 33, "a request for a read lock releases the write lock before the client knows" },
	{ 34, "the end of one node's reclaim releases another node's locks" },
	{ 35, "a lock whose reply was lost is never released" },
	{ 36, "a late reclaim replaces the current session" },
	{ 37, "a request of a previous session is served" },
	{ 38, "a lock is granted in the grace period" },
	{ 39, "a client records a release only after the reply" },
	{ 40, "a planned move during the grace period forgets the awaited nodes" },
	{ 41, "a lost connection releases the node's locks" },
};

/* The first seed with a violation, or 0. */
static unsigned long search(unsigned long seeds, struct lock_sim_counts *counts,
			    const char **ret_violation)
{
	for (unsigned long seed = 1; seed <= seeds; seed++)
		if ((*ret_violation = lock_sim_run(seed, counts)))
			return seed;
	return 0;
}

int main(int argc, char **argv)
{
	unsigned long seed, seeds = argc == 3 ? strtoul(argv[2], NULL, 10) : 0;
	struct lock_sim_counts n = { 0 };
	const char *violation = NULL;
	int status = 0;

	if (!seeds || strcmp(argv[1], "--seeds") != 0) {
		fprintf(stderr, "usage: simulator --seeds N\n");
		return 2;
	}
	if ((seed = search(seeds, &n, &violation))) {
		printf("locks: seed %lu: %s\n", seed, violation);
		return 1;
	}
	printf("locks: %lu seeds, 0 violations; %llu grants, %llu conflicts, %llu reclaims, "
	       "%llu late messages, %llu fences, %llu owner changes\n",
	       seeds, n.grants, n.conflicts, n.reclaims, n.late, n.fences, n.owners);
	for (size_t i = 0; i < CL_ARRAY_LEN(mutants); i++) {
		csv_mutant = mutants[i].number;
		seed = search(MUTANT_SEEDS, &n, &violation);
		if (seed)
			printf("lock mutant %d caught by seed %lu: %s: %s\n", csv_mutant, seed,
			       mutants[i].what, violation);
		else
			printf("lock mutant %d NOT caught: %s\n", csv_mutant, mutants[i].what);
		status |= !seed;
	}
	return status;
}
