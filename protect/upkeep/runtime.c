/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See runtime.h. */
#include "protect/upkeep/runtime.h"

#include <pthread.h>
#include <semaphore.h>
#include <signal.h>

#include "protect/worker/worker.h"

uint64_t pr_runtime_ms(void)
{
	return cl_clock_ms(CLOCK_BOOTTIME);
}

void pr_runtime_sleep(uint64_t ms)
{
	poll(NULL, 0, (int)ms);
}

uint64_t pr_runtime_random(void)
{
	return pr_random();
}

static const char *limit = "";

void pr_runtime_limit(const char *rates)
{
	limit = rates;
}

/* The rate depends on the hour. */
void pr_runtime_throttle(size_t bytes)
{
	static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

	if (!limit[0])
		return;
	pthread_mutex_lock(&mutex);
	pr_rate_set(limit, 1);
	pr_rate_wait(bytes);
	pthread_mutex_unlock(&mutex);
}

void pr_runtime_progress(uint64_t done, uint64_t total)
{
	pr_progress(done, total);
}

/* Two clusters may use the same host names, so the boot time tells their machines apart. */
void pr_runtime_identify(json_t *lock)
{
	const uint64_t boot_ms = pr_wall_ms() - pr_runtime_ms();
	char host[256] = "";
	struct stat space;

	gethostname(host, sizeof(host) - 1);
	json_object_set_new(lock, "hostname", json_string(host));
	pr_set(lock, "pid", (uint64_t)getpid());
	pr_set(lock, "boot_ms", boot_ms);
	if (stat("/proc/self/ns/pid", &space) == 0)
		pr_set(lock, "pid_space", space.st_ino);
}

bool pr_runtime_has_ended(const json_t *lock)
{
	json_auto_t *self = json_object();
	const uint64_t pid = pr_number(lock, "pid");

	pr_runtime_identify(self);
	return pr_is(lock, "hostname", pr_text(self, "hostname")) &&
	       json_equal(pr_get(lock, "pid_space"), pr_get(self, "pid_space")) &&
	       pr_number(lock, "boot_ms") - pr_number(self, "boot_ms") + 2 <= 4 && pid &&
	       pid <= INT32_MAX && kill((pid_t)pid, 0) < 0 && errno == ESRCH;
}

struct pr_ticker {
	pthread_t thread;
	sem_t stop;
	uint64_t period_ms;
	void (*tick)(void *arg);
	void *arg;
};

static void *ticker_run(void *arg)
{
	struct pr_ticker *ticker = arg;

	for (;;) {
		const struct timespec due = cl_now_after_ms((uint32_t)ticker->period_ms);

		if (sem_clockwait(&ticker->stop, CLOCK_MONOTONIC, &due) == 0)
			return NULL;
		ticker->tick(ticker->arg);
	}
}

struct pr_ticker *pr_ticker_start(uint64_t period_ms, void (*tick)(void *arg), void *arg)
{
	struct pr_ticker *ticker = pr_alloc(sizeof(*ticker));

	*ticker = (struct pr_ticker){ .period_ms = period_ms, .tick = tick, .arg = arg };
	sem_init(&ticker->stop, 0, 0);
	if (pthread_create(&ticker->thread, NULL, ticker_run, ticker))
		abort();
	return ticker;
}

void pr_ticker_stop(struct pr_ticker *ticker)
{
	if (!ticker)
		return;
	sem_post(&ticker->stop);
	pthread_join(ticker->thread, NULL);
	sem_destroy(&ticker->stop);
	free(ticker);
}
