/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Application-consistent cuts. A helper waits for the guest agent, so that the stream goes on. */
#include <signal.h>
#include <sys/socket.h>

#include "clusterd/protect/worker/source.h"

#define AGENT_MS 60000 /* the vmm thaws the guest by itself after that */

static bool agent_ask(const char *name, bool freeze)
{
	json_auto_t *reply = NULL;

	return pr_call(json_pack("{s:s s:s s:s s:o*}", "do", "vm-agent", "name", name, "action",
				 freeze ? "fsfreeze" : "fsthaw", "time_ms",
				 freeze ? json_integer(AGENT_MS) : NULL),
		       &reply) == 0 &&
	       (freeze || pr_flag(pr_get(reply, "guest"), "held"));
}

static void say(int fd, bool yes)
{
	(void)send(fd, &yes, 1, MSG_NOSIGNAL);
}

/* -1: nothing was said. */
static int hear(int fd, int flags)
{
	uint8_t yes;

	return recv(fd, &yes, 1, flags) == 1 ? yes : -1;
}

static void serve(const char *name, int fd, int hold_ms)
{
	while (hear(fd, 0) >= 0) {
		bool held = agent_ask(name, true);

		say(fd, held);
		if (!held)
			continue;
		held = poll(&(struct pollfd){ fd, POLLIN, 0 }, 1, hold_ms) > 0;
		held &= agent_ask(name, false);
		say(fd, hear(fd, 0) >= 0 && held);
	}
}

int pr_freezer_start(struct pr_source *s, int hold_ms)
{
	int pair[2];
	pid_t helper;

	if (!s->live || !pr_flag(s->vm, "agent"))
		return 0;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0 || (helper = fork()) < 0)
		return pr_errno("fork");
	if (!helper) {
		signal(SIGINT, SIG_IGN);
		dup2(pair[1], STDIN_FILENO);
		closefrom(3);
		serve(s->name, STDIN_FILENO, hold_ms);
		_exit(0);
	}
	close(pair[1]);
	s->freezer = pair[0];
	return 0;
}

void pr_freeze_ask(struct pr_source *s)
{
	if (s->freezer < 0 || s->freeze != PR_THAWED)
		return;
	say(s->freezer, true);
	s->freeze = PR_FREEZING;
}

int pr_freeze_cut(struct pr_source *s, bool due)
{
	int rc;

	if (s->freeze == PR_FREEZING && poll(&(struct pollfd){ s->freezer, POLLIN, 0 }, 1, 0) > 0)
		s->freeze = hear(s->freezer, MSG_DONTWAIT) > 0 ? PR_FROZEN : PR_THAWED;
	if (!pr_sync_may_cut(&s->sync) || (!due && s->freeze < PR_FROZEN))
		return 0;
	if (s->freeze == PR_FROZEN)
		s->freeze = PR_FROZEN_CUT;
	rc = pr_sync_cut(&s->sync);
	return rc < 0 ? rc : 1;
}

bool pr_freeze_end(struct pr_source *s)
{
	if (s->freeze != PR_FROZEN_CUT)
		return false;
	s->freeze = PR_THAWED;
	say(s->freezer, true);
	return hear(s->freezer, 0) > 0;
}
