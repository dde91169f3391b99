/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The simulator of an instant restore's disk, and its planted bugs. */
#include "tests/sim/refill/world.h"
#include "tests/sim/seeds.h"

#define SEEDS	     2000u
#define MUTANT_SEEDS 20000u

int core_mutant;

static const struct sim_mutant mutants[] = {
	{ 800, "a block is stored although it is present" },
	{ 801, "a store begins beside a discard" },
	{ 802, "a discard begins beside a store" },
	{ 803, "waiting requests continue without a lease" },
	{ 804, "the copy continues while the VM passes to another vmm" },
	{ 805, "a new worker is not asked for the awaited blocks" },
	{ 808, "a new worker's data enters the buffer of a store in flight" },
	{ 809, "a request waits only for its first block" },
	{ 0 },
};

static void counts_print(void)
{
	printf("%lu requests, %lu stores, %lu connections, %lu crashes\n", refill_counts.requests,
	       refill_counts.stores, refill_counts.connections, refill_counts.crashes);
}

int main(int argc, char **argv)
{
	const struct sim_subject subject = { "refill",	   refill_world_run, counts_print,
					     &core_mutant, mutants,	     MUTANT_SEEDS };

	return sim_judge(&subject, argc > 1 ? sim_seeds_read(argc, argv) : SEEDS);
}
