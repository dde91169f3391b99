/* SPDX-License-Identifier: GPL-2.0-or-later */
/* simulator [--seeds N]: replication between two sites, and its planted bugs. */
#include <stdio.h>

#include "tests/sim/protect/simulator.h"
#include "tests/sim/protect/volume.h"

int core_mutant;
unsigned long points_checked, failovers;
const char *wrong;

void expect(bool condition, const char *otherwise)
{
	if (!condition && !wrong)
		wrong = otherwise;
}

static bool fails(void (*run)(void), unsigned seeds)
{
	for (unsigned seed = 1; seed <= seeds; seed++) {
		sim_random = seed * 2654435761u;
		wrong = NULL;
		run();
		if (wrong)
			return printf("seed %u: %s\n", seed, wrong);
	}
	return false;
}

static int uncaught(void (*run)(void), int first, int last)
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
	static const struct {
		void (*run)(void);
		int first, last;
	} bugs[] = { { data_run, 641, 659 },	{ sites_run, 660, 665 },
		     { data_run, 666, 669 },	{ sites_run, 670, 672 },
		     { history_run, 673, 677 }, { growth_run, 678, 678 },
		     { data_run, 679, 680 },	{ history_run, 681, 681 },
		     { cd_run, 682, 684 },	{ arrival_run, 740, 746 },
		     { data_run, 747, 748 },	{ recurring_run, 810, 814 },
		     { data_run, 795, 795 },	{ chunks_run, 790, 794 },
		     { exports_run, 815, 817 }, { drill_run, 1400, 1408 } };
	const bool brief = getenv("FEWER"); /* the sanitizers' run; the plain one plants the bugs */
	const unsigned seeds = argc == 3 ? (unsigned)strtoul(argv[2], NULL, 10) : brief ? 4 : 30;
	int missed = 0;

	if (fails(data_run, seeds) + fails(sites_run, seeds) + fails(history_run, seeds / 4 + 1) +
	    fails(growth_run, 1) + fails(cd_run, seeds / 4 + 3) + fails(arrival_run, 10 * seeds) +
	    fails(settle_run, 20 * seeds) + fails(recurring_run, seeds / 4 + 1) +
	    fails(chunks_run, seeds / 2) + fails(exports_run, seeds) + fails(drill_run, 3 * seeds))
		return 1;
	printf("replica: %u seeds, %lu points, %lu failovers\n", seeds, points_checked, failovers);
	for (size_t i = 0; !brief && i < CL_ARRAY_LEN(bugs); i++)
		missed += uncaught(bugs[i].run, bugs[i].first, bugs[i].last);
	return missed != 0;
}
