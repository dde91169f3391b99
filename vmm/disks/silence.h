/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides from periodic samples whether a disk has stopped responding.  Pure.
 *
 * It counts samples instead of reading a clock, so time during which the vmm did not run is not
 * taken for silence of the disk.
 */
#ifndef VMM_DISKS_SILENCE_H
#define VMM_DISKS_SILENCE_H

#include <stdbool.h>
#include <stdint.h>

#define VMM_SILENCE_SAMPLE_MS 1000u
/* Well below the shortest common guest timeout, the 30 s of Linux's SCSI and ATA drivers. */
#define VMM_SILENCE_SAMPLES 10u

struct vmm_silence {
	uint64_t progress_ms;
	unsigned samples; /* in a row without progress */
	bool silent;
};

/* waiting: requests are in flight.  progress_ms: changes whenever one of them completes. */
static inline void vmm_silence_sample(struct vmm_silence *s, bool waiting, uint64_t progress_ms)
{
	bool progress = progress_ms != s->progress_ms;

	s->progress_ms = progress_ms;
	if (!waiting) {
		s->samples = 0;
		s->silent = false;
	} else if (progress) {
		/* Stay silent for one more sample, so that the guest finds its old requests done.
		 */
		s->silent = s->silent && s->samples != 0;
		s->samples = 0;
	} else if (++s->samples >= VMM_SILENCE_SAMPLES) {
		s->samples = VMM_SILENCE_SAMPLES;
		s->silent = true;
	}
}

#endif
