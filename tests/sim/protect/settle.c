/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The rounds before a planned failover's pause, over the rates of guests, links and volumes. */
#include "protect/engine/settle.h"

#include "tests/sim/protect/simulator.h"
#include "tests/sim/protect/volume.h"

#define TARGET_MS 1000u
#define TRIP_MS	  50u

/* Rates are bytes a millisecond. Returns the last round's time, or 0 for a refusal. */
static uint64_t rounds(uint64_t guest, uint64_t link, uint64_t storage_ms, uint64_t bytes)
{
	struct pr_settle settle = { .target_ms = TARGET_MS };

	for (unsigned round = 0; round < 100; round++) {
		const uint64_t round_ms = TRIP_MS + storage_ms + bytes / link;
		const enum pr_settle_verdict verdict =
			pr_settle_round(&settle, round_ms, storage_ms, bytes);

		if (verdict != PR_SETTLE_AGAIN)
			return verdict == PR_SETTLE_DONE ? round_ms : 0;
		bytes = guest * round_ms;
	}
	expect(false, "the rounds do not end");
	return 0;
}

static void burst_check(void)
{
	static const uint64_t rounds_ms[] = { 400, 20000, 10000, 5000, 2500, 1200, 600, 300 };
	struct pr_settle settle = { .target_ms = TARGET_MS };

	for (size_t i = 0; i < CL_ARRAY_LEN(rounds_ms); i++)
		expect(pr_settle_round(&settle, rounds_ms[i], 0, rounds_ms[i] * 10000) !=
			       PR_SETTLE_NEVER,
		       "one burst of writes refuses a failover");
}

void settle_run(void)
{
	const uint64_t link = 100ul << pick(12), backlog = link * (2000 + pick(100000));
	const uint64_t last_ms = rounds(link * pick(80) / 100, link, pick(50), backlog);

	expect(last_ms && last_ms <= TARGET_MS,
	       "a guest that the link can follow is refused, or pauses too long");
	expect(!rounds(link * (100 + pick(100)) / 100, link, pick(50), backlog),
	       "a guest that outruns the link is paused");
	expect(rounds(20, link, 1000 + pick(1000), backlog),
	       "a quiet guest is refused for a slow volume");
	burst_check();
}
