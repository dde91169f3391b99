/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The sessions of this node's web console, so that an administrator can list and end them. The
 * console owns the sessions and reports them every few seconds. Any thread may call.
 */
#ifndef CD_SESSIONS_H
#define CD_SESSIONS_H

#include <jansson.h>
#include <stdbool.h>

#define CD_SESSION_ID_TEXT 17u
#define CD_SESSION_ENDED   "an administrator has ended the session"

/* At a login, so that a session can be ended before its first report. The ID is no secret. */
void cd_session_add(const char *id, const char *user, const char *from, const char *role);
/*
 * Takes [{id, user, from, role, age_ms, idle_ms}], all of the console's sessions. Returns the IDs
 * of those that the console must end.
 */
json_t *cd_sessions_report(const json_t *sessions);
bool cd_session_is_ended(const char *id);
/* Ends every session that has begun so far, reported or not, except this one. id "": all. */
void cd_sessions_end_except(const char *id);

/*
 * Both return {ok, sessions: {node, list: [{id, user, from, role, node, login_ms, used_ms}]}}: all
 * sessions, or those that were ended. id "": all of the user's.
 */
json_t *cd_sessions_list(const char *node);
json_t *cd_sessions_end(const char *node, const char *user, const char *id);

#endif
