/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The history of events: what the core traced, the same on every node, and what happened on this one alone.  The newest are
 * kept in memory, all of them by the store.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/core/tolerance/tolerance.h"
#include "clusterd/host/host_int.h"
#include "clusterd/system/field.h"
#include "clusterd/system/node_file.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"

static const char *const reason_names[] = {
	"NONE",
#define CORE_WHY(name, text) #name,
#include "clusterd/core/explain/reasons.h"
#undef CORE_WHY
};

/* Takes over json. */
static void event_add(struct cd *cd, uint64_t id, uint64_t number, json_t *json)
{
	struct cd_event_line *line = &cd->host->events[id % CD_EVENTS_KEPT];

	json_object_set_new(json, "id", json_integer((json_int_t)id));
	json_decref(line->json);
	line->id = id;
	line->number = number;
	line->json = json;
	cd->host->events_next = id + 1;
}

static void event_new(struct cd *cd, uint64_t number, json_t *json)
{
	uint64_t id = cd->host->events_next;
	struct cd_event event = {
		.id = id,
		.seq = number,
		.ts_ms = json_integer_value(json_object_get(json, "ts_ms")),
	};
	CL_CLEANUP_FREE char *text = json_dumps(json, JSON_COMPACT);

	event_add(cd, id, number, json);
	if (!text)
		return;
	event.json = text;
	if (cd->host->store)
		cd_store_event(cd->host->store, &event);
}

void cd_events_load(void *arg, const struct cd_event *event)
{
	struct cd *cd = arg;
	json_t *json = json_loads(event->json, JSON_REJECT_DUPLICATES, NULL);

	if (!json_is_object(json)) {
		json_decref(json);
		return;
	}
	event_add(cd, event->id, event->seq, json);
	if (event->seq > cd->host->traced)
		cd->host->traced = event->seq;
}

void cd_host_event(struct cd *cd, const char *object, const char *name, const char *before,
		   const char *after, const char *text)
{
	char line[2 * CORE_TEXT_MAX];

	/* Like the core's records, it begins with its subject. */
	if (strcmp(name, cd->self->name) == 0)
		snprintf(line, sizeof(line), "node %s: %s", name, text);
	else
		snprintf(line, sizeof(line), "%s on node %s: %s", name, cd->self->name, text);
	if (!cl_log_event(object, name, after, "local", line))
		cl_notice("%s %s: %s -> %s: %s", object, name, before, after, text);
	event_new(cd, 0,
		  json_pack("{s:I s:I s:s s:s s:s s:s s:s s:s s:s}", "ts_ms",
			    (json_int_t)cd_wall_ms(), "seq", (json_int_t)0, "object", object, "name",
			    name, "old", before, "new", after, "reason", "local", "node",
			    cd->self->name, "text", line));
}

static const char *reason_name(const struct core_cause *cause)
{
	return cause->reason < CL_ARRAY_LEN(reason_names) ? reason_names[cause->reason] : "";
}

void cd_event_log(const struct core_state *st, const struct core_trace *trace)
{
	char text[2 * CORE_TEXT_MAX];

	core_trace_render_at(st, trace, cd_wall_ms(), text, sizeof(text));
	if (!cl_log_event(core_object_name(trace->object), trace->name, core_object_state_name(trace->object, trace->after),
			  reason_name(&trace->cause), text))
		cl_notice("%s", text);
}

static json_t *trace_json(const struct core_state *st, const struct core_trace *trace)
{
	const struct core_cause *cause = &trace->cause;
	char text[2 * CORE_TEXT_MAX];

	core_trace_render(st, trace, text, sizeof(text));
	return json_pack("{s:I s:I s:s s:s s:s s:s s:s s:s s:I s:I s:s s:o*}", "ts_ms",
			 (json_int_t)trace->wall_ms, "seq", (json_int_t)trace->seq, "object",
			 core_object_name(trace->object), "name", trace->name, "old",
			 core_object_state_name(trace->object, trace->before), "new",
			 core_object_state_name(trace->object, trace->after), "reason", reason_name(cause),
			 "node", cause->node >= 1 && cause->node <= CL_NODES_MAX ? st->nodes[cause->node].name : "", "n1", (json_int_t)cause->n1, "n2",
			 (json_int_t)cause->n2, "text", text, "takeover", core_trace_is_takeover(st, trace) ? json_true() : NULL);
}

/* What the store had; not where records are missing behind it. */
static void ages_load(struct cd_host *host, bool whole)
{
	uint64_t first = host->events_next > CD_EVENTS_KEPT ? host->events_next - CD_EVENTS_KEPT : 1;

	for (uint64_t id = first; id < host->events_next && whole && !host->ages.loaded; id++) {
		const struct cd_event_line *line = &host->events[id % CD_EVENTS_KEPT];

		if (line->id == id && line->number)
			cd_ages_note_event(host, line->json);
	}
	host->ages.loaded = true;
}

/*
 * After a start the state may lag behind the stored events, and then makes their records again.  After a forced quorum, the same
 * number may stand for another record.
 */
static bool is_known(const struct cd *cd, uint64_t number, const struct core_trace *trace)
{
	for (uint64_t id = cd->host->events_next; id-- > cd_host_events_first(cd);) {
		const uint64_t has = cd_host_event_number(cd, id);

		if (has && has <= number)
			return has == number && cd_field_count(cd_host_event_get(cd, id), "seq") == trace->seq &&
			       cd_field_count(cd_host_event_get(cd, id), "ts_ms") == trace->wall_ms;
	}
	return false;
}

/*
 * Takes the trace records that the state got since the last look.  Their
 * number is the same on every node; a snapshot may have skipped some.
 */
void cd_events_take(struct cd *cd)
{
	const struct core_state *st = &cd->host->replica->st;
	uint64_t first = cd->host->traced;

	if (st->trace_total > CORE_TRACE_MAX && first < st->trace_total - CORE_TRACE_MAX)
		first = st->trace_total - CORE_TRACE_MAX;
	ages_load(cd->host, first == cd->host->traced);
	for (uint64_t n = first; n < st->trace_total; n++) {
		uint64_t back = st->trace_total - n; /* 1: the newest */
		const struct core_trace *trace =
			&st->trace[(st->trace_next + 2 * CORE_TRACE_MAX - back) % CORE_TRACE_MAX];

		if (!is_known(cd, n + 1, trace))
			event_new(cd, n + 1, trace_json(st, trace));
		cd_ages_note(cd->host, trace->object, trace->name, trace->before != trace->after, trace->wall_ms);
	}
	cd->host->traced = st->trace_total;
}

uint64_t cd_host_events_first(const struct cd *cd)
{
	uint64_t next = cd->host->events_next;

	return next > CD_EVENTS_KEPT ? next - CD_EVENTS_KEPT : 1;
}

uint64_t cd_host_events_next(const struct cd *cd)
{
	return cd->host->events_next;
}

json_t *cd_host_event_get(const struct cd *cd, uint64_t id)
{
	const struct cd_event_line *line = &cd->host->events[id % CD_EVENTS_KEPT];

	return line->id == id ? line->json : NULL;
}

uint64_t cd_host_event_number(const struct cd *cd, uint64_t id)
{
	const struct cd_event_line *line = &cd->host->events[id % CD_EVENTS_KEPT];

	return line->id == id ? line->number : 0;
}
