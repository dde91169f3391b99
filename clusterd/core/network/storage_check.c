/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which targets and shares fit together, and what uses a share. See storage.h. */
#include "clusterd/core/network/storage.h"

#include <errno.h>
#include <string.h>

#include "clusterd/core/internal.h"

#define REFUSE(code, ...)                                                                          \
	CORE_REFUSE(ans, code, core_netdef_noun(def->kind), " ", def->name, ": ", __VA_ARGS__)

static const char *own_conflict(const struct core_netdef *def)
{
	char source[CORE_SOURCE_MAX];
	const char *type = core_share_parse(def->source, source);

	if (def->kind == CORE_NETDEF_SHARE) {
		if (!type)
			return "--source is missing";
		if (def->name[0] == '.')
			return "the name of a share cannot begin with a dot";
		return def->user[0] && !strcmp(type, "nfs") ? "NFS takes no --user" : NULL;
	}
	if (!def->portals[0])
		return "--portals is missing";
	if (strchr(def->user, ' ') || strchr(def->mutual_user, ' '))
		return "a CHAP user cannot contain spaces";
	return def->mutual_user[0] && !def->user[0] ? "--mutual-user needs --user" : NULL;
}

static bool overlaps(const struct core_netdef *a, const struct core_netdef *b)
{
	char ours[CORE_WORD_MAX], theirs[CORE_WORD_MAX];

	if (a->target[0] && b->target[0] && strcmp(a->target, b->target) != 0)
		return false;
	for (const char *x = a->portals; core_portal_next(&x, ours) > 0;)
		for (const char *y = b->portals; core_portal_next(&y, theirs) > 0;)
			if (!strcmp(ours, theirs))
				return true;
	return false;
}

static bool is_on_share(const char *path, const struct core_netdef *def)
{
	char directory[sizeof(CORE_SHARES_DIRECTORY) + CL_NAME_MAX];
	size_t len;

	core_text_join(directory, sizeof(directory), CORE_SHARES_DIRECTORY "/", def->name, NULL);
	len = strlen(directory);
	path += strncmp(path, "repo:", 5) ? 0 : 5;
	return def->kind == CORE_NETDEF_SHARE && !strncmp(path, directory, len) &&
	       (!path[len] || path[len] == '/');
}

/* These write through the mount at any moment. */
static void writers_check(const struct core_state *st, const struct core_netdef *def,
			  struct core_answer *ans)
{
	for (const struct core_volume *v = st->volumes; v < st->volumes + st->volume_count; v++)
		if (v->state != CORE_VOLUME_UNUSED && is_on_share(v->lun, def))
			REFUSE(IN_USE, "in use by volume ", v->name);
	if (is_on_share(st->witness.place, def))
		REFUSE(IN_USE, "in use by the witness");
}

void core_storage_check(const struct core_state *st, const struct core_netdef *def,
			struct core_answer *ans)
{
	const struct core_netdef *old = core_netdef_find(st, def->name);

	if (st->level < CORE_LEVEL_R5)
		REFUSE(LEVEL_TOO_LOW,
		       "needs functional level 11: clusterctl cluster level --raise");
	if (own_conflict(def))
		REFUSE(INVALID, own_conflict(def));
	for (const struct core_netdef *other = st->netdefs;
	     other < st->netdefs + st->networks.count; other++)
		if (other != old && overlaps(def, other))
			REFUSE(EXISTS, "iscsi ", other->name,
			       " has the same portal; give each of them its own --target");
	if (old &&
	    (strcmp(old->source, def->source) != 0 || strcmp(old->options, def->options) != 0))
		writers_check(st, def, ans);
}

void core_storage_unused_check(const struct core_state *st, const struct core_netdef *def,
			       struct core_answer *ans)
{
	for (const struct core_protect *p = st->protects; p < st->protects + st->protect_count; p++)
		if (p->kind == CORE_PROTECT_TARGET && is_on_share(p->place, def))
			REFUSE(IN_USE, "in use by backup-target ", p->name);
	writers_check(st, def, ans);
}
