/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The simulator of the mount's leases and windows, and its planted bugs. */
#include "csv/owner/mutant.h"
#include "tests/sim/mount/sim.h"
#include "tests/sim/seeds.h"

#define MUTANT_SEEDS	    5000u
#define FIRST_WINDOW_MUTANT 75

int csv_mutant;

/* From 86 on they are in the model of the owner and the clients. */
static const struct sim_mutant mutants[] = {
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
	{ 0 },
};

static struct mount_counts n;

static const char *run(unsigned long seed)
{
	const char *violation = csv_mutant < FIRST_WINDOW_MUTANT ? names_run(seed, &n) : NULL;

	if (violation || (csv_mutant && csv_mutant < FIRST_WINDOW_MUTANT))
		return violation;
	return windows_run(seed, &n);
}

static void counts_print(void)
{
	printf("%llu cache hits, %llu changes, %llu ignored recalls, %llu commits, %llu reads, "
	       "%llu crashes\n",
	       n.hits, n.changes, n.ignored, n.commits, n.reads, n.crashes);
}

int main(int argc, char **argv)
{
	const struct sim_subject subject = { "mount",	  run,	   counts_print,
					     &csv_mutant, mutants, MUTANT_SEEDS };

	return sim_judge(&subject, sim_seeds_read(argc, argv));
}
