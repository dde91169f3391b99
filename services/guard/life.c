/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See life.h. */
#include "services/guard/life.h"

#include <stdio.h>
#include <string.h>

#define RUNS	    0 /* OCF_SUCCESS */
#define NOT_RUNNING 7 /* OCF_NOT_RUNNING */
#define NOT_HERE    5 /* OCF_ERR_INSTALLED: what is not installed does not run */

static void say(struct life *life, enum service_state state, const char *what, const char *words)
{
	life->status.state = state;
	if (what)
		snprintf(life->status.words, sizeof(life->status.words), "%s%s%.100s", what, words && words[0] ? ": " : "",
			 words ? words : "");
}

void life_begin(struct life *life, const struct service_config *config, bool stop_only, uint64_t now_ms)
{
	memset(life, 0, sizeof(*life));
	life->config = config;
	life->status.generation = config->generation;
	life->status.state = stop_only ? SERVICE_STOPPING : SERVICE_STARTING;
	life->phase_end_ms = now_ms + config->start_ms;
}

static enum life_call call(struct life *life, enum life_call what, uint64_t now_ms, uint32_t timeout_ms)
{
	if (life->hurry && what == LIFE_STOP && timeout_ms > GUARD_HURRY_MS)
		timeout_ms = GUARD_HURRY_MS;
	life->under_way = what;
	life->call_end_ms = now_ms + timeout_ms;
	return what;
}

static enum life_call starting(struct life *life, uint64_t now_ms)
{
	if (!life->next_ms) {
		life->next_ms = now_ms;
		return call(life, LIFE_START, now_ms, life->config->start_ms);
	}
	return call(life, LIFE_MONITOR, now_ms, life->config->monitor_ms);
}

enum life_call life_next(struct life *life, uint64_t now_ms, bool stop, bool lease_over)
{
	const struct service_config *c = life->config;
	enum service_state state = life->status.state;

	if (state == SERVICE_STOPPED)
		return LIFE_OVER;
	if ((stop || lease_over) && state != SERVICE_STOPPING) {
		life->hurry = lease_over;
		say(life, SERVICE_STOPPING, lease_over ? "the node's lease has expired" : "", NULL);
		life->next_ms = 0;
		if (life->under_way)
			return LIFE_ABORT;
	} else if (lease_over && !life->hurry) {
		life->hurry = true;
		if (life->under_way == LIFE_STOP && life->call_end_ms > now_ms + GUARD_HURRY_MS)
			life->call_end_ms = now_ms + GUARD_HURRY_MS;
	}
	if (life->under_way)
		return now_ms >= life->call_end_ms ? LIFE_ABORT : LIFE_WAIT;
	if (life->kill) {
		life->kill = false;
		return call(life, LIFE_KILL, now_ms, 0);
	}
	if (now_ms < life->next_ms)
		return LIFE_WAIT;
	switch (life->status.state) {
	case SERVICE_STARTING:
		return starting(life, now_ms);
	case SERVICE_RUNNING:
		return call(life, LIFE_MONITOR, now_ms, c->monitor_ms);
	case SERVICE_STOPPING:
		return life->stopped_once ? call(life, LIFE_MONITOR, now_ms, c->monitor_ms) :
					    call(life, LIFE_STOP, now_ms, c->stop_ms);
	default:
		return LIFE_WAIT; /* FAILED: clusterd decides */
	}
}

static void started(struct life *life, uint64_t now_ms, enum life_call what, int status, const char *words)
{
	life->next_ms = now_ms + (what == LIFE_START ? 0 : GUARD_LOOK_MS);
	if (status == RUNS && what == LIFE_MONITOR) {
		say(life, SERVICE_RUNNING, "", NULL);
		life->next_ms = now_ms + life->config->every_ms;
	} else if ((status != RUNS && what == LIFE_START) || now_ms >= life->phase_end_ms) {
		say(life, SERVICE_STOPPING, "the start action failed", words);
		life->next_ms = 0;
	}
}

/*
 * The agent's word is asked for twice: its stop, and a monitor after it.  What neither ends is killed, and then looked for
 * again: a service that hangs is gone then, an address is not.
 */
static void stopping(struct life *life, uint64_t now_ms, enum life_call what, int status, const char *words)
{
	if (what == LIFE_STOP && (status == RUNS || status == NOT_RUNNING)) {
		life->stopped_once = true;
		life->phase_end_ms = now_ms + life->config->stop_ms;
		return;
	}
	if (what == LIFE_STOP) {
		snprintf(life->status.words, sizeof(life->status.words), "the stop action failed%s%.100s", words[0] ? ": " : "",
			 words);
		life->kill = true;
		return;
	}
	if (what == LIFE_KILL) {
		life->stopped_once = true; /* look, and if it is there still begin again */
		life->phase_end_ms = now_ms;
		return;
	}
	if (status == NOT_RUNNING || status == NOT_HERE) {
		say(life, SERVICE_STOPPED, NULL, NULL);
		return;
	}
	life->next_ms = now_ms + GUARD_LOOK_MS;
	if (now_ms < life->phase_end_ms && !life->hurry)
		return;
	life->stopped_once = false;
	life->next_ms = now_ms + (life->hurry ? GUARD_LOOK_MS : GUARD_AGAIN_MS);
}

void life_answer(struct life *life, uint64_t now_ms, int status, const char *words)
{
	enum life_call what = life->under_way;

	life->under_way = LIFE_WAIT;
	switch (life->status.state) {
	case SERVICE_STARTING:
		started(life, now_ms, what, status, words);
		break;
	case SERVICE_RUNNING:
		life->next_ms = now_ms + life->config->every_ms;
		if (status != RUNS)
			say(life, SERVICE_FAILED, status == NOT_RUNNING ? "the resource is no longer running" : "the monitor action failed",
			    words);
		break;
	case SERVICE_STOPPING:
		if (what == LIFE_STOP || what == LIFE_KILL || (what == LIFE_MONITOR && life->stopped_once))
			stopping(life, now_ms, what, status, words);
		break;
	default:
		break;
	}
}

uint64_t guard_over_ms(const struct cl_lease *lease, const struct cl_moment *now, bool *ret_sure)
{
	uint64_t lasts_ms = lease->until_ms - lease->proof_ms, over_ms = 0, rtc_ms = 0;

	*ret_sure = true;
	if (!lease->until_ms)
		return 0;
	if (now->boot_ms > lease->until_ms)
		over_ms = now->boot_ms - lease->until_ms;
	if (lease->tsc_until && now->tsc && now->tsc < lease->tsc_from)
		return UINT64_MAX; /* another machine's, or it has slept */
	if (lease->tsc_until && now->tsc > lease->tsc_until && lasts_ms) {
		uint64_t khz = (lease->tsc_until - lease->tsc_from) / lasts_ms;
		uint64_t tsc_ms = khz ? (now->tsc - lease->tsc_until) / khz : 0;

		over_ms = tsc_ms > over_ms ? tsc_ms : over_ms;
	}
	if (lease->rtc_until_s && now->rtc_s > lease->rtc_until_s)
		rtc_ms = (now->rtc_s - lease->rtc_until_s) * 1000;
	if (rtc_ms <= over_ms + 1000)
		return over_ms;
	*ret_sure = false;
	return rtc_ms;
}
