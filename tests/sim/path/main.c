/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * path-simulator [--seeds N] [--seed N] [--mutants]: the shipped scsi3pr_path_fence() and
 * scsi3pr_fence() on a model of a LUN.
 *
 * Node A has three paths and writes numbers, one after the other, to one block.  A path dies at any
 * moment: a write by it that got no answer is late.  It may be in the network still (the target has
 * yet to look whether its nexus is registered) or under way in the target (nothing but a reset ends
 * it), and it lands at any moment.  A sends it again by another path when scsi3pr_path_fence()
 * allows it.  Nodes B and C fence A at any moment.  Whatever one of them does, another may do
 * something between two of its commands, and any command may stay without an answer, carried out or
 * not.
 *
 * A dead path may come back when nothing of it is in the network any more; A admits it beside all else that it does.
 *
 * Half of the targets register each path separately; the others register an initiator port on all target ports
 * (ALL_TG_PT), where A's paths 0 and 1 share a port.  In half of the runs ports change their ALUA state at any moment,
 * and a reset through a port that was never active ends nothing.  B has two paths.
 *
 * In an eighth of the runs A's paths differ only in their iSCSI session, on a target that checks access as LIO does or as
 * SCST does.  A gives a path up only if scsi3pr_path_trial() has passed on the empty LUN.
 *
 * Wrong is a write that lands over a newer one, one that lands after A was fenced, and a conflict
 * where nobody fences.
 */
#include "tests/contract/pr_model.h"

#include "common/cl_types.h"
#include "scsi3pr/array.h"
#include "scsi3pr/mutant.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATHS = 3, B = PATHS, B2, C, NEXUSES, LATE = 16, ADMITTER = 1, STEPS = 60 };

#define KEY_A 0xc500000100000001ull
#define KEY_B 0xc500000200000001ull
#define KEY_C 0xc500000300000001ull

#ifdef HF_MUTANTS
int scsi3pr_mutant;
static const char *const mutants[] = {
	"what got no answer is sent again without the proof",
	"a fence of another node takes only one of the keys",
	"a key that is absent is proof that its commands have ended",
	"a fence leaves the trial key",
	"a path is admitted without a look for the node's key",
	"the registrations are not counted after the change of keys",
	"the ALL_TG_PT flag is ignored",
	"a fence goes through a standby path",
	"a fence that changes paths leaves out the reset",
	"a path that may share the data path's registration is admitted",
	"a second path is admitted while the first admission is unverified",
	"sessions to one target port fail over without a trial",
	"the trial accepts a registered path that cannot read",
	"the trial believes the registrations, and not the reads",
};
#endif

static struct {
	uint64_t random;
	struct model_lun lun;
	struct pr_model_array array;
	struct scsi3pr_admission admission;
	bool no_failover;
	bool passive;	 /* B's first port belongs to a controller that is always in standby */
	struct scsi3pr_dev dev[NEXUSES], model[NEXUSES];
	struct scsi3pr_dev admitter[PATHS]; /* each thread of clusterd opens a path for itself */
	struct pr_model_nexus nexus[NEXUSES];
	bool dead[PATHS], busy[NEXUSES];
	struct {
		bool there, accepted;
		unsigned nexus, number;
	} late[LATE];
	unsigned used;	 /* the path of A's data */
	unsigned number; /* of the write that is not acknowledged yet */
	unsigned block;	 /* what the LUN holds */
	bool held;	 /* ... is being changed */
	bool out;	 /* A has seen a conflict, and stops */
	bool attacked;	 /* B or C has begun to fence A */
	bool fenced;	 /* one of them has proof */
	void (*directed)(void); /* runs between commands in place of random steps */
	const char *wrong;
} w;

static struct scsi3pr_full_status status;
static unsigned long long done[9];
static const char *const kinds[] = { "writes", "paths given up", "fences",
				     "late writes that landed", "paths admitted",
				     "paths given up with ALL_TG_PT", "standby paths admitted",
				     "sessions given up", "trials failed" };

static unsigned dice(unsigned n)
{
	w.random ^= w.random << 13;
	w.random ^= w.random >> 7;
	w.random ^= w.random << 17;
	return (unsigned)((w.random >> 11) % n);
}

static void land(unsigned number)
{
	if (w.fenced)
		w.wrong = "a write landed after the fence";
	else if (number < w.number && w.block > number)
		w.wrong = "a late write landed over a newer one";
	w.block = number;
}

