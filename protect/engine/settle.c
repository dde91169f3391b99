/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See settle.h. */
#include "protect/engine/settle.h"

#include <sys/param.h>

#define STALLS_MAX    4u
#define PATIENCE      4u
#define LINK_BYTES    (64u << 10) /* up to here, a round shows only the link's latency */
#define STORAGE_BYTES (4u << 20)  /* likewise the volume's */

/* Neither waiting nor a quieter guest would shorten such a round, so it is no reason to refuse. */
static bool is_latency(const struct pr_settle *s, uint64_t link_ms, uint64_t bytes)
{
	return bytes <= LINK_BYTES || (bytes <= STORAGE_BYTES && link_ms <= s->target_ms);
}

enum pr_settle_verdict pr_settle_round(struct pr_settle *s, uint64_t round_ms, uint64_t storage_ms,
				       uint64_t bytes)
{
	const uint64_t last_ms = s->last_ms;

	s->last_ms = round_ms;
	if (round_ms <= s->target_ms / 3)
		return PR_SETTLE_DONE;
	if (!last_ms || round_ms < last_ms - last_ms / 8)
		return PR_SETTLE_AGAIN;
	if (round_ms <= s->target_ms * 3 / 4 ||
	    is_latency(s, round_ms - MIN(storage_ms, round_ms), bytes))
		return PR_SETTLE_DONE;
	/* One long round may be a burst. Two are a trend, and more would take minutes. */
	s->stalls += last_ms > 2 * s->target_ms ? STALLS_MAX : 1;
	return s->stalls < STALLS_MAX * (s->patient ? PATIENCE : 1) ? PR_SETTLE_AGAIN
								    : PR_SETTLE_NEVER;
}
