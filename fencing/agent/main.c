/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * fence-agent: one question to one fence agent, for clusterd and for a person who tries a device.
 *
 *	fence-agent list | metadata AGENT
 *	fence-agent check | test | off | on	< REQUEST
 *
 * REQUEST is {"agent", "timeout_ms", "plug", "parameters": {NAME: VALUE}, "secrets": {NAME:
 *VALUE}}.  On standard input, for others may read a command line.  The answer is one line of JSON.
 *The exit status is 0 (done), 1 (failed), 2 (not understood), 4 (unknown).
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <jansson.h>

#include "common/cl_file.h"
#include "fencing/agent/metadata.h"
#include "fencing/agent/summary.h"

#define LOCAL_MS 20000u /* for an agent to describe itself */

enum { EXIT_USAGE = 2, EXIT_UNKNOWN = 4 };

static const char *const power_names[] = { "unknown", "on", "off" };

static int answer_tell(json_t *answer, int status)
{
	json_dumpf(answer, stdout, JSON_COMPACT | JSON_ENSURE_ASCII);
	putchar('\n');
	json_decref(answer);
	return fflush(stdout) == 0 ? status : 1;
}

static int error_tell(int status, const char *text)
{
	return answer_tell(json_pack("{s:s}", "error", text), status);
}

/* -- a request -------------------------------------------------------------------------- */

static bool parameters_take(struct agent *agent, const json_t *from, bool secret)
{
	const char *name;
	json_t *value;

	json_object_foreach((json_t *)from, name, value)
	{
		if (agent->n == FENCING_PARAMETERS_MAX || !json_is_string(value))
			return false;
		agent->parameters[agent->n++] =
			(struct agent_parameter){ name, json_string_value(value), secret };
	}
	return true;
}

/* What agent points to is in the request that is returned; NULL: not understood. */
static json_t *request_read(struct agent *agent, const char **ret_plug)
{
	json_t *request = json_loadf(stdin, JSON_REJECT_DUPLICATES, NULL), *parameters = NULL,
	       *secrets = NULL;
	int timeout_ms = 0;

	*ret_plug = NULL;
	if (!request ||
	    json_unpack(request, "{s:s, s:i, s?s, s?o, s?o !}", "agent", &agent->name, "timeout_ms",
			&timeout_ms, "plug", ret_plug, "parameters", &parameters, "secrets",
			&secrets) < 0 ||
	    !cl_name_valid(agent->name) || strncmp(agent->name, "fence_", 6) != 0 ||
	    timeout_ms < (int)FENCING_TIMEOUT_MS_MIN || timeout_ms > (int)FENCING_TIMEOUT_MS_MAX ||
	    !parameters_take(agent, parameters, false) || !parameters_take(agent, secrets, true)) {
		json_decref(request);
		return NULL;
	}
	agent->timeout_ms = (unsigned)timeout_ms;
	return request;
}

/* By its name of today and by that of old agents: each ignores what it does not know. */
static void plug_add(struct agent *agent, const char *plug)
{
	if (!plug)
		return;
	agent->parameters[agent->n++] = (struct agent_parameter){ "plug", plug, false };
	agent->parameters[agent->n++] = (struct agent_parameter){ "port", plug, false };
}

/* -- what can be asked ------------------------------------------------------------------ */

static void check(struct agent *agent, const char *plug, struct fencing_result *ret)
{
	static struct metadata metadata;
	struct agent_answer answer = { .exited = true };
	int rc = metadata_read(agent->name, agent->timeout_ms, &metadata, ret->evidence);

	ret->outcome = rc == -ENOENT ? CL_FAILED : CL_UNKNOWN;
	if (rc < 0)
		return;
	ret->outcome = CL_FAILED;
	if (metadata_check(&metadata, agent, plug, ret->evidence) < 0)
		return;
	plug_add(agent, plug);
	if (metadata.has_validate) /* an optional action */
		agent_run(agent, "validate-all", agent->timeout_ms, &answer);
	ret->outcome = !answer.exited ? CL_UNKNOWN : answer.status ? CL_FAILED : CL_DONE;
	ret->evidence[0] = '\0';
	if (ret->outcome == CL_DONE) {
		agent_say(ret->evidence, "%s accepts these parameters", agent->name);
		return;
	}
	agent_say(ret->evidence, "%s: validate-all ", agent->name);
	if (answer.exited)
		agent_say_words(ret->evidence, agent, &answer);
	else
		agent_say(ret->evidence, "%s", answer.trouble);
}

