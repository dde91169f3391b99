/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How a message reads: for mail a subject and lines of text, for a web hook JSON.  The hook's member "text" is what chat
 * services show (docs/formats/notify.md).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "clusterd/notices/notices.h"
#include "clusterd/system/field.h"

/* One line of visible ASCII: a subject must not bring headers of its own. */
static void line_clean(char *text)
{
	for (char *c = text; *c; c++)
		if (*c < ' ' || *c > '~')
			*c = *c == '\t' || *c == '\n' ? ' ' : '?';
}

static void time_text(json_int_t ts_ms, char out[32])
{
	time_t when = (time_t)(ts_ms / 1000);
	struct tm tm;

	out[0] = '\0';
	if (gmtime_r(&when, &tm))
		strftime(out, 32, "%Y-%m-%d %H:%M:%S UTC", &tm);
}

/* The events as lines, then what is left out. */
static char *lines_make(const json_t *events, unsigned more)
{
	const json_t *event;
	char *text = NULL;
	size_t len, i;
	FILE *out = open_memstream(&text, &len);

	if (!out)
		abort();
	json_array_foreach(events, i, event) {
		char when[32];

		time_text(json_integer_value(json_object_get(event, "ts_ms")), when);
		fprintf(out, "%s  %s: %s\n", when, cd_field_text(event, "urgency"), cd_field_text(event, "text"));
		fputs(cd_field_text(json_object_get(event, "report"), "text"), out);
	}
	if (more)
		fprintf(out, "... and %u more: `clusterctl events` lists them all\n", more);
	if (fclose(out))
		abort();
	return text;
}

static const char *worst_of(const json_t *events)
{
	uint8_t worst = CORE_URGENCY_INFO, urgency;
	const json_t *event;
	size_t i;

	json_array_foreach(events, i, event)
		if (cd_urgency_parse(cd_field_text(event, "urgency"), &urgency) == 0 && urgency > worst)
			worst = urgency;
	return cd_urgency_name(worst);
}

static char *mail_make(const struct cd_message *m, const char *cluster, const char *node, const char *lines)
{
	char *text;

	if (asprintf(&text,
		     "Subject: %s\nAuto-Submitted: auto-generated\nMIME-Version: 1.0\n"
		     "Content-Type: text/plain; charset=utf-8\n\n%s\n-- \ncluster %s, sent by node %s\n",
		     m->subject, lines, cluster, node) < 0)
		abort();
	return text;
}

struct cd_message *cd_message_new(const char *cluster, const char *node, const json_t *events, unsigned more, bool test)
{
	struct cd_message *m = calloc(1, sizeof(*m));
	size_t count = json_array_size(events) + more;
	char *lines = lines_make(events, more), others[40] = "";
	json_t *json;

	if (!m)
		abort();
	if (count > 1)
		snprintf(others, sizeof(others), " (and %zu more)", count - 1);
	snprintf(m->subject, sizeof(m->subject), "[%s] %.100s%s", cluster,
		 cd_field_text(json_array_get(events, 0), "text"), others);
	line_clean(m->subject);
	m->mail = mail_make(m, cluster, node, lines);
	json = json_pack("{s:s s:s s:s s:s s:b s:O s:i}", "text", lines, "cluster", cluster, "node", node, "urgency",
			 worst_of(events), "test", test, "events", (json_t *)events, "more", (int)more);
	m->hook = json_dumps(json, JSON_COMPACT | JSON_ENSURE_ASCII);
	json_decref(json);
	free(lines);
	if (m->hook)
		return m;
	cd_message_free(m);
	return NULL;
}

void cd_message_free(struct cd_message *message)
{
	if (!message)
		return;
	free(message->mail);
	free(message->hook);
	free(message);
}
