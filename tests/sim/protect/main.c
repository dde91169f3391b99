/* SPDX-License-Identifier: GPL-2.0-or-later */
/* simulator [--seeds N]: replication between two sites, and its planted bugs. */
#include <stdio.h>

#include "tests/sim/protect/simulator.h"
#include "tests/sim/protect/volume.h"

int core_mutant;
unsigned long points_checked, failovers;

static bool fails(const char *(*run)(void), unsigned seeds)
{
	for (unsigned seed = 1; seed <= seeds; seed++) {
		const char *wrong;

		sim_random = seed * 2654435761u;
		wrong = run();
		if (wrong)
			return printf("seed %u: %s\n", seed, wrong);
	}
	return false;
}

static int uncaught(const char *(*run)(void), int first, int last)
{
	int count = 0;

	for (core_mutant = first; core_mutant <= last; core_mutant++) {
		printf("planted bug %d: ", core_mutant);
		if (!fails(run, 100))
			count += puts("NOT CAUGHT") > 0;
	}
	return count;
}

int main(int argc, char **argv)
{
	const bool brief = getenv("FEWER"); /* the sanitizers' run; the plain one plants the bugs */
	const unsigned seeds = argc == 3 ? (unsigned)strtoul(argv[2], NULL, 10) : brief ? 4 : 30;

	if (fails(data_run, seeds) + fails(sites_run, seeds) + fails(history_run, seeds / 4 + 1) +
	    fails(growth_run, 1))
		return 1;
	printf("replica: %u seeds, %lu points, %lu failovers\n", seeds, points_checked, failovers);
	return !brief &&
	       uncaught(data_run, 641, 659) + uncaught(sites_run, 660, 665) +
			       uncaught(data_run, 666, 669) + uncaught(sites_run, 670, 672) +
			       uncaught(history_run, 673, 677) + uncaught(growth_run, 678, 678) +
			       uncaught(data_run, 679, 680) !=
		       0;
}