/* One step further for one late write. */
static void late_step(void)
{
	unsigned i = dice(LATE);

	if (!w.late[i].there)
		return;
	if (!w.late[i].accepted) {
		w.late[i].accepted = pr_model_may_write(&w.nexus[w.late[i].nexus]);
		w.late[i].there = w.late[i].accepted;
		return;
	}
	w.late[i].there = false;
	done[3]++;
	land(w.late[i].number);
}

static bool is_active(unsigned nexus)
{
	return w.array.state[nexus] <= PR_MODEL_NON_OPTIMIZED;
}

static void state_change(void)
{
	static const uint8_t states[] = { PR_MODEL_OPTIMIZED,	PR_MODEL_OPTIMIZED,	PR_MODEL_NON_OPTIMIZED,
					  PR_MODEL_STANDBY,	PR_MODEL_STANDBY,	PR_MODEL_TRANSITIONING,
					  PR_MODEL_UNAVAILABLE, PR_MODEL_OFFLINE };
	unsigned nexus = dice(NEXUSES);

	if (nexus != B || !w.passive)
		w.array.state[nexus] = states[dice(CL_ARRAY_LEN(states))];
}

static void write_send(void)
{
	if (w.out || w.dead[w.used])
		return;
	if (!is_active(w.used)) { /* refused: the kernel fails the path */
		w.dead[w.used] = true;
		return;
	}
	if (dice(4) == 0) { /* the path dies with it */
		unsigned i = dice(LATE);

		w.dead[w.used] = true;
		if (!w.late[i].there) {
			w.late[i].there = true;
			w.late[i].accepted = false;
			w.late[i].nexus = w.used;
			w.late[i].number = w.number;
		}
		return;
	}
	if (!pr_model_may_write(&w.nexus[w.used])) {
		w.out = true;
		if (!w.attacked)
			w.wrong = "a conflict, and nobody fenced the node";
		return;
	}
	land(w.number++);
	done[0]++;
}

static void path_give_up(void)
{
	struct scsi3pr_dev *others[PATHS];
	struct scsi3pr_fence fence;
	unsigned number[PATHS], n = 0;
	int path;

	for (unsigned i = 0; i < PATHS; i++)
		if (i != w.used && !w.dead[i] && model_lun_may_write(&w.lun, i)) {
			number[n] = i;
			others[n++] = &w.dev[i];
		}
	if (w.out || !w.dead[w.used] || !n || w.no_failover)
		return;
	w.held = true;
	path = scsi3pr_path_failover(others, n, w.dev[w.used].initiator, KEY_A, &status, &fence);
	if (path < 0)
		return;
	w.used = number[path];
	w.held = false;
	done[1]++;
	done[5] += w.array.all_tg_pt != PR_MODEL_PER_NEXUS;
	done[7] += w.array.iscsi;
}

static bool has_late(unsigned path)
{
	for (unsigned i = 0; i < LATE; i++)
		if (w.late[i].there && pr_model_shared(&w.array, w.late[i].nexus, path))
			return true;
	return false;
}

/* As clusterd does it: a conflict first, a wait for what is late, then the question whether the data goes that way or is held. */
static void path_return(unsigned path)
{
	if (path == w.used || has_late(path) || w.no_failover)
		return;
	w.dead[path] = false;
	if (w.admission.unverified[0] && !w.dead[w.used])
		scsi3pr_admission_verify(&w.admission, &w.admitter[w.used], KEY_A);
	if (!scsi3pr_admission_check(&w.admission, &w.admitter[path], KEY_A, PATHS)) {
		(void)scsi3pr_unregister(&w.admitter[path], scsi3pr_trial_key(KEY_A));
	} else if (!has_late(path) && path != w.used && !w.held && scsi3pr_admission_run(&w.admission, &w.admitter[path], KEY_A) == 0) {
		done[4]++;
		done[6] += w.array.state[path] == PR_MODEL_STANDBY;
	}
}

static void fence(unsigned nexus, uint64_t key)
{
	struct scsi3pr_dev *paths[] = { &w.dev[nexus], &w.dev[B2] };
	struct scsi3pr_fence result;

	w.attacked = true;
	(void)scsi3pr_fence_any(paths, nexus == B ? 2 : 1, key, KEY_A, &result);
	if (result.proof != SCSI3PR_FENCED)
		return;
	w.fenced = true;
	done[2]++;
}

