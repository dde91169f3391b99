/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Threads that take no signals. Where none can be started, the caller does the work itself. */
#ifndef PROTECT_REPOSITORY_THREADS_H
#define PROTECT_REPOSITORY_THREADS_H

#include <pthread.h>

#include "protect/engine/base.h"

#define PR_THREADS_MAX 16u

/* The first member of the structure that describes the work. run() may free it. */
struct pr_pool_job {
	void (*run)(struct pr_pool_job *job);
	struct pr_pool_job *next;
};

/* Starts zeroed, except for the limit. */
struct pr_pool {
	unsigned limit, count;
	pthread_t threads[PR_THREADS_MAX];
	pthread_mutex_t mutex;
	pthread_cond_t wake;
	struct pr_pool_job *first, *last;
	unsigned unfinished;
	bool stopping;
};

/* Carries the first failure to another thread. The owner's mutex guards it. */
struct pr_failure {
	int rc;
	char text[sizeof(pr_error)];
};

void pr_failure_keep(struct pr_failure *failure, int rc);
/* Returns the failure, if any, and sets pr_error. */
int pr_failure_raise(const struct pr_failure *failure);

unsigned pr_cpu_count(void);
void pr_pool_submit(struct pr_pool *pool, struct pr_pool_job *job);
/* Waits for all jobs. */
void pr_pool_stop(struct pr_pool *pool);
/* Calls work() for each number below count, until one call fails. No thread is left afterwards. */
int pr_threads_each(unsigned threads, size_t count, int (*work)(void *arg, size_t i), void *arg);

#endif
