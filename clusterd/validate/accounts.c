/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See accounts.h. */
#include "clusterd/validate/accounts.h"

#include <stdlib.h>

#include "clusterd/core/core.h"
#include "clusterd/system/paths.h"
#include "common/cl_account.h"
#include "common/cl_cleanup.h"

#define FILE_MAX    (16u << 20)
#define GID_FIRST   1000
#define GID_NOGROUP 65534

/* NAME:PASSWORD:ID:MORE, where MORE is the members of a group or the primary group of a user. */
struct entry {
	char *name, *more;
	long long id;
};

/* Splits the text in place, and skips malformed lines. */
static bool entry_next(char **text, struct entry *ret)
{
	for (char *line; (line = strsep(text, "\n"));) {
		const char *id;

		ret->name = strsep(&line, ":");
		(void)strsep(&line, ":");
		id = strsep(&line, ":");
		ret->more = strsep(&line, ":");
		if (!ret->more || !ret->name[0] || strchr("#+-", ret->name[0]) ||
		    strlen(ret->name) >= CORE_ACCESS_NAME_MAX || id[0] < '0' || id[0] > '9')
			continue;
		ret->id = strtoll(id, NULL, 10);
		return true;
	}
	return false;
}

static char *file_read(const char *root, const char *name, json_t *accounts)
{
	char path[CD_PATH_MAX], *text = NULL;
	int rc;

	snprintf(path, sizeof(path), "%s%s", root, name);
	rc = cd_file_read(path, FILE_MAX, &text, NULL);
	if (rc < 0)
		json_array_append_new(
			json_object_get(accounts, "problems"),
			json_sprintf("%s could not be read: %s", name, strerror(-rc)));
	return rc < 0 ? NULL : text;
}

static void group_add(json_t *accounts, const char *name, bool first)
{
	json_t *groups = json_object_get(accounts, "groups");

	for (size_t i = 0; i < json_array_size(groups); i++)
		if (!strcmp(json_string_value(json_array_get(groups, i)), name))
			return;
	json_array_insert_new(groups, first ? 0 : json_array_size(groups), json_string(name));
	if (json_array_remove(groups, CD_ACCOUNTS_MAX) == 0)
		json_object_set_new(accounts, "groups_truncated", json_true());
}

static bool is_member(const char *members, const char *user)
{
	const size_t len = strlen(user);

	for (const char *at = members; (at = strstr(at, user)); at++)
		if ((at == members || at[-1] == ',') && strchr(",", at[len]))
			return true;
	return false;
}

static void administrators_add(json_t *list, char *users, const struct entry *group)
{
	struct entry user;

	while (json_array_size(list) < CD_ACCOUNTS_MAX && entry_next(&users, &user))
		if (strtoll(user.more, NULL, 10) == group->id || is_member(group->more, user.name))
			json_array_append_new(list, json_string(user.name));
}

json_t *cd_accounts_read(const char *root, char *enumerated)
{
	json_t *accounts = json_pack("{s:[] s:[] s:b s:[]}", "administrators", "groups",
				     "groups_truncated", 0, "problems");
	CL_CLEANUP_FREE char *users = file_read(root, "/etc/passwd", accounts),
			     *groups = file_read(root, "/etc/group", accounts);
	struct entry group, admins = { 0 };

	for (char *rest = groups; entry_next(&rest, &group);) {
		const bool built_in = !strncmp(group.name, "holdfast-", strlen("holdfast-"));

		if (!admins.name && !strcmp(group.name, CL_ACCOUNT_ADMINS))
			admins = group;
		/* The other groups named so belong to Holdfast's own services. */
		if (built_in ? core_list_has("admin operator view", strchr(group.name, '-') + 1) ||
				       group.id >= GID_FIRST
			     : group.id >= GID_FIRST && group.id != GID_NOGROUP)
			group_add(accounts, group.name, built_in);
	}
	while (entry_next(&enumerated, &group))
		group_add(accounts, group.name, false);
	if (admins.name)
		administrators_add(json_object_get(accounts, "administrators"), users, &admins);
	return accounts;
}
