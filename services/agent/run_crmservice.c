/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs a resource agent by libcrmservice, which gives it OCF's environment.  Its synchronous call waits for SIGCHLD and reads
 * without a limit: so this program has one thread, and its caller ends it when it takes too long.
 *
 * resources_action_create() of 2.1.5 returns NULL for every agent, so the action is a generic one that is then told what it
 * is for.  A systemd unit is started by systemctl, which, unlike the library's call over D-Bus, waits until it is up.
 */
#include "services/agent/run.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <crm/services.h>

#include "services/agent/unit_order.h"

#define OCF_DIR	  "/usr/lib/ocf/resource.d"
#define OCF_TMP	  "/run/resource-agents" /* where agents keep their state */
#define SYSTEMD	  "/usr/bin/systemctl"
#define BOOTED	  "/run/systemd/system" /* sd_booted(3) */
#define UNIT_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789:-_.\\@" /* systemd.unit(5) */

/* meta-data gets none: they are not validated yet, and agents use parameters before they read the action. */
static GHashTable *parameters(const struct service_config *config, const char *action)
{
	GHashTable *table = g_hash_table_new_full(g_str_hash, g_str_equal, free, free);
	unsigned n = strcmp(action, "meta-data") == 0 ? 0 : config->n;

	for (unsigned i = 0; i < n; i++) {
		const char *value = strchr(config->parameters[i], '=');

		g_hash_table_replace(table, strndup(config->parameters[i], (size_t)(value - config->parameters[i])),
				     strdup(value + 1));
	}
	g_hash_table_replace(table, strdup("OCF_CHECK_LEVEL"), strdup("0"));
	return table;
}

/* One line of text, plain, behind what is in out already. */
static void words_add(char out[SERVICE_WORDS_MAX], const char *begin, size_t len)
{
	size_t n = strlen(out);

	for (size_t i = 0; i < len && n + 1 < SERVICE_WORDS_MAX; i++)
		out[n++] = begin[i] >= ' ' && begin[i] <= '~' ? begin[i] : '?';
	out[n] = '\0';
}

/* The last line that says something. */
static void words_last(char out[SERVICE_WORDS_MAX], const char *text)
{
	const char *end = text + strlen(text), *begin;

	while (end > text && (unsigned char)end[-1] <= ' ')
		end--;
	for (begin = end; begin > text && begin[-1] != '\n'; begin--)
		;
	words_add(out, begin, (size_t)(end - begin));
}

/* ---- systemd -------------------------------------------------------------------------------- */

/* systemctl takes patterns, too, and "stop *" would stop all. */
static bool unit_valid(const char *unit)
{
	return *unit != '-' && strspn(unit, UNIT_CHARS) == strlen(unit);
}

#define SYSTEMD_MS 20000

/* Runs `systemctl VERB`; true if its output begins with `expected`. */
static bool systemctl_says(const char *verb, const char *expected)
{
	const char *args[] = { verb, NULL };
	svc_action_t *op = services_action_create_generic(SYSTEMD, args);
	bool says;

	op->timeout = SYSTEMD_MS;
	services_action_sync(op);
	says = op->stdout_data && strncmp(op->stdout_data, expected, strlen(expected)) == 0;
	services_action_free(op);
	return says;
}

static svc_action_t *unit_action(const char *unit, const char *action)
{
	static const struct {
		const char *action, *args[3];
	} verbs[] = {
		{ "monitor", { "is-active" } },
		{ "meta-data", { "show", "--property=LoadState", "--property=UnitFileState" } },
		{ "kill", { "kill", "--signal=KILL" } },
	};
	const char *args[6] = { action };
	unsigned n = 1;

	for (unsigned i = 0; i < CL_ARRAY_LEN(verbs); i++)
		if (strcmp(verbs[i].action, action) == 0)
			for (n = 0; n < CL_ARRAY_LEN(verbs[i].args) && verbs[i].args[n]; n++)
				args[n] = verbs[i].args[n];
	if (strcmp(action, "start") == 0 && unit_order_write(unit))
		(void)systemctl_says("daemon-reload", "");
	/* During a shutdown the unit's stop job is queued behind clusterd's, and so behind the drain that waits for this stop. */
	if (strcmp(action, "stop") == 0 && systemctl_says("is-system-running", "stopping"))
		args[n++] = "--job-mode=ignore-dependencies";
	args[n++] = "--";
	args[n] = unit;
	return services_action_create_generic(SYSTEMD, args);
}

