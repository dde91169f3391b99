/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See rights.h. */
#include "clusterd/access/rights.h"

#include <stdio.h>
#include <string.h>

#include "clusterd/core/protect/syntax.h"

static bool tags_add(char list[CD_RIGHTS_TAGS], const char *tags)
{
	for (char tag[CORE_WORD_MAX]; core_word_next(&tags, ",", tag);) {
		size_t len = strlen(list);

		if (core_tags_meet(list, tag))
			continue;
		if (len + strlen(tag) + 2 > CD_RIGHTS_TAGS)
			return false;
		if (len)
			list[len++] = ',';
		memcpy(list + len, tag, strlen(tag) + 1);
	}
	return true;
}

bool cd_rights_add(struct cd_rights *rights, enum cd_role role, const char *tags)
{
	if (tags[0])
		return tags_add(role == CD_ROLE_VIEWER ? rights->viewed : rights->operated, tags);
	if (role > rights->role)
		rights->role = role;
	rights->global = true;
	return true;
}

bool cd_rights_any(const struct cd_rights *rights)
{
	return rights->global || rights->viewed[0] || rights->operated[0];
}

static bool has_role(const struct cd_rights *rights, enum cd_role role, const char *tags)
{
	return (rights->global && rights->role >= role) ||
	       (role <= CD_ROLE_OPERATOR && core_tags_meet(rights->operated, tags)) ||
	       (role == CD_ROLE_VIEWER && core_tags_meet(rights->viewed, tags));
}

static bool has_role_on_each(const struct cd_rights *rights, enum cd_role role, const char *tags)
{
	for (char tag[CORE_WORD_MAX]; core_word_next(&tags, ",", tag);)
		if (!has_role(rights, role, tag))
			return false;
	return true;
}

bool cd_rights_cover(const struct cd_rights *have, const struct cd_rights *wanted)
{
	return (!wanted->global || has_role(have, wanted->role, "")) &&
	       has_role_on_each(have, CD_ROLE_VIEWER, wanted->viewed) &&
	       has_role_on_each(have, CD_ROLE_OPERATOR, wanted->operated);
}

bool cd_rights_reach(const struct cd_rights *rights, enum cd_role role, const struct core_state *st,
		     const char *vm)
{
	const struct core_vm *found = st && cl_name_valid(vm) ? core_vm_find(st, vm, NULL) : NULL;

	return has_role(rights, role, found ? found->policy.tags : "");
}

void cd_rights_print(const struct cd_rights *rights, char ret_text[CD_RIGHTS_TEXT])
{
	snprintf(ret_text, CD_RIGHTS_TEXT, "%.8s\n%s\n%s",
		 rights->global ? cd_role_name(rights->role) : "none", rights->viewed,
		 rights->operated);
}

void cd_rights_parse(const char *text, struct cd_rights *ret_rights)
{
	char copy[CD_RIGHTS_TEXT], *operated = copy;
	const char *role, *viewed;
	struct cd_rights rights = { 0 };

	*ret_rights = rights;
	if (strlen(text) >= sizeof(copy))
		return;
	memcpy(copy, text, strlen(text) + 1);
	role = strsep(&operated, "\n");
	viewed = strsep(&operated, "\n");
	rights.global = cd_role_parse(role, &rights.role) == 0;
	if (operated && tags_add(rights.viewed, viewed) && tags_add(rights.operated, operated))
		*ret_rights = rights;
}
