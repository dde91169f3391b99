/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands on fence devices. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/table.h"
#include "clusterd/ctl/text_file.h"
#include "common/cl_cleanup.h"

#define QUESTION_MS 60000
#define SECRETS_MAX 65536u

static bool pair_add(json_t *object, char *line)
{
	char *value = strchr(line, '=');

	if (!value || value == line)
		return false;
	*value++ = '\0';
	return json_object_set_new(object, line, json_string(value)) == 0;
}

/* Lines NAME=VALUE; what is in them is never shown. */
static int secrets_read(const struct ctl *ctl, json_t *secrets)
{
	char *text = NULL, *rest, *line;
	unsigned number = 0;
	int rc = ctl_text_file_read(ctl->secret_file, SECRETS_MAX, &text, NULL);

	if (rc < 0)
		return ctl_error(ctl, CTL_USAGE, "EINVAL", "%s: %s", ctl->secret_file, ctl_text_file_error(rc));
	rest = text;
	while ((line = strsep(&rest, "\n"))) {
		const char *equals = strchr(line, '=');

		number++;
		if (line[0] != '#' && equals)
			ctl_secret_warn(ctl->secret_file, number, equals + 1, strlen(equals + 1));
		if (line[strspn(line, " \t")] && line[0] != '#' && !pair_add(secrets, line)) {
			rc = ctl_error(ctl, CTL_USAGE, "EINVAL", "%s:%u: expected NAME=VALUE",
				       ctl->secret_file, number);
			break;
		}
	}
	cl_secret_free(text);
	if (rc == CTL_OK && !json_object_size(secrets))
		fprintf(stderr, "clusterctl: warning: %s holds no secret\n", ctl->secret_file);
	return rc;
}

static int period_set(const struct ctl *ctl, json_t *request, const char *key, const char *text)
{
	uint64_t ms;

	if (!text)
		return CTL_OK;
	if (ctl_period_parse(text, 1000, &ms) < 0)
		return ctl_error(ctl, CTL_USAGE, "EINVAL", "'%.40s': expected a time, as 30s", text);
	json_object_set_new(request, key, json_integer((json_int_t)ms));
	return CTL_OK;
}

static int add_request(const struct ctl *ctl, json_t *request)
{
	json_t *nodes = json_array(), *parameters = json_object(), *secrets = json_object();
	uint64_t level;
	int rc;

	json_object_set_new(request, "nodes", nodes);
	json_object_set_new(request, "parameters", parameters);
	json_object_set_new(request, "secrets", secrets);
	for (unsigned i = 0; i < ctl->n_nodes; i++) {
		const char *plug = strchr(ctl->nodes[i], '=');
		int len = plug ? (int)(plug - ctl->nodes[i]) : (int)strlen(ctl->nodes[i]);

		json_array_append_new(nodes, json_pack("{s:s% s:s*}", "node", ctl->nodes[i], (size_t)len,
						       "plug", plug ? plug + 1 : NULL));
	}
	for (unsigned i = 0; i < ctl->n_parameters; i++) {
		CL_CLEANUP_FREE char *copy = strdup(ctl->parameters[i]);

		if (!copy || !pair_add(parameters, copy))
			return ctl_error(ctl, CTL_USAGE, "EINVAL", "--parameter '%.80s': expected NAME=VALUE",
					 ctl->parameters[i]);
	}
	if (ctl->level) {
		if (ctl_number_parse(ctl->level, 1, CORE_DEVICE_LEVELS, &level) < 0)
			return ctl_error(ctl, CTL_USAGE, "EINVAL", "--level '%.40s': allowed 1 to %u", ctl->level,
					 CORE_DEVICE_LEVELS);
		json_object_set_new(request, "level", json_integer((json_int_t)level));
	}
	rc = period_set(ctl, request, "off_ms", ctl->off_time);
	if (rc == CTL_OK)
		rc = period_set(ctl, request, "delay_ms", ctl->delay);
	return rc == CTL_OK && ctl->secret_file ? secrets_read(ctl, secrets) : rc;
}

int ctl_fence_device_add(struct ctl *ctl)
{
	json_t *request;
	int rc;

	if (!ctl->agent || !ctl->n_nodes)
		return ctl_usage_error(ctl, ctl->agent ? "--node is needed" : "--agent is needed");
	request = json_pack("{s:s s:s s:s}", "do", "fence-device-add", "name", ctl->argv[0], "agent", ctl->agent);
	if (!request)
		return ctl_usage_error(ctl, "a name is not valid UTF-8");
	rc = add_request(ctl, request);
	if (rc == CTL_OK)
		return ctl_change(ctl, request);
	json_decref(request);
	return rc;
}

/* "n1, n2=3 (not seen on)" */
static void nodes_text(const json_t *nodes, char *out, size_t cap_bytes)
{
	const json_t *node;
	size_t i, len = 0;

	out[0] = '\0';
	json_array_foreach(nodes, i, node) {
		const char *plug = ctl_text(node, "plug");

		if (len < cap_bytes)
			len += (size_t)snprintf(out + len, cap_bytes - len, "%s%s%s%s%s", len ? ", " : "",
						ctl_text(node, "node"), plug[0] ? "=" : "", plug,
						json_is_true(json_object_get(node, "seen_on")) ?
							"" :
							" (no proof yet)");
	}
}

void ctl_show_fence_devices(const json_t *devices)
{
	static const char *const heads[] = { "DEVICE", "AGENT", "LEVEL", "NODES", "LAST TEST" };
	struct ctl_table table = { .heads = heads, .columns = CL_ARRAY_LEN(heads) };
	const json_t *d;
	char nodes[512];
	size_t i;

	json_array_foreach(devices, i, d) {
		nodes_text(json_object_get(d, "nodes"), nodes, sizeof(nodes));
		ctl_table_add(&table, "%s", ctl_text(d, "name"));
		ctl_table_add(&table, "%s", ctl_text(d, "agent"));
		ctl_table_add(&table, "%lld", (long long)ctl_number(d, "level"));
		ctl_table_add(&table, "%s", nodes);
		ctl_table_add(&table, "%s", ctl_text(d, "reason"));
	}
	ctl_table_print(&table, stdout);
}

/* One agent: its parameters; else the names of all. */
int ctl_fence_agents(struct ctl *ctl)
{
	json_t *reply = NULL, *item;
	size_t i;
	int rc = ctl_query(ctl, json_pack("{s:s s:s*}", "do", "fence-agents", "agent", ctl->agent), QUESTION_MS,
			  &reply);

	if (!reply)
		return rc;
	json_array_foreach(json_object_get(reply, "agents"), i, item)
		printf("%s\n", json_string_value(item) ? json_string_value(item) : "?");
	if (ctl->agent)
		printf("%s\n", ctl_text(reply, "about"));
	json_array_foreach(json_object_get(reply, "parameters"), i, item)
		printf("  %-24s %s%s\n", ctl_text(item, "name"),
		       json_is_true(json_object_get(item, "required")) ? "(needed) " : "", ctl_text(item, "about"));
	json_decref(reply);
	return CTL_OK;
}
