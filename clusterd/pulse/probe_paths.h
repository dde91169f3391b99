/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One probe of a pulse LUN over all its paths at once.  The first path that succeeds ends the
 * probe, so a path that hangs delays nothing.  Pure; the caller serialises the calls.
 *
 * Each path: claim, (open), take, (write), written, (READ KEYS, read), end.
 */
#ifndef PULSE_PROBE_PATHS_H
#define PULSE_PROBE_PATHS_H

#include "clusterd/pulse/pulse.h"

#define PULSE_PATHS 32u

/* Starts zeroed. */
struct pulse_paths {
	struct pulse_probe probe; /* the latest one; begun_ms identifies it */
	bool open;		  /* it has not ended */
	unsigned n;
	uint64_t success_ms; /* when a path last succeeded */
	struct pulse_path {
		uint64_t taken_ms; /* begun_ms of the latest probe that it took */
		uint64_t ended_ms;
		unsigned failures; /* in a row */
		bool busy;
		bool writing; /* its write is unanswered */
	} path[PULSE_PATHS];
};

/* probe: from pulse_probe_begin().  n: how many paths there are, at least 1. */
void pulse_paths_begin(struct pulse_paths *paths, const struct pulse_probe *probe, unsigned n);
/* True: the path is to run a probe now. */
bool pulse_paths_claim(struct pulse_paths *paths, uint64_t now_ms, unsigned path);
/* Immediately before the write, so that no path begins to write an outdated count. */
void pulse_paths_take(struct pulse_paths *paths, unsigned path, struct pulse_probe *ret_probe);
/* The write has been answered or has failed. */
void pulse_paths_written(struct pulse_paths *paths, unsigned path);
/* True: this ends the probe; hand it to pulse_probe_end(). */
bool pulse_paths_end(struct pulse_paths *paths, uint64_t now_ms, unsigned path,
		     const struct pulse_probe *probe);

#endif
