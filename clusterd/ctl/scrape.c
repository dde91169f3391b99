/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `metrics`: what metrics.c and metrics_meters.c make of clusterd's replies, on a terminal, or as the answer to one HTTP
 * request on standard input.  The second is for a socket unit of systemd that starts this program for each connection.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/drill/commands.h"
#include "clusterd/ctl/metrics.h"
#include "clusterd/ctl/network/network.h"
#include "clusterd/ctl/protect/protect.h"
#include "common/cl_cleanup.h"

#define QUESTION_MS 30000
#define IMPORTS_MS  2000  /* a volume that hangs must not cost the other metrics */
#define HTTP_MAX    8192u /* a request's first line and headers */

/* Up to the empty line, which may never come: a socket's unit ends this process after a while. */
static bool http_request(bool *ret_open)
{
	char line[HTTP_MAX];
	size_t have = 0;

	while (have < sizeof(line) - 1) {
		ssize_t n = read(STDIN_FILENO, line + have, sizeof(line) - 1 - have);

		if (n <= 0)
			return false;
		have += (size_t)n;
		line[have] = '\0';
		if (!strstr(line, "\r\n\r\n"))
			continue;
		*ret_open = strstr(line, "application/openmetrics-text") != NULL;
		return strncmp(line, "GET /metrics", 12) == 0 && (line[12] == ' ' || line[12] == '?');
	}
	return false;
}

static void imports_add(struct ctl *ctl, json_t *status)
{
	json_auto_t *reply = NULL;

	(void)ctl_ask(ctl, ctl_request_new("import-status"), IMPORTS_MS, &reply);
	if (json_object_set(status, "imports", json_object_get(reply, "imports")) < 0 || json_array_size(json_object_get(reply, "warnings")))
		json_object_set_new(status, "imports_unchecked", json_true());
}

/* What is measured comes second: without it the state is still worth reading. */
static int text_make(struct ctl *ctl, char **ret_text)
{
	json_t *status, *meters = NULL;
	json_auto_t *networks = NULL, *storage = NULL;
	size_t len;
	FILE *text;
	int rc = ctl_call(ctl, ctl_request_new("status"), QUESTION_MS, &status);

	if (rc != CTL_OK)
		return rc;
	text = open_memstream(ret_text, &len);
	if (!text)
		abort();
	if (ctl_number(status, "level") >= CORE_LEVEL_R4)
		imports_add(ctl, status);
	ctl_metrics_print(text, status);
	ctl_protect_metrics_print(text, status);
	ctl_drill_metrics_print(text, json_object_get(status, "drill"));
	if (ctl_call(ctl, ctl_request_new("meters"), QUESTION_MS, &meters) == CTL_OK)
		ctl_metrics_meters_print(text, meters);
	if (ctl_number(status, "level") >= CORE_LEVEL_R3 &&
	    ctl_call(ctl, json_pack("{s:s s:b}", "do", "network-list", "local", 1), QUESTION_MS, &networks) == CTL_OK)
		ctl_network_metrics_print(text, networks);
	if (ctl_number(status, "level") >= CORE_LEVEL_R5 &&
	    ctl_call(ctl, json_pack("{s:s s:b}", "do", "storage-list", "local", 1), QUESTION_MS, &storage) == CTL_OK)
		ctl_storage_metrics_print(text, storage);
	if (fclose(text))
		abort();
	json_decref(status);
	json_decref(meters);
	return CTL_OK;
}

int ctl_metrics(struct ctl *ctl)
{
	CL_CLEANUP_FREE char *text = NULL;
	bool open = false;
	int rc;

	if (ctl->http && !http_request(&open)) {
		printf("HTTP/1.0 404 Not Found\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\nthere is /metrics\n");
		return CTL_OK;
	}
	rc = text_make(ctl, &text);
	if (rc != CTL_OK) {
		if (ctl->http)
			printf("HTTP/1.0 503 Service Unavailable\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n"
			       "clusterd does not answer on this node\n");
		return rc;
	}
	if (ctl->http)
		printf("HTTP/1.0 200 OK\r\nContent-Type: %s; charset=utf-8\r\nConnection: close\r\n\r\n",
		       open ? "application/openmetrics-text; version=1.0.0" : "text/plain; version=0.0.4");
	if (open)
		ctl_metrics_open(stdout, text);
	else
		fputs(text, stdout);
	return CTL_OK;
}
