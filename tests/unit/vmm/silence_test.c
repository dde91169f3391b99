/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vmm/disks/silence.h: when a disk counts as not responding. */
#include "vmm/disks/silence.h"

#include "tests/unit/unit.h"

static void hang(struct vmm_silence *s, uint64_t progress_ms)
{
	for (unsigned i = 0; i < VMM_SILENCE_SAMPLES; i++) {
		vmm_silence_sample(s, true, progress_ms);
		CU_ASSERT_FALSE(s->silent);
	}
	vmm_silence_sample(s, true, progress_ms);
	CU_ASSERT_TRUE(s->silent);
}

static void idle_or_slow(void)
{
	struct vmm_silence s = { 0 };

	for (unsigned i = 0; i < 100; i++) {
		vmm_silence_sample(&s, i >= 50, i < 50 ? 0 : i / (VMM_SILENCE_SAMPLES - 1));
		CU_ASSERT_FALSE(s.silent);
	}
}

static void recovery(void)
{
	struct vmm_silence s = { 0 };

	hang(&s, 1);
	vmm_silence_sample(&s, false, 2);
	CU_ASSERT_FALSE(s.silent);
	/* A copy job keeps the disk busy: sustained progress ends the pause, too. */
	hang(&s, 3);
	vmm_silence_sample(&s, true, 4);
	CU_ASSERT_TRUE(s.silent);
	vmm_silence_sample(&s, true, 5);
	CU_ASSERT_FALSE(s.silent);
}

UNIT_MAIN("silence", { "idle or slow", idle_or_slow }, { "recovery", recovery })