/* What systemctl's status means, as OCF has it. */
static int unit_status(const char *action, const svc_action_t *op)
{
	if (strcmp(action, "stop") == 0 && op->rc == 5)
		return PCMK_OCF_NOT_RUNNING; /* "not loaded" */
	if (op->rc == 0 || strcmp(action, "monitor") != 0)
		return op->rc;
	if (op->rc == 4)
		return PCMK_OCF_NOT_INSTALLED;
	/* "activating", "deactivating": neither here nor there. */
	return op->stdout_data && (strncmp(op->stdout_data, "inactive", 8) == 0 || strncmp(op->stdout_data, "failed", 6) == 0) ?
		       PCMK_OCF_NOT_RUNNING :
		       PCMK_OCF_UNKNOWN_ERROR;
}

/* systemctl says first what is wrong, and then where to read more. */
static void unit_words(char out[SERVICE_WORDS_MAX], const char *unit, const svc_action_t *op)
{
	const char *text = op->stderr_data ? op->stderr_data : "";

	while (strncmp(text, "Warning:", 8) == 0 && strchr(text, '\n'))
		text = strchr(text, '\n') + 1;
	if (!*text && op->stdout_data) {
		snprintf(out, SERVICE_WORDS_MAX, "unit %.80s is ", unit);
		text = op->stdout_data;
	}
	words_add(out, text, strcspn(text, "\n"));
}

/* ---- OCF ------------------------------------------------------------------------------------ */

static svc_action_t *agent_action(const struct service_config *config, const char *provider, const char *type,
				  const char *action)
{
	const char *args[] = { action, NULL };
	char path[256];
	svc_action_t *op;

	snprintf(path, sizeof(path), OCF_DIR "/%s/%s", provider, type);
	if (access(path, X_OK) < 0)
		return NULL;
	(void)mkdir(OCF_TMP, 01755); /* systemd-tmpfiles makes it where there is one */
	op = services_action_create_generic(path, args);
	op->id = strdup(action);
	op->rsc = strdup(config->name);
	op->standard = strdup(PCMK_RESOURCE_CLASS_OCF);
	op->provider = strdup(provider);
	op->agent = strdup(type);
	op->action = strdup(action);
	op->params = parameters(config, action);
	return op;
}

/* NULL: it cannot be asked; then ret says why. */
static svc_action_t *action_make(const struct service_config *config, const char *provider, const char *type, const char *action,
				 struct agent_answer *ret)
{
	svc_action_t *op = NULL;

	if (!type || !*type || strchr(config->agent, '/')) {
		snprintf(ret->words, sizeof(ret->words), "%.100s: there is no such agent here", config->agent);
	} else if (provider) {
		op = agent_action(config, provider, type, action);
		if (!op)
			snprintf(ret->words, sizeof(ret->words), "%.100s: there is no such agent here", config->agent);
	} else if (!unit_valid(type)) {
		snprintf(ret->words, sizeof(ret->words), "'%.80s' is not the name of a unit: allowed are letters, digits and :-_.\\@", type);
	} else if (access(BOOTED, F_OK) < 0) {
		/* So no unit is active. */
		ret->status = strcmp(action, "stop") == 0 ? PCMK_OCF_NOT_RUNNING : PCMK_OCF_NOT_INSTALLED;
		snprintf(ret->words, sizeof(ret->words), "%.80s: this node does not run systemd", config->agent);
	} else {
		op = unit_action(type, action);
	}
	return op;
}

void service_agent_run(const struct service_config *config, const char *action, unsigned timeout_ms,
		       struct agent_answer *ret)
{
	char agent[SERVICE_AGENT_MAX], *rest = agent, *provider = NULL;
	svc_action_t *op;

	memset(ret, 0, sizeof(*ret));
	ret->status = AGENT_NOT_RUN;
	snprintf(agent, sizeof(agent), "%s", config->agent);
	if (strcmp(strsep(&rest, ":"), PCMK_RESOURCE_CLASS_OCF) == 0)
		provider = strsep(&rest, ":");
	op = action_make(config, provider, rest, action, ret);
	if (!op)
		return;
	op->timeout = (int)timeout_ms;
	services_action_sync(op); /* what it returns says nothing that is not in op */
	if (provider)
		words_last(ret->words, op->stderr_data ? op->stderr_data : op->stdout_data ? op->stdout_data : "");
	else
		unit_words(ret->words, rest, op);
	if (op->status == PCMK_EXEC_DONE) {
		ret->status = provider ? op->rc : unit_status(action, op);
		ret->out = op->stdout_data ? strdup(op->stdout_data) : NULL;
	}
	services_action_free(op);
}
