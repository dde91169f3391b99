/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `simulator --seeds N`: no seed has a violation, and each planted bug is caught by one. */
#ifndef TESTS_SIM_SEEDS_H
#define TESTS_SIM_SEEDS_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct sim_mutant {
	int number; /* 0 ends a list */
	const char *what;
};

struct sim_subject {
	const char *name;
	const char *(*run)(unsigned long seed); /* the violation, or NULL */
	void (*counts_print)(void);
	int *planted;
	const struct sim_mutant *mutants;
	unsigned long mutant_seeds;
};

static inline unsigned long sim_seeds_read(int argc, char **argv)
{
	const unsigned long seeds = argc == 3 ? strtoul(argv[2], NULL, 10) : 0;

	if (seeds && strcmp(argv[1], "--seeds") == 0)
		return seeds;
	fprintf(stderr, "usage: simulator --seeds N\n");
	exit(2);
}

/* The first seed with a violation, or 0. */
static inline unsigned long sim_search(const struct sim_subject *s, unsigned long seeds,
				       const char **ret_violation)
{
	for (unsigned long seed = 1; seed <= seeds; seed++)
		if ((*ret_violation = s->run(seed)))
			return seed;
	return 0;
}

/* Returns the exit status. */
static inline int sim_judge(const struct sim_subject *s, unsigned long seeds)
{
	const char *violation = NULL;
	unsigned long seed = sim_search(s, seeds, &violation);
	int status = 0;

	if (seed) {
		printf("%s: seed %lu: %s\n", s->name, seed, violation);
		return 1;
	}
	printf("%s: %lu seeds, 0 violations; ", s->name, seeds);
	s->counts_print();
	for (const struct sim_mutant *m = s->mutants; (*s->planted = m->number); m++) {
		seed = sim_search(s, s->mutant_seeds, &violation);
		if (seed)
			printf("%s mutant %d caught by seed %lu: %s: %s\n", s->name, m->number,
			       seed, m->what, violation);
		else
			printf("%s mutant %d NOT caught: %s\n", s->name, m->number, m->what);
		status |= !seed;
	}
	return status;
}

#endif
