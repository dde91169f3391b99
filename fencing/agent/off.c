/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What counts as power off: only what status says after the off.  An off that failed may have
 * worked, one that succeeded may have done nothing.
 */
#include "fencing/agent/agent.h"

#include <poll.h>

#include "common/cl_time.h"

#define AGAIN_MS 500u /* between two questions for the status */

void agent_test(const struct agent *agent, agent_run_fn run, struct fencing_result *ret)
{
	struct agent_answer answer;

	ret->evidence[0] = '\0';
	run(agent, "status", agent->timeout_ms, &answer);
	ret->power = agent_power(agent, &answer, ret->evidence);
	ret->outcome = ret->power == FENCING_POWER_UNKNOWN ? CL_UNKNOWN : CL_DONE;
}

void agent_on(const struct agent *agent, agent_run_fn run, struct fencing_result *ret)
{
	struct agent_answer on;

	run(agent, "on", agent->timeout_ms, &on);
	agent_test(agent, run, ret);
	if (ret->power != FENCING_POWER_OFF)
		return;
	ret->outcome = CL_FAILED;
	agent_say(ret->evidence, "; on ");
	agent_say_words(ret->evidence, agent, &on);
}

void agent_off(const struct agent *agent, agent_run_fn run, struct fencing_result *ret)
{
	struct agent_answer off, answer;
	uint64_t end_ms;
	bool worked;

	run(agent, "off", agent->timeout_ms, &off);
	worked = off.exited && off.status == 0;
	end_ms = cl_now_ms() + agent->timeout_ms;
	for (;;) {
		run(agent, "status", (unsigned)(end_ms - cl_now_ms()), &answer);
		ret->evidence[0] = '\0';
		ret->power = agent_power(agent, &answer, ret->evidence);
		/*
		 * A machine may need a moment to go off; if the off failed, there is nothing to
		 * wait for.  The last status has half of the time.
		 */
		if (ret->power == FENCING_POWER_OFF || !worked ||
		    cl_now_ms() + AGAIN_MS + agent->timeout_ms / 2 >= end_ms)
			break;
		poll(NULL, 0, (int)AGAIN_MS);
	}
	if (ret->power == FENCING_POWER_OFF) {
		ret->outcome = CL_DONE;
		return;
	}
	/* what an agent that was ended had begun may still come */
	ret->outcome = ret->power == FENCING_POWER_ON && off.exited ? CL_FAILED : CL_UNKNOWN;
	if (!off.exited) {
		agent_say(ret->evidence, "; off: %s", off.trouble);
		return;
	}
	agent_say(ret->evidence, "; off exited with %d and ", off.status);
	agent_say_words(ret->evidence, agent, &off);
}
