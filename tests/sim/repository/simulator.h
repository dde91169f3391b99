/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The real repository and upkeep code on a model target. Each actor is a thread, but only one runs
 * at a time, and only a request to the target or a sleep lets virtual time pass.
 */
#ifndef SIM_REPOSITORY_H
#define SIM_REPOSITORY_H

#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>

#include "protect/upkeep/lock_file.h"
#include "protect/upkeep/survey.h"
#include "protect/upkeep/upkeep.h"

#define OBJECTS_MAX 1024u
#define CHUNKS	    16u /* a backup is a subset of these, as a mask */

struct object {
	struct pr_object about;
	enum pr_object_type type;
	uint8_t *data;
	uint64_t until_ms;
	unsigned reads;
};

struct target {
	struct object objects[OBJECTS_MAX]; /* data NULL: free */
	size_t count, retains, pack_listings;
	uint64_t pack_space_bytes; /* 0: unlimited */
	uint64_t lock_ms;
	bool read_only;
};

struct stall {
	unsigned request; /* counted from 1; takes effect after the stall */
	uint64_t ms;
	bool frozen; /* no lock is refreshed meanwhile */
};

struct actor {
	int (*run)(struct actor *a, struct pr_repo *repo);
	unsigned target, mask;
	uint64_t start_ms, skew_ms, patience_ms, request_ms;
	struct stall stalls[2];
	unsigned cut; /* the power fails before this write */
	/* Results: */
	int rc;
	unsigned requests, writes;
	uint64_t slept_ms;
	/* Of the scheduler: */
	pthread_t thread;
	sem_t turn;
	uint64_t wake_ms;
	bool ended;
	struct pr_ticker *tickers;
};

/* scheduler.c */
extern uint64_t now_ms, random_state;
extern struct actor *current;
unsigned draw(unsigned limit);
void actors_run(struct actor *actors, size_t count);
/* Before each request. -ENOTCONN after a power cut. */
int request_begin(enum pr_object_type type, bool writes);

/* target.c */
extern struct target targets[2];
void targets_reset(void);
struct pr_repo *repo_open(unsigned target);
void repo_close(struct pr_repo *repo);
struct object *object_find(struct target *t, enum pr_object_type type, const char *name);
/* Of the first target. NULL: there are fewer. */
struct object *object_at(enum pr_object_type type, unsigned n);
void object_drop(struct object *object);
unsigned object_count(enum pr_object_type type);
uint64_t pack_bytes(const struct target *t);

/* actors.c */
extern const char *wrong;
extern struct pr_verify_result verified;
void expect(bool condition, const char *otherwise);
void world_reset(void);
int backup(struct actor *a, struct pr_repo *repo);
int forget(struct actor *a, struct pr_repo *repo);
int restore(struct actor *a, struct pr_repo *repo);
int prune(struct actor *a, struct pr_repo *repo);
int restic_prune(struct actor *a, struct pr_repo *repo);
int verify(struct actor *a, struct pr_repo *repo);
int copy(struct actor *a, struct pr_repo *repo);
/* Runs one actor alone. */
int act(int (*run)(struct actor *a, struct pr_repo *repo), unsigned mask);
void must(int (*run)(struct actor *a, struct pr_repo *repo), unsigned mask);
/* Each acknowledged backup reads correctly through the index alone, as restic would read it. */
int backups_check(struct actor *a, struct pr_repo *repo);
/* Also: prunes then leave exactly what these backups need. */
void settle(void);
/* Three backups that share packs. Only KEPT remains; nothing else has the chunks of UNUSED. */
#define KEPT   0x0035u
#define UNUSED 0x0f00u
void history_make(void);

/* races.c and faults.c. Each takes the number of a case; false: there is no further one. */
bool backup_cut(unsigned n);
bool prune_cut(unsigned n);
bool copy_cut(unsigned n);
bool copy_locked(unsigned n);
bool writer_frozen(unsigned n);
bool writer_slow(unsigned n);
bool pruner_frozen(unsigned n);
bool restic_frozen(unsigned n);
bool reader_slow(unsigned n);
bool swarm(unsigned n);
bool file_damaged(unsigned n);
bool index_lost(unsigned n);
bool index_played_back(unsigned n);
bool snapshot_unreadable(unsigned n);
bool duplicate_damaged(unsigned n);
bool ranges_named(unsigned n);
bool verification_interrupted(unsigned n);
bool target_full(unsigned n);
bool object_lock(unsigned n);

#endif
