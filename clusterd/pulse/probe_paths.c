/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See probe_paths.h. */
#include "clusterd/pulse/probe_paths.h"

/*
 * Opening a path reads all of sysfs, at real-time priority, and the kernel logs each refused
 * command.  So a path that keeps failing rests, for longer while another one works.
 */
#define FAILURES_WITHOUT_REST 2u
#define SPARE_REST_MS	      10000u
#define WORKING_MS	      (2 * (uint64_t)PULSE_IDLE_MS)

void pulse_paths_begin(struct pulse_paths *paths, const struct pulse_probe *probe, unsigned n)
{
	paths->probe = *probe;
	paths->open = true;
	paths->n = n;
}

static bool is_resting(const struct pulse_paths *paths, uint64_t now_ms, const struct pulse_path *p)
{
	const uint64_t rest_ms =
		now_ms - paths->success_ms < WORKING_MS ? SPARE_REST_MS : PULSE_IDLE_MS;

	return p->failures > FAILURES_WITHOUT_REST && now_ms - p->ended_ms < rest_ms;
}

bool pulse_paths_claim(struct pulse_paths *paths, uint64_t now_ms, unsigned path)
{
	struct pulse_path *p = &paths->path[path];

	if (!paths->open || path >= paths->n || p->busy || is_resting(paths, now_ms, p))
		return false;
	p->busy = true;
	return true;
}

void pulse_paths_take(struct pulse_paths *paths, unsigned path, struct pulse_probe *ret_probe)
{
	*ret_probe = paths->probe;
	for (const struct pulse_path *p = paths->path; p < paths->path + PULSE_PATHS; p++)
		if (p->writing && (!ret_probe->pending_ms || p->taken_ms < ret_probe->pending_ms))
			ret_probe->pending_ms = p->taken_ms;
	paths->path[path].taken_ms = ret_probe->begun_ms;
	paths->path[path].writing = true;
}

void pulse_paths_written(struct pulse_paths *paths, unsigned path)
{
	paths->path[path].writing = false;
}

/* True while a path that has not failed this probe may still run it. */
static bool may_succeed(const struct pulse_paths *paths, uint64_t now_ms)
{
	for (const struct pulse_path *p = paths->path; p < paths->path + paths->n; p++)
		if (p->busy ||
		    (p->taken_ms != paths->probe.begun_ms && !is_resting(paths, now_ms, p)))
			return true;
	return false;
}

bool pulse_paths_end(struct pulse_paths *paths, uint64_t now_ms, unsigned path,
		     const struct pulse_probe *probe)
{
	const bool success = probe->written && probe->registered && probe->read == probe->reads;
	struct pulse_path *p = &paths->path[path];

	p->busy = false;
	p->ended_ms = now_ms;
	p->failures = success ? 0 : p->failures + 1;
	if (success)
		paths->success_ms = now_ms;
	if (!paths->open || probe->begun_ms != paths->probe.begun_ms ||
	    (!success && may_succeed(paths, now_ms)))
		return false;
	paths->open = false;
	return true;
}
