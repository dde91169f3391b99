/* SPDX-License-Identifier: GPL-2.0-or-later */
/* simulator --seeds N: no seed has a violation, and each planted bug is caught by one. */
#include <stdio.h>
#include <stdlib.h>

#include "common/cl_types.h"
#include "tests/sim/images/world.h"

#define MUTANT_SEEDS 3000u
#define VHDX_SHARE   16u /* a VHDX gets fewer seeds, because each open reads its log of 1 MiB */
#define VHDX_FIRST   20

int img_mutant;

static const struct {
	int number;
	const char *what;
} mutants[] = {
	{ 1, "a freed cluster is reused before the commit" },
	{ 2, "a commit frees the clusters that were given up after it began" },
	{ 3, "new checksums do not accept the old table" },
	{ 4, "a scan misses clusters that are allocated behind it" },
	{ 5, "a scan frees clusters that are given up ahead of it" },
	{ 6, "a sector's bit is set before its write has completed" },
	{ 7, "a table names clusters beyond the header's end" },
	{ 8, "the header records a file size that is not stable" },
	{ 9, "tables are written before data and checksums are stable" },
	{ 10, "a flush is answered before the tables are stable" },
	{ 11, "the file is truncated below the header's end" },
	{ 12, "a scan frees clusters that wait for a commit" },
	{ 13, "a move forgets the writes that were in flight" },
	{ 14, "checksums build on tables that the previous writer left unflushed" },
	{ 20, "a block is allocated before the whole table is known" },
	{ 21, "the note of an untouched reserve outlives the open" },
	{ 22, "a block is claimed while a job fills it" },
	{ 23, "a place with old data is claimed" },
	{ 24, "the table names a block before the write that was to cover it" },
};

/* The first seed with a violation, or 0. */
static unsigned long search(enum img_format format, unsigned long seeds,
			    struct image_sim_counts *counts, const char **ret_violation)
{
	for (unsigned long seed = 1; seed <= seeds; seed++)
		if ((*ret_violation = image_sim_run(format, seed, counts)))
			return seed;
	return 0;
}

static bool holds(enum img_format format, unsigned long seeds)
{
	struct image_sim_counts n = { 0 };
	const char *violation = NULL;
	const unsigned long seed = search(format, seeds, &n, &violation);

	if (seed)
		printf("%s: seed %lu: %s\n", img_format_name(format), seed, violation);
	else
		printf("%s: %lu seeds, 0 violations; %llu writes, %llu drops, %llu commits, %llu "
		       "moves, "
		       "%llu truncations, %llu opens, %llu power cuts\n",
		       img_format_name(format), seeds, n.writes, n.drops, n.commits, n.moves,
		       n.truncations, n.opens, n.crashes);
	return !seed;
}

int main(int argc, char **argv)
{
	const unsigned long seeds = argc == 3 ? strtoul(argv[2], NULL, 10) : 0;
	int status = 0;

	if (!seeds || strcmp(argv[1], "--seeds") != 0) {
		fprintf(stderr, "usage: simulator --seeds N\n");
		return 2;
	}
	if (!holds(IMG_QCOW2, seeds) || !holds(IMG_VHDX, seeds / VHDX_SHARE + 1))
		return 1;
	for (size_t i = 0; i < CL_ARRAY_LEN(mutants); i++) {
		const char *violation = NULL;
		unsigned long seed;

		img_mutant = mutants[i].number;
		seed = search(img_mutant < VHDX_FIRST ? IMG_QCOW2 : IMG_VHDX, MUTANT_SEEDS,
			      &(struct image_sim_counts){ 0 }, &violation);
		printf("image mutant %d %s by seed %lu: %s: %s\n", img_mutant,
		       seed ? "caught" : "NOT caught", seed, mutants[i].what,
		       seed ? violation : "");
		status |= !seed;
	}
	return status;
}