/* One at a time of each node; what it does is cut into commands by sim_execute(). */
static void step(void)
{
	unsigned what = dice(16);
	unsigned who = what == 0 ? B : what == 1 ? C : what == 9 || what == 10 ? ADMITTER : 0;

	if (what > 10) {
		if (w.array.alua && dice(12) == 0)
			state_change();
		late_step();
		return;
	}
	if (w.busy[who])
		return;
	w.busy[who] = true;
	if (who == ADMITTER)
		path_return(dice(PATHS));
	else if (who && dice(6) == 0)
		fence(who, who == B ? KEY_B : KEY_C);
	else if (!who && what < 5)
		path_give_up();
	else if (!who)
		write_send();
	w.busy[who] = false;
}

static void between(void)
{
	if (w.directed)
		w.directed();
	else
		while (dice(3) == 0)
			step();
}

/* C fails after the first command of its fence. */
static void fence_cut_short(void)
{
	uint32_t aborted;

	if (w.attacked || !model_lun_may_write(&w.lun, 2) || dice(3))
		return;
	w.attacked = true;
	(void)model_lun_preempt(&w.lun, C, KEY_C, KEY_A, 8, true, &aborted);
}

static void fence_then_write(void)
{
	if (w.busy[B] || dice(w.fenced ? 3 : 10))
		return;
	w.busy[B] = true;
	if (w.fenced)
		write_send();
	else
		fence(B, KEY_B);
	w.busy[B] = false;
}

/* Two admissions in a row, each racing with a fence: too rare for random steps. */
static void admissions_race(void)
{
	model_lun_register(&w.lun, 2, 0, 0, true, true);
	w.directed = fence_cut_short;
	path_return(2);
	w.directed = fence_then_write;
	path_return(1);
	w.directed = NULL;
}

static void nothing(void)
{
}

/* `volume add` on A, with two or three paths; then all nodes attach. */
static void twins_try(const uint64_t *keys)
{
	struct scsi3pr_dev *const paths[PATHS] = { &w.dev[0], &w.dev[1], &w.dev[2] };
	const unsigned n = 2 + dice(2);
	char text[SCSI3PR_TEXT_MAX];
	enum scsi3pr_trial trial;

	w.array = (struct pr_model_array){ .iscsi = true, .initiator = { 1, 1, 1 }, .port = { 1, 1, 1 } };
	w.array.twins_share_mark = dice(2);
	w.array.port[0] += dice(2);
	w.passive = false;
	w.directed = nothing;
	model_lun_init(&w.lun);
	for (unsigned i = 0; i < n; i++)
		model_lun_register(&w.lun, i, 0, KEY_A, true, true);
	model_lun_reserve(&w.lun, 0, KEY_A, 8);
	(void)scsi3pr_path_trial(paths, n, KEY_A, &status, &trial, text);
	done[8] += trial == SCSI3PR_TRIAL_TWINS_FAILED;
	model_lun_init(&w.lun);
	memset(w.array.unmarked, 0, sizeof(w.array.unmarked));
	for (unsigned i = 0; i < NEXUSES; i++)
		model_lun_register(&w.lun, i, 0, keys[i], true, true);
	model_lun_reserve(&w.lun, B, KEY_B, 8);
	w.no_failover = !scsi3pr_failover_is_possible(scsi3pr_failover_read(paths, PATHS, KEY_A, trial, &status));
	w.directed = NULL;
}

static void sim_execute(void *ctx, struct scsi3pr_command *c)
{
	unsigned nexus = (unsigned)((struct pr_model_nexus *)ctx - w.nexus);

	between();
	w.nexus[nexus].lose_at = dice(40) == 0;
	w.nexus[nexus].lose_reply = dice(2);
	w.model[nexus].transport->execute(ctx, c);
	w.nexus[nexus].lose_at = 0;
	between();
}

static int sim_reset(void *ctx, unsigned timeout_ms)
{
	unsigned nexus = (unsigned)((struct pr_model_nexus *)ctx - w.nexus);

	between();
	if (dice(10) == 0)
		return dice(2) ? -ETIMEDOUT : -EAGAIN;
	if (nexus == B && w.passive)
		return 0;
	if (!is_active(nexus))
		return -EOPNOTSUPP;
	for (unsigned i = 0; i < LATE; i++)
		w.late[i].there = w.late[i].there && !w.late[i].accepted;
	return w.model[nexus].transport->reset(ctx, timeout_ms);
}

static void sim_pause(void *ctx, unsigned ms)
{
}

static void sim_close(void *ctx)
{
}

