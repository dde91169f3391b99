/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See sessions.h. A console that hangs keeps its sessions, so silence removes none before its time.
 */
#include "clusterd/access/sessions.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/system/field.h"
#include "common/cl_time.h"

#define SESSIONS_MAX 512u   /* twice the console's limit */
#define FIRST_MS     10000u /* a report may have left the console before the login's reply came */
#define LIFE_MS	     (12ull * 60 * 60 * 1000) /* the console's CON_LIFE_MS */

struct session {
	char id[CD_SESSION_ID_TEXT]; /* "": the slot is free */
	char user[64], from[64], role[12];
	uint64_t seen_ms;	  /* of the login or the latest report */
	uint64_t age_ms, idle_ms; /* at that time */
	bool reported, ended;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the table */
static struct session table[SESSIONS_MAX];
static uint64_t all_ended_ms; /* of the latest cd_sessions_end_except(), or 0 */

static struct session *find(const char *id)
{
	for (struct session *s = table; id[0] && s < table + SESSIONS_MAX; s++)
		if (!strcmp(s->id, id))
			return s;
	return NULL;
}

/* A full table loses the entry that was seen least recently. */
static struct session *add(const char *id, const char *user, const char *from, const char *role)
{
	struct session *slot = table;

	for (struct session *s = table; slot->id[0] && s < table + SESSIONS_MAX; s++)
		if (!s->id[0] || s->seen_ms < slot->seen_ms)
			slot = s;
	*slot = (struct session){ .seen_ms = cl_now_ms() };
	snprintf(slot->id, sizeof(slot->id), "%s", id);
	snprintf(slot->user, sizeof(slot->user), "%s", user);
	snprintf(slot->from, sizeof(slot->from), "%s", from);
	snprintf(slot->role, sizeof(slot->role), "%s", role);
	return slot;
}

void cd_session_add(const char *id, const char *user, const char *from, const char *role)
{
	pthread_mutex_lock(&lock);
	add(id, user, from, role);
	pthread_mutex_unlock(&lock);
}

static uint64_t span_read(const json_t *row, const char *key)
{
	const json_int_t ms = json_integer_value(json_object_get(row, key));

	return ms < 0 ? 0 : (uint64_t)ms < LIFE_MS ? (uint64_t)ms : LIFE_MS;
}

json_t *cd_sessions_report(const json_t *sessions)
{
	bool present[SESSIONS_MAX] = { false };
	json_t *ended = json_array();
	uint64_t now_ms;

	pthread_mutex_lock(&lock);
	now_ms = cl_now_ms();
	for (size_t i = 0; i < json_array_size(sessions) && i < SESSIONS_MAX; i++) {
		const json_t *row = json_array_get(sessions, i);
		const char *id = cd_field_text(row, "id");
		struct session *s = find(id);

		if (strlen(id) != CD_SESSION_ID_TEXT - 1)
			continue;
		if (!s) { /* clusterd has restarted */
			s = add(id, cd_field_text(row, "user"), cd_field_text(row, "from"),
				cd_field_text(row, "role"));
			s->ended = all_ended_ms && span_read(row, "age_ms") > now_ms - all_ended_ms;
		}
		present[s - table] = s->reported = true;
		s->seen_ms = now_ms;
		s->age_ms = span_read(row, "age_ms");
		s->idle_ms = span_read(row, "idle_ms");
		if (s->ended)
			json_array_append_new(ended, json_string(id));
	}
	for (unsigned i = 0; i < SESSIONS_MAX; i++)
		if (!present[i] && (table[i].reported || now_ms > table[i].seen_ms + FIRST_MS))
			table[i].id[0] = 0;
	pthread_mutex_unlock(&lock);
	return ended;
}

bool cd_session_is_ended(const char *id)
{
	const struct session *s;
	bool ended;

	pthread_mutex_lock(&lock);
	s = find(id);
	ended = s && s->ended;
	pthread_mutex_unlock(&lock);
	return ended;
}

void cd_sessions_end_except(const char *id)
{
	pthread_mutex_lock(&lock);
	all_ended_ms = cl_now_ms();
	for (struct session *s = table; s < table + SESSIONS_MAX; s++)
		s->ended |= s->id[0] && strcmp(s->id, id) != 0;
	pthread_mutex_unlock(&lock);
}

static json_t *session_view(const struct session *s, const char *node, uint64_t silent_ms)
{
	const uint64_t seen_wall_ms = cl_clock_ms(CLOCK_REALTIME) - silent_ms;

	return json_pack("{s:s s:s s:s s:s s:s s:I s:I}", "id", s->id, "user", s->user, "from",
			 s->from, "role", s->role, "node", node, "login_ms",
			 (json_int_t)(seen_wall_ms - s->age_ms), "used_ms",
			 (json_int_t)(seen_wall_ms - s->idle_ms));
}

/* user NULL: ends nothing, and lists all. */
static json_t *sessions_select(const char *node, const char *user, const char *id)
{
	json_t *list = json_array();

	pthread_mutex_lock(&lock);
	for (struct session *s = table; s < table + SESSIONS_MAX; s++) {
		const uint64_t silent_ms = cl_now_ms() - s->seen_ms;

		if (!s->id[0] || s->ended || s->age_ms + silent_ms > LIFE_MS)
			continue;
		if (user && (strcmp(s->user, user) != 0 || (id[0] && strcmp(s->id, id) != 0)))
			continue;
		s->ended = user != NULL;
		json_array_append_new(list, session_view(s, node, silent_ms));
	}
	pthread_mutex_unlock(&lock);
	return json_pack("{s:b s:{s:s s:o}}", "ok", 1, "sessions", "node", node, "list", list);
}

json_t *cd_sessions_list(const char *node)
{
	return sessions_select(node, NULL, "");
}

json_t *cd_sessions_end(const char *node, const char *user, const char *id)
{
	return sessions_select(node, user, id);
}
