/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The page of a report; see page.h. */
#include "clusterd/ctl/page.h"

#include <time.h>

#include "clusterd/system/html.h"
#include "common/cl_types.h"

static void escaped(FILE *f, const json_t *json)
{
	cd_html_write(f, json_string_value(json));
}

void ctl_page_write(FILE *f, const json_t *reply)
{
	static const char *const cells[] = { "state", "check", "node", "subject", "seen", "allowed", "todo" };
	static const char *const counts[] = { "ok", "warning", "failed", "unknown" };
	time_t when = (time_t)(json_integer_value(json_object_get(reply, "ts_ms")) / 1000);
	const json_t *line, *node;
	char date[40] = "";
	struct tm tm;
	size_t i;

	if (gmtime_r(&when, &tm))
		strftime(date, sizeof(date), "%Y-%m-%d %H:%M:%S UTC", &tm);
	fprintf(f, "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\n"
		   "<title>clusterctl validate, %s</title>\n<style>\n"
		   "body { font: 14px sans-serif; margin: 2em }\n"
		   "table { border-collapse: collapse }\n"
		   "td, th { border: 1px solid #bbb; padding: 4px 8px; text-align: left; vertical-align: top }\n"
		   ".ok td:first-child { background: #cfc }\n.warning td:first-child { background: #ffc }\n"
		   ".failed td:first-child { background: #fbb }\n.unknown td:first-child { background: #ddd }\n"
		   "</style></head><body>\n<h1>clusterctl validate</h1>\n<p>%s; nodes:",
		date, date);
	json_array_foreach(json_object_get(reply, "nodes"), i, node) {
		fputs(i ? ", " : " ", f);
		escaped(f, node);
	}
	fputs("</p>\n<p>", f);
	for (i = 0; i < CL_ARRAY_LEN(counts); i++)
		fprintf(f, "%s%s: %lld", i ? ", " : "", counts[i],
			(long long)json_integer_value(json_object_get(json_object_get(reply, "counts"), counts[i])));
	fputs("</p>\n<table><tr><th>State<th>Check<th>Node<th>Subject<th>Seen<th>Allowed<th>What to do</tr>\n", f);
	json_array_foreach(json_object_get(reply, "lines"), i, line) {
		fputs("<tr class=\"", f);
		escaped(f, json_object_get(line, "state"));
		fputs("\">", f);
		for (size_t c = 0; c < CL_ARRAY_LEN(cells); c++) {
			fputs("<td>", f);
			escaped(f, json_object_get(line, cells[c]));
		}
		fputs("</tr>\n", f);
	}
	fputs("</table></body></html>\n", f);
}
