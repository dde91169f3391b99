/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest agent's protocol: QEMU's docs/interop/qemu-ga-ref says what it answers.  See agent_talk.h. */
#include "vmm/control/agent_talk.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DELIMITER 0xffu

int vmm_talk_init(struct vmm_talk *t)
{
	memset(t, 0, sizeof(*t));
	t->line = malloc(VMM_TALK_LINE_MAX);
	return t->line ? 0 : -ENOMEM;
}

void vmm_talk_clear(struct vmm_talk *t)
{
	json_decref(t->answer);
	free(t->line);
	memset(t, 0, sizeof(*t));
}

void vmm_talk_begin(struct vmm_talk *t, const char *command)
{
	json_decref(t->answer);
	t->answer = NULL;
	t->command = command;
	t->id++;
	/* The delimiter ends whatever half a line of ours the agent still has. */
	t->n_out = (size_t)snprintf(t->out, sizeof(t->out),
				    "%c{\"execute\":\"guest-sync-delimited\",\"arguments\":{\"id\":%u}}\n", (int)DELIMITER, t->id);
	t->n_sent = t->n_line = 0;
	t->skip = true;
	t->error[0] = '\0';
	t->state = VMM_TALK_SYNC;
}

static void failed(struct vmm_talk *t, const char *why)
{
	snprintf(t->error, sizeof(t->error), "%s", why);
	t->state = VMM_TALK_FAILED;
}

/* The parser calls itself for each level. */
static bool is_shallow(const char *text, size_t len)
{
	unsigned depth = 0;
	bool quoted = false;

	for (size_t i = 0; i < len; i++) {
		if (quoted && text[i] == '\\')
			i++;
		else if (text[i] == '"')
			quoted = !quoted;
		else if (!quoted && (text[i] == '{' || text[i] == '[') && ++depth > VMM_TALK_DEPTH_MAX)
			return false;
		else if (!quoted && (text[i] == '}' || text[i] == ']') && depth)
			depth--;
	}
	return true;
}

static json_t *line_parse(const struct vmm_talk *t)
{
	return is_shallow(t->line, t->n_line) ? json_loadb(t->line, t->n_line, JSON_REJECT_DUPLICATES, NULL) : NULL;
}

static void synced(struct vmm_talk *t)
{
	json_t *line = line_parse(t);
	json_t *id = json_object_get(line, "return");
	bool ours = json_is_integer(id) && json_integer_value(id) == t->id;

	json_decref(line);
	if (!ours) {
		t->skip = true; /* of an exchange that was given up */
		return;
	}
	if (!t->command) {
		t->state = VMM_TALK_DONE;
		return;
	}
	t->n_out = (size_t)snprintf(t->out, sizeof(t->out), "%s\n", t->command);
	t->n_sent = 0;
	t->state = VMM_TALK_ANSWER;
}

static void answered(struct vmm_talk *t)
{
	json_t *line = line_parse(t);
	const char *why = json_string_value(json_object_get(json_object_get(line, "error"), "desc"));

	t->answer = json_incref(json_object_get(line, "return"));
	if (t->answer)
		t->state = VMM_TALK_DONE;
	else
		failed(t, why ? why : "malformed reply");
	json_decref(line);
}

static void byte_take(struct vmm_talk *t, uint8_t byte)
{
	if (t->state == VMM_TALK_SYNC && byte == DELIMITER) {
		t->skip = false;
		t->n_line = 0;
		return;
	}
	if (t->skip)
		return;
	if (byte != '\n') {
		if (t->n_line < VMM_TALK_LINE_MAX)
			t->line[t->n_line++] = (char)byte;
		else if (t->state == VMM_TALK_SYNC)
			t->skip = true;
		else
			failed(t, "reply too long");
		return;
	}
	if (t->state == VMM_TALK_SYNC)
		synced(t);
	else
		answered(t);
	t->n_line = 0;
}

void vmm_talk_input(struct vmm_talk *t, const uint8_t *data, size_t len_bytes)
{
	for (size_t i = 0; i < len_bytes && (t->state == VMM_TALK_SYNC || t->state == VMM_TALK_ANSWER); i++)
		byte_take(t, data[i]);
}
