/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The report as one HTML page, which loads nothing.  All of the report's texts are escaped. */
#include <string.h>
#include <time.h>

#include "clusterd/drill/drill.h"
#include "clusterd/system/field.h"
#include "clusterd/system/html.h"

void cd_drill_figures_text(const json_t *figures, char *out, size_t cap_bytes)
{
	size_t len = 0;

	out[0] = 0;
	for (unsigned i = 0; i < CORE_FIGURES && len < cap_bytes; i++) {
		const struct core_figure_words *words = core_figure(i);
		const unsigned long long value = cd_field_count(figures, words->key);
		const char *comma = len ? ", " : "";

		if (!value)
			continue;
		if (!words->unit[0])
			len += (size_t)snprintf(out + len, cap_bytes - len, "%s%llu %s", comma,
						value, words->label);
		else if (value >= 1000 && !strcmp(words->unit, "ms"))
			len += (size_t)snprintf(out + len, cap_bytes - len, "%s%s %.1f s", comma,
						words->label, (double)value / 1000);
		else
			len += (size_t)snprintf(out + len, cap_bytes - len, "%s%s %llu %s", comma,
						words->label, value, words->unit);
	}
}

/* Writes the format, with each {KEY} replaced by that member of the object. */
static void fill(FILE *out, const json_t *object, const char *format)
{
	for (const char *open; (open = strchr(format, '{'));) {
		const size_t len = strcspn(open + 1, "}");
		const json_t *value = json_object_getn(object, open + 1, len);
		const time_t at = (time_t)(json_integer_value(value) / 1000);
		char date[32] = "never";
		struct tm utc;

		(void)fwrite(format, 1, (size_t)(open - format), out);
		format = open + len + 2;
		if (len > 3 && !strncmp(open + len - 2, "_ms", 3)) {
			if (at && gmtime_r(&at, &utc))
				(void)strftime(date, sizeof(date), "%F %R UTC", &utc);
			(void)fputs(date, out);
		} else if (json_is_integer(value)) {
			(void)fprintf(out, "%lld", json_integer_value(value));
		} else if (json_is_string(value)) {
			cd_html_write(out, json_string_value(value));
		}
		for (size_t i = 0; i < json_array_size(value); i++) {
			(void)fputs(i ? ", " : "", out);
			cd_html_write(out, json_string_value(json_array_get(value, i)));
		}
	}
	(void)fputs(format, out);
}

static void step_write(FILE *out, const json_t *step)
{
	const bool migrates = !strcmp(cd_field_text(step, "name"), "migrate");
	const json_t *item;

	fill(out, step,
	     "<tr class=\"step\"><th>{name}<td class=\"{result}\">{result}"
	     "<td>{does}. Last passed: {passed_ms}.");
	if (json_array_size(json_object_get(step, "changed")))
		fill(out, step, " <b>Changed since: {changed}.</b>");
	for (size_t i = 0; (item = json_array_get(json_object_get(step, "items"), i)); i++) {
		fill(out, item,
		     migrates ? "\n<tr><td>{node} to {subject}" : "\n<tr><td>{node} {subject}");
		fill(out, item, "<td class=\"{result}\">{result}<td>{figures_text}");
		if (cd_field_text(item, "cause")[0])
			fill(out, item, "<p><b>{cause}.</b> {details}<p>{remedy}.");
		else if (cd_field_text(item, "details")[0])
			fill(out, item, "<p>{details}");
	}
	(void)fputs("\n", out);
}

/* Parts that differ in nothing that is shown stand once. */
static void parts_write(FILE *out, const json_t *parts, const char *format)
{
	const json_t *part;

	(void)fputs("<td>", out);
	for (size_t i = 0; (part = json_array_get(parts, i)); i++) {
		bool repeats = false;

		for (size_t k = 0; k < i; k++)
			repeats |= !strcmp(cd_field_text(part, "model"),
					   cd_field_text(json_array_get(parts, k), "model")) &&
				   !strcmp(cd_field_text(part, "firmware"),
					   cd_field_text(json_array_get(parts, k), "firmware"));
		if (!repeats)
			fill(out, part, format);
	}
}

static void node_write(FILE *out, const json_t *node)
{
	const json_t *server = json_object_get(node, "server");

	fill(out, node, "<tr><th>{node}<td>");
	fill(out, server,
	     "<p>{vendor} {model}, BIOS {firmware}<p>{processor}, microcode {microcode}");
	if (cd_field_text(server, "serial")[0])
		fill(out, server, "<p>Serial number {serial}");
	fill(out, node, "<p>Linux {kernel}, Holdfast {version}");
	parts_write(out, json_object_get(node, "adapters"),
		    "<p>{kind} {model} ({driver}) {firmware}");
	parts_write(out, json_object_get(node, "luns"),
		    "<p>{vendor} {model} {firmware}, paths: {paths}");
	parts_write(out, json_object_get(node, "watchdogs"), "<p>{identity}");
	(void)fputs("\n", out);
}

void cd_drill_page_write(FILE *out, const json_t *report)
{
	const json_t *part;
	const char *name;

	(void)fputs("<!DOCTYPE html>\n<html lang=\"en\"><meta charset=\"utf-8\">\n"
		    "<title>Holdfast drill</title>\n<style>\n"
		    "body { font: 14px sans-serif; margin: 2em }\np { margin: 0.2em 0 }\n"
		    "table { border-collapse: collapse; width: 100% }\n"
		    "td, th { border: 1px solid #bbb; padding: 3px 8px; text-align: left; "
		    "vertical-align: top }\n.step { background: #f2f2f2 }\n"
		    ".pass { background: #cfc }\n.fail { background: #fbb }\n"
		    ".not-tested { background: #ddd; white-space: nowrap }\n</style>\n",
		    out);
	fill(out, report,
	     "<h1>Holdfast drill {cluster}</h1>\n<p>Last drill: <b>{state}</b>, started "
	     "{started_ms}. Each step shows its newest result. The hardware is that of {ts_ms}.\n"
	     "<h2>Steps</h2>\n<table><tr><th>Step<th>Result<th>Figures and findings\n");
	for (size_t i = 0; (part = json_array_get(json_object_get(report, "steps"), i)); i++)
		step_write(out, part);
	(void)fputs("</table>\n<h2>Hardware and firmware</h2>\n"
		    "<table><tr><th>Node<th>Server<th>Adapters<th>Arrays<th>Watchdog\n",
		    out);
	for (size_t i = 0; (part = json_array_get(json_object_get(report, "hardware"), i)); i++)
		node_write(out, part);
	json_object_foreach(json_object_get(report, "silent"), name, part)
	{
		(void)fputs("<tr><th>", out);
		cd_html_write(out, name);
		(void)fputs("<td colspan=\"4\">The node did not answer.\n", out);
	}
	(void)fputs("</table>\n</html>\n", out);
}
