/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The workers of this node: queued, launched, watched and reported to the log.  Loop thread only.
 */
#ifndef CD_TASK_WORKERS_H
#define CD_TASK_WORKERS_H

#include <jansson.h>
#include <stdint.h>

struct cd;

/* From the timer. */
void cd_workers_keep(struct cd *cd);
/*
 * An import's request may hold secrets and stays out of the log.  Call expect before proposing the
 * task, and supply with the answer (id 0: refused).
 */
void cd_workers_expect(void);
void cd_workers_supply(uint64_t id, const json_t *request);

#endif
