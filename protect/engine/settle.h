/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a replica's disks are close enough behind the guest for a pause. A round asks for a cut
 * and waits until the receiver has applied it, just as the pause will. Each round carries what the
 * guest wrote during the previous one, so rounds shrink while the link is faster than the guest.
 */
#ifndef PROTECT_SETTLE_H
#define PROTECT_SETTLE_H

#include <stdbool.h>
#include <stdint.h>

enum pr_settle_verdict { PR_SETTLE_AGAIN, PR_SETTLE_DONE, PR_SETTLE_NEVER };

struct pr_settle {
	/* Set by the caller. */
	uint64_t target_ms;
	bool patient; /* a refusal would waste a copy of the memory */

	uint64_t last_ms;
	unsigned stalls;
};

/* storage_ms: the part of round_ms in which the receiver waited for its volume. */
enum pr_settle_verdict pr_settle_round(struct pr_settle *s, uint64_t round_ms, uint64_t storage_ms,
				       uint64_t bytes);

#endif
