/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * simulator                  every power cut, a sample of the stalls, and the planted bugs
 * simulator --seeds N        every case, and N seeded interleavings
 * simulator SCENARIO CASE    one case; TRACE=1 prints its writes
 */
#include "tests/sim/repository/simulator.h"

#define VARIANTS 12u

int core_mutant;
static uint64_t variant; /* gives a case other object names, and so another order of requests */

static const struct scenario {
	const char *name;
	bool (*run)(unsigned n);
	unsigned step; /* between the cases of a short run */
} scenarios[] = {
	{ "backup_cut", backup_cut, 1 },
	{ "prune_cut", prune_cut, 1 },
	{ "copy_cut", copy_cut, 1 },
	{ "copy_locked", copy_locked, 1 },
	{ "writer_frozen", writer_frozen, 3 },
	{ "writer_slow", writer_slow, 5 },
	{ "pruner_frozen", pruner_frozen, 17 },
	{ "restic_frozen", restic_frozen, 7 },
	{ "reader_slow", reader_slow, 5 },
	{ "file_damaged", file_damaged, 1 },
	{ "index_lost", index_lost, 1 },
	{ "index_played_back", index_played_back, 1 },
	{ "snapshot_unreadable", snapshot_unreadable, 1 },
	{ "duplicate_damaged", duplicate_damaged, 5 },
	{ "ranges_named", ranges_named, 1 },
	{ "verification_interrupted", verification_interrupted, 1 },
	{ "target_full", target_full, 1 },
	{ "object_lock", object_lock, 1 },
	{ "swarm", swarm, 1 },
};

static const struct bug {
	int number;
	const char *what;
	bool (*run)(unsigned n);
	unsigned first; /* where the search begins, to save time */
} bugs[] = {
	{ 770, "a note is removed before its packs", pruner_frozen, 189 },
	{ 771, "locks age by the node's clock", writer_slow, 11 },
	{ 772, "a refresh revives a removed lock", writer_frozen, 28 },
	{ 773, "a backup relies on retired packs", pruner_frozen, 126 },
	{ 774, "restic's stale lock is removed", restic_frozen, 6 },
	{ 775, "a stale lock is ignored but stays", writer_frozen, 27 },
	{ 776, "a backup ignores restic's exclusive lock", restic_frozen, 6 },
	{ 777, "no check of the lock after the snapshot", writer_frozen, 28 },
	{ 778, "new objects keep their first retention", object_lock, 0 },
	{ 779, "old objects are not extended", object_lock, 0 },
	{ 780, "a tree's second copy counts as unused", backup_cut, 0 },
	{ 781, "an index file is removed before its successor exists", prune_cut, 6 },
	{ 782, "a pack is deleted before its retained index", object_lock, 0 },
	{ 783, "packs of a lost index count as unused", index_lost, 0 },
	{ 784, "a duplicate is trusted unread", duplicate_damaged, 0 },
	{ 785, "an unreadable snapshot is skipped", snapshot_unreadable, 0 },
	{ 786, "a restore's tree is not kept", reader_slow, 9 },
	{ 787, "snapshots are not read again after the wait", writer_slow, 11 },
	{ 788, "a prune does not outlast the writers", writer_slow, 27 },
	{ 789, "damage is not recorded", file_damaged, 12 },
};

/* Returns the case at which the run has ended. */
static unsigned cases_run(bool (*run)(unsigned n), unsigned n, unsigned last, unsigned step)
{
	for (;; n += step) {
		world_reset();
		random_state = variant << 56 | (uint64_t)n << 32;
		if (!run(n) || wrong || n >= last)
			return n;
	}
}

static bool is_caught(const struct bug *bug)
{
	unsigned n = 0;

	core_mutant = bug->number;
	wrong = NULL;
	for (variant = 0; !wrong && variant < VARIANTS; variant++)
		n = cases_run(bug->run, bug->first, bug->first + 8, 1);
	for (variant = 0; !wrong && variant < VARIANTS; variant++)
		n = cases_run(bug->run, 0, UINT32_MAX, 1);
	printf("planted bug %d (%s): case %u: %s\n", bug->number, bug->what, n,
	       wrong ? wrong : "NOT CAUGHT");
	return wrong;
}

int main(int argc, char **argv)
{
	const bool all = argc == 3 && !strcmp(argv[1], "--seeds"), one = argc == 3 && !all;
	const bool brief = getenv("FEWER"); /* the sanitizers' run; the plain one plants the bugs */
	const unsigned number = argc == 3 ? (unsigned)strtoul(argv[2], NULL, 10) : 8;
	int failures = 0;

	setlinebuf(stdout);
	for (const struct scenario *s = scenarios; s < scenarios + CL_ARRAY_LEN(scenarios); s++) {
		unsigned n;

		if (one && strcmp(argv[1], s->name) != 0)
			continue;
		n = cases_run(s->run, one ? number : 0,
			      one || s->run == swarm ? number : UINT32_MAX,
			      all ? 1 : s->step * (brief ? 7 : 1));
		printf("%s %u: %s\n", s->name, n, wrong ? wrong : "ok");
		failures += wrong != NULL;
	}
	for (size_t i = 0; !one && !brief && i < CL_ARRAY_LEN(bugs); i++)
		failures += !is_caught(&bugs[i]);
	world_reset();
	return failures != 0;
}
