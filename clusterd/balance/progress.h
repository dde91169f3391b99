/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How far the moves of VMs are: asked from the nodes that send or read their memory, when somebody looks, and not more
 * often than once a second however many look.  Nothing of it is in the log, and nothing is decided by it.
 */
#ifndef CD_PROGRESS_H
#define CD_PROGRESS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define CD_PROGRESS_MS 1500u /* an answer that takes longer does not come */

struct cd;

/* Loop thread, all of them.  Asks, if a VM moves and what is known is old.  True: an answer is on its way. */
bool cd_progress_look(struct cd *cd);
/* {pass, sent, left, rate, estimate?}, or null: that is not known. */
json_t *cd_progress_json(const struct cd *cd, uint16_t vm);
/* The figures of a protected VM's primary, which are asked for in the same way; or NULL. */
json_t *cd_progress_tolerance(const struct cd *cd, uint16_t vm);

#endif
