/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See records.h.  iscsiadm would show the same, but takes a lock and may start iscsid. */
#include "clusterd/iscsi/records.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_types.h"

#define RECORD_MAX 65536u
#define VALUE_MAX  256u
#define AUTH	   "node.session.auth."

static int glob_error(const char *path, int error)
{
	return error != ENOENT && error != ENOTDIR;
}

/* Adds the matches of directory + pattern; the names of directories end in a slash. */
static int matches_add(const char *directory, const char *pattern, glob_t *found)
{
	char path[PATH_MAX];
	int rc;

	(void)snprintf(path, sizeof(path), "%s%s", directory, pattern);
	rc = glob(path, GLOB_MARK | (found->gl_pathc ? GLOB_APPEND : 0), glob_error, found);
	return rc == 0 || rc == GLOB_NOMATCH ? 0 : -EIO;
}

/* The value in a line "key = value", or "". */
static const char *value_of(const char *record, const char *key, char out[VALUE_MAX])
{
	const size_t len = strlen(key);

	out[0] = '\0';
	for (const char *line = record; *line; line += strcspn(line, "\n"), line += *line == '\n')
		if (strncmp(line, key, len) == 0 && strchr(" \t=", line[len])) {
			const char *value = line + len + strspn(line + len, " \t=");

			(void)snprintf(out, VALUE_MAX, "%.*s", (int)strcspn(value, " \t\r\n"),
				       value);
		}
	return out;
}

static void portal_format(const char *address, const char *port, struct cd_iscsi_login *login)
{
	const bool v6 = strchr(address, ':');

	(void)snprintf(login->portal, sizeof(login->portal), "%s%s%s:%.5s", v6 ? "[" : "", address,
		       v6 ? "]" : "", port);
}

/* False: the record lacks what a login needs. */
static bool record_parse(const char *record, struct cd_iscsi_login *login)
{
	char value[VALUE_MAX], port[VALUE_MAX];

	*login = (struct cd_iscsi_login){ .state = CD_ISCSI_NO_SESSION };
	login->automatic = !strcmp(value_of(record, "node.startup", value), "automatic") ||
			   !strcmp(value_of(record, "node.conn[0].startup", value), "automatic");
	login->leading = strcmp(value_of(record, "node.leading_login", value), "Yes") == 0;
	login->scans = strcmp(value_of(record, "node.session.scan", value), "manual") != 0;
	value_of(record, "iface.iscsi_ifacename", value);
	(void)snprintf(login->interface, sizeof(login->interface), "%.71s",
		       value[0] ? value : "default");
	value_of(record, "node.name", login->target);
	value_of(record, "node.conn[0].port", port);
	portal_format(value_of(record, "node.conn[0].address", value), port[0] ? port : "3260",
		      login);
	return login->target[0] && value[0];
}

/* "" for a session that has just ended. */
static const char *attribute(const char *directory, const char *name, char out[VALUE_MAX])
{
	CL_CLEANUP_FREE char *text = NULL;
	char path[PATH_MAX];

	out[0] = '\0';
	(void)snprintf(path, sizeof(path), "%s%s", directory, name);
	if (cd_file_read(path, 4096, &text, NULL) == 0)
		(void)snprintf(out, VALUE_MAX, "%.*s", (int)strcspn(text, "\n"), text);
	return out;
}

static void session_read(const char *root, const char *directory, struct cd_iscsi_login *ret)
{
	char connection[CD_PATH_MAX], value[VALUE_MAX], port[VALUE_MAX];
	glob_t disks = { 0 };

	ret->session = (unsigned)strtoul(strrchr(directory, 'n') + 1, NULL, 10); /* sessionN/ */
	(void)snprintf(connection, sizeof(connection),
		       "%s/sys/class/iscsi_connection/connection%u:0/", root, ret->session);
	attribute(directory, "targetname", ret->target);
	portal_format(attribute(connection, "persistent_address", value),
		      attribute(connection, "persistent_port", port), ret);
	(void)snprintf(ret->interface, sizeof(ret->interface), "%.71s",
		       attribute(directory, "ifacename", value));
	if (strcmp(attribute(directory, "state", value), "LOGGED_IN") != 0)
		ret->state = CD_ISCSI_RECONNECTING;
	else if (matches_add(directory, "device/target*/*/block", &disks) == 0 && !disks.gl_pathc)
		ret->state = CD_ISCSI_NO_LUN;
	else
		ret->state = CD_ISCSI_UP;
	globfree(&disks);
}

static bool serves(const struct cd_iscsi_login *session, const struct cd_iscsi_login *login)
{
	return strcmp(session->target, login->target) == 0 &&
	       (login->leading || (strcasecmp(session->portal, login->portal) == 0 &&
				   strcmp(session->interface, login->interface) == 0));
}

