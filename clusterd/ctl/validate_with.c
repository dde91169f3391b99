/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `validate --with`: hosts that are in no cluster yet have no certificates, so the operator's own ssh asks them.  There
 * `validate --facts` prints what the host knows of itself, and clusterd here judges all of them together.
 */
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/table.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/exec.h"
#include "common/cl_cleanup.h"

#define ASK_MS	   90000
#define FACTS_BYTES (1u << 18)
#define HOST_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:_-"

bool ctl_host_valid(const char *host)
{
	return host[0] && host[0] != '-' && strlen(host) < CL_NAME_MAX && !host[strspn(host, HOST_CHARS)];
}

int ctl_validate_facts(struct ctl *ctl)
{
	json_t *reply = NULL;
	int rc = ctl_call(ctl, json_pack("{s:s s:b}", "do", "validate", "facts", 1), ASK_MS, &reply);

	if (rc != CTL_OK)
		return rc;
	json_dumpf(json_object_get(reply, "facts"), stdout, JSON_COMPACT);
	putchar('\n');
	json_decref(reply);
	return CTL_OK;
}

/* null: the name is not known here, though ssh may know it. */
static json_t *address_of(const char *host)
{
	struct addrinfo *found;
	char text[CORE_ADDRESS_MAX];
	int rc;

	if (getaddrinfo(host, NULL, &(struct addrinfo){ .ai_socktype = SOCK_DGRAM }, &found) != 0)
		return json_null();
	rc = getnameinfo(found->ai_addr, found->ai_addrlen, text, sizeof(text), NULL, 0, NI_NUMERICHOST);
	freeaddrinfo(found);
	return rc == 0 ? json_string(text) : json_null();
}

/* {facts, error, at_ms, address}.  A banner may come first: the last line counts, also as the reason of a failure. */
static json_t *host_ask(const char *host)
{
	const char *const argv[] = { "ssh", "-T", "-oBatchMode=yes", "-oConnectTimeout=15", host, "clusterctl validate --facts", NULL };
	CL_CLEANUP_FREE char *out = calloc(1, FACTS_BYTES);
	char error[256], clean[200], *line;
	json_t *facts = NULL;
	size_t len;
	int rc;

	if (!out)
		abort();
	rc = cd_exec_run(argv, ASK_MS, out, FACTS_BYTES);
	for (len = strlen(out); len && strchr("\r\n", out[len - 1]); len--)
		out[len - 1] = '\0';
	line = strrchr(out, '\n') ? strrchr(out, '\n') + 1 : out;
	if (rc == 0)
		facts = json_loads(line, 0, NULL);
	ctl_clean_text(clean, sizeof(clean), rc < 0 ? strerror(-rc) : line[0] ? line : "no answer");
	snprintf(error, sizeof(error), "by ssh: %s", clean);
	return json_pack("{s:o? s:o s:I s:o}", "facts", facts, "error", json_string(facts ? "" : error) ?: json_string(""), "at_ms",
			 (json_int_t)cd_wall_ms(), "address", address_of(host));
}

int ctl_validate_others(struct ctl *ctl, json_t **ret_others)
{
	CL_CLEANUP_FREE char *list = strdup(ctl->with);
	const char *hosts[CL_NODES_MAX - 1];
	unsigned n = 0;

	if (!list)
		abort();
	for (char *rest = list, *host; (host = strsep(&rest, ",")); hosts[n++] = host)
		if (n == CL_ARRAY_LEN(hosts) || !ctl_host_valid(host))
			return ctl_usage_error(ctl, "--with expects up to 15 host names or addresses, separated by commas");
	*ret_others = json_object();
	for (unsigned i = 0; i < n; i++) {
		ctl_progress(ctl, "querying host %u of %u: %s ...", i + 1, n, hosts[i]);
		json_object_set_new(*ret_others, hosts[i], host_ask(hosts[i]));
	}
	ctl_progress_end(ctl);
	return CTL_OK;
}
