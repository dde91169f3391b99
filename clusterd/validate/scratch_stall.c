/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A second path stands in for a surviving node: to the target it is another I_T nexus.  A reset
 * drops only the commands that the target holds at that moment, so several readers meet several
 * resets, and a target with TAS off never passes.
 */
#include "clusterd/validate/scratch_stall.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "clusterd/core/forecast/model.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/path_setup.h"

#define READERS	     16u
#define RESETS	     5u
#define WARM_UP_MS   100
#define STALL_MAX_MS 2000u

struct reader {
	struct scsi3pr_dev *dev;
	const atomic_bool *stop;
	pthread_t thread;
	uint64_t longest_ms;
};

static void *reader_run(void *arg)
{
	struct reader *reader = arg;
	int rc;

	do {
		uint64_t began_ms = cd_now_ms(), took_ms;

		rc = scsi3pr_path_read(reader->dev);
		took_ms = cd_now_ms() - began_ms;
		if (took_ms > reader->longest_ms)
			reader->longest_ms = took_ms;
	} while (rc == 0 && !atomic_load(reader->stop));
	return NULL;
}

/* One fence under load.  Raises *longest_ms to the longest read.  0 or -errno with text. */
static int round_run(struct scsi3pr_dev *fencer, const char *path, uint64_t key,
		     uint64_t *longest_ms, char *text)
{
	struct reader readers[READERS];
	atomic_bool stop = false;
	unsigned n = 0;
	int rc = 0;

	while (n < READERS && rc == 0) {
		readers[n] = (struct reader){ .stop = &stop };
		rc = scsi3pr_open(path, 1000u * CD_PATH_TAS_OFF_TIMEOUT_S, &readers[n].dev, text);
		if (rc == 0 && pthread_create(&readers[n].thread, NULL, reader_run, &readers[n])) {
			scsi3pr_close(readers[n].dev);
			snprintf(text, SCSI3PR_TEXT_MAX, "cannot create a thread");
			rc = -EAGAIN;
		}
		n += rc == 0;
	}
	if (rc == 0) {
		poll(NULL, 0, WARM_UP_MS);
		rc = scsi3pr_qualify(fencer, key);
		snprintf(text, SCSI3PR_TEXT_MAX, "%s", scsi3pr_error(fencer));
	}
	atomic_store(&stop, true);
	while (n-- > 0) {
		pthread_join(readers[n].thread, NULL);
		scsi3pr_close(readers[n].dev);
		if (readers[n].longest_ms > *longest_ms)
			*longest_ms = readers[n].longest_ms;
	}
	return rc;
}

enum cd_verdict cd_scratch_stall(struct scsi3pr_dev *const *paths, unsigned n, uint64_t key,
				 char *text)
{
	enum scsi3pr_bit tas = SCSI3PR_BIT_UNKNOWN;
	char error[SCSI3PR_TEXT_MAX];
	uint64_t longest_ms = 0;
	unsigned second = 1;

	text[0] = '\0';
	while (second < n && scsi3pr_path_read(paths[second]) < 0)
		second++;
	if (second == n)
		return CD_VERDICT_UNKNOWN;
	(void)scsi3pr_tas_read(paths[0], &tas);
	for (unsigned i = 0; i < RESETS && longest_ms <= STALL_MAX_MS; i++) {
		if (round_run(paths[0], scsi3pr_name(paths[second]), key, &longest_ms, error) < 0) {
			snprintf(text, SEEN_MAX, "not measured: %s", error);
			return CD_VERDICT_UNKNOWN;
		}
	}
	snprintf(text, SEEN_MAX, "the longest read on another path took %.1f s",
		 (double)longest_ms / 1000);
	if (tas == SCSI3PR_BIT_OFF) {
		cd_seen_add(text, "; TAS is off, so on a volume the nodes pause for %.1f s instead",
			    CORE_RESET_PAUSE_MS / 1000.0);
		return CD_VERDICT_WARNING;
	}
	if (longest_ms <= STALL_MAX_MS)
		return CD_VERDICT_OK;
	/* With the kernel's usual timeout and without the pause, a volume would stall for 90 s. */
	if (longest_ms >= 1000ull * CD_PATH_TAS_OFF_TIMEOUT_S) {
		cd_seen_add(text,
			    "; the array drops commands although it does not report TAS as off");
		return CD_VERDICT_FAILED;
	}
	return CD_VERDICT_WARNING;
}
