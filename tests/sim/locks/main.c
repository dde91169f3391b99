/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The simulator of file locks, and its planted bugs. */
#include "csv/owner/mutant.h"
#include "tests/sim/locks/world.h"
#include "tests/sim/seeds.h"

#define MUTANT_SEEDS 10000u

int csv_mutant;

/* 30 to 37 are in the table; the others are in the model of the owner and the clients. */
static const struct sim_mutant mutants[] = {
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
	{ 0 },
};

static struct lock_sim_counts n;

static const char *run(unsigned long seed)
{
	return lock_sim_run(seed, &n);
}

static void counts_print(void)
{
	printf("%llu grants, %llu conflicts, %llu reclaims, %llu late messages, %llu fences, "
	       "%llu owner changes\n",
	       n.grants, n.conflicts, n.reclaims, n.late, n.fences, n.owners);
}

int main(int argc, char **argv)
{
	const struct sim_subject subject = { "locks",	  run,	   counts_print,
					     &csv_mutant, mutants, MUTANT_SEEDS };

	return sim_judge(&subject, sim_seeds_read(argc, argv));
}
