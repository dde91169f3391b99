/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A power cut at each write, a stall at each request, and seeded mixtures of both. */
#include "tests/sim/repository/simulator.h"

#define REVIVED (UNUSED | 0x3002u) /* relies on chunks that a prune is about to delete */

static bool cut_run(struct actor a)
{
	history_make();
	actors_run(&a, 1);
	expect(a.rc == 0 || a.writes >= a.cut, "a failure without a fault");
	settle();
	return a.writes >= a.cut;
}

bool backup_cut(unsigned n)
{
	return cut_run((struct actor){ .run = backup, .mask = REVIVED, .cut = n + 1 });
}

bool prune_cut(unsigned n)
{
	return cut_run((struct actor){ .run = prune, .cut = n + 1 });
}

bool copy_cut(unsigned n)
{
	struct actor cut = { .run = copy, .cut = n + 1 };
	uint64_t bytes;

	must(copy, 0);
	must(backup, KEPT);
	must(backup, REVIVED);
	actors_run(&cut, 1);
	actors_run(&(struct actor){ .run = verify, .target = 1 }, 1);
	expect(!verified.faults && !json_object_size(verified.problems), "a copy is incomplete");
	must(copy, 0);
	bytes = pack_bytes(&targets[1]);
	must(copy, 0);
	expect(bytes == pack_bytes(&targets[1]), "a repeated copy has sent data");
	actors_run(&(struct actor){ .run = backups_check, .target = 1 }, 1);
	return cut.writes >= cut.cut;
}

/* A listing of a large bucket takes minutes, so its number must not follow that of the backups. */
bool copy_locked(unsigned n)
{
	targets[1].lock_ms = PR_DAY_MS;
	must(copy, 0); /* creates the destination */
	targets[1].pack_listings = targets[1].retains = 0;
	for (unsigned mask = 1; mask <= 10; mask++)
		must(backup, mask);
	must(copy, 0);
	expect(targets[1].pack_listings <= 2, "a copy lists the packs for each backup");
	expect(targets[1].retains > 10, "a copy extends no object lock");
	return false;
}

/* The first actor stalls at a request, and the others start meanwhile, a minute apart. */
static bool stall_run(struct actor *actors, size_t count, unsigned n, bool frozen)
{
	actors->stalls[0] = (struct stall){ n + 1, 25 * PR_MINUTE_MS, frozen };
	for (size_t i = 1; i < count; i++)
		actors[i].start_ms = (16 + i) * PR_MINUTE_MS;
	history_make();
	actors_run(actors, count);
	settle();
	return actors->requests > n;
}

bool writer_frozen(unsigned n)
{
	struct actor actors[] = { { .run = backup, .mask = REVIVED }, { .run = prune } };
	const bool more = stall_run(actors, CL_ARRAY_LEN(actors), n, true);

	expect(actors[1].rc == 0, "a stale lock has stopped a prune");
	return more;
}

bool writer_slow(unsigned n)
{
	struct actor actors[] = {
		{ .run = backup, .mask = REVIVED, .skew_ms = -5 * PR_HOUR_MS },
		{ .run = prune, .patience_ms = PR_HOUR_MS, .skew_ms = 5 * PR_HOUR_MS },
	};
	const bool more = stall_run(actors, CL_ARRAY_LEN(actors), n, false);

	expect(actors[0].rc == 0 && actors[1].rc == 0, "a slow backup or its prune has failed");
	return more;
}

/* A lock that cannot be read counts as a writer's, so the next prune deletes nothing. */
static int prune_held_up(struct actor *a, struct pr_repo *repo)
{
	const int rc = pr_backend_put(pr_repo_backend(repo), PR_OBJECT_LOCK,
				      pr_id_text(&(struct pr_id){ 0 }), "?", 1);

	return rc < 0 ? rc : prune(a, repo);
}

bool pruner_frozen(unsigned n)
{
	struct actor actors[] = { { .run = prune },
				  { .run = n % 2 ? prune_held_up : backups_check },
				  { .run = backup, .mask = REVIVED } };
	const bool more = stall_run(actors, CL_ARRAY_LEN(actors), n / 2, true);

	expect(actors[2].rc == 0 && !actors[2].slept_ms, "a backup has waited for a prune");
	return more;
}

bool restic_frozen(unsigned n)
{
	struct actor actors[] = { { .run = restic_prune },
				  { .run = prune },
				  { .run = backup, .mask = REVIVED } };

	return stall_run(actors, CL_ARRAY_LEN(actors), n, true);
}

bool reader_slow(unsigned n)
{
	struct actor actors[] = { { .run = restore, .mask = KEPT },
				  { .run = forget, .mask = KEPT },
				  { .run = prune } };

	return stall_run(actors, CL_ARRAY_LEN(actors), n, false);
}

static void faults_draw(struct actor *a)
{
	const unsigned requests = a->run == prune ? 160 : 50;

	a->start_ms = draw(4) * 20 * PR_MINUTE_MS + draw(1500);
	a->skew_ms = (draw(13) - 6ul) * PR_HOUR_MS;
	a->patience_ms = draw(2) * PR_HOUR_MS;
	for (size_t i = 0; i < CL_ARRAY_LEN(a->stalls); i++) {
		a->stalls[i].request = draw(requests);
		a->stalls[i].ms = draw(4) * 20 * PR_MINUTE_MS;
		a->stalls[i].frozen = draw(2);
	}
	if (a->run != restic_prune && !draw(5))
		a->cut = 1 + draw(20);
}

bool swarm(unsigned n)
{
	struct actor actors[] = {
		{ .run = backup, .mask = REVIVED },
		{ .run = backup, .mask = 1 + draw(0xfff) },
		{ .run = backup, .mask = UNUSED },
		{ .run = forget, .mask = n % 2 ? KEPT : UNUSED },
		{ .run = prune },
		{ .run = prune },
		{ .run = n % 3 ? verify : prune },
		{ .run = restic_prune },
	};

	history_make();
	for (size_t i = 0; i < CL_ARRAY_LEN(actors); i++)
		faults_draw(&actors[i]);
	actors_run(actors, CL_ARRAY_LEN(actors) - (n % 5 > 1));
	settle();
	return true;
}
