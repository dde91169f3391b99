/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See threads.h. */
#include "protect/repository/threads.h"

#include <sched.h>
#include <signal.h>

struct loop {
	int (*work)(void *arg, size_t i);
	void *arg;
	pthread_mutex_t mutex;
	size_t next, count;
	struct pr_failure failure;
};

void pr_failure_keep(struct pr_failure *failure, int rc)
{
	if (rc >= 0 || failure->rc)
		return;
	failure->rc = rc;
	memcpy(failure->text, pr_error, sizeof(failure->text));
}

int pr_failure_raise(const struct pr_failure *failure)
{
	return failure->rc ? pr_fail(failure->rc, "%s", failure->text) : 0;
}

unsigned pr_cpu_count(void)
{
	cpu_set_t set;

	return sched_getaffinity(0, sizeof(set), &set) < 0 ? PR_THREADS_MAX
							   : (unsigned)CPU_COUNT(&set);
}

static bool thread_start(pthread_t *thread, void *(*run)(void *arg), void *arg)
{
	sigset_t all, before;
	int rc;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	rc = pthread_create(thread, NULL, run, arg);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return rc == 0;
}

static void *pool_serve(void *arg)
{
	struct pr_pool *pool = arg;

	pthread_mutex_lock(&pool->mutex);
	while (pool->first || !pool->stopping) {
		struct pr_pool_job *job = pool->first;

		if (!job) {
			pthread_cond_wait(&pool->wake, &pool->mutex);
			continue;
		}
		pool->first = job->next;
		pthread_mutex_unlock(&pool->mutex);
		job->run(job);
		pthread_mutex_lock(&pool->mutex);
		pool->unfinished--;
	}
	pthread_mutex_unlock(&pool->mutex);
	return NULL;
}

void pr_pool_submit(struct pr_pool *pool, struct pr_pool_job *job)
{
	pthread_mutex_lock(&pool->mutex);
	if (pool->unfinished >= pool->count && pool->count < MIN(pool->limit, PR_THREADS_MAX) &&
	    thread_start(&pool->threads[pool->count], pool_serve, pool))
		pool->count++;
	if (!pool->count) {
		pthread_mutex_unlock(&pool->mutex);
		job->run(job);
		return;
	}
	job->next = NULL;
	if (pool->first)
		pool->last->next = job;
	else
		pool->first = job;
	pool->last = job;
	pool->unfinished++;
	pthread_cond_signal(&pool->wake);
	pthread_mutex_unlock(&pool->mutex);
}

void pr_pool_stop(struct pr_pool *pool)
{
	pthread_mutex_lock(&pool->mutex);
	pool->stopping = true;
	pthread_cond_broadcast(&pool->wake);
	pthread_mutex_unlock(&pool->mutex);
	while (pool->count)
		pthread_join(pool->threads[--pool->count], NULL);
}

static void *loop_run(void *arg)
{
	struct loop *loop = arg;

	pthread_mutex_lock(&loop->mutex);
	while (loop->next < loop->count && !loop->failure.rc) {
		const size_t i = loop->next++;
		int rc;

		pthread_mutex_unlock(&loop->mutex);
		rc = loop->work(loop->arg, i);
		pthread_mutex_lock(&loop->mutex);
		pr_failure_keep(&loop->failure, rc);
	}
	pthread_mutex_unlock(&loop->mutex);
	return NULL;
}

int pr_threads_each(unsigned threads, size_t count, int (*work)(void *arg, size_t i), void *arg)
{
	struct loop loop = { .work = work, .arg = arg, .count = count };
	const size_t wanted = MIN(MIN(threads, PR_THREADS_MAX), count);
	pthread_t helpers[PR_THREADS_MAX];
	size_t started = 0;

	while (started + 1 < wanted && thread_start(&helpers[started], loop_run, &loop))
		started++;
	loop_run(&loop);
	while (started)
		pthread_join(helpers[--started], NULL);
	return pr_failure_raise(&loop.failure);
}
