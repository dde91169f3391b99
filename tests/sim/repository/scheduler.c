/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Virtual time and seeded randomness, and protect/upkeep/runtime.h on top of them. */
#include "tests/sim/repository/simulator.h"

uint64_t now_ms, random_state;
struct actor *current;
static struct actor *cast;
static size_t cast_count;

struct pr_ticker {
	struct pr_ticker *next;
	uint64_t period_ms, due_ms;
	void (*tick)(void *arg);
	void *arg;
};

uint64_t pr_runtime_random(void)
{
	random_state++;
	return pr_hash(0, &random_state, sizeof(random_state)) & PR_ID_MASK;
}

unsigned draw(unsigned limit)
{
	return (unsigned)(pr_runtime_random() % limit);
}

static void turn_pass(void)
{
	current = NULL;
	for (struct actor *a = cast; a < cast + cast_count; a++)
		if (!a->ended && (!current || a->wake_ms < current->wake_ms))
			current = a;
	if (current) {
		now_ms = current->wake_ms;
		sem_post(&current->turn);
	}
}

static void freeze(uint64_t ms)
{
	struct actor *a = current;

	a->wake_ms = now_ms + ms;
	turn_pass();
	sem_wait(&a->turn);
	if (current != a)
		abort();
}

static void tickers_run(void)
{
	for (struct pr_ticker *t = current->tickers; t; t = t->next)
		if (now_ms >= t->due_ms) {
			t->due_ms = now_ms + t->period_ms;
			t->tick(t->arg);
		}
}

/* A slow process refreshes its lock just often enough. */
static void linger(uint64_t ms)
{
	for (uint64_t step_ms; ms; ms -= step_ms) {
		step_ms = MIN(ms, PR_LOCK_STALE_MS / 2);
		freeze(step_ms);
		tickers_run();
	}
}

/* A request for a lock file may be made under the lock's mutex, so no ticker runs inside one. */
int request_begin(enum pr_object_type type, bool writes)
{
	struct actor *a = current;

	a->requests++;
	a->writes += writes;
	if (a->cut && a->writes >= a->cut)
		return pr_fail(-ENOTCONN, "the power has failed");
	for (size_t i = 0; i < CL_ARRAY_LEN(a->stalls); i++) {
		if (a->stalls[i].request != a->requests)
			continue;
		if (a->stalls[i].frozen)
			freeze(a->stalls[i].ms);
		else if (type != PR_OBJECT_LOCK)
			linger(a->stalls[i].ms);
	}
	freeze(a->request_ms + 1 + draw(20));
	if (type != PR_OBJECT_LOCK)
		tickers_run();
	return 0;
}

static void *actor_run(void *arg)
{
	struct actor *a = arg;
	struct pr_repo *repo;

	sem_wait(&a->turn);
	repo = repo_open(a->target);
	a->rc = repo ? a->run(a, repo) : -EIO;
	if (getenv("TRACE"))
		printf("actor %td: %d %s\n", a - cast, a->rc, a->rc < 0 ? pr_error : "");
	repo_close(repo);
	a->ended = true;
	turn_pass();
	return NULL;
}

void actors_run(struct actor *actors, size_t count)
{
	cast = actors;
	cast_count = count;
	for (size_t i = 0; i < count; i++) {
		actors[i].wake_ms = now_ms + actors[i].start_ms;
		sem_init(&actors[i].turn, 0, 0);
		if (i && pthread_create(&actors[i].thread, NULL, actor_run, &actors[i]))
			abort();
	}
	turn_pass();
	actor_run(actors);
	for (size_t i = 1; i < count; i++)
		pthread_join(actors[i].thread, NULL);
	cast = current = NULL;
}

uint64_t pr_runtime_ms(void)
{
	return now_ms + current->skew_ms;
}

void pr_runtime_sleep(uint64_t ms)
{
	current->slept_ms += 8 * ms;
	linger(8 * ms); /* a sleep may last longer, and fewer polls are cheaper */
}

void pr_runtime_throttle(size_t bytes)
{
}

void pr_runtime_progress(uint64_t done, uint64_t total)
{
}

void pr_runtime_identify(json_t *lock)
{
}

bool pr_runtime_has_ended(const json_t *lock)
{
	return false;
}

struct pr_ticker *pr_ticker_start(uint64_t period_ms, void (*tick)(void *arg), void *arg)
{
	struct pr_ticker *ticker = pr_alloc(sizeof(*ticker));

	*ticker = (struct pr_ticker){ current->tickers, period_ms, now_ms + period_ms, tick, arg };
	current->tickers = ticker;
	return ticker;
}

void pr_ticker_stop(struct pr_ticker *ticker)
{
	for (struct pr_ticker **link = &current->tickers; *link; link = &(*link)->next)
		if (*link == ticker) {
			*link = ticker->next;
			free(ticker);
			return;
		}
}

int __wrap_getentropy(void *out, size_t len_bytes);

int __wrap_getentropy(void *out, size_t len_bytes)
{
	for (size_t i = 0; i < len_bytes; i++)
		((uint8_t *)out)[i] = (uint8_t)pr_runtime_random();
	return 0;
}
