/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What an agent said, as a line for people, and as a state of power; see agent.h.  Pure. */
#include "fencing/agent/agent.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* The last line of text that is not empty, without blanks around it; its length. */
static size_t last_line(const char *text, const char **ret_line)
{
	const char *end = text + strlen(text), *begin;

	while (end > text && (unsigned char)end[-1] <= ' ')
		end--;
	for (begin = end; begin > text && begin[-1] != '\n'; begin--)
		;
	while (begin < end && (unsigned char)*begin <= ' ')
		begin++;
	*ret_line = begin;
	return (size_t)(end - begin);
}

static void secrets_mask(const struct agent *agent, char *line)
{
	for (unsigned i = 0; i < agent->n; i++) {
		const char *value = agent->parameters[i].value;
		size_t len = strlen(value);
		char *at;

		if (!agent->parameters[i].secret || !len)
			continue;
		for (at = strstr(line, value); at; at = strstr(at + len, value))
			memset(at, '*', len);
	}
}

void agent_say(char line[FENCING_LINE_MAX], const char *format, ...)
{
	size_t len = strlen(line);
	va_list args;

	va_start(args, format);
	vsnprintf(line + len, FENCING_LINE_MAX - len, format, args);
	va_end(args);
}

void agent_say_words(char line[FENCING_LINE_MAX], const struct agent *agent,
		     const struct agent_answer *answer)
{
	/* after the time that the agents' own library puts there */
	static const char mark[] = "ERROR: ";
	char words[AGENT_OUTPUT_MAX], *text;
	const char *begin;
	size_t len = last_line(answer->err, &begin);

	if (!len || (answer->exited && answer->status == 0))
		len = last_line(answer->out, &begin);
	if (!len) {
		agent_say(line, "printed nothing");
		return;
	}
	memcpy(words, begin, len);
	words[len] = '\0';
	secrets_mask(agent, words);
	for (char *c = words; *c; c++)
		if (*c < ' ' || *c > '~')
			*c = '?';
	text = strstr(words, mark);
	agent_say(line, "printed '%.120s'", text ? text + sizeof(mark) - 1 : words);
}

static bool says(const char *text, const char *words)
{
	size_t len = strlen(words);

	for (const char *at = strstr(text, words); at; at = strstr(at + 1, words))
		if ((at == text || at[-1] == '\n') && (at[len] == '\n' || !at[len]))
			return true;
	return false;
}

enum fencing_power agent_power(const struct agent *agent, const struct agent_answer *answer,
			       char line[FENCING_LINE_MAX])
{
	bool on = says(answer->out, "Status: ON"), off = says(answer->out, "Status: OFF");

	if (!answer->exited) {
		agent_say(line, "%s: status: %s", agent->name, answer->trouble);
		return FENCING_POWER_UNKNOWN;
	}
	if (answer->status == 0 && on && !off) {
		agent_say(line, "%s reported 'Status: ON'", agent->name);
		return FENCING_POWER_ON;
	}
	if (answer->status == 2 && off && !on) {
		agent_say(line, "%s reported 'Status: OFF'", agent->name);
		return FENCING_POWER_OFF;
	}
	agent_say(line, "%s: status exited with %d and ", agent->name, answer->status);
	agent_say_words(line, agent, answer);
	return FENCING_POWER_UNKNOWN;
}
