/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Time, threads and processes as upkeep sees them. tests/sim/repository has its own version. */
#ifndef PROTECT_UPKEEP_RUNTIME_H
#define PROTECT_UPKEEP_RUNTIME_H

#include "protect/repository/threads.h"

#define PR_MINUTE_MS 60000ul
#define PR_HOUR_MS   (60 * PR_MINUTE_MS)
#define PR_DAY_MS    (24 * PR_HOUR_MS)

/* Monotonic, and includes suspended time. */
uint64_t pr_runtime_ms(void);
void pr_runtime_sleep(uint64_t ms);
uint64_t pr_runtime_random(void);
/* Sets a job's bandwidth limit. The text is borrowed. */
void pr_runtime_limit(const char *rates);
/* Before a transfer: applies the bandwidth limit. */
void pr_runtime_throttle(size_t bytes);
void pr_runtime_progress(uint64_t done, uint64_t total);

/* Adds the members that identify this process to a lock. */
void pr_runtime_identify(json_t *lock);
/* The lock's process ran on this machine, and has ended. */
bool pr_runtime_has_ended(const json_t *lock);

struct pr_ticker;
/* Calls `tick` from another thread, once in each period. */
struct pr_ticker *pr_ticker_start(uint64_t period_ms, void (*tick)(void *arg), void *arg);
/* Waits for a running call. NULL is fine. */
void pr_ticker_stop(struct pr_ticker *ticker);

#endif