static int ask(const char *verb)
{
	struct fencing_result result = { 0 };
	struct agent agent = { 0 };
	const char *plug;
	json_t *request = request_read(&agent, &plug);

	if (!request)
		return error_tell(EXIT_USAGE, "invalid request");
	if (strcmp(verb, "check") == 0) {
		check(&agent, plug, &result);
	} else {
		plug_add(&agent, plug);
		if (strcmp(verb, "off") == 0)
			agent_off(&agent, agent_run, &result);
		else if (strcmp(verb, "on") == 0)
			agent_on(&agent, agent_run, &result);
		else
			agent_test(&agent, agent_run, &result);
	}
	answer_tell(json_pack("{s:s, s:s, s:s}", "outcome", cl_outcome_name(result.outcome),
			      "power", power_names[result.power], "evidence", result.evidence),
		    0);
	json_decref(request);
	return result.outcome == CL_DONE ? 0 : result.outcome == CL_FAILED ? 1 : EXIT_UNKNOWN;
}

static int list_tell(void)
{
	char *names = metadata_agents(), *rest = names, about[METADATA_TEXT_MAX];
	json_t *list, *descriptions;

	if (!names)
		return error_tell(1, "libstonithd does not list the agents");
	list = json_array();
	descriptions = json_object();
	for (char *name = strsep(&rest, "\n"); name; name = strsep(&rest, "\n")) {
		if (!cl_name_valid(name))
			continue;
		json_array_append_new(list, json_string(name));
		if (agent_summary_read(name, about))
			json_object_set_new(descriptions, name, json_string(about));
	}
	free(names);
	return answer_tell(json_pack("{s:o, s:o}", "agents", list, "descriptions", descriptions), 0);
}

static json_t *parameter_json(const struct metadata *m, const struct metadata_parameter *p)
{
	json_t *choices = json_array();

	for (const char *at = p->values; (at = strchr(at, '|')) && at[1]; at++)
		json_array_append_new(choices, json_stringn(at + 1, strcspn(at + 1, "|")));
	return json_pack("{s:s, s:s, s:b, s:s, s:s, s:s, s:o, s:b, s:b, s:b}", "name", p->name,
			 "type", metadata_type_name(p->type), "required", p->required, "default",
			 p->initial, "values", p->values, "about", p->about, "choices", choices,
			 "secret", fencing_name_is_secret(p->name), "settable", metadata_is_settable(p),
			 "deprecated", metadata_is_deprecated(m, p));
}

static int metadata_tell(const char *agent)
{
	static struct metadata m;
	char error[FENCING_LINE_MAX];
	json_t *list;

	if (!cl_name_valid(agent))
		return error_tell(EXIT_USAGE, "invalid agent name");
	/* libstonithd runs any program of that name in the agents' directory, /usr/sbin. */
	if (strncmp(agent, "fence_", 6) != 0)
		return error_tell(1, "there is no such agent: the name of a fence agent begins with fence_");
	if (metadata_read(agent, LOCAL_MS, &m, error) < 0)
		return error_tell(1, error);
	list = json_array();
	for (unsigned i = 0; i < m.n; i++)
		json_array_append_new(list, parameter_json(&m, &m.parameters[i]));
	return answer_tell(json_pack("{s:s, s:s, s:b, s:o}", "agent", agent, "about", m.about,
				     "power", m.has_off && m.has_status && !m.cuts_only,
				     "parameters", list),
			   0);
}

/* What clusterd has and an agent needs not: many descriptors, and to be ended last when memory runs
 * out. */
static void limits_lower(void)
{
	if (cl_attribute_write("/proc/self/oom_score_adj", "0") < 0 && errno != ENOENT)
		fprintf(stderr, "fence-agent: oom_score_adj: %s\n", strerror(errno));
	setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 1024, 1024 });
}

int main(int argc, char **argv)
{
	const char *verb = argc > 1 ? argv[1] : "";

	limits_lower();
	/* no memory of ours, which holds secrets, on a disk or in a debugger of another user */
	setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
#ifndef HF_SANITIZERS /* whose search for leaks is a debugger */
	prctl(PR_SET_DUMPABLE, 0);
#endif
	clearenv();
	setenv("PATH", "/usr/sbin:/usr/bin:/sbin:/bin", 1);
	setenv("LC_ALL", "C", 1);
	if (argc == 2 && strcmp(verb, "list") == 0)
		return list_tell();
	if (argc == 3 && strcmp(verb, "metadata") == 0)
		return metadata_tell(argv[2]);
	if (argc == 2 &&
	    (strcmp(verb, "check") == 0 || strcmp(verb, "test") == 0 || strcmp(verb, "off") == 0 ||
	     strcmp(verb, "on") == 0))
		return ask(verb);
	fprintf(stderr, "usage: fence-agent list | metadata AGENT | check|test|off|on < REQUEST\n");
	return EXIT_USAGE;
}
