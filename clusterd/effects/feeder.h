/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A restored vmm reads its memory from the saved file bit by bit, and loses that file when csvd ends.  It cannot open one itself, and
 * from then on anything that it is asked may wait for a page: loading, `resume`.  So a thread beside the effect opens the file again for it.
 */
#ifndef CD_FEEDER_H
#define CD_FEEDER_H

#include <pthread.h>

#include "clusterd/effects/effect.h"

struct cd_feeder {
	const char *vm;
	const char *paths[2]; /* where the file may be; the first that is there counts, NULL ends them */
	pthread_t thread;
	int end_fd;
	bool runs;
};

/* The paths must last until cd_feeder_stop(), which a feeder of zeros takes, too.  A thread that cannot be had is logged. */
void cd_feeder_start(struct cd_feeder *feeder, const struct cd_effect *fx, const char *path, const char *other_path);
void cd_feeder_stop(struct cd_feeder *feeder);
#define CD_CLEANUP_FEEDER __attribute__((cleanup(cd_feeder_stop)))

/* Blocks until the vmm has read all of its memory, or has ended.  False: it may still need the file. */
bool cd_feeder_filled(struct cd_effect *fx);
/* The same for an effect that has no feeder yet. */
bool cd_feeder_follow(struct cd_effect *fx, const char *path);

#endif
