/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One call of a fence agent, and what can be told from its answer.
 *
 * An agent reads name=value lines.  status exits with 0 (on), 2 (off) or 1 (not known) and says
 * "Status: ON" or "Status: OFF"; we want both, for a shell or python that cannot run its script
 * exits with 2 as well.
 */
#ifndef FENCING_AGENT_H
#define FENCING_AGENT_H

#include <stdbool.h>
#include <stddef.h>

#include "fencing/fencing.h"

#define AGENT_OUTPUT_MAX   4096u	/* that is looked at, of each output */
#define AGENT_METADATA_MAX (256u << 10) /* bytes of XML */

struct agent_parameter {
	const char *name, *value;
	bool secret;
};

/* All is borrowed. */
struct agent {
	const char *name; /* fence_ipmilan */
	unsigned timeout_ms;
	struct agent_parameter parameters[FENCING_PARAMETERS_MAX + 2];
	unsigned n;
};

struct agent_answer {
	bool exited;	  /* by itself, with status */
	char trouble[64]; /* else: what happened to it */
	int status;
	char out[AGENT_OUTPUT_MAX], err[AGENT_OUTPUT_MAX]; /* NUL-terminated starts */
};

/* What off.c asks for; run_crmservice.c does it.  Never fails: see ret. */
typedef void (*agent_run_fn)(const struct agent *agent, const char *action, unsigned timeout_ms,
			     struct agent_answer *ret);
void agent_run(const struct agent *agent, const char *action, unsigned timeout_ms,
	       struct agent_answer *ret);

/* Adds to a line as far as it has room. */
void agent_say(char line[FENCING_LINE_MAX], const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* Adds what the agent said, in quotes, plain and without secrets; or that it said nothing. */
void agent_say_words(char line[FENCING_LINE_MAX], const struct agent *agent,
		     const struct agent_answer *answer);
/* What status said; the agent's words, or why it is not known, are added to the line. */
enum fencing_power agent_power(const struct agent *agent, const struct agent_answer *answer,
			       char line[FENCING_LINE_MAX]);

void agent_test(const struct agent *agent, agent_run_fn run, struct fencing_result *ret);
/* on, then status.  DONE: the machine has power. */
void agent_on(const struct agent *agent, agent_run_fn run, struct fencing_result *ret);
/* off, then status until it says off or the time is over. */
void agent_off(const struct agent *agent, agent_run_fn run, struct fencing_result *ret);

#endif