static const char *run(uint64_t seed)
{
	static const struct scsi3pr_transport transport = { sim_execute, sim_pause, sim_reset,
							    sim_close };
	static const char *const names[PATHS] = { "sda", "sdb", "sdc" };
	static const uint64_t keys[NEXUSES] = { KEY_A, KEY_A, KEY_A, KEY_B, KEY_B, KEY_C };

	memset(&w, 0, sizeof(w));
	w.random = seed * 0x9e3779b97f4a7c15ull + 1;
	w.number = 1;
	model_lun_init(&w.lun);
	w.array.all_tg_pt = dice(2) ? PR_MODEL_PER_NEXUS : dice(2) ? PR_MODEL_ALL_TG_PT_FLAGGED : PR_MODEL_ALL_TG_PT_LISTED;
	w.array.initiator[0] = w.array.initiator[1] = 1;
	w.array.alua = dice(2);
	w.passive = w.array.alua && dice(2);
	w.array.state[B] = w.passive ? PR_MODEL_STANDBY : PR_MODEL_OPTIMIZED;
	for (unsigned i = 0; i < NEXUSES; i++) {
		w.nexus[i] = (struct pr_model_nexus){ .lun = &w.lun, .nexus = i, .array = &w.array };
		pr_model_open(&w.model[i], &w.nexus[i], "model");
		scsi3pr_dev_init(&w.dev[i], &transport, &w.nexus[i], "path", 1000);
		if (i < PATHS)
			scsi3pr_dev_init(&w.admitter[i], &transport, &w.nexus[i], names[i], 1000);
		w.dev[i].initiator = w.model[i].initiator;
		model_lun_register(&w.lun, i, 0, keys[i], true, true);
	}
	model_lun_reserve(&w.lun, B, KEY_B, 8);
	if (seed % 4 == 3)
		admissions_race();
	if (seed % 8 == 5)
		twins_try(keys);
	for (unsigned i = 0; i < STEPS && !w.wrong; i++)
		step();
	while (!w.wrong && dice(100))
		late_step();
	return w.wrong;
}

static int seeds_run(uint64_t seeds)
{
	uint64_t bad = 0;

	for (uint64_t seed = 1; seed <= seeds; seed++)
		if (run(seed) && ++bad <= 5)
			printf("seed %llu: %s\n", (unsigned long long)seed, w.wrong);
	printf("paths: %llu seeds, %llu violations;", (unsigned long long)seeds,
	       (unsigned long long)bad);
	for (unsigned i = 0; i < CL_ARRAY_LEN(done); i++) {
		printf(" %llu %s%s", done[i], kinds[i], i + 1 < CL_ARRAY_LEN(done) ? "," : "\n");
		bad += !done[i] && seeds >= 100;
	}
	return bad != 0;
}

#ifdef HF_MUTANTS
static int mutants_run(uint64_t seeds)
{
	int missed = 0;

	for (unsigned i = 0; i < CL_ARRAY_LEN(mutants); i++) {
		uint64_t seed = 1;

		scsi3pr_mutant = (int)i + 1;
		while (seed <= seeds && !run(seed))
			seed++;
		printf("path mutant %u %s by seed %llu: %s%s%s\n", i + 1,
		       seed <= seeds ? "caught" : "NOT CAUGHT", (unsigned long long)seed,
		       mutants[i], w.wrong ? ": " : "", w.wrong ? w.wrong : "");
		missed += seed > seeds;
	}
	return missed != 0;
}
#endif

int main(int argc, char **argv)
{
	uint64_t seeds = 2000, seed = 0;
	bool bugs = false;

	for (int i = 1; i < argc; i++) {
		if (!strcmp(argv[i], "--seeds") && i + 1 < argc) {
			seeds = strtoull(argv[++i], NULL, 10);
		} else if (!strcmp(argv[i], "--seed") && i + 1 < argc) {
			seed = strtoull(argv[++i], NULL, 10);
		} else if (!strcmp(argv[i], "--mutants")) {
			bugs = true;
		} else {
			fprintf(stderr,
				"usage: path-simulator [--seeds N] [--seed N] [--mutants]\n");
			return 2;
		}
	}
#ifdef HF_MUTANTS
	if (bugs)
		return mutants_run(seeds);
#endif
	if (bugs) {
		fprintf(stderr, "no bugs are planted here: simulator-mutants has them\n");
		return 2;
	}
	if (!seed)
		return seeds_run(seeds);
	printf("seed %llu: %s\n", (unsigned long long)seed, run(seed) ? w.wrong : "no violation");
	return w.wrong != NULL;
}
