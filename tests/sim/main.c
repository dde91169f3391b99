/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * simulator [--seeds N] [--first N] [--seed S] [--trace] [--nodes N] [--fault-ms MS] [--jobs N] [--level N]
 *           [--print] [--shrink FILE] [--snapshot FILE] [--scenario FILE...] [--mutants [FILE...]] [--mutant N] [--calm]
 *
 * Runs N seeds, on --jobs processes, and prints the rate; ends with 1 at the first violation, naming the seed,
 * which replays it.  --print shows a seed's plan, --shrink writes a shorter one that fails
 * alike to a scenario file.  --scenario runs such files.  --mutants [FILE...]: planted bugs, each until a
 * seed catches it, or else the scenario that names it.  --level keeps every cluster at a released functional level.
 */
#include "tests/sim/level.h"
#include "tests/sim/sim.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define FAILED_MAX 8u /* so many are shown of each process, then it stops */
#define TWIN_EVERY 64u

struct tally {
	uint64_t seeds, entries, steps, needless;
	double simulated, longest;
	uint64_t short_runs; /* less than 60 simulated seconds */
	uint64_t failed;     /* seeds */
};

/* Clocks that people set decide nothing: the same run without their steps decides alike, to the letter. */
static bool twin(uint64_t seed)
{
	uint64_t decisions = sim.decisions, needless = sim.needless;
	uint32_t i;
	bool ok;

	plan_make(&sim.plan, seed, sim.opt.nodes, sim.opt.fault_ms);
	for (i = 0; i < sim.plan.count; i++)
		if (sim.plan.steps[i].act == PLAN_WALL)
			sim.plan.steps[i].value = 0;
	ok = sim_run();
	sim.needless = needless;
	if (ok && decisions != sim.decisions)
		sim_fail("M11: other decisions when nobody sets a wall clock");
	return !sim.failed;
}

static void seeds_of(struct tally *t, uint64_t first, uint64_t end, unsigned every)
{
	uint64_t seed;

	for (seed = first; seed < end && t->failed < FAILED_MAX; seed += every) {
		if (!sim_run_seed(seed) || (seed % TWIN_EVERY == 0 && !twin(seed))) {
			printf("seed %llu: %s\n  replay: simulator --seed %llu --trace\n",
			       (unsigned long long)seed, sim.why, (unsigned long long)seed);
			fflush(stdout);
			t->failed++;
		}
		t->seeds++;
		t->simulated += (double)sim.now / 1000;
		t->steps += sim.steps_done;
		t->short_runs += sim.now < 60000;
		if ((double)sim.now / 1000 > t->longest)
			t->longest = (double)sim.now / 1000;
	}
	t->entries = sim.entries;
	t->needless = sim.needless;
}

static int seeds_run(uint64_t first, uint64_t count, unsigned jobs)
{
	struct tally all = { 0 }, one;
	double start = sim_clock_s(), spent;
	int pipes[2];
	unsigned i;

	if (pipe(pipes))
		return 99;
	for (i = 0; i < jobs; i++) {
		pid_t pid = jobs > 1 ? fork() : 0;

		if (pid < 0)
			return 99;
		if (pid)
			continue;
		memset(&one, 0, sizeof(one));
		seeds_of(&one, first + i, first + count, jobs);
		if (write(pipes[1], &one, sizeof(one)) != (ssize_t)sizeof(one))
			_exit(99);
		if (jobs > 1)
			_exit(0);
	}
	for (i = 0; i < jobs; i++) {
		if (read(pipes[0], &one, sizeof(one)) != (ssize_t)sizeof(one))
			return 99; /* one died */
		all.seeds += one.seeds;
		all.entries += one.entries;
		all.steps += one.steps;
		all.needless += one.needless;
		all.simulated += one.simulated;
		all.short_runs += one.short_runs;
		if (one.longest > all.longest)
			all.longest = one.longest;
		all.failed += one.failed;
	}
	while (jobs > 1 && wait(NULL) > 0)
		;
	spent = sim_clock_s() - start;
	printf("%llu seeds, %llu violations, %.0f s: %.0f seeds/s on %u processes; each %.0f simulated seconds"
	       " (%llu below 60, longest %.0f), %.0f x real time; %llu faults and commands, %.0f entries/s;"
	       " %llu needless restarts\n",
	       (unsigned long long)all.seeds, (unsigned long long)all.failed, spent,
	       (double)all.seeds / spent, jobs,
	       all.simulated / (double)all.seeds, (unsigned long long)all.short_runs, all.longest,
	       all.simulated / spent, (unsigned long long)all.steps, (double)all.entries / spent,
	       (unsigned long long)all.needless);
	return all.failed ? 1 : 0;
}

