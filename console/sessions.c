/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See sessions.h. */
#include "console/sessions.h"

#include <stdio.h>
#include <string.h>

static void hex(const uint8_t bytes[CON_SECRET_BYTES], char out[CON_SECRET_TEXT])
{
	for (unsigned i = 0; i < CON_SECRET_BYTES; i++)
		snprintf(out + 2 * i, 3, "%02x", bytes[i]);
}

bool con_secret_same(const char *a, const char *b)
{
	unsigned char differs = 0;

	if (strlen(a) != strlen(b) || !a[0])
		return false;
	for (size_t i = 0; a[i]; i++)
		differs |= (unsigned char)(a[i] ^ b[i]);
	return !differs;
}

static bool over(const struct con_session *session, uint64_t now_ms)
{
	return now_ms - session->begin_ms >= CON_LIFE_MS || now_ms - session->used_ms >= CON_IDLE_MS || session->revoked[0];
}

void con_session_end(struct con_session *session)
{
	memset(session, 0, sizeof(*session));
}

struct con_session *con_session_begin(struct con_sessions *s, const struct con_login *login, uint64_t now_ms)
{
	struct con_session *place = &s->list[0];

	for (unsigned i = 0; i < CON_SESSIONS_MAX; i++)
		if (!s->list[i].id || s->list[i].used_ms < place->used_ms) {
			place = &s->list[i];
			if (!place->id)
				break;
		}
	*place = (struct con_session){ .id = ++s->last_id, .admin = login->admin, .begin_ms = now_ms, .used_ms = now_ms };
	place->rechecked_ms = place->confirmed_ms = now_ms;
	place->operator = login->operator;
	snprintf(place->user, sizeof(place->user), "%s", login->user);
	snprintf(place->address, sizeof(place->address), "%s", login->address);
	hex(login->random[0], place->cookie);
	hex(login->random[1], place->csrf);
	return place;
}

enum con_found con_session_find(struct con_sessions *s, const char *cookie, const char *address, uint64_t now_ms,
				struct con_session **ret_session)
{
	struct con_session *found = NULL;

	*ret_session = NULL;
	if (!cookie || strlen(cookie) != CON_SECRET_TEXT - 1)
		return CON_NONE;
	for (unsigned i = 0; i < CON_SESSIONS_MAX; i++)
		if (s->list[i].id && con_secret_same(s->list[i].cookie, cookie))
			found = &s->list[i];
	if (!found)
		return CON_NONE;
	if (found->revoked[0]) {
		*ret_session = found;
		return CON_REVOKED;
	}
	if (over(found, now_ms) || strcmp(found->address, address) != 0) {
		enum con_found why = over(found, now_ms) ? CON_OVER : CON_ELSEWHERE;

		con_session_end(found);
		return why;
	}
	found->used_ms = now_ms;
	*ret_session = found;
	return CON_FOUND;
}

struct con_session *con_session_get(struct con_sessions *s, uint64_t id, uint64_t now_ms)
{
	for (unsigned i = 0; id && i < CON_SESSIONS_MAX; i++)
		if (s->list[i].id == id)
			return over(&s->list[i], now_ms) ? NULL : &s->list[i];
	return NULL;
}

struct con_session *con_session_due(struct con_sessions *s, uint64_t now_ms)
{
	struct con_session *due = NULL;

	for (struct con_session *one = s->list; one < s->list + CON_SESSIONS_MAX; one++) {
		if (!one->id || over(one, now_ms))
			continue;
		if (now_ms - one->confirmed_ms >= CON_UNCHECKED_MS)
			snprintf(one->revoked, sizeof(one->revoked), "the account could not be checked for ten minutes");
		else if (now_ms - one->rechecked_ms >= CON_RECHECK_MS && (!due || one->rechecked_ms < due->rechecked_ms))
			due = one;
	}
	if (due)
		due->rechecked_ms = now_ms;
	return due;
}