static int sessions_apply(const char *root, struct cd_iscsi_login *logins, int n)
{
	glob_t found = { 0 };
	const int rc = matches_add(root, "/sys/class/iscsi_session/session*", &found);

	for (size_t i = 0; i < found.gl_pathc; i++) {
		struct cd_iscsi_login session;

		session_read(root, found.gl_pathv[i], &session);
		for (struct cd_iscsi_login *login = logins; login < logins + n; login++)
			if (serves(&session, login) && session.state > login->state) {
				login->state = session.state;
				login->session = session.session;
				if (session.state == CD_ISCSI_NO_LUN && !login->scans)
					login->state = CD_ISCSI_UP;
			}
	}
	globfree(&found);
	return rc;
}

/* TARGET/PORTAL/INTERFACE, or TARGET/PORTAL for a record without a portal group. */
static int records_find(const char *root, glob_t *found)
{
	/* Debian 13's, then Debian 12's. */
	static const char *const places[] = { "/var/lib/iscsi/nodes", "/etc/iscsi/nodes" };
	char directory[CD_PATH_MAX];
	int rc = 0;

	for (unsigned i = 0; i < CL_ARRAY_LEN(places) && rc == 0 && !found->gl_pathc; i++) {
		(void)snprintf(directory, sizeof(directory), "%s%s", root, places[i]);
		rc = matches_add(directory, "/*/*", found);
		if (rc == 0)
			rc = matches_add(directory, "/*/*/*", found);
	}
	return rc;
}

static int records_read(const char *root, bool all, struct cd_iscsi_login **ret_logins)
{
	glob_t found = { 0 };
	int rc = records_find(root, &found), n = 0;
	struct cd_iscsi_login *logins = calloc(found.gl_pathc + 1, sizeof(*logins));

	if (!logins)
		rc = -ENOMEM;
	for (size_t i = 0; i < found.gl_pathc && rc == 0; i++) {
		const char *path = found.gl_pathv[i];
		char *record = NULL;
		size_t len;

		if (path[strlen(path) - 1] == '/')
			continue;
		rc = cd_file_read(path, RECORD_MAX, &record, &len);
		if (rc == 0) {
			if (record_parse(record, &logins[n]) && (all || logins[n].automatic))
				(void)snprintf(logins[n++].path, sizeof(logins->path), "%s", path);
			explicit_bzero(record, len); /* CHAP secrets */
			free(record);
		} else if (rc == -ENOENT) { /* deleted meanwhile */
			rc = 0;
		}
	}
	globfree(&found);
	if (rc == 0 && n)
		rc = sessions_apply(root, logins, n);
	*ret_logins = logins;
	return rc < 0 ? rc : n;
}

int cd_iscsi_records_read(const char *root, struct cd_iscsi_login **ret_logins)
{
	return records_read(root, false, ret_logins);
}

int cd_iscsi_records_read_all(const char *root, struct cd_iscsi_login **ret_logins)
{
	return records_read(root, true, ret_logins);
}

static void credentials_print(FILE *out, const char *suffix, const char *user, const char *password)
{
	if (user[0])
		(void)fprintf(out, AUTH "username%s = %s\n" AUTH "password%s = %s\n", suffix, user,
			      suffix, password);
}

int cd_iscsi_record_configure(const struct cd_iscsi_login *login, const struct cd_iscsi_chap *chap)
{
	static const char *const ours[] = { "node.startup", "node.conn[0].startup",
					    AUTH "authmethod", AUTH "username", AUTH "password" };
	char *before = NULL, *after = NULL;
	size_t len = 0;
	int rc = cd_file_read(login->path, RECORD_MAX, &before, NULL);
	FILE *out = rc == 0 ? open_memstream(&after, &len) : NULL;

	if (!out) {
		cl_secret_free(before);
		return rc < 0 ? rc : -ENOMEM;
	}
	for (const char *line = before; *line; line += strcspn(line, "\n"), line += *line == '\n') {
		bool keep = true;

		for (size_t i = 0; i < CL_ARRAY_LEN(ours); i++)
			keep &= strncmp(line, ours[i], strlen(ours[i])) != 0;
		if (keep)
			(void)fprintf(out, "%.*s\n", (int)strcspn(line, "\n"), line);
	}
	(void)fprintf(out, "node.startup = %s\n" AUTH "authmethod = %s\n",
		      chap ? "automatic" : "manual", chap && chap->user[0] ? "CHAP" : "None");
	if (chap) {
		credentials_print(out, "", chap->user, chap->password);
		credentials_print(out, "_in", chap->mutual_user, chap->mutual_password);
	}
	rc = fclose(out) ? -ENOMEM : strcmp(before, after) != 0;
	if (rc > 0)
		rc = cd_file_write(login->path, 0600, after, len) ?: 1;
	cl_secret_free(before);
	cl_secret_free(after);
	return rc;
}

json_t *cd_iscsi_initiator(const char *path)
{
	static const char key[] = "InitiatorName=";
	CL_CLEANUP_FREE char *text = NULL;
	int rc = cd_file_read(path, 65536, &text, NULL);

	if (rc < 0)
		return rc == -ENOENT ? json_string("") : json_null();
	for (const char *line = text; *line; line += strcspn(line, "\n"), line += *line == '\n')
		if (strncmp(line, key, sizeof(key) - 1) == 0)
			return json_stringn(line + sizeof(key) - 1,
					    strcspn(line + sizeof(key) - 1, " \t\r\n"));
	return json_string("");
}