static int usage(void)
{
	fprintf(stderr, "usage: simulator [--seeds N] [--first N] [--seed S] [--trace] [--nodes N]"
			" [--fault-ms MS] [--jobs N] [--level N]\n                 [--print] [--shrink FILE] [--snapshot FILE]"
			" [--scenario FILE...] [--mutants [FILE...]] [--mutant N] [--calm]\n");
	return 2;
}

/* The state at the end of a seed, for core_levels_test. */
static int snapshot_write(uint64_t seed, const char *path)
{
	struct replica *r = sim.replicas[1];
	long len = sim_run_seed(seed) ? core_snapshot_encode(&r->st, r->snapshot, sizeof(r->snapshot)) : -1;
	FILE *file = len > 0 ? fopen(path, "we") : NULL;

	if (file && fwrite(r->snapshot, (size_t)len, 1, file) == 1 && fclose(file) == 0)
		return 0;
	fprintf(stderr, "sim: %s: no snapshot was written\n", path);
	return 1;
}

int main(int argc, char **argv)
{
	static const struct option options[] = {
		{ "seeds", required_argument, NULL, 'n' },    { "first", required_argument, NULL, 'F' },
		{ "seed", required_argument, NULL, 's' },     { "trace", no_argument, NULL, 't' },
		{ "nodes", required_argument, NULL, 'N' },    { "fault-ms", required_argument, NULL, 'f' },
		{ "jobs", required_argument, NULL, 'j' },     { "print", no_argument, NULL, 'p' },
		{ "shrink", required_argument, NULL, 'S' },   { "scenario", no_argument, NULL, 'c' },
		{ "mutants", no_argument, NULL, 'M' },	      { "mutant", required_argument, NULL, 'm' },
		{ "calm", no_argument, NULL, 'C' },	      { "snapshot", required_argument, NULL, 'w' },
		{ "level", required_argument, NULL, 'l' },    { NULL, 0, NULL, 0 },
	};
	uint64_t seeds = 2000, first = 1;
	bool mutants = false, print = false, scenario = false;
	const char *shrink = NULL, *snapshot = NULL;
	unsigned jobs = 1;
	int c, mutant = 0, rc = 0;

	if (sim_init())
		return 99;
	while ((c = getopt_long(argc, argv, "", options, NULL)) != -1) {
		switch (c) {
		case 'n':
			seeds = strtoull(optarg, NULL, 10);
			break;
		case 'F':
			first = strtoull(optarg, NULL, 10);
			break;
		case 's':
			first = strtoull(optarg, NULL, 10);
			seeds = 1;
			break;
		case 't':
			sim.opt.trace = true;
			break;
		case 'N':
			sim.opt.nodes = (uint32_t)strtoul(optarg, NULL, 10);
			if (sim.opt.nodes < 1 || sim.opt.nodes > SIM_NODES)
				return usage();
			break;
		case 'f':
			sim.opt.fault_ms = (uint32_t)strtoul(optarg, NULL, 10);
			break;
		case 'l':
			sim.opt.level = (uint8_t)strtoul(optarg, NULL, 10);
			if (!sim_level_is_released(sim.opt.level))
				return usage();
			break;
		case 'j':
			jobs = (unsigned)strtoul(optarg, NULL, 10);
			if (jobs < 1 || jobs > 64)
				return usage();
			break;
		case 'p':
			print = true;
			break;
		case 'S':
			shrink = optarg;
			break;
		case 'w':
			snapshot = optarg;
			break;
		case 'c':
			scenario = true;
			break;
		case 'C':
			return sim_calm();
		case 'M':
			mutants = true;
			break;
		case 'm':
			mutant = atoi(optarg);
			break;
		default:
			return usage();
		}
	}
	if (scenario) {
		for (; optind < argc; optind++)
			rc |= sim_scenario(argv[optind]);
		return rc;
	}
	if (mutants)
		return sim_mutants_run(mutant, seeds, argv + optind, argc - optind);
	if (optind < argc)
		return usage();
#ifdef HF_MUTANTS
	core_mutant = mutant;
#else
	if (mutant)
		return sim_mutants_run(mutant, 0, NULL, 0);
#endif
	if (print) {
		plan_make(&sim.plan, first, sim.opt.nodes, sim.opt.fault_ms);
		plan_print(&sim.plan, stdout);
		return 0;
	}
	if (snapshot)
		return snapshot_write(first, snapshot);
	if (shrink)
		return sim_shrink(first, shrink);
	return seeds_run(first, seeds, jobs);
}
